---
- name: Copy the package
  ansible.builtin.copy:
    src: '{{ tepui_package }}'
    dest: '{{ tepui_package_copy }}'
    mode: '0644'

- name: Install the Debian package
  ansible.builtin.apt:
    deb: '{{ tepui_package_copy }}'
    allow_downgrade: true
  when: tepui_package.endswith('.deb')

- name: Install the RPM
  ansible.builtin.dnf:
    name: '{{ tepui_package_copy }}'
    allow_downgrade: true
    # build.sh does not sign its packages.
    disable_gpg_check: true
  when: not tepui_package.endswith('.deb')
