"""What all tests share: a clean environment, marks by directory, and `run` for commands."""

import gc
import os
import signal
from itertools import groupby
from pathlib import Path

import pytest
from hypothesis import settings as hypothesis_settings
from werkzeug.routing import Rule

from emporium.cli import main as cli
from emporium.core.ops import descriptors

# The entry point is missing where the package is only on the path.
from emporium.testing.plugin import emporium_store  # noqa: F401

TESTS = Path(__file__).parent
MARK_OF_FOLDER = {"integration": "local", "browser": "local", "simulation": "simulation"}

LONGEST = (
    *("test_planted.py", "test_design_tests.py", "test_scenarios_local.py", "test_static.py"),
    *("test_rolling_upgrade.py", "test_old_data.py", "test_simulation.py", "test_alerts.py"),
)
"""Files that would keep one worker busy after the others have finished."""

descriptors.raise_limit()  # macOS starts with 256 open files, and some tests open more sockets

# At the default of 700 allocations, garbage collection takes a third of the time to load the tests.
gc.set_threshold(20_000)
os.environ.setdefault("GOGC", "400")  # likewise for Helm and promtool

# Werkzeug compiles two URL builders per route, which takes most of the time to create an app. The
# tests create an app each and hardly build a URL, so they compile a builder when it is used.
_compile_builder = Rule._compile_builder
Rule._compile_builder = lambda _rule, unknown: (
    lambda self, **values: _compile_builder(self, unknown)(self, **values)
)

# The same examples in every run: a test fails for a reason in the change, not by luck. Times are
# no verdict on a machine that runs something else besides.
hypothesis_settings.register_profile(
    "emporium",
    derandomize=True,
    deadline=None,
    database=None,
    max_examples=int(os.environ.get("HYPOTHESIS_EXAMPLES", "25")),
)
hypothesis_settings.load_profile("emporium")

# The tests' own HTTP calls, and programs that they start, bypass a developer's proxy and .netrc.
# Other hosts keep the proxy, because some tests install packages.
_BYPASSED = os.environ.get("no_proxy", os.environ.get("NO_PROXY", ""))
if _BYPASSED != "*":
    _BYPASSED = f"localhost,127.0.0.1,127.0.0.0/8,::1,{_BYPASSED}".rstrip(",")
os.environ.update(no_proxy=_BYPASSED, NO_PROXY=_BYPASSED, NETRC=os.devnull)
os.environ.pop("EMPORIUM_STORE_DIR", None)  # also for the fixtures that outlive a test
for _name in "MAKEFLAGS", "ARGS", "TESTS":  # they must not reach the tests' own calls of make
    os.environ.pop(_name, None)

# Under nohup the tests' processes would inherit an ignored SIGHUP. A handler is not inherited.
if signal.getsignal(signal.SIGHUP) == signal.SIG_IGN:
    signal.signal(signal.SIGHUP, lambda _number, _frame: None)


@pytest.fixture(autouse=True)
def _no_settings_from_outside(monkeypatch: pytest.MonkeyPatch) -> None:
    """A developer's own EMPORIUM_ and AWS_ variables and AWS credentials never reach a test."""
    for name in [name for name in os.environ if name.startswith(("EMPORIUM_", "AWS_"))]:
        monkeypatch.delenv(name)
    monkeypatch.setenv("AWS_EC2_METADATA_DISABLED", "true")
    for name in ("AWS_CONFIG_FILE", "AWS_SHARED_CREDENTIALS_FILE"):
        monkeypatch.setenv(name, os.devnull)


class Output(str):
    """What a command printed: `out` followed by `err`. `code` is its exit code."""

    __slots__ = ("code", "err", "out")


@pytest.fixture
def run(capsys):
    """Runs `emporium` in this process. It must exit with `code`, unless that is None."""

    def command(*words: object, data: Path | None = None, code: int | None = 0) -> Output:
        capsys.readouterr()
        status = cli.main([*map(str, words), *(["--data", str(data)] if data else [])])
        out, err = capsys.readouterr()
        output = Output(out + err)
        output.code, output.out, output.err = status, out, err
        assert code in (None, status), f"{words} exited with {status}:\n{output}"
        return output

    return command


@pytest.hookimpl(tryfirst=True)
def pytest_fixture_setup() -> None:
    """Keep the environment equal in all tests, so that their stores share one fork server."""
    os.environ.pop("PYTEST_CURRENT_TEST", None)


pytest_pyfunc_call = pytest_fixture_setup


def pytest_addoption(parser: pytest.Parser) -> None:
    """Add `--reverse`."""
    parser.addoption("--reverse", action="store_true", help="run each file's tests last to first")


@pytest.hookimpl(wrapper=True)
def pytest_make_collect_report(collector: pytest.Collector):
    """Let each worker begin at a different place in a directory. In a fresh checkout, they would
    otherwise all compile the same file at the same time, instead of using each other's results."""
    report = yield
    worker = getattr(collector.config, "workerinput", None)
    if worker and isinstance(collector, pytest.Directory):
        number, children = int(worker["workerid"].removeprefix("gw")), report.result
        first = len(children) * number // worker["workercount"]
        report.result = children[first:] + children[:first]
    return report


def _rank(item: pytest.Item) -> int:
    if item.path.name in LONGEST:
        return LONGEST.index(item.path.name)
    return len(LONGEST) + (not item.get_closest_marker("local"))


def pytest_collection_modifyitems(config: pytest.Config, items: list[pytest.Item]) -> None:
    """Mark by directory, and put the longest files first, so that the workers end together."""
    for item in items:
        for folder, mark in MARK_OF_FOLDER.items():
            if item.path.is_relative_to(TESTS / folder):
                item.add_marker(mark)
    if config.getoption("--reverse"):
        files = groupby(items, lambda item: item.path)
        items[:] = [item for _, tests in files for item in reversed(list(tests))]
    items.sort(key=lambda item: (_rank(item), item.path.parts))  # the same in every worker
    gc.freeze()  # what has been loaded lives as long as the process
