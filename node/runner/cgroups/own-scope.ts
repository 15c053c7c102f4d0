import { constants } from 'node:os';
import { sleep } from '../../../src/async/sleep.ts';
import { readTool } from '../../platform/run-tool.ts';
import { findGroups, GROUP_FILES, type GroupFiles } from './group-files.ts';

/**
 * The signal with which systemd stops the scope. systemd signals the groups of a scope in any order. Processes ignore
 * this signal by default, so it interrupts no job before the runner knows of the stop.
 */
export const SCOPE_STOP_SIGNAL = 'SIGURG';

const SCOPE_MS = 20_000;
const POLL_MS = 10;
/**
 * Matches the scope of a login or a terminal window. Scopes named `run-…` are excluded: they come from `systemd-run`,
 * so the user has chosen them.
 */
const SESSION = /^\/sys\/fs\/cgroup\/user\.slice\/(user-\d+\.slice)\/(?:.+\/)?(?!run-)[^/]+\.scope$/;
const LIMIT_FILES = ['memory.max', 'memory.high', 'cpu.max'];
const MANAGER = ['org.freedesktop.systemd1', '/org/freedesktop/systemd1', 'org.freedesktop.systemd1.Manager'];

/**
 * Moves this process from a user's session, whose control group it may not divide, into a scope that systemd delegates
 * to it. Does nothing elsewhere. The node stays in the session, which keeps the user's systemd running after a logout.
 * @throws Error if systemd refuses
 */
export async function enterOwnScope(): Promise<void> {
  const group = findGroups('self').unified;
  const uid = process.getuid?.() ?? 0;
  const request = group === null ? null : scopeRequest(GROUP_FILES, { group, uid, pid: process.pid });
  if (request === null) return;
  const signal = AbortSignal.timeout(SCOPE_MS);
  const env = { PATH: process.env['PATH'], XDG_RUNTIME_DIR: `/run/user/${uid}` };
  await readTool(['busctl', ...request], { env, signal });
  // systemd answers before it has moved the process, so we poll until the group has changed.
  while (findGroups('self').unified === group) {
    signal.throwIfAborted();
    await sleep(POLL_MS);
  }
}

/**
 * Returns the arguments with which `busctl` creates the scope. Returns null if the process is not in a session, or
 * would escape from the session's limits.
 */
export function scopeRequest(
  files: GroupFiles,
  { group, uid, pid }: { readonly group: string; readonly uid: number; readonly pid: number },
): readonly string[] | null {
  const slice = SESSION.exec(group)?.[1];
  if (slice === undefined) return null;
  const isLimit = (path: string): boolean => files.exists(path) && /^\d/.test(files.read(path));
  if (LIMIT_FILES.some((file) => isLimit(`${group}/${file}`))) return null;
  const properties = [
    ['PIDs', 'au', '1', String(pid)],
    ['Delegate', 'b', 'true'],
    ['KillSignal', 'i', String(constants.signals[SCOPE_STOP_SIGNAL])],
    ['CollectMode', 's', 'inactive-or-failed'],
    ...(uid === 0 ? [['Slice', 's', slice]] : []),
  ];
  const values = [`quorate-jobs-${pid}.scope`, 'fail', String(properties.length), ...properties.flat(), '0'];
  return [uid === 0 ? '--system' : '--user', 'call', ...MANAGER, 'StartTransientUnit', 'ssa(sv)a(sa(sv))', ...values];
}
