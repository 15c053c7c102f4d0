import { mkdir } from 'node:fs/promises';
import type { DriverKind } from '../../../src/pools/pool.ts';
import type { Driver, DriverContext } from '../../pools/index.ts';

export type OpenDriver = (kind: DriverKind, context: DriverContext<object, object>) => Promise<Driver>;

interface DriverModule {
  openDriver(context: DriverContext<never, never>): Promise<Driver> | Driver;
}

const MODULES: Readonly<Record<DriverKind, () => Promise<DriverModule>>> = {
  local: () => import('../../pools/local/driver.ts'),
  kubernetes: () => import('../../pools/kubernetes/driver.ts'),
  slurm: () => import('../../pools/slurm/driver.ts'),
  nomad: () => import('../../pools/nomad/driver.ts'),
  ec2: () => import('../../pools/ec2/driver.ts'),
  fleeting: () => import('../../pools/fleeting/driver.ts'),
  command: () => import('../../pools/command/driver.ts'),
};

/**
 * Loads the code of a driver at its first use. The schemas of its kind must have checked the options and the engine.
 */
export const openDriver: OpenDriver = async (kind, context) => {
  await mkdir(context.folder, { recursive: true, mode: 0o700 });
  return (await MODULES[kind]()).openDriver(context as DriverContext<never, never>);
};
