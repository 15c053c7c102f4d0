import type { JobCapacityView, PlatformView } from '../../../../src/api/views/runner-view.ts';
import { isFinalView, type JobView, type RunnerView } from '../../../../src/api/views/views.ts';
import { sleep } from '../../../../src/async/sleep.ts';
import { Rejection } from '../../../../src/base/errors.ts';
import { LIMITS } from '../../../../src/base/limits.ts';
import { expandSizeUnit, parseDuration } from '../../../../src/base/units.ts';
import type { QuorateClient } from '../../../../src/client/client.ts';
import { ApiError, isClientError } from '../../../../src/client/http/client-error.ts';
import { createWithDefaultLease } from '../../../../src/client/resources/group-lease.ts';
import { checkJobSpec } from '../../../../src/jobs/check-spec.ts';
import { TEST_JOB_LABEL } from '../../../../src/jobs/reuse.ts';
import { DEVICES_WITHHELD } from '../../../../src/resources/devices.ts';
import { untilRunning } from '../../../../src/client/until-running.ts';
import { reservationJobSpec } from '../../../../node/platform/reservation-job/reservation-job.ts';
import { describeEnd } from '../../../../node/client/job-exit.ts';
import { nullOn } from '../../../../node/client/retry-request.ts';
import { awaitedByField } from '../../../../node/client/waiting-job.ts';
import { awaitedGroup, watchWaits } from '../../../../node/client/watch-waits.ts';
import { inheritedFrom } from '../project/enclosing-job.ts';
import { inputsOfPreparation } from '../project/preparation.ts';
import { ToolVersions } from '../project/tool-versions.ts';
import { uploadProject } from '../project/upload-project.ts';
import { awaitMachines, leftOutNotice, restartNotice } from './await-machines.ts';
import { type JobTemplate, prepareInputs } from './cluster-inputs.ts';
import type { CopyWorkspace } from './copy-workspace.ts';
import { type Inspect, jobWorkspace } from './job-workspace.ts';
import {
  type WorkerLayout,
  layOutApks,
  poolsOfDevices,
  machineName,
  testPoolOf,
  processorsOf,
  type WorkerSet,
} from './lay-out.ts';
import { workerVariables } from './run-step.ts';
import { SharedDevices } from './shared-devices.ts';
import type { SiteRequest } from './site-request.ts';
import { INPUT_TIME_VARIABLE } from '../../../../src/jobs/input-time.ts';
import { submitWithCache, toolCache } from './tool-caches.ts';
import { servicesOfWorkers, throwWithLog } from './worker-services.ts';
import { type Site, type Slot, throwAsLoss, WorkerLost } from './workspace.ts';

const QUEUE_TIMEOUT = '30m';
/** How long the jobs of a run are kept. Their outputs are large, and useless after the run. */
const RETENTION = '1d';
/** How long workers may take to end by themselves, so that they count as succeeded. */
const END_MS = 300;
/** How long a run in a job that asks for reuse waits for the end of its workers. */
const REUSABLE_END_MS = 30_000;
const DEVICE_CHECK_MS = 2000;
const MACHINE_CHECK_MS = 1000;
/** How long a run waits for machines that may be restarting. */
const RESTART_MS = 5 * 60_000;

const NOT_REUSED =
  'this job will not be reused, because --max-skipped compares with the last run; with --no-history, it limits only skipped tests';

/**
 * Runs tests in the jobs of one group. Each worker is a job that holds its resources and its files for many batches.
 */
