import { exactSize } from '../base/units.ts';
import type { Pool } from './pool.ts';
import { poolFileSchema, toPoolFile, toPoolSettings } from './settings.ts';

/** Returns the settings for editing. If their text was not kept, they are written with units and without defaults. */
export function writtenSettingsOf({ written, settings }: Pick<Pool, 'written' | 'settings'>): Record<string, unknown> {
  if (written !== undefined) return JSON.parse(written) as Record<string, unknown>;
  const { driver, machine, max, ...optional } = toPoolFile(settings);
  const { data: minimal } = poolFileSchema.safeParse({ driver, machine, max });
  const defaults: Record<string, unknown> = minimal === undefined ? {} : toPoolFile(toPoolSettings(minimal));
  const chosen = Object.entries(optional).filter(
    ([key, value]) => JSON.stringify(value) !== JSON.stringify(defaults[key]),
  );
  const { kind, engine, options } = settings.driver;
  const { memoryBytes, diskBytes } = settings.machine.total;
  return {
    driver: { kind, ...(engine !== kind && { engine }), ...options },
    machine: { ...machine, memory: exactSize(memoryBytes), ...(diskBytes > 0 && { disk: exactSize(diskBytes) }) },
    max,
    ...Object.fromEntries(chosen),
  };
}
