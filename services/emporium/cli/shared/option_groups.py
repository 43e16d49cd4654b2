"""Groups the options of a command by topic in its help."""

from fnmatch import fnmatchcase
from typing import Any, Final

from emporium.core.ops.config.setting_kinds import Setting

SHORT_USAGE: Final = "%(prog)s [OPTION ...]"
ITEM_FILE: Final = "item file options"
COURSE: Final = "faults and course exercises"
TOPICS: Final = {
    "processes": "ID HOST PORT INTERNAL_OFFSET HEALTH_OFFSET CATALOG ORDER CACHE FRONTEND* CONFIG"
    " BASE_PORT SUPERVISOR REVISION *_DIR LOG_LEVEL",
    "items": "EDITION CURRENCY PRICE_DECIMALS ITEMS_* RESTOCK_*",
    "access": "SECRET_FILE *TOKEN* *PRIVATE ALLOWED_HOSTS TLS_* HTTPS_* PLAIN_HTTP PURCHASE_RATE*",
    "archive": "ARCHIVE*",
    COURSE: "DIALECT FAULTS FAIL_STORE STORE_DELAY_MS",
    "replication and caching": "*MODE ORDER_ACKNOWLEDGE HEARTBEAT_* FAILURE_* LEASE_MS READS"
    " CACHE_ITEMS",
    "tuning": "*",
}
"""Maps each `--help` section to space-separated glob patterns of setting names. A setting is listed
in the first section that matches."""


def topic_of(setting: Setting[Any]) -> str:
    """Return the title of the `--help` section that lists this setting."""
    return next(
        title
        for title, patterns in TOPICS.items()
        if any(fnmatchcase(setting.name, each) for each in patterns.split())
    )
