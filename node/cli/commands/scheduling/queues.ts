import type { QueueView } from '../../../../src/api/views/views.ts';
import { formatShare, formatSize } from '../../../../src/api/wording/format.ts';
import type { QueueRequest } from '../../../../src/client/resources/scheduling-clients.ts';
import type { Isolation } from '../../../../src/jobs/isolation.ts';
import { UsageError } from '../../../client/usage-error.ts';
import { connect } from '../../flags/connect.ts';
import type { Action, OptionsOf } from '../../flags/define-command.ts';
import { omitUndefined } from '../../flags/flag-values.ts';
import { formatLimits, limitsOf, sizeLimitOf } from '../../flags/limits.ts';
import type { Result } from '../../terminal/result.ts';
import { formatFields, pageResult } from '../../terminal/table.ts';
import type { QUEUE } from './scheduling-commands.ts';

const HEADING = ['QUEUE', 'STATE', 'WEIGHT', 'QUEUED', 'RUNNING', 'SHARE', 'STRATEGY', 'LIMITS'];

export const queue: Action<typeof QUEUE> = {
  async list(context, _, options) {
    const page = await connect(context, options).queues.list({ limit: options.limit });
    return pageResult(page, { heading: HEADING, rowOf: queueRow, optional: ['STRATEGY', 'WEIGHT'] });
  },
  async show(context, { name }, options) {
    return queueResult(await connect(context, options).queues.get(name));
  },
  async set(context, { name }, options) {
    const request = requestOf(options);
    return queueResult(await connect(context, options).queues.set(name, request));
  },
  async pause(context, { name }, options) {
    return queueResult(await connect(context, options).queues.set(name, { paused: true }));
  },
  async resume(context, { name }, options) {
    return queueResult(await connect(context, options).queues.set(name, { paused: false }));
  },
  async delete(context, { name }, options) {
    return queueResult(await connect(context, options).queues.reset(name));
  },
};

function requestOf(options: OptionsOf<typeof QUEUE.subcommands.set>): QueueRequest {
  const { weight, strategy, preemption, memory, isolation } = options;
  const request = omitUndefined({
    weight,
    strategy,
    preemption,
    limits: limitsOf(options.maxRunning, options.maxCpu, options.maxMemory),
    projectLimits: limitsOf(options.projectMaxRunning, options.projectMaxCpu, options.projectMaxMemory),
    memory,
    retryMemory: sizeLimitOf(options.retryMemory),
    isolation: isolation?.includes('any') ? null : (isolation as Isolation[] | undefined),
  });
  if (Object.keys(request).length === 0) throw new UsageError('no setting was given', 'quorate queue set --help');
  return request;
}

function queueResult(queue: QueueView): Result {
  return { value: queue, text: () => describeQueue(queue) };
}

function describeQueue(queue: QueueView): string {
  const projects = queue.projects.map(
    ({ project, queued, running, share }) =>
      `${project}: ${queued} queued, ${running} running, ${formatShare(share)} of the cluster`,
  );
  return formatFields([
    ['queue', queue.name],
    ['state', queue.paused ? 'paused' : 'open'],
    ['weight', String(queue.weight)],
    ['strategy', queue.strategy],
    ['preemption', queue.preemption],
    ['jobs', `${queue.queued} queued, ${queue.running} running, ${formatShare(queue.share)} of the cluster`],
    ['limits', formatLimits(queue.limits) || 'none'],
    ['per project', formatLimits(queue.projectLimits) || 'none'],
    // Earlier versions do not report `memory` and `isolation`.
    ['memory', queue.memory ?? null],
    ['retries', queue.retryMemory === undefined ? null : `with up to ${formatSize(queue.retryMemory)} of memory`],
    ['isolation', queue.isolation?.join(', ') ?? null],
    ['settings', queue.index === null ? 'defaults' : null],
    ...projects.map((text): [string, string] => ['project', text]),
  ]);
}

function queueRow(queue: QueueView): readonly string[] {
  const { name, paused, weight, queued, running, share, strategy, limits, projectLimits } = queue;
  const own = formatLimits(limits);
  const perProject = formatLimits(projectLimits);
  return [
    name,
    paused ? 'paused' : 'open',
    String(weight),
    String(queued),
    String(running),
    formatShare(share),
    strategy,
    [own, perProject === '' ? '' : `per project ${perProject}`].filter((text) => text !== '').join('; '),
  ];
}
