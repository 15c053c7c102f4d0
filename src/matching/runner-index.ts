import { assert } from '../base/errors.ts';
import type { RunnerCapacity, JobRequirements } from './feasibility.ts';
import type { Neighbours } from './precaution.ts';

/**
 * A structure that is derived from the runners, such as those with a free GPU. It is updated lazily, when it is read.
 */
export interface IndexView<Runner> {
  /** Adds the runner, or updates the view after a change of the runner. */
  put(runner: Runner): void;
  /** Removes the runner, which may be unknown to the view. */
  remove(runner: Runner): void;
}

/** A class of views, and the maximum number of them that the index keeps. */
export interface ViewKind<Runner, View extends IndexView<Runner>> {
  readonly most: number;
  /** The class of the views. The index checks it before it returns a view. */
  readonly type: abstract new (...parts: never[]) => View;
}

interface Kept<Runner> {
  readonly view: IndexView<Runner>;
  /** The number of changes in the journal that the view has seen. */
  seen: number;
}

/** The journal is shortened when it reaches this many entries or twice the number of runners, whichever is more. */
const LEAST_JOURNAL = 256;

/**
 * The runners on which the scheduler places jobs, with indexes that spare it from looking at all of them. A change
 * costs one entry in a journal. A view catches up with the journal when it is used, and is dropped when building it
 * again would be about as cheap. Replicas have different views and orders, so no result of `apply` may depend on them.
 */
export class RunnerIndex<
  Runner extends { readonly record: RunnerCapacity; readonly claims?: object; readonly neighbours?: Neighbours },
