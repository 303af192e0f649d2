apiVersion: v2
name: pleiad-agent
description: Agents that serve a Pleiad team's keys and secrets over the API of HashiCorp Vault
version: 0.6.0
appVersion: 0.6.0
kubeVersion: ">=1.25.0-0"
