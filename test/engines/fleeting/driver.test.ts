import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { fleetingEngine } from '../../../node/pools/engines.ts';
import { openDriver } from '../../../node/pools/fleeting/driver.ts';
import { NEVER, programContext, programFolder, REQUEST } from '../../node/pools/program-context.ts';
import { waitUntil } from '../../support/wait-until.ts';
import { buildPlugin, startSshd, TestGroup } from './cloud.ts';

it("drives a plugin of GitLab's library through its faults, and reaches an instance over SSH", async () => {
  const folder = await programFolder();
  const { port, keyFile } = await startSshd(folder);
  const group = new TestGroup(folder);
  const engine = fleetingEngine.parse({
    pool: 'ci',
    plugin: buildPlugin(folder),
    settings: { folder, template: 'exec sleep 600', key_file: keyFile },
    ssh: { user: 'root', port, quorate: ['sh', '-c', 'echo "$(cat)" "$1" >"$0/worker"; exec sleep 600', folder] },
  });
  const driver = openDriver(programContext(folder, { start: 'ssh' as const }, engine));
  onTestFinished(() => driver.close?.());

  expect(await driver.check(REQUEST, NEVER)).toContain('0 of at most 10 instances');
  await Promise.all(['a', 'b'].map((name) => driver.start({ ...REQUEST, name }, NEVER)));
  for (const fault of ['error', 'crash'] as const) {
    group.failNextIncrease(fault);
    await expect(driver.start({ ...REQUEST, name: fault }, NEVER)).rejects.toMatchObject({ kind: 'unreachable' });
  }
  const machines = await driver.list(NEVER);
  expect(machines.map(({ state }) => state)).toEqual(['running', 'running', 'running', 'running']);

  await driver.startWorker?.(machines[0]?.id ?? '', REQUEST, NEVER);
  const started = await waitUntil('the worker', () => readFileSync(join(folder, 'worker'), 'utf8') || null);
  expect(started).toBe(`${REQUEST.token} worker\n`);

  for (const machine of [...machines, ...machines]) await driver.stop(machine, NEVER);
  expect(group.instances()).toEqual([]);
});
