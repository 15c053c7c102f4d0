import { describe, expect, it } from 'vitest';
import { planPipeline } from '../../../../../layers/gitlab/pipelines/plan/plan-pipeline.ts';
import type { PipelinePlan } from '../../../../../layers/gitlab/pipelines/plan/plan.ts';
import { outcomesOf, planForLevel, type Status } from '../../../../../layers/gitlab/pipelines/run/status.ts';
import { FEATURES } from '../../../../../src/base/features.ts';
import { job, requestOf } from '../plan/planning.ts';

const CONFIG = {
  gate: job({ when: 'manual', allow_failure: false }),
  extra: job({ when: 'manual' }),
  publish: job({ needs: ['gate', 'extra'] }),
  tidy: job({ needs: ['gate', 'extra'], when: 'always' }),
};

async function newPlan(): Promise<PipelinePlan> {
  return (await planPipeline(requestOf(CONFIG))).plan!;
}

function statusesOf(plan: PipelinePlan, played: readonly string[] = []): Record<string, Status> {
  const outcomes = outcomesOf(
    plan,
    () => null,
    ({ name }) => played.includes(name),
  );
  return Object.fromEntries(outcomes.entries().map(([name, { status }]) => [name, status]));
}

describe('a job that needs an optional manual job', () => {
  it('does not wait for its other needs', async () => {
    expect(statusesOf(await newPlan())).toMatchObject({ publish: 'skipped', tidy: 'ready' });
  });

  it('waits for them once that job is played', async () => {
    expect(statusesOf(await newPlan(), ['extra'])).toMatchObject({ publish: 'blocked', tidy: 'blocked' });
  });

  it.each([
    [FEATURES.earlySkips - 1, 'blocked'],
    [FEATURES.earlySkips, 'ready'],
  ])('with `when: always` in a cluster of level %i is %s', async (level, tidy) => {
    expect(statusesOf(planForLevel(await newPlan(), level))).toMatchObject({ tidy });
  });

  it('waits for them in the plan of an earlier version, so that an upgrade starts no job', async () => {
    const { skipsEarly: _, ...earlier } = await newPlan();
    expect(statusesOf(earlier)).toMatchObject({ publish: 'blocked', tidy: 'blocked' });
  });
});
