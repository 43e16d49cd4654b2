"""AWS's own command line, imported once: `python -m stand_in.warm_aws FOLDER` makes FOLDER/aws.

That program hands its arguments, environment and files to this process, which forks for each of
them. A start takes a quarter of the CPU time, and `aws-down` needs many.
"""

import contextlib
import functools
import io
import json
import os
import signal
import socket
import sys
import threading
from pathlib import Path
from typing import Final

import awscli.clidriver
from botocore.loaders import JSONFileLoader

CLIENT: Final = """\
#!{python} -IS
import json, os, socket, sys
with socket.socket(socket.AF_UNIX) as server:
    server.connect({address!r})
    socket.send_fds(server, [b"\\n"], [0, 1, 2])
    server.sendall(json.dumps([sys.argv[1:], dict(os.environ), os.getcwd()]).encode() + b"\\n")
    sys.exit(int(server.recv(4) or b"1"))
"""
LOADED_FIRST: Final = (
    ("ec2", "describe-vpcs"),
    ("iam", "list-roles"),
    ("resourcegroupstaggingapi", "get-resources"),
)


def run_forked(connection: socket.socket) -> None:
    """Be `aws` for one caller, and end with it."""
    signal.signal(signal.SIGCHLD, signal.SIG_DFL)
    _, files, _, _ = socket.recv_fds(connection, 1, 3)
    words, environment, folder = json.loads(connection.makefile("rb").readline())
    for number, file in enumerate(files):
        os.dup2(file, number)
        os.close(file)
    models = os.environ["AWS_DATA_PATH"]  # set by awscli when it is imported
    os.environ.clear()
    os.environ.update(environment, AWS_DATA_PATH=models)
    os.chdir(folder)

    def end_with_caller() -> None:
        connection.recv(1)
        os._exit(1)

    threading.Thread(target=end_with_caller, daemon=True).start()
    code = run_aws(*words)
    sys.stdout.flush()
    sys.stderr.flush()
    connection.sendall(str(code).encode())
    os._exit(0)


def run_aws(*words: str) -> int:
    """The exit code of `aws` with these arguments; some of its commands return none."""
    sys.argv[1:] = words
    try:
        return awscli.clidriver.main() or 0
    except SystemExit as ended:
        return int(ended.code or 0)


def main(folder: Path) -> None:
    """Serve until standard input closes."""
    load = functools.cache(JSONFileLoader().load_file)
    JSONFileLoader.load_file = lambda _, path: load(path)
    for words in LOADED_FIRST:
        with contextlib.redirect_stdout(io.StringIO()):
            run_aws(*words, "--generate-cli-skeleton")
    signal.signal(signal.SIGCHLD, signal.SIG_IGN)  # nobody waits for the forked ones
    address = folder / "socket"
    with socket.socket(socket.AF_UNIX) as listening:
        listening.bind(str(address))
        listening.listen(64)
        program = folder / "aws"
        program.write_text(CLIENT.format(python=sys.executable, address=str(address)), "utf-8")
        program.chmod(0o755)
        threading.Thread(target=lambda: (sys.stdin.read(), os._exit(0)), daemon=True).start()
        print(program, flush=True)
        while True:
            connection, _ = listening.accept()
            if os.fork() == 0:
                listening.close()
                run_forked(connection)
            connection.close()


if __name__ == "__main__":
    main(Path(sys.argv[1]))
