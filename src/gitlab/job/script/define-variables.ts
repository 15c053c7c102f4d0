import { Rejection } from '../../../base/errors.ts';
import { quote } from '../../../base/quote.ts';
import { quoted } from '../../../base/units.ts';
import { variablesOfScript } from '../runner-variables.ts';
import { placeOf, UNMASKED_LINE } from '../stored-values.ts';
import type { Part, Variable, Variables } from '../variables.ts';

/**
 * `_take SKIP COUNT` skips lines of `_rest`, and moves the next ones to `_value`. It writes no file, as a here-document
 * might.
 */
const TAKE = `_newline='
'
_take() {
  _value= _line=0
  while [ "$_line" -lt $(($1 + $2)) ]; do
    _next=\${_rest%%"$_newline"*} _rest=\${_rest#*"$_newline"}
    if [ "$_line" -ge "$1" ]; then _value=$_value\${_next#${quote(UNMASKED_LINE)}}$_newline; fi
    _line=$((_line + 1))
  done
  _value=\${_value%?}
}`;

/** Steps can set variables for later stages by appending lines of KEY=VALUE to this file. */
const READ_GITLAB_ENV = 'while read -r _line; do export "$_line"; done <"$_files/gitlab_runner_env"';

/**
 * The function `_variables`. Only subshells call it, so that a `PATH` of the job does not affect the rest of the script.
 * @param identities the variables that already have an identity token
 * @throws Rejection `invalidRequest` for a name that no shell can export, which also fails a job of gitlab-runner
 */
export function defineVariables(variables: Variables, identities: readonly string[]): string {
  const own = new Set(['CI_JOB_STATUS', ...variablesOfScript(identities).map(({ key }) => key)]);
  const all = [...variables].filter(({ key }) => !own.has(key));
  const invalid = all.find(({ key }) => !/^[A-Za-z_]\w*$/.test(key));
  if (invalid !== undefined) {
    throw new Rejection('invalidRequest', `a shell cannot have a variable with the name ${quoted(invalid.key)}`);
  }
  // Public values may refer to the paths of files and to private values.
  return [
    TAKE,
    '_variables() {',
    ...all.filter(({ file }) => file).map(({ key }) => `export ${key}="$_files/${key}"`),
    ...readPrivate(all.filter((one) => one.private)),
    ...all.filter((one) => !one.private).map((one) => assign(one, wordOf(variables.partsOf(one)))),
    READ_GITLAB_ENV,
    '}',
  ].join('\n');
}

/** Reads each secret once, from its first line to its last. A variable that is a whole secret is already set. */
function readPrivate(variables: readonly Variable[]): readonly string[] {
  const packed = variables.flatMap((variable) => {
    const { secret, lines } = placeOf(variable);
    return lines === null ? [] : { variable, secret, ...lines };
  });
  const inOrder = packed.toSorted((a, b) => a.first - b.first);
  return [...Map.groupBy(inOrder, ({ secret }) => secret)].flatMap(([secret, values]) => [
    `_rest=$${secret}$_newline`,
    ...values.map(({ variable, first, count }, at) => {
      const previous = values[at - 1] ?? { first: 0, count: 0 };
      return `_take ${first - previous.first - previous.count} ${count}\n${assign(variable, '"$_value"')}`;
    }),
    `unset _value _next _rest ${secret}`,
  ]);
}

function assign({ key, file }: Variable, word: string): string {
  return file ? `[ -e "$${key}" ] || printf %s ${word} >"$${key}"` : `export ${key}=${word}`;
}

function wordOf(parts: readonly Part[]): string {
  return parts.map((part) => (typeof part === 'string' ? quote(part) : `"$${part.key}"`)).join('') || "''";
}
