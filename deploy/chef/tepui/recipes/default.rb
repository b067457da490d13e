# frozen_string_literal: true

require 'shellwords'

tepui = node['tepui']

if tepui['package']
  # Unlike dpkg and rpm, apt-get and dnf also install the tools that the package recommends.
  apt = 'apt-get update; apt-get install --yes --no-remove --install-recommends'
  execute 'install Tepui' do
    command "#{tepui['package'].end_with?('.deb') ? apt : 'dnf install --assumeyes'} #{tepui['package'].shellescape}"
    environment 'DEBIAN_FRONTEND' => 'noninteractive'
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
