// This table describes the limits that fill up as a cluster ages. Refusals, warnings, metrics, the doctor and the
// console all read it.

export interface LimitGuide {
  /** What the limit counts, as a phrase that can follow "the limit on". */
  readonly what: string;
  readonly unit: 'count' | 'bytes';
  /** Who has the limit: the cluster, each project, or each member. */
  readonly of: 'cluster' | 'project' | 'member';
  /**
   * What happens at the limit. `refuses`: new work or records are refused. `cutsHistory`: old records are removed
   * early.
   */
  readonly effect: 'refuses' | 'cutsHistory';
  /** The ways to make room, the best one first. */
  readonly remedies: readonly [LimitRemedy, ...LimitRemedy[]];
}

/** One way to make room under a limit. */
export interface LimitRemedy {
  readonly how: string;
  /** The command to run. The user fills in the words in capitals, and `…` for the other settings of a node. */
  readonly command: string;
}

const EXPIRE_IMAGES = { how: 'let unused images expire', command: 'quorate project set NAME --image-ttl DURATION' };
/** The remedy that a team can apply without an administrator. */
const DELETE_IMAGES = { how: 'delete images', command: 'skopeo delete docker://HOST/IMAGE:TAG' };
const CANCEL_JOBS = { how: 'cancel waiting jobs', command: 'quorate job cancel ID' };
const DELETE_JOBS = { how: 'delete jobs that have ended', command: 'quorate job delete ID' };
const MORE_BLOB_SPACE = { how: 'give the members more disk and blob space', command: 'quorate up … --blob-space SIZE' };
const MORE_BUCKET_SPACE = {
  how: 'with a bucket, raise its space',
  command: 'quorate storage set ADDRESS --space SIZE',
};
const BACK_UP = { how: 'keep the records that you need in backups', command: 'quorate backup --full TARGET' };

