import { z } from 'zod';
import { mapAmounts, type Resources } from '../../resources/resources.ts';
import type { Wire } from '../fields/wire.ts';

export const resourcesView = z
  .object({
    cpu: z.number(),
    memory: z.number(),
    gpu: z.number(),
    disk: z.number(),
    custom: z.record(z.string(), z.number()),
  })
  .meta({ title: 'ResourceAmounts' });
export type ResourcesView = Wire<typeof resourcesView>;

/** Converts resources to the units of the API. Amounts below zero are shown as 0. */
export function toResourcesView(resources: Resources): ResourcesView {
  return {
    cpu: Math.max(resources.cpuMilli, 0) / 1000,
    memory: Math.max(resources.memoryBytes, 0),
    gpu: Math.max(resources.gpu, 0),
    disk: Math.max(resources.diskBytes, 0),
    custom: mapAmounts(resources.custom, (milli) => Math.max(milli, 0) / 1000),
  };
}
