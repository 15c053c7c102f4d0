import { levelHas } from '../../../src/base/features.ts';
import { demandFromSpec } from '../../../src/jobs/demand.ts';
import type { JobSpec } from '../../../src/jobs/spec.ts';
import { type Device, deviceRequests } from '../../../src/resources/devices.ts';
import { fits, type Resources, ZERO } from '../../../src/resources/resources.ts';
import type { Obstacle } from './isolation-here.ts';

export interface DeclaredResources {
  readonly total: Resources;
  readonly devices: readonly Device[];
}

/** Why a job cannot get its GPUs or custom resources after a restart of the node. @param level that of the runner process */
export function resourceObstacle(
  { resources }: JobSpec,
  { total, devices }: DeclaredResources,
  level: number,
): Obstacle | null {
  if ((resources?.gpu ?? 0) > total.gpu)
    return { kind: 'missing', reason: 'this machine no longer has the GPUs that the job requests' };
  if (resources?.custom === undefined) return null;
  const { custom } = demandFromSpec(resources);
  if (!fits({ ...ZERO, custom }, total))
    return { kind: 'missing', reason: 'this machine no longer has the custom resources that the job requests' };
  // While the connection is broken, the level is 0. Jobs are begun again when it is back.
  if (levelHas(level, 'runnerDevices') || deviceRequests(custom, devices).length === 0) return null;
  return { kind: 'outdated', reason: 'the runner process of an earlier version cannot give devices to jobs' };
}
