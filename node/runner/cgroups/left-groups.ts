import { randomBytes } from 'node:crypto';
import { existsSync, readdirSync, readFileSync, readlinkSync, rmSync, writeFileSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { killGroup, removeGroup } from './control-group.ts';
import { GROUP_FILES } from './group-files.ts';

/** In the folder of the runner: the paths with which its groups start, one a line. */
const FILE = 'groups';
const PREFIX = /^\/.*\/quorate-\d+-\d+-[0-9a-f]{8}-$/;
/** Killed processes need a moment to end, and a group with processes cannot be removed. */
const ROUNDS_MAX = 500;
const ROUND_MS = 2;
/** For processes that take longer, such as nested containers whose files are synced. */
const RETRY_MS = 1_000;

/**
 * The prefix of this process's groups. It identifies their owner by pid and pid namespace.
 */
export function newGroupName(): string {
  return `quorate-${pidNamespace()}-${process.pid}-${randomBytes(4).toString('hex')}-`;
}

/**
 * Removes the empty groups of dead runner processes whose data folder is gone too, since no other will. Those with
 * processes stay.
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
 * Stored before the first group is created, so that groups can be found after the death of this process. Those of earlier
 * ones that could not be removed stay in the list.
 */
export function recordGroups(runnerFolder: string, prefixes: readonly string[]): void {
  const left = recordedPrefixes(runnerFolder).filter((prefix) => groupsOf(prefix).length > 0);
  writeFileSync(join(runnerFolder, FILE), [...prefixes, ...left].join('\n'), { mode: 0o600 });
}

/** The recorded groups are no longer this folder's, and stay as they are. */
export function forgetGroups(runnerFolder: string): void {
  rmSync(join(runnerFolder, FILE), { force: true });
}

/** Kills what runs in the groups of a dead runner process, and removes them. @returns the number of killed processes */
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

/** Ignores damaged lines: a part of a path would also match groups of other programs. */
function recordedPrefixes(runnerFolder: string): readonly string[] {
  try {
    const lines = readFileSync(join(runnerFolder, FILE), 'utf8').split('\n');
    return lines.filter((line) => PREFIX.test(line));
  } catch {
    return [];
  }
}

function groupsOf(prefix: string): readonly string[] {
  const folder = dirname(prefix);
  try {
    return readdirSync(folder).flatMap((name) => (name.startsWith(basename(prefix)) ? [join(folder, name)] : []));
  } catch {
    return [];
  }
}

function pause(): void {
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ROUND_MS);
}
