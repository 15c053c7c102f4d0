import { isFinalView } from '../../../src/api/views/views.ts';
import { ApiError, isClientError } from '../../../src/client/http/client-error.ts';
import type { QuorateClient } from '../../../src/client/client.ts';
import { checkJobSpec } from '../../../src/jobs/check-spec.ts';
import type { CommandContext } from '../../cli/terminal/command-context.ts';
import { holderOf, untilRunning } from '../../client/held-job.ts';
import { describeEnd } from '../../client/job-exit.ts';
import { isTemporary } from '../../client/retry-request.ts';
import { specFromFlags } from '../../cli/flags/spec-from-flags.ts';
import { ClusterInputs, type JobTemplate } from './cluster-inputs.ts';
import { explainWaits } from './explain-waits.ts';
import { JobWorkspace, type Naming } from './job-workspace.ts';
import { layOut, machineNames, poolOf, processorsOf, type WorkerSet } from './pools.ts';
import type { SiteRequest } from './site-request.ts';
import { type Site, type Slot, WorkerLost } from './workspace.ts';

const QUEUE_TIMEOUT = '30m';
/** The outputs of these jobs are large, and of no use after their run. */
const RETENTION = '1d';
/** How long workers may take to end by themselves, so that they count as succeeded. */
const END_MS = 300;

/** Runs tests in the jobs of one group. Each worker is a job that holds its room and its files for many batches. */
export async function openClusterSite(
  context: CommandContext,
  client: QuorateClient,
  request: SiteRequest,
): Promise<Site> {
  const { suite, options, poolBy, cleanup, signal } = request;
  const flags = await templateOf(context, client, request);
  const runners = await client.runners.list({ signal }).catch(nullIfForbidden);
  const { pools, sets } = layOut(runners, request);
  const inputs = await ClusterInputs.upload(client, request);
  const { id: group } = await client.groups.create({ name: `test ${suite}`, project: flags.project });
  cleanup.defer(() => endGroup(client, group));
  cleanup.use(explainWaits(client, group, request));
  request.notice(`the jobs of this run: quorate jobs --group ${group}`);
  const slotsOf = async ({ pool, constraints, workers }: WorkerSet): Promise<readonly Slot[]> => {
    const template = { ...flags, group, constraints: [...(flags.constraints ?? []), ...constraints] };
    const custom = options.device === undefined ? {} : { [options.device]: 1 };
    const worker = {
      ...template,
      name: `testing ${suite}`,
      resources: { ...flags.resources, cpu: processorsOf(options), custom },
      inputs: { rootDigest: await inputs.readyFor(template), writable: true },
    };
    const naming: Naming = (runner, device) => ({
      machine: machineNames(runners ?? [])(runner),
      pool: pool ?? poolOf({ ...runners?.find(({ id }) => id === runner)?.labels, ...device }, poolBy),
    });
    return Array.from({ length: workers }, () => ({ pool, open: openerOf(client, worker, naming) }));
  };
  return { pools, slots: (await Promise.all(sets.map(slotsOf))).flat() };
}

/** @throws Rejection for a flag with an invalid value */
async function templateOf(
  context: CommandContext,
  client: QuorateClient,
  { options }: SiteRequest,
): Promise<JobTemplate> {
  const { command: _, ...flags } = checkJobSpec(await specFromFlags(context, client, ['sh'], options));
  const image = options.image === undefined ? {} : { image: { name: options.image, entrypoint: [] } };
  // Without it, frameworks accept `.only` and write missing snapshots, so that a build passes that should not.
  const { CI } = context.env;
  const env = { ...(CI !== undefined && { CI }), ...flags.env };
  return { queueTimeout: QUEUE_TIMEOUT, retention: RETENTION, infeasible: 'refuse', ...flags, ...image, env };
}

function openerOf(client: QuorateClient, worker: JobTemplate, naming: Naming): Slot['open'] {
  return async (signal, onPlaced) => {
    try {
      const { id } = await client.jobs.submit(holderOf(worker), { signal });
      const job = await untilRunning(client, id, signal, onPlaced);
      if (!isFinalView(job)) return await JobWorkspace.attach(client, job, naming, signal);
      throw new WorkerLost(`the job ${id} ended as ${describeEnd(job)}`, job.state === 'lost' ? 'replace' : 'giveUp');
    } catch (error) {
      if (!isClientError(error)) throw error;
      throw isTemporary(error)
        ? new WorkerLost(error.message)
        : new WorkerLost(error.message, 'giveUp', { cause: error });
    }
  };
}

/** If this fails, the workers end nevertheless, because their client is gone. */
async function endGroup({ groups }: QuorateClient, id: string): Promise<void> {
  try {
    await groups.close(id);
    if ((await groups.wait(id, { timeoutMs: END_MS })).state !== 'finished') await groups.cancel(id);
  } catch (error) {
    if (!isClientError(error)) throw error;
  }
}

function nullIfForbidden(error: unknown): null {
  if (error instanceof ApiError && error.code === 'forbidden') return null;
  throw error;
}
