"""The parts of `emporium status`: the process table and the health verdict."""
