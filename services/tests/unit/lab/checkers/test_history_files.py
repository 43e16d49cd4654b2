"""The files of operations that scenarios write."""

import json

from emporium.lab.checkers import history


def test_a_file_keeps_the_released_keys(tmp_path):
    """Two fields have other names in a file."""
    line = {"process": "p", "kind": history.BUY, "item": "1", "invoked": 1, "returned": 2}
    line |= {"outcome": history.OK, "request_id": "key"}
    line |= {"_request": {"customer": "c"}, "_response": {"state": "held"}}
    path = tmp_path / "history.jsonl"
    path.write_text(json.dumps(line))
    (operation,) = history.read(path)
    assert (operation.request, operation.response) == (line["_request"], line["_response"])
    history.write(path, [operation])
    assert json.loads(path.read_text()).items() >= line.items()
