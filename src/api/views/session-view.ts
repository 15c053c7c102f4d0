import { z } from 'zod';
import { time } from '../fields/fields.ts';
import type { Wire } from '../fields/wire.ts';
import { grant, scope } from './token-view.ts';

export const callerView = z
  .object({
    id: z.string().nullable().describe('The id of its token. Null: it is a job, or the cluster needs no token.'),
    name: z.string(),
    scopes: z.array(scope).describe('Its permissions in the whole cluster.'),
    grants: z.array(grant).describe('Its permissions in specific projects.'),
    defaultProject: z.string().describe('The project of its requests that name none.'),
    expiresAt: time.nullable(),
  })
  .meta({ id: 'Caller' });
export type CallerView = Wire<typeof callerView>;

export const sessionView = z.object({
  session: z
    .object({
      caller: callerView,
      leader: z.string().nullable().describe('The id of the leader, as far as this node knows.'),
      others: z.array(z.string()).describe('The URLs of the other members, which accept the same login.'),
    })
    .nullable()
    .describe('Null: the request has no valid token.'),
});
export type SessionView = NonNullable<Wire<typeof sessionView>['session']>;
