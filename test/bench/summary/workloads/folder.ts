import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';
import type { Setting, Workload } from '../workload.ts';
import { BOUND, filesBound } from './files-bound.ts';
import { makeSmallFiles, secondsWhenSettled, secondsOfJob, startWorkers, upload } from './files.ts';

const FILES = 10_000;
const COPY = '`cp -r`';

/** A folder as the input of jobs, on three members and two workers. */
export const folder: Workload = {
  name: 'folder',
  warmUp: true,
  figures: [
    {
      key: 'upload',
      title: '10,000 files of 4 KiB: upload, two copies',
      unit: 's',
      targets: [
        [COPY, '≤ 3 ×'],
        [BOUND, ''],
      ],
    },
    { key: 'member', title: 'the first job with them on another member', unit: 's', targets: [[COPY, '']] },
    { key: 'next', title: 'the next job on that member', unit: 's', targets: [[COPY, '']] },
    {
      key: 'worker',
      title: 'the first job on a worker',
      unit: 's',
      targets: [
        [COPY, '≤ 2 ×'],
        [BOUND, ''],
      ],
    },
    { key: 'distant', title: 'on a worker 20 ms away', unit: 's', targets: [[COPY, '']] },
  ],
  async quorate(setting) {
    const cluster = await setting.startCluster(3);
    const onWorkers = await startWorkers(cluster, setting);
    return async (round) => {
      const source = makeFolder(setting, round);
      const spec = { command: ['true'] };
      const seconds = await secondsWhenSettled(async () => {
        Object.assign(spec, { inputs: await upload(cluster, cluster.node(1), source) });
      });
      const jobAt = (host: string): Promise<number> => secondsOfJob(cluster, host, spec);
      const member = cluster.node(2).name;
      return {
        upload: seconds,
        member: await jobAt(member),
        next: await jobAt(member),
        ...(await onWorkers(spec)),
      };
    };
  },
  peers: {
    [BOUND]: filesBound('upload', makeFolder),
    [COPY]: (setting) =>
      Promise.resolve(async (round) => {
        const source = makeFolder(setting, round);
        const seconds = await secondsWhenSettled(() => promisify(execFile)('cp', ['-r', source, `${source}-copy`]));
        return { upload: seconds, member: seconds, worker: seconds, distant: seconds, next: seconds };
      }),
  },
};

function makeFolder(setting: Setting, round: number): string {
  const path = join(setting.folder, String(round));
  makeSmallFiles(path, setting.scaled(FILES), round);
  return path;
}
