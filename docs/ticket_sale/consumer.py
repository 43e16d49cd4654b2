"""Keeps the stock and a guest list in SQLite, from the event feed alone."""

import argparse
import os
import sqlite3

from emporium import Client, CursorInvalidError, Event

# A power failure can undo the last commits. Their cursor goes with them, so the feed repeats them.
SCHEMA = """
PRAGMA journal_mode = WAL;
PRAGMA synchronous = NORMAL;
CREATE TABLE IF NOT EXISTS feed AS SELECT '' AS cursor;
CREATE TABLE IF NOT EXISTS stock (item TEXT PRIMARY KEY, available INTEGER);
CREATE TABLE IF NOT EXISTS guests (number INTEGER, customer TEXT, item TEXT, tickets INTEGER);
CREATE INDEX IF NOT EXISTS by_number ON guests (number);
"""
ACTIVE = ("held", "confirmed")


def apply(db: sqlite3.Connection, event: Event) -> None:
    """Apply one event."""
    if item := event.item:
        db.execute("REPLACE INTO stock VALUES (?, ?)", (item.item, item.stock))
    if order := event.order:
        taken = (order.state in ACTIVE) - (event.previous_state in ACTIVE)
        for line in order.lines + order.used:
            change = (taken * line.quantity, line.item)
            db.execute("UPDATE stock SET available = available - ? WHERE item = ?", change)
        if order.state == "confirmed":
            guests = [(order.number, order.customer, x.item, x.quantity) for x in order.lines]
            db.executemany("INSERT INTO guests VALUES (?, ?, ?, ?)", guests)
        if order.state == "cancelled":  # the successor of a replaced order is on the same page
            db.execute("DELETE FROM guests WHERE number = ?", (order.number,))


def consume(db: sqlite3.Connection, store: Client, *, follow: bool) -> None:
    """Apply all new events. Each page commits with its cursor, so a crash repeats nothing."""
    (cursor,) = db.execute("SELECT cursor FROM feed").fetchone()
    feed = store.events(cursor, follow=follow)
    try:
        for count, event in enumerate(feed, start=1):
            apply(db, event)
            if feed.at_page_end:
                db.execute("UPDATE feed SET cursor = ?", (feed.cursor,))
                db.commit()
                print(f"events applied: {count}", flush=True)
    except CursorInvalidError:
        print("the store was restored; rebuilding")
        with db:
            db.execute("DELETE FROM stock")
            db.execute("DELETE FROM guests")
            db.execute("UPDATE feed SET cursor = ''")
        consume(db, store, follow=follow)


def main() -> None:
    """Catch up with the feed and print the result."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("database", help="SQLite file; created if missing")
    parser.add_argument("--follow", action="store_true", help="keep waiting for new events")
    arguments = parser.parse_args()
    db = sqlite3.connect(arguments.database)
    db.executescript(SCHEMA)
    frontends, token = os.environ["FRONTENDS"].split(","), os.environ["READ_TOKEN"]
    with Client(frontends, token=token, ca_file=os.environ.get("EMPORIUM_HTTPS_CA_FILE")) as store:
        consume(db, store, follow=arguments.follow)
    for item, available in db.execute("SELECT * FROM stock WHERE available NOTNULL ORDER BY item"):
        print(f"{item}: {available} available")
    for number, customer, item, tickets in db.execute("SELECT * FROM guests"):
        print(f"order {number}: {customer}, {tickets} x {item}")


if __name__ == "__main__":
    main()
