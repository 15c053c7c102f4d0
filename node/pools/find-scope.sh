# `quorate_find_scope` sets `quorate_scope` to the command prefix that runs a program in its own systemd scope, or to
# nothing where that does not work. At a shutdown, systemd sends one TERM to the scope while the network is still up.
# Without a scope, cloud-init would pass no signal on, and a login session may end at the logout, sending both TERM and
# HUP.
#
# It enables lingering for users other than root, because their scopes would otherwise end with the logout.
quorate_find_scope() {
  quorate_scope='systemd-run --scope --quiet -p Delegate=yes -p TasksMax=infinity -p After=network-online.target'
  {
    { [ "$(id -u)" = 0 ] || { quorate_scope="$quorate_scope --user" && loginctl enable-linger; }; } &&
      $quorate_scope true
  } </dev/null >/dev/null 2>&1 || quorate_scope=
}
