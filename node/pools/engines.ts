import { z } from 'zod';
import { identifier, stringParsedBy } from '../../src/base/fields.ts';
import { parseDuration } from '../../src/base/units.ts';
import { DRIVER_KINDS, type DriverKind } from '../../src/pools/pool.ts';

// This file defines the engines in a member's configuration. Their schemas are kept apart from the drivers, which are
// loaded at first use.

const ENGINES_MAX = 64;

const path = z.string().min(1).optional();
const command = z.array(z.string().min(1)).min(1);

const localEngine = z.strictObject({
  /** The command that runs `quorate`. Default: the program of this member. */
  program: command.optional(),
  /** Whether the workers get TERM when the member exits, instead of continuing to work for the other members. */
  endWithMember: z.boolean().default(false),
});

export type LocalEngine = z.output<typeof localEngine>;

const kubernetesEngine = z.strictObject({
  /** The path of a kubeconfig. Default: the service account of the Pod that this member runs in. */
  kubeconfig: z.string().min(1).optional(),
  /** Default: the current context of the kubeconfig. */
  context: z.string().min(1).optional(),
  /** The only namespace that pools may use. Default: any that the credentials allow. */
  namespace: z.string().min(1).optional(),
});

export type KubernetesEngine = z.output<typeof kubernetesEngine>;

export const slurmEngine = z.strictObject({
  /** The command that runs `quorate` on a compute node. */
  program: command.default(['quorate']),
  /** Shell text that runs on the compute node before the worker. */
  setup: z.string().optional(),
  /** Environment variables for Slurm's commands, in addition to those of the member. */
  env: z.record(z.string(), z.string()).default({}),
  /** Further arguments for every `sbatch`. The arguments of the driver and the pool take precedence. */
  sbatchArguments: z.array(z.string().regex(/^--\w/, 'must have the form --name or --name=value')).default([]),
  /** The shortest time between two calls of `squeue` for one pool. */
  listInterval: stringParsedBy(parseDuration).default('30s'),
  /**
   * The folder for the output of workers, which compute nodes must have too. Null discards the output. Default: a
   * folder in the home folder.
   */
  outputFolder: z
    .string()
    .regex(/^\/[^%\\]*$/, 'must be an absolute path without % and \\')
    .nullable()
    .optional(),
});

export type SlurmEngine = z.output<typeof slurmEngine>;

export const nomadEngine = z
  .strictObject({
    /** The URL of a Nomad agent. Pools cannot change it, so that the credentials below go nowhere else. */
    address: z.url({ protocol: /^https?$/ }).default('http://127.0.0.1:4646'),
    /** The file with the ACL token for pools without `tokenSecret`. It is read for each request. */
    tokenFile: path,
    /** The certificates that the agent is checked with. Default: those of the system. */
    caFile: path,
    /** The client certificate, for agents that verify their clients. */
    certFile: path,
    keyFile: path,
    /** The command that runs `quorate` in a task. */
    program: command.default(['quorate']),
    /** Shell text that runs in the task before the worker. */
    setup: z.string().optional(),
  })
  .refine(({ certFile, keyFile }) => (certFile === undefined) === (keyFile === undefined), {
    path: ['keyFile'],
    message: 'must be set together with certFile',
  })
  .refine(({ address, caFile, certFile }) => address.startsWith('https:') || (caFile ?? certFile) === undefined, {
    path: ['address'],
    message: 'must begin with https: if caFile or certFile is set',
  });

export type NomadEngine = z.output<typeof nomadEngine>;

const ec2Engine = z.strictObject({
  /**
   * The URL of the EC2 API. Default: that of the pool's region. Pools cannot change it, so that signed requests go
   * nowhere else.
   */
  endpoint: z.url({ protocol: /^https?$/ }).optional(),
  /** The profile in this member's AWS files, for pools that name no secrets. */
  profile: z.string().min(1).optional(),
});

export type Ec2Engine = z.output<typeof ec2Engine>;

/** The engine for one instance group. Plugin settings can name files and programs, so pools cannot set any of them. */
export const fleetingEngine = z.strictObject({
  /** The only pool that may use the group: a pool removes every instance that it does not know. */
  pool: z.string().min(1),
  /** The plugin's program: a path, or a name on the PATH. */
  plugin: z.string().min(1),
  /** What gitlab-runner calls `plugin_config`. */
  settings: z.record(z.string(), z.json()).default({}),
  /** Environment variables for the plugin, in addition to those of the member. */
  env: z.record(z.string(), z.string()).default({}),
  /** The variable in which the plugin gets the pool's `credentialsSecret`. */
  credentialsVariable: z.string().min(1).optional(),
  ssh: z
    .strictObject({
      /** The client, and options that take precedence over those of the driver. */
      command: command.default(['ssh']),
      user: z.string().min(1).optional(),
      port: z.int().min(1).max(65_535).optional(),
      /** A private key that the machines already accept. Without it the plugin provides one. */
      keyFile: z.string().min(1).optional(),
      address: z.enum(['internal', 'external']).default('internal'),
      /** The command that runs `quorate` on a machine. */
      quorate: command.default(['quorate']),
    })
    .prefault({}),
});

export type FleetingEngine = z.output<typeof fleetingEngine>;

const commandEngine = z.strictObject({
  /** The program and its first arguments. The verb is appended. */
  command,
  /** Environment variables for the program, in addition to those of the member. */
  env: z.record(z.string(), z.string()).default({}),
});

export type CommandEngine = z.output<typeof commandEngine>;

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

/** A member's engines by name. */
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

/** Parses a list of driver kinds into engines with default settings, each named after its kind. */
export const enginesOfKinds: z.ZodType<Engines> = z.array(kind).transform((kinds, context) => {
  const result = namedEngines.safeParse(Object.fromEntries(kinds.map((kind) => [kind, { kind }])));
  if (result.success) return result.data;
  const [name, ...setting] = result.error.issues[0]?.path.map(String) ?? [];
  context.addIssue(`must not be ${name}, which needs the setting ${setting.join('.')}: define it in engines`);
  return z.NEVER;
});
