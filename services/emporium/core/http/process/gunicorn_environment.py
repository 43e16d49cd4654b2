"""Importing this module removes gunicorn's variables from the environment.

Import it before gunicorn, which parses some of them at import and fails on an empty value.
"""

import os

for _name in ("WEB_CONCURRENCY", "GUNICORN_CMD_ARGS", "FORWARDED_ALLOW_IPS", "SCRIPT_NAME"):
    os.environ.pop(_name, None)
