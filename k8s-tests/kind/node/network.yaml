# In place of kindnet, the entry point routes between nodes and enforces NetworkPolicies. It uses
# kubelet's credentials.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: node-network
rules:
  - apiGroups: ["", networking.k8s.io]
    resources: [namespaces, networkpolicies, nodes, pods]
    verbs: [list, watch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: node-network
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: node-network}
subjects:
  - {apiGroup: rbac.authorization.k8s.io, kind: Group, name: "system:nodes"}
