"""`emporium group force-new`: builds a new group from the disks that have survived."""
