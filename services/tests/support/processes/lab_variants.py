"""Variants of the lesson's corrected store, and what `emporium check-lab` must say about each.

A variant has either one injected bug, or an unusual design that is correct. See `lesson_store` for
the format of an edit.
"""

from dataclasses import dataclass, field
from itertools import pairwise

from tests.support.processes.student_store import lesson_store, violations, with_verdict

CATALOG, COMMON, FRONTEND, ORDER = "catalog.py", "common.py", "frontend.py", "order.py"
LAB = "lab.toml"


@dataclass(frozen=True)
class Variant:
    """Edits of the store, and the expected result."""

    edits: list
    status: int = 0
    violations: dict = field(default_factory=dict)  # by check; "a|b" allows either rule
    arguments: tuple = ()
    unchecked: str = ""  # a check that must be "not checked"
    passed: tuple = ()  # checks that must pass although another does not
    shows: tuple = ()  # triples of a check, a field of its result, and a text in that field


def before(file, text, new):
    """An edit that inserts in front of a text."""
    return file, text, new + r"\g<0>"


def define(file, code):
    """An edit that adds top-level code, which runs just before the server starts."""
    return before(file, "app.run(", f"{code}\n")


def setting(line):
    """An edit that adds a line to the top of lab.toml."""
    return before(LAB, "edition =", f"{line}\n")


def stock(units):
    """Edits that give each item this many units, also after a restock."""
    return [(CATALOG, ": 100", f": {units}"), setting(f"restock_to = {units}")]


def without_replica(number):
    """Edits that remove an order replica other than the first."""
    return [
        (LAB, f'[[process]]\nname = "order-{number}"…\n\n', ""),
        (COMMON, f"{number}: …, ", ""),
    ]


def unlocked_before(statement):
    """Edits that make the leader release its lock at this point in 4% of the orders.

    Only a concurrent order does any harm there. Everything else, including replication, is locked,
    so the machine's load does not raise the rate."""
    return [
        (ORDER, "RLock()", "Condition()"),
        before(ORDER, "orders.update(new)", "lock.notify_all(); "),
        (ORDER, REPLICATION, "        send(new)\n"),
        define(ORDER, SEND),
        before(
            ORDER, f"        {statement}", "        if random.random() < 0.04: lock.wait(0.3)\n"
        ),
    ]


