import { cpus, totalmem } from 'node:os';
import type { Logger } from 'pino';
import { Registry } from 'prom-client';
import { withTimeout } from '../../../src/async/with-timeout.ts';
import { Rejection } from '../../../src/base/errors.ts';
import type { NodeId } from '../../../src/base/ids.ts';
import { jobVariables } from '../../../src/pools/job-variables.ts';
import { MACHINE_TOKEN_PREFIX } from '../../../src/pools/machine.ts';
import { memoryForJobs } from '../../../src/resources/worker-reserve.ts';
import { runnerLayout, runnerRoot } from '../../platform/attempts/attempt-layout.ts';
import { NodeWarnings } from '../../platform/node-warnings.ts';
import { disownCopiedRunner, readProcessLimits } from '../../runner/index.ts';
import type { RunnerHost } from '../attempts/runner-host.ts';
import type { Control } from '../control/control.ts';
import { ExecHere, relayExec } from '../exec/exec-here.ts';
import { InputWaits } from '../files/input-waits.ts';
import { imagesFolder } from '../images/image-engine.ts';
import { removeTemporaryImages } from '../images/open-image-engine.ts';
import { removeFolder } from '../images/own-user-namespace.ts';
import { type JobApi, routePathsOf, type WorkerLayer } from '../layer.ts';
import { createLogReader } from '../logs/log-reader.ts';
import { LogSender } from '../logs/log-sender.ts';
import { allocatedGpus } from '../machine/allocated-gpus.ts';
import { usableBytes } from '../machine/machine-disk.ts';
import { hasRootJobs, type RunnerConfig, workerDisk } from '../machine/machine.ts';
import { openWorker, whyJobsCannotStay } from '../open-worker.ts';
import { attemptWait, exec } from '../protocol/streams.ts';
import { announceReadiness } from './announce-readiness.ts';
import { openRemoteFiles, type RemoteFiles } from './files/open-remote-files.ts';
import { openJobApiRelay } from './job-api-relay.ts';
import { joinCluster, type JoinedWorker } from './join-cluster.ts';
import { Lifetime, type LifetimeEnd } from './lifetime.ts';
import { MemberAddresses } from './link/member-addresses.ts';
import { recordDrain } from './record-drain.ts';
import { slurmLimits, slurmTimeLeft } from './slurm.ts';
import { awaitSpotNotice } from './spot-notice.ts';
import { DEADLINE_MARGIN_MS, type WorkerConfig } from './worker-config.ts';
import { openWorkerFolder, type WorkerFolder } from './worker-folder.ts';

/** The timeout of the call with which an ending worker leaves the cluster. */
const LEAVE_MS = 2_000;

/** Why a worker has ended without an error. `interrupted` means that a signal has stopped jobs. */
export type PlannedReason = LifetimeEnd | 'signal' | 'interrupted' | 'spotNotice' | 'removed';

export interface WorkerProcessDependencies {
  readonly layers: readonly WorkerLayer[];
  readonly logger: Logger;
  /** Aborts when the process is asked to stop. */
  readonly signal: AbortSignal;
  /** Called once the worker is connected and its machine can run jobs, which may never happen. */
  readonly ready: (worker: { readonly id: NodeId; readonly runnerPid: number }) => Promise<void>;
}

interface RunningWorker {
  readonly joined: JoinedWorker;
  readonly folder: WorkerFolder;
  readonly host: RunnerHost;
  readonly logger: Logger;
}

/**
 * Runs a worker until it ends, and returns why it did.
 * @throws Rejection if the cluster refuses it; Fault `peerUnreachable` if it reaches no member for too long; other
 *   faults of this machine
 */
