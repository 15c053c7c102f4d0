import { Counter, type Registry } from 'prom-client';
import { sleep as sleepInRealTime } from '../../../src/async/sleep.ts';
import type { ResultStore, ReuseContent } from '../../blobs/index.ts';
import type { Member } from '../member/member.ts';
import { explainNewKey } from './explain-miss.ts';
import { JobKeys, type JobKeysDependencies } from './job-keys.ts';
import { LastRuns } from './last-runs.ts';
import { LookUps } from './look-ups.ts';
import { ResultSearch, type ResultSearchDependencies } from './result-search.ts';

export interface OpenLookUpsDependencies extends Pick<JobKeysDependencies, 'sealer' | 'images' | 'mirror'> {
  readonly jobs: JobKeysDependencies['jobs'] & ResultSearchDependencies['jobs'];
  readonly content: Omit<ReuseContent, 'select'>;
  readonly store: ResultStore;
  /** Replaces real timers in simulations. */
  readonly sleep?: (ms: number) => Promise<void>;
}

/** Builds the leader's task that looks for the results of jobs which ask for reuse. */
export function openLookUps(
  { replica, clock, now, logger, registry }: Pick<Member, 'replica' | 'clock' | 'now' | 'logger' | 'registry'>,
  { sleep = sleepInRealTime, ...parts }: OpenLookUpsDependencies,
): LookUps {
  const outcomes = createReuseCounter(registry);
  const runs = new LastRuns(parts);
  return new LookUps({
    replica,
    keys: new JobKeys({ ...parts, replica }),
    search: new ResultSearch({ ...parts, replica, runs, startedAt: now(), now: () => clock.now(), sleep }),
    runs,
    explainNewKey: (run) => explainNewKey({ ...parts, runs }, run),
    count: (outcome) => outcomes.inc({ outcome }),
    sleep,
    logger,
  });
}

export function createReuseCounter(registry: Registry): Counter<'outcome'> {
  const outcomes = new Counter({
    name: 'quorate_job_reuse_total',
    help: 'Look-ups of jobs that ask for reuse, by their outcome `hit` or `miss`. Only the leader counts them.',
    labelNames: ['outcome'],
    registers: [registry],
  });
  for (const outcome of ['hit', 'miss']) outcomes.inc({ outcome }, 0);
  return outcomes;
}