REPLICATION = '    for peer in PEERS:…"/replica", new)\n'
INVALIDATION = 'call(FRONTEND, "/invalidate", {"name": …})'
FORWARDING = "    try:…elect()\n…body)\n"
IMPORTS = "import contextlib, http.client, itertools, logging, os, random, socket, time"
CALL = """\
    with contextlib.closing(http.client.HTTPConnection(*address(port), timeout=30)) as connection:
        data = None if body is None else json.dumps(body)
        connection.request(method, path, data, {"Content-Type": "application/json"})
        response = connection.getresponse()
        return json.load(response), response.status
def address(port):
    return "127.0.0.1", port
logging.getLogger("werkzeug").setLevel(logging.ERROR)
"""
SEND = """
def send(new):
    for peer in PEERS:
        with suppress(ConnectionError):
            call(peer, "/replica", new)
"""
ALTERNATE = """
turns = itertools.cycle(REPLICAS.values())
@app.get("/buy/<name>")
def buy(name):
    with suppress(ConnectionError):
        return call(next(turns), "/orders", {"name": name, "quantity": 1})
    return error(503, "the order service is down")
"""
KEEP_ORDERS = """\
    if not body:
        return ({"data": orders[_number]}, 200) if _number in orders else error(404, "not found")
    reply = call(CATALOG, "/deduct", body)
    if "error" in reply[0]:
        return reply
    with lock:
        number = len(orders) + 1
        orders[str(number)] = {"number": number, **body}
    return {"data": {"order_number": number}}, 200
orders = {}
"""
READ_SHARED_FILE = """
@app.before_request
def reload():
    with lock:
        orders.update(load("orders", {}))
"""
REQUIRE_MAJORITY = """
@app.before_request
def require_majority():
    if request.path.startswith("/orders"):
        for peer in PEERS:
            with suppress(ConnectionError):
                socket.create_connection(("127.0.0.1", peer)).close()
                return None
        return error(404, "not found")
"""
DROP_ORDER_ROUTE = """
@app.before_request
def drop():
    if request.path.startswith("/orders/"):
        request.environ["werkzeug.socket"].shutdown(socket.SHUT_RDWR)
"""
READ_LOCKED = """
readers, gate, disk = 0, threading.Lock(), threading.Lock()
def read_locked():
    global readers
    with gate:
        readers += 1
        if readers == 1:
            lock.acquire()
    with disk:  # staggers the readers
        time.sleep(0.06)
    time.sleep(0.14)
    with gate:
        readers -= 1
        if readers == 0:
            lock.release()
"""
POOL = """
pool, unpooled = threading.Semaphore(5), app.wsgi_app
def pooled(*arguments):
    with pool:
        return unpooled(*arguments)
app.wsgi_app = pooled
"""
ON_OVERLAP = """
alone, broken = threading.Lock(), load("broken", [])
def fragile():
    if not alone.acquire(blocking=False):
        broken.append(1)
        with lock: pass  # overlap
    if broken:
        return error(500, "log mismatch")
    try:
        return buy()
    finally:
        alone.release()
app.view_functions["buy"] = fragile
"""
LEAK_LOCK = """
leaked = threading.Lock()
@app.before_request
def leak():
    if request.endpoint == "lookup" and request.view_args["number"] not in orders:
        leaked.acquire()
    if leaked.locked():
        raise TimeoutError
"""
COUNT_LATE = """
uncounted = set()
def count_late(number):
    uncounted.add(str(number))
    threading.Timer(0.15, uncounted.discard, [str(number)]).start()
"""
DUMMY = """
[[process]]
name = "dummy"
role = "catalog"
command = "python -m http.server --bind 127.0.0.1 8085"
port = 8085
"""

