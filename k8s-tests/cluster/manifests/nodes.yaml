# What a kubelet may read is decided by the node authorizer, from a graph of which pod uses what. The
# graph trails behind by moments: when all pods of a volume are deleted and made anew at once, a
# kubelet can be refused its own pod's volume, and then waits some 12 s before it asks again. That
# was seen now and then on a machine with two processors. With this role the same
# rights are there without the graph.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: emporium-cluster-nodes
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: system:node
subjects:
  - apiGroup: rbac.authorization.k8s.io
    kind: Group
    name: system:nodes
---
# The NetworkPolicy controller of each node.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: network-policies
rules:
  - apiGroups: [""]
    resources: [namespaces, pods]
    verbs: [list, watch]
  - apiGroups: [networking.k8s.io]
    resources: [networkpolicies]
    verbs: [list, watch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: network-policies
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: network-policies
subjects:
  - apiGroup: rbac.authorization.k8s.io
    kind: User
    name: network-policies
