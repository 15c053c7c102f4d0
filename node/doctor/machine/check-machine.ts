import { mkdtemp, open, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { pino } from 'pino';
import { formatSize } from '../../../src/api/wording/format.ts';
import { TIMED_OUT, withTimeout } from '../../../src/async/with-timeout.ts';
import { errorMessage } from '../../../src/base/errors.ts';
import { type Isolation, ISOLATIONS } from '../../../src/jobs/isolation.ts';
import { showsAllChanges } from '../../platform/fs/change-times.ts';
import { runnerLayout, runnerRoot } from '../../platform/attempts/attempt-layout.ts';
import { isFreeBelow, NEARLY_FULL, type DiskRoom, roomNow } from '../../platform/fs/disk-room.ts';
import type { OfferedIsolations } from '../../runner/index.ts';
import {
  createRunnerSupervisor,
  IMAGES_MIN_FREE,
  imagesFolder,
  type RunnerConfig,
  tryImageEngine,
} from '../../worker/index.ts';
import { removeFolder } from '../../worker/images/own-user-namespace.ts';
import {
  type CheckName,
  withAlternatives,
  type Finding,
  moveDataRepair,
  okFinding,
  orSkipped,
  problemFinding,
  repair,
  skippedFinding,
  warningFinding,
  shellWord,
} from '../report/finding.ts';
import { type RepairContext, REPORT_BUG_REPAIR } from '../report/job-repairs.ts';
import { checkClock } from './clock.ts';
import {
  checkDataFolder,
  nearestExisting,
  otherUserFinding,
  otherUserOf,
  processUsing,
  unwritableFinding,
} from './data-folder.ts';
import { checkJobSettings, isolationFinding, limitsFinding, type RunningRunner } from './jobs.ts';

/** The settings that the checks of a machine need, which nodes and workers have in common. */
export interface CheckedMachine {
  readonly start: RepairContext['start'];
  readonly dataDir: string;
  /** The configuration of the runner, or the reason why jobs are not tried. */
  readonly runner: RunnerConfig | string;
  readonly keyFiles: readonly string[];
  /** The election timeout, or null for a worker, which has no Raft log. */
  readonly electionMs: number | null;
  readonly running: RunningRunner | null;
}

/** The checks that are skipped if the doctor cannot try to run jobs on this machine. */
export const JOB_CHECKS: readonly CheckName[] = ['sandbox', 'image', 'limits', 'jobs'];

/**
 * How long to wait for the trials: the test jobs with which a starting runner process finds out which isolations work.
 * This is longer than the runner process's own timeout for them.
 */
const TRIALS_MS = 200_000;
/** If the doctor is killed, its runner process ends after this time. */
const IDLE_EXIT_MS = 45_000;

const MEASURED_SYNCS = 21;
/** The time limit for all measured syncs together, so that fewer are measured on a slow disk. */
const SYNCS_MS = 2_000;
/** The time above which a sync causes a warning, because every write to the cluster waits for one. */
const SLOW_SYNC_MS = 25;

/**
 * Checks the clock, the disk, the data folder and the running of jobs. The trials use a temporary folder on the disk of
 * the data folder, and leave nothing behind.
 */
export async function checkMachine(machine: CheckedMachine, signal: AbortSignal): Promise<readonly Finding[]> {
  const folder = nearestExisting(machine.dataDir);
  return [
    ...(await orSkipped(['clock'], async () => [await checkClock()])),
    ...(await orSkipped(['space'], () => [spaceFinding(folder, roomNow(folder))])),
    ...(await checkInFolder(machine, signal)),
  ];
}

async function checkInFolder(machine: CheckedMachine, signal: AbortSignal): Promise<readonly Finding[]> {
  const { dataDir, start, electionMs } = machine;
  const only = (finding: Finding): readonly Finding[] => [
    finding,
    ...[...(electionMs === null ? [] : ['sync' as const]), ...JOB_CHECKS].map((check) =>
      skippedFinding(check, 'it needs the data folder'),
    ),
  ];
  const other = otherUserOf(dataDir);
  if (other !== null) return only(otherUserFinding(dataDir, other, start));
  let trial: string;
  try {
    trial = await mkdtemp(join(nearestExisting(dataDir), '.doctor-'));
  } catch (error) {
    return only(unwritableFinding(dataDir, error, start));
  }
  try {
    return [
      ...(await orSkipped(['data'], () => checkDataFolder(dataDir, start))),
      ...(electionMs === null
        ? []
        : await orSkipped(['sync'], async () => [syncFinding(await measureSync(trial), electionMs)])),
      ...(await checkJobs(machine, trial, signal)),
    ];
  } finally {
    await removeFolder(trial);
  }
}

async function checkJobs(machine: CheckedMachine, trial: string, signal: AbortSignal): Promise<readonly Finding[]> {
  const { runner, start, running } = machine;
  if (typeof runner === 'string') return JOB_CHECKS.map((check) => skippedFinding(check, runner));
  signal.throwIfAborted();
  const failedAtStart = processUsing(machine.dataDir) === null ? [] : await failedTrials(machine.dataDir);
  const trials = await tryRunner(trial, runner.isolations, signal).then(
    (tried) => {
      const facts = { runner, tried, running, failedAtStart, start, canKeepInputs: showsAllChanges(trial) };
      return [isolationFinding('sandbox', facts), isolationFinding('image', facts), limitsFinding(facts)];
    },
    (error: unknown) => {
      const others = JOB_CHECKS.slice(0, -1).map((check) => skippedFinding(check, 'it needs the runner process'));
      return [
        problemFinding('jobs', `the runner process does not work: ${String(error)}`, REPORT_BUG_REPAIR),
        ...others,
      ];
    },
  );
  return [...trials, ...(await orSkipped(['jobs'], () => checkJobSettings(runner, machine, trial)))];
}

/**
 * Starts a runner process in a folder of its own, where it makes the same trials as a node's runner process.
 * @returns the results; an isolation that is neither in `isolations` nor in `missing` was not decided in time
 * @throws Fault `runnerUnavailable`
 */
async function tryRunner(
  dataDir: string,
  allowed: readonly Isolation[],
  signal: AbortSignal,
): Promise<OfferedIsolations> {
  const offered = await offersOfRunner(dataDir, allowed, signal);
  if (!allowed.includes('image') || !offered.isolations.includes('image')) return offered;
  try {
    await tryImageEngine(imagesFolder(dataDir));
    return offered;
  } catch (error) {
    const isolations = offered.isolations.filter((isolation) => isolation !== 'image');
    return {
      ...offered,
      isolations,
      missing: { ...offered.missing, image: `images cannot be stored: ${errorMessage(error)}` },
    };
  }
}

/**
 * Returns the isolations whose trial failed in the last runner process of a data folder. It reads the log of that
 * process, because asking the cluster would need a token.
 */
async function failedTrials(dataDir: string): Promise<readonly Isolation[]> {
  // Without a readable log, no failures are known.
  const log = await readFile(runnerLayout(runnerRoot(dataDir)).logFile, 'utf8').catch(() => '');
  const last = log.slice(log.lastIndexOf('"msg":"jobs can be started"'));
  return ISOLATIONS.filter((isolation) => last.includes(`"isolation":"${isolation}","missing":`));
}

async function offersOfRunner(
  dataDir: string,
  allowed: readonly Isolation[],
  signal: AbortSignal,
): Promise<OfferedIsolations> {
  const logger = pino({ enabled: false });
  const supervisor = createRunnerSupervisor({ logger }, { dataDir, runner: { idleExitMs: IDLE_EXIT_MS } });
  const decided = Promise.withResolvers<OfferedIsolations | typeof TIMED_OUT>();
  const review = (offered: OfferedIsolations): void => {
    const isDecided = (one: Isolation): boolean => offered.isolations.includes(one) || one in offered.missing;
    if (allowed.every(isDecided)) decided.resolve(offered);
  };
  signal.addEventListener('abort', () => decided.resolve(TIMED_OUT));
  supervisor.onEvent((event) => event.kind === 'offers' && review(event));
  try {
    const first = await supervisor.connect();
    review(first);
    const last = await withTimeout(decided.promise, TRIALS_MS);
    return last === TIMED_OUT ? first : last;
  } finally {
    await supervisor.close('killJobs');
  }
}

export function spaceFinding(folder: string, room: DiskRoom): Finding {
  const free = `${formatSize(room.free)} of ${formatSize(room.total)} are free`;
  const remedy = repair(
    'find what fills the disk, and remove it; --blob-space limits the blobs',
    `du -xh --max-depth=2 "$(stat --format=%m ${shellWord(folder)})" | sort -h | tail`,
  );
  if (isFreeBelow(room, NEARLY_FULL)) return problemFinding('space', `${free}: jobs are ended, and none start`, remedy);
  if (isFreeBelow(room, IMAGES_MIN_FREE)) return warningFinding('space', `${free}: the disk is nearly full`, remedy);
  return okFinding('space', free);
}

/** Appends to a file and syncs it repeatedly, as the Raft log does. Returns the median time in milliseconds. */
async function measureSync(folder: string): Promise<number> {
  await using file = await open(join(folder, 'sync'), 'ax', 0o600);
  const times: number[] = [];
  const deadline = performance.now() + SYNCS_MS;
  do {
    await file.write(Buffer.alloc(4096, times.length + 1));
    const start = performance.now();
    await file.datasync();
    times.push(performance.now() - start);
  } while (times.length < MEASURED_SYNCS && performance.now() < deadline);
  return times.toSorted((a, b) => a - b)[times.length >> 1] ?? 0;
}

/**
 * Judges the time of a sync.
 * @param electionMs the election timeout; a leader whose sync takes longer steps down
 */
export function syncFinding(ms: number, electionMs: number): Finding {
  const took = `a sync takes ${ms.toFixed(1)} ms`;
  if (ms > electionMs / 2) {
    return problemFinding(
      'sync',
      `${took}, and a leader steps down when one takes ${electionMs} ms`,
      withAlternatives(
        moveDataRepair('a faster disk', 'quorate up'),
        repair('use a longer election timeout on all nodes', `quorate up … --election ${Math.ceil(ms / 100)}s`),
      ),
    );
  }
  if (ms <= SLOW_SYNC_MS) return okFinding('sync', took);
  return warningFinding(
    'sync',
    `${took}, and every submission waits for one`,
    moveDataRepair('an SSD that is not busy', 'quorate up'),
  );
}
