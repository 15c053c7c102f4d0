import { v7 as uuidv7 } from 'uuid';
import type { Sees } from '../../../../src/access/grants.ts';
import type { Consistency } from '../../../../src/api/fields/fields.ts';
import {
  type FiringView,
  type ScheduleView,
  toFiringView,
  toScheduleView,
} from '../../../../src/api/views/schedule-view.ts';
import type { Page } from '../../../../src/api/views/views.ts';
import type { Identity } from '../../../../src/access/auth.ts';
import { Rejection } from '../../../../src/base/errors.ts';
import type { JobId } from '../../../../src/base/ids.ts';
import type { Schedule, ScheduleSettings } from '../../../../src/schedules/schedule.ts';
import type { Command, CommandResult, Idempotency } from '../../../../src/state/proposal.ts';
import { withDefaultProject } from '../../../../src/projects/default-project.ts';
import { projectOfSpec } from '../../../../src/state/access/projects.ts';
import type { Timestamp } from '../../../../src/base/time.ts';
import type { CronLines } from '../../cron/cron-line.ts';
import type { Replica } from '../../replica/replica.ts';
import type { HeapRoom } from '../cluster/heap-room.ts';
import { throwIfRefused } from '../../replica/throw-if-refused.ts';

export interface ScheduleQuery {
  /** Absent: all projects. */
  readonly sees?: Sees;
  readonly limit: number;
  /** The page starts after this name, the last one of the previous page. */
  readonly cursor: string | null;
}

export interface ScheduleServiceDependencies {
  readonly replica: Pick<Replica, 'state' | 'propose' | 'barrier'>;
  readonly lines: CronLines;
  readonly room: Pick<HeapRoom, 'expectRoom'>;
  readonly now: () => Timestamp;
}

/** How many upcoming times are shown for one schedule. */
const NEXT_TIMES = 5;

export class ScheduleService {
  readonly #parts: ScheduleServiceDependencies;

  constructor(dependencies: ScheduleServiceDependencies) {
    this.#parts = dependencies;
  }

  /** `existed`: there is an equal one. @throws Rejection `conflict` for a different one of this name */
  async create(
    identity: Identity,
    name: string,
    settings: ScheduleSettings,
  ): Promise<{ readonly schedule: ScheduleView; readonly existed: boolean }> {
    const { lines, room, now } = this.#parts;
    room.expectRoom();
    lines.expectToFire(settings.cron, settings.timeZone, now());
    const spec = withDefaultProject(identity, settings.spec);
    const result = await this.#propose(identity, { kind: 'createSchedule', name, settings: { ...settings, spec } });
    return { schedule: this.#view(name, NEXT_TIMES), existed: result.ok && result.existed === true };
  }

  /** @throws Rejection `unknownSchedule`, as do the other methods */
  async get(name: string, consistency: Consistency): Promise<ScheduleView> {
    await this.#settle(consistency);
    return this.#view(name, NEXT_TIMES);
  }

  /** Sorted by name. */
  async list({ limit, cursor, sees }: ScheduleQuery, consistency: Consistency): Promise<Page<ScheduleView>> {
    await this.#settle(consistency);
    const names = [...this.#parts.replica.state.schedules]
      .filter(([name, { spec }]) => sees?.(projectOfSpec(spec)) !== false && (cursor === null || name > cursor))
      .map(([name]) => name)
      .toSorted();
    const page = names.slice(0, limit);
    return {
      items: page.map((name) => this.#view(name, 1)),
      nextCursor: names.length > limit ? (page.at(-1) ?? null) : null,
    };
  }

  /** Omitted settings keep their values. */
  async set(identity: Identity, name: string, change: Partial<ScheduleSettings>): Promise<ScheduleView> {
    const { replica, lines, now } = this.#parts;
    if (change.cron !== undefined || change.timeZone !== undefined) {
      await replica.barrier();
      const { cron, timeZone } = { ...this.#find(name), ...change };
      lines.expectToFire(cron, timeZone, now());
    }
    const spec = change.spec && { spec: withDefaultProject(identity, change.spec) };
    await this.#propose(identity, { kind: 'setSchedule', name, change: { ...change, ...spec } });
    return this.#view(name, NEXT_TIMES);
  }

  /** Fires it at once. @throws Rejection `schedulePaused`, `scheduleBusy`, or why its job was refused */
  async trigger(identity: Identity, name: string, idempotency: Idempotency | null): Promise<FiringView> {
    this.#parts.room.expectRoom();
    const id = uuidv7() as JobId;
    const result = await this.#propose(identity, { kind: 'triggerSchedule', name, job: id, idempotency });
    const { job = id } = result.ok ? result : {};
    const { state } = this.#parts.replica;
    const schedule = state.schedules.get(name);
    const firing = schedule?.firings.findLast((one) => 'job' in one && one.job === job);
    if (firing !== undefined) return toFiringView(firing);
    // Later firings have already replaced it in the list.
    const outcome = schedule?.buffered?.job === job ? 'buffered' : 'fired';
    return toFiringView({ due: null, at: state.cluster?.clock ?? 0, outcome, job });
  }

  async #propose(identity: Identity, command: Command): Promise<CommandResult> {
    const results = await this.#parts.replica.propose(identity.principal, [command]);
    throwIfRefused(results);
    return results[0] ?? { ok: true };
  }

  #view(name: string, times: number): ScheduleView {
    const { relations } = this.#parts.replica.state;
    const schedule = this.#find(name);
    return toScheduleView(schedule, this.#nextTimes(schedule, times), relations.scheduledBy(name).size);
  }

  /** Works too for a schedule that the leader has not planned yet. */
  #nextTimes({ cron, timeZone, timing }: Schedule, count: number): Timestamp[] {
    if (timing.state === 'paused' || timing.state === 'over') return [];
    const times = timing.state === 'planned' ? [timing.at] : [];
    if (times.length >= count) return times;
    try {
      const line = this.#parts.lines.read(cron, timeZone);
      let next = line.next(timing.state === 'planned' ? timing.at : timing.after);
      for (; next !== null && times.length < count; next = line.next(next)) times.push(next);
    } catch (error) {
      // This node knows other time zones than the one that accepted the schedule.
      if (!(error instanceof Rejection)) throw error;
    }
    return times;
  }

  #find(name: string): Schedule {
    const schedule = this.#parts.replica.state.schedules.get(name);
    if (schedule === undefined) throw new Rejection('unknownSchedule', `there is no schedule ${name}`);
    return schedule;
  }

  async #settle(consistency: Consistency): Promise<void> {
    if (consistency === 'linearizable') await this.#parts.replica.barrier();
  }
}
