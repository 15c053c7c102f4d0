import type { JobSpec } from '../../../../../src/jobs/spec.ts';

export interface Variable {
  readonly key: string;
  readonly value: string;
  readonly public: boolean;
  readonly masked: boolean;
  /** The variable holds the path of a file with the value. */
  readonly file: boolean;
  /** The value is not expanded. */
  readonly raw: boolean;
}

/** What shells accept as the name of a variable. */
const SHELL_NAME = /^[A-Za-z_][A-Za-z0-9_]*$/;
const SAFE = /^[\w@%+=:,./-]+$/;
const STDIN = 'QUORATE_STDIN';
/** In the work folder of a job that has outputs; the job knows it as QUORATE_OUTPUTS. */
export const OUTPUTS_FOLDER = '.quorate-outputs';

export function variable(key: string, value: string, some: Partial<Variable> = {}): Variable {
  return { key, value, public: false, masked: false, file: false, raw: true, ...some };
}

/**
 * The command of a job as lines for the runner's shell, with the variables that it needs. The shell has no variables with
 * names such as `discovery.type`: `env` sets those, from variables with names that it has.
 */
export function scriptOf(
  { command, workdir, stdin, outputs }: Pick<JobSpec, 'command' | 'workdir' | 'stdin' | 'outputs'>,
  variables: readonly Variable[],
): { readonly lines: readonly string[]; readonly variables: readonly Variable[] } {
  const others = variables.filter(({ key }) => !SHELL_NAME.test(key));
  const renamed = others.map((one, at) => ({ ...one, key: `QUORATE_VARIABLE_${at + 1}` }));
  const settings = others.map(({ key }, at) => `${quote(`${key}=`)}"$QUORATE_VARIABLE_${at + 1}"`);
  const program = [...(settings.length === 0 ? [] : ['env', ...settings]), ...command.map(quote)].join(' ');
  const input = stdin === undefined || stdin === '' ? '/dev/null' : `"$${STDIN}"`;
  return {
    lines: [
      ...(outputs === undefined
        ? []
        : [`mkdir -p ${OUTPUTS_FOLDER}`, `export QUORATE_OUTPUTS="$PWD/${OUTPUTS_FOLDER}"`]),
      ...(workdir === undefined ? [] : [`cd -- ${quote(workdir)}`]),
      `${program} < ${input}`,
    ],
    variables: [
      ...variables.filter(({ key }) => SHELL_NAME.test(key)),
      ...renamed,
      ...(stdin === undefined || stdin === '' ? [] : [variable(STDIN, stdin, { file: true })]),
    ],
  };
}

/** One word for a POSIX shell. */
export function quote(text: string): string {
  return SAFE.test(text) ? text : `'${text.replaceAll("'", `'\\''`)}'`;
}
