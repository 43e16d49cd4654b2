"""What the tests of all directories share."""

import pytest

DEFAULT_SUITES = {
    "services/tests/browser": "full",
    "services/tests/chart": "full",
    "k8s-tests/unit": "ci",
    "k8s-tests/cluster/tests": "ci",
}


def pytest_addoption(parser):
    parser.addoption("--no-skips", action="store_true", help="fail a test that cannot run")


def _without_skip(report, config):
    if report.skipped and not hasattr(report, "wasxfail") and config.getoption("--no-skips"):
        report.outcome, report.longrepr = "failed", report.longrepr[2]
    return report


@pytest.hookimpl(wrapper=True, tryfirst=True)
def pytest_runtest_makereport(item):
    return _without_skip((yield), item.config)


@pytest.hookimpl(wrapper=True, tryfirst=True)
def pytest_make_collect_report(collector):
    return _without_skip((yield), collector.config)


@pytest.hookimpl(tryfirst=True)
def pytest_collection_modifyitems(config, items):
    """Give a test without a suite marker the marker of its directory."""
    for item in items:
        if not any(map(item.get_closest_marker, ("ci", "full", "release"))):
            for directory, marker in DEFAULT_SUITES.items():
                if item.path.is_relative_to(config.rootpath / directory):
                    item.add_marker(marker)
