import { z } from 'zod';
import { demandFromSpec } from '../../jobs/demand.ts';
import type { QueueLimits } from '../../jobs/queue-settings.ts';
import { resourcesSchema } from '../../jobs/spec.ts';
import { parseSize } from '../../base/units.ts';

/** Limits of a queue or project in a request. Omitted fields are unchanged; null: no limit. */
export const limitsBody = z
  .strictObject({
    running: z.int().min(0).nullable(),
    cpu: resourcesSchema.shape.cpu.unwrap().nullable(),
    memory: resourcesSchema.shape.memory.unwrap().nullable(),
  })
  .partial();

export function toLimits({ running, cpu, memory }: z.output<typeof limitsBody>): Partial<QueueLimits> {
  return {
    ...(running === undefined ? {} : { running }),
    ...(cpu === undefined ? {} : { cpuMilli: cpu === null ? null : demandFromSpec({ cpu }).cpuMilli }),
    ...(memory === undefined ? {} : { memoryBytes: memory === null ? null : parseSize(memory) }),
  };
}
