import type { Connection, Stream } from '@libp2p/interface';
import { lpStream } from '@libp2p/utils';
import type { Logger } from 'pino';
import { z } from 'zod';
import { KeyedLock } from '../../../src/async/keyed-lock.ts';
import { asError } from '../../../src/base/errors.ts';
import type { NodeId } from '../../../src/base/ids.ts';
import type { NetworkLimits } from '../../platform/libp2p/limits.ts';
import { answerCodec } from '../../platform/messages/member-protocol.ts';
import {
  breaksPromises,
  type CopyKind,
  copyKindSchema,
  type RaftPosition,
  logPositionSchema,
  type RaftPromises,
} from './log-position.ts';

const POSITION = answerCodec(logPositionSchema);
const VERDICT = answerCodec(z.object({ copy: copyKindSchema.nullable() }));

/**
 * Supplies what the network needs to distinguish members from their copies. A copy is a process that was started from a
 * duplicate or an old image of a member's data folder.
 */
export interface Witness {
  /** Returns the position of this node. */
  position(): RaftPosition;
  /** Returns what the member is known to have promised, or null if nothing is known. */
  promisesOf(member: NodeId): RaftPromises | null;
  /** Records promises that the member has shown. */
  observe(member: NodeId, promises: RaftPromises): void;
  /** Reports that this node has refused a process with the id of this member. */
  foundCopy(member: NodeId, kind: CopyKind): void;
  /** Reports that a member has refused this node. */
  refusedBy(member: NodeId, kind: CopyKind): void;
}

export interface CopyCheckDependencies {
  readonly witness: Witness;
  readonly protocol: string;
  readonly logger: Logger;
  /** Called when this node is refused, after which the node must not contact any member. */
  readonly onRefused: () => void;
}

/**
 * Keeps copies of members out of consensus. Before a connection is used, the process at its other end sends its
 * `RaftPosition`. The process is refused if an earlier process with the same id still answers, or if its position is
 * behind the member's known `RaftPromises`. Members of version 0.4 send no position, and are accepted.
 */
export class CopyCheck {
  readonly #dependencies: CopyCheckDependencies;
  readonly #limits: NetworkLimits;
  readonly #results = new WeakMap<Connection, Promise<boolean>>();
  /** The open connections that were accepted, with the session of the process at their other end. */
  readonly #accepted = new Map<Connection, string>();
  /**
   * Serialises the checks of each member, so that the second of two processes that connect together finds the first
   * among the accepted ones.
   */
  readonly #members = new KeyedLock<NodeId>((member) => member);

  constructor(dependencies: CopyCheckDependencies, limits: NetworkLimits) {
    this.#dependencies = dependencies;
    this.#limits = limits;
  }

  /**
   * Whether the connection may be used; otherwise it is aborted. The peer must have opened or answered a stream on it,
   * because a node that is still starting supports no protocol and would pass as one of an earlier version.
   */
  accepts(connection: Connection): Promise<boolean> {
    let result = this.#results.get(connection);
    if (result === undefined) this.#results.set(connection, (result = this.#check(connection)));
    return result;
  }

  /** Shows this node's position to a member, and reads its verdict. */
  async answer(stream: Stream, connection: Connection): Promise<void> {
    const { witness, onRefused } = this.#dependencies;
    const signal = AbortSignal.timeout(this.#limits.copyCheckMs);
    try {
      const messages = this.#messagesOf(stream);
      await messages.write(this.encodePosition(), { signal });
      const { copy } = VERDICT.decode((await messages.read({ signal })).subarray());
      if (copy === null) return await stream.close({ signal });
      // The verdict of a copy does not count. Copies of several members would otherwise stop their originals.
      if (!(await this.accepts(connection))) return;
      witness.refusedBy(memberAt(connection), copy);
      onRefused();
    } catch (error) {
      stream.abort(asError(error));
    }
  }

  /**
   * Encodes this node's position. Each answer to a ping carries it, so that the members know each other's promises of
   * the last second.
   */
  encodePosition(): Uint8Array {
    return POSITION.encode(this.#dependencies.witness.position());
  }

  observePong(connection: Connection, body: Uint8Array): void {
    if (!this.#accepted.has(connection)) return;
    try {
      this.#dependencies.witness.observe(memberAt(connection), POSITION.decode(body));
    } catch (error) {
      connection.abort(asError(error));
    }
  }

  async #check(connection: Connection): Promise<boolean> {
    const { witness, logger } = this.#dependencies;
    const peer = memberAt(connection);
    const promises = witness.promisesOf(peer);
    try {
      const copy = await this.#ask(connection, (position) =>
        this.#members.run(peer, () => this.#judge(connection, position, promises)),
      );
      if (copy !== null) throw new Error('the peer is a copy of a member');
      return true;
    } catch (error) {
      if (asError(error).name === 'UnsupportedProtocolError') return true;
      logger.debug({ peer, reason: asError(error).message }, 'a connection of a member was not accepted');
      connection.abort(asError(error));
      return false;
    }
  }

  async #judge(
    connection: Connection,
    position: RaftPosition,
    promises: RaftPromises | null,
  ): Promise<CopyKind | null> {
    const { witness } = this.#dependencies;
    const member = memberAt(connection);
    const rivals = [...this.#accepted]
      .filter(([other, session]) => session !== position.session && other.remotePeer.equals(connection.remotePeer))
      .map(([other]) => other);
    let copy: CopyKind | null = null;
    if (await this.#isAnyAlive(rivals)) copy = 'twin';
    else if (promises !== null && breaksPromises(position, promises)) copy = 'outdated';
    if (copy !== null) {
      witness.foundCopy(member, copy);
      return copy;
    }
    for (const rival of rivals) rival.abort(new Error('the member was restarted'));
    if (connection.status !== 'open') throw new Error('the connection closed');
    this.#accepted.set(connection, position.session);
    connection.addEventListener('close', () => this.#accepted.delete(connection));
    witness.observe(member, position);
    return null;
  }

  /**
   * Whether a process still answers on one of the connections. Such a process proves that there is a copy, because the
   * lock of a data folder lets a process start only after the previous one has ended.
   */
  #isAnyAlive(connections: readonly Connection[]): Promise<boolean> {
    return Promise.any(connections.map((connection) => this.#ask(connection, async () => null))).then(
      () => true,
      () => false,
    );
  }

  /** Reads the position of the process at the other end, and sends it the verdict. */
  async #ask(
    connection: Connection,
    judge: (position: RaftPosition) => Promise<CopyKind | null>,
  ): Promise<CopyKind | null> {
    const { streamOpenTimeoutMs, copyCheckMs } = this.#limits;
    const answered = { signal: AbortSignal.timeout(streamOpenTimeoutMs) };
    const finished = { signal: AbortSignal.timeout(copyCheckMs) };
    const stream = await connection.newStream(this.#dependencies.protocol, answered);
    try {
      const messages = this.#messagesOf(stream);
      const copy = await judge(POSITION.decode((await messages.read(answered)).subarray()));
      await messages.write(VERDICT.encode({ copy }), finished);
      // A copy disconnects when it has read the verdict. Aborting the connection earlier could discard the verdict.
      if (copy !== null) await messages.read(finished).catch(() => {});
      else await stream.close(finished);
      return copy;
    } catch (error) {
      stream.abort(asError(error));
      throw error;
    }
  }

  #messagesOf(stream: Stream) {
    return lpStream(stream, { maxDataLength: this.#limits.positionBytes });
  }
}

function memberAt(connection: Connection): NodeId {
  return connection.remotePeer.toString() as NodeId;
}
