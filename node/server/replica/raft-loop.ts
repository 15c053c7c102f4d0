import type { Logger } from 'pino';
import {
  type Effects,
  type Entry,
  type HardState,
  type Index,
  type Input,
  type Message,
  type PersistRequest,
  Raft,
  type RaftOptions,
  type Refusal,
  type RequestId,
  type RoleChange,
  type SnapshotMeta,
  type StoredState,
  type Term,
} from '../../../raft/index.ts';
import { Fault } from '../../../src/base/errors.ts';
import type { NodeId } from '../../../src/base/ids.ts';
import type { TimingConfig } from '../config/config.ts';
import type { PeerNetwork } from '../p2p/network.ts';
import { decodeMessage, encodeMessage } from '../p2p/raft-codec.ts';
import type { LogStore } from '../storage/ports.ts';
import type { Runtime } from './runtime.ts';
import { TickClock, TickWatch } from './ticks.ts';

/** The fraction of the election timeout for which a follower may sleep after a message from the leader. */
const UNWATCHED_SHARE = 0.6;

/** Receives the core's effects for the rest of the replica, in the order in which they happened. */
export interface RaftListener {
  committed(entries: readonly Entry[]): void;
  accepted(id: RequestId, index: Index, term: Term): void;
  refused(refusal: Refusal): void;
  readable(id: RequestId, index: Index): void;
  snapshotWanted(to: NodeId, term: Term): void;
  /**
   * Called when the log has been durably replaced by this snapshot. The core receives `applied` once the promise
   * resolves.
   */
  restore(meta: SnapshotMeta): Promise<void>;
  roleChanged(change: RoleChange): void;
  /** Called when a write to this node's log has become durable. */
  persisted(): void;
  /** Called when the disk has failed or an invariant is violated. This node must then stop. */
  fatal(error: unknown): void;
}

export interface RaftLoopDependencies {
  readonly self: NodeId;
  readonly session: string;
  readonly log: LogStore;
  readonly network: PeerNetwork;
  readonly runtime: Runtime;
  readonly logger: Logger;
}

/**
 * Carries out the effects of the pure core: it owns the log, the network and the clock. It does not interpret entries.
 */
export class RaftLoop {
  readonly #dependencies: RaftLoopDependencies;
  readonly #timing: TimingConfig;
  readonly #raft: Raft;
  readonly #listener: RaftListener;
  readonly #clock: TickClock;
  /** Detects timer delays that would make a read lease unsafe. Null when reads do not depend on a lease. */
  readonly #watch: TickWatch | null;
  #ballot: Pick<HardState, 'term' | 'vote'>;
  #persisting: { readonly since: number; reportedAt: number | null }[] = [];
  #requests = 0;
  #restoring: Index | null = null;
  #stopped = false;

