import { isObject } from '../../base/checks.ts';
import { errorMessage } from '../../base/errors.ts';
import { quote } from '../../base/text.ts';
import type { JobSpec } from '../fields/job-spec.ts';
import { formatCommand } from './format.ts';

/** A job spec as the texts of a form. `more` is JSON with all that the other fields cannot hold. */
export type JobForm = Readonly<
  Record<'command' | 'name' | 'project' | 'cpu' | 'memory' | 'image' | 'env' | 'more', string>
>;

/** Matches a shell word without expansions, so that a shell would only remove its quotes. */
const WORD = /(?:[\w@%+=:,./-]|'[^']*'|\\')+/g;
/** Matches a command that begins with an assignment or a built-in command, and therefore needs a shell. */
const NEEDS_SHELL = /^(\w+=|(\.|:|cd|eval|exec|exit|export|set|source|type|ulimit|umask)( |$))/;
/** The fields that tie a job to a group or to another job. */
const TIES = new Set(['group', 'parent', 'awaitedBy', 'detach']);
/** The labels by which pipelines and builds find their jobs. */
const TYING_LABEL = /^(pipeline\.|gitlab\.job=|invocation=|action=sha256:)/;

/** Returns the spec of the same job outside its group, pipeline, build and parent. */
export function withoutTies({ labels = {}, ...spec }: JobSpec): JobSpec {
  const kept = Object.entries(labels).filter(([name, value]) => !TYING_LABEL.test(`${name}=${value}`));
  const fields = Object.entries(spec).filter(([name]) => !TIES.has(name));
  return Object.fromEntries(kept.length === 0 ? fields : [...fields, ['labels', Object.fromEntries(kept)]]) as JobSpec;
}

/** Converts a spec to the texts of a form, from which `fromForm` returns an equivalent spec. */
export function toForm(spec: JobSpec): JobForm {
  const { command, name = '', project = '', image, env = {}, resources = {}, ...rest } = spec;
  const { cpu = '', memory = '', ...otherResources } = resources;
  const { name: imageName = '', ...imageOptions } = typeof image === 'object' ? image : { name: image };
  // The command is shown as its shell script or as its words, whichever is parsed back to the same command.
  const text = [command[2] ?? '', formatCommand(command)].find(
    (candidate) => !candidate.includes('\r') && JSON.stringify(commandOf(candidate)) === JSON.stringify(command),
  );
  const variables = Object.entries(env);
  const lines = variables.filter(([key, value]) => fitsLine(key + value));
  const more = {
    ...(text === undefined && { command }),
    ...(!fitsLine(name) && { name }),
    ...unlessEmpty('image', imageOptions),
    ...unlessEmpty('resources', otherResources),
    ...unlessEmpty('env', Object.fromEntries(variables.filter(([key, value]) => !fitsLine(key + value)))),
    ...rest,
  };
  return {
    command: text ?? '',
    name: fitsLine(name) ? name : '',
    project,
    cpu: String(cpu),
    memory: String(memory),
    image: imageName,
    env: lines.map(([key, value]) => `${key}=${value}`).join('\n'),
    more: Object.keys(more).length === 0 ? '' : JSON.stringify(more, null, 2),
  };
}

/**
 * Converts the texts of a form to a spec. A field of the form overrides the same field in `more`. Validating the result
 * is left to the cluster.
 * @throws Error if a text is malformed
 */
export function fromForm({ command, name, project, cpu, memory, image, env, more }: JobForm): JobSpec {
  const rest = objectOf(more);
  if (cpu !== '' && !Number.isFinite(Number(cpu))) throw new Error('CPUs must be a number, such as 2 or 0.5.');
  const resources = {
    ...(cpu !== '' && { cpu: Number(cpu) }),
    ...(memory !== '' && { memory: /^\d+$/.test(memory) ? Number(memory) : memory }),
  };
  return {
    ...rest,
    command: command.trim() === '' ? (rest.command ?? []) : commandOf(command),
    ...(name !== '' && { name }),
    ...(project !== '' && { project }),
    ...(image !== '' && { image: typeof rest.image === 'object' ? { ...rest.image, name: image } : image }),
    ...unlessEmpty('resources', { ...rest.resources, ...resources }),
    ...unlessEmpty('env', { ...rest.env, ...variablesOf(env) }),
  };
}

/** Returns the command line that submits the job: with flags where they suffice, and otherwise with JSON. */
export function submitCommand(spec: JobSpec): string {
  const { name, project, cpu, memory, image, more } = toForm(spec);
  if (more !== '') return `printf %s ${quote(JSON.stringify(spec))} | quorate submit --file -`;
  const variables = Object.entries(spec.env ?? {}).map(([key, value]) => ['env', `${key}=${value}`] as const);
  const flags = [...Object.entries({ name, project, cpu, memory, image }), ...variables].flatMap(([flag, value]) => {
    if (value === '') return [];
    return value.startsWith('-') ? [`--${flag}=${value}`] : [`--${flag}`, value];
  });
  return formatCommand(['quorate', 'submit', ...flags, '--', ...spec.command]);
}

function commandOf(text: string): string[] {
  const isPlain = /^ *$/.test(text.trim().replaceAll(WORD, '')) && !NEEDS_SHELL.test(text.trim());
  if (!isPlain) return ['sh', '-c', text];
  return (text.match(WORD) ?? []).map((word) =>
    word.replaceAll(/'([^']*)'|\\'/g, (_, quoted?: string) => quoted ?? "'"),
  );
}

function variablesOf(text: string): Record<string, string> {
  const lines = text.split('\n').filter((line) => line.trim() !== '');
  return Object.fromEntries(
    lines.map((line) => {
      const equals = line.indexOf('=');
      if (equals < 1) throw new Error(`Write each environment variable as NAME=VALUE, not "${line}".`);
      return [line.slice(0, equals), line.slice(equals + 1)];
    }),
  );
}

function objectOf(json: string): Partial<JobSpec> {
  let value: unknown;
  try {
    value = json.trim() === '' ? {} : JSON.parse(json);
  } catch (cause) {
    throw new Error(`The further fields are not valid JSON: ${errorMessage(cause)}`, { cause });
  }
  if (!isObject(value)) throw new Error('The further fields must be a JSON object, such as {"timeout": "10m"}.');
  const wrong = ['env', 'resources'].find((name) => name in value && !isObject(value[name]));
  if (wrong !== undefined) throw new Error(`"${wrong}" must be a JSON object.`);
  return value;
}

function fitsLine(text: string): boolean {
  return !/[\r\n]/.test(text);
}

function unlessEmpty(name: string, value: object): object {
  return Object.keys(value).length === 0 ? {} : { [name]: value };
}
