"""Prints, as JSON, the surface of the `emporium` package on PYTHONPATH, which may be a release.

It starts a store of each edition and dialect inside this process, in the working directory.
It runs as a script because each release has a `tests` package of its own.
"""

import argparse
import contextlib
import importlib
import json
import os
import re
import runpy
import sys
import threading
import traceback
from http.client import HTTPConnection
from pathlib import Path
from unittest import mock

from fields import of_operation, of_value
from prometheus_client.parser import text_string_to_metric_families

from emporium.local.ports import free_base

HOST = "127.0.0.1"
ROLES = ("catalog", "order", "cache", "frontend")
KEY = "k" * 16
PROGRAMS = """admin.backup_job client.customer_job client.fault_injection client.hands client.job
    client.smoke client.voters admin.upgrade admin._archiver admin._restore_replica""".split()
TRADE = {"name": "1", "quantity": 1, "type": "buy"}
WRITES = {
    "POST /v1/orders": {"item": "1", "quantity": 1, "side": "buy"},
    "PATCH /v1/items/1": {"price": 500, "restock": 1},
    "POST /orders": TRADE,
    "POST /order": TRADE,
}
READS = f"""/v1/status /v1/digest /v1/faults /v1/cluster /v1/items /v1/items/1 /v1/items/absent
    /v1/orders /v1/orders/1 /v1/purchases/{KEY} /v1/ledger /search?topic=t /lookup?item_number=1
    /buy?item_number=1 /query_by_topic?topic=t /query_by_item?item_number=1 /stocks/1 /products/1
    /orders/1 /leader /query/1 /health_check /ping /latest_order_no /orders_since/0""".split()
TRANSIENT = {"checks", "log", "sales"}
"""Objects in /v1/cluster that may be null. The OpenAPI entries cover their fields."""


def find(*names):
    """The first of these modules that the release has, or None."""
    for name in names:
        with contextlib.suppress(ModuleNotFoundError):
            return importlib.import_module(f"emporium.{name}")
    return None


settings = find("ops.settings", "runtime.settings")


def of_parser(parser, command):
    """The subcommands, flags and choices of a parser. Positional arguments are numbered."""
    yield "cli", command
    positional = [action for action in parser._actions if not action.option_strings]
    for action in parser._actions:
        if isinstance(action, argparse._SubParsersAction):
            for name, subparser in action.choices.items():
                yield from of_parser(subparser, f"{command} {name}")
        elif action.dest != "help":
            for name in action.option_strings or [f"${positional.index(action) + 1}"]:
                yield "cli", command, name
                yield from (("cli", command, name, each) for each in _choices(action))


def _choices(action):
    listed = re.fullmatch(r"\{(\S+)}", str(action.metavar))
    return filter(None, map(str, action.choices or (listed[1].split(",") if listed else ())))


def commands():
    """The `emporium` command, and the programs that the chart runs."""
    yield from of_parser(find("cli.main", "local.cli").build_parser(), "emporium")
    for name in ("bench", "evaluate"):
        if module := find(f"local.{name}"):
            yield from of_parser(module.build_parser(), f"emporium {name}")
    for name in PROGRAMS:
        if module := find(name):
            with (
                mock.patch.object(argparse.ArgumentParser, "print_help", autospec=True) as shown,
                mock.patch.object(sys, "argv", [name, "--help"]),
                contextlib.suppress(SystemExit),
            ):
                runpy.run_path(module.__file__, run_name="__main__")
            yield from of_parser(shown.call_args.args[0], f"python -m emporium.{name}")


def variables():
    """The settings, and the values of those that offer a choice."""
    for setting in find("ops.settings", "runtime.settings_table").TABLE:
        entry = ("settings", "EMPORIUM_*", setting.name)
        yield entry
        is_choice = re.fullmatch(r"[\w-]+( or [\w-]+)+", setting.kind.allowed)
        if is_choice and setting.name != "EDITION":  # `variants` covers the editions
            yield from ((*entry, each) for each in setting.kind.allowed.split(" or "))


def variants():
    """The settings of each store, by name."""
    found = {"bookstore": {"CACHE_MODE": "server"}, "frontend-cache": {"CACHE_MODE": "frontend"}}
    editions = find("editions")
    for name in sorted(set(getattr(editions, "OURS", ())) - {"bookstore"}):
        for dialect in editions.find_edition(name).dialects:
            found[f"{name}/{dialect}"] = {"EDITION": name, "DIALECT": dialect}
    return found


def start(variant, port):
    """Start each role of a store. Returns their applications and health ports."""
    shared = {role.upper(): f"{HOST}:{port + n}" for n, role in enumerate(ROLES)} | variant
    shared |= {"FAULTS": "true", "ITEMS_FILE": "items", "SECRET_FILE": "secret", "HOST": HOST}
    shared |= {"OUTPUT_DIR": f"output-{port}", "REQUEST_TIMEOUT_MS": "60000"}
    store = {}
    for role in ROLES:
        own = shared | {"DATA_DIR": f"{role}-{port}"}
        if role == "cache":
            own["CACHE_MODE"] = "server"
        found = settings.read({f"EMPORIUM_{name}": value for name, value in own.items()}, role)
        store[role] = find("editions.start", f"{role}.wsgi").build(found), found.health_port
    return store


