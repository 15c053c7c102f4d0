import { assert } from '../base/errors.ts';
import type { JobPlan } from '../jobs/plan.ts';
import { DEFAULT_QUEUE, type QueueSettings } from '../jobs/queue-settings.ts';
import { type FrontClass, FrontClasses } from './front-classes.ts';
import { type HeapEntry, IndexedHeap } from './indexed-heap.ts';
import type { Lane } from './lane.ts';
import type { JobQueue } from './queue-order.ts';
import type { QueueUse } from './queue-use.ts';
import { pathOfShare, type ShareAccount, type SharingSettings, weightOfShare } from './share-account.ts';
import { dominantShare, isFull, NO_USE, type ResourceUse } from './use.ts';

/** The queue and the project that a job belongs to. */
export type JobOwner = Pick<JobPlan, 'queue' | 'project'>;

/** The values that decide whose turn it is, the most important first. */
export interface Rank {
  /** The priority of the next job. */
  readonly priority: number;
  /** The dominant share of the live attempts, divided by the weight. */
  readonly share: number;
  /** The virtual time: see `Account`. */
  readonly served: number;
  /** The order key of the next job. */
  readonly key: number;
}

/** The position of one `Lane` in fair-share order. */
export interface LaneTurn extends Rank {
  readonly lane: Lane;
  readonly above: ShareTurn;
  readonly use: ResourceUse;
  /** The lane's next job. */
  readonly head: NonNullable<ReturnType<Lane['first']>>;
}

/** The position in fair-share order of one node of the tree of shares (see `ShareAccount`), with the lanes below it. */
export interface ShareTurn extends Rank {
  readonly name: string;
  /** The parent, or null for the whole cluster. */
  readonly above: ShareTurn | null;
  readonly weight: number;
  readonly use: ResourceUse;
  /** The children in fair-share order, without projects that are at a limit of their queue. */
  readonly below: Pick<IndexedHeap<LaneEntry | ShareEntry>, 'peek' | 'values'>;
  /**
   * Whether all lanes below the share belong to the queue with its name, so that the limits of that queue apply to it.
   */
  readonly isOneQueue: boolean;
}

/** A queue that is open and has queued jobs. */
export interface WaitingQueue {
  readonly settings: QueueSettings;
  readonly byProject: ReadonlyMap<string, LaneTurn>;
}

type Mutable<Value> = { -readonly [Key in keyof Value]: Value[Key] };
type LaneEntry = HeapEntry & Mutable<LaneTurn> & { readonly above: ShareEntry; fronts: readonly FrontClass[] };
interface ShareEntry extends HeapEntry, Mutable<ShareTurn> {
  readonly above: ShareEntry | null;
  readonly below: IndexedHeap<LaneEntry | ShareEntry>;
  readonly byName: Map<string, ShareEntry>;
  /** The depth of the share in the tree, which is 0 for the root. */
  readonly level: number;
  /** The number of lanes below it. */
  lanes: number;
}

interface QueueEntry extends WaitingQueue {
  readonly byProject: Map<string, LaneEntry>;
}

/** The order is rebuilt from scratch once the pending changes exceed both this number and the number of lanes. */
const FEW_CHANGES = 1_000;

interface Sources extends SharingSettings {
  readonly queue: JobQueue;
  readonly use: QueueUse;
}

/**
 * Keeps all lanes in fair-share order between the rounds of the scheduler, because sorting thousands of lanes for each
 * job that ends would be slow. Changes are applied lazily, when the order is read, because many members never read it.
 */
export class TurnOrder {
  readonly #sources: Sources;
  #root = openRoot();
  readonly #queues = new Map<string, QueueEntry>();
  #fronts = new FrontClasses();
  /** The projects with changes, by queue. Null means that the order is built from scratch when it is next read. */
  #changed: Map<string, Set<string>> | null = null;
  #changes = 0;
  /** The number of lanes in the order. */
  #size = 0;
  #capacity: QueueUse['capacity'] | null = null;
  /** Shares below which something has changed, by level. */
  #touched: Set<ShareEntry>[] = [];
  /** The number of lane updates so far. */
  updates = 0;

  constructor(sources: Sources) {
    this.#sources = sources;
  }

