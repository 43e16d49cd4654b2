"""End-to-end test scenarios, each with a computed verdict. `runner` runs them.

Scenarios 1-8 come from the course designs. Emporium adds 9-19, 41 and 42, and 21-37 for Kubernetes.
"""
