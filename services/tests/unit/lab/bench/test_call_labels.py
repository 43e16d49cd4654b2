"""`make profile` gives a function the same label in every commit that it compares."""

import pytest

from emporium.lab.bench.profiling.call_counts import file_label

COMMIT = "/tmp/emporium-1/tmp2/services/emporium"
CHECKOUT = "/src/emporium/services/emporium"
PYTHON = "/src/emporium/.venv/lib/python3.11"


@pytest.mark.parametrize(
    ("released", "current", "label"),
    [
        ("node/driver.py", "core/node/driver.py", "node/driver.py"),
        (
            "catalog/_orders/sale_rule.py",
            "roles/catalog/orders/sale_rule.py",
            "catalog/sale_rule.py",
        ),
        ("lab/bench/_https.py", "lab/bench/load/https.py", "lab/https.py"),
        (
            "replication/election.py",
            "core/replication/election/election.py",
            "replication/election.py",
        ),
        ("_testing/plugin.py", "testing/plugin.py", "testing/plugin.py"),
        ("cli/__init__.py", "cli/__init__.py", "cli/__init__.py"),
        ("client/addresses.py", "client/addresses.py", "client/addresses.py"),
        ("__main__.py", "__main__.py", "__main__.py"),
    ],
)
def test_a_module_has_the_same_label_in_both_package_layouts(released, current, label):
    assert file_label(f"{COMMIT}/{released}") == file_label(f"{CHECKOUT}/{current}") == label


@pytest.mark.parametrize(
    ("file", "label"),
    [
        (f"{PYTHON}/site-packages/werkzeug/sansio/_http.py", "werkzeug/sansio/_http.py"),
        (f"{PYTHON}/_weakrefset.py", "_weakrefset.py"),
        ("<frozen abc>", "<frozen abc>"),
    ],
)
def test_a_library_file_is_labeled_with_its_whole_module_path(file, label):
    assert file_label(file) == label
