"""PostgreSQL's schema and settings for the ticket sale benchmark.

Every ticket also takes a seat from one shared item, the hall. A row stays locked until its commit
has reached a standby, which takes two disk syncs (the primary's and a standby's). With a single row
for the hall, each hold would have to wait for both syncs of the previous hold. Each item's stock is
therefore spread over several rows.

The cart statements of `tuned_sql` also work on this schema. As in that module, there are no prices,
and no index or job expires holds. A confirmation thus changes no indexed column, and is a heap-only
(HOT) update.

Holds queue in order for a part of the connections, so that confirmations do not wait behind them
and no hold starves. Larger pools and `wal_compression` make no measurable difference. A run starts
after a vacuum and a checkpoint, so it pays for full-page writes, but ends before the next one.
"""

from typing import Final

from emporium.lab.bench.cloud_sale.workload import (
    CAPACITY,
    CUSTOMER_LIMIT,
    EARLIER_ITEMS,
    HALL,
    TICKET,
)

# The environment variable that limits how many database connections `tuned_app` uses for holds.
HOLD_CONNECTIONS: Final = "TUNED_HOLD_CONNECTIONS"
SETTINGS: Final = (
    "shared_buffers=512MB",  # holds a million orders with their indexes
    "max_wal_size=4GB",  # large enough that WAL growth never triggers a checkpoint
    "min_wal_size=1GB",  # recycle WAL segments, like a long-running server
    "commit_delay=500",  # in microseconds; applies only while five other transactions are active
    "wal_sync_method=fdatasync",  # open_datasync would bypass the simulated disk latency
)
PLACE_CART: Final = "SELECT place_cart($1, $2, $3, $4, $5, $6)"
SOLD: Final = f"""
SELECT item, {CAPACITY} - sum(units)
    - (SELECT coalesce(sum(quantities[1]), 0) FROM carts WHERE state = 'held')
FROM stock GROUP BY item
"""  # noqa: S608 - only a constant is interpolated
CURRENT_STANDBYS: Final = """
SELECT count(*) FROM pg_stat_replication
WHERE sync_state = 'quorum' AND replay_lsn = pg_current_wal_flush_lsn()
"""


def schema(orders: int, stock_rows: int) -> str:
    """The SQL that creates the tables and functions, and inserts the earlier orders."""
    return f"""
CREATE TABLE items (id text PRIMARY KEY, title text, stock int, room text);
INSERT INTO items SELECT n, 'an earlier event', 0 FROM generate_series(1, {EARLIER_ITEMS}) n;
INSERT INTO items (id, room) VALUES ('{HALL}', NULL), ('{TICKET}', '{HALL}');

CREATE TABLE stock (item text COLLATE "C", slot int, units int, PRIMARY KEY (item, slot))
    WITH (fillfactor = 10);
INSERT INTO stock SELECT item, n, ({CAPACITY} + n) / {stock_rows}
FROM unnest(ARRAY['{HALL}', '{TICKET}']) item, generate_series(0, {stock_rows - 1}) n;

CREATE TABLE carts (number bigserial, items text[], quantities int[], request_id uuid,
    customer text COLLATE "C", state text, expires_at timestamptz) WITH (fillfactor = 90);
INSERT INTO carts (items, quantities, request_id, customer, state)
SELECT ARRAY[(1 + n % {EARLIER_ITEMS})::text], ARRAY[1],
    gen_random_uuid(), md5(n::text), 'confirmed'
FROM generate_series(1, {orders}) n;
ALTER TABLE carts ADD PRIMARY KEY (number), ADD UNIQUE (request_id);
CREATE INDEX ON carts (customer);

-- If the preferred row is short, the units come from all rows, so that the last unit can be sold.
CREATE FUNCTION deduct(wanted text, amount int, preferred int) RETURNS void LANGUAGE plpgsql AS $$
DECLARE part record;
BEGIN
    UPDATE stock SET units = units - amount
    WHERE item = wanted AND slot = preferred AND units >= amount;
    IF FOUND THEN RETURN; END IF;
    FOR part IN SELECT * FROM stock WHERE item = wanted AND units > 0 ORDER BY slot FOR UPDATE LOOP
        UPDATE stock SET units = units - least(units, amount)
        WHERE item = wanted AND slot = part.slot;
        amount := amount - part.units;
        IF amount <= 0 THEN RETURN; END IF;
    END LOOP;
    RAISE 'out of stock';
END $$;

-- For carts of one line. The stock is locked last, and concurrent orders prefer different rows.
CREATE FUNCTION place_cart(
    ids text[], amounts int[], key uuid, new_state text, hold_seconds int, buyer text
) RETURNS bigint LANGUAGE plpgsql AS $$
DECLARE placed bigint; shared text := (SELECT room FROM items WHERE id = ids[1]);
BEGIN
    PERFORM pg_advisory_xact_lock(hashtext(buyer));
    INSERT INTO carts (items, quantities, request_id, customer, state, expires_at)
    VALUES (ids, amounts, key, buyer, new_state, now() + hold_seconds * interval '1 second')
    RETURNING number INTO placed;
    IF (SELECT sum(quantities[1]) FROM carts WHERE customer = buyer AND items = ids
        AND state IN ('held', 'confirmed')) > {CUSTOMER_LIMIT}
    THEN RAISE 'customer limit'; END IF;
    PERFORM deduct(ids[1], amounts[1], (placed % {stock_rows})::int),
        deduct(shared, amounts[1], (placed % {stock_rows})::int);
    RETURN placed;
END $$;
"""  # noqa: S608 - only numbers and constants are interpolated
