"""The parts of `emporium up`: its plan, its settings, and the supervision of its processes."""
