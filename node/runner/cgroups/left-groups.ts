import { randomBytes } from 'node:crypto';
import { existsSync, readdirSync, readFileSync, readlinkSync, rmSync, writeFileSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { killGroup, removeGroup } from './control-group.ts';
import { GROUP_FILES } from './group-files.ts';

/** The file in the runner's folder that lists the path prefixes of its groups, one per line. */
const FILE = 'groups';
const PREFIX = /^\/.*\/quorate-\d+-\d+-[0-9a-f]{8}-$/;
/** Killed processes need a moment to end, and a group with processes cannot be removed. */
const ROUNDS_MAX = 500;
const ROUND_MS = 2;
/**
 * The interval of later removals, for processes that take longer to end, such as nested containers whose files are
 * synced.
 */
const RETRY_MS = 1_000;

/** Returns a new prefix for the groups of this process. It identifies their owner by pid and pid namespace. */
export function newGroupName(): string {
  return `quorate-${pidNamespace()}-${process.pid}-${randomBytes(4).toString('hex')}-`;
}

/**
 * Removes the empty groups of dead runner processes. If their data folder is gone too, nothing else would remove them.
 * Groups with processes stay.
 */
export function removeAbandonedGroups(parents: readonly string[]): void {
  const namespace = pidNamespace();
  for (const parent of parents) {
    for (const name of readdirSync(parent)) {
      const [, owner, pid] = /^quorate-(\d+)-(\d+)-[0-9a-f]+-/.exec(name) ?? [];
      if (owner === namespace && !existsSync(`/proc/${pid}`)) removeGroup(GROUP_FILES, join(parent, name));
    }
  }
}

function pidNamespace(): string {
  return /\d+/.exec(readlinkSync('/proc/self/ns/pid'))?.[0] ?? '0';
}

/**
 * Stores the prefixes of this process's groups, so that they can be found after its death. It must be called before the
 * first group is created. The prefixes of earlier groups that could not be removed stay in the list.
 */
export function recordGroups(runnerFolder: string, prefixes: readonly string[]): void {
  const left = recordedPrefixes(runnerFolder).filter((prefix) => groupsOf(prefix).length > 0);
  writeFileSync(join(runnerFolder, FILE), [...prefixes, ...left].join('\n'), { mode: 0o600 });
}

/** Deletes the record of the groups, and leaves the groups themselves as they are. */
export function forgetGroups(runnerFolder: string): void {
  rmSync(join(runnerFolder, FILE), { force: true });
}

/**
 * Kills what runs in the groups of a dead runner process, and removes them.
 * @returns the number of killed processes
 */
export function endLeftGroups(runnerFolder: string): number {
  const files = GROUP_FILES;
  const left = recordedPrefixes(runnerFolder).flatMap(groupsOf);
  const killed = new Set(left.flatMap((folder) => killGroup(files, folder)));
  for (let round = 0; round < ROUNDS_MAX; round += 1) {
    if (left.filter((folder) => !removeGroup(files, folder)).length === 0) return killed.size;
    pause();
  }
  removeLater(left);
  return killed.size;
}

function removeLater(folders: readonly string[]): void {
  if (folders.length === 0) return;
  setTimeout(() => removeLater(folders.filter((folder) => !removeGroup(GROUP_FILES, folder))), RETRY_MS).unref();
}

/**
 * Returns the recorded prefixes. Damaged lines are ignored, because a part of a path would also match groups of other
 * programs.
 */
function recordedPrefixes(runnerFolder: string): readonly string[] {
  try {
    const lines = readFileSync(join(runnerFolder, FILE), 'utf8').split('\n');
    return lines.filter((line) => PREFIX.test(line));
  } catch {
    // The file exists only if an earlier runner process has used control groups.
    return [];
  }
}

function groupsOf(prefix: string): readonly string[] {
  const folder = dirname(prefix);
  try {
    return readdirSync(folder).flatMap((name) => (name.startsWith(basename(prefix)) ? [join(folder, name)] : []));
  } catch {
    // The parent group may have been removed together with all groups in it.
    return [];
  }
}

function pause(): void {
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ROUND_MS);
}
