import { execFile, execFileSync } from 'node:child_process';
import { appendFileSync, copyFileSync, mkdirSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { promisify } from 'node:util';
import type { Setting, Workload } from '../workload.ts';
import { BOUND, filesBound } from './files-bound.ts';
import { secondsWhenSettled, secondsOfJob, startWorkers } from './files.ts';

const PACKAGES = join(import.meta.dirname, '../../../../node_modules');
const TAR = '`tar` through a pipe';

/** The `node_modules` of this checkout as a cache, on three members and two workers. */
export const cache: Workload = {
  name: 'cache',
  warmUp: false,
  figures: [
    {
      key: 'store',
      title: 'a cache of `node_modules`: storing two copies',
      unit: 's',
      targets: [
        [TAR, ''],
        [BOUND, ''],
      ],
    },
    { key: 'member', title: 'a job with it on another member', unit: 's', targets: [[TAR, '']] },
    {
      key: 'worker',
      title: 'a job with it on a worker',
      unit: 's',
      targets: [
        [TAR, '≤ 2 ×'],
        [BOUND, ''],
      ],
    },
    { key: 'distant', title: 'on a worker 20 ms away', unit: 's', targets: [[TAR, '']] },
  ],
  async quorate(setting) {
    const cluster = await setting.startCluster(3);
    const onWorkers = await startWorkers(cluster, setting);
    return async (round) => {
      const source = copyPackages(setting, round);
      const cached = { key: `round-${round}`, path: 'packages' };
      const writer = { command: ['mv', '-T', source, cached.path], caches: [{ ...cached, mode: 'write' }] };
      // A job also starts without its cache, so this one checks that it has it.
      const reader = { command: ['test', '-d', `${cached.path}/0`], caches: [{ ...cached, mode: 'read' }] };
      return {
        store: await secondsOfJob(cluster, cluster.node(1).name, writer),
        member: await secondsOfJob(cluster, cluster.node(2).name, reader),
        ...(await onWorkers(reader)),
      };
    };
  },
  peers: {
    [BOUND]: filesBound('store', copyPackages),
    [TAR]: (setting) =>
      Promise.resolve(async (round) => {
        const source = copyPackages(setting, round);
        const script = 'mkdir "$0-copy" && tar -C "$0" -c . | tar -C "$0-copy" -x';
        const seconds = await secondsWhenSettled(() => promisify(execFile)('sh', ['-c', script, source]));
        return { store: seconds, member: seconds, worker: seconds, distant: seconds };
      }),
  },
};

/** Each file gets a last line by which it differs from its copies in other rounds, and in a larger run. */
function copyPackages({ folder, scaled }: Setting, round: number): string {
  const find = ['.', '-path', './.*', '-prune', '-o', '-type', 'f', '-print'];
  const files = execFileSync('find', find, { cwd: PACKAGES, encoding: 'utf8', maxBuffer: Infinity }).trim().split('\n');
  const count = scaled(files.length);
  const step = Math.max(1, files.length / count);
  const target = join(folder, String(round));
  for (let n = 0; n < count; n += 1) {
    const copy = Math.floor(n / files.length);
    const file = files[Math.floor(n * step) % files.length] ?? '';
    const path = join(target, String(copy), file);
    mkdirSync(dirname(path), { recursive: true });
    copyFileSync(join(PACKAGES, file), path);
    appendFileSync(path, `\n${round} ${copy}\n`);
  }
  return target;
}
