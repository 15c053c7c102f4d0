import { closeSync, fsyncSync, openSync, writeSync } from 'node:fs';
import { cpus, release, totalmem, type } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { makeTempFolder } from '../../support/temp-folder.ts';
import { median, sum } from './statistics.ts';

const IDLE = { checkMs: 250, busyPartMax: 0.1, patienceMs: 20_000 };

export async function describeMachine(): Promise<string> {
  const processors = cpus();
  const memoryGiB = Math.round(totalmem() / 2 ** 30);
  return (
    `${processors.length} × ${processors[0]?.model.trim() ?? 'unknown processor'}, ${memoryGiB} GiB, ${type()} ${release()}, ` +
    `Node ${process.versions.node}, one fsync of 4 KiB ${(await fsyncMs()).toFixed(2)} ms`
  );
}

/** Earlier work goes on after its result, for example while its folders are removed. Gives up on a busy machine. */
export async function untilIdle(): Promise<void> {
  const idleMs = (): number => sum(cpus().map(({ times }) => times.idle)) / cpus().length;
  for (let waitedMs = 0; waitedMs < IDLE.patienceMs; waitedMs += IDLE.checkMs) {
    const before = idleMs();
    await sleep(IDLE.checkMs);
    if (idleMs() - before >= IDLE.checkMs * (1 - IDLE.busyPartMax)) return;
  }
  console.error('the machine is not idle, so the next figure is unreliable');
}

/** The median of appending 4 KiB and waiting for the disk, where the clusters keep their data. */
async function fsyncMs(): Promise<number> {
  const folder = await makeTempFolder('fsync');
  const file = openSync(join(folder.path, 'file'), 'a');
  const block = Buffer.alloc(4096, 1);
  const times = Array.from({ length: 100 }, () => {
    const began = performance.now();
    writeSync(file, block);
    fsyncSync(file);
    return performance.now() - began;
  });
  closeSync(file);
  await folder.remove();
  return median(times);
}
