/** The level of version 0.1, which has none of the features. */
export const FIRST_LEVEL = 1;

/**
 * Everything that an earlier version would not understand or would compute differently, with the level that introduces
 * it (`cluster-level.ts`): commands, fields, tables, formats, and changes to what `apply` computes.
 *
 * Old logs must replay with the same results, so the level and the meaning of a released feature never change. Its name
 * may change, because names are not stored.
 */
export const FEATURES = {
  // Jobs

  /** A signal counts as an exit code for `retry.exitCodes`, and a backoff can follow a lost attempt. */
  retryRules: 2,
  /** A job that is retried by hand waits for the jobs that it depends on. */
  retryWithDependencies: 2,
  /** The usage of an attempt includes what was counted for all its processes together. */
  usageOfAllProcesses: 2,
  /** A job shows that a job of another project submitted it. */
  projectOfSubmitter: 2,
  /** An idempotency key can belong to a group, and so to all clients that submit to it. */
  idempotencyPerGroup: 2,
  /** Tokens with the same name have separate idempotency keys. */
  idempotencyPerToken: 2,
  /** Groups that are never closed are removed. */
  idleGroupExpiry: 2,
  /** A final job can be deleted, and a retry says when its record was read. */
  jobDeletion: 3,
  /** A job records the tracing span in which it was submitted. */
  traces: 3,
  /** The texts of `stored-text.ts` are stored in their current wording. */
  rewordedTexts: 3,
  /** The state can hold short logs. */
  keptLogs: 4,
  /** The response to the final report of an attempt states how long its machine keeps the log. */
  localLogRetention: 4,
  /** Members and workers resume a command in a running job instead of starting it again. */
  resumableExec: 4,
  /** An attempt keeps the names of its runner and pool. */
  runnerNamesInAttempts: 5,
  /** Members and workers connect clients to the ports of running jobs. */
  portForwarding: 5,
  /** A group can have a lease, whose expiry cancels it. */
  groupLeases: 5,

  // Fields of the job spec, by their path. Older members and runner processes would ignore them.

  /** A job chooses how it is isolated. */
  'spec.isolation': 2,
  /** An attempt has hard limits. */
  'spec.limits': 2,
  /** A job runs in an image. */
  'spec.image': 2,
  /** Containers run beside a job. */
  'spec.services': 2,
  /** A job chooses its network. */
  'spec.network': 2,
  /** Folders are kept between jobs. */
  'spec.caches': 2,
  /** A job can run the command `quorate`. */
  'spec.commandLine': 2,
  /** A job can change its input files. */
  'spec.inputs.writable': 2,
  /** A service has several host names. */
  'spec.services.aliases': 3,
  /** A cancelled job can get more time than a few seconds. */
  'spec.cancelGracePeriod': 3,
  /** A job can ask for access to its project, and a token can forbid that. */
  'spec.access': 3,
  /** A job names the job that waits for it. */
  'spec.awaitedBy': 3,
  /** A job names runners to avoid. */
  'spec.avoidRunners': 3,
  /** A cache stays on its machine between jobs. */
  'spec.caches.resident': 4,
  /** The machine of a job stores and restores the times and modes of a cache's files. */
  'spec.caches.keepTimes': 5,
  /** The outputs of a job can expire before the job does. */
  'spec.outputsRetention': 5,
  /** Commands run before and after that of a job, outside its image. */
  'spec.helper': 5,
  /** The containers or the sandbox of a job have a folder of its work folder at `/builds`. */
  'spec.buildsFolder': 5,
  /** A job gets a folder of its input tree at another path. */
  'spec.inputs.subtree': 5,
  /** A service can have root privileges on its machine. Tokens, pools and connections to GitLab can allow that. */
  'spec.services.privileged': 4,
  /** A job runs although a service has ended before it listened. */
  'spec.services.optional': 5,
  /** A service can ask for its own address. */
  serviceAddresses: 6,
  /** A container can ask for the size of its `/dev/shm`. */
  sharedMemorySize: 6,
  /** A job can ask for input files that have the time of its start. */
  inputStartTime: 6,
  /** A job gets the result of an equal one instead of running. */
  'spec.reuse': 6,
  /** The log of a job says which inputs, caches and outputs its machine has transferred. */
  'spec.logTransfers': 6,
  /** A job that has run out of memory can be retried with more. */
  memoryRetries: 6,
  /** The reason why no runner is large enough has units. */
  sizesInRefusals: 6,
  /** A job gets only some files of its input tree. */
  'spec.inputs.only': 6,
  /** A job gets only one folder of the outputs of another job. */
  'spec.inputs.outputsOf.path': 6,

  // Queues, projects and scheduling

  /** Projects have settings. */
  projectSettings: 2,
  /** A queue has a setting for the isolation of its jobs. */
  queueIsolation: 2,
  /** Requested memory can be enforced. */
  enforcedMemory: 2,
  /** A job is refused if it alone exceeds a limit of its queue or project. */
  demandWithinLimits: 2,
  /** The cluster counts what the jobs of a project store, and subtracts it when they are purged. */
  storedBytes: 2,
  /** The cluster counts the processor time and the memory that the attempts of each project request and use. */
  projectUsage: 6,
  /** A project can let its pipelines and actions declare their sizes in the ways of other systems. */
  declaredSizes: 6,
  /** A copy of a job for debugging has no identity, and can submit no jobs. */
  debugCopies: 6,
  /** A job can keep its resource group between its attempts. */
  keptResourceGroups: 6,
  /** A job that requests nothing of a resource still counts towards its limits. */
  roundedUpDemand: 3,
  /** A priority can be confined, so that it does not count against all projects. */
  priorityScopes: 3,
  /** Shared limits have a reserve (see `Shares`). A limit that removes records begins with the largest project. */
  sharedLimits: 3,
  /** The limits in `limit-of.ts` are large enough for a month of pipelines. */
  raisedLimits: 5,
  /** Names of schedules and ids of builds are unique in a project, not in the cluster. */
  namesPerProject: 3,
  /** A job lends its processors and permits to the nested jobs that it waits for. */
  lending: 3,
  /** A worker's limit of jobs does not apply to a job that one of its jobs waits for. */
  nestedJobsOnFullWorkers: 4,

  // Runners

  /** Runners that are not members pull jobs. */
  hostedRunners: 2,
  /** A runner is paused when its machine cannot start attempts. */
  pausedRunners: 2,
  /** An attempt says that it was lost with a removed runner. */
  lostWithRemovedRunner: 2,
  /** Only one request of a hosted runner gets an attempt. */
  singleDelivery: 3,
  /** A member reports that its runner process ends as planned. */
  stoppedRunners: 3,
  /** A member registers with its own `lostAfterMs`. */
  leasePerMember: 3,
  /** The loss of a runner names the registration whose lease is over. */
  lossOfRegistration: 3,
  /** Every leader accepts a list of lease renewals. */
  batchedRenewals: 3,
  /** The outcome of an attempt that leaves no files can be kept outside its folder. */
  outcomeSlots: 3,
  /** The jobs of a removed runner wait for the end of its lease. */
  leasesOfRemovedRunners: 4,
  /** A label of a runner keeps isolated jobs from its Android devices. */
  exposedDevices: 4,
  /** The cluster assigns devices to attempts, and constraints can select them by their labels. */
  assignedDevices: 5,

  // These are abilities of a runner process. It outlives an upgrade of its node, so it has a level of its own.

  /** The runner process can run jobs in other ways than as plain processes of its own user. */
  runnerIsolation: 2,
  /** The runner process gives devices to attempts. */
  runnerDevices: 2,
  /** The runner process starts further processes in attempts. */
  runnerExec: 2,
  /** The runner process lets an attempt wait to take over the resources of another. */
  runnerSuccessors: 3,
  /** The runner process lets an attempt reach its own Android devices, and no others. */
  runnerAdbRelay: 4,
  /** The runner process connects clients to the ports of attempts. */
  runnerPorts: 5,

  // Workers and pools

  /** Machines run jobs without being members. */
  workers: 3,
  /** The credential of a worker can be used from one data folder and boot at a time, so copies are refused. */
  workerPlaces: 5,
  /** A job with fields of this level or a later one waits for a worker that knows them. */
  workerLevels: 5,
  /** Pools start and stop machines, and members announce their engines. */
  pools: 3,
  /** The rules of `interruptions.ts` apply to attempts that are lost with a machine. */
  interruptions: 4,
  /** The limit `plannedEnds` applies only on the machines of pools, and at the end of a worker's lifetime. */
  plannedEndsByCause: 5,
  /** Jobs are accepted for any worker that has just left, and not only for a privileged one. */
  restartingWorkers: 6,
  /** A submitted job must fit into the lifetime of a machine with a margin. */
  lifetimeMargin: 4,
  /** A machine that lacks what its pool declares gets no job. */
  drainingOfLackingMachines: 4,
  /** A worker with a limit of jobs is notified of how many more jobs it may run. */
  jobsLeftAtWorkers: 4,
  /** A pool is refused if it has the address of a member with the wrong scheme. */
  memberSchemeCheck: 4,
  /** Outdated machines count as current again if their pool's settings are changed back. */
  revertedPoolSettings: 4,
  /** A pool keeps its settings as they were written. */
  writtenPoolSettings: 4,

  // Access

  /** A token can be limited to projects. */
  grants: 2,
  /** There is an audit log. */
  auditLog: 2,
  /** Identities of other systems are exchanged for tokens, and jobs have identities for other systems. */
  identities: 2,
  /** Only logins have names that begin with an identity provider. */
  reservedLoginNames: 2,
  /** A schedule needs a token that does not come from a login. */
  schedulesRefuseLogins: 2,
  /** A token records the token that created it, and can be revoked with it. */
  tokenCreators: 2,
  /** A join token ends with the token that created it, because new members receive the cluster key. */
  joinTokenEndsWithCreator: 2,
  /** Every token may revoke itself. */
  selfRevocation: 2,
  /** The last token of an administrator cannot be revoked. */
  lastAdminProtection: 2,
  /** An administrator who has lost all tokens can get a new one. */
  tokenRecovery: 2,
  /** All members forward the secrets of tokens with their proposals. */
  forwardedTokenSecrets: 2,
  /** A token can revoke only tokens whose rights it has. */
  strongerTokenProtection: 3,
  /** The secret of a token can be replaced. */
  tokenRotation: 3,
  /** Pipelines that have ended for good keep the earlier token as their owner. */
  rotationSkipsEndedPipelines: 5,
  /** The login of an identity provider can have a client secret, a flow and a redirect address. */
  loginOptions: 3,
  /** A job keeps the limits of the token that wrote it, even if another token resubmits it. */
  keptJobLimits: 3,
  /** Jobs of unprotected refs cannot use protected caches, or replace the images of others. */
  protectedRefs: 4,
  /** Jobs of unprotected refs write to a separate section of Bazel's action cache. */
  actionCacheSections: 5,

  // Content and layers

  /** Content has names, such as the tags of images. */
  contentNames: 2,
  /** The cluster runs the jobs of GitLab servers. */
  gitlabConnections: 2,
  /** The cluster replaces the token of a GitLab runner before it expires, and stores when that renewal is due. */
  gitlabTokenRenewal: 5,
  /** A connection to GitLab has an image for the jobs that name none. */
  gitlabDefaultImage: 5,
  /** Every member reads the frames in the output of a job on a gitlab-runner. */
  framedGitlabLogs: 3,
  /** Small blobs are stored in packs, and copied in batches. */
  packs: 3,
  /** No member stores more than the harmless part of a build event. */
  filteredBuildEvents: 3,
  /** The cluster keeps and advances pipelines. */
  pipelines: 3,
  /** The cluster records test runs. */
  testRuns: 3,
  /** The name of an image can say that it is in the cluster's registry. */
  clusterOnlyImages: 4,
  /** The caches of GitLab jobs contain a list of modes and times. */
  cacheAttributes: 4,
  /** A pipeline has a number in its project, and a title. */
  pipelineNumbers: 4,
  /**
   * Repositories of forges start pipelines, whose jobs have a `RefTrust`. Pipelines name their repository, and the
   * cluster records deployments and reports failures.
   */
  repositories: 6,
  /** The script of a pipeline's job joins a git index that was uploaded in parts. */
  incrementalSources: 5,
  /** A pipeline keeps its plan and its sources while it runs, without a name for its plan. */
  pipelineSources: 5,
  /** A job of a pipeline stops waiting for its `needs` once one is skipped. */
  earlySkips: 5,
  /** A retry of a pipeline resets its failed manual jobs, which then wait to be played again. */
  resetManualJobs: 5,
  /** A manifest that loses its last tag is marked as replaced, and the cluster deletes unused images. */
  unusedImages: 5,
  /** A name records the size of each of its blobs, and a project is charged once for those that its names share. */
  blobSizesOfNames: 6,
  /** The test runs of a pipeline's jobs are kept as long as the pipeline. */
  testRunsStayWithPipeline: 5,
  /** The results of actions are written to more members than blobs are, usually to all. */
  localBuildLookups: 5,
  /** Members notify each other when the write of a result has missed one of them. */
  missedResults: 6,
  /** The results of a project's builds can be discarded. */
  cacheDiscards: 6,
  /** The cluster keeps its content in a bucket, and the disks of the members are a cache of it. */
  bucket: 5,
  /** The cluster can move its content to another bucket or endpoint. */
  bucketMoves: 6,
  /**
   * The deletion of a job ends the retention of its outputs in the bucket. The state records a rebuilt catalog, and
   * since when no outputs have given way.
   */
  bucketReleases: 6,

  // The cluster

  /** A member stops at a command that it does not know, instead of refusing it as malformed. */
  stopAtUnknownCommand: 2,
  /** The time after which the leader raises the level can be set. */
  upgradePolicy: 2,
  /** Members compare their states. */
  stateComparison: 2,
  /** The time of the log can go back. */
  clockCorrection: 2,
  /** Keys in the state database can begin with the name of their table. */
  namedTables: 3,
  /** The cluster key can be replaced. */
  keyRotation: 3,
  /** The cluster records backups, and makes them on a schedule. */
  backups: 3,
  /** Members understand what a restore writes. */
  restoredState: 3,
  /** The S3 address of scheduled backups can have options. */
  s3Options: 4,
  /** An S3 address can have a tenant and `endpoint=profile`, and stored credentials can have certificates. */
  s3Settings: 6,
  /** A change of settings can require that nobody has changed them since they were read. */
  conditionalChanges: 4,
  /** The index of a schedule stays valid for a conditional change while the schedule is planned and fired. */
  scheduleIndexOutlastsFirings: 5,
  /** Records of the state and results of actions are stored with a checksum. */
  valueChecksums: 5,
} as const;

export type Feature = keyof typeof FEATURES;

/** The features that a value uses. An entry is written as `condition && 'feature'`. */
export type UsedFeatures = readonly (Feature | false)[];

/** Returns whether a cluster at this level may use the feature. */
export function levelHas(level: number, feature: Feature): boolean {
  return level >= FEATURES[feature];
}

/** Returns the lowest level that has all these features. */
export function levelNeededFor(features: UsedFeatures): number {
  let level = FIRST_LEVEL;
  for (const feature of features) if (feature !== false) level = Math.max(level, FEATURES[feature]);
  return level;
}
