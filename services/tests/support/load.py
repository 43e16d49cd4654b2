"""The background load of tests on real processes."""

from emporium.lab.workload.recording import LoadSettings

LIGHT_LOAD = LoadSettings(buy_pause_s=0.08, read_pause_s=0.08)
"""At the default rate, the clients of two tests take all CPU time from the restarts that those
tests wait for. The scenarios on Kubernetes run at the default rate."""
