---
- name: Require the new version
  ansible.builtin.assert:
    that: tepui_version is defined
    fail_msg: Set tepui_version to the version of tepui_package.
    quiet: true

- name: Check the cluster
  ansible.builtin.import_tasks: wait.yml

- name: Note which host leads
  ansible.builtin.group_by:
    key: "{{ 'tepui_leader' if (tepui_check.stdout | from_json).leader == tepui_id else 'tepui_followers' }}"
  changed_when: false
