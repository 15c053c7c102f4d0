import type { Identity } from '../../../../src/access/auth.ts';
import type { Sees } from '../../../../src/access/grants.ts';
import type { Consistency } from '../../../../src/api/fields/fields.ts';
import {
  type FiringView,
  type ScheduleView,
  toFiringView,
  toScheduleView,
} from '../../../../src/api/views/schedule-view.ts';
import type { Page } from '../../../../src/api/views/views.ts';
import { Rejection } from '../../../../src/base/errors.ts';
import type { JobId } from '../../../../src/base/ids.ts';
import type { Timestamp } from '../../../../src/base/time.ts';
import { scopedNameKey, withDefaultProject } from '../../../../src/projects/project-names.ts';
import { nameOfSchedule, type Schedule, type ScheduleSettings } from '../../../../src/schedules/schedule.ts';
import { countUnfinished, type FullName, type NameAtLevel } from '../../../../src/state/member.ts';
import { type Command, type CommandResult, type Idempotency, nameAtLevel } from '../../../../src/state/index.ts';
import type { ReuseContent } from '../../../blobs/index.ts';
import { newId } from '../../../platform/new-id.ts';
import type { CronLines } from '../../leader/cron-line.ts';
import type { Member } from '../../member/member.ts';
import { throwIfRefused } from '../../replica/state-access.ts';
import type { HeapRoom } from '../cluster/heap-room.ts';
import { InputSelector } from './input-selector.ts';

export interface ScheduleQuery {
  /** Says which projects the caller may see. If it is absent, the caller sees all. */
  readonly sees?: Sees;
  /** The project to list. If it is absent, all that the caller sees are listed. */
  readonly project?: string | undefined;
  readonly limit: number;
  /** A name, to start after all schedules of that name, or a `scopedNameKey`, to start after that one schedule. */
  readonly cursor: string | null;
}

export interface ScheduleServiceDependencies {
  readonly lines: CronLines;
  readonly room: Pick<HeapRoom, 'expectRoom'>;
  readonly content: Pick<ReuseContent, 'select'>;
}

/** How many upcoming times are shown for one schedule. */
const NEXT_TIMES = 5;

export class ScheduleService {
  readonly #member: Member;
  readonly #lines: CronLines;
  readonly #room: Pick<HeapRoom, 'expectRoom'>;
  readonly #content: ScheduleServiceDependencies['content'];

  constructor(member: Member, { lines, room, content }: ScheduleServiceDependencies) {
    this.#member = member;
    this.#content = content;
    this.#lines = lines;
    this.#room = room;
  }

