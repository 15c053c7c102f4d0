// For a job with hooks, the helper's first stage runs in the job's image. So a hook finds the programs there, and the
// script finds what it has set up. `_borrowed` is then the folder of the helper's programs, and is empty otherwise.
import { HELPER_PROGRAMS } from '../../../../../src/jobs/isolation.ts';

/** The commands that begin the helper's first stage. The script's own commands use the helper's programs in every image. */
export const BORROW_PROGRAMS = `if [ "\${${HELPER_PROGRAMS}-}" ]; then
  _borrowed=$${HELPER_PROGRAMS}
  PATH=$_borrowed:$PATH
  _tools=$PATH
fi`;

/** The commands that give the helper's programs back to the checkout, after a hook that may have replaced the PATH. */
export const KEEP_BORROWED_PROGRAMS = '[ -z "$_borrowed" ] || PATH=$PATH:$_borrowed';

/**
 * The commands that move the helper's programs to the end of the PATH, also if the job's variables have replaced it.
 * They stay ahead of BusyBox's applets, which lack options that hooks have used in the helper. Bash also finds
 * them after a hook has replaced the PATH.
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
  command_not_found_handle() { unset -f command_not_found_handle; PATH=$PATH:$_borrowed; "$@"; }
fi`;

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