export async function openClusterSite(client: QuorateClient, request: SiteRequest): Promise<Site<CopyWorkspace>> {
  const { suite, framework, workers, poolBy, usesSerial, cleanup, signal, onEvent } = request;
  const awaited = await awaitedByField(client, { QUORATE_JOB_ID: request.job?.id ?? request.env['QUORATE_JOB_ID'] });
  const common = { ...templateOf(request), ...awaited };
  const services = servicesOfWorkers(common, workers);
  const custom = workers.device === undefined ? {} : { [workers.device]: 1 };
  const resources = { ...common.resources, cpu: processorsOf(workers), custom };
  const wanted = { ...common, ...services, resources };
  const listRunners = (): Promise<readonly RunnerView[] | null> =>
    client.runners.list({ signal }).catch(nullOn('forbidden'));
  const wait = { checkMs: MACHINE_CHECK_MS, patienceMs: Math.min(RESTART_MS, patienceOf(request)) };
  const { pools, sets } = framework.device
    ? await awaitDevices(client, wanted, request)
    : await awaitMachines({ listRunners, measure: () => capacityOf(client, wanted, request) }, request, wait);
  // The files that `--prepare` writes get the same times in each run, which would hide changes from the caches of tools.
  const mayTrustTimes =
    workers.reuse && (!workers.prepare || inputsOfPreparation(workers.prepare.script, request.files) !== null);
  const versions = new ToolVersions(request);
  const compared = new Set<string>();
  const [runners, { root: sources, contents }] = await Promise.all([listRunners(), uploadProject(client, request)]);
  const group = await createLeasedGroup(client, request);
  const opened = { begun: 0, attached: 0 };
  const willEnd = (): boolean => opened.attached > 0 && opened.attached === opened.begun && !signal.aborted;
  if (allowsReuse(request)) cleanup.defer(() => awaitEnd(client, group));
  else if (request.job?.spec.reuse !== undefined) onEvent({ kind: 'notice', text: NOT_REUSED });
  cleanup.defer(() => endGroup(client, group, willEnd() ? 'leave' : 'cancel'));
  cleanup.use(
    watchWaits(client, awaitedGroup(client, group), { onNotice: (notice) => onEvent({ kind: 'waiting', notice }) }),
  );
  onEvent({ kind: 'groupCreated', group });
  // A machine that was added for this run is not in the list, so it is looked up by its id.
  const runnerOf = async (id: string): Promise<RunnerView | undefined> =>
    runners?.find((one) => one.id === id) ?? (await client.runners.page({ id }, { signal })).items[0];
  const openSet = async (
    { pool, constraints, workers: length }: WorkerSet,
    set: number,
  ): Promise<Omit<Site<CopyWorkspace>, 'pools'>> => {
    const envOf = (at: number): JobTemplate['env'] => ({
      ...common.env,
      ...(services.services && { QUORATE_TEST_OWN_SERVICES: '1' }),
      ...workerVariables(at, Math.max(workersIn(sets), at + 1), mayTrustTimes),
    });
    const template = { ...common, group, env: envOf(0), constraints: [...(common.constraints ?? []), ...constraints] };
    const rootDigest = await prepareInputs({ ...request, client, sources, template });
    const worker = {
      ...template,
      ...services,
      name: `testing ${suite}`,
      resources,
      // A worker that needs a device waits instead of being refused, because an unplugged device may come back.
      ...(workers.device !== undefined && { infeasible: 'wait' as const }),
      ...((framework.usesCache ?? framework.isOneTest ?? workers.reuse) && { caches: [toolCache(request, template)] }),
      // `--setup` may install packages, so it needs writable inputs. A job in an image gets copies in any case.
      inputs: { rootDigest, writable: (workers.setup ?? common.image) !== undefined },
    };
    const inspect: Inspect = async (runner, device, shell) => {
      if (!compared.has(runner)) {
        compared.add(runner);
        const printed = await shell.run(`${versions.script}; :`);
        for (const text of await versions.differences(printed.toString())) onEvent({ kind: 'notice', text });
      }
      const machine = machineName(runners ?? [], runner);
      return {
        machine,
        pool:
          pool ?? testPoolOf(framework.device ? device : { ...(await runnerOf(runner))?.labels, ...device }, poolBy),
      };
    };
    const attach = async (job: JobView, stop: AbortSignal): Promise<CopyWorkspace> => {
      if (!isFinalView(job)) return await jobWorkspace(client, job, request, inspect, stop);
      const next = job.state === 'lost' ? 'replace' : 'giveUp';
      throw new WorkerLost(`the job ${job.id} ended as ${describeEnd(job)}`, next);
    };
    const first = workersIn(sets.slice(0, set));
    const slotAt = (at: number): Slot<CopyWorkspace> => ({
      pool,
      async open(stop, onPlaced) {
        opened.begun += 1;
        const started = startWorker(client, { ...worker, env: envOf(first + at) }, stop, onPlaced);
        const job = await started.catch((error: unknown) => throwAsLoss(error, 'giveUp'));
        const workspace = await attach(job, stop).catch((error: unknown) => {
          if (job.spec.services === undefined) throw error;
          return throwWithLog(client, job.id, error, stop);
        });
        opened.attached += 1;
        return workspace;
      },
    });
    let made = 0;
    const growTo = (capacity: number): readonly Slot<CopyWorkspace>[] =>
      Array.from({ length: (workers.count ?? Math.min(capacity, LIMITS.testWorkers)) - made }, () => slotAt(made++));
    const slots = growTo(length);
    if (workers.device === undefined) return { slots };
    const measure = (stop: AbortSignal): Promise<readonly PlatformView[]> =>
      measureCapacity(client, { ...template, resources }, stop).then(({ platforms }) => platforms);
    const options = { poolBy, usesSerial, checkMs: DEVICE_CHECK_MS, patienceMs: patienceOf(request) };
    return { slots, devices: new SharedDevices({ measure, growTo }, options) };
  };
  const parts = await Promise.all(sets.map(openSet));
  // Workers with devices are always one set, so only the first part can have `devices`.
  return { pools, slots: parts.flatMap(({ slots }) => slots), devices: parts[0]?.devices, contents };
}

