import { pino } from 'pino';
import { onTestFinished } from 'vitest';
import type { DriverContext, MachineRequest } from '../../../node/pools/driver.ts';
import { killAllOf } from '../../support/processes.ts';
import { makeTempFolder } from '../../support/temp-folder.ts';

export const NEVER: AbortSignal = new AbortController().signal;

export const REQUEST: MachineRequest = {
  name: 'ci-1',
  token: 'token-of-the-machine',
  workerArguments: ['--name', "it's $HOME"],
  ca: 'PEM\n',
};

/** A folder that is removed after the test, together with the processes that use it. */
export async function programFolder(): Promise<string> {
  const folder = await makeTempFolder('program');
  onTestFinished(async () => {
    killAllOf(folder.path);
    await folder.remove();
  });
  return folder.path;
}

export function programContext<Options, Engine>(
  folder: string,
  options: Options,
  engine: Engine,
): DriverContext<Options, Engine> {
  const settings = { machine: { total: {}, labels: {} } } as DriverContext<Options, Engine>['settings'];
  const secret = (name: string): Promise<string> => Promise.resolve(`value-of-${name}`);
  const logger = pino({ level: 'silent' });
  return { clusterId: 'cluster', pool: 'ci', settings, options, engine, secret, folder, logger };
}
