# frozen_string_literal: true

tepui = node['tepui']

if tepui['package']
  declare_resource(tepui['package'].end_with?('.deb') ? :dpkg_package : :rpm_package, 'tepui') do
    source tepui['package']
    # An upgrade from here would restart all masters at once.
    not_if { ::File.exist?('/usr/bin/tepui') }
  end
else
  package 'tepui'
end

%w[master agent].each do |role|
  token_file = tepui[role]['token_file']
  founder = role == 'master' && tepui['init']
  next unless founder || token_file

  arguments = founder ? ['init'] : ['join', role, '--masters', tepui['masters'].join(','), '--token', "@#{token_file}"]

  execute "set up the Tepui #{role}" do
    command ['/usr/bin/tepui', *arguments, '--no-start', *tepui[role]['flags']]
    creates "/etc/tepui/#{role}.yaml"
    environment 'HOME' => '/root'
    # `tepui init` prints the admin token.
    sensitive founder
  end

  service "tepui-#{role}" do
    action %i[enable start]
  end
end
