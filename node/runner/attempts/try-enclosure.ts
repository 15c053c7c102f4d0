import { mkdirSync, readFileSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { withTimeout, TIMED_OUT } from '../../../src/async/with-timeout.ts';
import type { JobId } from '../../../src/base/ids.ts';
import { attemptLayout, type AttemptLayout, OWN_FOLDER_MODE } from '../../platform/attempts/attempt-layout.ts';
import { HeldDevices } from '../adb/held-devices.ts';
import { completeFolder } from '../folders/attempt-folder.ts';
import type { Remover } from '../folders/remover.ts';
import type { TryEnclosure } from '../launch/enclosure.ts';
import type { Assignment } from '../protocol/ports.ts';
import { type AttemptResult, startAttempt, type StartDependencies } from './start-attempt.ts';

/** The time limit of a trial, which is long enough for a machine that is starting and has much else to do. */
const TRIAL_MS = 90_000;
const JOB = '00000000-0000-7000-8000-000000000000' as JobId;
/** A trial has no devices. */
const START = { path: null, graceMs: 0, openOutputMs: 1_000, deviceRecords: '' };

export interface TrialDependencies extends Omit<StartDependencies, 'enclosures' | 'heldDevices'> {
  readonly remover: Pick<Remover, 'remove'>;
}

/**
 * Creates the function that tries an isolation with the code that starts jobs. A trial has the folders, the control
 * group and the pipes of an attempt.
 * @param root the folder of the runner process
 */
export function createTryEnclosure(dependencies: TrialDependencies, root: string): TryEnclosure {
  // `rm` is tried first, because the remover would start a thread that most runner processes do not need yet.
  const remove = (folder: string) =>
    rm(folder, { recursive: true, force: true }).catch(() => void dependencies.remover.remove(folder));
  let trials = 0;
  return async (name, enclose, describe) => {
    // Each trial gets its own attempt number, because trials run concurrently and mounts are named after the attempt.
    trials += 1;
    const key = { job: JOB, attempt: trials };
    const folder = `${root}/trial-${name}`;
    const layout = attemptLayout(folder, key);
    await remove(folder);
    try {
      mkdirSync(layout.root, { recursive: true, mode: OWN_FOLDER_MODE });
      completeFolder(layout, 'bare', 'wanted');
      const assignment = { ...key, timeoutMs: null, idleTimeoutMs: null, ...describe(folder) };
      const problem = await run(
        { ...dependencies, enclosures: new Map([[assignment.isolation, enclose]]) },
        assignment,
        layout,
      );
      if (problem !== null) return { kind: 'failed', problem };
      return { kind: 'succeeded', output: readFileSync(layout.stdout, 'utf8') };
    } finally {
      await remove(folder);
    }
  };
}

async function run(
  dependencies: Omit<StartDependencies, 'heldDevices'>,
  job: Assignment,
  layout: AttemptLayout,
): Promise<string | null> {
  const { promise, resolve } = Promise.withResolvers<AttemptResult>();
  const started = startAttempt({ ...dependencies, heldDevices: new HeldDevices() }, START, job, layout, {
    exited() {},
    ended: resolve,
  });
  if (started.kind === 'refused') return started.end.reason ?? 'it was refused';
  // The timer also keeps this process alive, which a child does not.
  const result = await withTimeout(promise, TRIAL_MS);
  if (result !== TIMED_OUT) return problemOf(result, layout);
  started.process.end({ outcome: 'timedOut', reason: null }, 0);
  return `it did not end within ${TRIAL_MS / 1000} s`;
}

function problemOf({ process, failure }: AttemptResult, { stderr }: AttemptLayout): string | null {
  if (process.kind !== 'exited') return `it could not be started: ${process.code}`;
  const { exitCode, signal } = process.exit;
  if (exitCode === 0) return null;
  const reason = typeof failure === 'string' ? failure : failure?.reason;
  return reason ?? (readFileSync(stderr, 'utf8').trim() || `it ended with ${signal ?? `exit code ${exitCode}`}`);
}
