# @summary Sets up and runs the master or the agent, as its title says.
# @api private
#
# @param token The join token. Without one, a new cluster is created.
# @param flags More arguments for `tepui init` or `tepui join`.
define tepui::process (
  Optional[Sensitive[String[1]]] $token,
  Array[String[1]]               $flags,
) {
  if $token {
    $token_file = "/etc/tepui/${title}-join-token"
    $arguments = ['join', $title, '--masters', join($tepui::masters, ','), '--token', "@${token_file}"]
    file { $token_file:
      content => $token,
      mode    => '0600',
      require => Package['tepui'],
      before  => Exec["set up the Tepui ${title}"],
    }
  } else {
    $arguments = ['init']
  }

  exec { "set up the Tepui ${title}":
    command     => ['/usr/bin/tepui'] + $arguments + ['--no-start'] + $flags,
    # Puppet unsets HOME, under which `tepui init` saves root's context.
    environment => ['HOME=/root'],
    creates     => "/etc/tepui/${title}.yaml",
    require     => Package['tepui'],
  }
  -> service { "tepui-${title}":
    ensure => running,
    enable => true,
  }
}
