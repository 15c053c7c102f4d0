import { randomUUID } from 'node:crypto';
import { realpathSync, rmSync } from 'node:fs';
import { flushCompileCache } from 'node:module';
import { dirname } from 'node:path';
import { parseArgs } from 'node:util';
import { type Logger, pino } from 'pino';
import { sleep } from '../../src/async/sleep.ts';
import { withTimeout } from '../../src/async/with-timeout.ts';
import { assert, Fault } from '../../src/base/errors.ts';
import type { Incarnation } from '../../src/base/ids.ts';
import { resetUmask } from '../platform/fs/umask.ts';
import { runnerLayout, type RunnerLayout } from '../platform/attempts/attempt-layout.ts';
import { every } from '../platform/every.ts';
import { logOutput } from '../platform/log-output.ts';
import { returnMemoryWhenIdle } from '../platform/threads/idle-memory.ts';
import { STOPPED_RUNNER } from './attempts/job-process.ts';
import { recover } from './attempts/recover.ts';
import { createTryEnclosure } from './attempts/try-enclosure.ts';
import { openJobGroups } from './cgroups/open-job-groups.ts';
import { enterOwnScope, SCOPE_STOP_SIGNAL } from './cgroups/own-scope.ts';
import { findSharedMemory, hasOwnCpuGroup } from './cgroups/process-limits.ts';
import { bootClockMs, createLease } from './connection/lease.ts';
import { startRunnerServer, type RunnerServer } from './connection/runner-server.ts';
import { chooseSocketPath, removeDeadSockets, removeSocket } from './connection/socket-path.ts';
import { chooseOpenTerminal } from './exec/open-terminal.ts';
import { AttemptStore, type AttemptStoreDependencies } from './folders/attempt-store.ts';
import { OutcomeSlots } from './folders/outcome-slots.ts';
import { createRemover } from './folders/remover.ts';
import { createRetention } from './folders/retention.ts';
import { acquireRunnerFile, ownerOfRunnerFile, type RunnerFile } from './folders/runner-file.ts';
import { openSilentList } from './folders/silent-list.ts';
import { createSpareFolders } from './folders/spare-folders.ts';
import { diskUsageAsRoot, openContainerRoot, removeAsRoot } from './isolation/container/container-root.ts';
import { detectEnclosures } from './isolation/detect.ts';
import { chooseLauncher, demoteProcesses } from './launch/choose-launcher.ts';
import type { ProcessLauncher } from './launch/launcher.ts';
import { identifyProcess } from './processes/process-identity.ts';
import { searchProcesses } from './processes/process-search.ts';
import { ALREADY_RUNNING_EXIT_CODE, parseRunnerOptions, type RunnerOptions } from './runner-options.ts';
import { Runner } from './runner.ts';
import { closeInheritedDescriptors } from './system/descriptors.ts';
import { chooseMakeInputPipe, chooseMakePipe } from './system/make-pipe.ts';

/** The entry point of the runner process: `main.ts --dir <dataDir>/runner --options JSON`. */

const TICK_MS = { busy: 250, idle: 2_000 };
/** Time after KILL for the system to end the processes and for the runner to store their outcomes. */
const KILL_MARGIN_MS = 2_000;
/** The node that has started this process gets at least this long to connect. */
const FIRST_NODE_MS = 60_000;

type EndOfProcess = 'shutdown' | 'terminated' | 'idle' | 'folderTaken';

