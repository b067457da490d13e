---
# Installs Tepui, creates the cluster, and joins the hosts that are new. It upgrades nothing.
- name: Set up Tepui
  hosts: tepui_masters:tepui_agents
  become: true
  gather_facts: false
  roles:
    - tepui
