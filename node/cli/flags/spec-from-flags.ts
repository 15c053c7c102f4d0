import type { GroupId, JobId } from '../../../src/base/ids.ts';
import { expandSizeUnit } from '../../../src/base/units.ts';
import type { QuorateClient } from '../../../src/client/client.ts';
import type { JobSpec } from '../../../src/jobs/spec.ts';
import { readExactText } from '../../client/read-input.ts';
import { UsageError } from '../../client/usage-error.ts';
import type { CommandContext } from '../terminal/command-context.ts';
import { omitUndefined } from './flag-values.ts';
import type { SpecOptions } from './options.ts';
import { expectUtf8Variable } from './raw-arguments.ts';
import { resolveGroupId, resolveJobId } from './resolve-id.ts';

/** Returns the part of a spec that the flags describe. The node validates it. */
export async function specFromFlags(
  context: CommandContext,
  client: QuorateClient,
  command: readonly string[],
  options: SpecOptions,
): Promise<Partial<JobSpec>> {
  const { name, project, queue, workdir, priority, timeout, queueTimeout, notBefore, constraint } = options;
  const { image, isolation, network, cpu, gpu, idleTimeout, cancelGracePeriod, retention } = options;
  // Short units such as `2G` are expanded here, because nodes of earlier releases refuse them.
  const memory = options.memory === undefined ? undefined : expandSizeUnit(options.memory);
  const resources = omitUndefined({ cpu, memory, gpu, custom: options.resource });
  const { maxMemory, maxCpu, maxProcesses } = options;
  const limits = omitUndefined({ memory: maxMemory, cpu: maxCpu, processes: maxProcesses });
  return omitUndefined({
    command: command.length === 0 ? undefined : [...command],
    name,
    project,
    queue,
    image,
    access: options.access,
    isolation,
    network,
    workdir,
    priority,
    timeout,
    idleTimeout,
    cancelGracePeriod,
    queueTimeout,
    retention,
    notBefore,
    labels: labelsOf(options.label),
    env: options.env === undefined ? undefined : parseEnvFlags(options.env, context.env, 'cluster'),
    secrets: options.secret === undefined ? undefined : [...options.secret],
    commandLine: options.commandLine,
    constraints: constraint === undefined ? undefined : [...constraint],
    stdin: options.stdin === undefined ? undefined : await readExactText(options.stdin, context.stdin, 'specBytes'),
    resources: Object.keys(resources).length === 0 ? undefined : resources,
    limits: Object.keys(limits).length === 0 ? undefined : limits,
    retry: retryOf(options),
    dependsOn: options.after && (await dependenciesOf(client, options.after)),
    group: options.group === undefined ? undefined : ((await resolveGroupId(client, options.group)) as GroupId),
    resourceGroup: options.resourceGroup,
    infeasible: options.refuseInfeasible === true ? 'refuse' : undefined,
    reuse: reuseOf(options),
  });
}

/** @throws UsageError */
function retryOf({ retry, retryMemory: maxMemory }: SpecOptions): JobSpec['retry'] {
  if (retry === 'never' && maxMemory !== undefined)
    throw new UsageError('--retry-memory cannot be combined with --retry never');
  if (retry === 'never') return retry;
  return retry === undefined && maxMemory === undefined ? undefined : omitUndefined({ max: retry, maxMemory });
}

/** @throws UsageError */
function reuseOf({ reuse, fresh, maxAge, reuseSystem: system }: SpecOptions): JobSpec['reuse'] {
  if (reuse === true || fresh === true) return omitUndefined({ fresh, maxAge, system });
  if (maxAge === undefined && system === undefined) return undefined;
  throw new UsageError(`${maxAge === undefined ? '--reuse-system' : '--max-age'} requires --reuse`);
}

/**
 * Returns the spec of a file with the fields that flags override. The patterns and the settings of reuse are kept
 * beside the flags, so that `--input` and `--fresh` work with such a file.
 */
export function overriddenBy(flags: Partial<JobSpec>, file: Partial<JobSpec>): Partial<JobSpec> {
  const only = file.inputs?.only;
  return {
    ...file,
    ...flags,
    ...(only !== undefined && flags.inputs?.rootDigest !== undefined && { inputs: { only, ...flags.inputs } }),
    ...(flags.reuse !== undefined && { reuse: { ...file.reuse, ...flags.reuse } }),
  };
}

/** Resolves the values of `--after`, each of which is `ID` or `ID:CONDITION`. */
async function dependenciesOf(
  client: QuorateClient,
  texts: readonly string[],
): Promise<NonNullable<JobSpec['dependsOn']>> {
  const found: NonNullable<JobSpec['dependsOn']> = [];
  for (const text of texts) {
    const [job = '', ...rest] = text.split(':');
    const dependency = { job: (await resolveJobId(client, job)) as JobId };
    found.push(rest.length === 0 ? dependency : { ...dependency, on: rest.join(':') as 'finished' });
  }
  return found;
}

/** Parses the values of --label. @throws UsageError */
export function labelsOf(texts: readonly string[] | undefined): Record<string, string> | undefined {
  return texts && Object.fromEntries(texts.map((text) => splitPair('--label', text)));
}

/**
 * Parses the values of --label for a filter in which all labels must match.
 * @throws UsageError if one name has two different values
 */
export function wantedLabelsOf(texts: readonly string[] | undefined): Record<string, string> | undefined {
  const labels = labelsOf(texts);
  for (const text of texts ?? []) {
    const [name, value] = splitPair('--label', text);
    if (labels?.[name] !== value)
      throw new UsageError(`--label requires two values of ${name}: nothing can match both`);
  }
  return labels;
}

/**
 * Parses the values of --env. A name without a value gets its value from `env`.
 * @param site where the variables are used; only UTF-8 reaches a cluster unchanged
 * @throws UsageError
 */
export function parseEnvFlags(
  texts: readonly string[],
  env: CommandContext['env'],
  site: 'local' | 'cluster',
): Record<string, string> {
  const variableOf = (text: string): readonly [string, string] => {
    if (text === '' || text.includes('=')) return splitPair('--env', text);
    const value = Object.hasOwn(env, text) ? env[text] : undefined;
    if (value === undefined) {
      throw new UsageError(`--env ${text}: this variable is not set`, `export it, or use --env ${text}=VALUE`);
    }
    if (site === 'cluster') expectUtf8Variable(text, value);
    return [text, value];
  };
  return Object.fromEntries(texts.map(variableOf));
}

function splitPair(flag: string, text: string): readonly [string, string] {
  const equals = text.indexOf('=');
  if (equals <= 0) throw new UsageError(`${flag} must be NAME=VALUE, not ${text}`);
  return [text.slice(0, equals), text.slice(equals + 1)];
}
