"""The shop's settings, and its access to the store."""

import hmac
import os
import re
import sys
from datetime import datetime
from threading import Lock

from emporium import Client, Order, Refused, StoreError, Unknown

REQUIRED = "FRONTENDS SELL_TOKEN KEY_SECRET WEBHOOK_SECRET SHOP_URL STRIPE_API STRIPE_KEY"
if missing := [name for name in REQUIRED.split() if not os.environ.get(name)]:
    sys.exit(f"set these environment variables: {', '.join(missing)}")
FRONTENDS = os.environ["FRONTENDS"].split(",")
CA_FILE = os.environ.get("EMPORIUM_HTTPS_CA_FILE")
SELL_TOKEN = os.environ["SELL_TOKEN"]
KEY_SECRET = os.environ["KEY_SECRET"].encode()
SHOP_URL = os.environ["SHOP_URL"].rstrip("/")
if not re.fullmatch(r"https?://[^/?#@\s]+", SHOP_URL):
    sys.exit(f"SHOP_URL must be http(s)://HOST[:PORT], not {SHOP_URL!r}")
TOPIC = os.environ.get("TOPIC", "tickets")
HEADING = os.environ.get("HEADING", "").strip() or "Conference tickets"
HOLD_SECONDS = int(os.environ.get("HOLD_SECONDS", "2400"))
CURRENCY = os.environ.get("CURRENCY", "").lower()
SIGNS = {"usd": "$", "eur": "€", "gbp": "£", "jpy": "¥"}
# Stripe's decimal places, which can differ from ISO 4217: https://docs.stripe.com/currencies
NO_DECIMALS = "bif clp djf gnf jpy kmf krw mga pyg rwf vnd vuv xaf xof xpf"
THREE_DECIMALS = "bhd jod kwd omr tnd"
DECIMALS = 0 if CURRENCY in NO_DECIMALS else 3 if CURRENCY in THREE_DECIMALS else 2

store = Client(FRONTENDS, token=SELL_TOKEN, ca_file=CA_FILE, deadline_s=10)
_store_id, _reading = "", Lock()


def check_currency() -> None:
    """Exit unless Stripe will charge the prices that staff see in the store."""
    if not re.fullmatch(r"[a-z]{3}", CURRENCY):
        sys.exit(f"CURRENCY must be a three-letter code such as usd or eur, not {CURRENCY!r}")
    try:
        cluster = store.get("/v1/cluster")
    except (StoreError, ValueError) as error:
        sys.exit(f"cannot read the store's currency: {error}")
    if "detail" in cluster:
        sys.exit(f"the store rejects SELL_TOKEN: {cluster['detail']}")
    sign, decimals = cluster["currency"], cluster["price_decimals"]
    if decimals != DECIMALS:
        sys.exit(f"CURRENCY {CURRENCY} has {DECIMALS} decimal places, but the store has {decimals}")
    if sign not in {"", CURRENCY.upper(), SIGNS.get(CURRENCY)}:
        sys.exit(f"CURRENCY is {CURRENCY}, but the store shows {sign}; correct it or extend SIGNS")


def store_id() -> str:
    """The time of the store's first change, which a restore keeps. It is empty until then."""
    global _store_id  # noqa: PLW0603
    with _reading:
        _store_id = _store_id or next((event.at for event in store.events() if event.at), "")
    return _store_id


def money(amount: int) -> str:
    """Format an amount that is given in the currency's smallest unit."""
    return f"{amount / 10**DECIMALS:.{DECIMALS}f} {CURRENCY.upper()}"


def timestamp(time: str) -> int:
    """Convert one of the store's times to Unix seconds."""
    return int(datetime.fromisoformat(time).timestamp())


def key_for(purpose: str) -> str:
    """An idempotency key. It confirms its order, so customers must not be able to compute it."""
    return hmac.new(KEY_SECRET, purpose.encode(), "sha256").hexdigest()


def decided(outcome: Order | Refused | Unknown) -> Order | Refused:
    """Raise StoreError for an unknown outcome, which must never be taken for a rejection."""
    return outcome.unwrap() if isinstance(outcome, Unknown) else outcome
