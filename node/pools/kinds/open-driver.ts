import { mkdir } from 'node:fs/promises';
import type { DriverKind } from '../../../src/pools/pool.ts';
import type { Driver, DriverContext } from '../driver.ts';

export type OpenDriver = (kind: DriverKind, context: DriverContext<object, object>) => Promise<Driver>;

interface DriverModule {
  openDriver(context: DriverContext<never, never>): Promise<Driver> | Driver;
}

const MODULES: Readonly<Record<DriverKind, () => Promise<DriverModule>>> = {
  local: () => import('../local/driver.ts'),
  kubernetes: () => import('../kubernetes/driver.ts'),
  slurm: () => import('../slurm/driver.ts'),
  nomad: () => import('../nomad/driver.ts'),
  ec2: () => import('../ec2/driver.ts'),
  fleeting: () => import('../fleeting/driver.ts'),
  command: () => import('../command/driver.ts'),
};

/** Loads the code of a driver at its first use. The schemas of its kind must have checked the options and the engine. */
export const openDriver: OpenDriver = async (kind, context) => {
  await mkdir(context.folder, { recursive: true, mode: 0o700 });
  return (await MODULES[kind]()).openDriver(context as DriverContext<never, never>);
};
