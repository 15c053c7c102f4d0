import { refuse } from '../../base/refusal.ts';
import type { Job, LiveJob, Placement } from '../../jobs/job.ts';
import {
  chooseDevices,
  type DeviceHolding,
  type DeviceRequirements,
  requestedKinds,
} from '../../matching/device-choice.ts';
import type { AssignedDevice } from '../../resources/devices.ts';
import { type Allocation, type ClusterState, isLive } from '../tables/state.ts';

type Jobs = Pick<ClusterState, 'jobs'>;

export const NO_FREE_DEVICES = refuse('conflict', 'the runner does not have enough free devices that suit the job');

function holdingOf({ plan, current }: LiveJob): DeviceHolding {
  return { demand: plan.demand, devices: current.devices };
}

/**
 * Returns the devices that the attempts at a runner hold. A successor has devices of its own from its assignment on, so
 * handing it back never moves a device.
 */
export function holdingsAt({ jobs }: Jobs, allocation: Allocation): DeviceHolding[] {
  return [...allocation.jobs].flatMap((id) => {
    const job = jobs.get(id);
    return job !== undefined && isLive(job) ? [holdingOf(job)] : [];
  });
}

/** Returns whether enough suitable devices are free. The attempts are examined only for a job that requests devices. */
export function hasFreeDevices(state: Jobs, allocation: Allocation, requirements: DeviceRequirements): boolean {
  const { record } = allocation;
  return (
    requestedKinds(record, requirements).length === 0 ||
    chooseDevices(record, requirements, holdingsAt(state, allocation)) !== null
  );
}

/** Returns whether enough suitable devices are free once only these attempts are left at the runner. */
export function hasDevicesBeside(
  { record }: Allocation,
  staying: readonly LiveJob[],
  requirements: DeviceRequirements,
): boolean {
  return (
    requestedKinds(record, requirements).length === 0 ||
    chooseDevices(record, requirements, staying.map(holdingOf)) !== null
  );
}

/**
 * Chooses the devices for the next attempt of a job. Devices that a runner could not give to an earlier attempt are
 * chosen last.
 */
export function devicesFor(state: ClusterState, { runner }: Placement, job: Job): readonly AssignedDevice[] {
  const allocation = state.allocations.get(runner);
  if (allocation === undefined || requestedKinds(allocation.record, job.plan).length === 0) return [];
  const avoided = job.past.flatMap(({ causedBy, devices = [] }) => (causedBy === 'preparation' ? devices : []));
  return chooseDevices(allocation.record, job.plan, holdingsAt(state, allocation), avoided) ?? [];
}
