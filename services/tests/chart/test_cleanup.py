"""Documented and printed clean-up commands spare the backup volume."""

import re
import shlex

from tests.support.chart import CHART, COMPONENT, of_kind, render
from tests.support.repository import files

DELETION = re.compile(r"\bdelete ([\w,]*(?:pvc|persistentvolumeclaim)[^`\n]*)")
# A selector that printf fills in is not in the text. storage_test.yaml checks the rendered command.
COMPUTED_SELECTOR = "--selector '%s'"


def selects(selector, labels):
    """Evaluate a selector's requirements on the component, assuming that all others match."""
    requirements = re.findall(rf"{COMPONENT}\s*(!=|==?|in|notin)\s*(\(.*?\)|\w+)", selector)
    return all(
        (labels[COMPONENT] in re.findall(r"\w+", values)) != (operator in ("!=", "notin"))
        for operator, values in requirements
    )


def test_bulk_deletions_select_exactly_the_data_claims():
    """Deleting the backups takes a command that names their claim."""
    documents = render("--set=backup.enabled=true,acknowledge.backupsInNamespace=true")
    claims = of_kind(documents, "PersistentVolumeClaim")
    for each in of_kind(documents, "StatefulSet"):
        claims += each["spec"].get("volumeClaimTemplates", [])
    labels = [claim["metadata"]["labels"] for claim in claims]
    assert {each[COMPONENT] for each in labels} == {"catalog", "order", "backup"}
    pages = files(".md")
    commands = [
        (page.name, command)
        for page in (*pages, *(CHART / "templates").rglob("*.*"))
        for command in DELETION.findall(page.read_text("utf-8").replace("\\\n", ""))
        if COMPUTED_SELECTOR not in command
        and any(word.startswith(("-l", "--selector", "--all")) for word in shlex.split(command))
    ]
    assert commands
    for page, command in commands:
        deleted = {each[COMPONENT] for each in labels if selects(command, each)}
        assert deleted == {"catalog", "order"}, (page, command)
