---
- name: Copy the package
  ansible.builtin.copy:
    src: '{{ tepui_package }}'
    dest: '{{ tepui_package_copy }}'
    mode: '0644'

# The apt module cannot read a choice such as `runc | containerd.io` among a file's recommended packages.
- name: Install the Debian package and the tools that it recommends
  ansible.builtin.shell: >-
    apt-get update;
    apt-get install --yes --no-remove --install-recommends --reinstall --allow-downgrades
    -o DPkg::Lock::Timeout=60 {{ tepui_package_copy | quote }}
  environment:
    DEBIAN_FRONTEND: noninteractive
  when: tepui_package.endswith('.deb')
  changed_when: true

- name: Install the RPM
  ansible.builtin.dnf:
    name: '{{ tepui_package_copy }}'
    allow_downgrade: true
    # build.sh does not sign its packages.
    disable_gpg_check: true
  when: not tepui_package.endswith('.deb')
