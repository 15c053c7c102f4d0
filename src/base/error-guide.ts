import type { FaultCode, HttpCode, RejectionCode } from './errors.ts';

export interface ErrorGuide {
  readonly meaning: string;
  /** What the user should do next, or null if the message of the error already says it. */
  readonly remedy: string | null;
}

const RETRY = 'try again in a moment';
const SHOW_MEMBERS = 'check the members: quorate cluster status';

/**
 * The meaning and remedy of each error. docs/reference/errors.md is generated from this table, and the command line
 * shows the remedy.
 */
export const ERROR_GUIDE: Readonly<Record<RejectionCode | FaultCode | HttpCode, ErrorGuide>> = {
  invalidRequest: { meaning: 'The request, or the field that `field` names, is invalid.', remedy: null },
  unknownField: {
    meaning: 'The request has a field that does not exist.',
    remedy: 'see docs/reference/api.md, or /openapi.json of a node, for the valid fields',
  },
  notSupported: { meaning: 'The feature is not supported.', remedy: null },
  tooLarge: { meaning: 'The request exceeds the limit that `limit` names.', remedy: null },
  unauthenticated: {
    meaning: 'The request has no token, or one that is unknown or was revoked.',
    remedy: 'set --token or QUORATE_TOKEN, or log in: quorate login; `quorate up --bootstrap` printed the first token',
  },
  identityRefused: {
    meaning: 'The identity token cannot be exchanged: it is invalid, expired, or from an unknown issuer.',
    remedy: 'see docs/operations/identity.md; show what the cluster accepts: quorate identity-provider list',
  },
  forbidden: {
    meaning: 'The scopes, projects or limits of the token do not allow the request.',
    remedy:
      'stay within what the token allows (check --project), or create another: quorate token create --scope SCOPE',
  },
  notFound: { meaning: 'The path, job or other object does not exist.', remedy: null },
  gone: {
    meaning: 'The object existed and was removed, or its bytes are unavailable.',
    remedy: 'to run a purged job again, submit it with another --idempotency-key',
  },
  conflict: { meaning: 'The object exists with other content, is in use, or has changed.', remedy: null },
  idempotencyConflict: {
    meaning: 'The idempotency key was used for a different request.',
    remedy: 'use another key for another job, or repeat the original request unchanged',
  },
  alreadyFinal: {
    meaning: 'The job has already ended.',
    remedy: 'submit a new job; if it did not succeed, `quorate job retry ID` runs it again',
  },
  wrongState: {
    meaning: 'The state of the job does not allow the operation.',
    remedy: 'check its state: quorate job show ID',
  },
  staleAttempt: { meaning: 'The report is about an attempt that is no longer current.', remedy: null },
  unknownRunner: { meaning: 'No runner has this id.', remedy: 'list the runners: quorate runner list' },
  staleRunner: { meaning: 'The runner was lost or has restarted.', remedy: null },
  queueFull: {
    meaning: 'The cluster has reached the limit of jobs that are not final, or the project its limit of queued jobs.',
    remedy: 'wait for jobs to finish: quorate job list --state queued',
  },
  storageFull: {
    meaning: 'The project has reached its limit for files or logs, or its share of the blob space.',
    remedy: 'see what uses the space: quorate storage show',
  },
  tooManyRequests: {
    meaning: 'The node or the cluster has reached the limit that the message names.',
    remedy: 'make room if the message says how, and otherwise try again in a moment',
  },
  hashMismatch: { meaning: 'The bytes do not match their hash or size.', remedy: null },
  invalidTree: { meaning: 'A tree of files is malformed, or contains a path that escapes it.', remedy: null },
  joinRefused: {
    meaning: 'The join token is missing, unknown or revoked, or the node is already a member.',
    remedy: 'create a join token at a member: quorate token create --join',
  },
  tokenExpired: {
    meaning: 'The token has expired.',
    remedy: 'log in again: quorate login; or create another token: quorate token create',
  },
  tokenUsedUp: {
    meaning: 'The join token, or the token of a pool, has been used the maximum number of times.',
    remedy: 'create another one: quorate token create --uses N, with --join or --worker',
  },
  wrongCluster: { meaning: 'The data folder or the request belongs to another cluster.', remedy: null },
  wrongVersion: {
    meaning: 'The data was written by a version that this one cannot read.',
    remedy: 'use the same version of quorate everywhere: quorate version',
  },
  needsUpgrade: {
    meaning: 'The feature needs a higher level than the cluster has.',
    remedy: 'upgrade or drain the members as the message says, then: quorate cluster upgrade',
  },
  unknownDependency: {
    meaning: 'A job in `dependsOn` does not exist or was purged.',
    remedy: 'list the existing jobs: quorate job list',
  },
  unknownRef: { meaning: 'No earlier line of the batch has this `ref`.', remedy: 'refer to an earlier line' },
  dependencyRefused: {
    meaning: 'The batch line depends on a line that was refused.',
    remedy: null,
  },
  infeasible: {
    meaning: 'No known runner could ever run the job, and its `infeasible` is `refuse`.',
    remedy:
      'compare with the runners: quorate runner list; without --refuse-infeasible the job waits for a suitable one',
  },
  unknownParent: {
    meaning: 'The parent job does not exist or has ended.',
    remedy: 'use a job that has not ended: quorate job list --state running',
  },
  unknownGroup: {
    meaning: 'The group does not exist.',
    remedy: 'list the groups: quorate group list; finished groups are removed after a week',
  },
  groupClosed: { meaning: 'The group accepts no more jobs.', remedy: 'create another group: quorate group create' },
  leaseExpired: {
    meaning: 'The lease of the group was not renewed in time, so its jobs were cancelled.',
    remedy: 'create another group, and renew its lease more often or choose a longer one',
  },
  wrongProject: {
    meaning: 'The job and its group belong to different projects.',
    remedy: 'use the project of the group: --project NAME',
  },
  childLimit: { meaning: 'The parent has too many children, or too many ancestors.', remedy: null },
  unknownSchedule: {
    meaning: 'The schedule does not exist.',
    remedy: 'list the schedules: quorate schedule list',
  },
  unknownSecret: {
    meaning: 'The project of the job has no secret with this name, or its value was lost.',
    remedy: 'list the secrets: quorate secret list; set one: quorate secret set NAME',
  },
  schedulePaused: {
    meaning: 'The schedule is paused and cannot be triggered.',
    remedy: 'resume it first: quorate schedule resume NAME',
  },
  scheduleBusy: {
    meaning: 'A job of the schedule has not ended, and `overlap` does not allow another.',
    remedy: 'wait for that job, or allow overlaps: quorate schedule set NAME --overlap allowAll',
  },
  invalidCron: {
    meaning: 'The cron expression cannot be parsed.',
    remedy: 'write minute, hour, day of month, month and day of week, as in "0 3 * * 1-5"',
  },
  cronNeverFires: { meaning: 'The cron expression matches no time in the future.', remedy: null },
  unknownTimeZone: {
    meaning: 'The time zone does not exist.',
    remedy: 'use an IANA name, as in --time-zone Europe/Stockholm',
  },
  changeInProgress: { meaning: 'Another change of the membership is in progress.', remedy: RETRY },
  invalidChange: { meaning: 'The membership cannot be changed in this way.', remedy: SHOW_MEMBERS },
  enoughVoters: {
    meaning: 'The cluster already has the configured number of voters, and all of them are alive.',
    remedy: 'run `quorate cluster set --voters N` or `quorate cluster demote ID`',
  },
  notVoter: {
    meaning: 'The member does not vote, so it cannot lead.',
    remedy: 'make it a voter first: quorate cluster add ID',
  },
  memberBehind: {
    meaning: 'The member has not received the whole log yet.',
    remedy: 'wait until its lag is small, then try again: quorate cluster status',
  },
  memberUnreachable: { meaning: 'The leader cannot reach the member.', remedy: SHOW_MEMBERS },
  memberRemoved: {
    meaning: 'The node was removed from the cluster, and its id cannot return.',
    remedy: 'join the machine as a new node: quorate rejoin, or quorate cluster add',
  },
  stateDiffers: {
    meaning: 'The state of the node differs from that of the majority of the members.',
    remedy: 'fetch the state from the others: quorate rejoin on that machine',
  },
  quorumAtRisk: {
    meaning: 'Without this voter, no majority would be alive.',
    remedy: 'find the dead members: quorate cluster status; --force makes the change anyway',
  },
  noLeader: {
    meaning: 'The node has no known leader, probably because no majority of the voters is alive.',
    remedy: 'check that a majority of the voters is alive: quorate cluster status --stale',
  },
  notLeader: {
    meaning: 'The leader changed during the request or just before it. The request had no effect.',
    remedy: RETRY,
  },
  overloaded: { meaning: 'The node or the cluster has no capacity for the request.', remedy: RETRY },
  timedOut: {
    meaning: 'The request did not finish in time. It may have taken effect or still do so.',
    remedy:
      'check its effect before you repeat it: quorate job list; check the members: quorate cluster status --stale',
  },
  peerUnreachable: { meaning: 'The node cannot reach another member that it needs.', remedy: SHOW_MEMBERS },
  providerUnreachable: {
    meaning: 'The identity provider does not respond as expected.',
    remedy: 'check its URL, and that this machine can reach it',
  },
  logUnavailable: {
    meaning: 'The output of the attempt is not available.',
    remedy: 'check where it ran: quorate job show ID, quorate runner list',
  },
  blobUnavailable: {
    meaning: 'No reachable member has the blob, but members that may have it cannot be reached.',
    remedy: 'bring these members back: quorate cluster status',
  },
  bucketUnavailable: {
    meaning: "The cluster's bucket does not work, or is too slow. Its content is not lost.",
    remedy: 'see what has failed: quorate storage show',
  },
  runnerUnavailable: {
    meaning: 'The runner process of the machine does not respond.',
    remedy: 'check the runners: quorate runner list',
  },
  diskFull: {
    meaning: 'The disk, or the space for blobs, is full.',
    remedy: 'free space on that machine, or see what uses its space for blobs: quorate storage show',
  },
  diskFailed: { meaning: 'The disk reported an error.', remedy: 'read the log of that node' },
  corrupt: {
    meaning: 'Stored data is damaged.',
    remedy: 'read the log of that node; docs/operations/recovery.md explains how to restore it',
  },
  stopping: { meaning: 'The node is shutting down.', remedy: 'use another node: --url URL' },
  internal: {
    meaning: 'A bug. The log of the node has the details under the id of the request.',
    remedy: 'read the log of that node',
  },
  methodNotAllowed: {
    meaning: 'The path does not support this method; `Allow` lists the supported ones.',
    remedy: null,
  },
  unsupportedMediaType: { meaning: 'The `Content-Type` or `Content-Encoding` is not supported.', remedy: null },
  preconditionFailed: {
    meaning: 'The blob or file is not the one that `If-Match` names.',
    remedy: 'read it again from the start, without If-Match',
  },
  rangeNotSatisfiable: { meaning: 'The requested range is outside the blob or file.', remedy: null },
  badHttp: {
    meaning: 'The request is not valid HTTP, or is plain HTTP where the node serves HTTPS.',
    remedy: null,
  },
};
