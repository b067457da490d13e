---
- name: Look for an earlier installation
  ansible.builtin.find:
    paths: [/etc/tepui, /opt/tepui/bin]
  register: tepui_found

- name: Note what is there
  ansible.builtin.set_fact:
    tepui_files: "{{ tepui_found.files | map(attribute='path') | map('basename') | list }}"

- name: Install the package
  ansible.builtin.include_tasks: install.yml
  when: "'tepui' not in tepui_files"

- name: Find or create the cluster
  ansible.builtin.import_tasks: cluster.yml

- name: Set up the master
  ansible.builtin.include_tasks: join.yml
  when: tepui_is_master
  vars:
    tepui_role: master
    tepui_settings: '{{ tepui_master_settings }}'
    tepui_flags: --advertise {{ tepui_address | quote }}

- name: Give the other masters the admin token, so that any of them can be the seed
  when: tepui_is_master and inventory_hostname != tepui_seed and 'admin-token' not in tepui_files
  block:
    - name: Read the admin token
      ansible.builtin.slurp:
        src: '{{ tepui_admin_token_file }}'
      delegate_to: '{{ tepui_seed }}'
      register: tepui_admin_token
      no_log: true

    - name: Save the admin token
      ansible.builtin.copy:
        content: '{{ tepui_admin_token.content | b64decode }}'
        dest: '{{ tepui_admin_token_file }}'
        mode: '0600'
      no_log: true

- name: Set up the agent
  ansible.builtin.include_tasks: join.yml
  when: tepui_is_agent
  vars:
    tepui_role: agent
    tepui_settings: '{{ tepui_agent_settings }}'
    tepui_flags: --hostname {{ tepui_address | quote }}

- name: Wait until the cluster has this host
  ansible.builtin.import_tasks: wait.yml
  delegate_to: '{{ tepui_seed }}'
