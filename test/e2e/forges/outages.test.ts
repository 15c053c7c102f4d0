import { expect, it, onTestFinished } from 'vitest';
import { Gitea } from '../../support/forges/gitea.ts';
import { needs } from '../../support/needs/needs.ts';
import { useCluster } from '../../support/nodes/use-cluster.ts';
import { waitUntil } from '../../support/wait-until.ts';
import { CHECK, connectNew } from './connected.ts';

const cluster = useCluster({ size: 3 });

it(
  'gives each commit one pipeline and a status although the leader and Gitea fail',
  { ...needs('gitea', 'sandboxes'), timeout: 400_000 },
  async () => {
    const gitea = await Gitea.start();
    onTestFinished(() => gitea.close());
    await cluster().untilOffered('sandbox');
    // The webhook names the first node, so its deliveries are lost while that is away.
    const leader = cluster().node(0);
    await cluster().transferTo(leader);
    const repo = await connectNew(cluster(), gitea, 'outages', { check: CHECK });
    const expected = new Map<string, string>();
    const push = (result: 'pass' | 'fail') => {
      const branch = `branch-${expected.size}`;
      expected.set(repo.push(branch, { result, branch }), result === 'pass' ? 'success' : 'failure');
    };

    push('pass');
    push('fail');
    await waitUntil('a pipeline', async () => (await repo.client.pipelines.list({ ref: 'branch-0' })).items[0] ?? null);
    push('pass');
    await leader.killNode();
    push('fail');
    await gitea.kill();
    await cluster().leader();
    await waitUntil('the problem', async () => (await repo.client.call('GET /v1/repositories', {})).items[0]!.problem);
    await cluster().restart(leader);
    await gitea.resume();
    push('pass');

    for (const [commit, state] of expected) {
      expect(await repo.verdictOf(commit)).toBe(state);
      expect(await repo.verdictOf(commit, 'quorate / check (push)')).toBe(state);
      expect((await repo.client.pipelines.list({ commit })).items).toHaveLength(1);
    }
  },
);
