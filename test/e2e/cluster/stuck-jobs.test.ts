import { expect, it } from 'vitest';
import { StuckJobWatch } from '../../support/nodes/stuck-jobs.ts';
import { useCluster } from '../../support/nodes/use-cluster.ts';
import { waitUntil } from '../../support/wait-until.ts';

const cluster = useCluster({ size: 1 });

it(
  'a test that waits for a job which can never run fails with its explanation',
  { meta: { hasStuckJobs: true } },
  async () => {
    const { api } = cluster().node(0);
    const watch = new StuckJobWatch(20);
    const { id } = await api.submit({ command: ['true'], constraints: ['os == plan9'] });
    const explanation = /can never run.*os == plan9/s;
    await expect(waitUntil('something else', () => null)).rejects.toThrow(explanation);
    expect(await api.waitFinal(id)).toMatchObject({ state: 'cancelled' });
    expect(watch.end()?.message).toMatch(explanation);
  },
);
