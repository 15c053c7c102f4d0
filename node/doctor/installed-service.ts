import { existsSync, readFileSync } from 'node:fs';
import { resolve } from 'node:path';
import { parseEnv } from 'node:util';
import { readTool } from '../platform/run-tool.ts';
import { defaultDataDir, SETTING_NAMES, variableOf } from '../server/config/index.ts';

/** The units of the packages, by the command that they run. */
const UNITS = { up: 'quorate', worker: 'quorate-worker' } as const;
/** The timeout of a `systemctl` command. It also limits the checks that run inside a unit. */
const SYSTEMCTL_MS = 10 * 60_000;

/** Flags that are not settings of a node or worker. */
const OWN_FLAGS = new Set(['json', 'bundle', 'log']);

export type UnitSetting = readonly [name: string, value: string];

/** A systemd service that one of the packages has installed. */
export interface InstalledService {
  readonly command: keyof typeof UNITS;
  /** The name of the unit, without `.service`. */
  readonly name: string;
  /** The state of the service. `unused` means that it is neither enabled nor started. */
  readonly state: 'running' | 'stopped' | 'unused';
  /** The settings in the section [Service] of the unit, followed by those of its drop-ins. */
  readonly settings: readonly UnitSetting[];
}

export interface DoctorCall {
  readonly command: InstalledService['command'];
  readonly flags: { readonly data?: string | undefined };
  readonly env: Readonly<Record<string, string | undefined>>;
}

/** Returns the service, or null if systemd does not have it or this process lacks the rights to examine it. */
async function findService(command: InstalledService['command']): Promise<InstalledService | null> {
  // The folder exists only if systemd manages this machine; see sd_booted(3).
  if (process.getuid?.() !== 0 || !existsSync('/run/systemd/system')) return null;
  const name = UNITS[command];
  // If systemd cannot be asked, the service counts as not installed.
  const shown = await systemctl(['show', '--property=LoadState,ActiveState,UnitFileState', name]).catch(() => '');
  const has = (line: string): boolean => shown.split('\n').includes(line);
  if (!has('LoadState=loaded')) return null;
  const isUnused = has('ActiveState=inactive') && !has('UnitFileState=enabled');
  const inactiveState = isUnused ? 'unused' : 'stopped';
  const state = has('ActiveState=active') ? 'running' : inactiveState;
  return { command, name, state, settings: serviceSettings(await systemctl(['cat', name])) };
}

/** Returns the settings of the section [Service] in the text of unit files; see systemd.syntax(7). */
export function serviceSettings(text: string): readonly UnitSetting[] {
  const lines = text
    .replaceAll(/^[ \t]*[#;].*\r?\n/gm, '')
    .replaceAll(/\\\r?\n/g, ' ')
    .split('\n')
    .map((line) => line.trim());
  let section = '';
  return lines.flatMap((line) => {
    if (line.startsWith('[')) section = line;
    const [, name, value = ''] = /^(\w+)\s*=\s*(.*)$/.exec(line) ?? [];
    return section === '[Service]' && name !== undefined ? [[name, value] as const] : [];
  });
}

/** Returns the last value of a setting, which is the one that applies, or an empty string if there is none. */
export function unitSetting({ settings }: InstalledService, name: string): string {
  return settings.findLast(([other]) => other === name)?.[1] ?? '';
}

/** Returns the data folder that the service's command names, or null if it names none. */
export function serviceDataDir(service: InstalledService): string | null {
  return /\s--data[=\s]+(\/\S+)/.exec(unitSetting(service, 'ExecStart'))?.[1] ?? null;
}

/** Returns the environment variables of the service. Escapes are not resolved, which suffices for finding secrets. */
export function serviceVariables({ settings }: InstalledService): Record<string, string | undefined> {
  const lines = settings.flatMap(([name, value]) => {
    if (name === 'Environment')
      return [...value.matchAll(/"([^"]*)"|(?:[^\s"]|"[^"]*")+/g)].map(([all, inner]) => inner ?? all);
    const file = value.replace(/^-/, '');
    return name === 'EnvironmentFile' && existsSync(file) ? readFileSync(file, 'utf8') : [];
  });
  return parseEnv(lines.join('\n'));
}

/**
 * Runs `systemctl`, and returns its standard output.
 * @throws Error with the message of systemctl
 */
export async function systemctl(args: readonly string[], signal?: AbortSignal): Promise<string> {
  const env = { PATH: process.env['PATH'] };
  return await readTool(['systemctl', ...args], { env, signal, timeoutMs: SYSTEMCTL_MS });
}

/**
 * Returns the systemd services that `quorate doctor` should check. The result is empty if the doctor should instead
 * check a node or worker as it would start from this shell, for example because flags or variables give settings.
 */
export async function chooseServices(
  { command, flags: { data, ...flags }, env }: DoctorCall,
  find: typeof findService = findService,
): Promise<readonly InstalledService[]> {
  const hasFlags = Object.entries(flags).some(([name, value]) => value !== undefined && !OWN_FLAGS.has(name));
  if (hasFlags || ['QUORATE_CONFIG', ...SETTING_NAMES.map(variableOf)].some((name) => env[name])) return [];
  const commands = command === 'up' ? (['up', 'worker'] as const) : [command];
  const installed = (await Promise.all(commands.map((one) => find(one)))).filter((service) => service !== null);
  if (data !== undefined) return installed.filter((service) => serviceDataDir(service) === resolve(data));
  const used = installed.filter(({ state }) => state !== 'unused');
  if (used.length > 0) return used;
  const isForTerminal = command === 'up' ? existsSync(defaultDataDir(env)) : Boolean(env['QUORATE_URL']);
  return isForTerminal ? [] : installed.slice(0, 1);
}
