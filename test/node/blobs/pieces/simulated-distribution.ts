import { BLOB_LIMITS } from '../../../../node/blobs/bytes/limits.ts';
import type { Transfer } from '../../../../node/blobs/peers/short-messages.ts';
import { Distribution } from '../../../../node/blobs/pieces/distribution.ts';
import type { NodeId } from '../../../../src/base/ids.ts';

interface Receiver {
  readonly id: NodeId;
  readonly have: Uint8Array;
  /** The missing part of each piece that arrives. */
  readonly underWay: Map<Transfer, number>;
  /** When its reader got bytes last; it gets them in their order. */
  readAt: number;
}

export interface SimulatedResult {
  /** The time until all have the blob; 1 is the time in which a member can send it once. */
  readonly time: number;
  /** The copies that each member sent, the holders first. */
  readonly sent: readonly number[];
  /** The longest time in which a reader of a receiver got nothing. */
  readonly pause: number;
}

const LIMITS = { ...BLOB_LIMITS, pieceOverdueMs: 0 };

/**
 * Every holder sends one piece in a unit of time, divided among its transfers, and every receiver `speed` pieces. Receiving
 * takes no time.
 */
export function simulate(options: {
  readonly holders: number;
  readonly receivers: number;
  readonly pieces: number;
  readonly speed?: number;
  /** The speed of the last receiver, if it is another one. */
  readonly lastSpeed?: number;
}): SimulatedResult {
  const { pieces, holders, speed = 1, lastSpeed = speed } = options;
  const distribution = new Distribution(pieces, LIMITS);
  const idOf = (at: number): NodeId => `node-${at}` as NodeId;
  const all = Array.from({ length: holders + options.receivers }, (_, at) => idOf(at));
  for (const id of all.slice(0, holders)) distribution.setCopy(id, 'complete');
  const receivers: Receiver[] = all
    .slice(holders)
    .map((id) => ({ id, have: new Uint8Array(pieces), underWay: new Map(), readAt: 0 }));
  const sent = new Map<NodeId, number>();
  const steps = 8;
  let ticks = 0;
  let pause = 0;
  for (; receivers.some(({ have }) => have.includes(0)); ticks += 1) {
    if (ticks > 100 * pieces * steps) throw new Error('the distribution does not end');
    for (const { id, have, underWay } of receivers) {
      const wanted = have.includes(0) ? LIMITS.piecesReceived - underWay.size : 0;
      const report = { have: have.slice(), underWay: [...underWay.keys()], avoid: [] };
      for (const transfer of distribution.assign(id, report, { wanted, reachable: new Set(all), now: ticks })) {
        for (const other of underWay.keys()) if (other.piece === transfer.piece) underWay.delete(other);
        underWay.set(transfer, 1);
      }
    }
    const transfers = receivers.flatMap(({ underWay }) => [...underWay.keys()]);
    const load = (sender: NodeId): number => transfers.filter(({ from }) => from === sender).length;
    const loads = new Map(all.map((id) => [id, load(id)]));
    for (const receiver of receivers) {
      const { have, underWay } = receiver;
      const next = have.indexOf(0);
      for (const [transfer, missing] of underWay) {
        const sender = all.indexOf(transfer.from);
        const rate = sender < holders ? 1 : sender === all.length - 1 ? lastSpeed : speed;
        const left = missing - rate / steps / (loads.get(transfer.from) ?? 1);
        underWay.set(transfer, left);
        if (left > 1e-9) continue;
        underWay.delete(transfer);
        have[transfer.piece] = 1;
        sent.set(transfer.from, (sent.get(transfer.from) ?? 0) + 1);
      }
      if (have[next] !== 1) continue;
      pause = Math.max(pause, ticks + 1 - receiver.readAt);
      receiver.readAt = ticks + 1;
    }
  }
  const copies = steps * pieces;
  return { time: ticks / copies, sent: all.map((id) => (sent.get(id) ?? 0) / pieces), pause: pause / copies };
}
