import { describe, expect, it } from 'vitest';
import { dueJobs } from '../../../../../layers/gitlab/pipelines/run/advance.ts';
import { decidePlay, decideRetry, playableJobs } from '../../../../../layers/gitlab/pipelines/run/decisions.ts';
import { planPipeline } from '../../../../../layers/gitlab/pipelines/plan/plan-pipeline.ts';
import {
  allJobs,
  type Decisions,
  fullName,
  hashJobPath,
  NO_DECISIONS,
  computePipelineState,
  type SubmittedPipelineJob,
} from '../../../../../layers/gitlab/pipelines/run/pipeline-state.ts';
import type { PipelineRecord } from '../../../../../layers/gitlab/pipelines/run/record.ts';
import type { GroupView, JobView } from '../../../../../src/api/views/views.ts';
import { FEATURES } from '../../../../../src/base/features.ts';
import { variableList } from '../../../../support/variable-lists.ts';
import { job, requestOf } from '../plan/planning.ts';

async function recordOf(config: object): Promise<PipelineRecord> {
  const request = requestOf(config);
  return { plan: (await planPipeline(request)).plan!, variables: request.variables };
}

/** @param child the configuration that each trigger job has started */
async function runOf(config: object, child: object = { x: job(), y: job({ stage: 'deploy' }) }) {
  const [record, childRecord] = await Promise.all([recordOf(config), recordOf(child)]);
  const submitted = new Map<string, SubmittedPipelineJob>();
  const run = {
    group: { state: 'open', cancelledBy: null } as GroupView,
    level: FEATURES.resetManualJobs as number,
    decisions: NO_DECISIONS,
    state: (proposed?: Decisions) =>
      computePipelineState(record, {
        submitted,
        decisions: proposed ?? run.decisions,
        isStopped: !proposed && run.group.state !== 'open',
      }),
    end(ends: Record<string, JobView['state']>) {
      for (const [name, state] of Object.entries(ends)) {
        const { path, generation, planned } = allJobs(run.state()).find((one) => fullName(one) === name)!;
        const finalAt = state === 'running' ? null : 'then';
        const view = { state, finalAt, attempts: [{ startedAt: 'then' }] } as unknown as JobView;
        submitted.set(hashJobPath(path), { view, generation, child: planned.kind === 'trigger' ? childRecord : null });
      }
    },
    retry(...names: string[]) {
      const { decisions, jobs } = decideRetry(run, names.length === 0 ? null : names, run.level, 1);
      run.decisions = decisions;
      run.group = { ...run.group, state: 'open', cancelledBy: null };
      return jobs;
    },
    play(name: string, variables: Record<string, string> = {}) {
      run.decisions = decidePlay(run, playableJobs(run.state(), name), variableList(variables), 1).decisions;
    },
    due: (...played: string[]): string[] => dueJobs(run.state(), played).map((one) => fullName(one.job)),
    statuses: () => Object.fromEntries(allJobs(run.state()).map((one) => [fullName(one), one.status])),
  };
  return run;
}

const STAGES = { a: job({ stage: 'build' }), b: job({ stage: 'build' }), c: job() };
const trigger = (more = {}) => ({ t: { trigger: { include: 'child.yml', strategy: 'depend' }, ...more } });