LEAN = [  # for all variants: less CPU time, and shorter waits
    (COMMON, "    with requests.Session()…status_code\n", CALL),
    ("*.py", "import requests", IMPORTS),
    ("*.py", "requests.ConnectionError", "ConnectionError"),
    (CATALOG, "sleep(0.3)", "sleep(0.01)"),  # a lookup
    (CATALOG, "sleep(0.03)", "sleep(0.002)"),  # a deduction
    (CATALOG, "sleep(10)", "sleep(3)"),
    (LAB, "recovery_seconds = 1", "recovery_seconds = 0\nrestock_seconds = 4"),
]
NO_CACHE = [(FRONTEND, "if key in cache:", "if False:")]
NO_RESTOCK = [(CATALOG, "threading.Thread(…start()", "")]
EXPIRY = [
    define(FRONTEND, "expires = {}"),
    before(FRONTEND, "key in cache:", "(asked := time.monotonic()) < expires.get(key, 0) and "),
    before(FRONTEND, "cache[key] = reply", "expires[key] = asked + 0.4; "),
]
STALE_COUNTER = [  # loading and replication advance the counter, but catching up does not
    before(ORDER, "def store(", "seen = {0, *map(int, orders)}\n"),
    (ORDER, "max(map(int, orders), default=0) + 1", "max(seen) + 1; seen.add(number)"),
    before(ORDER, "store(request.json)", "with lock: seen.update(map(int, request.json)); "),
]
BOOKSTORE = [  # alternates between two order replicas, and never retries
    *without_replica(3),
    *NO_RESTOCK,
    (LAB, '"toys"', '"bookstore"'),
    (LAB, '"Tux"…"Lego"', "1, 2, 3"),
    (LAB, "failover_seconds = 2\n", ""),  # each attempt during the default wait uses up stock
    (CATALOG, '"Tux"…"Lego"', '"1": 100, "2": 100, "3"'),
    (FRONTEND, "/products/<name>", "/lookup/<name>"),
    define(FRONTEND, ALTERNATE),
]
BY_POSITION = [
    *unlocked_before("send(new)"),
    (ORDER, "store(request.json)", "store({str(len(orders) + 1): request.json.popitem()[1]})"),
]
ECHO_NUMBER = [(ORDER, "orders[number]", 'orders[number] | {"number": int(number)}')]
DROP_LATE_ORDERS = [
    *unlocked_before("send(new)"),
    before(ORDER, "store(request.json)", "if int(*request.json) > max([0, *map(int, orders)]): "),
]
SHARED_FILE = [
    (ORDER, REPLICATION, ""),
    (ORDER, "for peer in PEERS:…[0])\n", READ_SHARED_FILE),
    (ORDER, 'f"order-{ID}"', '"orders"'),
    (LAB, "rm -f data/catalog data/order-?", "rm -rf data 1 2 3; mkdir 1 2 3"),
    *[(LAB, f'order.py {n}"', f'../order.py {n}"\ncwd = "{n}"') for n in (1, 2, 3)],
]
LATE_FILL = [(FRONTEND, " and versions.get(key) == version", ""), (CATALOG, "(0.01)", "(0.3)")]
DUPLICATE_ENTRIES = [  # each miss appends an entry, and an invalidation removes the first
    (FRONTEND, "if key in cache:…cache[key]", "if cache.get(key): return cache[key][0]"),
    (FRONTEND, "cache[key] = reply", "cache.setdefault(key, []).append(reply)"),
    (FRONTEND, "cache.pop(key, None)", "del cache.get(key, [])[:1]"),
]
DUMMY_CATALOG = [
    (LAB, 'role = "catalog"', 'role = "frontend"'),
    before(LAB, '[[process]]\nname = "catalog"', DUMMY),
]
ASYNCHRONOUS = [
    (CATALOG, "call(FRONTEND", "call_later(FRONTEND"),
    define(CATALOG, "def call_later(*arguments): threading.Timer(0.2, call, arguments).start()"),
]
SLOW = [
    define(FRONTEND, "app.before_request(lambda: time.sleep(0.2))"),  # also delays cache hits
    (CATALOG, "sleep(0.01)", "sleep(0.5)"),
    (CATALOG, "sleep(0.002)", "sleep(0.2)"),
    (CATALOG, "sleep(3)", "sleep(10)"),
    (LAB, "restock_seconds = 4", ""),
]
ONE_PORT = [
    before(COMMON, 'return "127', 'if port > 8081: return f"127.0.0.{port - 8080}", 8082\n    '),
    before(ORDER, "call, error", "address, "),
    (ORDER, "port=REPLICAS[ID]", "*address(REPLICAS[ID])"),
    *[(LAB, f"port = 808{n}", f'port = 8082\nhost = "127.0.0.{n}"') for n in (2, 3, 4)],
]
READER_LOCK = [(CATALOG, "time.sleep(0.01)", "read_locked()"), define(CATALOG, READ_LOCKED)]
LAB_2 = [*without_replica(3), *without_replica(2), *NO_CACHE, *NO_RESTOCK]
NO_ORDER_ROUTE = [*LAB_2, define(FRONTEND, DROP_ORDER_ROUTE)]
DEADLOCK = [
    define(FRONTEND, POOL),
    (COMMON, "timeout=30", "timeout=None"),
    setting("timeout_seconds = 2"),
]
BREAKS = [define(ORDER, ON_OVERLAP), setting("timeout_seconds = 3")]
BREAKS_ON_DISK = [*BREAKS, (ORDER, "pass  # overlap", 'save("broken", broken)')]
EXITS = [  # a follower, at a number of orders that only the concurrent buyers reach
    before(ORDER, "store(request.json)", "if ID == 1 and len(orders) > 90: os._exit(1)\n    ")
]
LATE_COUNTER = [  # advances after the response, so even consecutive purchases share a number
    define(ORDER, COUNT_LATE),
    (ORDER, "orders), default=0) + 1", "{*orders} - uncounted), default=0) + 1"),
    before(ORDER, "new = {str", "count_late(number); "),
]
LONG_QUEUE = [(CATALOG, "sleep(0.002)", "sleep(1)"), setting("timeout_seconds = 2")]
DEAD_LEADER = [(FRONTEND, '        app.config["leader"] = elect()\n', "")]
NO_CATCH_UP = [(ORDER, 'store(call(peer, "/replica")[0])', "pass")]
NO_SETUP = [(LAB, "setup = …\n", "")]
STOPPED = {"race": "stopped_serving"}
KILLS = ("crash", "recovery")
CRASH, RACE_AND_CRASH = ("--checks", "crash"), ("--checks", "race,crash")
MICROSERVICES = setting('lab = "microservices"')
MISSING = "lost_order|reused_number"  # depends on whether a lookup or a purchase comes first
BOTH_CAUSES = (("cache", "message", "3 clients"), ("cache", "cause", "duplicate"))

