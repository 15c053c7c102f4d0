import type { GroupId, JobId } from '../../../src/base/ids.ts';
import { expandSizeUnit } from '../../../src/base/units.ts';
import type { QuorateClient } from '../../../src/client/client.ts';
import type { JobSpec } from '../../../src/jobs/spec.ts';
import { readExactText } from '../../client/read-input.ts';
import { UsageError } from '../../client/usage-error.ts';
import type { CommandContext } from '../terminal/command-context.ts';
import { omitUndefined } from './omit-undefined.ts';
import type { SpecOptions } from './options.ts';
import { expectUtf8Variable } from './raw-arguments.ts';
import { groupIdOf, jobIdOf } from './resolve-id.ts';

/** Returns the part of a spec that the flags describe. The node validates it. */
export async function specFromFlags(
  context: CommandContext,
  client: QuorateClient,
  command: readonly string[],
  options: SpecOptions,
): Promise<Partial<JobSpec>> {
  const { name, project, queue, workdir, priority, timeout, queueTimeout, notBefore, retry, constraint } = options;
  const { image, isolation, network, cpu, gpu, idleTimeout, retention } = options;
  // Nodes of earlier releases refuse the short units.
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
    isolation,
    network,
    workdir,
    priority,
    timeout,
    idleTimeout,
    queueTimeout,
    retention,
    notBefore,
    labels: labelsOf(options.label),
    env: options.env === undefined ? undefined : pairs('--env', options.env, (key) => variableOf(context, key)),
    secrets: options.secret === undefined ? undefined : [...options.secret],
    commandLine: options.commandLine,
    constraints: constraint === undefined ? undefined : [...constraint],
    stdin: options.stdin === undefined ? undefined : await readExactText(options.stdin, context.stdin, 'specBytes'),
    resources: Object.keys(resources).length === 0 ? undefined : resources,
    limits: Object.keys(limits).length === 0 ? undefined : limits,
    retry: typeof retry === 'number' ? { max: retry } : retry,
    dependsOn: options.after && (await dependenciesOf(client, options.after)),
    group: options.group === undefined ? undefined : ((await groupIdOf(client, options.group)) as GroupId),
    resourceGroup: options.resourceGroup,
    infeasible: options.refuseInfeasible === true ? 'refuse' : undefined,
  });
}

function variableOf({ env }: CommandContext, name: string): string | undefined {
  expectUtf8Variable(name, env[name]);
  return env[name];
}

/** Each is `ID` or `ID:on`. */
async function dependenciesOf(
  client: QuorateClient,
  texts: readonly string[],
): Promise<NonNullable<JobSpec['dependsOn']>> {
  const found: NonNullable<JobSpec['dependsOn']> = [];
  for (const text of texts) {
    const [job = '', on] = text.split(':', 2);
    const dependency = { job: (await jobIdOf(client, job)) as JobId };
    found.push(on === undefined ? dependency : { ...dependency, on: on as 'finished' });
  }
  return found;
}

/** Parses the values of --label. @throws UsageError */
export function labelsOf(texts: readonly string[] | undefined): Record<string, string> | undefined {
  return texts && pairs('--label', texts, () => undefined);
}

/** Parses values of the form `K=V`. For `K` alone, the value is looked up. @throws UsageError */
export function pairs(
  flag: string,
  texts: readonly string[],
  lookUp: (key: string) => string | undefined,
): Record<string, string> {
  const found: Record<string, string> = {};
  for (const text of texts) {
    const at = text.indexOf('=');
    const key = at === -1 ? text : text.slice(0, at);
    const value = at === -1 ? lookUp(key) : text.slice(at + 1);
    if (key === '' || value === undefined) throw new UsageError(`${flag} must be NAME=VALUE, not ${text}`);
    found[key] = value;
  }
  return found;
}