describe('a retry', () => {
  it('makes the failed jobs due, and later stages wait for them', async () => {
    const run = await runOf(STAGES);
    run.end({ a: 'failed', b: 'succeeded' });
    expect(run.retry()).toEqual(['a']);
    expect(run.statuses()).toEqual({ a: 'ready', b: 'success', c: 'blocked' });
    run.end({ a: 'succeeded' });
    expect(run.statuses()['c']).toBe('ready');
    expect(() => run.retry()).toThrow('no failed or cancelled job');
  });

  it('by name has the time of the log, and not that of this machine', async () => {
    const run = await runOf(STAGES);
    run.end({ a: 'failed', b: 'succeeded' });
    const { decisions } = decideRetry(run, ['a'], run.level, 1234);
    expect(Object.values(decisions.played)).toMatchObject([{ byNameAt: 1234 }]);
  });

  it('continues a cancelled pipeline once its jobs have stopped', async () => {
    const run = await runOf(STAGES);
    run.end({ a: 'succeeded', b: 'running' });
    run.group = { ...run.group, state: 'closed', cancelledBy: 'token:ada' };
    expect(() => run.retry()).toThrow('still being cancelled');
    run.end({ b: 'cancelled' });
    run.group = { ...run.group, state: 'finished' };
    expect(run.retry()).toEqual(['b']);
    expect(run.statuses()).toEqual({ a: 'success', b: 'ready', c: 'blocked' });
  });

  it('refuses jobs that do not exist or have not ended', async () => {
    const run = await runOf(STAGES);
    run.end({ a: 'running' });
    expect(() => run.retry('z')).toThrow('has no job z');
    expect(() => run.retry('a')).toThrow('the status of a is running');
  });

  it('refuses a job that another failure would cancel again', async () => {
    const run = await runOf({ ...STAGES, workflow: { auto_cancel: { on_job_failure: 'all' } } });
    run.end({ a: 'failed', b: 'cancelled' });
    expect(() => run.retry('b')).toThrow('b would not run');
    expect(run.retry()).toEqual(['a', 'b']);
  });

  it('repeats the failed jobs of a child, or the whole child if its trigger job is named', async () => {
    const run = await runOf(trigger());
    run.end({ t: 'succeeded', 't > x': 'succeeded', 't > y': 'failed' });
    expect(run.retry()).toEqual(['t > y']);
    expect(run.statuses()).toEqual({ t: 'running', 't > x': 'success', 't > y': 'ready' });
    run.end({ 't > y': 'failed' });
    expect(run.retry('t', 't > y')).toEqual(['t']);
    expect(run.statuses()).toEqual({ t: 'ready' });
    run.end({ t: 'succeeded' });
    expect(run.statuses()).toEqual({ t: 'running', 't > x': 'ready', 't > y': 'blocked' });
  });

  it('runs no job of a child outside the resource group of its trigger job', async () => {
    const run = await runOf(trigger({ resource_group: 'production' }));
    run.end({ t: 'cancelled', 't > x': 'failed' });
    expect(() => run.retry('t > x')).toThrow('t has released its resource group');
    expect(run.retry()).toEqual(['t']);
  });
});

