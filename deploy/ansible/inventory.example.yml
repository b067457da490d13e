---
all:
  vars:
    # A .deb or .rpm of deploy/packages/build.sh, on the host that runs Ansible.
    tepui_package: /srv/packages/tepui_0.6.0_amd64.deb
  children:
    tepui_masters:
      hosts:
        host[1:3].example.org:
    tepui_agents:
      hosts:
        host[1:5].example.org:
