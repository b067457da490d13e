---
# The name of this host's master and agent.
tepui_id: "{{ inventory_hostname if inventory_hostname is match('[0-9.]+$') else inventory_hostname.split('.')[0] }}"
# The name or address at which the others reach this host.
tepui_address: '{{ ansible_host | default(inventory_hostname) }}'
# Configuration keys for a new master or agent, such as {backup.dir: /var/lib/tepui/backups}.
tepui_master_settings: {}
tepui_agent_settings: {}
# How long to wait for the quorum, or for an agent, at each step.
tepui_wait: 5m