describe('a retry and a manual job', () => {
  const manual = job({ when: 'manual' });

  it('starts it at once if it is named, with its variables', async () => {
    const run = await runOf({ m: manual });
    run.play('m', { A: '1' });
    expect(() => run.play('m')).toThrow('the status of m is ready');
    run.end({ m: 'failed' });
    expect(run.retry('m')).toEqual(['m']);
    expect(run.state().jobs).toMatchObject([{ status: 'ready', generation: 1, playedWith: variableList({ A: '1' }) }]);
  });

  it.each(['failed', 'cancelled'] as const)('lets it wait again if it has %s and is not named', async (end) => {
    const run = await runOf({ flaky: job(), m: manual });
    run.play('m');
    run.end({ flaky: 'failed', m: end });
    expect(run.retry()).toEqual(['flaky']);
    expect(run.statuses()).toEqual({ flaky: 'ready', m: 'manual' });
    expect(() => run.retry('m')).toThrow('play it instead');
  });

  it('keeps the variables that its next play does not replace', async () => {
    const run = await runOf({ m: manual });
    run.play('m', { A: '1', B: '1' });
    run.end({ m: 'failed' });
    expect(run.retry()).toEqual([]);
    run.play('m', { B: '2' });
    expect(run.state().jobs).toMatchObject([{ status: 'ready', playedWith: variableList({ A: '1', B: '2' }) }]);
  });

  it('withdraws a play that was cancelled before the job was submitted', async () => {
    const run = await runOf({ m: manual });
    run.play('m');
    run.group = { ...run.group, state: 'finished' };
    run.retry();
    expect(run.statuses()).toEqual({ m: 'manual' });
  });

  it('applies --play only to a job that has not run yet', async () => {
    const run = await runOf({ first: manual, second: manual, other: job() });
    run.end({ first: 'failed', other: 'failed' });
    run.group = { ...run.group, state: 'finished' };
    run.retry();
    run.end({ other: 'failed' });
    run.retry('other');
    expect(run.due('first', 'second')).toEqual(['second', 'other']);
  });

  it('does not apply --play again in a new child pipeline', async () => {
    const run = await runOf(trigger({ resource_group: 'production' }), { m: manual, x: job() });
    run.end({ t: 'cancelled', 't > m': 'succeeded', 't > x': 'failed' });
    run.retry();
    run.end({ t: 'running' });
    expect(run.due('t > m')).toEqual(['t > x']);
  });

  it('lets it wait in a child pipeline, and forgets its variables with that child', async () => {
    const run = await runOf(trigger(), { m: manual, x: job() });
    run.end({ t: 'succeeded', 't > x': 'succeeded' });
    run.play('t > m', { A: '1' });
    run.end({ 't > m': 'failed' });
    run.retry();
    expect(run.statuses()['t > m']).toBe('manual');
    run.retry('t');
    run.end({ t: 'succeeded' });
    run.play('t > m');
    expect(run.state().jobs[0]?.child?.jobs[0]).toMatchObject({ status: 'ready', playedWith: [] });
  });

  it.each(['depend', undefined])('keeps the child of a trigger job with the strategy %s', async (strategy) => {
    const run = await runOf({ t: { trigger: { include: 'child.yml', strategy }, when: 'manual' } });
    run.play('t');
    run.end({ t: 'succeeded', 't > x': 'failed' });
    expect(() => run.retry()).toThrow('t > x belongs to a manual trigger job');
    expect(run.retry('t > x')).toEqual(['t > x']);
  });

  it('follows the decisions of earlier versions, which have played it again', async () => {
    const run = await runOf({ m: manual });
    run.end({ m: 'failed' });
    const key = hashJobPath(['m']);
    run.decisions = { retried: { [key]: 1 }, played: { [key]: { generation: 1, variables: [] } } };
    expect(run.due()).toEqual(['m']);
  });
});

describe('a retry below level 5, where the leader may not know resets', () => {
  async function earlierRunOf(config: object, child?: object) {
    const run = await runOf(config, child);
    run.level = FEATURES.resetManualJobs - 1;
    return run;
  }

  it('leaves a failed manual job until it is named, also one that was given with --play', async () => {
    const run = await earlierRunOf({ flaky: job(), deploy: job({ when: 'manual' }) });
    run.end({ flaky: 'failed', deploy: 'failed' });
    expect(run.retry()).toEqual(['flaky']);
    expect(run.decisions).not.toHaveProperty('reset');
    expect(run.due('deploy')).toEqual(['flaky']);
    run.end({ flaky: 'succeeded' });
    expect(() => run.retry()).toThrow('retrying deploy repeats a manual job');
    expect(run.retry('deploy')).toEqual(['deploy']);
  });

  it('gives no new child to a trigger job whose child has run a manual job', async () => {
    const run = await earlierRunOf(trigger({ resource_group: 'site' }), { x: job(), y: job({ when: 'manual' }) });
    run.end({ t: 'running' });
    run.end({ 't > x': 'failed', 't > y': 'succeeded' });
    expect(() => run.retry()).toThrow('retrying t repeats a manual job');
  });

  it('withdraws the play of a job that was cancelled before it was submitted', async () => {
    const run = await earlierRunOf({ deploy: job({ when: 'manual' }) });
    run.play('deploy');
    run.group = { ...run.group, state: 'finished', cancelledBy: 'someone' };
    run.retry();
    expect(run.decisions).toEqual(NO_DECISIONS);
    expect(run.due()).toEqual([]);
  });
});
