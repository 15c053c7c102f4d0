# Hooks that run in the job's image (see `_borrowed` in helper.sh) get what they would have in the helper's own image: a
# home folder that they can write, and a folder for certificate authorities.
#
# The home folder is chosen once, before the first hook. ssh ignores `$HOME` and reads /etc/passwd, so the user's entry
# there names that folder while hooks run. The file is edited in place, because a hook of root may replace it, as
# `adduser` does, and the script must find the result. Other users get a writable copy from the runner.

# `_move_account FROM TO` changes the home folder in the user's entry, unless a hook has changed it to something else.
# It may be called in the shell of the hooks, with their options and their PATH.
_move_account() {
  [ "$1" != "$2" ] && [ -w /etc/passwd ] || return 0
  _accounts=$(uid=$_uid from=$1 to=$2 "$_borrowed/awk" -F: -v OFS=: '
    $3 == ENVIRON["uid"] && $6 == ENVIRON["from"] && ENVIRON["to"] !~ /:/ { $6 = ENVIRON["to"] }
    { print }' /etc/passwd) || return 0
  printf '%s\n' "$_accounts" >| /etc/passwd
}

# `_prepare_for_hooks` precedes the stage with the hooks. `_home` is their home folder, and `_own_home` that of the image.
_prepare_for_hooks() {
  [ "$_borrowed" ] || return 0
  for _home in "$HOME" /tmp "$_files/.home"; do
    if mkdir -p "$_home" 2>/dev/null && [ -w "$_home" ]; then break; fi
  done
  export HOME="$_home"
  _uid=$(id -u)
  _own_home=$(awk -F: -v uid="$_uid" '$3 == uid { print $6; exit }' /etc/passwd 2>/dev/null)
  _new_folders=
  for _folder in /etc/ssl /etc/ssl/certs; do
    if mkdir "$_folder" 2>/dev/null; then _new_folders="$_folder $_new_folders"; fi
  done
}

# `_before_hook` precedes each hook.
_before_hook() { [ -z "$_borrowed" ] || _move_account "$_own_home" "$_home"; }

# `_before_checkout` gives the helper's programs back to the checkout, after a hook that may have replaced the PATH.
# Unless there are settings of ssh in the home folder of the hooks, the checkout uses those in the account's own, where
# the image or a hook may have put them.
_before_checkout() {
  [ "$_borrowed" ] || return 0
  PATH=$PATH:$_borrowed
  if [ -e "$_home/.ssh" ]; then _move_account "$_own_home" "$_home"; else _move_account "$_home" "$_own_home"; fi
}

# `_clean_up_after_hooks` follows the stage with the hooks, so that the script finds only what the hooks have changed. If
# a hook has put anything into /etc/ssl, as a package does, the folders there stay.
_clean_up_after_hooks() {
  [ "$_borrowed" ] || return 0
  _move_account "$_home" "$_own_home"
  # shellcheck disable=SC2086 # The list of folders is split into words.
  [ -z "$_new_folders" ] || rmdir $_new_folders 2>/dev/null || mkdir -p $_new_folders
}
