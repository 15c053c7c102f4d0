import type { QueueView } from '../../../../src/api/views/views.ts';
import type { QuorateClient } from '../../../../src/client/client.ts';
import type { Isolation } from '../../../../src/jobs/isolation.ts';
import type { Strategy } from '../../../../src/jobs/queue-settings.ts';
import type { QueueRequest } from '../../../../src/client/resources/queues-client.ts';
import type { CommandContext } from '../../terminal/command-context.ts';
import { connect } from '../../flags/connect.ts';
import { EXIT } from '../../../client/exit-codes.ts';
import { formatLimits, formatShare, limitsOf } from '../../flags/limits.ts';
import type { ConnectionOptions } from '../../flags/options.ts';
import { fields } from '../../terminal/table.ts';
import { printPage } from '../../terminal/print-page.ts';
import { UsageError } from '../../../client/usage-error.ts';

type Operand = readonly [name: string];

const LIST_HEADING = ['QUEUE', 'STATE', 'WEIGHT', 'QUEUED', 'RUNNING', 'SHARE', 'STRATEGY', 'LIMITS'];

export interface QueueListOptions extends ConnectionOptions {
  readonly limit?: number;
}

export async function queueList(
  context: CommandContext,
  _operands: readonly [],
  { limit = 100, ...options }: QueueListOptions,
): Promise<number> {
  const page = await connect(context, options).queues.list({ limit });
  return printPage(context, options, page, { heading: LIST_HEADING, rowOf, optional: ['STRATEGY', 'WEIGHT'] });
}

export function queueShow(context: CommandContext, [name]: Operand, options: ConnectionOptions): Promise<number> {
  return show(context, options, (client) => client.queues.get(name));
}

export function queuePause(context: CommandContext, [name]: Operand, options: ConnectionOptions): Promise<number> {
  return show(context, options, (client) => client.queues.set(name, { paused: true }));
}

export function queueResume(context: CommandContext, [name]: Operand, options: ConnectionOptions): Promise<number> {
  return show(context, options, (client) => client.queues.set(name, { paused: false }));
}

export function queueReset(context: CommandContext, [name]: Operand, options: ConnectionOptions): Promise<number> {
  return show(context, options, (client) => client.queues.reset(name));
}

export interface QueueSetOptions extends ConnectionOptions {
  readonly weight?: number;
  readonly strategy?: Strategy;
  readonly preemption?: 'off' | 'requeue';
  readonly maxRunning?: number | 'none';
  readonly maxCpu?: number | 'none';
  readonly maxMemory?: string;
  readonly projectMaxRunning?: number | 'none';
  readonly projectMaxCpu?: number | 'none';
  readonly projectMaxMemory?: string;
  readonly memory?: 'enforce' | 'reserve';
  readonly isolation?: readonly string[];
}

export function queueSet(context: CommandContext, [name]: Operand, options: QueueSetOptions): Promise<number> {
  const { weight, strategy, preemption, memory, isolation } = options;
  const limits = limitsOf(options.maxRunning, options.maxCpu, options.maxMemory);
  const projectLimits = limitsOf(options.projectMaxRunning, options.projectMaxCpu, options.projectMaxMemory);
  const request: QueueRequest = {
    ...(weight === undefined ? {} : { weight }),
    ...(strategy === undefined ? {} : { strategy }),
    ...(preemption === undefined ? {} : { preemption }),
    ...(limits === null ? {} : { limits }),
    ...(projectLimits === null ? {} : { projectLimits }),
    ...(memory === undefined ? {} : { memory }),
    ...(isolation === undefined ? {} : { isolation: isolation.includes('any') ? null : (isolation as Isolation[]) }),
  };
  if (Object.keys(request).length === 0)
    throw new UsageError('no setting was given', 'see what there is: quorate queues set --help');
  return show(context, options, (client) => client.queues.set(name, request));
}

async function show(
  context: CommandContext,
  options: ConnectionOptions,
  ask: (client: QuorateClient) => Promise<QueueView>,
): Promise<number> {
  const queue = await ask(connect(context, options));
  await (options.json === true ? context.stdout.json(queue) : context.stdout.line(describeQueue(queue)));
  return EXIT.done;
}

function describeQueue(queue: QueueView): string {
  const projects = queue.projects.map(
    ({ project, queued, running, share }) =>
      `${project}: ${queued} queued, ${running} running, ${formatShare(share)} of the cluster`,
  );
  return fields([
    ['queue', queue.name],
    ['state', queue.paused ? 'paused' : 'open'],
    ['weight', String(queue.weight)],
    ['strategy', queue.strategy],
    ['preemption', queue.preemption],
    ['jobs', `${queue.queued} queued, ${queue.running} running, ${formatShare(queue.share)} of the cluster`],
    ['limits', formatLimits(queue.limits) || 'none'],
    ['per project', formatLimits(queue.projectLimits) || 'none'],
    // Earlier versions do not report these.
    ['memory', queue.memory ?? null],
    ['isolation', queue.isolation?.join(', ') ?? null],
    ['set', queue.index === null ? 'nothing: all is as by default' : null],
    ...projects.map((text): [string, string] => ['project', text]),
  ]);
}

function rowOf(queue: QueueView): readonly string[] {
  const { name, paused, weight, queued, running, share, strategy, limits, projectLimits } = queue;
  const own = formatLimits(limits);
  const ofProjects = formatLimits(projectLimits);
  return [
    name,
    paused ? 'paused' : 'open',
    String(weight),
    String(queued),
    String(running),
    formatShare(share),
    strategy,
    [own, ofProjects === '' ? '' : `each project ${ofProjects}`].filter((text) => text !== '').join('; '),
  ];
}
