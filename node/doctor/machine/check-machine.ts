import { mkdtemp } from 'node:fs/promises';
import { join } from 'node:path';
import { roomNow } from '../../platform/fs/disk-room.ts';
import { removeFolder } from '../../worker/images/own-user-namespace.ts';
import type { RunnerConfig } from '../../worker/machine/machine.ts';
import { type CheckName, type Finding, orSkipped, problem, skipped } from '../report/finding.ts';
import { type RepairContext, REPORT } from '../report/job-repairs.ts';
import { checkClock } from './clock.ts';
import {
  checkDataFolder,
  nearestExisting,
  otherUserFinding,
  otherUserOf,
  processUsing,
  unwritableFinding,
} from './data-folder.ts';
import { measureSync, spaceFinding, syncFinding } from './disk.ts';
import { checkJobSettings, isolationFinding, limitsFinding, type RunningRunner } from './jobs.ts';
import { failedTrials, tryRunner } from './try-runner.ts';

/** What nodes and workers have in common. */
export interface Machine {
  readonly start: RepairContext['start'];
  readonly dataDir: string;
  /** A string says why jobs are not tried. */
  readonly runner: RunnerConfig | string;
  readonly keyFiles: readonly string[];
  /** Null for a worker, which has no log. */
  readonly electionMs: number | null;
  readonly running: RunningRunner | null;
}

export const JOB_CHECKS: readonly CheckName[] = ['sandbox', 'image', 'limits', 'jobs'];

/** Makes its trials in a temporary folder on the disk of the data folder, and leaves nothing behind. */
export async function checkMachine(machine: Machine, signal: AbortSignal): Promise<readonly Finding[]> {
  const folder = nearestExisting(machine.dataDir);
  return [
    ...(await orSkipped(['clock'], async () => [await checkClock()])),
    ...(await orSkipped(['space'], () => [spaceFinding(folder, roomNow(folder))])),
    ...(await checkInFolder(machine, signal)),
  ];
}

async function checkInFolder(machine: Machine, signal: AbortSignal): Promise<readonly Finding[]> {
  const { dataDir, start, electionMs } = machine;
  const only = (finding: Finding): readonly Finding[] => [
    finding,
    ...[...(electionMs === null ? [] : ['sync' as const]), ...JOB_CHECKS].map((check) =>
      skipped(check, 'it needs the data folder'),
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

async function checkJobs(machine: Machine, trial: string, signal: AbortSignal): Promise<readonly Finding[]> {
  const { runner, start, running } = machine;
  if (typeof runner === 'string') return JOB_CHECKS.map((check) => skipped(check, runner));
  signal.throwIfAborted();
  const failedAtStart = processUsing(machine.dataDir) === null ? [] : await failedTrials(machine.dataDir);
  const trials = await tryRunner(trial, runner.isolations, signal).then(
    (tried) => {
      const facts = { runner, tried, running, failedAtStart, start };
      return [isolationFinding('sandbox', facts), isolationFinding('image', facts), limitsFinding(facts)];
    },
    (error: unknown) => {
      const others = JOB_CHECKS.slice(0, -1).map((check) => skipped(check, 'it needs the runner process'));
      return [problem('jobs', `the runner process does not work: ${String(error)}`, REPORT), ...others];
    },
  );
  return [...trials, ...(await orSkipped(['jobs'], () => checkJobSettings(runner, machine, trial)))];
}
