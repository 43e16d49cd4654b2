"""Adapters that inject faults into a local store or a store on Kubernetes."""
