import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { QUORATE } from '../../../support/nodes/program.ts';
import type { Setting, Workload } from '../workload.ts';

const run = promisify(execFile);
const CALLS = 1000;
const SCRIPT = join(import.meta.dirname, 'python_calls.py');

async function canImport(module: string): Promise<boolean> {
  return run('python3', ['-c', `import ${module}`]).then(Boolean, () => false);
}

/** Returns the folder of the Python client of the measured version. This version's program is a bundle elsewhere. */
function clientOf({ program }: Setting): string {
  const checkout =
    program === QUORATE
      ? join(import.meta.dirname, '../../../..')
      : program.replace(/(\/bundle)?\/scripts\/quorate$/, '');
  return join(checkout, 'clients/python');
}

async function secondsWith(executor: string, { scaled, folder }: Setting, env = process.env): Promise<number> {
  const { stdout } = await run('python3', ['-B', SCRIPT, executor, String(scaled(CALLS))], { cwd: folder, env });
  return Number(stdout);
}

/** Short calls through a `concurrent.futures.Executor`, on a cluster that is already running. */
export const pythonCalls: Workload = {
  name: 'python-calls',
  warmUp: true,
  figures: [
    { key: 'default', title: '1,000 short Python calls', unit: 's', targets: [['Dask', '≤ 1.5 ×']] },
    { key: 'reuse', title: 'the same with `reuse=True`', unit: 's', targets: [['Dask', '']] },
  ],
  async quorate(setting) {
    if (!(await canImport('cloudpickle'))) return 'python3 lacks a package: pip install cloudpickle';
    const cluster = await setting.startCluster(1);
    const env = {
      ...process.env,
      PYTHONPATH: clientOf(setting),
      QUORATE_URL: (await cluster.urls()).join(','),
      QUORATE_TOKEN: await cluster.adminToken(),
    };
    return async () => ({
      default: await secondsWith('default', setting, env),
      reuse: await secondsWith('reuse', setting, env),
    });
  },
  peers: {
    async Dask(setting) {
      if (!(await canImport('distributed'))) return "python3 lacks its package: pip install 'dask[distributed]'";
      return async () => {
        const seconds = await secondsWith('dask', setting);
        return { default: seconds, reuse: seconds };
      };
    },
  },
};