/**
 * Creates the group of the run, and renews its lease. If this process dies, running workers end with their shells, but
 * only the lease removes those that are queued.
 */
async function createLeasedGroup({ groups }: QuorateClient, request: SiteRequest): Promise<string> {
  const { suite, project, cleanup, onEvent } = request;
  const group = await createWithDefaultLease((body) => groups.create(body), { name: `test ${suite}`, project });
  const stop = new AbortController();
  cleanup.defer(() => stop.abort());
  groups.keepAlive(group, { signal: stop.signal }).catch((error: unknown) => {
    if (!isClientError(error)) throw error;
    onEvent({ kind: 'notice', text: error.message });
  });
  return group.id;
}

/**
 * Waits until the cluster has a device for the APKs, and returns the layout of the workers.
 * @throws WorkerLost if no suitable device appears in time
 */
async function awaitDevices(client: QuorateClient, worker: JobTemplate, request: SiteRequest): Promise<WorkerLayout> {
  const { workers, signal, onEvent } = request;
  const deadline = performance.now() + patienceOf(request);
  const awaited = new Set<string>();
  for (;;) {
    let withheld: string | undefined;
    const capacity = await capacityOf(client, worker, request).catch((error: unknown): JobCapacityView => {
      const lacksDevice =
        error instanceof ApiError &&
        error.code === 'infeasible' &&
        error.problem.field?.startsWith('resources.custom') !== false;
      if (!lacksDevice) throw error;
      if (error.message.includes(DEVICES_WITHHELD)) withheld = DEVICES_WITHHELD;
      return { platforms: [] };
    });
    const { platforms, restarting = [] } = capacity;
    const layout = layOutApks(platforms, request);
    if (layout !== null) {
      const [absent] = poolsOfDevices(restarting, request).filter((pool) => !layout.pools.includes(pool));
      if (absent !== undefined) awaited.add(absent);
      if (absent === undefined || performance.now() >= deadline) {
        for (const pool of awaited.difference(new Set(layout.pools))) onEvent(leftOutNotice(pool));
        return layout;
      }
      onEvent(restartNotice(absent));
      await sleep(DEVICE_CHECK_MS, { signal });
      continue;
    }
    const reason =
      platforms.length === 0
        ? (withheld ??
          `no ready machine with the isolation and constraints of the workers has a device of the kind ${workers.device}; connect one to a machine that has --adb-server. If one is connected, it may be unauthorized or offline: an administrator sees that in quorate cluster status, or in the log of its worker`)
        : 'no connected device matches the serials and pools of the Marathonfile';
    if (performance.now() >= deadline) throw new WorkerLost(reason);
    onEvent({ kind: 'notice', text: `waiting for up to ${worker.queueTimeout}, because ${reason}` });
    await sleep(DEVICE_CHECK_MS, { signal });
  }
}

function patienceOf({ workers }: SiteRequest): number {
  return parseDuration(workers.queueTimeout ?? QUEUE_TIMEOUT);
}

function measureCapacity(client: QuorateClient, worker: JobTemplate, signal: AbortSignal): Promise<JobCapacityView> {
  return client.call('POST /v1/capacity', { body: reservationJobSpec(worker), repeat: 'always', signal });
}

