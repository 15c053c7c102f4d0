import { existsSync } from 'node:fs';
import { resolve } from 'node:path';
import { defaultDataDir } from '../../server/config/default-data-dir.ts';
import { SETTING_NAMES, variableOf } from '../../server/config/settings.ts';
import { dataDirOf, findService, type InstalledService } from './installed-service.ts';

/** Flags that are not settings of a node or worker. */
const OWN_FLAGS = new Set(['json', 'bundle', 'log']);

export interface DoctorCall {
  readonly command: InstalledService['command'];
  readonly flags: { readonly data?: string | undefined };
  readonly env: Readonly<Record<string, string | undefined>>;
}

/** The services that a call of the doctor means. None if it describes a start in this terminal. */
export async function chooseServices(
  { command, flags: { data, ...flags }, env }: DoctorCall,
  find: typeof findService = findService,
): Promise<readonly InstalledService[]> {
  const hasFlags = Object.entries(flags).some(([name, value]) => value !== undefined && !OWN_FLAGS.has(name));
  if (hasFlags || ['QUORATE_CONFIG', ...SETTING_NAMES.map(variableOf)].some((name) => env[name])) return [];
  const commands = command === 'up' ? (['up', 'worker'] as const) : [command];
  const installed = (await Promise.all(commands.map((one) => find(one)))).filter((service) => service !== null);
  if (data !== undefined) return installed.filter((service) => dataDirOf(service) === resolve(data));
  const used = installed.filter(({ state }) => state !== 'unused');
  if (used.length > 0) return used;
  const isForTerminal = command === 'up' ? existsSync(defaultDataDir(env)) : Boolean(env['QUORATE_URL']);
  return isForTerminal ? [] : installed.slice(0, 1);
}