> {
  /** All runners, in no particular order. */
  readonly list: readonly Runner[];
  /** The runners at which queued jobs have claims. */
  readonly claimed = new Set<Runner>();
  readonly #listed = new ListedSet<Runner>();
  readonly #withProjects = new Set<Runner>();
  readonly #withEnds = new Set<Runner>();
  readonly #withDevices = new Set<Runner>();
  /**
   * The runners by label and value. A label is indexed from the first time that a job asks for it and a runner has it.
   */
  readonly #byLabel = new Map<string, Map<string, Set<Runner>>>();
  /** How many runners have each label. */
  readonly #labelCounts = new Map<string, number>();
  readonly #views = new Map<object, Map<string, Kept<Runner>>>();
  #journal: Runner[] = [];

  constructor() {
    this.list = this.#listed.list;
  }

  /** Whether any worker is limited to some projects, by its pool, by a suspect that runs there, or by a device. */
  get hasProjects(): boolean {
    return this.#withProjects.size > 0;
  }

  /** Whether any worker has a known end time (`endsAt`). */
  get hasEnds(): boolean {
    return this.#withEnds.size > 0;
  }

  has(runner: Runner): boolean {
    return this.#listed.has(runner);
  }

  add(runner: Runner): void {
    assert(!this.has(runner), 'a runner is indexed only once');
    this.#listed.add(runner);
    this.#enterLabels(runner);
    this.replace(runner, runner.record);
  }

  remove(runner: Runner): void {
    if (!this.has(runner)) return;
    this.change(runner);
    this.#leaveLabels(runner, runner.record.labels);
    for (const set of [this.claimed, this.#withProjects, this.#withEnds, this.#withDevices]) set.delete(runner);
    this.#listed.delete(runner);
  }

  /** Notes that the record of a runner was replaced. */
  replace(runner: Runner, before: RunnerCapacity): void {
    if (!this.has(runner)) return;
    const { labels, worker, devices } = runner.record;
    include(this.#withDevices, runner, devices);
    include(this.#withEnds, runner, worker?.endsAt);
    if (before.labels !== labels) {
      this.#leaveLabels(runner, before.labels);
      this.#enterLabels(runner);
    }
    this.change(runner);
  }

  /** Notes that the attempts or claims of a runner have changed. */
  change(runner: Runner): void {
    if (runner.record.hosted !== undefined) return;
    include(this.claimed, runner, runner.claims);
    const { worker, devices } = runner.record;
    const kept = devices?.find(({ keptFor }) => keptFor !== undefined);
    include(this.#withProjects, runner, runner.neighbours?.suspects || (worker?.projects ?? kept));
    if (this.#views.size === 0) return;
    if (this.#journal.length >= Math.max(LEAST_JOURNAL, 2 * this.list.length)) this.#shortenJournal();
    this.#journal.push(runner);
  }

  /**
   * Returns the runners that meet the most selective `==` or `in` constraint, and those whose devices may meet it.
   * Returns null if no such constraint leaves fewer than `most` runners.
   */
  labelled({ constraints, demand }: JobRequirements, most: number): readonly Runner[] | null {
    let fewest: readonly ReadonlySet<Runner>[] | null = null;
    let least = most;
    for (const { label, operator, values } of constraints) {
      if (operator !== 'in') continue;
      const byValue = this.#valuesOf(label);
      const sets = [...new Set(values)].flatMap((value) => byValue?.get(value) ?? []);
      const count = sets.reduce((sum, { size }) => sum + size, 0);
      if (count < least) {
        fewest = sets;
        least = count;
      }
    }
    const found = fewest?.flatMap((runners) => [...runners]) ?? null;
    if (found === null || this.#withDevices.size === 0 || Object.keys(demand.custom).length === 0) return found;
    return [...new Set(found).union(this.#withDevices)];
  }

  /** Brings the view with this key up to date and returns it. Returns null if the index does not keep it. */
  view<View extends IndexView<Runner>>(kind: ViewKind<Runner, View>, key: string): View | null {
    const kept = this.#views.get(kind)?.get(key);
    if (kept === undefined || !(kept.view instanceof kind.type)) return null;
    const journal = this.#journal;
    for (let at = kept.seen; at < journal.length; at += 1) {
      const runner = journal[at] as Runner;
      if (runner === journal[at + 1]) continue;
      if (this.has(runner)) kept.view.put(runner);
      else kept.view.remove(runner);
    }
    kept.seen = journal.length;
    return kept.view;
  }

  /** Whether the index has room for another view of this kind. */
  mayKeep<View extends IndexView<Runner>>(kind: ViewKind<Runner, View>): boolean {
    return (this.#views.get(kind)?.size ?? 0) < kind.most;
  }

  /** Stores a view, which must be up to date, and maintains it from now on. */
  keep<View extends IndexView<Runner>>(kind: ViewKind<Runner, View>, key: string, view: View): View {
    const views = this.#views.get(kind) ?? new Map<string, Kept<Runner>>();
    this.#views.set(kind, views.set(key, { view, seen: this.#journal.length }));
    return view;
  }

  #shortenJournal(): void {
    const dropped = this.#journal.length >> 1;
    this.#journal = this.#journal.slice(dropped);
    for (const [kind, views] of this.#views) {
      for (const [key, kept] of views) {
        kept.seen -= dropped;
        if (kept.seen < 0) views.delete(key);
      }
      if (views.size === 0) this.#views.delete(kind);
    }
  }

  #valuesOf(label: string): ReadonlyMap<string, ReadonlySet<Runner>> | undefined {
    if (this.#labelCounts.has(label) && !this.#byLabel.has(label)) {
      this.#byLabel.set(label, new Map());
      for (const runner of this.list) this.#enterLabel(runner, label);
    }
    return this.#byLabel.get(label);
  }

  #enterLabels(runner: Runner): void {
    for (const label of Object.keys(runner.record.labels)) {
      this.#labelCounts.set(label, (this.#labelCounts.get(label) ?? 0) + 1);
      this.#enterLabel(runner, label);
    }
  }

  #enterLabel(runner: Runner, label: string): void {
    const { labels } = runner.record;
    const byValue = this.#byLabel.get(label);
    const value = Object.hasOwn(labels, label) ? labels[label] : undefined;
    if (byValue !== undefined && value !== undefined) byValue.set(value, (byValue.get(value) ?? new Set()).add(runner));
  }

  #leaveLabels(runner: Runner, labels: RunnerCapacity['labels']): void {
    for (const [label, value] of Object.entries(labels)) {
      const byValue = this.#byLabel.get(label);
      byValue?.get(value)?.delete(runner);
      if (byValue?.get(value)?.size === 0) byValue.delete(value);
      const left = (this.#labelCounts.get(label) ?? 0) - 1;
      assert(left >= 0, 'the labels of an indexed runner are counted');
      this.#labelCounts.set(label, left);
      if (left > 0) continue;
      this.#labelCounts.delete(label);
      this.#byLabel.delete(label);
    }
  }
}

/** Adds the runner to the set if the value is defined, and removes it otherwise. */
function include<Runner>(set: Set<Runner>, runner: Runner, value: unknown): void {
  if (value !== undefined) set.add(runner);
  else if (set.size > 0) set.delete(runner);
}

/** A set from which random members can be drawn. Deleting one moves the last into its place. */
export class ListedSet<Member> {
  readonly #list: Member[] = [];
  readonly #positions = new Map<Member, number>();

  get list(): readonly Member[] {
    return this.#list;
  }

  has(member: Member): boolean {
    return this.#positions.has(member);
  }

  add(member: Member): void {
    if (!this.has(member)) this.#positions.set(member, this.#list.push(member) - 1);
  }

  delete(member: Member): void {
    const position = this.#positions.get(member);
    if (position === undefined) return;
    this.#positions.delete(member);
    assert(this.#list[position] === member, 'the list and the positions agree');
    const last = this.#list.pop() as Member;
    if (last === member) return;
    this.#list[position] = last;
    this.#positions.set(last, position);
  }
}
