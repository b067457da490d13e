---
- name: Read the installed version
  ansible.builtin.command: tepui --version
  register: tepui_installed
  changed_when: false
  check_mode: false

# The version is printed with its commit, as in 1.2.3+1a2b3c4d. tepui_version may leave that out.
- name: Upgrade
  when: tepui_version not in [tepui_installed.stdout, tepui_installed.stdout.split('+')[0]]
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
      failed_when: tepui_version not in [tepui_upgraded.stdout, tepui_upgraded.stdout.split('+')[0]]

- name: Wait until this host is back
  ansible.builtin.import_tasks: wait.yml
  delegate_to: "{{ groups['tepui_masters'] | first }}"
