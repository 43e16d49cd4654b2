apiVersion: v2
name: emporium
description: A replicated inventory and order service with exactly-once purchases
type: application
version: 0.9.0
appVersion: 0.9.0
kubeVersion: ">=1.29.0-0"
keywords:
  - distributed-systems
  - replication
  - consensus
  - exactly-once
  - education
