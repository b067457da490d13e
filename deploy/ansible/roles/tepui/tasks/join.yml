---
- name: Join the cluster
  when: tepui_role ~ '.yaml' not in tepui_files and not (tepui_role == 'master' and inventory_hostname == tepui_seed)
  block:
    - name: Create a join token for the {{ tepui_role }}
      ansible.builtin.command: tepui join-tokens create {{ tepui_role }} --ttl 30m --description Ansible --json
      environment: '{{ tepui_cli_environment }}'
      delegate_to: '{{ tepui_seed }}'
      register: tepui_join_token
      changed_when: true
      failed_when: false
      no_log: true

    - name: Run tepui join {{ tepui_role }}
      ansible.builtin.command:
        cmd: >-
          tepui join {{ tepui_role }} --no-start --masters {{ tepui_master_addresses | quote }} --token @/dev/stdin
          --id {{ tepui_id | quote }} {{ tepui_flags }} {{ tepui_set_flags }}
        stdin: '{{ (tepui_join_token.stdout | from_json).token }}'
      when: tepui_join_token.rc == 0
      register: tepui_join
      changed_when: true
      failed_when: false
      no_log: true

    # no_log hides the tokens, and with them the errors.
    - name: Report why it failed
      ansible.builtin.fail:
        msg: '{{ tepui_join.stderr | default(tepui_join_token.stderr) }}'
      when: tepui_join.rc | default(1) != 0

- name: Start the {{ tepui_role }}
  ansible.builtin.systemd_service:
    name: tepui-{{ tepui_role }}
    state: started
    enabled: true
