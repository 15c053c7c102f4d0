import { errorMessage, Fault } from '../../../src/base/errors.ts';
import { levelHas } from '../../../src/base/features.ts';
import type { AttemptEnd } from '../../../src/jobs/job.ts';
import type { ArchiveLogsCommand, EndedCommand, KeepLogCommand, LogLocationRecord } from '../../../src/state/member.ts';
import type { Command } from '../../../src/state/index.ts';
import { type LogArchive, type LogArchives, readShortLog } from '../../blobs/index.ts';
import { type AttemptKey, attemptName } from '../../platform/attempts/attempt-layout.ts';
import { createLru } from '../../platform/lru.ts';
import { isMachineFault, isUnavailable, storingWaitMs } from '../../worker/files/file-failures.ts';
import { LOG_ARCHIVE_LIMITS } from './limits.ts';
import { type LogOwner, logTermsOf } from './log-terms.ts';

// Overview: how the log of a job becomes durable.
//
// The runner process writes the output of an attempt to files on its machine, and does not sync them. The following
// steps make the log outlast that machine. For the formats, see docs/internals/formats.md#logs-of-jobs.
//
// 1. While the attempt runs, its output is copied to another machine. For a member's attempt, one other member pulls it
//    about once a second (`log-mirror.ts`). A worker pushes it to its member (`node/worker/logs/log-sender.ts`), as a
//    hosted runner does. That member stores it (`pushed-logs.ts`), and the attempt names the member in `via`.
// 2. When the attempt has ended, a worker delivers the rest of the log before it reports the end.
// 3. `node/server/replica/attempt-reports.ts` passes the ends to `DurableEnds.withLogs` before it proposes them. A
//    short log goes into the command `keepLog`. Other logs go into a blob, the archive (`node/blobs/log-archives.ts`),
//    and the command `archiveLogs` records where they are. These commands are in the same proposal as the ends.
// 4. `log-archiver.ts` later archives the logs that step 3 has left out, such as those of lost attempts. It also moves
//    all but the shortest logs from the state to blobs.
// 5. The mirror deletes its copy once the log is recorded. It archives the copy instead if the attempt's runner is
//    lost, or has not archived the log within `ownMachineMs`.
//
// Invariants:
// - A success is committed together with the record of its log, unless the attempt has no output or its job is being
//   cancelled. While members or the bucket are unavailable, the success waits for a limited time. If the log cannot be
//   stored, or is shorter than the end says, the attempt is recorded as lost or failed.
// - The end of a lost attempt does not wait for an archive, because that would delay the next attempt.
// - An archived copy may be incomplete, so it has a record of its own, and is read only if the original has none.
// - Files that are shorter than the recorded end says are not served as the log, unless the attempt was lost
//   (`whole-logs.ts`).
// - Copies and pushed logs give way to the consensus log on a full disk: the mirror pauses, and a pushed log is cut.
//
// If a member's process dies before an end is committed, the runner process still has the outcome, so the end is
// reported again and step 3 is repeated. The archiver stores no progress, and finds the remaining logs on the disk at
// its next start. A worker that continues at another member sends its logs there again. If a machine dies during an
// attempt, only the output that was copied in step 1 remains.

export interface DurableEndsDependencies {
  readonly archives: LogArchives;
  readonly ownerOf: (attempt: AttemptKey) => Promise<LogOwner>;
  /** Returns false once the attempt's job is being cancelled. */
  readonly canSucceed: (attempt: AttemptKey) => boolean;
  /** Returns the level of the cluster. */
  readonly level: () => number;
  /** Returns the time in milliseconds since the epoch. */
  readonly now: () => number;
}

type Ending = Pick<EndedCommand, 'job' | 'attempt' | 'end'>;

interface Archived {
  readonly records: readonly ArchiveLogsCommand[];
  readonly failures: ReadonlyMap<EndedCommand, unknown>;
}

/** Stores the logs of attempts before their ends are proposed, so that a result and its log are committed together. */
export class DurableEnds {
  readonly #dependencies: DurableEndsDependencies;
  readonly #folder: string;
  /** The archives of recent long logs, so that a repeated report does not archive its log again. */
  readonly #long = createLru<string, Promise<LogArchive>>(LOG_ARCHIVE_LIMITS.longLogs);
  readonly figures = { waiting: 0, archived: 0 };

  /** @param folder the folder of the logs, in the layout of the runner */
  constructor(dependencies: DurableEndsDependencies, folder: string) {
    this.#dependencies = dependencies;
    this.#folder = folder;
  }

  /** Archives a long log in advance, so that it does not delay other ends in `withLogs`. The promise never rejects. */
  prepare(ending: Ending): Promise<unknown> | undefined {
    // A failure is not cached, so `withLogs` tries again and reports it.
    return isLong(ending) ? this.#archiveAlone(ending).catch(() => {}) : undefined;
  }

