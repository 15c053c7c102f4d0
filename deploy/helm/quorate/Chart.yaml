apiVersion: v2
name: quorate
description: Members of a Quorate cluster, and a pool whose workers are Pods
version: 0.6.0
appVersion: 0.6.0
kubeVersion: '>=1.27.0-0'
