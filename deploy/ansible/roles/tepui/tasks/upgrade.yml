---
- name: Read the installed version
  ansible.builtin.command: tepui --version
  register: tepui_installed
  changed_when: false
  check_mode: false

- name: Upgrade
  when: tepui_installed.stdout != tepui_version
  block:
    - name: Check that a master may restart
      ansible.builtin.import_tasks: wait.yml
      when: tepui_is_master

    - name: Hand over leadership
      ansible.builtin.command: tepui members transfer
      environment: '{{ tepui_cli_environment }}'
      when:
        - tepui_is_master
        - groups['tepui_masters'] | length > 1
        - (tepui_check.stdout | from_json).leader == tepui_id
      changed_when: true

    - name: Install the package, which restarts the master and the agent
      ansible.builtin.import_tasks: install.yml

    - name: Check that the package had the expected version
      ansible.builtin.command: tepui --version
      register: tepui_upgraded
      changed_when: false
      failed_when: tepui_upgraded.stdout != tepui_version

- name: Wait until this host is back
  ansible.builtin.import_tasks: wait.yml
  delegate_to: "{{ groups['tepui_masters'] | first }}"
