import { Rejection } from '../../../../../src/base/errors.ts';
import { quote } from '../../../../../src/base/text.ts';
import { quoted } from '../../../../../src/base/units.ts';
import { PRIVATE_VALUE_FUNCTIONS } from '../../../shell/shell-functions.ts';
import { quoteWithRegistry } from '../cluster-registry.ts';
import { variablesOfScript } from '../runner-variables.ts';
import { secretLocationOf, UNMASKED_LINE } from '../stored-values.ts';
import type { ValuePart, CiVariable, Variables } from '../variables.ts';

/** The function that `_lines_of` calls for each line. */
const UNMARK = `_unmark() { case $_line in ${quote(UNMASKED_LINE)}*) _line=\${_line#?} ;; esac; }`;

/** The command that exports the lines of KEY=VALUE that steps have appended to `$GITLAB_ENV` for later stages. */
const READ_GITLAB_ENV = 'while read -r _line; do export "$_line"; done <"$_temp/gitlab_runner_env"';

/**
 * Returns the definition of the shell function `_variables`, which sets the variables of the job. Only subshells call
 * it, so that a `PATH` of the job does not affect the rest of the script.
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
  // Public variables are set last, because their values may refer to the paths of files and to private values.
  return [
    UNMARK,
    PRIVATE_VALUE_FUNCTIONS,
    '_variables() {',
    ...all.filter(({ file }) => file).map(({ key }) => `export ${key}="$_temp/${key}"`),
    ...readPrivate(all.filter((variable) => variable.private)),
    ...renameSecrets(all.filter((variable) => variable.private)),
    ...all
      .filter((variable) => !variable.private)
      .map((variable) => assign(variable, wordOf(variables.partsOf(variable)))),
    READ_GITLAB_ENV,
    '}',
  ].join('\n');
}

/**
 * Returns the commands that set the variables which share a secret. They read each secret once, from its first line to
 * its last.
 */
function readPrivate(variables: readonly CiVariable[]): readonly string[] {
  const packed = variables.flatMap((variable) => {
    const { secret, lines } = secretLocationOf(variable);
    return lines === null ? [] : { variable, secret, ...lines };
  });
  const inOrder = packed.toSorted((a, b) => a.first - b.first);
  return [...Map.groupBy(inOrder, ({ secret }) => secret)].flatMap(([secret, values]) => [
    `_ifs=$IFS IFS=$_newline; set -f; set -- $(_lines_of "$${secret}"); set +f; IFS=$_ifs`,
    ...values.map(({ variable, first, count }, index) => {
      const skipped = first - (values[index - 1]?.first ?? 0);
      return `shift ${skipped}; _take ${count} "$@"\n${assign(variable, '"$_value"')}`;
    }),
    `unset _value _line ${secret}`,
  ]);
}

/**
 * Returns the commands that set the variables which are a whole secret. A variable with the name of its secret is
 * already set.
 */
function renameSecrets(variables: readonly CiVariable[]): readonly string[] {
  const whole = variables.filter((variable) => secretLocationOf(variable).lines === null);
  return [...Map.groupBy(whole, (variable) => secretLocationOf(variable).secret)].flatMap(([secret, sharing]) => {
    const renamed = sharing.filter(({ key }) => key !== secret);
    const removal = renamed.length === sharing.length ? [`unset ${secret}`] : [];
    return [...renamed.map((variable) => assign(variable, `"$${secret}"`)), ...removal];
  });
}

function assign({ key, file }: CiVariable, word: string): string {
  return file ? `[ -e "$${key}" ] || printf %s ${word} >"$${key}"` : `export ${key}=${word}`;
}

/** Returns one shell word with the parts of a value, in which the shell expands the variables. */
export function wordOf(parts: readonly ValuePart[]): string {
  return parts.map((part) => (typeof part === 'string' ? quoteWithRegistry(part) : `"$${part.key}"`)).join('') || "''";
}
