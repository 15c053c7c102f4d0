import { spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import { serviceSettings } from '../../../node/doctor/installed-service.ts';
import { useCluster } from '../../support/nodes/use-cluster.ts';
import type { WorkerProcess } from '../../support/nodes/worker-process.ts';

const UNIT = new URL('../../../deploy/systemd/quorate-worker.service', import.meta.url);

function wouldServiceStart({ dataDir }: WorkerProcess): boolean {
  const condition = new Map(serviceSettings(readFileSync(UNIT, 'utf8'))).get('ExecCondition') ?? '';
  return spawnSync(condition.replace('/var/lib/quorate-worker', dataDir), { shell: true }).status === 0;
}

describe('the service of a worker', () => {
  const cluster = useCluster({ size: 1, flags: ['--no-runner'] });

  it('stays stopped after a drain, but not after the last of --max-jobs', async () => {
    const { jobs, runners } = await cluster().client(cluster().node(0));
    const worker = await cluster().launchWorker({ flags: ['--max-jobs', '1'] });
    const { id } = await cluster().runnerOf(worker);
    const job = await jobs.submit({ command: ['sleep', '600'] });
    await expect.poll(async () => (await jobs.get(job.id)).state).toBe('running');
    await runners.drain(id);
    await expect.poll(() => wouldServiceStart(worker)).toBe(false);
    await runners.undrain(id);
    await expect.poll(() => wouldServiceStart(worker)).toBe(true);
    await runners.drain(id);
    await expect.poll(() => wouldServiceStart(worker)).toBe(false);
    await jobs.cancel(job.id);
    expect(await worker.ended()).toBe(0);
    expect(wouldServiceStart(worker)).toBe(false);

    worker.launch();
    await cluster().runnerOf(worker);
    await jobs.submit({ command: ['true'] });
    expect(await worker.ended()).toBe(0);
    expect(wouldServiceStart(worker)).toBe(true);
  });
});
