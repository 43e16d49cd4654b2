# For kind 0.24, and for kind on OrbStack, where NetworkPolicies can block the pods' DNS queries.
# No command applies this file by itself.
networkPolicy:
  enabled: false
