"""The requests that wrk sends, as Lua scripts, and the items that they order.

`wrk.run` defines three names for the scripts: `next_key()` returns a new idempotency key, `bearer`
is the Authorization header, and `follow_ups` counts the pending confirmations, which are sent
without waiting for the rate limit. All benchmarked systems receive the same requests.
"""

from dataclasses import dataclass

ITEM_COUNT = 100
STOCK = 9_000_000
"""Units per item. This is enough for a full run at 500,000 orders per second, even if every order
is for the same item (`HOT_ORDER`)."""
ITEMS_FILE = "".join(f"init,{item},{STOCK},10,books,a book\n" for item in range(1, ITEM_COUNT + 1))
SOLD_OUT_ITEM = "init,0,0,10,books,a book\n"
CART_LINES = 10


@dataclass(frozen=True, slots=True)
class Workload:
    """A Lua script for wrk. Without a `request` function, wrk repeats a GET of `path`.
    `items` must be created through the API first."""

    script: str
    path: str = "/"
    items: tuple[dict[str, object], ...] = ()


_ORDERING = f"""
local item_count, cart_lines, position = {ITEM_COUNT}, {CART_LINES}, 0

-- The stride is coprime to the item count, so concurrent orders rarely share an item.
local function next_item()
  position = (position + 37) % item_count
  return position + 1
end

local function post(path, key, body, authorization)
  local headers = {{["Content-Type"] = "application/json", ["Idempotency-Key"] = key}}
  headers.Authorization = authorization
  return wrk.format("POST", path, headers, body)
end

local function purchase(item)
  local body = string.format('{{"item":"%d","quantity":1,"side":"buy"}}', item)
  return post("/v1/orders", next_key(), body)
end
"""

_CART = """
local items = {}
for item = 1, item_count do items[item] = item end
math.randomseed(1)

-- A partial Fisher-Yates shuffle draws distinct items in random order.
function request()
  local lines = {}
  for line = 1, cart_lines do
    local drawn = math.random(line, item_count)
    items[line], items[drawn] = items[drawn], items[line]
    lines[line] = string.format('{"item":"%d","quantity":1}', items[line])
  end
  return post("/v1/orders", next_key(), '{"lines":[' .. table.concat(lines, ",") .. "]}")
end
"""

# A wrk script has no state per connection, so the next free connection confirms each hold. The
# confirmation carries the sell token, as it would from a shop's backend. If only the order's
# idempotency key authorized it, the frontend would write an audit log line for each confirmation.
_CONFIRMING = """
local confirmations = {}
completed = 0

function request() return table.remove(confirmations, 1) or hold() end

function response(status, headers, body)
  if status == 201 then
    local number, key = body:match('"number": ?(%d+)'), body:match('"request_id": ?"([^"]+)"')
    table.insert(confirmations, post(confirm_path:format(number, key), key, "{}", bearer))
    follow_ups = follow_ups + 1
  elseif status == 200 and body:match('"state": ?"confirmed"') then
    completed = completed + 1
  end
end
"""

_HOLD = """
local confirm_path = "/v1/orders/%s/confirm"

local function hold()
  local body = '{"lines":[{"item":"%d","quantity":1}],"hold_seconds":3600}'
  return post("/v1/orders", next_key(), body:format(next_item()))
end
"""

# A checkout as in docs/selling/ticket-sale.md: each hold has a random idempotency key and a new
# customer, and its tickets take seats from a hall that has a limit per customer.
_CHECKOUT = """
local confirm_path, random = "/v1/orders/%s/confirm?request_id=%s", io.open("/dev/urandom", "rb")

local function hold()
  local key = ("%02x"):rep(16):format(random:read(16):byte(1, 16))
  local body = '{"lines":[{"item":"ticket","quantity":2}],"hold_seconds":600,"customer":"%s"}'
  return post("/v1/orders", key, body:format(key:reverse()), bearer)
end
"""
_EVENT = (
    {"item": "hall", "price": 0, "capacity": STOCK, "limit_per_customer": 4},
    {"item": "ticket", "price": 100, "capacity": STOCK, "uses": {"hall": 1}},
)

_CUSTOMER_HOLD = """
function request()
  local key, line = next_key(), '{"item":"%d","quantity":1}'
  local lines = line:format(next_item()) .. "," .. line:format(next_item())
  local body = '{"lines":[%s],"customer":"%s","hold_seconds":3600}'
  return post("/v1/orders", key, body:format(lines, key))
end
"""

_REJECTED = """
completed, expected_errors = 0, 0
function request() return purchase(0) end
function response(status)
  if status == 409 then completed, expected_errors = completed + 1, expected_errors + 1 end
end
"""

SOLD_OUT = Workload(_ORDERING + _REJECTED)
ORDER = Workload(_ORDERING + "function request() return purchase(next_item()) end")
HOT_ORDER = Workload(_ORDERING + "function request() return purchase(1) end")
CART = Workload(_ORDERING + _CART)
HOLD_AND_CONFIRM = Workload(_ORDERING + _HOLD + _CONFIRMING)
CHECKOUT = Workload(_ORDERING + _CHECKOUT + _CONFIRMING, items=_EVENT)
CUSTOMER_HOLD = Workload(_ORDERING + _CUSTOMER_HOLD)
READ = Workload("", "/v1/items/3")
