import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { expect, it, onTestFinished } from 'vitest';
import type { EngineMachine } from '../../../../node/pools/driver.ts';
import { nomadEngine } from '../../../../node/pools/engines.ts';
import { openDriver } from '../../../../node/pools/nomad/driver.ts';
import { NEVER, programContext } from '../program-context.ts';

/** For answers that the Nomad of test/engines does not give. */
async function listOf(jobs: readonly object[]): Promise<readonly EngineMachine[]> {
  const text = JSON.stringify(jobs.map((job) => ({ Status: 'running', Stop: false, ...job })));
  const server = createServer((_, response) => response.end(text));
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  onTestFinished(() => server.close().closeAllConnections());
  const address = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  return openDriver(programContext('', {}, nomadEngine.parse({ address }))).list(NEVER);
}

it('lists only the jobs of its cluster and pool', async () => {
  const owners = ['cluster:ci:ci-1', 'other:ci:ci-2', 'cluster:ci-2:ci-2-1'];
  const jobs = owners.map((owner, at) => ({ ID: `job/dispatch-${at}`, Meta: { 'quorate-machine': owner } }));
  expect(await listOf([...jobs, { ID: 'web' }])).toEqual([{ id: 'job/dispatch-0', name: 'ci-1', state: 'running' }]);
});

it('does not take a list without metadata for an empty one', async () => {
  await expect(listOf([{ ID: 'quorate-ci-cluster/dispatch-1' }])).rejects.toThrow('without their metadata');
});
