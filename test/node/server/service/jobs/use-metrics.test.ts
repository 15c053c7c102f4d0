import { Registry } from 'prom-client';
import { expect, it, onTestFinished, vi } from 'vitest';
import { JobMetrics } from '../../../../../node/server/service/jobs/job-metrics.ts';
import { NAMED_SERIES, OTHERS_LABEL } from '../../../../../node/server/service/jobs/use-metrics.ts';
import type { Command } from '../../../../../src/state/proposal.ts';
import { assign, assignSuccessor, ended, START, started, submit, TestReplica } from '../../../../src/builders.ts';

function watch() {
  const replica = TestReplica.withRunner();
  const registry = new Registry();
  const metrics = new JobMetrics(registry, () => replica.state);
  const apply = (...commands: Command[]): void => {
    replica.system(...commands);
    metrics.changed(replica.last.events);
  };
  const lines = async (): Promise<string[]> => (await registry.metrics()).split('\n');
  return { replica, apply, lines };
}

const inProject = (n: number, project: string, cpu = 1) => submit(n, { spec: { project, resources: { cpu } } });

it('reports what each project uses itself, and how long its next job has waited', async () => {
  vi.useFakeTimers({ toFake: ['Date'], now: START + 90_000 });
  onTestFinished(() => void vi.useRealTimers());
  const { replica, apply, lines } = watch();
  replica.local(inProject(1, 'shop', 0.5), inProject(2, 'shop/web', 2), inProject(3, 'shop/web'));
  apply(assign(1, 1), assign(2, 1));
  expect(await lines()).toEqual(
    expect.arrayContaining([
      'quorate_project_used_cpus{project="shop"} 0.5',
      'quorate_project_used_cpus{project="shop/web"} 2',
      'quorate_project_jobs{project="shop/web",state="queued"} 1',
      'quorate_project_jobs{project="shop/web",state="running"} 1',
      'quorate_project_queued_seconds{project="shop/web"} 90',
      'quorate_capacity_cpus{pool=""} 4',
    ]),
  );
});

it('counts each wait once, and that of a successor until it has room', async () => {
  const { replica, apply, lines } = watch();
  replica.local(inProject(1, 'first'), inProject(2, 'second'));
  replica.pass(2000);
  apply(assign(1, 1));
  apply(started(1, 1), assignSuccessor(2, 1));
  replica.pass(5000);
  apply(ended(1, 1));
  apply(started(2, 1));
  expect((await lines()).filter((line) => /^quorate_project_wait_seconds_(sum|count)/.test(line))).toEqual([
    'quorate_project_wait_seconds_sum{project="first"} 2',
    'quorate_project_wait_seconds_count{project="first"} 1',
    'quorate_project_wait_seconds_sum{project="second"} 7',
    'quorate_project_wait_seconds_count{project="second"} 1',
  ]);
});

it('adds up the projects beyond a limit', async () => {
  const { replica, lines } = watch();
  replica.local(...Array.from({ length: NAMED_SERIES + 3 }, (_, n) => inProject(n + 1, `project-${n}`)));
  const queued = (await lines()).filter((line) => /^quorate_project_jobs.*"queued"/.test(line));
  expect(queued).toHaveLength(NAMED_SERIES + 1);
  expect(queued).toContain(`quorate_project_jobs{project="${OTHERS_LABEL}",state="queued"} 3`);
});
