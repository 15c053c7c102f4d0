// For a job with hooks, the helper's first stage runs in the job's image. So a hook finds the programs there, and the
// script finds what it has set up. `_borrowed` is then the folder of the helper's programs, and is empty otherwise.
import { HELPER_PROGRAMS } from '../../../../../src/jobs/isolation.ts';

/**
 * The commands that begin the helper's first stage. The script's own commands use the helper's programs in every image.
 * A hook can rely on a home folder that it may write.
 */
export const BORROW_PROGRAMS = `if [ "\${${HELPER_PROGRAMS}-}" ]; then
  _borrowed=$${HELPER_PROGRAMS}
  PATH=$_borrowed:$PATH
  _tools=$PATH
  mkdir -p "$HOME" 2>/dev/null && [ -w "$HOME" ] || export HOME="$_temp"
fi`;

/**
 * The commands that move the helper's programs to the end of the PATH, also if the job's variables have replaced it.
 * They stay ahead of BusyBox's applets, which lack options that hooks have used in the helper.
 */
export const PREFER_IMAGE_PROGRAMS = `if [ "$_borrowed" ]; then
  PATH=\${PATH#"$_borrowed":}:$_borrowed _applets=
  for _program in "$_borrowed"/*; do
    _name=\${_program##*/}
    if [ "/bin/$_name" -ef /bin/busybox ] || [ "/usr/bin/$_name" -ef /bin/busybox ]; then _applets="$_applets $_program"; fi
  done
  if [ "$_applets" ]; then
    "$_borrowed/mkdir" -p "$_files/.programs" && "$_borrowed/ln" -sf $_applets "$_files/.programs"
    PATH=$_files/.programs:$PATH
  fi
fi`;

/**
 * The commands that precede each command of a hook, and the checkout. ssh looks for `.ssh` in the home folder of the account, so a link
 * leads from there to the one in `$HOME`.
 */
export const SHOW_SETTINGS_TO_SSH = `if [ "$_borrowed" ] && [ -z "\${_ssh_link-}" ] && [ -d "$HOME/.ssh" ]; then
  _ssh_link=$(unset HOME; echo ~)/.ssh
  [ ! -e "$_ssh_link" ] && "$_borrowed/ln" -s "$HOME/.ssh" "$_ssh_link" 2>/dev/null || _ssh_link=
fi`;

/** The commands that end the stage with its last exit code, and remove that link so that the script does not find it. */
export const REMOVE_SSH_LINK = '_code=$?; [ ! -h "${_ssh_link-}" ] || "$_borrowed/rm" "$_ssh_link"; exit "$_code"';

/** A command that succeeds if the helper itself has git, whether or not the job's image does. */
export const HELPER_HAS_GIT = '"${_borrowed:+$_borrowed/}git" --version >/dev/null 2>&1';

/**
 * Returns the commands that repeat a failed command with the helper's git, which may trust a server that the git of the
 * image does not. All later commands of the stage then use it too.
 */
export function orWithHelperGit(command: string): string {
  return `${command} || {
  _code=$?
  [ "$_borrowed" ] && [ -x "$_borrowed/git" ] && [ "$(command -v git)" != "$_borrowed/git" ] || exit "$_code"
  echo 'Retrying with the git of the machine'
  git() { "$_borrowed/git" "$@"; }
  ${command}
}`;
}