/**
 * Asks before the upload whether the cluster accepts such workers, and how many it holds.
 * @returns no platform if the node is too old for that, or if no runner is ready and no pool can add one
 */
async function capacityOf(
  client: QuorateClient,
  worker: JobTemplate,
  { signal }: SiteRequest,
): Promise<JobCapacityView> {
  try {
    return await measureCapacity(client, worker, signal);
  } catch (error) {
    if (!(error instanceof ApiError)) throw error;
    if (error.code === 'notFound') return { platforms: [] };
    if (error.code !== 'infeasible' || error.problem.field !== 'isolation' || worker.isolation !== undefined)
      throw error;
    throw new Rejection(
      'infeasible',
      `your token or the queue allows workers only in a sandbox, and ${error.problem.detail}. Run the tests here with --local, or ask an administrator to set up sandboxes on the machines or to create your token with --isolation process`,
    );
  }
}

function workersIn(sets: readonly WorkerSet[]): number {
  return sets.reduce((sum, { workers }) => sum + workers, 0);
}

/**
 * Returns the fields that all jobs of the run share.
 * @throws Rejection for an invalid setting
 */
function templateOf({ project, workers, files, job, dependsOnHistory }: SiteRequest): JobTemplate {
  const { queue, priority, queueTimeout = QUEUE_TIMEOUT, secrets, isolation, constraints, image, cpu } = workers;
  // Short units of size are expanded, because nodes of earlier releases refuse them.
  const memory = workers.memory && expandSizeUnit(workers.memory);
  const { command: _, ...checked } = checkJobSpec({
    command: ['sh'],
    project,
    queue,
    priority,
    queueTimeout,
    secrets,
    isolation,
    constraints,
    image,
    ...((cpu !== undefined || memory !== undefined) && { resources: { cpu, memory } }),
    // The run sets the times of the sources itself, and its compiled Python files name the fixed time.
    env: { ...files.env, [INPUT_TIME_VARIABLE]: 'fixed' },
  });
  const container = image === undefined ? {} : { image: { name: image, entrypoint: [] } };
  const labels = allowsReuse({ job, dependsOnHistory }) && { labels: { [TEST_JOB_LABEL]: 'true' } };
  return {
    ...checked,
    ...inheritedFrom(job, workers),
    ...container,
    ...labels,
    retention: RETENTION,
    infeasible: 'refuse',
  };
}

/** Whether the enclosing job asks for reuse, and may get it after this run. Test jobs without their label prevent that. */
function allowsReuse({ job, dependsOnHistory }: Pick<SiteRequest, 'job' | 'dependsOnHistory'>): boolean {
  return job?.spec.reuse !== undefined && !dependsOnHistory;
}

async function startWorker(
  client: QuorateClient,
  worker: JobTemplate,
  signal: AbortSignal,
  onPlaced: () => void,
): Promise<JobView> {
  const { id } = await submitWithCache(reservationJobSpec(worker), (spec) => client.jobs.submit(spec, { signal }));
  try {
    return await untilRunning(client, id, signal, onPlaced);
  } catch (error) {
    // The run goes on without this worker, so its job is cancelled to free its resources. If cancelling fails, the job
    // ends with the group.
    if (signal.reason instanceof WorkerLost) await client.jobs.cancel(id).catch(() => undefined);
    throw error;
  }
}

/**
 * Closes the group, and cancels its remaining jobs if asked to. Attached workers end with their shells. If this fails,
 * the other workers end later, because their client is gone.
 */
async function endGroup({ groups }: QuorateClient, id: string, rest: 'leave' | 'cancel'): Promise<void> {
  try {
    await groups.close(id);
    if (rest === 'leave') return;
    if ((await groups.wait(id, { timeoutMs: END_MS })).state !== 'finished') await groups.cancel(id);
  } catch (error) {
    if (!isClientError(error)) throw error;
  }
}

/** Waits for the jobs of a closed group. The enclosing job is not reused if it ends before them. */
async function awaitEnd({ groups }: QuorateClient, id: string): Promise<void> {
  await groups.wait(id, { timeoutMs: REUSABLE_END_MS }).catch((error: unknown) => {
    if (!isClientError(error)) throw error;
  });
}
