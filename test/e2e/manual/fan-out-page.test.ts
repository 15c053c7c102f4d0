import { dirname } from 'node:path';
import { describe, expect, it } from 'vitest';
import type { JobView } from '../../../src/api/views/views.ts';
import { QUORATE } from '../../support/nodes/program.ts';
import { fencedBlocks } from '../../support/shell-blocks.ts';
import { expectShownOutput } from '../../support/shown-output.ts';
import { useSharedCluster } from '../../support/nodes/use-cluster.ts';
import { needs } from '../../support/needs/needs.ts';

const PAGE = 'docs/guides/fan-out.md';
const PATH = `${dirname(QUORATE)}:${process.env['PATH'] ?? ''}`;

const cluster = useSharedCluster({ size: 1 });

/** Returns the script below a heading of the page. */
function example(heading: string): string {
  const script = fencedBlocks(PAGE).find((block) => block.heading === heading && block.info === 'sh');
  return script?.text ?? expect.fail(`${PAGE} has no script below "${heading}"`);
}

/** Runs a script as a job, which is submitted with the token of a team and does not name its project. */
async function runAsJob(script: string, resources: object): Promise<JobView & { readonly stdout: string }> {
  const { api } = cluster().node(0);
  const team = { authorization: `Bearer ${await api.teamToken('web')}` };
  const { id } = await api.submit({ command: ['sh', '-euc', script], env: { PATH }, resources }, team);
  const job = await api.waitFinal(id);
  expect(job.state, await api.logs(id, 'stream=stderr')).toBe('succeeded');
  expect(job.project).toBe('web');
  return { ...job, stdout: await api.logs(id, 'stream=stdout') };
}

async function statesOfChildren(parent: string): Promise<Record<string, number>> {
  const { items } = await cluster().node(0).api.jobs(`parent=${parent}&limit=100`);
  const states: Record<string, number> = {};
  for (const { state } of items) states[state] = (states[state] ?? 0) + 1;
  return states;
}

describe('the page about jobs that submit jobs', () => {
  it('has no scripts other than those tested here', () => {
    expect(fencedBlocks(PAGE).filter(({ info }) => info === 'sh')).toHaveLength(3);
  });

  it('has a working example for the command line', async () => {
    const { id, stdout } = await runAsJob(example('With the command line'), { cpu: 0.1 });
    expectShownOutput(PAGE, 'With the command line', stdout);
    expect(await statesOfChildren(id)).toEqual({ succeeded: 19, failed: 1 });
  });

  it('has a working example for curl', needs('curl'), async () => {
    const { id, stdout } = await runAsJob(example('With curl'), { cpu: 0.1 });
    expect(JSON.parse(stdout)).toMatchObject({ state: 'finished', counts: { succeeded: 19, failed: 1 } });
    expect(await statesOfChildren(id)).toEqual({ succeeded: 19, failed: 1 });
  });

  it('shows how a job continues after its parent has ended', async () => {
    const { id, stdout } = await runAsJob(example('A parent that waits lends its processors'), { cpu: 0.1 });
    const { api } = cluster().node(0);
    const last = await api.waitFinal(stdout.trim());
    expect(last.state).toBe('succeeded');
    expect(last.parent).toEqual(id);
    expect(await api.logs(last.id)).toBe('all parts have ended\n');
    expect(await statesOfChildren(id)).toEqual({ succeeded: 4 });
  });

  it('is right that parents that fill the cluster lend their processors to their children', async () => {
    const { api } = cluster().node(0);
    const [runner] = await api.runners();
    const parents = 3;
    const script = 'quorate run -- true';
    const ids = (
      await Promise.all(
        Array.from({ length: parents }, () =>
          api.submit({ command: ['sh', '-c', script], env: { PATH }, resources: { cpu: runner?.total.cpu ?? 1 } }),
        ),
      )
    ).map(({ id }) => id);
    for (const id of ids) expect((await api.waitFinal(id)).state).toBe('succeeded');
  });
});