  /**
   * Creates a schedule. `existed` is true if an equal one was there already.
   * @throws Rejection `conflict` if a different schedule has this name
   */
  async create(
    identity: Identity,
    name: string,
    settings: ScheduleSettings,
  ): Promise<{ readonly schedule: ScheduleView; readonly existed: boolean }> {
    const { now } = this.#member;
    this.#room.expectRoom();
    this.#lines.expectToFire(settings.cron, settings.timeZone, now());
    const spec = await new InputSelector(this.#content, identity).select(withDefaultProject(identity, settings.spec));
    const result = await this.#propose(identity, { kind: 'createSchedule', name, settings: { ...settings, spec } });
    return { schedule: this.get(nameOfSchedule({ name, spec })), existed: result.ok && result.existed === true };
  }

  /**
   * Returns a schedule with its next times.
   * @throws Rejection `unknownSchedule`, as do the other methods
   */
  get(name: FullName): ScheduleView {
    return this.#view(this.#find(name), NEXT_TIMES);
  }

  /** Returns a page of schedules, sorted by name and then by project. */
  async list({ limit, cursor, project, sees }: ScheduleQuery, consistency: Consistency): Promise<Page<ScheduleView>> {
    const { replica } = this.#member;
    if (consistency === 'linearizable') await replica.barrier();
    const rest = [...replica.state.schedules.values()]
      .map(nameOfSchedule)
      .filter((name) => sees?.(name.project) !== false && (project === undefined || name.project === project))
      .filter((name) => cursor === null || (name.name !== cursor && scopedNameKey(name) > cursor))
      .toSorted((a, b) => (scopedNameKey(a) < scopedNameKey(b) ? -1 : 1));
    const page = rest.slice(0, limit);
    const last = page.at(-1);
    const next = rest[limit];
    const items = page.map((name) => this.#view(this.#find(name), 1));
    if (last === undefined || next === undefined) return { items, nextCursor: null };
    // Members of version 0.2 accept only a name as the cursor. While there are such members, names are unique.
    return { items, nextCursor: next.name === last.name ? scopedNameKey(last) : last.name };
  }

  /** Changes a schedule. Omitted settings keep their values. */
  async set(
    identity: Identity,
    name: FullName,
    change: Partial<ScheduleSettings>,
    ifIndex?: number,
  ): Promise<ScheduleView> {
    const { now } = this.#member;
    if (change.cron !== undefined || change.timeZone !== undefined) {
      const { cron, timeZone } = { ...this.#find(name), ...change };
      this.#lines.expectToFire(cron, timeZone, now());
    }
    const spec = change.spec && (await new InputSelector(this.#content, identity).select(change.spec));
    await this.#propose(identity, {
      kind: 'setSchedule',
      ...this.#inCommand(name),
      change: { ...change, ...(spec && { spec }) },
      ...(ifIndex !== undefined && { ifIndex }),
    });
    return this.get(change.spec === undefined ? name : nameOfSchedule({ ...name, spec: change.spec }));
  }

  async delete(identity: Identity, name: FullName): Promise<void> {
    await this.#propose(identity, { kind: 'deleteSchedule', ...this.#inCommand(name) });
  }

  /**
   * Fires a schedule at once.
   * @throws Rejection `schedulePaused`, `scheduleBusy`, or why its job was refused
   */
  async trigger(identity: Identity, name: FullName, idempotency: Idempotency | null): Promise<FiringView> {
    this.#room.expectRoom();
    const id = newId() as JobId;
    const result = await this.#propose(identity, {
      kind: 'triggerSchedule',
      ...this.#inCommand(name),
      job: id,
      idempotency,
    });
    const { job = id } = result.ok ? result : {};
    const { state } = this.#member.replica;
    const schedule = state.schedules.find(name);
    const firing = schedule?.firings.findLast((one) => 'job' in one && one.job === job);
    if (firing !== undefined) return toFiringView(firing);
    // Later firings have already pushed this firing out of the schedule's list, so we reconstruct it.
    const outcome = schedule?.buffered?.job === job ? 'buffered' : 'fired';
    return toFiringView({ due: null, at: state.cluster?.clock ?? 0, outcome, job });
  }

  async #propose(identity: Identity, command: Command): Promise<CommandResult> {
    const results = await this.#member.replica.propose(identity.principal, [command]);
    throwIfRefused(results);
    return results[0] ?? { ok: true };
  }

  #inCommand(name: FullName): NameAtLevel {
    return nameAtLevel(this.#member.replica.state, name);
  }

  #view(schedule: Schedule, times: number): ScheduleView {
    const unfinished = countUnfinished(this.#member.replica.state, schedule);
    return toScheduleView(schedule, this.#nextTimes(schedule, times), unfinished);
  }

  /** Returns the next firing times, even of a schedule that the leader has not planned yet. */
  #nextTimes({ cron, timeZone, timing }: Schedule, count: number): Timestamp[] {
    if (timing.state === 'paused' || timing.state === 'over') return [];
    const times = timing.state === 'planned' ? [timing.at] : [];
    if (times.length >= count) return times;
    try {
      const line = this.#lines.read(cron, timeZone);
      let next = line.next(timing.state === 'planned' ? timing.at : timing.after);
      for (; next !== null && times.length < count; next = line.next(next)) times.push(next);
    } catch (error) {
      // Return the times found so far, because this node may not know a time zone that the accepting node knew.
      if (!(error instanceof Rejection)) throw error;
    }
    return times;
  }

  #find(name: FullName): Schedule {
    const schedule = this.#member.replica.state.schedules.find(name);
    if (schedule === undefined) throw new Rejection('unknownSchedule', `there is no schedule ${name.name}`);
    return schedule;
  }
}