  /** Notes a change of the queued jobs, the usage or the account of a project. */
  change({ queue, project }: JobOwner): void {
    const projects = this.#changesOf(queue);
    if (projects === undefined || projects.has(project)) return;
    projects.add(project);
    this.#changes += 1;
    // With more changes than lanes, it is cheaper to build the order from scratch.
    if (this.#changes > Math.max(FEW_CHANGES, this.#size)) this.rebuild();
  }

  /** Forgets the order, because settings of a queue or a project have changed. */
  rebuild(): void {
    this.#changed = null;
    this.#changes = 0;
    this.#root = openRoot();
    this.#queues.clear();
    this.#fronts = new FrontClasses();
    this.#size = 0;
    this.#touched = [];
  }

  /** Returns the share of the whole cluster. Below it, in order, are all owners that may start jobs. */
  root(): ShareTurn {
    this.#update();
    return this.#root;
  }

  /** Returns the classes at the front of the lanes of all open queues. */
  frontClasses(): Pick<FrontClasses, 'ofPriority'> {
    this.#update();
    return this.#fronts;
  }

  /** Returns a queue that is open and has queued jobs, even if it is at a limit. */
  get(queue: string): WaitingQueue | undefined {
    this.#update();
    return this.#queues.get(queue);
  }

  /** Returns the innermost share with queued jobs that contains this project in this queue. */
  shareOf({ queue, project }: JobOwner): ShareTurn {
    this.#update();
    return this.#findShare(queue, project);
  }

  #changesOf(queue: string): Set<string> | undefined {
    const known = this.#changed?.get(queue);
    if (known !== undefined || this.#changed === null) return known;
    const projects = new Set<string>();
    this.#changed.set(queue, projects);
    return projects;
  }

  #update(): void {
    const { queue, use } = this.#sources;
    if (this.#changed === null) {
      this.#changed = new Map([...queue.queues.keys()].map((name) => [name, new Set()]));
    } else if (use.capacity !== this.#capacity) this.#changeShares();
    this.#capacity = use.capacity;
    if (this.#changed.size === 0) return;
    for (const [name, projects] of this.#changed) this.#updateQueue(name, projects);
    this.#changed.clear();
    this.#changes = 0;
    // Shares are updated from the lanes to the root, because the rank of a share depends on what is below it.
    for (let level = this.#touched.length - 1; level > 0; level -= 1) {
      for (const share of this.#touched[level] ?? []) this.#updateShare(share);
    }
    this.#touched = [];
  }

  /**
   * Marks all projects with live attempts as changed, after the capacity has changed. Other projects keep the share 0.
   */
  #changeShares(): void {
    for (const [name, { use, projects }] of this.#sources.use.queues) {
      if (use.running === 0) continue;
      const changed = this.#changesOf(name);
      for (const [project, own] of projects) if (own.use.running > 0) changed?.add(project);
    }
  }

  #updateQueue(name: string, changed: ReadonlySet<string>): void {
    const lanes = this.#sources.queue.queues.get(name)?.lanes;
    const settings = this.#sources.queues.get(name) ?? DEFAULT_QUEUE;
    const known = this.#queues.get(name);
    const isOpen = lanes !== undefined && settings.state === 'open';
    const entry = known ?? { settings, byProject: new Map<string, LaneEntry>() };
    if (isOpen) this.#queues.set(name, entry);
    else this.#queues.delete(name);
    const projects = isOpen && known === undefined ? changed.union(lanes) : changed;
    for (const project of projects) this.#updateLane(entry, { queue: name, project }, lanes?.get(project));
  }

  #updateLane(queue: QueueEntry, owner: JobOwner, lane: Lane | undefined): void {
    this.updates += 1;
    const { project } = owner;
    const known = queue.byProject.get(project);
    if (known !== undefined) this.#fronts.remove(known.fronts);
    const head = this.#queues.has(owner.queue) ? lane?.first() : null;
    if (lane === undefined || head === undefined || head === null) {
      if (known !== undefined) this.#removeLane(queue, known);
      // The lane is not in the order, but its live attempts still count for the shares above it, so those are updated.
      this.#touch(this.#findShare(owner.queue, project));
      return;
    }
    const account = this.#sources.use.queues.get(owner.queue)?.projects.get(project);
    assert(account !== undefined, 'a queued job has an account');
    const { use, served } = account;
    const rank = { priority: head.job.plan.priority, share: this.#shareOf(use, 1), served, key: head.key };
    const now = { lane, head, use, fronts: this.#fronts.add(lane), ...rank };
    const entry = known === undefined ? this.#addLane(queue, owner, now) : Object.assign(known, now);
    if (isFull(use, queue.settings.projectLimits)) entry.above.below.remove(entry);
    else entry.above.below.put(entry);
    this.#touch(entry.above);
  }

  #addLane(queue: QueueEntry, owner: JobOwner, now: Omit<LaneEntry, 'above' | 'heapIndex'>): LaneEntry {
    let above = this.#root;
    above.lanes += 1;
    for (const name of pathOfShare(this.#sources, owner.queue, owner.project)) {
      above = above.byName.get(name) ?? this.#openShare(name, above);
      above.lanes += 1;
    }
    const entry = { ...now, above, heapIndex: -1 };
    queue.byProject.set(owner.project, entry);
    this.#size += 1;
    return entry;
  }

  #removeLane(queue: QueueEntry, entry: LaneEntry): void {
    assert(entry.above.lanes > 0 && this.#size > 0, 'a share counts the lanes below it');
    entry.above.below.remove(entry);
    queue.byProject.delete(entry.lane.project);
    for (let share: ShareEntry | null = entry.above; share !== null; share = share.above) share.lanes -= 1;
    this.#size -= 1;
  }

  #openShare(name: string, above: ShareEntry): ShareEntry {
    const weight = weightOfShare(this.#sources, this.#accountOf({ name, above }));
    const opened = { ...openRoot(), name, above, level: above.level + 1, weight };
    above.byName.set(name, opened);
    return opened;
  }

  #findShare(queue: string, project: string): ShareEntry {
    let share = this.#root;
    for (const name of pathOfShare(this.#sources, queue, project)) {
      const next = share.byName.get(name);
      if (next === undefined) return share;
      share = next;
    }
    return share;
  }

  #touch(share: ShareEntry): void {
    const touched = this.#touched[share.level] ?? new Set();
    touched.add(share);
    this.#touched[share.level] = touched;
  }

  #updateShare(entry: ShareEntry): void {
    const { above, name, below, weight } = entry;
    if (above === null) return;
    this.#touch(above);
    const first = below.peek();
    if (entry.lanes === 0) above.byName.delete(name);
    if (first === undefined) return above.below.remove(entry);
    const { use, served } = this.#accountOf(entry);
    const { priority, key } = first;
    const isOneQueue = above.above === null && entry.lanes === this.#queues.get(name)?.byProject.size;
    Object.assign(entry, { priority, share: this.#shareOf(use, weight), served, key, use, isOneQueue });
    const { queues, use: used } = this.#sources;
    const isAtLimit = isOneQueue && isFull(used.useOf(name), (queues.get(name) ?? DEFAULT_QUEUE).limits);
    if (isAtLimit) above.below.remove(entry);
    else above.below.put(entry);
  }

  #accountOf({ name, above }: Pick<ShareEntry, 'name' | 'above'>): ShareAccount {
    if (above === null) return this.#sources.use.shares;
    const account = this.#accountOf(above).below.get(name);
    assert(account !== undefined, 'a share with queued jobs has an account');
    return account;
  }

  #shareOf(use: ResourceUse, weight: number): number {
    return shareOf(use, this.#sources.use.capacity) / weight;
  }
}

function openRoot(): ShareEntry {
  return {
    name: '',
    above: null,
    below: new IndexedHeap<LaneEntry | ShareEntry>(compareTurns),
    byName: new Map(),
    heapIndex: -1,
    level: 0,
    lanes: 0,
    isOneQueue: false,
    weight: 1,
    use: NO_USE,
    priority: 0,
    share: 0,
    served: 0,
    key: 0,
  };
}

/** Returns the dominant share of this use, or 0 if nothing runs. */
export function shareOf(use: ResourceUse, capacity: QueueUse['capacity']): number {
  return use.running === 0 ? 0 : dominantShare(use, capacity);
}

/** Orders turns so that the one to serve next comes first. */
export function compareTurns(a: Rank, b: Rank): number {
  return b.priority - a.priority || a.share - b.share || a.served - b.served || a.key - b.key;
}
