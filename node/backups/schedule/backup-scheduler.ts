import { SYSTEM } from '../../../src/access/auth.ts';
import { sleepOrAbort } from '../../../src/async/sleep.ts';
import { withTimeout } from '../../../src/async/with-timeout.ts';
import { BACKUP_ERROR_LENGTH, type BackupSchedule, type ScheduledRun } from '../../../src/backups/backups.ts';
import { backoffMs } from '../../../src/base/backoff.ts';
import { errorMessage } from '../../../src/base/errors.ts';
import type { Timestamp } from '../../../src/base/time.ts';
import { activeBackupSchedule } from '../../../src/state/index.ts';
import type { ReusedTotals } from '../engine/reused-packs.ts';
import { newId } from '../../platform/new-id.ts';
import { CronLines, throwIfRefused } from '../../server/index.ts';
import type { BackupContext } from './backup-context.ts';

/** The delay before a failed backup is retried, unless the next one is due earlier. */
const RETRY = { minMs: 60_000, maxMs: 60 * 60_000 };
/** The longest sleep before the time is checked again, because timers do not follow changes of the clock. */
const SLEEP_MAX_MS = 60_000;
const PROPOSE_AGAIN_MS = 1000;
const STOP_MS = 4000;
const DAMAGE = 'the new backup is complete, but earlier backups are damaged: check the storage, and verify them';

/** The outcome of a scheduled backup. `id` and `error` mean the same as in the command `endBackup`. */
export interface BackupResult {
  readonly id: string | null;
  readonly error: string | null;
  readonly reused?: ReusedTotals;
  readonly damagedPacks?: readonly string[];
  readonly isRemovalPostponed?: boolean;
}

export interface SchedulerDependencies extends Pick<BackupContext, 'self' | 'replica' | 'logger'> {
  /** Makes a backup. The promise settles only once the backup has stopped, even after the signal has aborted. */
  readonly backUp: (schedule: BackupSchedule, signal: AbortSignal) => Promise<BackupResult>;
  readonly now: () => Timestamp;
}

/** Makes the scheduled backups while this node leads, one at a time. Without a schedule it has no timer. */
export class BackupScheduler {
  readonly #dependencies: SchedulerDependencies;
  readonly #lines = new CronLines();
  #serving: { readonly revision: number; readonly ending: AbortController } | null = null;
  #served: Promise<void> = Promise.resolve();
  /** The result of this node's last backup. It is kept because recording it in the state may take several proposals. */
  #last: (BackupResult & { readonly run: string }) | null = null;
  #isStopped = false;

  constructor(dependencies: SchedulerDependencies) {
    this.#dependencies = dependencies;
  }

  /** Starts or stops serving the schedule. Call this when the state or the role of the node has changed. */
  review(): void {
    const { replica } = this.#dependencies;
    const revision = replica.isLeader && !this.#isStopped ? activeBackupSchedule(replica.state)?.revision : undefined;
    if (revision === this.#serving?.revision) return;
    this.#serving?.ending.abort();
    this.#serving = null;
    if (revision === undefined) return;
    const ending = new AbortController();
    this.#serving = { revision, ending };
    this.#served = this.#served.then(() => this.#serve(ending.signal));
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    this.review();
    await withTimeout(this.#served, STOP_MS);
  }

  async #serve(signal: AbortSignal): Promise<void> {
    const { replica, logger } = this.#dependencies;
    while (!signal.aborted) {
      try {
        // A new leader may not have applied the end of its predecessor's backup yet, so it catches up first.
        await replica.barrier();
        const schedule = activeBackupSchedule(replica.state);
        if (signal.aborted || schedule === null) return;
        await (schedule.run === null ? this.#startWhenDue(schedule, signal) : this.#end(schedule, schedule.run));
      } catch (err) {
        if (!signal.aborted) logger.warn({ err }, 'the schedule for backups could not be advanced');
        await sleepOrAbort(PROPOSE_AGAIN_MS, { signal });
      }
    }
  }

  async #startWhenDue(schedule: BackupSchedule, signal: AbortSignal): Promise<void> {
    const { self, replica, logger, backUp } = this.#dependencies;
    const { revision, dueAt, target } = schedule;
    const now = this.#now();
    if (dueAt === null) return await sleepOrAbort(SLEEP_MAX_MS, { signal });
    // A due time after `latest` was computed by a clock that was wrong, so it is not waited for.
    const latest = Math.max(this.#nextTime(schedule) ?? 0, now + RETRY.maxMs);
    if (dueAt > now && dueAt <= latest) return await sleepOrAbort(Math.min(dueAt - now, SLEEP_MAX_MS), { signal });

    const run = newId();
    throwIfRefused(await replica.propose(SYSTEM, [{ kind: 'startBackup', revision, dueAt, run, node: self }]));
    if (signal.aborted) return;
    const result = await backUp(schedule, signal).catch((error: unknown): BackupResult => ({
      id: null,
      error: errorMessage(error),
    }));
    if (signal.aborted && result.id === null) return;
    const { damagedPacks = [] } = result;
    const errors = [...(damagedPacks.length > 0 ? [DAMAGE] : []), ...(result.error === null ? [] : [result.error])];
    this.#last = { id: result.id, error: errors.length === 0 ? null : errors.join('; '), run };
    if (result.error === null)
      logger.info({ target, id: result.id, reused: result.reused }, 'a scheduled backup is complete');
    else logger.error({ target, error: result.error }, 'a scheduled backup failed');
    if (damagedPacks.length > 0)
      logger.error(
        { target, packs: damagedPacks.length },
        'earlier backups are damaged; the new one does not use those packs',
      );
    if (result.isRemovalPostponed === true)
      logger.warn({ target }, 'the space of old backups was not freed, because another process has locked the target');
  }

  async #end(schedule: BackupSchedule, run: ScheduledRun): Promise<void> {
    const own = this.#last?.run === run.id ? this.#last : null;
    const { id, error } = own ?? { id: null, error: `the backup was interrupted, because ${run.node} stopped leading` };
    // A first interruption is retried at once. Further retries back off, in case the backup is what brings down each
    // leader.
    const delayMs = own === null && schedule.failures === 0 ? 0 : backoffMs(schedule.failures, RETRY);
    const next = this.#nextTime(schedule);
    const dueAt = id === null ? Math.min(next ?? Infinity, this.#now() + delayMs) : next;
    const text = error?.slice(0, BACKUP_ERROR_LENGTH).toWellFormed() ?? null;
    const command = { kind: 'endBackup', run: run.id, id, error: text, dueAt } as const;
    throwIfRefused(await this.#dependencies.replica.propose(SYSTEM, [command]));
  }

  #nextTime({ cron, timeZone }: BackupSchedule): Timestamp | null {
    return this.#lines.read(cron, timeZone).next(this.#now());
  }

  /**
   * Returns the later of this node's time and the cluster's clock in the state. The cluster's clock may be ahead, but
   * does not advance while the cluster is idle.
   */
  #now(): Timestamp {
    return Math.max(this.#dependencies.replica.state.cluster?.clock ?? 0, this.#dependencies.now());
  }
}
