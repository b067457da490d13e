---
# Upgrades one host at a time to tepui_package, whose version is tepui_version. It stops at the first failure.
- name: Find the leader
  hosts: tepui_masters
  become: true
  gather_facts: false
  any_errors_fatal: true
  tasks:
    - name: Check the cluster
      ansible.builtin.import_role:
        name: tepui
        tasks_from: plan_upgrade

- name: Upgrade the followers
  hosts: tepui_masters:!tepui_leader
  become: true
  gather_facts: false
  serial: 1
  any_errors_fatal: true
  tasks:
    - name: Upgrade this host
      ansible.builtin.import_role:
        name: tepui
        tasks_from: upgrade

- name: Upgrade the leader
  hosts: tepui_masters:&tepui_leader
  become: true
  gather_facts: false
  serial: 1
  any_errors_fatal: true
  tasks:
    - name: Upgrade this host
      ansible.builtin.import_role:
        name: tepui
        tasks_from: upgrade

- name: Upgrade the other agents
  hosts: tepui_agents:!tepui_masters
  become: true
  gather_facts: false
  serial: '{{ tepui_agents_at_once | default(1) }}'
  any_errors_fatal: true
  tasks:
    - name: Upgrade this host
      ansible.builtin.import_role:
        name: tepui
        tasks_from: upgrade
