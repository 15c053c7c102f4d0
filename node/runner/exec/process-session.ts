import { allPidsIfReadable } from '../processes/all-pids.ts';
import { signalGroup } from '../processes/process-group.ts';
import { readProcessStat } from '../processes/process-identity.ts';

/**
 * Sends a signal to the processes of a session. A shell with a terminal starts each of its commands in a group of its
 * own, so the group of the first process is not enough.
 * @param leader the pid of the first process
 * @param state whether that process has ended and was reaped
 */
export function signalSession(leader: number, signal: NodeJS.Signals, state: 'runs' | 'ended'): void {
  // While a process of the session is left, no other process gets the pid of its leader.
  if (state === 'ended' && readProcessStat(leader) !== null) return;
  signalGroup(leader, signal);
  for (const pid of allPidsIfReadable()) {
    if (readProcessStat(pid)?.session !== leader) continue;
    try {
      process.kill(pid, signal);
    } catch {
      // It has ended meanwhile.
    }
  }
}
