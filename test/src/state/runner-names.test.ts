import { describe, expect, it } from 'vitest';
import { toJobView } from '../../../src/api/views/job-view.ts';
import { FEATURES } from '../../../src/base/features.ts';
import { assign, ended, ending, I1, jobId, R1, register, submit, TestReplica } from '../builders.ts';

const LEVEL = FEATURES.runnerNamesInAttempts;
const NAMES = { runnerName: 'spot-7', pool: 'spot' };

/** Runs job 1 from the queue, and job 2 where its submission has placed it. Returns their attempts. */
function attemptsAt(level: number) {
  const replica = TestReplica.founded();
  replica.system({ kind: 'raiseLevel', level });
  replica.system(register(R1, I1, undefined, { host: 'spot-7', pool: 'spot' }));
  const spec = { retry: { max: 1 } };
  replica.local(submit(2, { spec, placement: { runner: R1, incarnation: I1 } }), submit(1, { spec }));
  replica.system(assign(1, 1));
  replica.system(ended(1, 1, { ...ending(), outcome: 'failed', exitCode: 1 }));
  return [...replica.state.jobs.values()].flatMap((job) =>
    toJobView(job).attempts.map((one) => ({ ...one, job: job.id })),
  );
}

describe('the names of a runner and its pool', () => {
  it('are stored in running and ended attempts', () => {
    expect(attemptsAt(LEVEL)).toMatchObject([
      { ...NAMES, job: jobId(2), state: 'assigned' },
      { ...NAMES, job: jobId(1), state: 'failed' },
    ]);
  });

  it('are not stored while older members must compute the same records', () => {
    expect(attemptsAt(LEVEL - 1).map(({ runnerName, pool }) => runnerName ?? pool)).toEqual([undefined, undefined]);
  });
});
