import { readFile } from 'node:fs/promises';
import { pino } from 'pino';
import { TIMED_OUT, withTimeout } from '../../../src/async/with-timeout.ts';
import { type Isolation, ISOLATIONS } from '../../../src/jobs/isolation.ts';
import { runnerLayout, runnerRoot } from '../../platform/attempts/attempt-layout.ts';
import type { OfferedIsolations } from '../../runner/protocol/ports.ts';
import { messageOf } from '../../worker/files/file-failures.ts';
import { imagesFolder } from '../../worker/images/image-engine.ts';
import { tryImageEngine } from '../../worker/images/open-image-engine.ts';
import { createRunnerSupervisor } from '../../worker/supervisor/supervisor.ts';

/** Longer than the runner process waits for its trials. */
const TRIALS_MS = 200_000;
/** If the doctor is killed, its runner process ends after this time. */
const IDLE_EXIT_MS = 45_000;

/**
 * Starts a runner process in a folder of its own, which makes the same trials as that of a node.
 * @returns an isolation in neither field was not decided in time
 * @throws Fault `runnerUnavailable`
 */
export async function tryRunner(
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
      missing: { ...offered.missing, image: `images cannot be stored: ${messageOf(error)}` },
    };
  }
}

/** The isolations whose trial has failed in the last runner process of a data folder. Unlike its cluster, this needs no token. */
export async function failedTrials(dataDir: string): Promise<readonly Isolation[]> {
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