export async function runWorker(
  { layers, logger, signal, ready }: WorkerProcessDependencies,
  config: WorkerConfig,
): Promise<PlannedReason> {
  await using shutdown = new AsyncDisposableStack();
  const startedAt = performance.now();
  const deadlineMs = Math.min(config.deadlineMs, (await slurmTimeLeft(config.env, logger)) ?? Infinity);
  const left = (ms: number): number => startedAt + ms - performance.now();
  const remainingMs = (): number => left(deadlineMs - DEADLINE_MARGIN_MS);
  if (remainingMs() <= 0) return 'deadline';
  if (config.hasTemporaryData === true) {
    shutdown.defer(() =>
      removeFolder(config.dataDir).catch((err: unknown) =>
        logger.warn({ err }, 'the data folder could not be removed'),
      ),
    );
  }
  const folder = shutdown.use(await openWorkerFolder(config.dataDir));
  if (disownCopiedRunner(runnerLayout(runnerRoot(config.dataDir))))
    logger.warn('this data folder is a copy of one whose runner process still runs');
  const addresses = shutdown.use(new MemberAddresses(Math.random, config));
  const relay = shutdown.use(await openJobApiRelay({ addresses, logger }, folder.found?.apiPort ?? 0));
  const joined = await joinCluster(
    { addresses, folder, logger },
    { ...config, signal, apiPort: relay.port, remainingMs: deadlineMs < Infinity ? remainingMs : undefined },
  ).catch((error: unknown) => {
    if (signal.aborted) return null;
    throw error;
  });
  if (joined === null) return 'signal';
  const { session, assignments, reports } = joined;
  shutdown.defer(() => session.close());

  const fatal = Promise.withResolvers<Error>();
  const api = { url: relay.url, layers };
  const host = await openJobs({ joined, logger, shutdown, onFatal: fatal.resolve }, config, api);
  assignments.listen({
    dropped: (attempt) => host.dropped(attempt),
    changed(events) {
      host.changed(events);
      host.runnerChanged();
    },
  });
  await host.start();
  const limits = { remainingMs: remainingMs(), maxAgeMs: left(config.maxAgeMs), idleExitMs: config.idleExitMs };
  const lifetime = shutdown.use(new Lifetime({ assignments, reports, logger }, limits));
  assignments.listen({ dropped() {}, changed: () => lifetime.review() });
  const drain = recordDrain({ assignments, logger }, config);
  const ending = shutdown.adopt(new AbortController(), (controller) => controller.abort());
  const announced = announceReadiness(
    { host, logger, signal: ending.signal, ready: (runnerPid) => ready({ id: joined.credential.id, runnerPid }) },
    config.runner,
  ).catch(fatal.resolve);

  const notices = [aborted(signal), ...spotNotices(config, logger, shutdown)];
  const end = await Promise.race([session.ended, reports.refused, fatal.promise, lifetime.ended, ...notices]);
  ending.abort();
  await Promise.all([announced, drain[Symbol.asyncDispose]()]);
  const parts = { joined, folder, host, logger };
  if (end instanceof Error) {
    // A pool removes a machine by ending the credential of its idle worker.
    const isOfPool = config.poolToken?.startsWith(MACHINE_TOKEN_PREFIX) === true;
    const isRemoved =
      isOfPool && end instanceof Rejection && end.code === 'unauthenticated' && assignments.count() === 0;
    await endAfterError(parts, end);
    if (isRemoved) return 'removed';
    throw end;
  }
  logger.info({ reason: end }, 'the worker is ending');
  if (end === 'signal' && config.onSignal === 'keepJobs' && (await canKeepJobs(parts))) return end;
  const isInterrupted = end === 'signal' && assignments.count() > 0;
  await endAsPlanned(parts);
  return isInterrupted ? 'interrupted' : end;
}

async function openJobs(
  parts: Pick<RunningWorker, 'joined' | 'logger'> & { shutdown: AsyncDisposableStack; onFatal: (error: Error) => void },
  config: WorkerConfig,
  api: JobApi,
): Promise<RunnerHost> {
  const { joined, logger, shutdown, onFatal } = parts;
  const { session, assignments, leaseMs, credential } = joined;
  const { dataDir, urls, ca } = config;
  const disk = workerDisk(config, await usableBytes(dataDir));
  const warnings = new NodeWarnings(logger);
  await removeTemporaryImages(imagesFolder(dataDir)).catch((err: unknown) =>
    logger.warn({ err }, 'temporary files of images could not be removed, and may contain credentials for registries'),
  );
  if (hasRootJobs({ mode: 'up', runner: config.runner }))
    logger.warn("jobs run as root and can read this worker's credential; choose a user for them with --job-user");
  const waits = new InputWaits();
  const files = openRemoteFiles(
    { logger, onFatal },
    { dataDir, urls, ca, token: credential.token, cacheBytes: disk.cacheBytes, spaceBytes: disk.inputsBytes },
    shutdown,
  );
  let host: RunnerHost | null = null;
  const execHere = new ExecHere({ logger, supervisor: () => host?.supervisor ?? null }, { mode: config.exec });
  session.handlers.onStream(exec, (request, client) => relayExec(client, () => execHere.open(request)));
  session.handlers.onCall(attemptWait, (attempt) => ({ reason: waits.reasonOf(attempt) }));
  const sender = new LogSender({ link: session, assignments, reader: createLogReader(dataDir), logger });
  shutdown.adopt(sender, () => sender.stop()).start();
  const control = remoteControl(joined, files, sender, api);
  const { blobs, trees, findJob } = files;
  const awaitsProbes = config.runner.namedIsolations.length > 0;
  host = await openWorker(
    { control, blobs, trees, findJob, waits, logger, registry: new Registry(), warnings },
    {
      ...withinAllocation(config),
      ...setUpForJobs(config, logger),
      dataDir,
      disk,
      leaseMs,
      keyFiles: config.keyFiles,
      awaitsProbes,
      declaredIsolations: config.poolToken?.startsWith(MACHINE_TOKEN_PREFIX) ? config.runner.namedIsolations : [],
    },
    shutdown,
  );
  return host;
}

