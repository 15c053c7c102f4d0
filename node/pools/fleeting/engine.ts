import { z } from 'zod';

const command = z.array(z.string().min(1)).min(1);

/** One instance group. The settings of plugins can name files and programs, so none of them comes from a pool. */
export const fleetingEngine = z.strictObject({
  /** The only pool that may use the group: a pool removes every instance that it does not know. */
  pool: z.string().min(1),
  /** The plugin's program: a path, or a name on the PATH. */
  plugin: z.string().min(1),
  /** What gitlab-runner calls `plugin_config`. */
  settings: z.record(z.string(), z.json()).default({}),
  /** In addition to the variables of the member. */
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
      /** How Quorate is run on a machine. */
      quorate: command.default(['quorate']),
    })
    .prefault({}),
});

export type FleetingEngine = z.output<typeof fleetingEngine>;
