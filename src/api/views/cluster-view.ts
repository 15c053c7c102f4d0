import { z } from 'zod';
import { time } from '../fields/fields.ts';
import type { Wire } from '../fields/wire.ts';

export const memberView = z.object({
  id: z.string(),
  role: z.enum(['voter', 'learner', 'worker']),
  addresses: z.array(z.string()),
  http: z.string().nullable(),
  health: z.enum(['alive', 'unreachable', 'unknown']),
  version: z.string(),
  wish: z
    .enum(['voter', 'learner', 'leave'])
    .nullable()
    .meta({ description: 'What a user asked for; null: the leader decides.' }),
  commitIndex: z
    .int()
    .nullable()
    .meta({ description: 'As the member itself reports; null: it was not asked, or did not answer.' }),
  appliedIndex: z.int().nullable(),
  lag: z.int().nullable().meta({
    description: "Entries of the leader's log that it does not hold yet; null: the leader was not asked.",
  }),
  lastSeen: time.nullable().meta({
    description: 'When the leader last heard of it; null: never since it was elected, or the leader was not asked.',
  }),
});
export type MemberView = Wire<typeof memberView>;

export const warningView = z.object({
  code: z.enum([
    'quorumLost',
    'quorumAtRisk',
    'stateDiffers',
    'voterUnreachable',
    'evenVoters',
    'wishPending',
    'runnerPaused',
    'heldByParents',
    'clockWrong',
  ]),
  detail: z.string(),
  member: z.string().nullable().meta({ description: 'The member that it is about.' }),
});
/** What a person should see to. */
export type WarningView = Wire<typeof warningView>;

export const adviceView = warningView.extend({ code: z.enum(['rootJobs']) });
/** How the cluster could be set up more safely. Clients of version 0.1 do not expect these codes among the warnings. */
export type AdviceView = Wire<typeof adviceView>;

export const clusterView = z
  .object({
    clusterId: z.string(),
    node: z.string().meta({ description: 'The node that answered.' }),
    leader: z.string().nullable(),
    term: z.int(),
    commitIndex: z.int(),
    appliedIndex: z.int(),
    members: z.array(memberView),
    level: z.int().optional().meta({
      description:
        'What the members may use; it is raised after an upgrade of all members. Version 0.1 does not send it.',
    }),
    upgrade: z
      .object({
        level: z.int().meta({ description: 'The highest level that this node supports.' }),
        tooOld: z.array(z.string()).meta({ description: 'The members whose version does not support it.' }),
        at: time.nullable().meta({ description: 'When the leader raises the level by itself; null: not planned.' }),
      })
      .nullable()
      .optional()
      .meta({ description: 'What is left of an upgrade; null: nothing.' }),
    faultTolerance: z.int().meta({ description: 'How many more voters may fail before nothing is accepted any more.' }),
    warnings: z.array(warningView),
    advice: z.array(adviceView).optional().meta({ description: 'How it could be set up more safely.' }),
    settings: z.object({
      voters: z.int().meta({ description: 'How many nodes are to vote.' }),
      replaceDeadAfter: z.string().meta({ description: 'A duration, `automatic` or `never`.' }),
      upgradeAfter: z.string().optional().meta({ description: 'A duration or `never`.' }),
      issuerUrl: z.string().optional().meta({ description: 'Of identity tokens of jobs. Left out: jobs have none.' }),
    }),
  })
  .meta({ id: 'Cluster' });
export type ClusterView = Wire<typeof clusterView>;

export const readiness = z
  .object({
    ready: z.boolean(),
    missing: z.array(z.string()).meta({ description: 'What is missing, in words a person understands.' }),
  })
  .meta({ id: 'Readiness' });
/** Whether a node can accept and run jobs. */
export type Readiness = Wire<typeof readiness>;
