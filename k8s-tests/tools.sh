#!/usr/bin/env bash
# Installs pinned tools into the user's cache directory and prints their paths, for example:
#   k8s-tests/tools.sh helm kubectl
# --help lists the tools. They come from conda-forge if micromamba is installed and a package
# exists, and are otherwise built with Go. Progress goes to standard error.
set -euo pipefail
here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
exec "${PYTHON:-$(command -v python3.15 || echo python3)}" "$here/cluster/cluster.py" tool "$@"
