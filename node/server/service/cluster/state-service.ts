import type { Identity } from '../../../../src/access/auth.ts';
import type { StateMoment } from '../../../../src/api/endpoints/endpoint.ts';
import type { Consistency } from '../../../../src/api/fields/fields.ts';
import type { Command } from '../../../../src/state/proposal.ts';
import type { Replica } from '../../replica/replica.ts';
import { type StateAccess, type StateView, throwIfRefused } from '../../replica/state-access.ts';
import type { CapacityView } from './capacity.ts';

export interface StateServiceDependencies {
  readonly replica: Pick<Replica, 'state' | 'applier' | 'propose' | 'barrier'>;
  readonly capacity: Pick<CapacityView, 'loadOf'>;
}

export class StateService implements StateAccess {
  readonly #dependencies: StateServiceDependencies;

  constructor(dependencies: StateServiceDependencies) {
    this.#dependencies = dependencies;
  }

  async read<Value>(consistency: Consistency, view: StateView<Value>): Promise<Value> {
    if (consistency === 'linearizable') await this.#dependencies.replica.barrier();
    return this.#view(view, { ok: true });
  }

  async propose<Value>({ principal }: Identity, command: Command, view: StateView<Value>): Promise<Value> {
    const results = await this.#dependencies.replica.propose(principal, [command]);
    throwIfRefused(results);
    const [result] = results;
    return this.#view(view, result?.ok === true ? result : { ok: true });
  }

  #view<Value>(view: StateView<Value>, result: StateMoment['result']): Value {
    const { replica, capacity } = this.#dependencies;
    return view(replica.state, {
      index: replica.applier.applied,
      loadOf: (id) => capacity.loadOf(id),
      result,
      sees: () => true,
    });
  }
}
