import { z } from 'zod';
import { secretName } from '../../access/secrets/secret.ts';

export const fleetingOptions = z.strictObject({
  start: z
    .enum(['template', 'ssh'])
    .default('template')
    .describe('What starts the worker: the template of the instance group, or one SSH command of the member.'),
  credentialsSecret: secretName
    .optional()
    .describe('The secret that the plugin gets in the variable that its engine names in `credentialsVariable`.'),
});

export type FleetingOptions = z.output<typeof fleetingOptions>;
