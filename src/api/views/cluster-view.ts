import { z } from 'zod';
import { FINAL_STATES } from '../../jobs/job.ts';
import { type ClusterState, countsByState, jobTotals, oldestQueued } from '../../state/index.ts';
import { count, time } from '../fields/fields.ts';
import type { Wire } from '../fields/wire.ts';
import { backupsView } from './backup-view.ts';
import { bucketView } from './bucket-view.ts';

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
    .describe('The desired role that a user has set, or null if the leader decides.'),
  commitIndex: z
    .int()
    .nullable()
    .describe('The commit index that the member reported; null if it was not queried or did not respond.'),
  appliedIndex: z.int().nullable(),
  lag: z
    .int()
    .nullable()
    .describe("The number of entries of the leader's log that the member lacks; null if the leader was not queried."),
  lastSeen: time
    .nullable()
    .describe(
      "The member's last contact with the leader; null if there was none since the election, or the leader was not queried.",
    ),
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
  member: z.string().nullable().describe('The affected member, or null if the warning concerns no single member.'),
});
/** A condition that needs the attention of an operator. */
export type WarningView = Wire<typeof warningView>;

export const adviceView = warningView.extend({ code: z.enum(['rootJobs']) });
/** Advice for a safer set-up. It is not among the warnings, where clients of version 0.1 do not expect its codes. */
export type AdviceView = Wire<typeof adviceView>;

export const nodeWarningView = z.object({
  code: z.string().describe('The kind of warning, such as `limitsNotEnforced`. Later versions may add codes.'),
  detail: z.string(),
  member: z.string().describe('The member that reports the warning.'),
});
/** A warning that a member cannot follow its configuration fully or safely, such as a limit that it cannot enforce. */
export type NodeWarningView = Wire<typeof nodeWarningView>;

export const clusterView = z
  .object({
    clusterId: z.string(),
    node: z.string().describe('The node that responded.'),
    leader: z.string().nullable(),
    term: z.int(),
    commitIndex: z.int(),
    appliedIndex: z.int(),
    members: z.array(memberView),
    level: z
      .int()
      .optional()
      .describe(
        'The level of the cluster, which determines the features and formats that members may use. It is raised after all members are upgraded. Version 0.1 does not send it.',
      ),
    upgrade: z
      .object({
        level: z.int().describe('The highest level that this node supports.'),
        tooOld: z.array(z.string()).describe('The members whose version does not support that level.'),
        at: time
          .nullable()
          .describe('When the leader will raise the level automatically, or null if that is not planned.'),
      })
      .nullable()
      .optional()
      .describe('The pending upgrade; null if there is none.'),
    faultTolerance: z.int().describe('How many more voters may fail before the cluster stops accepting changes.'),
    warnings: z.array(warningView),
    advice: z.array(adviceView).optional().describe('Recommendations for a safer configuration.'),
    nodeWarnings: z
      .array(nodeWarningView)
      .optional()
      .describe(
        'The ways in which the responding members are weaker than configured. Versions before 0.3 do not report them.',
      ),
    bucket: bucketView.optional().describe('The bucket in which the cluster keeps its content. Absent if it has none.'),
    backups: backupsView
      .optional()
      .describe(
        'The last results and the schedule of backups. Absent below cluster level 3, where backups are not recorded.',
      ),
    settings: z.object({
      voters: z.int().describe('The desired number of voters.'),
      replaceDeadAfter: z.string().describe('When a dead voter is replaced: a duration, `automatic` or `never`.'),
      upgradeAfter: z
        .string()
        .optional()
        .describe('How long after the upgrade of the last member the level is raised: a duration or `never`.'),
      issuerUrl: z
        .string()
        .optional()
        .describe('The issuer of identity tokens of jobs. Absent if these tokens are disabled.'),
    }),
  })
  .meta({ id: 'Cluster' });
export type ClusterView = Wire<typeof clusterView>;

export const readiness = z
  .object({
    ready: z.boolean(),
    missing: z.array(z.string()).describe('Human-readable reasons why the node is not ready.'),
  })
  .meta({ id: 'Readiness' });
/** Whether a node can accept and run jobs. */
export type Readiness = Wire<typeof readiness>;

export const statsView = z
  .object({
    jobs: z
      .object({ waiting: count, queued: count, assigned: count, running: count })
      .describe('The number of jobs that are not final, by state.'),
    totals: z
      .object({
        submitted: count.describe('The number of submitted jobs. A manual retry counts as another submission.'),
        started: count.describe('The number of attempts that were assigned to a runner.'),
        ended: z.record(z.enum(FINAL_STATES), count),
      })
      .describe('Counters since the cluster was created.'),
    oldestQueued: z
      .object({
        id: z.string(),
        name: z.string().nullable(),
        queue: z.string(),
        project: z.string(),
        submittedAt: time,
      })
      .nullable()
      .describe('The queued job that was submitted first, or null if no job is queued.'),
    index: z.int(),
  })
  .meta({ id: 'Stats' });
/** Job statistics of the whole cluster. They are maintained incrementally, not counted for each request. */
export type StatsView = Wire<typeof statsView>;

/** @param appliedIndex the log index of the state */
export function toStatsView(state: ClusterState, appliedIndex: number): StatsView {
  const { started, ended } = jobTotals(state);
  const oldest = oldestQueued(state);
  return {
    jobs: { ...countsByState(state) },
    totals: { submitted: state.cluster?.submissions ?? 0, started, ended },
    oldestQueued:
      oldest === null
        ? null
        : {
            id: oldest.id,
            name: oldest.spec.name ?? null,
            queue: oldest.plan.queue,
            project: oldest.plan.project,
            submittedAt: new Date(oldest.submittedAt).toISOString(),
          },
    index: appliedIndex,
  };
}
