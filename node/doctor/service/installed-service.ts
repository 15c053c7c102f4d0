import { execFile } from 'node:child_process';
import { existsSync, readFileSync } from 'node:fs';
import { parseEnv, promisify } from 'node:util';

/** The units of the packages, by the command that they run. */
const UNITS = { up: 'quorate', worker: 'quorate-worker' } as const;
/** Also limits the checks inside a unit. */
const SYSTEMCTL_MS = 10 * 60_000;

export type UnitSetting = readonly [name: string, value: string];

export interface InstalledService {
  readonly command: keyof typeof UNITS;
  /** Without `.service`. */
  readonly name: string;
  /** `unused`: it is neither enabled nor was it started. */
  readonly state: 'running' | 'stopped' | 'unused';
  /** The section [Service] of its unit and then of its drop-ins. */
  readonly settings: readonly UnitSetting[];
}

/** Null if systemd does not have it, or if this process lacks the rights to examine it. */
export async function findService(command: InstalledService['command']): Promise<InstalledService | null> {
  // See sd_booted(3).
  if (process.getuid?.() !== 0 || !existsSync('/run/systemd/system')) return null;
  const name = UNITS[command];
  const shown = await systemctl(['show', '--property=LoadState,ActiveState,UnitFileState', name]).catch(() => '');
  const has = (line: string): boolean => shown.split('\n').includes(line);
  if (!has('LoadState=loaded')) return null;
  const isUnused = has('ActiveState=inactive') && !has('UnitFileState=enabled');
  const state = has('ActiveState=active') ? 'running' : isUnused ? 'unused' : 'stopped';
  return { command, name, state, settings: serviceSettings(await systemctl(['cat', name])) };
}

/** @param text of unit files, see systemd.syntax(7) */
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

/** The value that applies; empty if there is none. */
export function settingOf({ settings }: InstalledService, name: string): string {
  return settings.findLast(([other]) => other === name)?.[1] ?? '';
}

/** Null if its command does not name one. */
export function dataDirOf(service: InstalledService): string | null {
  return /\s--data[=\s]+(\/\S+)/.exec(settingOf(service, 'ExecStart'))?.[1] ?? null;
}

/** Its variables, as far as they are needed to find secrets: escapes are not resolved. */
export function variablesOf({ settings }: InstalledService): Record<string, string | undefined> {
  const lines = settings.flatMap(([name, value]) => {
    if (name === 'Environment')
      return [...value.matchAll(/"([^"]*)"|(?:[^\s"]|"[^"]*")+/g)].map(([all, inner]) => inner ?? all);
    const file = value.replace(/^-/, '');
    return name === 'EnvironmentFile' && existsSync(file) ? readFileSync(file, 'utf8') : [];
  });
  return parseEnv(lines.join('\n'));
}

/** @returns the standard output @throws Error with the message of systemctl */
export async function systemctl(args: readonly string[], signal?: AbortSignal): Promise<string> {
  const env = { PATH: process.env['PATH'] };
  return (await promisify(execFile)('systemctl', args, { env, signal, timeout: SYSTEMCTL_MS })).stdout;
}
