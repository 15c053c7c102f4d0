import type { EndedAttempt } from '../../src/jobs/job.ts';
import type { KeyFacts, ResultKey } from '../../src/jobs/reuse.ts';
import { ending, I1, R1, START } from './builders.ts';

export const NO_FACTS: KeyFacts = { outputs: [], images: [], secrets: {}, memoryRule: 'enforce', version: null };

export function resultKey(some: Partial<ResultKey> = {}): ResultKey {
  return { hash: 'a'.repeat(64), facts: NO_FACTS, readAt: 0, secretsVersion: 0, ...some };
}

/** The attempt of an earlier job that has succeeded. */
export function sourceAttempt(): EndedAttempt {
  const times = { assignedAt: START - 9000, startedAt: START - 8000, endedAt: START - 1000 };
  const outputs = { rootDigest: `sha256:${'b'.repeat(64)}`, entries: 1, bytes: 1 };
  return { state: 'ended', attempt: 2, runner: R1, incarnation: I1, ...times, ...ending({ outputs }) };
}
