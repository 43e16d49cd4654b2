"""The name under which `emporium verify` imports the HTML report."""

from emporium.lab.report.scenarios import page

__all__ = ["page"]
