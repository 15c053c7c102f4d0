import { globSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, describe, expect, it } from 'vitest';
import type { ClusterView } from '../../../src/api/views/views.ts';
import { useFaultCluster } from '../../support/lab/use-fault-cluster.ts';
import { expectStatus } from '../../support/nodes/node-api.ts';
import type { NodeProcess } from '../../support/nodes/node-process.ts';
import { makeTempFolder, type TempFolder } from '../../support/temp-folder.ts';
import { waitUntil } from '../../support/wait-until.ts';
import { needs } from '../../support/needs/needs.ts';

const [FAKE_CLOCK_LIBRARY] = globSync('/usr/lib/*/faketime/libfaketime.so.1');
let clocks: TempFolder;

beforeAll(async () => {
  clocks = await makeTempFolder('clocks');
  return () => clocks.remove();
});

describe('three nodes whose clocks jump', needs('networks', 'faketime'), () => {
  const faults = useFaultCluster({ size: 3, env: fakeClock });

  it('stay available when the clock of the leader jumps ahead and back', async () => {
    const { cluster } = faults();
    await faults().run("the leader's clock jumps", async (run) => {
      const leader = await cluster.leader();
      for (const offset of ['+3600', '-1800', '+0']) {
        const since = performance.now();
        setClock(leader.name, offset);
        await run.last(since, 2_000);
        await run.servesAgain(performance.now(), `a jump to ${offset} s`);
        await expectPunctual(leader, offset === '+0' ? [] : ['clockWrong']);
      }
    });
  });

  it('stay available when all clocks differ and the leader changes', async () => {
    const { cluster } = faults();
    await faults().run('all clocks differ', async (run) => {
      const since = performance.now();
      for (const [index, { name }] of cluster.nodes.entries()) setClock(name, `${(index - 1) * 7200}`);
      await run.last(since, 2_000);
      for (const node of cluster.nodes) {
        await cluster.transferTo(node);
        await run.servesAgain(performance.now(), `${node.name} took the lead`);
      }
      for (const { name } of cluster.nodes) setClock(name, '+0');
    });
  });

  it('start with a clock that was set back by an hour', async () => {
    const { cluster } = faults();
    await faults().run('restart an hour before', async (run) => {
      const leader = await cluster.leader();
      await leader.killNode();
      setClock(leader.name, '-3600');
      await cluster.restart(leader);
      await cluster.transferTo(leader);
      await run.servesAgain(performance.now(), 'it leads with the old time');
      setClock(leader.name, '+0');
    });
  });
});

/** The leader writes the time of the other voters to the log, and jobs are due by it. */
async function expectPunctual({ api }: NodeProcess, warnings: readonly string[]): Promise<void> {
  const spec = { command: ['false'], retry: { max: 1, backoff: { initial: '1s' } } };
  const { id, submittedAt } = await waitUntil('a job', () => api.submit(spec));
  expect(Math.abs(Date.parse(submittedAt) - Date.now())).toBeLessThan(600_000);
  const { attempts } = await waitUntil('the end of a job that is retried', () => api.waitFinal(id));
  expect(attempts.length).toBeGreaterThan(1);
  await waitUntil(`the warnings ${warnings.join()}`, async () => {
    const cluster = expectStatus(await api.http.get('/v1/cluster'), 200).json<ClusterView>();
    const codes = cluster.warnings.map(({ code }) => code).filter((code) => code === 'clockWrong');
    return codes.join() === warnings.join() ? codes : null;
  });
}

function clockFile(name: string): string {
  return join(clocks.path, name);
}

/** @param offset from the true time, in seconds, with its sign */
function setClock(name: NodeProcess['name'], offset: string): void {
  writeFileSync(clockFile(name), `${/^[+-]/.test(offset) ? '' : '+'}${offset}\n`);
}

/** The wall clock only: what measures time must not jump, and does not on a machine whose clock is set. */
function fakeClock(name: string): Readonly<Record<string, string>> {
  setClock(name, '+0');
  return {
    LD_PRELOAD: FAKE_CLOCK_LIBRARY ?? '',
    FAKETIME_TIMESTAMP_FILE: clockFile(name),
    FAKETIME_CACHE_DURATION: '1',
    FAKETIME_DONT_FAKE_MONOTONIC: '1',
  };
}
