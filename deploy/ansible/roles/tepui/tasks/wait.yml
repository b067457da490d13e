---
- name: Wait for all masters, and for this host's agent
  ansible.builtin.command: >-
    tepui upgrade-check --json --wait {{ tepui_wait }} --voters {{ groups['tepui_masters'] | length }}
    {{ '--agent ' ~ tepui_id | quote if tepui_is_agent else '' }}
    {{ '--to ' ~ tepui_version | quote if tepui_version is defined else '' }}
  environment: '{{ tepui_cli_environment }}'
  register: tepui_check
  changed_when: false
  check_mode: false