const GUIDE = {
  storage: {
    what: 'inputs, outputs and lasting content',
    unit: 'bytes',
    of: 'project',
    effect: 'refuses',
    remedies: [
      DELETE_JOBS,
      EXPIRE_IMAGES,
      { how: 'raise the limit', command: 'quorate project set NAME --max-storage SIZE' },
    ],
  },
  logs: {
    what: 'logs',
    unit: 'bytes',
    of: 'project',
    effect: 'refuses',
    remedies: [DELETE_JOBS, { how: 'raise the limit', command: 'quorate project set NAME --max-logs SIZE' }],
  },
  /** Refusals report the share of a top-level project under this name. */
  blobSpaceBytes: {
    what: 'content that cannot be evicted',
    unit: 'bytes',
    of: 'project',
    effect: 'refuses',
    remedies: [EXPIRE_IMAGES, DELETE_IMAGES, CANCEL_JOBS, MORE_BLOB_SPACE, MORE_BUCKET_SPACE],
  },

  store: {
    what: 'blobs that cannot be evicted',
    unit: 'bytes',
    of: 'member',
    effect: 'refuses',
    remedies: [EXPIRE_IMAGES, MORE_BLOB_SPACE],
  },
  /** A cluster with a bucket has this limit instead of `store`. */
  bucket: {
    what: 'content in the bucket that cannot be evicted',
    unit: 'bytes',
    of: 'cluster',
    effect: 'refuses',
    remedies: [EXPIRE_IMAGES, MORE_BUCKET_SPACE],
  },
  heap: {
    what: 'memory',
    unit: 'bytes',
    of: 'member',
    effect: 'refuses',
    remedies: [
      CANCEL_JOBS,
      { how: 'give the members more memory', command: 'NODE_OPTIONS=--max-old-space-size=MIB quorate up …' },
    ],
  },

  liveJobs: refusing('jobs that are not final', CANCEL_JOBS),
  idempotencyKeys: refusing('idempotency keys', {
    how: 'submit without a key until the old ones expire, within a day',
    command: 'quorate submit -- COMMAND',
  }),
  groups: refusing('groups', {
    how: 'close unused groups, which are then removed after a week',
    command: 'quorate group close ID',
  }),
  schedules: refusing('schedules', { how: 'delete unused schedules', command: 'quorate schedule delete NAME' }),
  secrets: refusing('secrets', { how: 'delete unused secrets', command: 'quorate secret delete NAME' }),
  contentNames: refusing('lasting names, such as tags', EXPIRE_IMAGES),
  allContentParts: refusing('layers of lasting images', EXPIRE_IMAGES),
  runningPipelines: refusing('running pipelines', { how: 'cancel pipelines', command: 'quorate pipeline cancel ID' }),
  allPipelineSettingsLength: refusing('characters of pipeline settings', {
    how: 'remove the settings of unused projects',
    command: 'quorate pipeline settings --project NAME --clear',
  }),
  tokens: refusing('tokens', { how: 'revoke unused tokens', command: 'quorate token revoke ID' }),
  exchangedTokens: refusing('exchanged identity tokens', {
    how: 'give the providers a shorter ttl',
    command: 'quorate identity-provider set NAME FILE',
  }),
  workers: refusing(
    'workers',
    { how: 'give pools fewer and larger machines', command: 'quorate pool set NAME FILE' },
    { how: 'remove unused workers', command: 'quorate cluster remove ID' },
  ),
  machines: refusing('machines of pools', {
    how: 'give pools fewer and larger machines',
    command: 'quorate pool set NAME FILE',
  }),
  hostedRunners: refusing('hosted runners', { how: 'remove unused runners', command: 'quorate cluster remove ID' }),
  members: refusing('members', { how: 'remove members', command: 'quorate cluster remove ID' }),
  pools: refusing('pools', { how: 'delete unused pools', command: 'quorate pool delete NAME' }),
  queues: refusing('queues with settings', { how: 'delete unused settings', command: 'quorate queue delete NAME' }),
  projects: refusing('projects with settings', {
    how: 'delete unused settings',
    command: 'quorate project delete NAME',
  }),
  gitlabConnections: refusing('connections to GitLab', {
    how: 'disconnect unused servers',
    command: 'quorate gitlab disconnect NAME',
  }),
  repositories: refusing('connected repositories', {
    how: 'disconnect unused repositories',
    command: 'quorate repo disconnect NAME',
  }),
  identityProviders: refusing('identity providers', {
    how: 'delete unused providers',
    command: 'quorate identity-provider delete NAME',
  }),

  finalJobs: cuttingHistory('final jobs', {
    how: 'give jobs that nobody reads a shorter retention',
    command: 'quorate submit --retention DURATION -- COMMAND',
  }),
  pipelines: cuttingHistory('pipelines', BACK_UP),
  pipelineSecretBytes: {
    ...cuttingHistory('private variables of pipelines', {
      how: 'store large values once for the project',
      command: 'quorate pipeline settings --variables-file FILE',
    }),
    unit: 'bytes',
  },
  invocations: cuttingHistory('builds', BACK_UP),
  recordedTestRuns: cuttingHistory('test runs', BACK_UP),
} as const satisfies Readonly<Record<string, LimitGuide>>;

/** The name of a limit that fills up as the cluster ages. */
export type FillingLimit = keyof typeof GUIDE;

export const LIMIT_GUIDE: Readonly<Record<FillingLimit, LimitGuide>> = GUIDE;

/** Returns whether this version knows the limit. A member of a later version may report others. */
export function isFillingLimit(name: string): name is FillingLimit {
  return Object.hasOwn(GUIDE, name);
}

/**
 * Returns the last `FillingLimit` that a message names in parentheses, or null. Refusals and warnings name their limit
 * in this way even if they have no `limit` field.
 */
export function limitNamedIn(text: string): FillingLimit | null {
  const names = Array.from(text.matchAll(/(?<=\()\w+(?=\))/g), ([name]) => name);
  return names.findLast(isFillingLimit) ?? null;
}

/** Appends the ways to make room to a message that says that the limit is reached. */
export function withRemedies(message: string, limit: FillingLimit): string {
  const remedies = LIMIT_GUIDE[limit].remedies.map(({ how, command }) => `${how} (\`${command}\`)`);
  return `${message}; to make room, ${remedies.join(', or ')}`;
}

function refusing(what: string, ...remedies: LimitGuide['remedies']): LimitGuide {
  return { what, unit: 'count', of: 'cluster', effect: 'refuses', remedies };
}

function cuttingHistory(what: string, ...remedies: LimitGuide['remedies']): LimitGuide {
  return { what, unit: 'count', of: 'cluster', effect: 'cutsHistory', remedies };
}
