apiVersion: v2
name: regionfs
description: Volumes in the pooled memory of the nodes
type: application
# scripts/package writes the program's version into both.
version: 0.0.0
appVersion: "0.0.0"
kubeVersion: ">=1.30.0-0"
