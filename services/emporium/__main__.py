"""`python -m emporium`: the `emporium` command."""

import gc
import importlib
import signal
import sys


def main() -> int:
    """Run the command. Returns its exit code. During the imports Ctrl-C ends the process at once,
    without a traceback."""
    if sys.platform == "win32":
        sys.exit("emporium: this command does not run on Windows; use WSL 2 or the dev container")
    default = signal.getsignal(signal.SIGINT) is signal.default_int_handler
    if default:
        signal.signal(signal.SIGINT, signal.SIG_DFL)
    gc.disable()  # garbage collection would take a sixth of the import time, and free little
    from emporium.cli import command_table  # noqa: PLC0415 (the imports take the time)
    from emporium.cli import main as cli  # noqa: PLC0415

    if module := command_table.MODULE_OF.get("".join(sys.argv[1:2])):
        importlib.import_module(f"emporium.cli.{module}")
    gc.freeze()
    gc.enable()
    if default:
        signal.signal(signal.SIGINT, signal.default_int_handler)
    return cli.main()


if __name__ == "__main__":
    sys.exit(main())
