"""These tests are collected only when TEST_HELM names a Helm binary."""

import os

from tests.support.chart import HELM_VARIABLE

collect_ignore_glob = [] if HELM_VARIABLE in os.environ else ["test_*.py"]
