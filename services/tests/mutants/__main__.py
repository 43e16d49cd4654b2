"""`python -m tests.mutants PACKAGE [--sample N|all] [--seed S]`, run in services/."""

import sys

from tests.mutants.command import main

sys.exit(main(sys.argv[1:]))
