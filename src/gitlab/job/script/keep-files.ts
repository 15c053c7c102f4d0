import { quote } from '../../../base/quote.ts';
import type { KeptFiles } from '../ci-job.ts';

/** Commands that succeed if nothing is to be kept. */
const SKIPS = { on_success: '! _continues', on_failure: '_continues', always: 'false' } as const;
/** References to variables, with the forms for defaults, prefixes and suffixes. Nothing in them runs a command. */
const REFERENCE = /(\$[A-Za-z_]\w*|\$\{[A-Za-z_]\w*(?:(?::?[-+]|##?|%%?)(?:[^{}$`"'\\]|\$[A-Za-z_])*)?\})/;

/**
 * A command that copies files of the project to a folder, which stays absent if there are none. It fails if a file
 * cannot be copied. As with gitlab-runner, paths are expanded only now, so they see the variables of the image and those
 * in `GITLAB_ENV`.
 */
export function keepFiles(folder: string, { paths, exclude, untracked, when }: KeptFiles): string {
  return [
    `${SKIPS[when]} || (`,
    '_variables',
    `PATH=$_tools _to="$_files/.kept"/${quote(folder)} _final="$_root"/${quote(folder)} _batch= _count=0 _parent=`,
    'mkdir -p "$_to" && cd "$_project" || exit',
    ...paths.map((path) => `_keep_pattern ${wordOf(path)} || exit`),
    ...(untracked ? ['_keep_untracked || exit'] : []),
    'cd "$_to" || exit',
    '_drop_special',
    ...exclude.map((path) => `_drop_pattern ${wordOf(path)} || exit`),
    // Only a complete selection becomes an output: after a failure or a signal, it may still have excluded files.
    'cd "$_root" && rm -rf "$_final" && mkdir -p "${_final%/*}" || exit',
    'rmdir "$_to" 2>/dev/null || mv "$_to" "$_final"',
    ')',
  ].join('\n');
}

/** POSIX shells negate a class of characters with `!`. */
function wordOf(pattern: string): string {
  const parts = pattern.replaceAll('[^', '[!').split(REFERENCE);
  return parts.map((part, at) => (at % 2 === 1 ? `"${part}"` : quote(part))).join('');
}
