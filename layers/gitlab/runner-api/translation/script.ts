import { OUTPUT_FUNCTIONS } from '../../shell/shell-functions.ts';
import type { JobSpec } from '../../../../src/jobs/spec.ts';
import { framedScript, type Stopping } from './frames.ts';

/** A variable in the form in which GitLab's protocol sends it to a runner. */
export interface ProtocolVariable {
  readonly key: string;
  readonly value: string;
  readonly public: boolean;
  readonly masked: boolean;
  /** Whether the variable holds the path of a file with the value. */
  readonly file: boolean;
  /** Whether the runner leaves references in the value unexpanded. */
  readonly raw: boolean;
}

type Spec = Pick<JobSpec, 'command' | 'workdir' | 'stdin' | 'inputs' | 'outputs'>;

/** Matches what shells accept as the name of a variable. */
const SHELL_NAME = /^[A-Za-z_][A-Za-z0-9_]*$/;
/** The variables on which the runner's own scripts depend, or which bash refuses to set. */
const SHELL_VARIABLES = new Set(['PATH', 'IFS', 'PWD', 'UID', 'EUID', 'PPID', 'SHELLOPTS', 'BASHOPTS']);
/** The variables that the runner or its helper for artifacts would take as settings. */
const RUNNER_VARIABLES = [
  /^(CI|GIT|GITLAB|FF|RUNNER|ARTIFACTS?|CACHE|FASTZIP)_/,
  /^(GET_SOURCES|RESTORE_CACHE|EXECUTOR_JOB_SECTION)_ATTEMPTS$/,
  /^(TRANSFER_METER_FREQUENCY|DEBUG|LOG_LEVEL|LOG_FORMAT|SSL_CERT_FILE|SSL_CERT_DIR)$/,
  /^(https?|no)_proxy$/i,
];
const SAFE = /^[\w@%+=:,./-]+$/;
const STDIN = 'QUORATE_STDIN';
/** The name of QUORATE_OUTPUTS in the work folder, which is all that a runner uploads from. */
export const OUTPUTS_FOLDER = '.quorate-outputs';
/**
 * A file that is uploaded with the outputs. Its lines are the absolute paths of the work folder and QUORATE_OUTPUTS.
 */
export const FOLDERS_FILE = '.quorate-folders';
/**
 * A file that is sent with the inputs to prove their arrival. A runner that cannot download them only prints a warning.
 */
export const INPUTS_FILE = '.quorate-inputs';

/** Creates a variable for a runner. By default it is raw, and neither public nor masked nor a file. */
export function variable(key: string, value: string, some: Partial<ProtocolVariable> = {}): ProtocolVariable {
  return { key, value, public: false, masked: false, file: false, raw: true, ...some };
}

/**
 * Returns the command of a job as a line for the runner's shell, with the variables that it needs. A shell cannot have
 * variables with names such as `discovery.type`, so `env` sets those from variables with valid names. Variables that
 * would change what the runner does are renamed too, and get their names back only for the command.
 * @param variables The variables that the job asks for.
 */
export function commandOf(
  { command, stdin = '', workdir }: Spec,
  variables: readonly ProtocolVariable[],
): { readonly line: string; readonly variables: readonly ProtocolVariable[] } {
  const isExported = ({ key }: ProtocolVariable): boolean =>
    !needsEnv(key) && !RUNNER_VARIABLES.some((names) => names.test(key));
  const others = variables.filter((one) => !isExported(one));
  const renamed = others.map((one, at) => ({ ...one, key: `QUORATE_VARIABLE_${at + 1}` }));
  const assignments = others.map(({ key }, at) => ({ key, text: `${quote(`${key}=`)}"$QUORATE_VARIABLE_${at + 1}"` }));
  const settings = assignments.filter(({ key }) => needsEnv(key)).map(({ text }) => text);
  // Unlike `env`, `export` does not show secrets in the arguments of a process.
  const exports = assignments.filter(({ key }) => !needsEnv(key)).map(({ text }) => `export ${text}; `);
  const program = [...(settings.length === 0 ? [] : ['env', ...settings]), ...command.map(quote)].join(' ');
  const folder = workdir === undefined ? null : quote(`./${workdir}`);
  const enter = folder === null ? '' : `mkdir -p ${folder} && cd ${folder} && `;
  return {
    line: `(${exports.join('')}${enter}exec ${program}) < ${stdin === '' ? '/dev/null' : `"$${STDIN}"`}`,
    variables: [
      ...variables.filter(isExported),
      ...renamed,
      ...(stdin === '' ? [] : [variable(STDIN, stdin, { file: true })]),
    ],
  };
}

/** Returns whether the script could start the program. `exec` and `env` take some names as their own arguments. */
export function canStart({
  command: [program],
  env = {},
  secrets = [],
}: Pick<JobSpec, 'command' | 'env' | 'secrets'>): boolean {
  if (program === undefined || program.startsWith('-')) return false;
  return !program.includes('=') || ![...Object.keys(env), ...secrets].some(needsEnv);
}

function needsEnv(name: string): boolean {
  return !SHELL_NAME.test(name) || SHELL_VARIABLES.has(name);
}

/** Returns the script for a log in the format `plain`. */
export function plainLines({ outputs }: Spec, command: string): readonly string[] {
  if (outputs === undefined) return [command];
  return [`mkdir -p ${OUTPUTS_FOLDER}`, `export QUORATE_OUTPUTS="$PWD/${OUTPUTS_FOLDER}"`, command];
}

/**
 * Returns the script for a log in the format `framed`. While the command runs, the work folder has only its own files.
 */
export function framedLines(
  { inputs, outputs }: Spec,
  command: string,
  options: { readonly name: string; readonly stopping: Stopping },
): readonly string[] {
  const before = [
    ...(inputs === undefined ? [] : [`rm ${INPUTS_FILE} || { echo 'the input files were not downloaded'; exit 1; }`]),
    'umask 022',
    OUTPUT_FUNCTIONS,
    'quorate_make_outputs',
  ];
  const after = [
    ...(outputs === undefined || outputs.length === 0 ? [] : ['quorate_files=files']),
    `quorate_collect_outputs ${OUTPUTS_FOLDER} ${FOLDERS_FILE}`,
  ];
  return [framedScript({ before: before.join('\n'), command, after: after.join('\n') }, options)];
}

/** Quotes a text as one word for a POSIX shell. */
function quote(text: string): string {
  return SAFE.test(text) ? text : `'${text.replaceAll("'", `'\\''`)}'`;
}
