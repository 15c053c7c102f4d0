import type { ProjectView } from '../../../../src/api/views/views.ts';
import type { QuorateClient } from '../../../../src/client/client.ts';
import type { ProjectRequest } from '../../../../src/client/resources/projects-client.ts';
import type { CommandContext } from '../../terminal/command-context.ts';
import { connect } from '../../flags/connect.ts';
import { EXIT } from '../../../client/exit-codes.ts';
import { expandSizeUnit } from '../../../../src/base/units.ts';
import { formatSize } from '../../../client/format.ts';
import { formatLimits, formatShare, liftedByNone, limitsOf } from '../../flags/limits.ts';
import type { ConnectionOptions } from '../../flags/options.ts';
import { printPage } from '../../terminal/print-page.ts';
import { fields } from '../../terminal/table.ts';
import { UsageError } from '../../../client/usage-error.ts';

type Operand = readonly [name: string];

const LIST_HEADING = ['PROJECT', 'WEIGHT', 'QUEUED', 'RUNNING', 'SHARE', 'LIMITS'];

export interface ProjectListOptions extends ConnectionOptions {
  readonly limit?: number;
}

export async function projectList(
  context: CommandContext,
  _operands: readonly [],
  { limit = 100, ...options }: ProjectListOptions,
): Promise<number> {
  const page = await connect(context, options).projects.list({ limit });
  return printPage(context, options, page, { heading: LIST_HEADING, rowOf, optional: ['WEIGHT'] });
}

export function projectShow(context: CommandContext, [name]: Operand, options: ConnectionOptions): Promise<number> {
  return show(context, options, (client) => client.projects.get(name));
}

export function projectDelete(context: CommandContext, [name]: Operand, options: ConnectionOptions): Promise<number> {
  return show(context, options, (client) => client.projects.delete(name));
}

export interface ProjectSetOptions extends ConnectionOptions {
  readonly weight?: number;
  readonly maxQueued?: number | 'none';
  readonly maxRunning?: number | 'none';
  readonly maxCpu?: number | 'none';
  readonly maxMemory?: string;
  readonly maxStorage?: string;
  readonly maxLogs?: string;
  readonly maxRequests?: number | 'none';
}

export function projectSet(context: CommandContext, [name]: Operand, options: ProjectSetOptions): Promise<number> {
  const { weight, maxQueued, maxRunning, maxCpu, maxMemory, maxStorage, maxLogs, maxRequests } = options;
  const limits = {
    ...(maxQueued === undefined ? {} : { queued: liftedByNone(maxQueued) }),
    ...limitsOf(maxRunning, maxCpu, maxMemory),
    ...(maxStorage === undefined ? {} : { storage: liftedByNone(expandSizeUnit(maxStorage)) }),
    ...(maxLogs === undefined ? {} : { logs: liftedByNone(expandSizeUnit(maxLogs)) }),
    ...(maxRequests === undefined ? {} : { requests: liftedByNone(maxRequests) }),
  };
  const request: ProjectRequest = {
    ...(weight === undefined ? {} : { weight }),
    ...(Object.keys(limits).length === 0 ? {} : { limits }),
  };
  if (Object.keys(request).length === 0)
    throw new UsageError('no setting was given', 'see what there is: quorate project set --help');
  return show(context, options, (client) => client.projects.set(name, request));
}

async function show(
  context: CommandContext,
  options: ConnectionOptions,
  ask: (client: QuorateClient) => Promise<ProjectView>,
): Promise<number> {
  const project = await ask(connect(context, options));
  await (options.json === true ? context.stdout.json(project) : context.stdout.line(describeProject(project)));
  return EXIT.done;
}

function describeProject(project: ProjectView): string {
  const { name, weight, queued, running, stored, share, index } = project;
  return fields([
    ['project', name],
    ['weight', String(weight)],
    ['jobs', `${queued} queued, ${running} running, ${formatShare(share)} of the cluster`],
    ['stored', `${formatSize(stored.files)} of files, ${formatSize(stored.logs)} of logs`],
    ['limits', formatProjectLimits(project) || 'none'],
    ['set', index === null ? 'nothing: all is as by default' : null],
  ]);
}

function rowOf(project: ProjectView): readonly string[] {
  const { name, weight, queued, running, share } = project;
  return [name, String(weight), String(queued), String(running), formatShare(share), formatProjectLimits(project)];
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
