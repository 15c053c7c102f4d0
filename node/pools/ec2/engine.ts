import { z } from 'zod';

export const ec2Engine = z.strictObject({
  /** Default: that of the pool's region. Pools cannot change it, so that signed requests go nowhere else. */
  endpoint: z.url({ protocol: /^https?$/ }).optional(),
  /** The profile in this member's AWS files, for pools that name no secrets. */
  profile: z.string().min(1).optional(),
});

export type Ec2Engine = z.output<typeof ec2Engine>;
