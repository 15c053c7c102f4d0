import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { readSystemFile } from '../../platform/fs/files.ts';
import { runTool } from '../../platform/run-tool.ts';

/** Programs that start one command as the first process of a container, and exit with it. */
const CONTAINER_INITS = /^(tini(-static)?|dumb-init|docker-init|podman-init|catatonit)$/;
/**
 * The time limit of `systemctl`, which is half of the time that the unit gives the node to stop. systemd is busiest
 * during a shutdown.
 */
const SYSTEMCTL_MS = 30_000;

/** What this process can see of the system around it. */
export interface Surroundings {
  readonly pid: number;
  /** The folder that contains `proc` and `run`. */
  readonly root: string;
  /** Runs `systemctl`, and returns its standard output, which is empty if there is none in time. */
  readonly systemctl: (...args: readonly string[]) => Promise<string>;
}

/**
 * Returns why the jobs of this machine cannot outlive this process, which is stopping now, or null if nothing shows
 * that.
 */
export async function whyJobsEnd(
  surroundings: Surroundings = { pid: process.pid, root: '/', systemctl },
): Promise<string | null> {
  if (endsContainer(surroundings)) return 'the container ends with the node';
  // This folder exists only if systemd has booted the machine; see sd_booted(3).
  if (!existsSync(join(surroundings.root, 'run/systemd/system'))) return null;
  const [system, unit] = await Promise.all([surroundings.systemctl('is-system-running'), killingUnit(surroundings)]);
  if (system.trim() === 'stopping') return 'the machine is shutting down';
  return unit === null ? null : `systemd ends all processes of ${unit}`;
}

/**
 * Whether the end of this process ends its container. The kernel kills all processes of a PID namespace when its first
 * one exits.
 */
function endsContainer({ pid, root }: Surroundings): boolean {
  if (pid === 1) return true;
  // Only the first child of an init is its command. Further children are orphans that it has adopted.
  const [command] = readSystemFile(root, 'proc/1/task/1/children').split(' ');
  return command === String(pid) && CONTAINER_INITS.test(readSystemFile(root, 'proc/1/comm'));
}

/** Returns the systemd unit of this process if it is ending and kills its whole control group, and otherwise null. */
async function killingUnit(surroundings: Surroundings): Promise<string | null> {
  const path = /^\d+:(?:name=systemd)?:(\/.*)$/m.exec(readSystemFile(surroundings.root, 'proc/self/cgroup'))?.[1] ?? '';
  const units = path.split('/').filter((name) => /\.(service|scope)$/.test(name));
  const unit = units.at(-1);
  if (unit === undefined) return null;
  const manager = units.length > 1 && units[0]?.startsWith('user@') === true ? '--user' : '--system';
  const shown = await surroundings.systemctl(manager, 'show', '--property=KillMode,MainPID,ActiveState', '--', unit);
  const has = (...properties: readonly string[]) => shown.split('\n').some((line) => properties.includes(line));
  const isEnding = has('ActiveState=deactivating', `MainPID=${surroundings.pid}`);
  return isEnding && has('KillMode=control-group', 'KillMode=mixed') ? unit : null;
}

/**
 * Returns the output of `systemctl`. The exit code is ignored, because `is-system-running` exits with 1 while the
 * system stops.
 */
async function systemctl(...args: readonly string[]): Promise<string> {
  return (await runTool(['systemctl', ...args], { timeoutMs: SYSTEMCTL_MS, stop: 'killGroup' })).stdout.toString();
}
