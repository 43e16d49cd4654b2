"""Creates and updates .venv for the Makefile, with every package checked against its hash.

    environment.py .venv/installed-local   what a local store needs
    environment.py .venv/installed         also the development tools

The environment is updated in place, because a store may be running from it. A stamp lists the
packages of its lock file. It is written last, so that make repeats an interrupted installation.
"""

import fcntl
import re
import shutil
import subprocess
import sys
from pathlib import Path
from typing import Final

LOCAL, DEV = "installed-local", "installed"
LOCKS: Final = {LOCAL: Path("requirements/local.txt"), DEV: Path("requirements/dev.txt")}
PROJECT: Final = Path("pyproject.toml")  # an installation keeps a copy of its entry points
MUTEX: Final = Path("build/venv.lock")
IS_USABLE: Final = (
    "import sys, importlib.util as u; exit(sys.version_info < (3, 15) or not u.find_spec('pip'))"
)


def packages(stamp_name: str) -> set[str]:
    """The packages of a stamp's lock file."""
    return set(re.findall(r"(?m)^\w[\w.-]*", LOCKS[stamp_name].read_text("utf-8")))


def is_current(stamp: Path) -> bool:
    """Whether make considers the stamp up to date."""
    changed = max(path.stat().st_mtime for path in (LOCKS[stamp.name], PROJECT))
    return stamp.exists() and stamp.stat().st_mtime >= changed


def install(stamp: Path, mutex: int) -> None:
    """Bring a stamp up to date. Pip inherits `mutex`, because it may outlive this process."""
    venv = stamp.parent

    def run(*words: str | Path) -> None:
        subprocess.run(words, check=True, pass_fds=[mutex])

    def pip(*words: str | Path) -> None:
        run(venv / "bin/python", "-m", "pip", "--disable-pip-version-check", "--quiet", *words)

    stamps = [venv / name for name in LOCKS if (venv / name).exists()]
    try:
        run(venv / "bin/python", "-c", IS_USABLE)
    except OSError, subprocess.CalledProcessError:  # new, or its interpreter is gone or too old
        stamps = []
    if not stamps:
        run(sys.executable, "-m", "venv", "--clear", venv)
    # Pip would take a half-written package for installed. It writes INSTALLER after the files.
    for metadata in list(venv.glob("lib/*/site-packages/*.dist-info")):
        if metadata.name.startswith("~") or not (metadata / "INSTALLER").exists():
            shutil.rmtree(metadata)
    before = {name for each in stamps for name in each.read_text("utf-8").split()}
    if dropped := before - packages(LOCAL) - packages(DEV):
        pip("uninstall", "--yes", *dropped)
    # Most modules are never imported, and compiling them takes longer than installing them.
    pip("install", "--no-compile", "--require-hashes", "-r", LOCKS[stamp.name])
    if not is_current(venv / LOCAL):
        pip("install", "--no-deps", "--no-build-isolation", "--no-index", "--editable", ".")
    for name in (LOCAL, stamp.name):
        (venv / name).write_text("\n".join(sorted(packages(name))), "utf-8")


def main(stamp: Path) -> None:
    """Install unless another make has done so meanwhile."""
    MUTEX.parent.mkdir(exist_ok=True)
    with MUTEX.open("w") as mutex:
        try:
            fcntl.flock(mutex, fcntl.LOCK_EX | fcntl.LOCK_NB)
        except BlockingIOError:
            sys.stderr.write(f"Waiting for another make to set up {stamp.parent} ...\n")
            fcntl.flock(mutex, fcntl.LOCK_EX)
        if not is_current(stamp):
            sys.stderr.write(f"Installing {LOCKS[stamp.name]} into {stamp.parent} (once) ...\n")
            install(stamp, mutex.fileno())


if __name__ == "__main__":
    try:
        main(Path(sys.argv[1]))
    except (OSError, subprocess.CalledProcessError) as error:
        reason = error if isinstance(error, OSError) else "see above"
        sys.exit(f"make: the installation failed ({reason}); retry, or run `make clean` first")
    except KeyboardInterrupt:
        sys.exit(130)
