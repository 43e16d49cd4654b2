"""The consensus core: a replicated log without I/O, with one election policy per mode."""
