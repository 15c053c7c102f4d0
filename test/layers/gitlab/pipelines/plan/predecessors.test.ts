import { expect, it } from 'vitest';
import { planPipeline } from '../../../../../layers/gitlab/pipelines/plan/plan-pipeline.ts';
import type { PipelinePlan, PlannedJob } from '../../../../../layers/gitlab/pipelines/plan/plan.ts';
import { detachJobs, predecessorsOf } from '../../../../../layers/gitlab/pipelines/plan/predecessors.ts';
import { job, requestOf } from './planning.ts';

const CONFIG = {
  build: job({ stage: 'build' }),
  lint: job({ needs: [] }),
  unit: job(),
  ship: job({ stage: 'deploy', needs: ['unit'] }),
  notify: job({ stage: '.post', when: 'on_failure' }),
};

async function planOf(config: object): Promise<PipelinePlan> {
  return (await planPipeline(requestOf(config))).plan!;
}

function jobsNamed(plan: PipelinePlan, ...names: string[]): ReadonlySet<PlannedJob> {
  return new Set(plan.jobs.filter(({ name }) => names.includes(name)));
}

it.each([
  ['lint', []],
  ['ship', ['build', 'unit']],
  ['notify', ['build', 'lint', 'unit', 'ship']],
])('finds what %s waits for through needs and stages', async (name, expected) => {
  const plan = await planOf(CONFIG);
  expect(predecessorsOf(plan, jobsNamed(plan, name))).toEqual(jobsNamed(plan, ...expected));
});

it('keeps the order of jobs that were linked only through one that is left out', async () => {
  const plan = await planOf(CONFIG);
  expect(detachJobs(plan, jobsNamed(plan, 'build', 'lint', 'ship', 'notify'))).toMatchObject([
    { name: 'build', needs: null },
    { name: 'lint', needs: [] },
    { name: 'ship', needs: ['build'], dependencies: [] },
    { name: 'notify', needs: null, when: 'on_failure' },
  ]);
});

it('reads each of thousands of jobs only a few times', async () => {
  const small = await planOf(CONFIG);
  let reads = 0;
  const copiesOf = (original: PlannedJob): PlannedJob[] =>
    Array.from({ length: 1000 }, (_, at) => {
      const needs = original.needs?.map((name) => `${name} 0`) ?? null;
      return new Proxy(
        { ...original, name: `${original.name} ${at}`, needs },
        {
          get(target, key) {
            reads += 1;
            return Reflect.get(target, key);
          },
        },
      );
    });
  const jobs = small.jobs.flatMap(copiesOf);
  expect(detachJobs({ ...small, jobs }, new Set(jobs))).toHaveLength(jobs.length);
  expect(reads / jobs.length).toBeLessThan(100);
});
