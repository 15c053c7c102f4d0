import {
  chooseDevices,
  type DeviceHolding,
  type DeviceRequirements,
  requestedKinds,
} from '../matching/device-choice.ts';
import type { Allocation, ClusterState } from '../state/index.ts';
import { holdingsAt } from '../state/placement/index.ts';

/** The devices that are held after the decisions of one call of the scheduler. It chooses them as `assign` will. */
export class DevicesInRound {
  readonly #state: Pick<ClusterState, 'jobs'>;
  /** The holdings at each runner. The map is created on first use, since most rounds concern no device. */
  #holdings: Map<Allocation, DeviceHolding[]> | null = null;

  constructor(state: Pick<ClusterState, 'jobs'>) {
    this.#state = state;
  }

  areFree(allocation: Allocation, requirements: DeviceRequirements): boolean {
    const { record } = allocation;
    return (
      requestedKinds(record, requirements).length === 0 ||
      chooseDevices(record, requirements, this.#holdingsAt(allocation)) !== null
    );
  }

  allocate(allocation: Allocation, requirements: DeviceRequirements): void {
    const { record } = allocation;
    if (requestedKinds(record, requirements).length === 0) return;
    const holdings = this.#holdingsAt(allocation);
    holdings.push({ demand: requirements.demand, devices: chooseDevices(record, requirements, holdings) ?? [] });
  }

  #holdingsAt(allocation: Allocation): DeviceHolding[] {
    this.#holdings ??= new Map();
    const holdings = this.#holdings.get(allocation) ?? holdingsAt(this.#state, allocation);
    this.#holdings.set(allocation, holdings);
    return holdings;
  }
}
