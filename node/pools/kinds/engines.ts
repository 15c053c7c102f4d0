import { z } from 'zod';
import { identifier } from '../../../src/base/fields.ts';
import { DRIVER_KINDS, type DriverKind } from '../../../src/pools/pool.ts';
import { commandEngine } from '../command/engine.ts';
import { ec2Engine } from '../ec2/engine.ts';
import { fleetingEngine } from '../fleeting/engine.ts';
import { kubernetesEngine } from '../kubernetes/engine.ts';
import { localEngine } from '../local/engine.ts';
import { nomadEngine } from '../nomad/engine.ts';
import { slurmEngine } from '../slurm/engine.ts';

const ENGINES_MAX = 64;

const SCHEMAS: Readonly<Record<DriverKind, z.ZodType<object>>> = {
  local: localEngine,
  kubernetes: kubernetesEngine,
  slurm: slurmEngine,
  nomad: nomadEngine,
  ec2: ec2Engine,
  fleeting: fleetingEngine,
  command: commandEngine,
};

/** An engine of this member's configuration. The schema of its kind has checked `settings`. */
export interface Engine {
  readonly kind: DriverKind;
  readonly settings: object;
}

/** By name. */
export type Engines = Readonly<Record<string, Engine>>;

const kind = z.enum(DRIVER_KINDS, `must be one of ${DRIVER_KINDS.join(', ')}`);

const engine = z.looseObject({ kind }).transform(({ kind, ...given }, context): Engine => {
  const result = SCHEMAS[kind].safeParse(given);
  if (result.success) return { kind, settings: result.data };
  for (const issue of result.error.issues) {
    const isUnknown = issue.code === 'unrecognized_keys';
    const path = isUnknown ? [...issue.path, issue.keys[0] ?? ''] : issue.path;
    context.addIssue({
      code: 'custom',
      path,
      message: isUnknown ? `must not be set: ${kind} has no such setting` : issue.message,
    });
  }
  return z.NEVER;
});

export const namedEngines: z.ZodType<Engines> = z
  .record(identifier, engine, 'must be an object with an engine for each name')
  .refine((all) => Object.keys(all).length <= ENGINES_MAX, `must be at most ${ENGINES_MAX} engines`);

/** Each kind stands for an engine of that name with the default settings. */
export const enginesOfKinds: z.ZodType<Engines> = z.array(kind).transform((kinds, context) => {
  const result = namedEngines.safeParse(Object.fromEntries(kinds.map((kind) => [kind, { kind }])));
  if (result.success) return result.data;
  const [name, ...setting] = result.error.issues[0]?.path.map(String) ?? [];
  context.addIssue(`must not be ${name}, which needs the setting ${setting.join('.')}: define it in engines`);
  return z.NEVER;
});
