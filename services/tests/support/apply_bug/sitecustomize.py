"""With this directory on PYTHONPATH, a group's `apply` raises after it has applied an order of the
customer `breaks-catalog` or `breaks-order`."""

import contextlib
import importlib


def with_bug(apply, word):
    """An `apply` that raises for commands with this word."""

    def faulty(self, index, command):
        outcome = apply(self, index, command)
        if word in command:
            raise KeyError("an injected bug")
        return outcome

    return faulty


if __name__ == "sitecustomize":
    for role in ("catalog", "order"):
        with contextlib.suppress(ImportError):  # an image has only its own role
            module = importlib.import_module(f"emporium.roles.{role}.state_machine")
            machine = getattr(module, f"{role.title()}State")
            machine.apply = with_bug(machine.apply, f"breaks-{role}")
