import { existsSync, mkdirSync, readdirSync, realpathSync, rmSync, statSync } from 'node:fs';
import { dirname, join } from 'node:path';
import type { Logger } from 'pino';
import {
  attemptLayout,
  parseAttemptName,
  type AttemptLayout,
  type RunnerLayout,
} from '../../platform/attempts/attempt-layout.ts';
import { endLeftGroups } from '../cgroups/left-groups.ts';
import type { RecoveredEnding } from '../folders/attempt-store.ts';
import { readMeta } from '../folders/meta-file.ts';
import { markForgotten, readOutcome } from '../folders/outcome-file.ts';
import type { Remover } from '../folders/remover.ts';
import type { KeptAttempt, AttemptRetention } from '../folders/retention.ts';
import { readRunnerFile } from '../folders/runner-file.ts';
import { readSilentList } from '../folders/silent-list.ts';
import { isSpareFolder } from '../folders/spare-folders.ts';
import { signalGroup, signalProcess } from '../processes/process-group.ts';
import { allPids, isAlive } from '../processes/process-identity.ts';
import { belongsToFolder } from '../processes/process-search.ts';

interface RecoverDependencies {
  readonly logger: Logger;
  readonly remover: Remover;
  readonly retention: AttemptRetention;
}

/**
 * Processes what earlier runner processes left: kills their jobs and returns the ends that the node has not confirmed
 * yet.
 */
export function recover(
  dependencies: RecoverDependencies,
  { folder, silentList }: { readonly folder: string; readonly silentList: string },
): RecoveredEnding[] {
  mkdirSync(folder, { recursive: true, mode: 0o700 });
  const names = readdirSync(folder);
  killLeftBehind(dependencies, folder);
  const unconfirmed: RecoveredEnding[] = [];
  const kept: KeptAttempt[] = readSilentList(silentList).map((attempt) => ({ ...attempt, bytes: 0, hasFolder: false }));
  for (const name of names) {
    const key = parseAttemptName(name);
    if (isSpareFolder(name)) dependencies.remover.remove(join(folder, name));
    if (key === null) continue;
    const layout = attemptLayout(folder, key);
    const ending = readOutcome(layout);
    if (ending !== null) unconfirmed.push({ ...key, ending, bytes: outputBytes(layout) });
    else kept.push(keepWithoutOutcome(dependencies, layout, name));
  }
  kept.sort((a, b) => a.endedAt - b.endedAt);
  for (const attempt of kept) dependencies.retention.keep(attempt);
  return unconfirmed;
}

/**
 * Handles an attempt without a valid outcome: it was confirmed, or it was interrupted and counts as lost because the
 * runner's incarnation has changed.
 */
function keepWithoutOutcome({ remover }: RecoverDependencies, layout: AttemptLayout, name: string): KeptAttempt {
  if (!existsSync(layout.forgotten)) {
    markForgotten(layout);
    for (const path of [layout.work, layout.outputs, layout.tmp, layout.container, layout.overlay])
      remover.remove(path);
    for (const path of [layout.stdin, layout.meta]) rmSync(path, { force: true });
  }
  return { name, endedAt: statSync(layout.forgotten).mtimeMs, bytes: outputBytes(layout), hasFolder: true };
}

interface RemoveInterruptedDependencies {
  readonly logger: Logger;
  /** Removes a folder if it exists, even if it belongs to the users of an image. */
  readonly remove: (folder: string) => Promise<void>;
}

/**
 * Removes the files of attempts that were interrupted together with their runner process. The next runner process would
 * do so too, but a node on a full disk needs their space before it can start one.
 */
export async function removeInterrupted(
  { logger, remove }: RemoveInterruptedDependencies,
  { lockFile, attempts, removed }: RunnerLayout,
): Promise<void> {
  const runner = readRunnerFile(lockFile);
  if (!existsSync(attempts) || (runner !== null && isAlive(runner))) return;
  killLeftBehind({ logger }, realpathSync(attempts));
  const interrupted = readdirSync(attempts).flatMap((name) => {
    const key = parseAttemptName(name);
    const layout = key === null ? null : attemptLayout(attempts, key);
    return layout === null || readOutcome(layout) !== null
      ? []
      : [layout.work, layout.outputs, layout.tmp, layout.container, layout.overlay];
  });
  for (const path of [...interrupted, removed]) {
    try {
      await remove(path);
    } catch (err) {
      logger.warn({ err, path }, 'the files of an interrupted job could not be removed');
    }
  }
}

function outputBytes(layout: AttemptLayout): number {
  return sizeOf(layout.stdout) + sizeOf(layout.stderr);
}

function sizeOf(path: string): number {
  return statSync(path, { throwIfNoEntry: false })?.size ?? 0;
}

/** Processes may fork during the search, so it is repeated. */
const ROUNDS_MAX = 10;

/** Kills all processes of attempts whose runner process is gone. */
export function killLeftBehind({ logger }: { readonly logger: Logger }, folder: string): void {
  let killed = endLeftGroups(dirname(folder));
  if (readdirSync(folder).length > 0) killed += killNotedGroups(folder) + killByFolder(folder);
  if (killed > 0) logger.warn({ killed }, 'killed processes of jobs that a dead runner process had left running');
}

function killNotedGroups(folder: string): number {
  let killed = 0;
  for (const name of readdirSync(folder)) {
    const key = parseAttemptName(name);
    const meta = key === null ? null : readMeta(attemptLayout(folder, key));
    if (meta === null || !isAlive(meta)) continue;
    signalGroup(meta.pid, 'SIGKILL');
    killed += 1;
  }
  return killed;
}

function killByFolder(folder: string): number {
  let killed = 0;
  for (let round = 0; round < ROUNDS_MAX; round++) {
    const found = allPids().filter((pid) => pid !== process.pid && belongsToFolder(pid, folder));
    if (found.length === 0) break;
    for (const pid of found) signalProcess(pid, 'SIGKILL');
    killed += found.length;
  }
  return killed;
}
