import type { AssignmentUpdate } from '../../../node/worker/protocol/core.ts';
import { Fault, Rejection } from '../../../src/base/errors.ts';
import type { NodeId } from '../../../src/base/ids.ts';
import type { NodeProcess } from '../node-process.ts';
import type { Simulation } from '../simulation.ts';
import type { Chance } from '../support/chance.ts';
import { FLEET_TIMES } from './fleet-times.ts';
import type { SimMember } from './sim-member.ts';

const DELAY_MS = [0.2, 20] as const;

interface SessionParts {
  readonly simulation: Simulation;
  readonly chance: Chance;
  readonly worker: NodeId;
  readonly process: NodeProcess;
  readonly member: SimMember;
  /** While this holds, messages are lost, and neither side is informed. */
  readonly isPartitioned: () => boolean;
}

/** The connection of a worker to a member. Messages arrive in order, and none follows one that was lost. */
export class SimSession {
  readonly #parts: SessionParts;
  readonly #arrivesAt = { member: 0, worker: 0 };
  #isBroken = false;
  /** The worker no longer uses it. Calls that it has sent may still take effect. */
  isClosed = false;

  constructor(parts: SessionParts) {
    this.#parts = parts;
  }

  /** @returns whether the worker still has a credential; null: there was no answer */
  hello(receive: (update: AssignmentUpdate) => void): Promise<boolean | null> {
    const { simulation, worker } = this.#parts;
    const send = (update: AssignmentUpdate): void => this.#carry('worker', () => receive(update));
    return this.call((member) => member.hello(worker, { send, failed: (error) => simulation.loop.fail(error) }));
  }

  /** @returns null: the outcome is unknown, and the session is closed */
  call<Answer>(handle: (member: SimMember) => Promise<Answer>): Promise<Answer | null> {
    const { simulation, worker, process, member } = this.#parts;
    const { promise, resolve } = Promise.withResolvers<Answer | null>();
    const giveUp = (): void => {
      this.isClosed = true;
      resolve(null);
    };
    const timer = process.after(FLEET_TIMES.callMs, giveUp);
    const answer = async (): Promise<void> => {
      try {
        const value = await handle(member);
        member.feed.flush(worker);
        this.#carry('worker', () => {
          timer.stop();
          resolve(value);
        });
      } catch (error) {
        if (!(error instanceof Fault || error instanceof Rejection)) throw error;
        this.#carry('worker', giveUp);
      }
    };
    this.#carry('member', () => simulation.watch(answer()));
    return promise;
  }

  #carry(to: 'member' | 'worker', arrive: () => void): void {
    const { simulation, chance, process, member, isPartitioned } = this.#parts;
    const { loop } = simulation;
    this.#isBroken ||= isPartitioned() || member.parts.process.life === 'dead';
    if (this.#isBroken || this.isClosed) return;
    // Strictly later, because a delay is rounded when it is added to the time.
    this.#arrivesAt[to] = Math.max(this.#arrivesAt[to] + 1e-6, loop.now + chance.between(...DELAY_MS));
    const owner = to === 'member' ? member.parts.process : process;
    loop.in(this.#arrivesAt[to] - loop.now, owner, () => (to === 'member' || !this.isClosed) && arrive());
  }
}