async function main(): Promise<void> {
  const { values } = parseArgs({ options: { dir: { type: 'string' }, options: { type: 'string' } } });
  assert(values.dir !== undefined, 'the runner is started with --dir');
  const options = parseRunnerOptions(values.options ?? '{}');
  const inherited = closeInheritedDescriptors();
  resetUmask();
  const layout = runnerLayout(realpathSync(values.dir));
  const logger = pino({ level: options.logLevel, base: { pid: process.pid } }, logOutput());
  const own = lockFolder(layout, options.incarnation ?? (randomUUID() as string as Incarnation));

  const { runner, server, close } = await startRunner(logger, layout, own, options);
  logger.info({ incarnation: own.incarnation, inherited }, 'the runner process has started');
  flushCompileCache();
  returnMemoryWhenIdle();
  void removeDeadSockets().catch((err: unknown) =>
    logger.warn({ err }, 'sockets of dead runner processes could not be removed'),
  );
  const why = await runUntilEnd(runner, server, () => ownerOfRunnerFile(layout.lockFile, own) === 'other', options);
  logger.info({ why, live: runner.live }, 'the runner process is exiting');
  if (why === 'terminated') runner.reportTermination();
  await stopJobs(runner, why, options.graceMs);
  await close();
  removeSocket(own.socket);
  if (ownerOfRunnerFile(layout.lockFile, own) === 'self') rmSync(layout.lockFile, { force: true });
  process.exit(0);
}

function lockFolder(layout: RunnerLayout, incarnation: Incarnation): RunnerFile {
  const identity = identifyProcess(process.pid);
  assert(identity !== null, 'this process is running');
  const socket = chooseSocketPath(layout.root, identity);
  const own = { ...identity, incarnation, socket };
  try {
    const before = acquireRunnerFile(layout.lockFile, own);
    if (before !== null) removeSocket(before.socket);
    rmSync(socket, { force: true });
    return own;
  } catch (error) {
    if (!(error instanceof Fault)) throw error;
    // A socket inside the folder belongs to the runner process that is alive, so only a private one is removed.
    if (dirname(socket) !== layout.root) removeSocket(socket);
    process.stderr.write(`${error.message}\n`);
    process.exit(ALREADY_RUNNING_EXIT_CODE);
  }
}

async function startRunner(
  logger: Logger,
  layout: RunnerLayout,
  own: RunnerFile,
  options: RunnerOptions,
): Promise<{ readonly runner: Runner; readonly server: RunnerServer; readonly close: () => Promise<void> }> {
  if (options.processes === 'groups') {
    await enterOwnScope().catch((err: unknown) => logger.info({ err }, 'systemd has not created a scope for jobs'));
  }
  const launcher = await chooseLauncher({ logger }, { prefer: options.launcher, orphans: 'adopt' });
  const makePipe = await chooseMakePipe();
  const makeInputPipe = await chooseMakeInputPipe();
  const openTerminal = await chooseOpenTerminal();
  const root = openContainerRoot(launcher).catch((error: unknown) => String(error));
  const remover = createRemover(
    { logger, removeForeign: async (folder) => removeAsRoot(await root, folder) },
    { folder: layout.removed },
  );
  const store = openStore({ logger, launcher, remover }, layout, options);
  const { groups, unenforced } =
    options.processes === 'groups'
      ? openJobGroups({ logger, launcher }, layout.root)
      : { groups: null, unenforced: null };
  const processes = groups ?? searchProcesses({ launcher });
  logger.info({ launcher: launcher.name, recovered: store.unconfirmed.length }, 'jobs can be started');
  const lease = createLease({ clockMs: bootClockMs });
  const tryEnclosure = createTryEnclosure({ logger, launcher, processes, makePipe, remover }, layout.root);
  const { enclosures, missing, complete } = detectEnclosures(
    { logger, launcher, remover, root, tryEnclosure },
    { folder: layout.attempts, dataDir: dirname(layout.root) },
  );
  const serving = Promise.withResolvers<void>();
  const runner = new Runner(
    {
      logger,
      launcher: groups === null ? await demoteJobs(logger, launcher) : launcher,
      enclosures,
      missing,
      unenforced,
      detection: Promise.all([complete, serving.promise]).then(() => {}),
      processes,
      makePipe,
      makeInputPipe,
      openTerminal,
      remover,
      store,
      lease,
      diskUsage: async (...what) => diskUsageAsRoot(await root, ...what),
      send: (message, reserve) => server.send(message, reserve),
    },
    {
      ...options,
      processes: groups === null ? 'search' : 'groups',
      folder: layout.attempts,
      deviceRecords: layout.deviceRecords,
      incarnation: own.incarnation,
    },
  );
  // Nothing is sent before the first message arrives, and that requires the server.
  const server = await startRunnerServer(
    {
      logger,
      onMessage: (message) => runner.receive(message),
      onExec: (request, client) => runner.openExec(request, client),
    },
    own,
  );
  serving.resolve();
  const close = async (): Promise<void> => {
    // We wait for the trials of isolations, because an unfinished one would leave its folder and control group behind.
    await withTimeout(complete, KILL_MARGIN_MS);
    await processes.close();
    await server.close();
  };
  return { runner, server, close };
}

