"""The schema and statements of the tuned PostgreSQL baseline.

Each request is one statement, and therefore one round trip and one commit. A reused idempotency key
violates a unique index, which rolls back the stock deduction too.

The baseline stores less than Emporium does, so that the comparison errs in PostgreSQL's favor:
there are no prices, a cart is a single row, and no index or job exists to expire holds.
"""

from emporium.lab.bench.wrk_workloads import ITEM_COUNT, STOCK

SCHEMA = f"""
CREATE TABLE items (id text PRIMARY KEY, title text, stock int);
CREATE TABLE orders (number bigserial PRIMARY KEY, item text, quantity int,
    request_id text UNIQUE, committed_at timestamptz DEFAULT now());
CREATE TABLE carts (number bigserial PRIMARY KEY, items text[], quantities int[],
    request_id text UNIQUE, state text, expires_at timestamptz,
    committed_at timestamptz DEFAULT now());
INSERT INTO items SELECT n::text, 'a book', {STOCK} FROM generate_series(1, {ITEM_COUNT}) n;
INSERT INTO items VALUES ('0', 'a sold-out book', 0);

-- The caller sorts the lines by item, so all carts lock rows in one order and cannot deadlock.
-- The insert comes first, which keeps it out of the time for which the rows are locked.
CREATE FUNCTION place_cart(ids text[], amounts int[], key text, new_state text, hold_seconds int)
RETURNS bigint LANGUAGE plpgsql AS $$
DECLARE placed bigint;
BEGIN
    INSERT INTO carts (items, quantities, request_id, state, expires_at)
    VALUES (ids, amounts, key, new_state, now() + hold_seconds * interval '1 second')
    RETURNING number INTO placed;
    FOR line IN 1 .. cardinality(ids) LOOP
        UPDATE items SET stock = stock - amounts[line]
        WHERE id = ids[line] AND stock >= amounts[line];
        IF NOT FOUND THEN RAISE 'out of stock'; END IF;
    END LOOP;
    RETURN placed;
END $$;
"""  # noqa: S608 - only constants are interpolated

READ_ITEM = "SELECT id, title, stock FROM items WHERE id = $1"
PLACE_ORDER = """
WITH deducted AS (
    UPDATE items SET stock = stock - $2 WHERE id = $1 AND stock >= $2 RETURNING id
)
INSERT INTO orders (item, quantity, request_id) SELECT id, $2, $3 FROM deducted RETURNING number
"""
FIND_ORDER = "SELECT number FROM orders WHERE request_id = $1"
PLACE_CART = "SELECT place_cart($1, $2, $3, $4, $5)"
FIND_CART = "SELECT number, state FROM carts WHERE request_id = $1"
CONFIRM_CART = """
UPDATE carts SET state = 'confirmed', expires_at = NULL
WHERE number = $1 AND request_id = $2 AND (state = 'confirmed' OR expires_at > now())
RETURNING number
"""
