import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { text } from 'node:stream/consumers';
import { describe, expect, it, onTestFinished } from 'vitest';
import type { GroupView } from '../../src/api/views/views.ts';
import { sleep } from '../../src/async/sleep.ts';
import { LIMITS } from '../../src/base/limits.ts';
import { useCluster } from '../support/nodes/use-cluster.ts';
import { waitUntil } from '../support/wait-until.ts';

/** Maps one item, with the shortest lease in place of the default. It reaches `keep-alive` under the path in ROUTE. */
const PROGRAM = `
  import { QuorateClient } from '${import.meta.resolve('../../src/client/client.ts')}';
  const { URL, TOKEN, NAME, ROUTE } = process.env;
  const shorten = (body) => (typeof body === 'string' ? body.replace('"5m"', '"${LIMITS.groupLeaseMinMs}ms"') : body);
  const send = (url, init) => fetch(url.replace('keep-alive', ROUTE), { ...init, body: shorten(init.body) });
  const { groups } = new QuorateClient({ urls: [URL], token: TOKEN, fetch: send });
  const toSpec = () => ({ command: ['sleep', '600'], resources: { cpu: 0.1 } });
  for await (const { job } of groups.map([1], toSpec, { name: NAME })) console.log(job.id);`;

describe('a map with the default lease', () => {
  const cluster = useCluster({ size: 3 });

  /** Starts the program at a follower, and resolves once its job runs. */
  async function startMap(name: string, route: string) {
    const [node = expect.unreachable()] = await cluster().followers();
    const client = await cluster().client(node);
    const env = { URL: node.api.http.url, TOKEN: await node.api.teamToken('owners'), NAME: name, ROUTE: route };
    const program = spawn(process.execPath, ['--input-type=module', '--eval', PROGRAM], {
      env,
      stdio: ['ignore', 'pipe', 'inherit'],
    });
    onTestFinished(() => void program.kill('SIGKILL'));
    const findRunning = (): Promise<GroupView> =>
      waitUntil('a running job', async () => {
        const { items } = await client.groups.list({ search: name });
        return items.find(({ counts }) => counts.running === 1) ?? null;
      });
    return { client, program, findRunning, group: await findRunning() };
  }

  it('keeps its job while the program is stopped and the leader changes, but not after it has died', async () => {
    const { client, program, group } = await startMap('stopped', 'keep-alive');
    program.kill('SIGSTOP');
    const [, successor = expect.unreachable()] = await cluster().followers();
    await cluster().transferTo(successor);
    await sleep(LIMITS.groupLeaseGraceMs + 2 * LIMITS.groupLeaseMinMs);
    expect(await client.groups.get(group.id)).toMatchObject({ counts: { running: 1 }, lease: { state: 'held' } });
    program.kill('SIGKILL');
    expect(await client.groups.wait(group.id)).toMatchObject({ counts: { cancelled: 1 }, lease: { state: 'expired' } });
  });

  it('continues in a new group if its node does not know keep-alive, and lets the program exit', async () => {
    const { client, program, group, findRunning } = await startMap('continued', 'unknown');
    program.kill('SIGSTOP');
    expect(await client.groups.wait(group.id)).toMatchObject({ lease: { state: 'expired' } });
    program.kill('SIGCONT');
    const next = await findRunning();
    const [job] = (await client.jobs.list({ group: next.id })).items;
    const exited = once(program, 'exit');
    await client.groups.cancel(next.id);
    expect(await text(program.stdout)).toBe(`${job?.id}\n`);
    expect(await exited).toEqual([0, null]);
  });
});
