import type { Identity } from '../../../../src/access/auth.ts';
import type { StateMoment } from '../../../../src/api/endpoints/endpoint.ts';
import type { Consistency } from '../../../../src/api/fields/fields.ts';
import { definitionOf } from '../../../../src/state/member.ts';
import type { ClusterState, Command } from '../../../../src/state/index.ts';
import type { Member } from '../../member/member.ts';
import { type StateAccess, type StateView, throwIfRefused } from '../../replica/state-access.ts';
import type { CapacityView } from './capacity.ts';
import type { HeapRoom } from './heap-room.ts';

/** Gives requests access to the replicated state, and refuses new history while a heap is nearly full. */
export class StateService implements StateAccess {
  readonly #member: Member;
  readonly #capacity: Pick<CapacityView, 'loadOf'>;
  readonly #room: Pick<HeapRoom, 'expectRoomForHistory'>;

  constructor(member: Member, capacity: Pick<CapacityView, 'loadOf'>, room: Pick<HeapRoom, 'expectRoomForHistory'>) {
    this.#member = member;
    this.#capacity = capacity;
    this.#room = room;
  }

  async read<Value>(consistency: Consistency, view: StateView<Value>): Promise<Value> {
    if (consistency === 'linearizable') await this.#member.replica.barrier();
    return this.#view(view, { ok: true });
  }

  async propose<Value>({ principal }: Identity, command: Command, view: StateView<Value>): Promise<Value> {
    const { replica } = this.#member;
    if (definitionOf(replica.state, command)?.addsHistory?.(command) === true)
      this.#room.expectRoomForHistory(countHistory(replica.state));
    const results = await replica.propose(principal, [command]);
    throwIfRefused(results);
    const [result] = results;
    return this.#view(view, result?.ok === true ? result : { ok: true });
  }

  #view<Value>(view: StateView<Value>, result: StateMoment['result']): Value {
    const { replica } = this.#member;
    return view(replica.state, {
      index: replica.applier.applied,
      loadOf: (id) => this.#capacity.loadOf(id),
      result,
      sees: () => true,
    });
  }
}

function countHistory({ tables }: ClusterState): number {
  return tables.values().reduce((sum, { options, size }) => (options.isHistory === true ? sum + size : sum), 0);
}