function remoteControl(
  { credential, assignments, reports, lease }: JoinedWorker,
  { caches, images, mirror, withSeal }: RemoteFiles,
  sender: LogSender,
  api: JobApi,
): Control {
  return {
    self: credential.id,
    assignments,
    reports: {
      register: (registration) => reports.register(registration),
      stop: (incarnation) => reports.stop(incarnation),
      started: (starts) => reports.started(starts),
      ended: (ends, ahead) =>
        sender.reportAfterLogs(ends, (delivered) => reports.ended(delivered.map(withSeal), ahead)),
      handBack: (jobs) => reports.handBack(jobs),
    },
    lease,
    secrets: {
      reveal: (secret) => assignments.secret(secret),
      apiEnvironment: (attempt) => ({ QUORATE_URL: api.url, QUORATE_TOKEN: assignments.token(attempt) }),
      routePaths: (job) => routePathsOf(api.layers, job),
      traceparent: ({ id }) => assignments.assigned(id)?.extras.traceparent,
    },
    caches,
    images,
    mirror,
    logs: { deliver: (event) => sender.deliver(event), ended: () => {} },
  };
}

function withinAllocation({ runner, env }: WorkerConfig): RunnerConfig {
  const slurm = slurmLimits(env);
  const own = readProcessLimits();
  return {
    ...runner,
    cpu: runner.cpu ?? Math.min(slurm.cpus, own.cpus, cpus().length),
    memoryBytes: runner.memoryBytes ?? memoryForJobs(Math.min(slurm.memoryBytes, own.memoryBytes, totalmem())),
  };
}

function setUpForJobs({ runner, env, poolToken }: WorkerConfig, logger: Logger): Partial<RunnerConfig> {
  const { passed, withheld } = jobVariables(env, poolToken);
  const names = Object.keys(passed);
  if (names.length + withheld.length > 0)
    logger.info({ passed: names, withheld }, 'the variables for jobs were chosen');
  const allocated = allocatedGpus(env, runner, poolToken?.startsWith(MACHINE_TOKEN_PREFIX) ? 'pool' : 'operator');
  const { gpu = runner.gpu } = allocated;
  if (gpu < runner.gpu) logger.warn({ gpu }, 'variables such as CUDA_VISIBLE_DEVICES name fewer GPUs than --gpu');
  return { ...allocated, variables: passed };
}

function aborted(signal: AbortSignal): Promise<'signal'> {
  return new Promise((resolve) => {
    if (signal.aborted) resolve('signal');
    signal.addEventListener('abort', () => resolve('signal'));
  });
}

function spotNotices({ spot }: WorkerConfig, logger: Logger, shutdown: AsyncDisposableStack): Promise<'spotNotice'>[] {
  if (spot === null) return [];
  const { signal } = shutdown.adopt(new AbortController(), (controller) => controller.abort());
  return [awaitSpotNotice(spot, { logger, signal }).then(() => 'spotNotice')];
}

async function canKeepJobs({ host, logger }: RunningWorker): Promise<boolean> {
  const reason = await whyJobsCannotStay(host);
  if (reason !== null) logger.info({ reason }, 'the jobs cannot outlive the worker');
  return reason === null;
}

async function endAsPlanned(parts: RunningWorker): Promise<void> {
  await parts.host.endJobs();
  await leave(parts);
}

/**
 * Leaves the cluster, and forgets the credential if that succeeds. Otherwise the credential is kept, and the next start
 * finds out whether it is still valid.
 */
async function leave({ joined, folder, logger }: RunningWorker): Promise<void> {
  const leaving = joined.reports.leave().then(() => 'left');
  const outcome = await withTimeout(leaving, LEAVE_MS).catch((error: unknown) => error);
  joined.session.close();
  if (outcome === 'left') return folder.forget();
  // No warning is needed if the worker was already removed: a pool ends the credential of an idle worker before its
  // engine sends the signal.
  if (joined.session.isRemoved || (outcome instanceof Rejection && outcome.code === 'unauthenticated')) return;
  const reason = outcome instanceof Error ? outcome.message : 'no answer in time';
  logger.warn({ reason }, 'the worker could not leave the cluster, which will declare it lost');
}

/** Ends the worker after an error. Jobs that cannot be reported must not go on, because they may soon run elsewhere. */
async function endAfterError(parts: RunningWorker, error: Error): Promise<void> {
  const { joined, host, folder } = parts;
  const isUnusable = error instanceof Rejection && (error.code === 'unauthenticated' || error.code === 'conflict');
  if (joined.session.current === null) await host.stop('killJobs');
  else await endAsPlanned(parts);
  if (isUnusable) await folder.forget();
}