  /**
   * Returns the commands in their order, followed by the commands that record the logs of the ends among them. If a log
   * could not be stored, its end states that reason and does not count as a success. `LogArchiver` then keeps trying.
   * @throws Fault while the log of a success waits for members or for the bucket
   */
  async withLogs(commands: readonly Command[]): Promise<readonly Command[]> {
    // A user may cancel a job because its success is waiting here, so the log of such a success is not waited for.
    const ends = commands
      .filter(hasLog)
      .filter((one) => one.end.outcome !== 'succeeded' || this.#dependencies.canSucceed(one));
    if (ends.length === 0) return commands;
    const short = this.#shortLogs(ends);
    const { records, failures } = await this.#archiveAll(ends.filter((end) => !short.has(end)));
    const logs = [...short.values(), ...records.flatMap((record) => record.logs)];
    const sizes = new Map(logs.map((log) => [attemptName(log), log.stdout + log.stderr]));
    const checked = commands.map((command) => {
      if (!hasLog(command) || !ends.includes(command)) return command;
      if (failures.has(command)) return { ...command, end: this.#withoutLog(command, failures.get(command)) };
      // A power failure may have cut the files after the runner recorded the end.
      if ((sizes.get(attemptName(command)) ?? 0) >= (command.end.logBytes ?? 0)) return command;
      return { ...command, end: withoutSuccess(withReason(command.end, 'its machine has lost a part of its log')) };
    });
    this.figures.archived += logs.length - [...short.values()].filter(movesToBlob).length;
    return [...checked, ...short.values(), ...records];
  }

  #shortLogs(ends: readonly EndedCommand[]): ReadonlyMap<EndedCommand, KeepLogCommand> {
    const { shortLogBytes, shortLogsBytes } = LOG_ARCHIVE_LIMITS;
    const short = new Map<EndedCommand, KeepLogCommand>();
    let room = levelHas(this.#dependencies.level(), 'keptLogs') ? shortLogsBytes : 0;
    for (const ended of ends) {
      const { job, attempt, end } = ended;
      if ((end.logBytes ?? Infinity) > Math.min(shortLogBytes, room)) continue;
      try {
        const found = readShortLog(this.#folder, ended, shortLogBytes);
        if (found === null) continue;
        const { archive, ...sizes } = found;
        short.set(ended, { kind: 'keepLog', job, attempt, ...sizes, bytes: archive.toString('base64') });
        room -= archive.length;
      } catch {
        // `#archiveAll` reports why the log cannot be read.
      }
    }
    return short;
  }

  async #archiveAll(ends: readonly EndedCommand[]): Promise<Archived> {
    const records: ArchiveLogsCommand[] = [];
    const failures = new Map<EndedCommand, unknown>();
    // The loop also visits the groups that it adds.
    const groups = [ends.filter((end) => !isLong(end)), ...ends.filter(isLong).map((end) => [end])];
    for (const group of groups) {
      const [first] = group;
      if (first === undefined) continue;
      try {
        const { blob, logs, left, large } = await (isLong(first) ? this.#archiveAlone(first) : this.#archive(group));
        if (blob !== null) records.push({ kind: 'archiveLogs', blob, logs });
        groups.push(among(group, left), ...among(group, large).map((end) => [end]));
      } catch (error) {
        if (group.length > 1 && !(error instanceof Fault)) groups.push(...group.map((end) => [end]));
        else for (const end of group) failures.set(end, error);
      }
    }
    return { records, failures };
  }

  #withoutLog({ end, endedAt }: EndedCommand, error: unknown): AttemptEnd {
    const noted = withReason(end, `its log could not be stored: ${errorMessage(error)}`);
    const isTemporary = isUnavailable(error) || (error instanceof Fault && error.code === 'stopping');
    if (end.outcome !== 'succeeded') return noted;
    if (!isTemporary) return { ...noted, outcome: isMachineFault(error) ? 'lost' : 'failed' };
    if (this.#dependencies.now() - endedAt < storingWaitMs(error)) throw error;
    return withoutSuccess(noted);
  }

  #archiveAlone(ending: Ending): Promise<LogArchive> {
    const key = `${attemptName(ending)} ${ending.end.logBytes}`;
    const archiving = this.#long.get(key) ?? this.#archive([ending]);
    this.#long.set(key, archiving);
    archiving.catch(() => this.#long.delete(key));
    return archiving;
  }

  async #archive(endings: readonly Ending[]): Promise<LogArchive> {
    const { archives, ownerOf } = this.#dependencies;
    const attempts = endings.map(({ job, attempt }) => ({ job, attempt }));
    const owners = await Promise.all(attempts.map(ownerOf));
    return await archives.storeLogs(this.#folder, attempts, logTermsOf(owners));
  }
}

/** Whether the log is stored in the state and is so large that `LogArchiver` should move it to a blob. */
export function movesToBlob(log: LogLocationRecord | KeepLogCommand): boolean {
  return 'bytes' in log && log.times + log.stdout + log.stderr > LOG_ARCHIVE_LIMITS.stayingLogBytes;
}

/**
 * Whether the command ends an attempt whose log must be stored first. A lost attempt is excluded, because its end frees
 * the job and must not wait for anything.
 */
function hasLog(command: Command): command is EndedCommand {
  if (command.kind !== 'ended') return false;
  return command.startedAt !== null && command.end.silent !== true && command.end.outcome !== 'lost';
}

function isLong({ end }: Ending): boolean {
  return end.outcome !== 'lost' && (end.logBytes ?? 0) > LOG_ARCHIVE_LIMITS.longLogBytes;
}

function among(ends: readonly EndedCommand[], attempts: readonly AttemptKey[]): EndedCommand[] {
  return ends.filter((end) => attempts.some(({ job, attempt }) => job === end.job && attempt === end.attempt));
}

function withReason(end: AttemptEnd, why: string): AttemptEnd {
  return { ...end, reason: end.reason === null ? why : `${end.reason}; ${why}` };
}

function withoutSuccess(end: AttemptEnd): AttemptEnd {
  return end.outcome === 'succeeded' ? { ...end, outcome: 'lost' } : end;
}
