/**
 * Shell text that sets `quorate_scope` to the words that run a command in a systemd scope of its own, or to nothing
 * where that does not work. At a shutdown, systemd sends one TERM to the scope while the network is still up. cloud-init
 * passes no signal on, and a login session may end at the logout, and then gets both TERM and HUP.
 *
 * The scopes of a user other than root last only if that user lingers.
 */
export const FIND_SCOPE = `quorate_scope='systemd-run --scope --quiet -p Delegate=yes -p TasksMax=infinity -p After=network-online.target'
{
  { [ "$(id -u)" = 0 ] || { quorate_scope="$quorate_scope --user" && loginctl enable-linger; }; } && $quorate_scope true
} </dev/null >/dev/null 2>&1 || quorate_scope=`;
