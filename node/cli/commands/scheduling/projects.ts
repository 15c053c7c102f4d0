import type { ProjectView } from '../../../../src/api/views/views.ts';
import { formatShare, formatSize } from '../../../../src/api/wording/format.ts';
import { formatDuration } from '../../../../src/base/units.ts';
import type { QuorateClient } from '../../../../src/client/client.ts';
import type { ProjectRequest } from '../../../../src/client/resources/scheduling-clients.ts';
import { DEFAULT_NAME } from '../../../../src/jobs/plan.ts';
import { UsageError } from '../../../client/usage-error.ts';
import { connect } from '../../flags/connect.ts';
import type { Action, OptionsOf } from '../../flags/define-command.ts';
import { omitUndefined } from '../../flags/flag-values.ts';
import { formatLimits, limitOf, limitsOf, sizeLimitOf } from '../../flags/limits.ts';
import type { Result } from '../../terminal/result.ts';
import { formatFields, pageResult } from '../../terminal/table.ts';
import type { PROJECT } from './scheduling-commands.ts';

const HEADING = ['PROJECT', 'WEIGHT', 'QUEUED', 'RUNNING', 'SHARE', 'STORED', 'LIMITS'];

export const project: Action<typeof PROJECT> = {
  async list(context, _, { limit, ...options }) {
    const page = await connect(context, options).projects.list({ limit });
    return pageResult(page, { heading: HEADING, rowOf: projectRow, optional: ['WEIGHT', 'STORED'] });
  },
  async show(context, { name }, options) {
    const client = connect(context, options);
    return projectResult(await client.projects.get(name ?? (await defaultProjectOf(client))));
  },
  async set(context, { name }, options) {
    const request = requestOf(options);
    return projectResult(await connect(context, options).projects.set(name, request));
  },
  async delete(context, { name }, options) {
    return projectResult(await connect(context, options).projects.delete(name));
  },
  async 'discard-build-cache'(context, { name }, options) {
    await connect(context, options).projects.discardBuildCache(name);
    return { value: { project: name }, text: () => `discarded the build cache of the project ${name}` };
  },
};

async function defaultProjectOf(client: QuorateClient): Promise<string> {
  const { defaultProject } = await client.call('GET /v1/tokens/can-i', { query: { scope: 'jobs:read' } });
  return defaultProject ?? DEFAULT_NAME;
}

function requestOf(options: OptionsOf<typeof PROJECT.subcommands.set>): ProjectRequest {
  const { weight, maxQueued, maxRunning, maxCpu, maxMemory, maxStorage, maxLogs, maxRequests } = options;
  const limits = omitUndefined({
    queued: limitOf(maxQueued),
    ...limitsOf(maxRunning, maxCpu, maxMemory),
    storage: sizeLimitOf(maxStorage),
    logs: sizeLimitOf(maxLogs),
    requests: limitOf(maxRequests),
  });
  const request = omitUndefined({
    weight,
    limits: Object.keys(limits).length === 0 ? undefined : limits,
    imageTtl: limitOf(options.imageTtl),
    declaredSizes: options.declaredSizes,
  });
  if (Object.keys(request).length === 0) throw new UsageError('no setting was given', 'quorate project set --help');
  return request;
}

function projectResult(view: ProjectView): Result {
  return { value: view, text: () => describeProject(view) };
}

function describeProject(view: ProjectView): string {
  const { name, weight, queued, running, stored, share, index } = view;
  const inputs = stored.inputs ? ` (${formatSize(stored.inputs)} are inputs)` : '';
  return formatFields([
    ['project', name],
    ['weight', String(weight)],
    ['jobs', `${queued} queued, ${running} running, ${formatShare(share)} of the cluster`],
    ['stored', `${formatSize(stored.files)} of files${inputs}, ${formatSize(stored.logs)} of logs`],
    ['limits', formatProjectLimits(view) || 'none'],
    ['images', formatImageExpiry(view)],
    ['sizes', view.declaredSizes === 'use' ? 'as pipelines and actions declare them' : null],
    ['settings', index === null ? 'defaults' : null],
    ...(view.usage ?? []).map((usage) => [usage.month, formatUsage(usage)] as const),
  ]);
}

function formatUsage(usage: NonNullable<ProjectView['usage']>[number]): string | null {
  if (usage.requestedCpuSeconds + usage.usedCpuSeconds === 0) return null;
  const inHours = (seconds: number): string => (seconds / 3600).toFixed(2);
  const cpu = `${inHours(usage.usedCpuSeconds)} of ${inHours(usage.requestedCpuSeconds)} requested CPU hours`;
  const peak = inHours(usage.peakMemoryByteSeconds / 2 ** 30);
  return `used ${cpu}, and ${peak} of ${inHours(usage.requestedMemoryByteSeconds / 2 ** 30)} GiB hours`;
}

function formatImageExpiry({ name, imageExpiry }: ProjectView): string | null {
  if (imageExpiry === undefined) return null;
  const origin = imageExpiry.project === name ? '' : ` (set for ${imageExpiry.project})`;
  return `deleted after ${formatDuration(imageExpiry.ttlMs)} without a push or pull${origin}`;
}

function projectRow(view: ProjectView): readonly string[] {
  const { name, weight, queued, running, share, stored } = view;
  return [
    name,
    String(weight),
    String(queued),
    String(running),
    formatShare(share),
    formatSize(stored.files),
    formatProjectLimits(view),
  ];
}

function formatProjectLimits({ limits }: ProjectView): string {
  const { queued, storage, logs, requests } = limits;
  const running = formatLimits(limits);
  const parts = [
    running === '' ? '' : `${running} at once`,
    queued === null ? '' : `${queued} queued`,
    storage === null ? '' : `${formatSize(storage)} of files`,
    logs === null ? '' : `${formatSize(logs)} of logs`,
    requests === null ? '' : `${requests} requests/s`,
  ];
  return parts.filter((text) => text !== '').join('; ');
}
