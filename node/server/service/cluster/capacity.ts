import { randomBytes } from 'node:crypto';
import { statfs } from 'node:fs/promises';
import { availableParallelism, freemem, loadavg } from 'node:os';
import { z } from 'zod';
import type { RunnerView } from '../../../../src/api/views/views.ts';
import type { NodeId } from '../../../../src/base/ids.ts';
import { loadBeyondJobs } from '../../../../src/scheduling/index.ts';
import type { ChangeEvent, ClusterState } from '../../../../src/state/index.ts';
import { every, type Repeating } from '../../../platform/every.ts';
import { decodeVersioned, encodeVersioned } from '../../../platform/messages/member-protocol.ts';
import type { Member } from '../../member/member.ts';
import { heapShare, type HeapUse, recentHeapShare } from './heap-room.ts';

const PROCESSORS = availableParallelism();

const SAMPLE_MS = 1_000;
/** How often a machine reports its load while that is unchanged. */
const REPEAT_MS = 10_000;
/** Reports that are older than this are ignored. */
const STALE_MS = 30_000;
/** The smallest change that is reported before `REPEAT_MS`, as a fraction. */
const SIGNIFICANT_CHANGE = 0.1;
const SIGNIFICANT_HEAP_CHANGE = 0.05;

const advertSchema = z.strictObject({
  /** The session of the sender: a restarted node starts its sequence again. */
  session: z.string().max(64),
  sequence: z.int().nonnegative(),
  load1: z.number().nonnegative(),
  memoryFree: z.number().nonnegative(),
  diskFree: z.number().nonnegative(),
  /** The used part of the node's heap, from 0 to 1. Absent in reports of earlier versions. */
  heap: z.number().min(0).max(1).optional(),
  /** The number of processors, to compare with `load1`. Absent in reports of earlier versions. */
  processors: z.int().positive().optional(),
});
type Advert = z.infer<typeof advertSchema>;
type Load = NonNullable<RunnerView['load']>;
type Measured = Load & { readonly heap: number };

/** The load that each machine measures and sends by gossip. It may be lost or old: use it only to show and to rank. */
export class CapacityView {
  readonly #member: Member;
  readonly #session = randomBytes(9).toString('base64url');
  readonly #dataDir: string;
  readonly #heapShare = recentHeapShare();
  readonly #adverts = new Map<NodeId, { readonly advert: Advert; readonly at: number }>();
  #timer: Repeating | null = null;
  #sequence = 0;
  #published: { readonly load: Measured; readonly at: number } | null = null;

  constructor(member: Member, options: { readonly dataDir: string }) {
    this.#member = member;
    this.#dataDir = options.dataDir;
  }

  start(): void {
    this.#member.network.onCapacity((from, bytes) => this.#receive(from, bytes));
    this.#timer = every(SAMPLE_MS, () => void this.#sample());
  }

  stop(): void {
    this.#timer?.stop();
  }

  loadOf(node: NodeId): Load | null {
    const heard = this.#adverts.get(node);
    if (heard === undefined || performance.now() - heard.at > STALE_MS) return null;
    const { load1, memoryFree, diskFree } = heard.advert;
    return { load1, memoryFree, diskFree };
  }

  /** Returns how much less the runner has free than the state says, by the last report of its machine. */
  loadBeyondJobs({ allocations }: Pick<ClusterState, 'allocations'>, runner: NodeId): number {
    const load = this.loadOf(runner);
    const processors = this.#adverts.get(runner)?.advert.processors ?? null;
    return loadBeyondJobs(load === null ? null : { ...load, processors }, allocations.get(runner));
  }

  /** Yields the current heap use of this node, and the last reported use of the others. */
  *heaps(): Generator<HeapUse, undefined> {
    yield { node: this.#member.self, share: this.#heapShare() };
    for (const [node, { advert, at }] of this.#adverts) {
      if (node === this.#member.self || advert.heap === undefined || performance.now() - at > STALE_MS) continue;
      yield { node, share: advert.heap };
    }
    return undefined;
  }

  changed(events: readonly ChangeEvent[]): void {
    for (const event of events) if (event.kind === 'node' && event.node === null) this.#adverts.delete(event.id);
  }

  async #sample(): Promise<void> {
    // The report is only advisory, so a disk that cannot be measured is reported as having no free space.
    const disk = await statfs(this.#dataDir).catch(() => null);
    const load: Measured = {
      load1: loadavg()[0] ?? 0,
      memoryFree: freemem(),
      diskFree: disk === null ? 0 : disk.bavail * disk.bsize,
      heap: Math.min(1, heapShare()),
    };
    const now = performance.now();
    const due = this.#published === null || now - this.#published.at >= REPEAT_MS;
    if (!due && this.#published !== null && !differs(load, this.#published.load)) return;
    this.#published = { load, at: now };
    this.#sequence += 1;
    const advert: Advert = { session: this.#session, sequence: this.#sequence, processors: PROCESSORS, ...load };
    this.#adverts.set(this.#member.self, { advert, at: now });
    this.#member.network.publishCapacity(encodeVersioned(advert));
  }

  #receive(from: NodeId, bytes: Uint8Array): void {
    const advert = readAdvert(bytes);
    // Ignore unknown senders, because gossip may still relay the reports of a removed member.
    if (advert === null || !this.#member.replica.state.nodes.has(from)) return;
    const known = this.#adverts.get(from)?.advert;
    if (known?.session === advert.session && known.sequence >= advert.sequence) return;
    this.#adverts.set(from, { advert, at: performance.now() });
  }
}

function readAdvert(bytes: Uint8Array): Advert | null {
  try {
    return advertSchema.parse(decodeVersioned(bytes));
  } catch {
    // Adverts may be lost anyway, so an unreadable one is dropped.
    return null;
  }
}

function differs(a: Measured, b: Measured): boolean {
  return (
    Math.abs(a.load1 - b.load1) > Math.max(SIGNIFICANT_CHANGE, b.load1 * SIGNIFICANT_CHANGE) ||
    Math.abs(a.memoryFree - b.memoryFree) > b.memoryFree * SIGNIFICANT_CHANGE ||
    Math.abs(a.diskFree - b.diskFree) > b.diskFree * SIGNIFICANT_CHANGE ||
    Math.abs(a.heap - b.heap) > SIGNIFICANT_HEAP_CHANGE
  );
}
