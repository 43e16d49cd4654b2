module emporium/cluster/helpers

go 1.27.0
