---
galaxy_info:
  role_name: tepui
  author: Tepui
  description: Installs Tepui, and creates, joins and upgrades a cluster
  license: Apache-2.0
  min_ansible_version: '2.15'
dependencies: []