  constructor(
    dependencies: RaftLoopDependencies,
    options: { readonly timing: TimingConfig; readonly raft: RaftOptions; readonly stored: StoredState },
    listener: RaftListener,
  ) {
    this.#dependencies = dependencies;
    this.#timing = options.timing;
    this.#listener = listener;
    this.#ballot = options.stored.hardState;
    const { electionTicks, reads } = options.raft;
    this.#watch = reads === 'lease' ? new TickWatch({ tickMs: options.timing.tickMs, electionTicks }) : null;
    this.#raft = new Raft(
      { id: dependencies.self, session: dependencies.session, random: () => dependencies.runtime.random() },
      options.raft,
      options.stored,
    );
    this.#clock = new TickClock(
      dependencies.runtime,
      { tickMs: options.timing.tickMs, maxTicks: electionTicks },
      {
        quietTicks: () => this.#quietTicks(),
        ticked: (at) => this.#tick(at),
        woke: (now, lateMs) => this.#woke(now, lateMs),
      },
    );
  }

  /** The core's readable state; only this class steps it. */
  get core(): Omit<Raft, 'step'> {
    return this.#raft;
  }

  /** The index of the snapshot that replaced the log and that the state does not include yet. */
  get restoring(): Index | null {
    return this.#restoring;
  }

  /** The term and vote that are durable. Those of the core may be ahead. */
  get ballot(): Pick<HardState, 'term' | 'vote'> {
    return this.#ballot;
  }

  get persistInFlight(): boolean {
    return this.#persisting.length > 0;
  }

  start(): void {
    this.#dependencies.network.onRaft((from, frame) => this.#receive(from, frame));
    this.#clock.start();
  }

  stop(): void {
    this.#stopped = true;
    this.#clock.stop();
  }

  nextRequest(): RequestId {
    this.#requests += 1;
    return this.#requests;
  }

  step(input: Input): void {
    if (this.#stopped) return;
    try {
      this.#clock.catchUp();
      if (isRead(input) && this.#watch?.hasLostTime(this.#dependencies.runtime.now()) === true) {
        this.#carryOut(this.#raft.step({ kind: 'stalled' }));
      }
      this.#carryOut(this.#raft.step(input));
      this.#clock.review();
    } catch (error) {
      this.#listener.fatal(error);
    }
  }

  #woke(now: number, lateMs: number): void {
    this.#watchDisk(now);
    if (lateMs > this.#timing.electionMs) this.step({ kind: 'stalled' });
  }

  #tick(at: number): void {
    if (this.#stopped) return;
    try {
      this.#carryOut(this.#raft.step({ kind: 'tick' }));
      this.#watch?.ticked(at);
    } catch (error) {
      this.#listener.fatal(error);
    }
  }

  /**
   * Returns how many ticks may pass before the timer must fire. If a follower's timer fires late, the delay does not
   * count towards the election timeout, because the leader may be just as overloaded. A follower therefore sleeps for
   * only one heartbeat interval. Just after a message from the leader it sleeps a little longer, so that the next
   * heartbeat postpones the timer before it fires.
   */
  #quietTicks(): number {
    const { heartbeatMs, electionMs, tickMs } = this.#timing;
    const aheadMs = Math.max(heartbeatMs, electionMs * UNWATCHED_SHARE - this.#raft.electionElapsed * tickMs);
    const most = this.#raft.role === 'leader' ? Number.POSITIVE_INFINITY : Math.round(aheadMs / tickMs) - 1;
    return Math.min(this.#raft.quietTicks, this.#ticksUntilDiskIsSlow(), most);
  }

  #ticksUntilDiskIsSlow(): number {
    const oldest = this.#persisting[0];
    if (oldest === undefined) return Number.POSITIVE_INFINITY;
    const { electionMs, tickMs } = this.#timing;
    return Math.floor(((oldest.reportedAt ?? oldest.since) + electionMs - this.#dependencies.runtime.now()) / tickMs);
  }

  #watchDisk(now: number): void {
    const oldest = this.#persisting[0];
    if (oldest === undefined || now - (oldest.reportedAt ?? oldest.since) < this.#timing.electionMs) return;
    if (oldest.reportedAt === null)
      this.#dependencies.logger.warn({ ms: Math.round(now - oldest.since) }, 'the disk is slow to sync the log');
    oldest.reportedAt = now;
    this.step({ kind: 'diskStalled' });
  }

  #receive(from: NodeId, frame: Uint8Array): void {
    const message = decodeMessage(frame);
    if (message === null || message.from !== from || message.to !== this.#dependencies.self) {
      this.#dependencies.logger.warn({ from }, 'dropped a malformed raft message');
      return;
    }
    this.step({ kind: 'message', message });
  }

  #carryOut(effects: Effects): void {
    const { restore } = effects;
    if (restore !== null) {
      if (effects.persist.every((request) => request.snapshot === null)) {
        throw new Fault('corrupt', 'the state on disk ends before the log begins: it was lost or restored from a copy');
      }
      this.#restoring = restore.index;
    }
    for (const message of effects.messages) this.#send(message);
    for (const request of effects.persist) void this.#persist(request, restore);
    if (effects.roleChange !== null) this.#listener.roleChanged(effects.roleChange);
    for (const { id, index, term } of effects.accepted) this.#listener.accepted(id, index, term);
    for (const refusal of effects.refused) this.#listener.refused(refusal);
    if (effects.committed.length > 0) this.#listener.committed(effects.committed);
    for (const { id, index } of effects.reads) this.#listener.readable(id, index);
    for (const { to, term } of effects.snapshots) this.#listener.snapshotWanted(to, term);
  }

  #send(message: Message): void {
    const sent = this.#dependencies.network.sendRaft(message.to, encodeMessage(message));
    if (sent === 'dropped' && message.kind === 'appendEntries') {
      queueMicrotask(() => this.step({ kind: 'unreachable', peer: message.to }));
    }
  }

  async #persist(request: PersistRequest, restore: SnapshotMeta | null): Promise<void> {
    const running = { since: this.#dependencies.runtime.now(), reportedAt: null };
    this.#persisting.push(running);
    try {
      await this.#dependencies.log.persist(request);
      this.#ballot = request.hardState ?? this.#ballot;
      this.#persisting = this.#persisting.filter((other) => other !== running);
      if (this.#stopped) return;
      for (const message of request.messages) this.#send(message);
      this.step({ kind: 'persisted', seq: request.seq });
      if (restore !== null && request.snapshot !== null) {
        await this.#listener.restore(restore);
        if (this.#restoring === restore.index) this.#restoring = null;
        this.step({ kind: 'applied', index: restore.index });
      }
      this.#listener.persisted();
    } catch (error) {
      const fault =
        error instanceof Fault ? error : new Fault('diskFailed', 'the log cannot be written', { cause: error });
      if (!this.#stopped) this.#listener.fatal(fault);
    }
  }
}

function isRead(input: Input): boolean {
  return input.kind === 'read' || (input.kind === 'message' && input.message.kind === 'readIndex');
}
