"""`make profile` gives a function the same label in every commit that it compares."""

import pytest

from emporium.lab.bench.profiling.call_counts import file_label

COMMIT = "/tmp/emporium-1/tmp2/services/emporium"
CHECKOUT = "/src/emporium/services/emporium"
PYTHON = "/src/emporium/.venv/lib/python3.11"


@pytest.mark.parametrize(
    ("released", "current"),
    [
        ("_core/node/driver.py", "core/node/driver.py"),
        ("_roles/catalog/orders/sale_rule.py", "roles/catalog/orders/sale_rule.py"),
        ("_tools/local/ports.py", "local/ports.py"),
        ("__main__.py", "__main__.py"),
    ],
)
def test_a_module_has_the_same_label_as_in_the_previous_release(released, current):
    assert file_label(f"{COMMIT}/{released}") == file_label(f"{CHECKOUT}/{current}") == current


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