def health(port, path):
    """The status and body of a response from a health port."""
    with contextlib.closing(HTTPConnection(HOST, port)) as connection:
        connection.request("GET", path)
        response = connection.getresponse()
        return response.status, response.read().decode()


def retry(request, accepted):
    """Repeat a request until its response is accepted. The caller limits this process's time."""
    while not accepted(response := request()):
        threading.Event().wait(0.02)
    return response


def routes(subject, app):
    """An application's paths and methods, without the names of path variables."""
    for rule in app.url_map.iter_rules():
        if not rule.endpoint.endswith(".explain"):  # always 404, and would hide a lost route
            for method in rule.methods - {"HEAD", "OPTIONS"}:
                yield "routes", subject, method, re.sub(r"<.+?>", "*", rule.rule)


def responses(name, role, app):
    """The fields of real responses, which include those that no OpenAPI document describes."""
    client, known = app.test_client(), app.url_map.bind(HOST).test

    def send(method, url, body):
        headers = {"Idempotency-Key": KEY} if (method, url) == ("POST", "/v1/orders") else {}
        return retry(
            lambda: client.open(url, method=method, json=body, headers=headers),
            lambda response: _is_complete(url, response),
        )

    for request, body in (WRITES | {f"GET {url}": None for url in READS}).items():
        method, url = request.split()
        if known(url.partition("?")[0], method):
            response = send(method, url, body)
            if _belongs_to(name, url):
                path = ("responses", f"{name} {role}", method, url, f"{response.status[0]}xx")
                fields = of_value(response.get_json(silent=True), path)
                yield from (each for each in fields if TRANSIENT.isdisjoint(each[:-1]))


def _is_complete(url, response):
    """False while a leader is unknown or the first order is not visible yet."""
    body = response.get_json(silent=True)
    if response.status_code in {503, 504}:
        return False
    if not isinstance(body, dict):
        return True
    if url == "/orders_since/0":
        return bool(body)
    return body.get("orders") != [] and all(body.get("leaders", {}).values())


def openapi(name, app):
    """The documented operations of a frontend."""
    document = app.test_client().get("/v1/openapi.json").json
    for path, methods in document["paths"].items():
        for method, operation in methods.items():
            if _belongs_to(name, path):
                subject = f"{name} {method.upper()} {re.sub('{.+?}', '*', path)}"
                yield from of_operation(operation, document, ("openapi", subject))


def _belongs_to(name, path):
    """All editions share /v1, so its fields are recorded only for the bookstore."""
    return name == "bookstore" or not path.startswith("/v1/")


def monitoring(role, port):
    """The routes of a health port, its status fields, and its metrics with their labels."""
    for path in ("/healthz", "/readyz", "/status", "/metrics"):
        if health(port, path)[0] != 404:
            yield "routes", f"{role} health port", "GET", path
    status = json.loads(health(port, "/status")[1])
    yield from of_value(status, ("responses", f"{role} health port", "GET", "/status"))
    for family in text_string_to_metric_families(health(port, "/metrics")[1]):
        for sample in family.samples:
            if sample.name.startswith("emporium_"):  # the others depend on the platform
                entry = ("metrics", f"{role} emporium_*", sample.name.removeprefix("emporium_"))
                yield entry
                yield from ((*entry, label) for label in sample.labels)


def collect():
    """All entries."""
    Path("items").write_text("init,1,1000,10,t,Title\n", "utf-8")
    Path("secret").write_text(os.urandom(16).hex(), "utf-8")
    wanted = variants()
    count = len(wanted) * len(ROLES)
    base = free_base(HOST, [use + n for use in (0, 1000, 2000) for n in range(count)])
    stores = {name: start(wanted[name], base + n * len(ROLES)) for n, name in enumerate(wanted)}
    yield from commands()
    yield from variables()
    for name, store in stores.items():
        for _, port in store.values():
            retry(lambda port=port: health(port, "/readyz")[0], lambda status: status != 503)
        if name == "frontend-cache":
            yield from monitoring("frontend", store["frontend"][1])
            continue
        yield from openapi(name, store["frontend"][0])
        for role, (app, port) in reversed(store.items()):  # the frontend places the first order
            yield from routes(f"{name} {role}", app)
            if role == "cache":  # other responses depend on what is cached at the moment
                yield from (each for each in responses(name, role, app) if "/v1/status" in each)
            else:
                yield from responses(name, role, app)
            if name == "bookstore":
                yield from monitoring(role, port)


if __name__ == "__main__":
    # Exit without waiting for the stores' threads; the caller deletes their data.
    try:
        json.dump(sorted(set(collect())), sys.stdout)
        sys.stdout.flush()
    except BaseException:  # noqa: BLE001
        traceback.print_exc()
        os._exit(1)
    os._exit(0)