VARIANTS = {
    # Faulty stores
    "stale_counter": Variant(STALE_COUNTER, 1, {"recovery": "reused_number"}),
    "no_failover": Variant(BOOKSTORE + stock(10), 1, {"crash": "unavailable"}),
    "swapped_orders": Variant(BY_POSITION, 1, {"crash": "changed_order"}),
    "swapped_orders_echo": Variant(BY_POSITION + ECHO_NUMBER, 1, {"crash": "changed_order"}),
    "rare_duplicates": Variant(unlocked_before("store(new)"), 1, {"race": "reused_number"}),
    "rare_losses": Variant(DROP_LATE_ORDERS, 1, {"crash": "lost_order"}),
    "unused_replicas": Variant(
        [(FRONTEND, FORWARDING, KEEP_ORDERS)], 1, {"replicas": "unused_replicas"}
    ),
    "no_cache": Variant(NO_CACHE, 1, {"hits": "no_cache"}),
    "expiry_only": Variant(
        [*EXPIRY, (CATALOG, INVALIDATION, "pass")], 1, {"invalidation": "no_invalidation"}
    ),
    "no_restock": Variant(NO_RESTOCK, 1, {"restock": "no_restock"}),
    "stale_restock": Variant(
        [(CATALOG, "in refilled:", "in ():")], 1, {"restock": "stale_restock"}
    ),
    "empty_follower": Variant(
        [before(ORDER, "orders.update(new)", "if ID != 1: ")], 1, {"replicas": MISSING}
    ),
    "nothing_on_disk": Variant(
        [(COMMON, "draft = …name))", "")], 1, {"restart": "lost_order"}, ("--checks", "restart")
    ),
    "shared_file": Variant(SHARED_FILE, 1, {"crash": MISSING}),
    "failed_restart": Variant(
        [before(ORDER, "def store(", "assert not orders\n")], 1, {"recovery": "failed_restart"}
    ),
    "late_fill": Variant(LATE_FILL, 1, {"cache": "stale_fill"}, shows=BOTH_CAUSES),
    "duplicate_entries": Variant(DUPLICATE_ENTRIES, 1, {"cache": "stale_fill"}, shows=BOTH_CAUSES),
    # Stores with a race, which must not decide the other checks
    "deadlock": Variant(DEADLOCK, 1, STOPPED, passed=("restock", *KILLS, "replicas")),
    "breaks": Variant(BREAKS, 1, STOPPED, CRASH, passed=KILLS),
    "breaks_and_exits": Variant(
        [*BREAKS, (ORDER, "pass  # overlap", "os._exit(1)")], 1, STOPPED, CRASH, passed=KILLS
    ),
    "exits": Variant(EXITS, 1, {"race": "exited"}, RACE_AND_CRASH, passed=KILLS),
    "exits_in_crash": Variant(EXITS, 1, {"race": "exited"}, CRASH, passed=KILLS),
    "breaks_setup_once": Variant(
        [*BREAKS, *NO_SETUP, setting('setup = "mkdir once"')], 1, STOPPED, CRASH, passed=KILLS
    ),
    "breaks_no_failover": Variant(
        BREAKS + DEAD_LEADER + NO_SETUP, 1, STOPPED | {"crash": "unavailable"}, RACE_AND_CRASH
    ),
    "breaks_no_catch_up": Variant(
        BREAKS + NO_CATCH_UP, 1, STOPPED | {"recovery": MISSING}, RACE_AND_CRASH, passed=("crash",)
    ),
    "breaks_keeps_data": Variant(BREAKS + NO_SETUP, 1, STOPPED, CRASH, passed=KILLS),
    "breaks_keeps_suspect_data": Variant(
        BREAKS + NO_CATCH_UP + NO_SETUP, 1, STOPPED, CRASH, unchecked="recovery"
    ),
    "breaks_on_disk": Variant(
        BREAKS_ON_DISK, 1, STOPPED, CRASH, "crash", shows=(("crash", "message", "`setup`"),)
    ),
    "late_counter": Variant(
        LATE_COUNTER,
        1,
        {"race": "reused_number"},
        ("--checks", "cache,race,crash"),
        passed=("cache", *KILLS),
    ),
    "late_counter_in_recovery": Variant(  # only in order-2, once it has restarted
        [
            *LATE_COUNTER,
            define(ORDER, "restarted = bool(orders)"),
            before(ORDER, "uncounted.add", "if ID == 2 and restarted: "),
        ],
        1,
        {"race": "reused_number"},
        RACE_AND_CRASH,
        passed=KILLS,
    ),
    # Stores without a race, whose bugs resemble one
    "counts_without_catch_up": Variant(
        [*NO_CATCH_UP, (ORDER, "max(map(int, orders), default=0)", "len(orders)")],
        1,
        {"recovery": MISSING},
        CRASH,
    ),
    "leaked_lock": Variant(
        [define(ORDER, LEAK_LOCK), setting("timeout_seconds = 2")],
        1,
        {"api": "wrong_response"},
        ("--checks", "api,cache,race"),
        passed=("cache", "race"),
    ),
    # Runs that prove nothing
    "long_queue": Variant(LONG_QUEUE, 2, arguments=("--checks", "race"), unchecked="race"),
    "few_books": Variant(BOOKSTORE + stock(2), 2, unchecked="crash"),
    "few_toys": Variant(stock(12), 2, unchecked="race"),
    "dummy_catalog": Variant(NO_CACHE + DUMMY_CATALOG, 2, unchecked="hits"),
    "lab_2_unnamed": Variant(NO_ORDER_ROUTE, 2, shows=(("api", "message", "api.order"),)),
    # Correct stores
    "lab_2": Variant([*NO_ORDER_ROUTE, MICROSERVICES]),
    "reader_lock": Variant(
        [*LAB_2, *READER_LOCK, MICROSERVICES], shows=(("cache", "notes", "starve"),)
    ),
    "replication_lab": Variant([*BOOKSTORE, setting('lab = "replication"')]),
    "leases": Variant(EXPIRY),
    "async_invalidation": Variant(ASYNCHRONOUS),
    "async_leases": Variant(
        [*EXPIRY, *ASYNCHRONOUS, (FRONTEND, "asked + 0.4", "asked + 1")],
        arguments=("--checks", "invalidation"),
    ),
    "majority": Variant([define(ORDER, REQUIRE_MAJORITY)]),
    "frontend_exits": Variant([(FRONTEND, "raise ConnectionError(…)", "os._exit(1)")]),
    "slow": Variant(SLOW),
    "one_port": Variant(ONE_PORT),
}


def build(name, directory):
    """Write a variant's store, on free ports. Returns the further arguments of the command."""
    lesson_store(directory, edits=LEAN + VARIANTS[name].edits)
    return VARIANTS[name].arguments


def verify(name, status, report):
    """Assert that a run of a variant had the expected result."""
    variant, found = VARIANTS[name], violations(report)
    checks = {each["name"]: each for each in report["checks"]}
    seen = status, found, {k: v["message"] for k, v in checks.items() if v["verdict"] != "passed"}
    assert (status, found.keys()) == (variant.status, variant.violations.keys()), seen
    assert all(rule in variant.violations[check].split("|") for check, rule in found.items()), seen
    assert variant.unchecked in ("", *with_verdict(report, "not checked")), seen
    assert {*variant.passed} <= {*with_verdict(report, "passed")}, seen
    for check, key, text in variant.shows:
        assert text in str(checks[check][key]), (text, checks[check][key])
    if found.get("cache") == "stale_fill":  # the evidence shows the concurrent readers
        calls = [each for each in checks["cache"]["evidence"] if "request" in each]
        assert any(later["at"] < first["until"] for first, later in pairwise(calls)), calls