/** Opens the store of attempts, and kills the jobs that an earlier runner process has left. */
function openStore(
  dependencies: Pick<AttemptStoreDependencies, 'logger' | 'launcher' | 'remover'>,
  layout: RunnerLayout,
  { kept }: RunnerOptions,
): AttemptStore {
  const folder = layout.attempts;
  const retention = createRetention(dependencies, { folder, limits: kept });
  const recovered = recover({ ...dependencies, retention }, { folder, silentList: layout.silentList });
  const spares = createSpareFolders(dependencies, { folder });
  const silentList = openSilentList(layout.silentList, { linesMax: kept.attempts });
  const slots = new OutcomeSlots(layout.outcomes);
  return new AttemptStore({ ...dependencies, retention, spares, silentList, slots }, { folder, recovered });
}

function demoteJobs(logger: Logger, launcher: ProcessLauncher): Promise<ProcessLauncher> {
  const priority = findSharedMemory() !== null && hasOwnCpuGroup() ? 'lowest' : 'same';
  return demoteProcesses(launcher, priority).catch((err: unknown) => {
    logger.info({ err }, 'the kernel cannot be told to prefer this process to jobs');
    return launcher;
  });
}

function runUntilEnd(
  runner: Runner,
  server: RunnerServer,
  isFolderTaken: () => boolean,
  { idleExitMs }: RunnerOptions,
): Promise<EndOfProcess> {
  return new Promise((resolve) => {
    let busyAt = performance.now();
    void runner.shutdownRequested().then(() => resolve('shutdown'));
    for (const signal of ['SIGTERM', SCOPE_STOP_SIGNAL]) process.on(signal, () => resolve('terminated'));
    process.on('SIGHUP', () => {});
    let pace: keyof typeof TICK_MS = 'busy';
    let ticks = every(TICK_MS[pace], tick);
    runner.onStart(() => setPace('busy'));

    function setPace(next: typeof pace): void {
      if (next === pace) return;
      pace = next;
      ticks.stop();
      ticks = every(TICK_MS[pace], tick);
    }

    function tick(): void {
      runner.tick();
      setPace(server.connected && runner.isIdle ? 'idle' : 'busy');
      const limitMs = server.wasConnected ? idleExitMs : Math.max(idleExitMs, FIRST_NODE_MS);
      if (server.connected || !runner.isIdle) busyAt = performance.now();
      else if (performance.now() - busyAt > limitMs) resolve('idle');
      if (isFolderTaken()) resolve('folderTaken');
    }
  });
}

async function stopJobs(runner: Runner, why: EndOfProcess, graceMs: number): Promise<void> {
  runner.stopAll(why === 'folderTaken' ? { outcome: 'lost', reason: 'its runner lost its folder' } : STOPPED_RUNNER);
  const deadline = performance.now() + graceMs + KILL_MARGIN_MS;
  while (runner.live > 0 && performance.now() < deadline) await sleep(10);
}

// The bundled program cannot use top-level await. The exit code applies if the event loop empties before `main` ends.
process.exitCode = 1;
void main();
