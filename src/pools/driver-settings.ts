import { z } from 'zod';
import { commandOptions } from './drivers/command.ts';
import { ec2Options } from './drivers/ec2.ts';
import { fleetingOptions } from './drivers/fleeting.ts';
import { kubernetesOptions } from './drivers/kubernetes.ts';
import { nomadOptions } from './drivers/nomad.ts';
import { slurmOptions } from './drivers/slurm.ts';
import { DRIVER_KINDS, type DriverKind, type DriverSettings } from './pool.ts';

const engine = z
  .string()
  .regex(/^[A-Za-z0-9][\w.-]{0,63}$/, 'must be a name of letters, digits and ._-')
  .optional()
  .describe('The name of an engine in the configuration of members. Default: the kind.');

export const driverSchema = z.discriminatedUnion(
  'kind',
  [
    z.strictObject({ kind: z.literal('local'), engine }),
    kubernetesOptions.safeExtend({ kind: z.literal('kubernetes'), engine }),
    slurmOptions.safeExtend({ kind: z.literal('slurm'), engine }),
    nomadOptions.safeExtend({ kind: z.literal('nomad'), engine }),
    ec2Options.safeExtend({ kind: z.literal('ec2'), engine }),
    fleetingOptions.safeExtend({ kind: z.literal('fleeting'), engine }),
    commandOptions.safeExtend({ kind: z.literal('command'), engine }),
  ],
  `must be one of ${DRIVER_KINDS.join(', ')}`,
);

/** The options that decide which machines the driver lists. Only its program knows the parameters of `command`. */
const PLACES: Readonly<Record<DriverKind, readonly string[]>> = {
  local: [],
  kubernetes: ['namespace', 'server'],
  slurm: [],
  nomad: ['namespace', 'region', 'job'],
  ec2: ['region'],
  fleeting: ['start'],
  command: ['parameters'],
};

export function toDriverSettings({
  kind,
  engine: name = kind,
  ...options
}: z.output<typeof driverSchema>): DriverSettings {
  const place = Object.entries(options).filter(([key]) => PLACES[kind].includes(key));
  // A template has the fields of its engine, whose secrets are not ours.
  const secrets = [...new Set(secretsIn({ ...options, template: null }))];
  return {
    kind,
    engine: name,
    options,
    ...(place.length > 0 && { place: Object.fromEntries(place) }),
    ...(secrets.length > 0 && { secrets }),
  };
}

function secretsIn(value: unknown): string[] {
  if (typeof value !== 'object' || value === null) return [];
  return Object.entries(value).flatMap(([key, part]: [string, unknown]) =>
    key.endsWith('Secret') && typeof part === 'string' ? [part] : secretsIn(part),
  );
}
