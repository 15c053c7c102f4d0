import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { Gitea } from '../../support/forges/gitea.ts';
import { needs } from '../../support/needs/needs.ts';
import { useCluster } from '../../support/nodes/use-cluster.ts';
import { waitUntil } from '../../support/wait-until.ts';
import { connectNew } from './connected.ts';

describe('the deployments of a connected repository', { ...needs('gitea', 'sandboxes'), timeout: 240_000 }, () => {
  const cluster = useCluster({ size: 1 });
  let gitea: Gitea;
  beforeAll(async () => {
    gitea = await Gitea.start();
    await cluster().untilOffered('sandbox');
  }, 120_000);
  afterAll(() => gitea.close());

  it('takes a played trigger job for a rollback only of the deployments before it', async () => {
    const release = { when: 'manual', allow_failure: false, trigger: { include: 'child.yml', strategy: 'depend' } };
    const gate = { script: 'true', rules: [{ exists: ['slow'], when: 'manual' }], allow_failure: false };
    const deploy = { stage: 'deploy', script: 'echo deployed', environment: 'production' };
    const repo = await connectNew(cluster(), gitea, 'played', { release });
    const releaseOf = async (commit: string) => {
      const { id } = await waitUntil('the manual job', async () => {
        const { items } = await repo.client.pipelines.list({ commit });
        return items.find(({ status }) => status === 'manual') ?? null;
      });
      await repo.quorate(['pipeline', 'play', 'release', id]);
      return id;
    };
    const older = await releaseOf(repo.push('release', { slow: '', 'child.yml': JSON.stringify({ gate, deploy }) }));
    repo.copy.git('rm', 'slow');
    await releaseOf(repo.push('release', { quick: '' }));
    expect((await repo.quorate(['pipeline', 'play', 'release > gate', older])).stdout).toContain(
      'has begun or waits to deploy',
    );
    expect((await repo.quorate(['pipeline', 'retry', 'release', older])).stderr).toContain('is outdated');
    expect((await repo.quorate(['pipeline', 'play', 'release > gate', older])).stdout).toContain('| deployed');
  });

  it("orders the jobs of a child by its trigger job's environment", async () => {
    const release = { environment: 'production', trigger: { include: 'child.yml', strategy: 'depend' } };
    const repo = await connectNew(cluster(), gitea, 'child', { release });
    const child = JSON.stringify({ apply: { script: 'test ! -e broken' } });
    const commit = repo.push('release', { broken: '', 'child.yml': child });
    expect(await repo.verdictOf(commit)).toBe('failure');
    repo.copy.git('rm', 'broken');
    expect(await repo.verdictOf(repo.push('release', { repaired: '' }))).toBe('success');
    const [older] = (await repo.client.pipelines.list({ commit })).items;
    expect((await repo.quorate(['pipeline', 'retry', older!.id])).stdout).toContain('retry the job by its name');
    expect((await repo.client.call('GET /v1/deployments', { query: { project: older!.project } })).items).toEqual([]);
  });

  it('lets a deployment wait for that of an older commit in its resource group', async () => {
    const deploy = { script: 'test ! -e slow || sleep 600', environment: 'production', resource_group: 'live' };
    const repo = await connectNew(cluster(), gitea, 'waits', { deploy });
    const deploymentOf = (commit: string, state: 'running' | 'waiting') =>
      waitUntil(`a ${state} deployment`, async () => {
        const [pipeline] = (await repo.client.pipelines.list({ commit })).items;
        return (pipeline && (await repo.client.jobs.list({ group: pipeline.id, state: [state] })).items[0]) ?? null;
      });
    const older = await deploymentOf(repo.push('release', { slow: '' }), 'running');
    repo.copy.git('rm', 'slow');
    const newer = repo.push('release', { quick: '' });
    await deploymentOf(newer, 'waiting');
    await repo.client.jobs.cancel(older.id);
    expect(await repo.verdictOf(newer)).toBe('success');
  });

  it('keeps the resource group of a trigger job that is superseded, and whose process is killed', async () => {
    const script = 'test ! -e slow || sleep 600';
    const trigger = { include: 'child.yml', strategy: 'depend' };
    const repo = await connectNew(cluster(), gitea, 'holds', {
      workflow: { auto_cancel: { on_new_commit: 'interruptible' } },
      check: { script, interruptible: true },
      deploy: { trigger, environment: 'production', resource_group: 'live', interruptible: true },
    });
    const jobOf = (commit: string, name: string, state: string, attempts?: number) =>
      waitUntil(
        `${name} to be ${state}`,
        async () => {
          const [pipeline] = (await repo.client.pipelines.list({ commit })).items;
          const job = pipeline && (await repo.client.jobs.list({ group: pipeline.id, name })).items[0];
          return job?.state === state && job.attempts.length === (attempts ?? job.attempts.length) ? job : null;
        },
        { timeoutMs: 120_000 },
      );
    const older = repo.push('release', { slow: '', 'child.yml': JSON.stringify({ step: { script } }) });
    const step = await jobOf(older, 'deploy > step', 'running');
    repo.copy.git('rm', 'slow');
    const newer = repo.push('release', { quick: '' });
    await jobOf(older, 'check', 'cancelled');
    await jobOf(newer, 'deploy', 'waiting');
    const holder = await jobOf(older, 'deploy', 'running');
    // The signal must reach only the processes of a sandbox.
    expect(holder.spec.isolation).toBe('sandbox');
    await repo.quorate(['exec', holder.id, '--', 'sh', '-c', 'kill -TERM -1']);
    await jobOf(older, 'deploy', 'running', 2);
    await jobOf(newer, 'deploy', 'waiting', 0);
    await repo.client.jobs.cancel(step.id);
    expect(await repo.verdictOf(newer)).toBe('success');
  });

  it('gives an optional manual job of a child the resource group that its trigger job has released', async () => {
    const trigger = { include: 'child.yml', strategy: 'depend' };
    const repo = await connectNew(cluster(), gitea, 'released', { deploy: { trigger, resource_group: 'live' } });
    const child = { plan: { script: 'true' }, apply: { script: 'true', when: 'manual' } };
    const commit = repo.push('release', { 'child.yml': JSON.stringify(child) });
    expect(await repo.verdictOf(commit)).toBe('success');
    const [pipeline] = (await repo.client.pipelines.list({ commit })).items;
    const jobNamed = async (name: string) => (await repo.client.jobs.list({ group: pipeline!.id, name })).items[0]!;
    const holder = await jobNamed('deploy');
    expect((await repo.quorate(['pipeline', 'play', 'deploy > apply', pipeline!.id])).code).toBe(0);
    expect((await jobNamed('deploy > plan')).spec.resourceGroup).toBeUndefined();
    expect((await jobNamed('deploy > apply')).spec.resourceGroup).toBe(holder.spec.resourceGroup);
  });

  it('cancels the retry of an older deployment that a newer one has passed', async () => {
    const script = 'test ! -e slow || { until test -e go; do sleep 0.1; done; false; }';
    const repo = await connectNew(cluster(), gitea, 'retried', {
      deploy: { script, environment: 'production', retry: 1 },
    });
    const commit = repo.push('release', { slow: '' });
    const older = await waitUntil('the deployment', async () => {
      const [pipeline] = (await repo.client.pipelines.list({ commit })).items;
      return (pipeline && (await repo.client.jobs.list({ group: pipeline.id, state: ['running'] })).items[0]) ?? null;
    });
    repo.copy.git('rm', 'slow');
    expect(await repo.verdictOf(repo.push('release', { quick: '' }))).toBe('success');
    await repo.quorate([
      'exec',
      older.id,
      '--',
      'sh',
      '-c',
      'touch "$(dirname "$(find "$PWD" -name slow | head -n 1)")/go"',
    ]);
    expect(await repo.client.jobs.wait(older.id)).toMatchObject({
      state: 'cancelled',
      attempts: [{ state: 'failed' }],
    });
  });

  it.each(['unsubmitted', 'retried', 'manual', 'limited'])(
    'never starts for a superseded commit (%s)',
    async (variant) => {
      const repo = await connectNew(cluster(), gitea, `superseded-${variant}`, {
        workflow: { auto_cancel: { on_new_commit: variant === 'unsubmitted' ? 'interruptible' : 'conservative' } },
        default: { interruptible: true },
        scan: { script: 'test ! -e slow || sleep 600', allow_failure: variant === 'unsubmitted' },
        deploy: { stage: 'deploy', script: 'echo deployed', environment: 'production' },
      });
      const older = repo.push('release', { slow: '' });
      await repo.submittedJob(older, 'scan');
      const latest = async () => (await repo.client.pipelines.list({ commit: older })).items[0]!;
      const admin = await cluster().client(...cluster().nodes);
      if (variant === 'limited') await admin.projects.set('superseded-limited', { limits: { requests: 10 } });
      else if (variant !== 'unsubmitted') {
        const { id } = await repo.client.pipelines.cancel((await latest()).id);
        await repo.client.groups.wait(id);
        const again = variant === 'retried' ? ['pipeline', 'retry', id] : ['repo', 'run', repo.name, 'release'];
        expect((await repo.quorate([...again, '--detach'])).code).toBe(0);
        await waitUntil('the pipeline to run', async () => (await latest()).status === 'running' || null);
      }
      repo.copy.git('rm', 'slow');
      const newer = repo.push('release', { reverted: '' });
      // Only the forge is asked, because requests with the team's token would use up the project's limit.
      const hasPassed = async () => (await gitea.statusesOf(repo.name, newer))['quorate'] === 'success' || null;
      await waitUntil('the newer commit to pass', hasPassed, { timeoutMs: 120_000 });
      await waitUntil('the cancellation', async () => (await latest()).status === 'canceled' || null);
      expect(await repo.logOf(older)).not.toContain('deployed');
    },
  );

  it.each([
    ['conservative', 'conservative'],
    ['none', 'conservative'],
    ['interruptible', 'conservative'],
    ['conservative', 'interruptible'],
  ])('never starts in the child of a superseded commit (parent: %s, child: %s)', async (ofParent, ofChild) => {
    const repo = await connectNew(cluster(), gitea, `${ofParent}-${ofChild}`, {
      workflow: { auto_cancel: { on_new_commit: ofParent } },
      lint: { stage: 'build', script: 'true' },
      app: { trigger: { include: 'child.yml', strategy: 'depend' }, allow_failure: true },
      release: { stage: 'deploy', script: 'echo deployed' },
    });
    const child = {
      workflow: { auto_cancel: { on_new_commit: ofChild } },
      scan: { script: 'test ! -e slow || sleep 600', allow_failure: true, interruptible: true },
      deploy: { stage: 'deploy', script: 'echo deployed', interruptible: ofChild === 'interruptible' },
      rollback: { stage: 'deploy', script: 'echo deployed', when: 'on_failure', interruptible: true },
    };
    const older = repo.push('release', { slow: '', 'child.yml': JSON.stringify(child) });
    await repo.submittedJob(older, 'app > scan');
    repo.copy.git('rm', 'slow');
    expect(await repo.verdictOf(repo.push('release', { reverted: '' }))).toBe('success');
    expect(await repo.verdictOf(older)).toBe('error');
    expect(await repo.logOf(older)).not.toContain('deployed');
  });

  it('is cancelled at its gate by a newer manual run, and is never released by a cancelled approval', async () => {
    const repo = await connectNew(cluster(), gitea, 'gated', {
      workflow: { rules: [{ if: '$CI_PIPELINE_SOURCE == "web"' }], auto_cancel: { on_new_commit: 'interruptible' } },
      default: { interruptible: true },
      gate: { stage: 'build', script: 'true', when: 'manual', allow_failure: false, interruptible: false },
      check: { script: 'true', needs: ['gate'], allow_failure: true },
      direct: { stage: 'deploy', script: 'echo deployed', needs: ['check'], interruptible: false },
      approve: { stage: 'deploy', script: 'true', when: 'manual' },
      deploy: { stage: 'deploy', script: 'echo deployed', needs: ['approve'], interruptible: false },
    });
    const runFor = async (file: string) => {
      const commit = repo.push('release', { [file]: '' });
      expect((await repo.quorate(['repo', 'run', repo.name, 'release', '--detach'])).code).toBe(0);
      const find = async () => (await repo.client.pipelines.list({ commit, status: ['manual'] })).items[0] ?? null;
      return await waitUntil('the gate', find);
    };
    const older = await runFor('mistake');
    await runFor('reverted');
    const isCancelled = async () =>
      (await repo.client.pipelines.jobs(older.id)).items.find(({ status }) => status === 'canceled') ?? null;
    expect(await waitUntil('the cancellation', isCancelled)).toMatchObject({ name: 'check' });
    await repo.quorate(['pipeline', 'play', 'gate', older.id]);
    expect(await repo.logOf(older.commit!)).not.toContain('deployed');
  });

  it('gets the resource group of a superseded child that waits at a gate', async () => {
    const trigger = { include: 'child.yml', strategy: 'depend' };
    const repo = await connectNew(cluster(), gitea, 'child-gate', {
      lint: { stage: 'build', script: 'true' },
      deploy: { trigger, resource_group: 'live' },
    });
    const apply = { stage: 'deploy', script: 'true', interruptible: true };
    const first = { stage: 'build', script: 'true', interruptible: true };
    const gate = { script: 'true', when: 'manual', allow_failure: false };
    const older = repo.push('release', { 'child.yml': JSON.stringify({ first, gate, apply }) });
    await repo.client.jobs.wait((await repo.submittedJob(older, 'deploy > first')).id);
    expect(await repo.verdictOf(repo.push('release', { 'child.yml': JSON.stringify({ apply }) }))).toBe('success');
    expect(await repo.verdictOf(older)).toBe('error');
  });

  it('never follows a superseded trigger job, unless the whole pipeline is retried', async () => {
    const repo = await connectNew(cluster(), gitea, 'after-trigger', {
      workflow: { auto_cancel: { on_new_commit: 'interruptible' } },
      unit: { script: 'true' },
      app: { trigger: { include: 'child.yml', strategy: 'depend' }, interruptible: true },
      deploy: { stage: 'deploy', script: 'echo deployed' },
    });
    const scan = { script: 'test ! -e slow || until test -e go; do sleep 0.1; done' };
    const older = repo.push('release', { slow: '', 'child.yml': JSON.stringify({ scan }) });
    const { id, spec } = await repo.submittedJob(older, 'app > scan');
    await waitUntil('the scan', async () => (await repo.client.jobs.get(id)).state === 'running' || null);
    repo.copy.git('rm', 'slow');
    expect(await repo.verdictOf(repo.push('release', { reverted: '' }))).toBe('success');
    await repo.quorate(['exec', id, '--', 'sh', '-c', 'touch "$(dirname "$(find "$PWD" -name slow | head -n 1)")/go"']);
    expect(await repo.verdictOf(older)).toBe('error');
    expect(await repo.client.jobs.get(id)).toMatchObject({ state: 'succeeded' });
    await repo.quorate(['pipeline', 'retry', 'unit', spec.group!]);
    expect(await repo.logOf(older)).not.toContain('deployed');
    expect((await repo.quorate(['pipeline', 'retry', spec.group!])).stdout).toContain('| deployed');
  });

  it('cancels the delayed deployment of an older commit, which would follow that of a newer one', async () => {
    const rules = [{ exists: ['slow'], when: 'delayed', start_in: '1 hour' }, { when: 'on_success' }];
    const deploy = { script: 'true', environment: 'production', resource_group: 'live', rules };
    const repo = await connectNew(cluster(), gitea, 'delayed', { deploy });
    const commit = repo.push('release', { slow: '' });
    const older = await waitUntil('the delayed deployment', async () => {
      const [pipeline] = (await repo.client.pipelines.list({ commit })).items;
      return (pipeline && (await repo.client.jobs.list({ group: pipeline.id, state: ['waiting'] })).items[0]) ?? null;
    });
    repo.copy.git('rm', 'slow');
    expect(await repo.verdictOf(repo.push('release', { quick: '' }))).toBe('success');
    expect(await repo.client.jobs.wait(older.id)).toMatchObject({ state: 'cancelled', attempts: [] });
  });
});
