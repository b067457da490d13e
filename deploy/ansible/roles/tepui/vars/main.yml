---
tepui_is_master: "{{ inventory_hostname in groups['tepui_masters'] }}"
tepui_is_agent: "{{ inventory_hostname in groups['tepui_agents'] | default([]) }}"
tepui_admin_token_file: /etc/tepui/admin-token
tepui_package_copy: /var/cache/tepui.{{ tepui_package | splitext | last | replace('.', '') }}

# Other hosts do not have the role's defaults, so this repeats the default of tepui_address.
tepui_master_addresses: >-
  {% for name in groups['tepui_masters'] -%}
  {% set host = hostvars[name].tepui_address | default(hostvars[name].ansible_host | default(name)) -%}
  {{ '[' ~ host ~ ']' if ':' in host else host }}:5060{{ '' if loop.last else ',' }}
  {%- endfor %}

# For commands that run on a master.
tepui_cli_environment:
  TEPUI_MASTERS: '{{ tepui_master_addresses }}'
  TEPUI_TLS_CA: /var/lib/tepui/master-keys/ca.pem
  TEPUI_TOKEN: '@{{ tepui_admin_token_file }}'
  TEPUI_TIMEOUT: '30'

tepui_set_flags: >-
  {% for key, value in tepui_settings.items() %}
  --set {{ (key ~ '=' ~ (value if value is string else value | to_json)) | quote }}
  {% endfor %}
