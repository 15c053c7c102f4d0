import { mapAmounts, NO_CUSTOM, type Resources, toMilli, ZERO } from '../resources/resources.ts';
import { parseSize } from '../base/units.ts';
import type { JobSpec } from './spec.ts';

/** The demand of a job whose spec does not name any resources. */
const DEFAULT_DEMAND: Resources = { ...ZERO, cpuMilli: 1000 };

/**
 * Returns the resources that a spec asks for.
 * @throws Rejection `invalidRequest` for a size that cannot be parsed
 */
export function demandFromSpec(resources: JobSpec['resources']): Resources {
  if (resources === undefined) return DEFAULT_DEMAND;
  const { cpu, memory, gpu, disk, custom } = resources;
  return {
    cpuMilli: cpu === undefined ? DEFAULT_DEMAND.cpuMilli : toMilli(cpu),
    memoryBytes: memory === undefined ? 0 : parseSize(memory),
    gpu: gpu ?? 0,
    diskBytes: disk === undefined ? 0 : parseSize(disk),
    custom: custom === undefined ? NO_CUSTOM : mapAmounts(custom, toMilli),
  };
}
