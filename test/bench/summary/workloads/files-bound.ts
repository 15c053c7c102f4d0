import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { promisify } from 'node:util';
import type { Contender, Setting } from '../workload.ts';
import { settle } from './files.ts';

const run = promisify(execFile);
const PROGRAM = join(import.meta.dirname, '../../bounds/files.ts');

export const BOUND = 'lower bound';

/** The lower bound as a peer. It reports the time to store a folder as `storeKey`, and to load it as `worker`. */
export function filesBound(storeKey: string, makeFolder: (setting: Setting, round: number) => string): Contender {
  return async (setting) => {
    const holders = await startHolders(setting);
    return async (round) => {
      const source = makeFolder(setting, round);
      const urls = holders.map((url) => `${url}/${round}`);
      await settle();
      const stored = await runBound('store', source, urls);
      await settle();
      return { [storeKey]: stored, worker: await runBound('load', `${source}-copy`, urls) };
    };
  };
}

/** @returns their URLs */
export function startHolders({ folder, resources }: Setting): Promise<readonly string[]> {
  return Array.fromAsync(['first', 'second'], async (name) => {
    const holder = spawn(process.execPath, [PROGRAM, 'hold', join(folder, name)]);
    resources.defer(() => void holder.kill());
    return String(await once(holder.stdout, 'data')).trim();
  });
}

/** @returns the seconds, without the start of the program */
export async function runBound(role: 'store' | 'load', folder: string, urls: readonly string[]): Promise<number> {
  return Number((await run(process.execPath, [PROGRAM, role, folder, ...urls])).stdout);
}
