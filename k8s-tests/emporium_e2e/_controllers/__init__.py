"""Real controllers for the local cluster, at pinned versions.

The cluster cannot pull images, so they run as processes in the network namespace of its control
plane. From there they reach the API server and the pods, and nothing outside the cluster.
"""
