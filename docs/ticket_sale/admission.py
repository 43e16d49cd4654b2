"""Who the buyer is, and who may hold tickets. Add your login or challenge here.

The workers of one machine share an SQLite file that lists each address's buyers. Only the store
knows who still has a hold, and losing the file merely restarts the count.
"""

import os
import secrets
import sqlite3
import sys
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from functools import lru_cache
from ipaddress import ip_address, ip_network
from pathlib import Path
from tempfile import gettempdir
from threading import get_ident
from time import time
from urllib.parse import urlsplit

from flask import Flask, Request, current_app, redirect, render_template, request
from flask import session as cookie
from flask.sessions import SecureCookieSession, SecureCookieSessionInterface
from flask.typing import ResponseReturnValue
from itsdangerous import BadSignature

from billing import PAGE_PREFIX
from common import HOLD_SECONDS, SHOP_URL, key_for, store

IS_LOCAL = urlsplit(SHOP_URL).hostname in {"localhost", "127.0.0.1", "::1"}
HOLDS_FILE = os.environ.get("HOLDS_FILE") or f"{gettempdir()}/holds-{key_for('holds')[:16]}.db"
if not (setting := os.environ.get("HOLDS_PER_ADDRESS", "10")).isdecimal():
    sys.exit(f"HOLDS_PER_ADDRESS must be a positive integer, or 0 for no limit, not {setting!r}")
HOLDS_PER_ADDRESS = int(setting)
IN_FLIGHT_SECONDS = 60  # an order with an unknown outcome may still appear
SCHEMA = """PRAGMA synchronous = OFF; PRAGMA journal_mode = PERSIST;
    CREATE TABLE IF NOT EXISTS slots (id INTEGER PRIMARY KEY AUTOINCREMENT, address, buyer, done);
    CREATE INDEX IF NOT EXISTS by_address ON slots (address)"""
TAKE = """INSERT INTO slots SELECT NULL, :address, :buyer, :done WHERE :most >
    (SELECT count(DISTINCT buyer) FROM slots WHERE address = :address AND buyer != :buyer)"""


class BuyerCookies(SecureCookieSessionInterface):
    """Accepts a cookie that is dated in the future, because the clock may have gone back."""

    def open_session(self, app: Flask, request: Request) -> SecureCookieSession:
        """Read the cookie, unless it is forged or too old."""
        text = request.cookies.get(self.get_cookie_name(app), "")
        with suppress(BadSignature):
            data, signed = self.get_signing_serializer(app).loads(text, return_timestamp=True)
            if time() <= (signed + app.permanent_session_lifetime).timestamp():
                return self.session_class(data)
        return self.session_class()


def customer() -> str:
    """The buyer's id, or "" for a new visitor. With a login, use PAGE_PREFIX and an opaque id."""
    seeds = [name for name in request.cookies if name.startswith("new-buyer-")]
    if seeds and "customer" not in cookie:
        cookie.permanent = True
        cookie["customer"] = PAGE_PREFIX + key_for(seeds[0])[:32]
    return cookie.get("customer", "")


def sign_in() -> ResponseReturnValue:
    """Have the browser repeat its form with a cookie. With a login, redirect there instead."""
    if "again" in request.args:
        return render_template("problem.html", forbidden=True), 403
    response = redirect("/cart?again", 307)
    # Concurrent tabs must not overwrite each other's cookie. Browsers send the oldest first.
    name, secure = f"new-buyer-{secrets.token_hex(16)}", SHOP_URL.startswith("https:")
    response.set_cookie(
        name, "1", HOLD_SECONDS + 3600, secure=secure, httponly=True, samesite="Lax"
    )
    return response


def passes_challenge() -> bool:
    """Verify a CAPTCHA here, once for each new hold. Its form fields must start with `_`."""
    return True


def network() -> str | None:
    """The buyer's IPv4 address or IPv6 /64, or None if a proxy hides it."""
    # A Unix socket has no peer address, and only the local proxy can reach it.
    text = request.remote_addr or request.headers.get("X-Forwarded-For", "").split(",")[-1].strip()
    with suppress(ValueError):
        address = ip_address(text)
        address = getattr(address, "ipv4_mapped", None) or address
        if address.is_global or IS_LOCAL:
            return str(ip_network((address, min(address.max_prefixlen, 64)), strict=False))
    advice = "check X-Forwarded-For and set_real_ip_from in nginx.conf"
    current_app.logger.error("holds are not limited: %r is not a public address; %s", text, advice)
    return None


class Connection(sqlite3.Connection):
    """Closes when it leaves the cache below."""

    __del__ = sqlite3.Connection.close


@lru_cache(maxsize=64)
def database(_thread: int, _inode: int, _hour: float) -> sqlite3.Connection:
    """Open the file, and delete old slots. That is too slow to repeat for each form."""
    db = Connection(HOLDS_FILE, isolation_level=None, check_same_thread=False)
    db.executescript(SCHEMA)
    db.execute("DELETE FROM slots WHERE done < ?", [time() - HOLD_SECONDS - 24 * 3600])
    return db


@contextmanager
def hold_slot(buyer: str) -> Iterator[bool]:
    """Yield whether the buyer's address may have another hold. Place that hold in the block."""
    if not HOLDS_PER_ADDRESS or not (name := network()):
        yield True
        return
    slot = {"address": key_for(f"address {name}"), "buyer": buyer, "most": HOLDS_PER_ADDRESS}
    Path(HOLDS_FILE).touch()
    db = database(get_ident(), Path(HOLDS_FILE).stat().st_ino, time() // 3600)
    rows = list(db.execute("SELECT id, buyer, done FROM slots WHERE address = :address", slot))
    if len(rows) >= HOLDS_PER_ADDRESS:
        for row, other, done in rows:
            in_flight = 0 < done - time() <= IN_FLIGHT_SECONDS  # the clock may have gone back
            if not in_flight and not store.orders(customer=other, state="held"):
                db.execute("DELETE FROM slots WHERE id = ?", [row])
    taken = db.execute(TAKE, slot | {"done": time() + IN_FLIGHT_SECONDS})
    yield bool(taken.rowcount)
    db.execute("UPDATE slots SET done = ? WHERE id = ?", [time(), taken.lastrowid])
