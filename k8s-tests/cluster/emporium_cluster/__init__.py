"""A real Kubernetes on one Linux machine, without Docker and without a registry.

Every node is a set of Linux namespaces (network, mount, process ids) at a bridge. The bridge, and
the control plane are in another network namespace, the *fabric*. So no packet reaches the
machine's own network. A node is partitioned by taking down its cable, and crashed by killing the
first process of its namespaces.

    machine ── 127.0.0.1:PORT ──┐
    ┌─ fabric ──────────────────┴───────────────────────────────┐
    │ etcd, API server, controllers, scheduler, provisioner     │
    │ br0 198.18.0.1 ── veth-node-1 ── veth-node-2 ── ...       │
    └──────────────────────┼───────────────┼────────────────────┘
                        node-1          node-2      containerd, kubelet, kube-proxy,
                                                    NetworkPolicy controller, pods

Rules:

- **Cgroups are the register.** Every process joins a cgroup of this cluster before it executes its
  program; there are no pid files. The cgroups list all running processes, also those of a command
  that was killed.
- **The kernel and the disk know what is left.** `orphans` asks them for everything that belongs to
  this cluster; `down` removes it, and is done when `orphans` finds nothing.
- **Every wait has a deadline**, and its error names the condition and the log.
- **Requirements are checked before any change**; the error has a remedy.
"""
