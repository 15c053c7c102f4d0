/** What `quorate/client` exports. */
/** The permissions of a request. Each route, RPC or command declares the scope that it needs; `admin` includes all. */
declare const SCOPES: readonly ['jobs:read', 'jobs:write', 'blobs:read', 'blobs:write', 'runners:read', 'runners:write', 'cluster:read', 'cluster:write', 'tokens:write', 'secrets:read', 'secrets:write', 'metrics:read', 'admin'];
type Scope = (typeof SCOPES)[number];
/**
 * There are three kinds of errors. A `Rejection` is one that the caller can act on. A `Fault` means that a disk, a peer
 * or a process failed. A bug is an `AssertionError`, and ends the process.
 */
/** All codes that a caller may receive. The meaning of a code never changes. */
type RejectionCode = 'invalidRequest' | 'unknownField' | 'notSupported' | 'tooLarge' | 'unauthenticated' | 'identityRefused' | 'forbidden' | 'notFound' | 'gone' | 'conflict' | 'idempotencyConflict' | 'alreadyFinal' | 'wrongState' | 'staleAttempt' | 'unknownRunner' | 'staleRunner' | 'queueFull' | 'storageFull' | 'tooManyRequests' | 'hashMismatch' | 'invalidTree' | 'joinRefused' | 'tokenExpired' | 'tokenUsedUp' | 'wrongCluster' | 'wrongVersion' | 'needsUpgrade' | 'unknownDependency' | 'unknownRef' | 'dependencyRefused' | 'infeasible' | 'unknownParent' | 'unknownGroup' | 'groupClosed' | 'wrongProject' | 'childLimit' | 'unknownSchedule' | 'unknownSecret' | 'schedulePaused' | 'scheduleBusy' | 'invalidCron' | 'cronNeverFires' | 'unknownTimeZone' | 'changeInProgress' | 'invalidChange' | 'enoughVoters' | 'notVoter' | 'memberBehind' | 'memberUnreachable' | 'memberRemoved' | 'stateDiffers' | 'quorumAtRisk';
type FaultCode = 'noLeader' | 'notLeader' | 'overloaded' | 'timedOut' | 'peerUnreachable' | 'providerUnreachable' | 'logUnavailable' | 'blobUnavailable' | 'runnerUnavailable' | 'diskFull' | 'diskFailed' | 'corrupt' | 'stopping';
type Outcome = 'succeeded' | 'failed' | 'timedOut' | 'cancelled' | 'lost';
type FinalState = Outcome | 'expired';
type JobState = 'waiting' | 'queued' | 'assigned' | 'running' | FinalState;
interface BlobView {
  readonly hash: string;
  readonly size: number;
  /** The number of nodes that have stored it durably. */
  readonly copies: number;
}
interface RotatedKey {
  /** Names the new key without revealing it. */
  readonly keyId: string;
  /** The members that have it. */
  readonly members: readonly string[];
}
interface PoolCheck {
  /** The member that has asked the engine. */
  readonly member: string;
  /** What was checked. */
  readonly message: string;
}
interface AdmittedWorker {
  readonly id: string;
  readonly clusterId: string;
  readonly pool: string;
  /** The projects whose jobs it runs. Absent: all. */
  readonly projects?: readonly string[];
}
/**
 * A job as its client writes it; only `command` is needed.
 *
 * Durations are written as `"90s"`, `"10m"`, `"1h30m"` or `"7d"`, sizes as `"512MiB"` or as a number of bytes.
 */
interface JobSpec {
  /** The program and its arguments. They are not passed to a shell: write `["sh", "-c", "…"]` to use one. Only jobs with an `image` can leave it empty, which runs what the image defines. */
  readonly command: readonly string[];
  /** `process`: it sees the machine as any process does. `sandbox`: it sees a read-only system, its own files and its own processes. By default, its queue or its machine decides. */
  readonly isolation?: "process" | "sandbox" | undefined;
  /** The container image to run the job in. `command` is passed to its entrypoint. */
  readonly image?: string | {
    /** For example `debian:12`, `registry.example.com/team/app@sha256:…`. */
    readonly name: string;
    /** Replaces the image's entrypoint. Empty: `command` is the program itself. */
    readonly entrypoint?: readonly string[] | undefined;
    /** A name or number, or `USER:GROUP`. */
    readonly user?: string | undefined;
    /** The name of a secret of its project with `USER:PASSWORD` for the registry. */
    readonly credentials?: string | undefined;
  } | undefined;
  /** Containers that run alongside a job with an `image`, such as databases. */
  readonly services?: readonly ({
    readonly image: string;
    /** A host name by which the job reaches the service, besides those made from the name of the image. */
    readonly alias?: string | undefined;
    /** Further host names of the service. They may contain underscores. */
    readonly aliases?: readonly string[] | undefined;
    readonly entrypoint?: readonly string[] | undefined;
    readonly command?: readonly string[] | undefined;
    readonly env?: Readonly<Record<string, string>> | undefined;
    /** The name of a secret of its project with `USER:PASSWORD` for the registry. */
    readonly credentials?: string | undefined;
    /** Makes the service root on its machine, as `docker:dind` needs. The token and the machine must allow it. */
    readonly privileged?: true | undefined;
  })[] | undefined;
  /** Network access of a job in a sandbox or an image: `outgoing` (default), or `none`, which allows only the API of the cluster. */
  readonly network?: "outgoing" | "none" | undefined;
  /** A display name; need not be unique. */
  readonly name?: string | undefined;
  /** The project that it runs for. Default: that of a team's token, or `default`. */
  readonly project?: string | undefined;
  /** The queue that it waits in. Default: `default`. */
  readonly queue?: string | undefined;
  /** Lists and events can be filtered by them. */
  readonly labels?: Readonly<Record<string, string>> | undefined;
  /** Environment variables, in addition to `PATH`, `HOME` and the others that every job gets. */
  readonly env?: Readonly<Record<string, string>> | undefined;
  /** `none`: the job gets only `env` and its secrets, and PATH if these do not set it. */
  readonly baseEnv?: "usual" | "none" | undefined;
  /** Appends the `quorate` command of the node to the PATH of the job, also in a sandbox or an image. */
  readonly commandLine?: boolean | undefined;
  /** What the token in its environment may do. `own`, the default: submit and follow children. `project`: also upload files, use names, images and secrets, and start pipelines and test runs in its project, as far as its submitter may. */
  readonly access?: "own" | "project" | undefined;
  /** Names of secrets of its project. They are set in its environment and masked in its log. */
  readonly secrets?: readonly string[] | undefined;
  /** The directory that it starts in, relative to its work folder. */
  readonly workdir?: string | undefined;
  /** The contents of its standard input. Default: empty. */
  readonly stdin?: string | undefined;
  /** The files in its work folder when it starts. */
  readonly inputs?: JobInputs | undefined;
  /** Paths and patterns of the files to keep from its work folder, for example `reports/*.xml`. */
  readonly outputs?: readonly string[] | undefined;
  /** Folders that are restored from earlier jobs of its project, and stored for later ones. */
  readonly caches?: readonly ({
    /** Any text of one line. Jobs of one project with the same key share the cache. */
    readonly key: string;
    /** The folder, relative to the work folder. */
    readonly path: string;
    /** Key prefixes to try if no cache has the key. The newest match is used. */
    readonly fallback?: readonly string[] | undefined;
    /** `read`: only restore the folder. `write`: only store it. `resident`: a machine passes the folder from job to job without copying it, and stores it only when it has grown. Default: `both`. */
    readonly mode?: "both" | "read" | "write" | "resident" | undefined;
    /** After which attempts the folder is stored. `finished`: after successful and failed ones, but not after cancelled, timed-out or lost ones. Default: `succeeded`. */
    readonly on?: "succeeded" | "failed" | "finished" | undefined;
    /** How long the cache is kept after its last use. Default: 30d. */
    readonly ttl?: string | undefined;
  })[] | undefined;
  /** The resources that it needs. Default: one processor. */
  readonly resources?: JobResources | undefined;
  /** Limits for all its processes together. Without `memory`, its queue decides whether the memory in `resources` is a limit. */
  readonly limits?: {
    /** Bytes, or a size: `512MiB` or `512Mi` is 512 × 2^20 bytes, `512MB` or `512M` is 512 × 10^6. An attempt that needs more fails with the reason `outOfMemory`. */
    readonly memory?: number | string | undefined;
    /** The maximum number of processors, even if others are idle. Fractions are allowed. */
    readonly cpu?: number | undefined;
    /** The maximum number of concurrent processes and threads. */
    readonly processes?: number | undefined;
  } | undefined;
  /** Conditions on the labels of a runner, for example `os == linux`. All must be true. */
  readonly constraints?: readonly string[] | undefined;
  /** Ids of runners, as in `attempts`. The job does not run on them, unless no other runner could take it when it is submitted. */
  readonly avoidRunners?: readonly string[] | undefined;
  /** From 0 to 100; higher priorities run first. */
  readonly priority?: number | undefined;
  /** A duration: how long one attempt may run. */
  readonly timeout?: string | undefined;
  /** A duration of at least `1s`: how long it may run without writing to stdout or stderr. */
  readonly idleTimeout?: string | undefined;
  /** A duration of at most `1h`: the time between TERM and KILL when it is cancelled. Default: `5s`. */
  readonly cancelGracePeriod?: string | undefined;
  /** A duration: how long it may wait in the queue before it is `expired`. */
  readonly queueTimeout?: string | undefined;
  /** It is not queued before this time, in RFC 3339 format. */
  readonly notBefore?: string | undefined;
  /** Jobs that have to be final first. If one of them ends in another state than `on` asks for, this job is cancelled. */
  readonly dependsOn?: readonly JobDependency[] | undefined;
  /** The id of an open group. */
  readonly group?: string | undefined;
  /** The id of a job. Cancelling it cancels this one. Defaults to the current job for submissions from inside a job. */
  readonly parent?: string | undefined;
  /** The id of a job that waits for this one, and lends its processors meanwhile, as a parent does. Requires `jobs:write` in its project. A job that has ended is ignored. */
  readonly awaitedBy?: string | undefined;
  /** Keeps the job running when its parent is cancelled. */
  readonly detach?: boolean | undefined;
  /** Of all jobs of a project with the same resource group, only one is queued or running at a time. */
  readonly resourceGroup?: string | undefined;
  /** `never`: at most one attempt, even when its machine is lost. */
  readonly retry?: "never" | JobRetry | undefined;
  /** What to do when no runner of the cluster could ever run the job, even an idle one: let it `wait`, the default, or `refuse` it. */
  readonly infeasible?: "wait" | "refuse" | undefined;
  /** A duration from `1s` to `365d`: how long it is kept once it is final. Default: `7d`. */
  readonly retention?: string | undefined;
}
interface JobInputs {
  /** The root digest of a tree, for example `sha256:…`. */
  readonly rootDigest?: string | undefined;
  /** Outputs of jobs that it depends on, each in the folder `at`, or at the root. */
  readonly outputsOf?: readonly ({
    readonly job: string;
    readonly at?: string | undefined;
  })[] | undefined;
  /** Folders that exist when it starts. They are created unless the trees contain them. */
  readonly folders?: readonly string[] | undefined;
  /** Gives the job its own writable copies of the files. Default: read-only. */
  readonly writable?: boolean | undefined;
}
interface JobResources {
  /** Number of processors. Fractions are allowed; use 0 for jobs that only wait. */
  readonly cpu?: number | undefined;
  /** Bytes, or a size: `512MiB` or `512Mi` is 512 × 2^20 bytes, `512MB` or `512M` is 512 × 10^6. */
  readonly memory?: number | string | undefined;
  readonly gpu?: number | undefined;
  /** Bytes, or a size: `512MiB` or `512Mi` is 512 × 2^20 bytes, `512MB` or `512M` is 512 × 10^6. */
  readonly disk?: number | string | undefined;
  /** Amounts of custom resources, by the names that the runners declare. */
  readonly custom?: Readonly<Record<string, number>> | undefined;
}
interface JobDependency {
  /** The id of the job. */
  readonly job: string;
  /** The final state that the job must reach. `failed`: any except `succeeded`. `finished`: any. Default: `succeeded`. */
  readonly on?: "succeeded" | "failed" | "finished" | undefined;
}
interface JobRetry {
  /** Maximum number of further attempts after failed or timed-out ones. */
  readonly max?: number | undefined;
  /** Which outcomes are retried. Default: both. */
  readonly on?: readonly ("failed" | "timedOut")[] | undefined;
  /** Only these exit codes are retried. Default: all. */
  readonly exitCodes?: readonly number[] | undefined;
  /** Duration between attempts: `initial`, multiplied by `factor` for each further one, up to `max`. */
  readonly backoff?: {
    readonly initial?: string | undefined;
    readonly factor?: number | undefined;
    readonly max?: string | undefined;
  } | undefined;
  /** Maximum number of further attempts after ones that were lost with their machine. */
  readonly lostMax?: number | undefined;
}
/** A line of a batch: a job that may have a name, and may depend on lines above it by their names. */
interface BatchJobSpec {
  /** The program and its arguments. They are not passed to a shell: write `["sh", "-c", "…"]` to use one. Only jobs with an `image` can leave it empty, which runs what the image defines. */
  readonly command: readonly string[];
  /** `process`: it sees the machine as any process does. `sandbox`: it sees a read-only system, its own files and its own processes. By default, its queue or its machine decides. */
  readonly isolation?: "process" | "sandbox" | undefined;
  /** The container image to run the job in. `command` is passed to its entrypoint. */
  readonly image?: string | {
    /** For example `debian:12`, `registry.example.com/team/app@sha256:…`. */
    readonly name: string;
    /** Replaces the image's entrypoint. Empty: `command` is the program itself. */
    readonly entrypoint?: readonly string[] | undefined;
    /** A name or number, or `USER:GROUP`. */
    readonly user?: string | undefined;
    /** The name of a secret of its project with `USER:PASSWORD` for the registry. */
    readonly credentials?: string | undefined;
  } | undefined;
  /** Containers that run alongside a job with an `image`, such as databases. */
  readonly services?: readonly ({
    readonly image: string;
    /** A host name by which the job reaches the service, besides those made from the name of the image. */
    readonly alias?: string | undefined;
    /** Further host names of the service. They may contain underscores. */
    readonly aliases?: readonly string[] | undefined;
    readonly entrypoint?: readonly string[] | undefined;
    readonly command?: readonly string[] | undefined;
    readonly env?: Readonly<Record<string, string>> | undefined;
    /** The name of a secret of its project with `USER:PASSWORD` for the registry. */
    readonly credentials?: string | undefined;
    /** Makes the service root on its machine, as `docker:dind` needs. The token and the machine must allow it. */
    readonly privileged?: true | undefined;
  })[] | undefined;
  /** Network access of a job in a sandbox or an image: `outgoing` (default), or `none`, which allows only the API of the cluster. */
  readonly network?: "outgoing" | "none" | undefined;
  /** A display name; need not be unique. */
  readonly name?: string | undefined;
  /** The project that it runs for. Default: that of a team's token, or `default`. */
  readonly project?: string | undefined;
  /** The queue that it waits in. Default: `default`. */
  readonly queue?: string | undefined;
  /** Lists and events can be filtered by them. */
  readonly labels?: Readonly<Record<string, string>> | undefined;
  /** Environment variables, in addition to `PATH`, `HOME` and the others that every job gets. */
  readonly env?: Readonly<Record<string, string>> | undefined;
  /** `none`: the job gets only `env` and its secrets, and PATH if these do not set it. */
  readonly baseEnv?: "usual" | "none" | undefined;
  /** Appends the `quorate` command of the node to the PATH of the job, also in a sandbox or an image. */
  readonly commandLine?: boolean | undefined;
  /** What the token in its environment may do. `own`, the default: submit and follow children. `project`: also upload files, use names, images and secrets, and start pipelines and test runs in its project, as far as its submitter may. */
  readonly access?: "own" | "project" | undefined;
  /** Names of secrets of its project. They are set in its environment and masked in its log. */
  readonly secrets?: readonly string[] | undefined;
  /** The directory that it starts in, relative to its work folder. */
  readonly workdir?: string | undefined;
  /** The contents of its standard input. Default: empty. */
  readonly stdin?: string | undefined;
  readonly inputs?: {
    /** The root digest of a tree, for example `sha256:…`. */
    readonly rootDigest?: string | undefined;
    readonly outputsOf?: readonly ({
      readonly job?: string | undefined;
      readonly ref?: string | undefined;
      readonly at?: string | undefined;
    })[] | undefined;
    /** Folders that exist when it starts. They are created unless the trees contain them. */
    readonly folders?: readonly string[] | undefined;
    /** Gives the job its own writable copies of the files. Default: read-only. */
    readonly writable?: boolean | undefined;
  } | undefined;
  /** Paths and patterns of the files to keep from its work folder, for example `reports/*.xml`. */
  readonly outputs?: readonly string[] | undefined;
  /** Folders that are restored from earlier jobs of its project, and stored for later ones. */
  readonly caches?: readonly ({
    /** Any text of one line. Jobs of one project with the same key share the cache. */
    readonly key: string;
    /** The folder, relative to the work folder. */
    readonly path: string;
    /** Key prefixes to try if no cache has the key. The newest match is used. */
    readonly fallback?: readonly string[] | undefined;
    /** `read`: only restore the folder. `write`: only store it. `resident`: a machine passes the folder from job to job without copying it, and stores it only when it has grown. Default: `both`. */
    readonly mode?: "both" | "read" | "write" | "resident" | undefined;
    /** After which attempts the folder is stored. `finished`: after successful and failed ones, but not after cancelled, timed-out or lost ones. Default: `succeeded`. */
    readonly on?: "succeeded" | "failed" | "finished" | undefined;
    /** How long the cache is kept after its last use. Default: 30d. */
    readonly ttl?: string | undefined;
  })[] | undefined;
  /** The resources that it needs. Default: one processor. */
  readonly resources?: JobResources | undefined;
  /** Limits for all its processes together. Without `memory`, its queue decides whether the memory in `resources` is a limit. */
  readonly limits?: {
    /** Bytes, or a size: `512MiB` or `512Mi` is 512 × 2^20 bytes, `512MB` or `512M` is 512 × 10^6. An attempt that needs more fails with the reason `outOfMemory`. */
    readonly memory?: number | string | undefined;
    /** The maximum number of processors, even if others are idle. Fractions are allowed. */
    readonly cpu?: number | undefined;
    /** The maximum number of concurrent processes and threads. */
    readonly processes?: number | undefined;
  } | undefined;
  /** Conditions on the labels of a runner, for example `os == linux`. All must be true. */
  readonly constraints?: readonly string[] | undefined;
  /** Ids of runners, as in `attempts`. The job does not run on them, unless no other runner could take it when it is submitted. */
  readonly avoidRunners?: readonly string[] | undefined;
  /** From 0 to 100; higher priorities run first. */
  readonly priority?: number | undefined;
  /** A duration: how long one attempt may run. */
  readonly timeout?: string | undefined;
  /** A duration of at least `1s`: how long it may run without writing to stdout or stderr. */
  readonly idleTimeout?: string | undefined;
  /** A duration of at most `1h`: the time between TERM and KILL when it is cancelled. Default: `5s`. */
  readonly cancelGracePeriod?: string | undefined;
  /** A duration: how long it may wait in the queue before it is `expired`. */
  readonly queueTimeout?: string | undefined;
  /** It is not queued before this time, in RFC 3339 format. */
  readonly notBefore?: string | undefined;
  readonly dependsOn?: readonly ({
    readonly job?: string | undefined;
    readonly ref?: string | undefined;
    /** The final state that the job must reach. `failed`: any except `succeeded`. `finished`: any. Default: `succeeded`. */
    readonly on?: "succeeded" | "failed" | "finished" | undefined;
  })[] | undefined;
  /** The id of an open group. */
  readonly group?: string | undefined;
  /** The id of a job. Cancelling it cancels this one. Defaults to the current job for submissions from inside a job. */
  readonly parent?: string | undefined;
  /** The id of a job that waits for this one, and lends its processors meanwhile, as a parent does. Requires `jobs:write` in its project. A job that has ended is ignored. */
  readonly awaitedBy?: string | undefined;
  /** Keeps the job running when its parent is cancelled. */
  readonly detach?: boolean | undefined;
  /** Of all jobs of a project with the same resource group, only one is queued or running at a time. */
  readonly resourceGroup?: string | undefined;
  /** `never`: at most one attempt, even when its machine is lost. */
  readonly retry?: "never" | JobRetry | undefined;
  /** What to do when no runner of the cluster could ever run the job, even an idle one: let it `wait`, the default, or `refuse` it. */
  readonly infeasible?: "wait" | "refuse" | undefined;
  /** A duration from `1s` to `365d`: how long it is kept once it is final. Default: `7d`. */
  readonly retention?: string | undefined;
  /** Its name within the batch, of at most 128 characters. */
  readonly ref?: string | undefined;
}
/** A job by its id, or a line above by its `ref`: one of the two. */
interface NamedJob {
  readonly job?: string | undefined;
  readonly ref?: string | undefined;
}
/** Who did what, from where, and whether it was allowed. */
interface AuditEntryView {
  /** `settings`: changes of tokens, members, queues and so on. `access`: commands in running jobs, exchanged identity tokens, backups. `secrets`: their changes, and the jobs that received them. `activity`: jobs, groups, schedules, names. `refused`: refused requests. */
  readonly chain: "settings" | "access" | "secrets" | "activity" | "refused";
  /** The position in its chain, from 1. */
  readonly number: number;
  readonly at: string;
  /** The index in the replicated log. */
  readonly index: number;
  /** The caller, such as `token:NAME` or `job:ID`; `nobody` if it had no valid token. */
  readonly principal: string;
  /** The id of the token. */
  readonly token: string | null;
  /** The address of the client. */
  readonly address: string | null;
  /** The name of the endpoint, such as `createToken`. */
  readonly action: string;
  /** The kind of the objects. */
  readonly kind: string;
  /** Ids or names, at most 64. A token has both. */
  readonly objects: readonly string[];
  /** For a batch, its last job; `objects` contains the first. */
  readonly through: string | null;
  /** The number of objects, or of refused requests. */
  readonly count: number;
  readonly project: string | null;
  /** The error code; null if the request was allowed. */
  readonly refused: string | null;
  /** The hash of the previous entry in its chain. */
  readonly previous: string;
  /** SHA-256 of all other fields. */
  readonly hash: string;
}
interface AuditPageView {
  readonly items: readonly AuditEntryView[];
  readonly nextCursor: string | null;
  /** The last entry of each chain. */
  readonly ends: {
    readonly settings: {
      readonly number: number;
      readonly hash: string;
    };
    readonly access: {
      readonly number: number;
      readonly hash: string;
    };
    readonly secrets: {
      readonly number: number;
      readonly hash: string;
    };
    readonly activity: {
      readonly number: number;
      readonly hash: string;
    };
    readonly refused: {
      readonly number: number;
      readonly hash: string;
    };
  };
}
interface BackupScheduleView {
  readonly cron: string;
  readonly timeZone: string;
  readonly target: string;
  /** How many backups are kept; null: all. */
  readonly keep: number | null;
  /** Whether the backups contain secrets. */
  readonly hasPassphrase: boolean;
  /** False: the leader uses those of its machine. */
  readonly hasCredentials: boolean;
  /** `paused`: the cluster was restored or recovered, and the schedule must be set again. */
  readonly state: "waiting" | "running" | "paused";
  /** The member that makes the running backup. */
  readonly node: string | null;
  /** When the next backup starts; null while none is planned. */
  readonly nextAt: string | null;
  /** The last result since it was set. With `id` and `error`, only the removal of older backups failed. */
  readonly last: {
    readonly at: string;
    readonly id: string | null;
    readonly error: string | null;
  } | null;
}
interface BackupsView {
  readonly lastSuccess: {
    /** When it ended. */
    readonly at: string;
    /** `state`: a single file without content. */
    readonly scope: "full" | "state";
    readonly target: string;
    /** Null for a single file. */
    readonly id: string | null;
  } | null;
  readonly lastFailure: {
    /** When it ended. */
    readonly at: string;
    /** `state`: a single file without content. */
    readonly scope: "full" | "state";
    readonly target: string;
    readonly error: string;
  } | null;
  readonly schedule: BackupScheduleView | null;
}
interface MemberView {
  readonly id: string;
  readonly role: "voter" | "learner" | "worker";
  readonly addresses: readonly string[];
  readonly http: string | null;
  readonly health: "alive" | "unreachable" | "unknown";
  readonly version: string;
  /** The desired role that a user set; null: the leader decides. */
  readonly wish: "voter" | "learner" | "leave" | null;
  /** As reported by the member; null if it was not queried or did not respond. */
  readonly commitIndex: number | null;
  readonly appliedIndex: number | null;
  /** The number of entries of the leader's log that it lacks; null if the leader was not queried. */
  readonly lag: number | null;
  /** Its last contact with the leader; null if there was none since the election, or the leader was not queried. */
  readonly lastSeen: string | null;
}
/** A condition that needs the attention of an operator. */
interface WarningView {
  readonly code: "quorumLost" | "quorumAtRisk" | "stateDiffers" | "voterUnreachable" | "evenVoters" | "wishPending" | "runnerPaused" | "heldByParents" | "clockWrong";
  readonly detail: string;
  /** The affected member. */
  readonly member: string | null;
}
/** How the cluster could be set up more safely. Clients of version 0.1 do not expect these codes among the warnings. */
interface AdviceView {
  readonly code: "rootJobs";
  readonly detail: string;
  /** The affected member. */
  readonly member: string | null;
}
/** Something that a member does not do, or does less safely, than it was configured to. */
interface NodeWarningView {
  /** For example `limitsNotEnforced`. Later versions add codes. */
  readonly code: string;
  readonly detail: string;
  /** The member that reports it. */
  readonly member: string;
}
interface ClusterView {
  readonly clusterId: string;
  /** The node that responded. */
  readonly node: string;
  readonly leader: string | null;
  readonly term: number;
  readonly commitIndex: number;
  readonly appliedIndex: number;
  readonly members: readonly MemberView[];
  /** Determines which features and formats the members may use; raised after all are upgraded. Version 0.1 does not send it. */
  readonly level?: number;
  /** The pending upgrade; null if there is none. */
  readonly upgrade?: {
    /** The highest level that this node supports. */
    readonly level: number;
    /** The members whose version does not support it. */
    readonly tooOld: readonly string[];
    /** When the leader raises the level automatically; null: not planned. */
    readonly at: string | null;
  } | null;
  /** How many more voters may fail before the cluster stops accepting changes. */
  readonly faultTolerance: number;
  readonly warnings: readonly WarningView[];
  /** Recommendations for a safer configuration. */
  readonly advice?: readonly AdviceView[];
  /** What is weaker than configured on the members that responded. Versions before 0.3 do not report it. */
  readonly nodeWarnings?: readonly NodeWarningView[];
  /** Absent below level 3, where backups are not recorded. */
  readonly backups?: BackupsView;
  readonly settings: {
    /** The desired number of voters. */
    readonly voters: number;
    /** A duration, `automatic` or `never`. */
    readonly replaceDeadAfter: string;
    /** A duration or `never`. */
    readonly upgradeAfter?: string;
    /** The issuer of identity tokens of jobs. Absent: these tokens are disabled. */
    readonly issuerUrl?: string;
  };
}
/** Whether a node can accept and run jobs. */
interface Readiness {
  readonly ready: boolean;
  /** Human-readable reasons why the node is not ready. */
  readonly missing: readonly string[];
}
/** Job statistics of the whole cluster. They are maintained incrementally, not counted for each request. */
interface StatsView {
  /** The number of jobs that are not final, by state. */
  readonly jobs: {
    readonly waiting: number;
    readonly queued: number;
    readonly assigned: number;
    readonly running: number;
  };
  /** Counters since the cluster was created. */
  readonly totals: {
    /** Submitted jobs. A manual retry counts as another submission. */
    readonly submitted: number;
    /** Attempts that were assigned to a runner. */
    readonly started: number;
    readonly ended: Readonly<Record<"succeeded" | "failed" | "timedOut" | "cancelled" | "lost" | "expired", number>>;
  };
  /** The queued job that was submitted first. */
  readonly oldestQueued: {
    readonly id: string;
    readonly name: string | null;
    readonly queue: string;
    readonly project: string;
    readonly submittedAt: string;
  } | null;
  readonly index: number;
}
interface ContentNameView {
  /** The kind of name, such as `cache` or `image`. */
  readonly space: string;
  readonly project: string;
  readonly name: string;
  /** The blob, or the root of the tree, as `sha256:…`. */
  readonly digest: string;
  readonly content: "tree" | "blob";
  /** Further blobs that the name keeps from eviction. */
  readonly parts: readonly string[];
  /** The size of all its files. */
  readonly bytes: number;
  readonly attributes: Readonly<Record<string, string>>;
  /** The principal that set it last. */
  readonly owner: string;
  readonly createdAt: string;
  readonly changedAt: string;
  /** The approximate time of its last use: not every use is recorded. */
  readonly usedAt: string;
  /** How long it is kept after its last use; null: no expiry. */
  readonly ttl: string | null;
  /** When it expires unless it is used before. */
  readonly expiresAt: string | null;
}
/** Why a job is in its current state. */
type ExplanationView = {
  readonly state: "succeeded" | "failed" | "timedOut" | "cancelled" | "lost" | "expired";
  readonly reason: string | null;
} | {
  readonly state: "assigned" | "running";
  readonly runner: string;
  readonly attempt: number;
  /** Its nested jobs that are not final. While there are any, it lends its processors. Absent below cluster level 3. */
  readonly lendsTo?: number;
  /** What keeps it from starting, such as inputs on nodes that cannot be reached. */
  readonly waitsFor?: string;
  /** The job for which it is being preempted; null if it is not. */
  readonly makesRoomFor: {
    readonly job: string;
    readonly priority: number;
    readonly since: string;
  } | null;
  /** How often the job was preempted, and the maximum. */
  readonly preempted: {
    readonly times: number;
    readonly most: number;
  };
} | {
  readonly why: "dependencies";
  readonly missing: readonly string[];
  readonly state: "waiting";
  /** Why it cannot start as long as jobs wait for their nested jobs: they hold something that cannot be lent. */
  readonly deadlock?: string;
  /** Jobs of its group or resource group that are queued or running. */
  readonly inside?: number;
  /** Jobs that wait ahead of it. */
  readonly ahead?: number;
} | {
  readonly why: "notBefore" | "backoff";
  readonly until: string;
  readonly state: "waiting";
  /** Why it cannot start as long as jobs wait for their nested jobs: they hold something that cannot be lent. */
  readonly deadlock?: string;
  /** Jobs of its group or resource group that are queued or running. */
  readonly inside?: number;
  /** Jobs that wait ahead of it. */
  readonly ahead?: number;
  /** Why the last attempt is repeated. */
  readonly reason?: string;
} | {
  readonly why: "resourceGroup" | "group";
  readonly state: "waiting";
  /** Why it cannot start as long as jobs wait for their nested jobs: they hold something that cannot be lent. */
  readonly deadlock?: string;
  /** Jobs of its group or resource group that are queued or running. */
  readonly inside?: number;
  /** Jobs that wait ahead of it. */
  readonly ahead?: number;
} | {
  readonly state: "queued";
  /** Why it cannot start as long as jobs wait for their nested jobs: they hold something that cannot be lent. */
  readonly deadlock?: string;
  /** Jobs that certainly run before it: those of higher priority, and older ones of its queue and project. */
  readonly ahead: number;
  readonly runners: number;
  /** Runners that could run it if they were idle. 0: it cannot start on any known runner. */
  readonly able: number;
  /** Runners that have room for it now. */
  readonly fitting: number;
  readonly reasons: readonly ({
    /** `draining`: drained or paused. `executor`: hosted runners, which run only jobs with a constraint on the label `executor`. `parents`: full of jobs whose children are not final, which may be waiting for them. */
    readonly kind: "lost" | "draining" | "executor" | "attempts" | "parents";
    /** The number of runners that this reason excludes. A runner may be counted for several reasons. */
    readonly runners: number;
  } | {
    readonly kind: "paused";
    readonly queue: string;
    /** The number of runners that this reason excludes. A runner may be counted for several reasons. */
    readonly runners: number;
  } | {
    readonly kind: "limit";
    /** Whether it limits the whole queue, or the project within it. */
    readonly of: "queue" | "project";
    readonly name: string;
    /** The limit is that of a project, for its jobs in all queues together. */
    readonly queues?: "all";
    /** The number of runners that this reason excludes. A runner may be counted for several reasons. */
    readonly runners: number;
    readonly limit: "running" | "cpuMilli" | "memoryBytes";
    readonly wanted: number;
    readonly used: number;
    readonly most: number;
  } | {
    readonly kind: "constraint";
    readonly constraint: string;
    /** The number of runners that this reason excludes. A runner may be counted for several reasons. */
    readonly runners: number;
  } | {
    readonly kind: "resource";
    /** The name includes the unit, except for custom resources. */
    readonly resource: string;
    readonly wanted: number;
    /** The largest free amount on any ready runner. */
    readonly mostFree: number;
    /** The largest total amount on any ready runner. */
    readonly mostTotal: number;
    /** The number of runners that this reason excludes. A runner may be counted for several reasons. */
    readonly runners: number;
  })[];
  /** Each runner that cannot take it now, counted once, for its most lasting obstacle. The last entry is closest to starting it. Absent before 0.4.0. */
  readonly obstacles?: readonly ({
    readonly kind: "otherProjects" | "executor" | "lost" | "stopped" | "draining" | "paused" | "endingSoon" | "precaution" | "attempts";
    readonly runners: number;
  } | {
    readonly kind: "constraint";
    readonly constraint: string;
    readonly runners: number;
  } | {
    readonly kind: "size" | "room";
    readonly resource: string;
    readonly wanted: number;
    /** The largest total (`size`) or free amount (`room`) among these runners. */
    readonly most: number;
    readonly runners: number;
  })[];
  /** Ready workers that are excluded for further reasons. Absent: none. */
  readonly workers?: {
    /** Their pools do not serve the project of the job. */
    readonly otherProjects: number;
    /** They end before the timeout of the job would be reached. */
    readonly endingSoon: number;
    /** This job, or one that runs there, has ended together with earlier machines. Absent: 0. */
    readonly precaution?: number;
  };
  /** The pools that serve its project, the cheapest first. Absent: none. */
  readonly pools?: readonly ({
    readonly name: string;
    /** Why it requests no further machine for the job. `held`: a pause or a limit holds the job back. `unmanaged`: no live member has its engine. `full`: it has its `max`. `notNeeded`: there is or will be room elsewhere. `open`: it grows as far as such jobs need. */
    readonly outlook: "unsuitable" | "held" | "paused" | "unmanaged" | "backingOff" | "full" | "notNeeded" | "open";
    /** Why its machines are unsuitable. */
    readonly reason?: string;
    /** Its machines that have not joined yet, with the time and the engine's message of the oldest. */
    readonly starting?: {
      readonly machines: number;
      readonly since: string;
      readonly message?: string;
    };
    readonly problem?: {
      readonly kind: "shortage" | "refused" | "unreachable" | "machine";
      readonly message: string;
      readonly since: string;
      readonly retryAt: string;
    };
  })[];
  /** At equal priority, the smaller weighted share comes first. Queues without settings count as `default`, and projects as their top-level project. */
  readonly turn: {
    readonly queue: string;
    readonly weight: number;
    readonly queueShare: number;
    readonly project: string;
    readonly projectWeight: number;
    readonly projectShare: number;
  };
  /** The runner on which attempts are being preempted for it, and how many of them are still stopping. */
  readonly claim: {
    readonly runner: string;
    readonly since: string;
    readonly stopping: number;
  } | null;
  /** Running attempts of lower priority. */
  readonly lower: {
    /** Attempts that may be preempted for it. */
    readonly preemptible: number;
    /** The other attempts, by the reason why they cannot be preempted. */
    readonly spared: Readonly<Record<"queue" | "retryNever" | "preemptions" | "ending", number>>;
  };
  /** How often the job was preempted, and the maximum. */
  readonly preempted: {
    readonly times: number;
    readonly most: number;
  };
};
interface GitlabConnectionView {
  readonly name: string;
  /** The URL of the server, such as `https://gitlab.example`. */
  readonly url: string;
  /** CA certificates that verify the server, in PEM format. */
  readonly ca?: string;
  /** Its jobs may use `docker:dind`, which makes them root on their machines. */
  readonly privileged?: true;
  readonly maxJobs: number;
  /** Fields for all jobs from this server. Jobs without an image run in a sandbox. */
  readonly job: {
    /** The project that it runs for. Default: that of a team's token, or `default`. */
    readonly project?: string | undefined;
    /** The queue that it waits in. Default: `default`. */
    readonly queue?: string | undefined;
    /** The resources that it needs. Default: one processor. */
    readonly resources?: JobResources | undefined;
    /** Limits for all its processes together. Without `memory`, its queue decides whether the memory in `resources` is a limit. */
    readonly limits?: {
      /** Bytes, or a size: `512MiB` or `512Mi` is 512 × 2^20 bytes, `512MB` or `512M` is 512 × 10^6. An attempt that needs more fails with the reason `outOfMemory`. */
      readonly memory?: number | string | undefined;
      /** The maximum number of processors, even if others are idle. Fractions are allowed. */
      readonly cpu?: number | undefined;
      /** The maximum number of concurrent processes and threads. */
      readonly processes?: number | undefined;
    } | undefined;
    /** Conditions on the labels of a runner, for example `os == linux`. All must be true. */
    readonly constraints?: readonly string[] | undefined;
    /** From 0 to 100; higher priorities run first. */
    readonly priority?: number | undefined;
    /** `never`: at most one attempt, even when its machine is lost. */
    readonly retry?: "never" | JobRetry | undefined;
    /** `process`: it sees the machine as any process does. `sandbox`: it sees a read-only system, its own files and its own processes. By default, its queue or its machine decides. */
    readonly isolation?: "process" | "sandbox" | undefined;
    /** Network access of a job in a sandbox or an image: `outgoing` (default), or `none`, which allows only the API of the cluster. */
    readonly network?: "outgoing" | "none" | undefined;
    /** What the token in its environment may do. `own`, the default: submit and follow children. `project`: also upload files, use names, images and secrets, and start pipelines and test runs in its project, as far as its submitter may. */
    readonly access?: "own" | "project" | undefined;
  };
  /** Jobs whose result has not been reported to the server yet. */
  readonly jobs: number;
  /** `closing`: it was disconnected, and is deleted when its last job has ended. */
  readonly state: "connected" | "failing" | "closing";
  /** Why the cluster gets no jobs from it. */
  readonly problem: string | null;
}
interface GroupView {
  readonly id: string;
  readonly name: string | null;
  readonly project: string;
  readonly labels: Readonly<Record<string, string>>;
  readonly state: "open" | "closed" | "finished";
  readonly maxRunning: number | null;
  readonly failFast: boolean;
  /** How many of its jobs are in each state. */
  readonly counts: Readonly<Record<"waiting" | "queued" | "assigned" | "running" | "succeeded" | "failed" | "timedOut" | "cancelled" | "lost" | "expired", number>>;
  readonly createdBy: string;
  readonly createdAt: string;
  readonly finishedAt: string | null;
  /** Who or what cancelled its jobs; null if the group was not cancelled. */
  readonly cancelledBy: string | null;
  readonly index: number;
}
interface IdentityProviderView {
  readonly name: string;
  /** The URL of the provider, exactly as in the `iss` claim of its tokens. */
  readonly issuer: string;
  /** The `aud` of the tokens that are meant for this cluster. */
  readonly audience: string;
  /** Its public keys. Default: fetched from the provider. */
  readonly keys?: {
    readonly keys: readonly ({
      readonly kty: "RSA" | "EC" | "OKP";
    })[];
  };
  /** CA certificates that verify the server, in PEM format. */
  readonly ca?: string;
  readonly login?: {
    readonly clientId: string;
    readonly scope: string;
    readonly clientSecret?: string;
    readonly flow?: "device" | "browser";
    readonly redirectUri?: string;
  };
  readonly ttl: string;
  readonly rules: readonly ({
    readonly claims: Readonly<Record<string, string>>;
    readonly scopes: readonly ("jobs:read" | "jobs:write" | "blobs:read" | "blobs:write" | "runners:read" | "runners:write" | "cluster:read" | "cluster:write" | "tokens:write" | "secrets:read" | "secrets:write" | "metrics:read" | "admin")[];
    readonly grants: readonly ({
      /** Names of projects; `team-a/*` stands for all that begin with `team-a/`. */
      readonly projects: readonly string[];
      readonly scopes: readonly ("jobs:read" | "jobs:write" | "blobs:read" | "blobs:write" | "secrets:read" | "secrets:write")[];
      /** Its jobs may have privileged services, which are root on their machines. Only `admin` can grant this. */
      readonly privileged?: true | undefined;
      /** The queues that its jobs may use. Default: all. */
      readonly queues?: readonly string[] | undefined;
      /** The highest priority of its jobs. Default: any, but one above 50 counts only within the project. */
      readonly priority?: number | undefined;
      /** How its jobs may be isolated. Default: `sandbox` and `image`. A `process` can reach other jobs and the data of the node. */
      readonly isolation?: readonly ("process" | "sandbox" | "image")[] | undefined;
      /** The images that its jobs may use, such as `team-a/*` or `docker.io/library/debian`. Default: all. */
      readonly images?: readonly string[] | undefined;
      /** The secrets of the projects that its jobs may use, such as `CI_*`. Default: all. */
      readonly secrets?: readonly string[] | undefined;
      /** Its jobs run only on runners whose label `pool` has one of these values. Default: all runners. */
      readonly pools?: readonly string[] | undefined;
      /** Its jobs cannot have `"access": "project"`. Default: they can. */
      readonly access?: "own" | undefined;
    })[];
  })[];
}
/** A build, or another run of a build tool. What the tool has not reported is null. */
interface InvocationView {
  readonly id: string;
  readonly project: string;
  readonly owner: string;
  /** The job whose token has reported it. */
  readonly job: string | null;
  /** `ended`: the tool exited without reporting a result. */
  readonly state: "running" | "succeeded" | "failed" | "ended";
  readonly command: string | null;
  readonly user: string | null;
  readonly tool: string | null;
  readonly startedAt: string;
  /** When its last event arrived. */
  readonly changedAt: string;
  readonly finishedAt: string | null;
  readonly durationMs: number | null;
  readonly exitCode: number | null;
  readonly actions: number | null;
  readonly cacheHits: number | null;
  /** The number of events, their stored size, and the blobs that contain them, in order. Only administrators see the blobs of a build that began before level 3 of the cluster. */
  readonly events: {
    readonly count: number;
    readonly bytes: number;
    readonly blobs: readonly ({
      readonly hash: string;
      readonly size: number;
    })[];
    /** They were not in the restored backup. */
    readonly lost?: true;
  };
}
/** What one event of a build says about a target, a test or an action. */
interface BuildResultView {
  /** Bazel usually reports an `action` only if it fails. `output` is what Bazel printed. */
  readonly kind: "target" | "test" | "action" | "output";
  /** Of the target, or a target pattern. Absent for `output`. */
  readonly label?: string;
  /** Absent for `output`. */
  readonly state?: "failed" | "timedOut" | "incomplete" | "flaky" | "succeeded" | "skipped";
  /** The reason for its state, or those lines of the output that cannot contain credentials. */
  readonly text?: string;
  /** Of all runs of a test. */
  readonly durationMs?: number;
  /** Of a test, with its shards and attempts. */
  readonly runs?: number;
  readonly cachedRuns?: number;
}
interface JobTimesView {
  readonly id: string;
  /** Its name, or else the beginning of its command. */
  readonly title: string;
  readonly state: "waiting" | "queued" | "assigned" | "running" | "succeeded" | "failed" | "timedOut" | "cancelled" | "lost" | "expired";
  /** The ids of the jobs that have to be final first. */
  readonly dependsOn: readonly string[];
  readonly submittedAt: string;
  readonly finalAt: string | null;
  readonly attempts: readonly ({
    readonly state: "assigned" | "running" | "succeeded" | "failed" | "timedOut" | "cancelled" | "lost" | "preempted";
    readonly startedAt: string | null;
    readonly endedAt: string | null;
  })[];
  /** Events up to this index of the log are included. */
  readonly index: number;
}
interface AttemptView {
  readonly attempt: number;
  readonly runner: string;
  readonly state: "assigned" | "running" | "succeeded" | "failed" | "timedOut" | "cancelled" | "lost" | "preempted";
  readonly assignedAt: string;
  readonly startedAt: string | null;
  readonly endedAt: string | null;
  readonly exitCode: number | null;
  readonly signal: string | null;
  readonly reason: string | null;
  readonly usage: {
    readonly cpuUserMs: number;
    readonly cpuSystemMs: number;
    /** Null if it stayed below the memory usage of the runner process. */
    readonly maxRssBytes: number | null;
    /** The peak of all its processes together, including the page cache. Absent: unknown. */
    readonly memoryPeakBytes?: number;
    /** Bytes read from disk. */
    readonly readBytes?: number;
    /** Bytes written to disk. */
    readonly writtenBytes?: number;
  } | null;
  /** Its output files; null if it has none, has not ended, or they were not kept. */
  readonly outputs: {
    /** The digest of the root of the tree, as `sha256:…`. */
    readonly rootDigest: string;
    /** The number of files, folders and symbolic links. */
    readonly entries: number;
    /** The total size of the files. */
    readonly bytes: number;
    /** The backup that was restored lacked some or all of them. */
    readonly lost?: true;
  } | null;
}
type WaitView = {
  readonly why: "dependencies";
  readonly missing: readonly string[];
} | {
  readonly why: "notBefore" | "backoff";
  readonly until: string;
} | {
  readonly why: "resourceGroup" | "group";
};
interface JobView {
  readonly id: string;
  readonly state: "waiting" | "queued" | "assigned" | "running" | "succeeded" | "failed" | "timedOut" | "cancelled" | "lost" | "expired";
  readonly spec: {
    /** The program and its arguments. They are not passed to a shell: write `["sh", "-c", "…"]` to use one. Only jobs with an `image` can leave it empty, which runs what the image defines. */
    readonly command: readonly string[];
    /** `process`: it sees the machine as any process does. `sandbox`: it sees a read-only system, its own files and its own processes. By default, its queue or its machine decides. */
    readonly isolation?: "process" | "sandbox" | undefined;
    /** The container image to run the job in. `command` is passed to its entrypoint. */
    readonly image?: string | {
      /** For example `debian:12`, `registry.example.com/team/app@sha256:…`. */
      readonly name: string;
      /** Replaces the image's entrypoint. Empty: `command` is the program itself. */
      readonly entrypoint?: readonly string[] | undefined;
      /** A name or number, or `USER:GROUP`. */
      readonly user?: string | undefined;
      /** The name of a secret of its project with `USER:PASSWORD` for the registry. */
      readonly credentials?: string | undefined;
    } | undefined;
    /** Containers that run alongside a job with an `image`, such as databases. */
    readonly services?: readonly ({
      readonly image: string;
      /** A host name by which the job reaches the service, besides those made from the name of the image. */
      readonly alias?: string | undefined;
      /** Further host names of the service. They may contain underscores. */
      readonly aliases?: readonly string[] | undefined;
      readonly entrypoint?: readonly string[] | undefined;
      readonly command?: readonly string[] | undefined;
      readonly env?: Readonly<Record<string, string>> | undefined;
      /** The name of a secret of its project with `USER:PASSWORD` for the registry. */
      readonly credentials?: string | undefined;
      /** Makes the service root on its machine, as `docker:dind` needs. The token and the machine must allow it. */
      readonly privileged?: true | undefined;
    })[] | undefined;
    /** Network access of a job in a sandbox or an image: `outgoing` (default), or `none`, which allows only the API of the cluster. */
    readonly network?: "outgoing" | "none" | undefined;
    /** A display name; need not be unique. */
    readonly name?: string | undefined;
    /** The project that it runs for. Default: that of a team's token, or `default`. */
    readonly project?: string | undefined;
    /** The queue that it waits in. Default: `default`. */
    readonly queue?: string | undefined;
    /** Lists and events can be filtered by them. */
    readonly labels?: Readonly<Record<string, string>> | undefined;
    /** Environment variables, in addition to `PATH`, `HOME` and the others that every job gets. */
    readonly env?: Readonly<Record<string, string>> | undefined;
    /** `none`: the job gets only `env` and its secrets, and PATH if these do not set it. */
    readonly baseEnv?: "usual" | "none" | undefined;
    /** Appends the `quorate` command of the node to the PATH of the job, also in a sandbox or an image. */
    readonly commandLine?: boolean | undefined;
    /** What the token in its environment may do. `own`, the default: submit and follow children. `project`: also upload files, use names, images and secrets, and start pipelines and test runs in its project, as far as its submitter may. */
    readonly access?: "own" | "project" | undefined;
    /** Names of secrets of its project. They are set in its environment and masked in its log. */
    readonly secrets?: readonly string[] | undefined;
    /** The directory that it starts in, relative to its work folder. */
    readonly workdir?: string | undefined;
    /** The contents of its standard input. Default: empty. */
    readonly stdin?: string | undefined;
    /** The files in its work folder when it starts. */
    readonly inputs?: {
      /** The root digest of a tree, for example `sha256:…`. */
      readonly rootDigest?: string | undefined;
      /** Outputs of jobs that it depends on, each in the folder `at`, or at the root. */
      readonly outputsOf?: readonly ({
        readonly job: string;
        readonly at?: string | undefined;
      })[] | undefined;
      /** Folders that exist when it starts. They are created unless the trees contain them. */
      readonly folders?: readonly string[] | undefined;
      /** Gives the job its own writable copies of the files. Default: read-only. */
      readonly writable?: boolean | undefined;
    } | undefined;
    /** Paths and patterns of the files to keep from its work folder, for example `reports/*.xml`. */
    readonly outputs?: readonly string[] | undefined;
    /** Folders that are restored from earlier jobs of its project, and stored for later ones. */
    readonly caches?: readonly ({
      /** Any text of one line. Jobs of one project with the same key share the cache. */
      readonly key: string;
      /** The folder, relative to the work folder. */
      readonly path: string;
      /** Key prefixes to try if no cache has the key. The newest match is used. */
      readonly fallback?: readonly string[] | undefined;
      /** `read`: only restore the folder. `write`: only store it. `resident`: a machine passes the folder from job to job without copying it, and stores it only when it has grown. Default: `both`. */
      readonly mode?: "both" | "read" | "write" | "resident" | undefined;
      /** After which attempts the folder is stored. `finished`: after successful and failed ones, but not after cancelled, timed-out or lost ones. Default: `succeeded`. */
      readonly on?: "succeeded" | "failed" | "finished" | undefined;
      /** How long the cache is kept after its last use. Default: 30d. */
      readonly ttl?: string | undefined;
    })[] | undefined;
    /** The resources that it needs. Default: one processor. */
    readonly resources?: JobResources | undefined;
    /** Limits for all its processes together. Without `memory`, its queue decides whether the memory in `resources` is a limit. */
    readonly limits?: {
      /** Bytes, or a size: `512MiB` or `512Mi` is 512 × 2^20 bytes, `512MB` or `512M` is 512 × 10^6. An attempt that needs more fails with the reason `outOfMemory`. */
      readonly memory?: number | string | undefined;
      /** The maximum number of processors, even if others are idle. Fractions are allowed. */
      readonly cpu?: number | undefined;
      /** The maximum number of concurrent processes and threads. */
      readonly processes?: number | undefined;
    } | undefined;
    /** Conditions on the labels of a runner, for example `os == linux`. All must be true. */
    readonly constraints?: readonly string[] | undefined;
    /** Ids of runners, as in `attempts`. The job does not run on them, unless no other runner could take it when it is submitted. */
    readonly avoidRunners?: readonly string[] | undefined;
    /** From 0 to 100; higher priorities run first. */
    readonly priority?: number | undefined;
    /** A duration: how long one attempt may run. */
    readonly timeout?: string | undefined;
    /** A duration of at least `1s`: how long it may run without writing to stdout or stderr. */
    readonly idleTimeout?: string | undefined;
    /** A duration of at most `1h`: the time between TERM and KILL when it is cancelled. Default: `5s`. */
    readonly cancelGracePeriod?: string | undefined;
    /** A duration: how long it may wait in the queue before it is `expired`. */
    readonly queueTimeout?: string | undefined;
    /** It is not queued before this time, in RFC 3339 format. */
    readonly notBefore?: string | undefined;
    /** Jobs that have to be final first. If one of them ends in another state than `on` asks for, this job is cancelled. */
    readonly dependsOn?: readonly JobDependency[] | undefined;
    /** The id of an open group. */
    readonly group?: string | undefined;
    /** The id of a job. Cancelling it cancels this one. Defaults to the current job for submissions from inside a job. */
    readonly parent?: string | undefined;
    /** The id of a job that waits for this one, and lends its processors meanwhile, as a parent does. Requires `jobs:write` in its project. A job that has ended is ignored. */
    readonly awaitedBy?: string | undefined;
    /** Keeps the job running when its parent is cancelled. */
    readonly detach?: boolean | undefined;
    /** Of all jobs of a project with the same resource group, only one is queued or running at a time. */
    readonly resourceGroup?: string | undefined;
    /** `never`: at most one attempt, even when its machine is lost. */
    readonly retry?: "never" | JobRetry | undefined;
    /** What to do when no runner of the cluster could ever run the job, even an idle one: let it `wait`, the default, or `refuse` it. */
    readonly infeasible?: "wait" | "refuse" | undefined;
    /** A duration from `1s` to `365d`: how long it is kept once it is final. Default: `7d`. */
    readonly retention?: string | undefined;
  };
  readonly project: string;
  readonly queue: string;
  readonly submittedBy: string;
  readonly submittedAt: string;
  readonly finalAt: string | null;
  /** The exit code of the last attempt. */
  readonly exitCode: number | null;
  readonly signal: string | null;
  readonly reason: string | null;
  readonly attempts: readonly AttemptView[];
  readonly parent: string | null;
  /** A job that waits for this one. It may also be its parent. */
  readonly awaitedBy?: string;
  readonly group: string | null;
  /** The schedule that submitted it, with the scheduled time; otherwise null. */
  readonly schedule: {
    readonly name: string;
    /** Null if the schedule was triggered manually. */
    readonly due: string | null;
  } | null;
  /** Why it is not queued yet; null unless it waits. */
  readonly waitsFor: WaitView | null;
  readonly index: number;
}
interface LoadView {
  /** Live attempts. */
  readonly running: number;
  /** Jobs that wait for a runner. */
  readonly queued: number;
  /** The processors that running jobs have requested. */
  readonly cpu: number;
  readonly oldestQueued: {
    readonly id: string;
    readonly name: string | null;
    readonly submittedAt: string;
  } | null;
  /** The 8 paused queues that hold most of these jobs. */
  readonly pausedQueues: readonly ({
    readonly name: string;
    readonly queued: number;
  })[];
  /** Null without the scope `runners:read`. */
  readonly runners: {
    readonly counts: Readonly<Record<"busy" | "idle" | "draining" | "stopped" | "paused" | "lost", number>>;
    /** The processors of those that are not lost. */
    readonly cpu: number;
    /** The 8 that have the largest share of their processors in use. */
    readonly busiest: readonly RunnerSummary[];
  } | null;
}
interface LoadHistoryView {
  /** When the first step begins. The last one contains the present. */
  readonly start: string;
  readonly stepMs: number;
  /** Like each series, it has one value for each step: the mean, or null if that is unknown. */
  readonly running: readonly (number | null)[];
  readonly queued: readonly (number | null)[];
  /** The processors that running jobs have requested. */
  readonly cpu: readonly (number | null)[];
  /** The processors of all runners. Null without the scope `runners:read`. */
  readonly cpuTotal: readonly (number | null)[] | null;
  /** The number of jobs that became final, in any state. */
  readonly finished: readonly (number | null)[];
  /** Those of them that neither succeeded nor were cancelled. */
  readonly failed: readonly (number | null)[];
  /** Those that had machines, by name. */
  readonly pools: readonly ({
    readonly name: string;
    readonly machines: readonly (number | null)[];
  })[];
}
interface LogLine {
  /** Its number, from 1. */
  readonly line: number;
  readonly stream: "stdout" | "stderr";
  readonly at: string;
  /** What a terminal would show last. The only escape sequences are those of colours (SGR). */
  readonly text: string;
  /** The SGR parameters, such as `1;31`, that earlier output of its stream has left in effect. */
  readonly style?: string;
  /** It has the greatest length, and any rest is in the next line of its stream. */
  readonly isCut?: boolean;
}
interface LogLinesView {
  readonly attempt: number;
  /** While the attempt runs, the last line of each stream may be unfinished. */
  readonly lineCount: number;
  /** The attempt has ended, so the log no longer changes. */
  readonly isComplete: boolean;
  /** Line numbers of two responses are comparable if this is equal. It changes when the attempt ends. */
  readonly numbering: string;
  readonly items: readonly LogLine[];
}
interface LogSection {
  readonly title: string;
  /** The line with its title. */
  readonly firstLine: number;
  /** Null if it has not been closed. */
  readonly lastLine: number | null;
  readonly startedAt: string;
  readonly durationMs: number | null;
  /** The job asks to show it folded. */
  readonly isCollapsed: boolean;
}
interface LogOutlineView {
  readonly attempt: number;
  /** While the attempt runs, the last line of each stream may be unfinished. */
  readonly lineCount: number;
  /** The attempt has ended, so the log no longer changes. */
  readonly isComplete: boolean;
  /** Line numbers of two responses are comparable if this is equal. It changes when the attempt ends. */
  readonly numbering: string;
  readonly bytes: number;
  /** In the order of their first lines. They may be nested. */
  readonly sections: readonly LogSection[];
  /** The first line that looks like an error message. */
  readonly firstError: number | null;
  /** The streams that were longer than what is kept. */
  readonly truncated: readonly ("stdout" | "stderr")[];
}
interface LogMatchesView {
  readonly attempt: number;
  /** While the attempt runs, the last line of each stream may be unfinished. */
  readonly lineCount: number;
  /** The attempt has ended, so the log no longer changes. */
  readonly isComplete: boolean;
  /** Line numbers of two responses are comparable if this is equal. It changes when the attempt ends. */
  readonly numbering: string;
  /** The numbers of the matching lines, in the direction of the search. */
  readonly lines: readonly number[];
  /** The `from` that continues the search; null at the end of the log. */
  readonly next: number | null;
}
/** A file, folder or symbolic link among the outputs of a job. */
interface OutputItem {
  readonly path: string;
  readonly kind: "file" | "directory" | "symlink";
  /** The size of a file in bytes. */
  readonly size?: number;
  /** SHA-256 of a file. */
  readonly hash?: string;
  readonly executable?: boolean;
  /** Permission bits of a file in octal, such as `600`, unless they are 644 or 755. */
  readonly mode?: string;
  /** The target of a symbolic link. */
  readonly target?: string;
}
interface OutputsView {
  /** Null if the job has no output files. */
  readonly rootDigest: string | null;
  readonly entries: number;
  readonly bytes: number;
  readonly items: readonly OutputItem[];
  readonly nextCursor: string | null;
}
interface PipelineView {
  /** Also the id of the group of its jobs. */
  readonly id: string;
  readonly project: string;
  readonly name: string | null;
  /** Counts the pipelines of its project from 1. Absent below level 4. */
  readonly number?: number;
  /** Its `workflow:name`, or else the title of its commit. */
  readonly title?: string;
  /** The digest of the blob with its plan. */
  readonly record: string;
  readonly commit: string | null;
  readonly ref: string | null;
  /** As in `CI_PIPELINE_SOURCE`. */
  readonly source: string | null;
  /** Equal for the pipelines of one ref from one working copy. */
  readonly origin: string | null;
  /** The job that started it. */
  readonly job: string | null;
  /** `manual`: nothing runs, and a job waits to be played. */
  readonly status: "running" | "manual" | "success" | "failed" | "canceled" | "skipped";
  /** How many of its jobs have each status, those of child pipelines included. */
  readonly counts: Readonly<Record<"blocked" | "ready" | "running" | "manual" | "success" | "failed" | "canceled" | "skipped", number>>;
  /** Why it cannot advance. */
  readonly problem: string | null;
  readonly createdBy: string;
  /** Its jobs are submitted with the rights of this principal. */
  readonly owner: string;
  readonly createdAt: string;
  readonly finishedAt: string | null;
  /** When it is removed at the latest. */
  readonly expiresAt: string;
  /** Grows when it is cancelled, resumed, played or retried. */
  readonly epoch: number;
  readonly index: number;
}
interface PipelineJobView {
  /** The names of the trigger jobs above it and its own, joined by ` > `. */
  readonly name: string;
  /** The same names as a list. */
  readonly path: readonly string[];
  /** A trigger job is followed by the jobs of its child pipeline. */
  readonly kind: "script" | "trigger";
  readonly stage: string;
  /** Jobs of the same pipeline. Null: it waits for all earlier stages. */
  readonly needs: readonly string[] | null;
  readonly when: string;
  readonly status: "blocked" | "ready" | "running" | "manual" | "success" | "failed" | "canceled" | "skipped";
  /** Others continue although it failed, or although it waits to be played. */
  readonly allowFailure: boolean;
  readonly environment: string | null;
  /** Its `manual_confirmation`, to show before it is played. */
  readonly confirmation?: string;
  /** The id of its job in the cluster. Null: it was not submitted. */
  readonly job: string | null;
  readonly attempts: number;
  readonly exitCode: number | null;
  readonly submittedAt: string | null;
  readonly startedAt: string | null;
  readonly finishedAt: string | null;
  /** The pipeline that this trigger job has started. */
  readonly child: {
    readonly status: "blocked" | "ready" | "running" | "manual" | "success" | "failed" | "canceled" | "skipped";
    readonly stages: readonly string[];
  } | null;
}
interface PipelineJobsView {
  /** Of the whole pipeline, computed from the same jobs. */
  readonly status: "blocked" | "ready" | "running" | "manual" | "success" | "failed" | "canceled" | "skipped";
  /** In their order. */
  readonly stages: readonly ({
    readonly name: string;
    readonly status: "blocked" | "ready" | "running" | "manual" | "success" | "failed" | "canceled" | "skipped";
  })[];
  readonly items: readonly PipelineJobView[];
  readonly nextCursor: string | null;
}
interface StartedJobsView {
  readonly pipeline: PipelineView;
  /** The jobs that will run. The list of jobs has their ids once they are submitted. */
  readonly jobs: readonly ({
    readonly name: string;
  })[];
}
interface PipelineSettingsView {
  readonly project: string;
  readonly variables: readonly ({
    readonly key: string;
    readonly scope: string;
    /** Null: it is private. */
    readonly value: string | null;
    /** The secret in which jobs get a private value. */
    readonly secret: string | null;
    /** `lost`: the cluster was restored from a backup, and the value must be set again. */
    readonly state: "set" | "lost";
    readonly protected: boolean;
    readonly file: boolean;
    readonly raw: boolean;
  })[];
  readonly allowIncludes: readonly string[];
  readonly defaultImage: string | null;
  /** Null: the project has no settings. */
  readonly changedAt: string | null;
}
/** What an event says about a pool. */
interface PoolStatusView {
  readonly name: string;
  readonly state: "active" | "paused" | "deleting";
  /** Grows with each change of the settings. */
  readonly revision: number;
  /** The member that manages it. Null: no live member has its engine. */
  readonly manager: string | null;
  readonly problem: {
    readonly kind: "shortage" | "refused" | "unreachable" | "machine";
    readonly message: string;
    readonly since: string;
    readonly failures: number;
    /** Until then it requests no machine. */
    readonly retryAt: string;
  } | null;
  /** How its machines differ from its settings, while that keeps a job waiting. */
  readonly mismatch: string | null;
}
interface PoolView {
  readonly name: string;
  readonly state: "active" | "paused" | "deleting";
  /** Grows with each change of the settings. */
  readonly revision: number;
  /** The member that manages it. Null: no live member has its engine. */
  readonly manager: string | null;
  readonly problem: {
    readonly kind: "shortage" | "refused" | "unreachable" | "machine";
    readonly message: string;
    readonly since: string;
    readonly failures: number;
    /** Until then it requests no machine. */
    readonly retryAt: string;
  } | null;
  /** How its machines differ from its settings, while that keeps a job waiting. */
  readonly mismatch: string | null;
  /** As `PUT` accepts them. Only administrators get the options of the driver, `url` and `ca`; a token that is limited to projects gets only its own in `projects`. */
  readonly settings: {
    readonly driver: {
      readonly kind: "local" | "kubernetes" | "slurm" | "nomad" | "ec2" | "fleeting" | "command";
      readonly engine?: string;
    };
    readonly machine: {
      /** The processors that each machine offers to jobs. */
      readonly cpu: number;
      /** The memory that it offers to jobs. */
      readonly memory: number | string;
      readonly gpu?: number | undefined;
      /** Without it, no machine is started for a job that requests disk space. */
      readonly disk?: number | string | undefined;
      /** Amounts of custom resources. */
      readonly custom?: Readonly<Record<string, number>> | undefined;
      /** `os` and `arch` are `linux` and `amd64` by default; with the driver `local`, those of the member. */
      readonly labels?: Readonly<Record<string, string>> | undefined;
      /** Each as for the flag `--device`. */
      readonly devices?: readonly string[] | undefined;
      /** What works on its machines; the first is the default for jobs. Without it, only `process` is relied on. */
      readonly isolation?: readonly ("process" | "sandbox" | "image")[] | undefined;
      /** Allows privileged services, which are root on the machine. Its worker must run as root. */
      readonly privileged?: boolean | undefined;
    };
    /** How workers reach the API. Default: the addresses of the members, if other machines can use them. */
    readonly url?: string | readonly string[];
    /** The certificates that workers check members with, as PEM. */
    readonly ca?: string;
    /** The projects whose jobs it runs. Default: all. */
    readonly projects?: readonly string[];
    /** Machines that it keeps even without jobs. */
    readonly min?: number;
    /** Machines that it may have. */
    readonly max: number;
    /** Machines that may be starting at one time. Default: `max`, up to 50. */
    readonly maxStarting?: number;
    /** Idle machines to keep in addition to the busy ones. */
    readonly spare?: number;
    /** Other values of `spare` by time of day. The last that matches applies. */
    readonly periods?: readonly ({
      /** On which it begins. Default: all. */
      readonly days?: readonly ("sun" | "mon" | "tue" | "wed" | "thu" | "fri" | "sat")[] | undefined;
      readonly from: string;
      /** If it is not after `from`, the period ends on the next day. */
      readonly to: string;
      readonly timeZone?: string | undefined;
      readonly spare: number;
    })[];
    /** While jobs fill more than two machines, free room is kept: this times the square root of their number. */
    readonly spareFactor?: number;
    /** After which an idle machine is removed. Default: 1m; with Slurm, 5m. */
    readonly idleTime?: string;
    /** Within which a requested machine must join. Default: 10m; with Slurm, 1d. */
    readonly startTimeout?: string;
    /** After which a machine ends. Default: none. */
    readonly lifetime?: string;
    /** Attempts after which a machine is replaced. Default: any number. */
    readonly jobsPerMachine?: number;
    /** Of one machine for an hour, in any unit. Cheaper pools grow first. */
    readonly cost?: number;
  };
  /** The settings as they were sent, without defaults. Only for administrators, and not in lists of pools. */
  readonly written?: Readonly<Record<string, unknown>>;
  /** Identifies these settings, for `ifIndex`. */
  readonly index?: number;
  /** Their numbers by state. */
  readonly machines: Readonly<Record<"requested" | "starting" | "running" | "draining" | "stopping", number>>;
  /** The recent time from a request until the machine runs. */
  readonly startMs: number | null;
  /** Of all its machines ever, from their acceptance by the engine, busy or not. */
  readonly machineHours: number;
  /** The time of ended attempts, each multiplied by the largest share that it requested of a resource of its machine. Null stands for further projects. Lists of pools have none. */
  readonly projectHours: readonly ({
    readonly project: string | null;
    readonly hours: number;
  })[];
}
/** What an event says about a machine. */
interface MachineStatusView {
  readonly name: string;
  readonly pool: string;
  readonly state: "requested" | "starting" | "running" | "draining" | "stopping";
  /** The last revision of the pool's settings that gives such a machine. */
  readonly revision: number;
  /** Its id in the engine. */
  readonly id: string | null;
  /** The id of its worker, also after that has ended. */
  readonly worker: string | null;
  readonly requestedAt: string;
  /** When it entered its state. */
  readonly changedAt: string;
  readonly joinedAt: string | null;
  /** Since when its worker is lost. */
  readonly lostAt: string | null;
  /** Those that have ended on it. */
  readonly attempts: number;
  /** What the engine says about it, why it is removed, or what it lacks. */
  readonly message: string | null;
}
interface MachineView {
  readonly name: string;
  readonly pool: string;
  readonly state: "requested" | "starting" | "running" | "draining" | "stopping";
  /** The last revision of the pool's settings that gives such a machine. */
  readonly revision: number;
  /** Its id in the engine. */
  readonly id: string | null;
  /** The id of its worker, also after that has ended. */
  readonly worker: string | null;
  readonly requestedAt: string;
  /** When it entered its state. */
  readonly changedAt: string;
  readonly joinedAt: string | null;
  /** Since when its worker is lost. */
  readonly lostAt: string | null;
  /** Those that have ended on it. */
  readonly attempts: number;
  /** What the engine says about it, why it is removed, or what it lacks. */
  readonly message: string | null;
  /** The jobs that it has now. */
  readonly jobs: number;
}
/** RFC 9457 problem details. */
interface Problem {
  readonly type: string;
  readonly title: string;
  readonly status: number;
  /** A stable error code that programs can rely on. */
  readonly code: string;
  readonly detail: string;
  readonly field?: string;
  readonly limit?: {
    readonly name: string;
    readonly value: number;
  };
}
/** One line of the answer to a batch, in the order of the request. */
type BatchLine = {
  readonly id: string;
} | {
  readonly error: Problem;
};
interface ProjectView {
  readonly name: string;
  readonly weight: number;
  /** Limits for its jobs in all queues together. Null: no limit. */
  readonly limits: {
    readonly running: number | null;
    readonly cpu: number | null;
    /** Bytes. */
    readonly memory: number | null;
    readonly queued: number | null;
    readonly storage: number | null;
    readonly logs: number | null;
    /** HTTP requests per second, at each node. */
    readonly requests: number | null;
  };
  /** Jobs that are waiting or queued. */
  readonly queued: number;
  /** Live attempts. */
  readonly running: number;
  readonly used: ResourcesView;
  readonly stored: {
    /** Bytes of inputs, output files of retained jobs, caches and images. */
    readonly files: number;
    /** The part of `files` that is the inputs of unfinished jobs and of schedules. */
    readonly inputs?: number;
    /** Bytes. */
    readonly logs: number;
  };
  /** Its dominant share: the largest fraction that it uses of any resource of the cluster. */
  readonly share: number;
  /** The log index of the last change; null if it has no settings. */
  readonly index: number | null;
}
interface QueueLimitsView {
  readonly running: number | null;
  readonly cpu: number | null;
  /** Bytes. */
  readonly memory: number | null;
}
interface QueueView {
  readonly name: string;
  readonly weight: number;
  readonly paused: boolean;
  readonly strategy: "spread" | "pack";
  /** Whether its jobs may be stopped, and queued again, for jobs of higher priority. */
  readonly preemption: "off" | "requeue";
  readonly limits: QueueLimitsView;
  readonly projectLimits: QueueLimitsView;
  /** Whether the memory that a job requests is also its limit, or is only kept free for it. */
  readonly memory: "enforce" | "reserve";
  /** The isolations that its jobs may use. Null: all are allowed, and the machine chooses the default. */
  readonly isolation: readonly ("process" | "sandbox" | "image")[] | null;
  /** Jobs that wait for a runner. */
  readonly queued: number;
  /** Live attempts. */
  readonly running: number;
  readonly used: ResourcesView;
  /** Its dominant share: the largest fraction that it uses of any resource of the cluster. */
  readonly share: number;
  /** The projects with queued or running jobs. */
  readonly projects: readonly ({
    readonly project: string;
    readonly queued: number;
    readonly running: number;
    readonly used: ResourcesView;
    /** Its dominant share: the largest fraction that it uses of any resource of the cluster. */
    readonly share: number;
  })[];
  /** The log index of its last change; null if it has the default settings. */
  readonly index: number | null;
}
interface ResourcesView {
  readonly cpu: number;
  readonly memory: number;
  readonly gpu: number;
  readonly disk: number;
  readonly custom: Readonly<Record<string, number>>;
}
interface RunnerSummary {
  readonly id: string;
  /** For the runner of a member, its label `host`. */
  readonly name: string | null;
  /** Its label `pool`. */
  readonly pool: string | null;
  /** The last of these that applies. Only the first two get jobs. */
  readonly condition: "busy" | "idle" | "draining" | "stopped" | "paused" | "lost";
  readonly jobs: number;
  readonly cpu: number;
  /** What its jobs have requested. */
  readonly cpuUsed: number;
  /** Bytes. */
  readonly memory: number;
  readonly memoryUsed: number;
}
interface RunnerView {
  readonly id: string;
  readonly incarnation: string;
  readonly total: ResourcesView;
  readonly free: ResourcesView;
  readonly labels: Readonly<Record<string, string>>;
  readonly state: "ready" | "draining" | "lost";
  /** Present while the runner is paused: its machine could not start a job or store its files, so it gets no jobs until a self-test succeeds. */
  readonly paused?: {
    readonly since: string;
    readonly reason: string;
  };
  /** Present from a planned stop of the runner until its node starts it again. It gets no jobs meanwhile. */
  readonly stopped?: {
    readonly since: string;
  };
  /** Present for a hosted runner, which is not a member of the cluster and polls any node for jobs with this token. `uncounted`: it manages its capacity itself, and `total` is zero. */
  readonly hosted?: {
    readonly name: string;
    readonly token: string;
    readonly maxJobs: number;
    readonly resources: "counted" | "uncounted";
  };
  /** Present for a worker, which is not a member of the cluster. */
  readonly worker?: {
    readonly name: string;
    readonly pool: string;
    /** The projects whose jobs it runs. Absent: all. */
    readonly projects?: readonly string[];
    /** The id of the token of its pool, unless its machine had its own. */
    readonly token?: string;
    /** Its machine, if the cluster manages that. */
    readonly machine?: string;
    /** When its machine ends, if that is known. */
    readonly endsAt?: string;
    /** With `--max-jobs`: the jobs that it may still run, including its current ones. */
    readonly jobsLeft?: number;
  };
  /** Ids of the jobs assigned or running there. */
  readonly running: readonly string[];
  /** The load that the machine last reported; null if there is no recent report. */
  readonly load: {
    readonly load1: number;
    readonly memoryFree: number;
    readonly diskFree: number;
  } | null;
}
/** How many jobs of one kind the machines of one platform hold. */
interface PlatformView {
  readonly os: string;
  readonly arch: string;
  /** The ready runners that could run it. */
  readonly runners: number;
  /** How many such jobs they and the machines in `pools` hold together when they are idle. */
  readonly jobs: number;
  /** For a job with custom resources: the labels of each such device of these runners. */
  readonly devices?: readonly (Readonly<Record<string, string>>)[];
  /** For such a job: whether a job outside its group, with at least its priority, waits for them. */
  readonly contended?: boolean;
  /** Pools that can add machines for it. Those that are paused or back off count only if nothing else does. */
  readonly pools?: readonly ({
    readonly name: string;
    /** How many it can add to the ready runners, including those that are starting. */
    readonly machines: number;
    readonly labels: Readonly<Record<string, string>>;
    readonly total: ResourcesView;
  })[];
}
/** A firing, or a number of times that were missed. */
interface FiringView {
  /** The time from the cron expression; for missed firings, the first one. Null if the schedule was triggered. */
  readonly due: string | null;
  readonly at: string;
  readonly outcome: "fired" | "skipped" | "buffered" | "missed" | "refused";
  /** The id of the job, if the firing submitted one or will do so when the previous jobs have ended. */
  readonly job: string | null;
  /** The number of firings that this entry represents: more than one if several were missed. */
  readonly count: number;
  /** Why the job was refused. */
  readonly error: {
    readonly code: string;
    readonly message: string;
  } | null;
}
interface ScheduleView {
  readonly name: string;
  /** That of its jobs. Other projects may have a schedule of the same name. */
  readonly project: string;
  readonly cron: string;
  readonly timeZone: string;
  readonly spec: JobSpec;
  readonly overlap: "skip" | "bufferOne" | "cancelOther" | "allowAll";
  /** A duration: how late a missed firing may still run. */
  readonly catchUp: string;
  readonly paused: boolean;
  /** `over`: the cron expression has no further times, or is no longer valid. */
  readonly state: "active" | "paused" | "over";
  /** The next times at which it fires: several, or one in a list of schedules. */
  readonly next: readonly string[];
  /** The number of its jobs that are not final. */
  readonly unfinished: number;
  /** The firing that waits until those jobs have ended. */
  readonly buffered: {
    /** The time from the cron expression; for missed firings, the first one. Null if the schedule was triggered. */
    readonly due: string | null;
    readonly job: string;
  } | null;
  readonly fired: number;
  readonly skipped: number;
  readonly missed: number;
  /** `atLeast`: more firings were missed than were counted. */
  readonly missedCount: "exact" | "atLeast";
  readonly refused: number;
  /** The last firings, newest first. */
  readonly firings: readonly FiringView[];
  readonly lastError: {
    readonly at: string;
    readonly code: string;
    readonly message: string;
  } | null;
  /** The principal that submits its jobs. */
  readonly owner: string;
  readonly createdAt: string;
  readonly changedAt: string;
  readonly index: number;
}
/** Everything about a secret except its value. */
interface SecretView {
  readonly name: string;
  readonly project: string;
  /** `lost`: the cluster was restored from a backup, and the value must be set again. */
  readonly state: "set" | "lost";
  readonly createdAt: string;
  readonly changedAt: string;
}
/** A run of a test suite, without its cases. */
interface TestRunView {
  readonly id: string;
  readonly project: string;
  readonly owner: string;
  readonly key: string;
  readonly suite: string;
  readonly branch: string | null;
  readonly command: string | null;
  readonly framework: string | null;
  /** The job that started it, or whose JUnit reports it shows. */
  readonly job: string | null;
  /** The attempt of that job. */
  readonly attempt: number | null;
  readonly pipeline: string | null;
  /** The group of its workers. */
  readonly group: string | null;
  /** `incomplete`: tests could not run. `lost`: its job or its program ended without a result. */
  readonly state: "running" | "passed" | "failed" | "incomplete" | "interrupted" | "lost";
  /** Why it has no verdict, or why results are missing. */
  readonly problem: string | null;
  readonly cancelledBy: string | null;
  /** The number of cases with each verdict. */
  readonly counts: {
    readonly failed: number;
    readonly notRun: number;
    readonly flaky: number;
    readonly quarantined: number;
    readonly passed: number;
    readonly skipped: number;
  };
  /** The number of tests without a verdict; null until they are listed. */
  readonly openTests: number | null;
  /** The names of its reports, such as `junit.xml` and `report.html`. */
  readonly reports: readonly string[];
  /** The size of its cases, reports and attachments. */
  readonly bytes: number;
  readonly startedAt: string;
  readonly changedAt: string;
  readonly finishedAt: string | null;
  readonly durationMs: number | null;
}
/** A case of a test run, with its attempts in the order of their ends. */
interface TestCaseView {
  /** Its class or file, as in JUnit XML. */
  readonly suite: string;
  readonly name: string;
  /** Empty without pools. */
  readonly pool: string;
  readonly file?: string;
  readonly verdict: "failed" | "notRun" | "flaky" | "quarantined" | "passed" | "skipped";
  readonly attempts: readonly ({
    readonly status: "passed" | "failed" | "skipped";
    readonly ms: number;
    readonly machine?: string;
    /** It ran again only together with other tests. */
    readonly repeat?: true;
    readonly message?: string;
    readonly output?: string;
    readonly attachments?: readonly ({
      readonly name: string;
      /** Among the files of the run, once it has ended. */
      readonly path: string;
    })[];
  })[];
  /** How many further attempts were left out for their size. */
  readonly omittedAttempts?: number;
}
/** A case in one run, without the output of its attempts. */
interface PastTestCaseView {
  readonly run: string;
  readonly branch: string | null;
  readonly startedAt: string;
  readonly case: TestCaseView;
}
interface TokenView {
  readonly id: string;
  readonly name: string;
  readonly scopes: readonly ("jobs:read" | "jobs:write" | "blobs:read" | "blobs:write" | "runners:read" | "runners:write" | "cluster:read" | "cluster:write" | "tokens:write" | "secrets:read" | "secrets:write" | "metrics:read" | "admin")[];
  /** Permissions in specific projects. Absent: none. */
  readonly grants?: readonly ({
    /** Names of projects; `team-a/*` stands for all that begin with `team-a/`. */
    readonly projects: readonly string[];
    readonly scopes: readonly ("jobs:read" | "jobs:write" | "blobs:read" | "blobs:write" | "secrets:read" | "secrets:write")[];
    /** Its jobs may have privileged services, which are root on their machines. Only `admin` can grant this. */
    readonly privileged?: true | undefined;
    /** The queues that its jobs may use. Default: all. */
    readonly queues?: readonly string[] | undefined;
    /** The highest priority of its jobs. Default: any, but one above 50 counts only within the project. */
    readonly priority?: number | undefined;
    /** How its jobs may be isolated. Default: `sandbox` and `image`. A `process` can reach other jobs and the data of the node. */
    readonly isolation?: readonly ("process" | "sandbox" | "image")[] | undefined;
    /** The images that its jobs may use, such as `team-a/*` or `docker.io/library/debian`. Default: all. */
    readonly images?: readonly string[] | undefined;
    /** The secrets of the projects that its jobs may use, such as `CI_*`. Default: all. */
    readonly secrets?: readonly string[] | undefined;
    /** Its jobs run only on runners whose label `pool` has one of these values. Default: all runners. */
    readonly pools?: readonly string[] | undefined;
    /** Its jobs cannot have `"access": "project"`. Default: they can. */
    readonly access?: "own" | undefined;
  })[];
  readonly expiresAt: string | null;
  /** Present if the token is for hosted runners only. */
  readonly runners?: {
    /** The protocol of gitlab-runner. */
    readonly protocol: "gitlab";
    /** Labels of these runners, besides those of their machines. */
    readonly labels?: Readonly<Record<string, string>> | undefined;
    /** The maximum number of concurrent jobs of each runner. */
    readonly maxJobs?: number | undefined;
    /** How long a request for a job waits for one, in milliseconds. */
    readonly waitMs?: number | undefined;
  };
  /** Present if the token can only register workers. */
  readonly workers?: {
    /** The value of their label `pool`. */
    readonly pool: string;
    /** The projects whose jobs they run; `team-a/*` stands for all that begin with `team-a/`. Default: all. */
    readonly projects?: readonly string[];
    /** How many workers may ever register with it. Default: any number. */
    readonly uses?: number;
    /** Workers that have ever registered with it. */
    readonly used: number;
    /** Those of them that the cluster still knows. */
    readonly present: number;
  };
}
interface CallerView {
  /** The id of its token. Null: it is a job, or the cluster needs no token. */
  readonly id: string | null;
  readonly name: string;
  /** Its permissions in the whole cluster. */
  readonly scopes: readonly ("jobs:read" | "jobs:write" | "blobs:read" | "blobs:write" | "runners:read" | "runners:write" | "cluster:read" | "cluster:write" | "tokens:write" | "secrets:read" | "secrets:write" | "metrics:read" | "admin")[];
  /** Its permissions in specific projects. */
  readonly grants: readonly ({
    /** Names of projects; `team-a/*` stands for all that begin with `team-a/`. */
    readonly projects: readonly string[];
    readonly scopes: readonly ("jobs:read" | "jobs:write" | "blobs:read" | "blobs:write" | "secrets:read" | "secrets:write")[];
    /** Its jobs may have privileged services, which are root on their machines. Only `admin` can grant this. */
    readonly privileged?: true | undefined;
    /** The queues that its jobs may use. Default: all. */
    readonly queues?: readonly string[] | undefined;
    /** The highest priority of its jobs. Default: any, but one above 50 counts only within the project. */
    readonly priority?: number | undefined;
    /** How its jobs may be isolated. Default: `sandbox` and `image`. A `process` can reach other jobs and the data of the node. */
    readonly isolation?: readonly ("process" | "sandbox" | "image")[] | undefined;
    /** The images that its jobs may use, such as `team-a/*` or `docker.io/library/debian`. Default: all. */
    readonly images?: readonly string[] | undefined;
    /** The secrets of the projects that its jobs may use, such as `CI_*`. Default: all. */
    readonly secrets?: readonly string[] | undefined;
    /** Its jobs run only on runners whose label `pool` has one of these values. Default: all runners. */
    readonly pools?: readonly string[] | undefined;
    /** Its jobs cannot have `"access": "project"`. Default: they can. */
    readonly access?: "own" | undefined;
  })[];
  /** The project of its requests that name none. */
  readonly defaultProject: string;
  readonly expiresAt: string | null;
}
interface CreatedToken {
  readonly id: string;
  readonly name: string;
  readonly scopes: readonly ("jobs:read" | "jobs:write" | "blobs:read" | "blobs:write" | "runners:read" | "runners:write" | "cluster:read" | "cluster:write" | "tokens:write" | "secrets:read" | "secrets:write" | "metrics:read" | "admin")[];
  /** Permissions in specific projects. Absent: none. */
  readonly grants?: readonly ({
    /** Names of projects; `team-a/*` stands for all that begin with `team-a/`. */
    readonly projects: readonly string[];
    readonly scopes: readonly ("jobs:read" | "jobs:write" | "blobs:read" | "blobs:write" | "secrets:read" | "secrets:write")[];
    /** Its jobs may have privileged services, which are root on their machines. Only `admin` can grant this. */
    readonly privileged?: true | undefined;
    /** The queues that its jobs may use. Default: all. */
    readonly queues?: readonly string[] | undefined;
    /** The highest priority of its jobs. Default: any, but one above 50 counts only within the project. */
    readonly priority?: number | undefined;
    /** How its jobs may be isolated. Default: `sandbox` and `image`. A `process` can reach other jobs and the data of the node. */
    readonly isolation?: readonly ("process" | "sandbox" | "image")[] | undefined;
    /** The images that its jobs may use, such as `team-a/*` or `docker.io/library/debian`. Default: all. */
    readonly images?: readonly string[] | undefined;
    /** The secrets of the projects that its jobs may use, such as `CI_*`. Default: all. */
    readonly secrets?: readonly string[] | undefined;
    /** Its jobs run only on runners whose label `pool` has one of these values. Default: all runners. */
    readonly pools?: readonly string[] | undefined;
    /** Its jobs cannot have `"access": "project"`. Default: they can. */
    readonly access?: "own" | undefined;
  })[];
  readonly expiresAt: string | null;
  /** Present if the token is for hosted runners only. */
  readonly runners?: {
    /** The protocol of gitlab-runner. */
    readonly protocol: "gitlab";
    /** Labels of these runners, besides those of their machines. */
    readonly labels?: Readonly<Record<string, string>> | undefined;
    /** The maximum number of concurrent jobs of each runner. */
    readonly maxJobs?: number | undefined;
    /** How long a request for a job waits for one, in milliseconds. */
    readonly waitMs?: number | undefined;
  };
  /** Present if the token can only register workers. */
  readonly workers?: {
    /** The value of their label `pool`. */
    readonly pool: string;
    /** The projects whose jobs they run; `team-a/*` stands for all that begin with `team-a/`. Default: all. */
    readonly projects?: readonly string[];
    /** How many workers may ever register with it. Default: any number. */
    readonly uses?: number;
    /** Workers that have ever registered with it. */
    readonly used: number;
    /** Those of them that the cluster still knows. */
    readonly present: number;
  };
  /** The value of the token. It is returned only once. */
  readonly token: string;
}
interface TokenUsesView {
  /** Their jobs would be refused. */
  readonly schedules: readonly ({
    readonly project: string;
    readonly name: string;
  })[];
  /** They would request no further jobs. */
  readonly gitlabConnections: readonly string[];
  /** They would start no further jobs until they are resumed. */
  readonly pipelines: readonly string[];
  /** Hosted runners and workers that would lose their jobs and get no others. */
  readonly runners: readonly string[];
}
interface CreatedJoinToken {
  /** The value of the token. It is returned only once. */
  readonly token: string;
  readonly uses: number;
  readonly expiresAt: string;
}
/** How another machine becomes a member. */
interface InvitationView {
  /** The value of the token. It is returned only once. */
  readonly token: string;
  readonly uses: number;
  readonly expiresAt: string;
  /** The command to run on the new machine. */
  readonly command: string;
}
interface Endpoints {
  /** Cancel a job */
  readonly "POST /v1/jobs/:id/cancel": {
    readonly params: {
      readonly id: string;
    };
    readonly query?: {
      /** `queued`: cancel the job only if it is still waiting or queued. */
      readonly mode?: "any" | "queued" | undefined;
    };
    readonly answer: JobView;
  };
  /** Delete a final job with its outputs and logs */
  readonly "DELETE /v1/jobs/:id": {
    readonly params: {
      readonly id: string;
    };
    readonly answer: undefined;
  };
  /** Explain why a job is in its current state */
  readonly "GET /v1/jobs/:id/explain": {
    readonly params: {
      readonly id: string;
    };
    readonly query?: {
      /** `stale` reads the replica of this node immediately, which may be out of date. */
      readonly consistency?: "linearizable" | "stale" | undefined;
    };
    readonly answer: ExplanationView;
  };
  /** Get a job */
  readonly "GET /v1/jobs/:id": {
    readonly params: {
      readonly id: string;
    };
    readonly query?: {
      /** `stale` reads the replica of this node immediately, which may be out of date. */
      readonly consistency?: "linearizable" | "stale" | undefined;
    };
    readonly answer: JobView;
  };
  /** List the times and dependencies of jobs without their specs, newest first */
  readonly "GET /v1/job-times": {
    readonly query?: {
      readonly state?: "waiting" | "queued" | "assigned" | "running" | "succeeded" | "failed" | "timedOut" | "cancelled" | "lost" | "expired" | undefined;
      readonly queue?: string | undefined;
      readonly project?: string | undefined;
      readonly name?: string | undefined;
      /** NAME=VALUE; may be repeated, and all must match. */
      readonly label?: string | readonly string[] | undefined;
      readonly group?: string | undefined;
      readonly parent?: string | undefined;
      readonly awaitedBy?: string | undefined;
      readonly schedule?: string | undefined;
      /** The id or short id of the runner of its last attempt. */
      readonly runner?: string | undefined;
      /** Words that must all occur in its name, command or id, in upper or lower case. */
      readonly search?: string | undefined;
      /** The size of the page, at most 1000. */
      readonly limit?: number | string | undefined;
      /** The `nextCursor` of the previous page. */
      readonly cursor?: string | undefined;
      /** `stale` reads the replica of this node immediately, which may be out of date. */
      readonly consistency?: "linearizable" | "stale" | undefined;
    };
    readonly answer: {
      readonly items: readonly JobTimesView[];
      readonly nextCursor: string | null;
    };
  };
  /** List jobs, newest first */
  readonly "GET /v1/jobs": {
    readonly query?: {
      readonly state?: "waiting" | "queued" | "assigned" | "running" | "succeeded" | "failed" | "timedOut" | "cancelled" | "lost" | "expired" | undefined;
      readonly queue?: string | undefined;
      readonly project?: string | undefined;
      readonly name?: string | undefined;
      /** NAME=VALUE; may be repeated, and all must match. */
      readonly label?: string | readonly string[] | undefined;
      readonly group?: string | undefined;
      readonly parent?: string | undefined;
      readonly awaitedBy?: string | undefined;
      readonly schedule?: string | undefined;
      /** The id or short id of the runner of its last attempt. */
      readonly runner?: string | undefined;
      /** Words that must all occur in its name, command or id, in upper or lower case. */
      readonly search?: string | undefined;
      /** The size of the page, at most 1000. */
      readonly limit?: number | string | undefined;
      /** The `nextCursor` of the previous page. */
      readonly cursor?: string | undefined;
      /** `stale` reads the replica of this node immediately, which may be out of date. */
      readonly consistency?: "linearizable" | "stale" | undefined;
    };
    readonly answer: {
      readonly items: readonly JobView[];
      readonly nextCursor: string | null;
    };
  };
  /** Count how many such jobs the runners and pools hold at once; nothing is submitted */
  readonly "POST /v1/capacity": {
    readonly body: JobSpec;
    readonly answer: {
      readonly platforms: readonly PlatformView[];
    };
  };
  /** Retry a final job that did not succeed */
  readonly "POST /v1/jobs/:id/retry": {
    readonly params: {
      readonly id: string;
    };
    readonly answer: JobView;
  };
  /** Submit many jobs, as NDJSON or as one JSON array */
  readonly "POST /v1/jobs/batch": {
    readonly query?: {
      /** The number of the first line, for a batch that is sent under one key in several requests. */
      readonly from?: number | string | undefined;
    };
    readonly answer: AsyncGenerator<Uint8Array, void>;
  };
  /** Submit a job */
  readonly "POST /v1/jobs": {
    readonly query?: {
      /** The scope of the idempotency key: the `token` (default), or the `group` of the job, so that all its clients share the key. */
      readonly keyScope?: "token" | "group" | undefined;
    };
    readonly body: JobSpec;
    readonly answer: JobView;
  };
  /** Wait until a job is final, or until the timeout */
  readonly "GET /v1/jobs/:id/wait": {
    readonly params: {
      readonly id: string;
    };
    readonly query?: {
      /** How long to wait. Default: 30s; at most 10m. */
      readonly timeout?: string | undefined;
    };
    readonly answer: JobView;
  };
  /** Close a group and cancel its jobs */
  readonly "POST /v1/groups/:id/cancel": {
    readonly params: {
      readonly id: string;
    };
    readonly answer: GroupView;
  };
  /** Close a group, so that it accepts no more jobs */
  readonly "POST /v1/groups/:id/close": {
    readonly params: {
      readonly id: string;
    };
    readonly answer: GroupView;
  };
  /** Create a group: a set of jobs that accepts more until it is closed */
  readonly "POST /v1/groups": {
    readonly body?: {
      readonly name?: string | undefined;
      /** Default: the project of the calling job, or the only project of the token, or else `default`. */
      readonly project?: string | undefined;
      readonly labels?: Readonly<Record<string, string>> | undefined;
      /** The maximum number of its jobs that are queued or running at a time. Default: no limit. */
      readonly maxRunning?: number | undefined;
      /** The first job that fails, times out, is lost or expires cancels the others. */
      readonly failFast?: boolean | undefined;
    };
    readonly answer: GroupView;
  };
  /** Get a group, with the number of its jobs in each state */
  readonly "GET /v1/groups/:id": {
    readonly params: {
      readonly id: string;
    };
    readonly query?: {
      /** `stale` reads the replica of this node immediately, which may be out of date. */
      readonly consistency?: "linearizable" | "stale" | undefined;
    };
    readonly answer: GroupView;
  };
  /** List groups, newest first */
  readonly "GET /v1/groups": {
    readonly query?: {
      /** The size of the page, at most 1000. */
      readonly limit?: number | string | undefined;
      /** The `nextCursor` of the previous page. */
      readonly cursor?: string | undefined;
      /** `stale` reads the replica of this node immediately, which may be out of date. */
      readonly consistency?: "linearizable" | "stale" | undefined;
    };
    readonly answer: {
      readonly items: readonly GroupView[];
      readonly nextCursor: string | null;
    };
  };
  /** Submit a job to a group */
  readonly "POST /v1/groups/:id/jobs": {
    readonly params: {
      readonly id: string;
    };
    readonly body: JobSpec;
    readonly answer: JobView;
  };
  /** Wait until a group is closed and all its jobs are final, or until the timeout */
  readonly "GET /v1/groups/:id/wait": {
    readonly params: {
      readonly id: string;
    };
    readonly query?: {
      /** How long to wait. Default: 30s; at most 10m. */
      readonly timeout?: string | undefined;
    };
    readonly answer: GroupView;
  };
  /** Cancel a pipeline; its group is finished once its jobs have stopped */
  readonly "POST /v1/pipelines/:id/cancel": {
    readonly params: {
      readonly id: string;
    };
    readonly answer: PipelineView;
  };
  /** Start a pipeline whose plan and sources were uploaded */
  readonly "POST /v1/pipelines": {
    readonly body: {
      /** Default: the project of the calling job, or the only project of the token, or else `default`. */
      readonly project?: string | undefined;
      readonly name?: string | undefined;
      /** Shown beside its number. Needs level 4. */
      readonly title?: string | undefined;
      /** The digest of the blob with its plan, as `sha256:…`. */
      readonly record: string;
      readonly commit?: string | undefined;
      readonly ref?: string | undefined;
      /** As in `CI_PIPELINE_SOURCE`. */
      readonly source?: string | undefined;
      /** Equal for the pipelines of one ref from one working copy. */
      readonly origin?: string | undefined;
      /** The running job that starts it. One that has ended is ignored. Default: the calling job. */
      readonly job?: string | undefined;
      /** Its private variables, by the names that its plan uses. They are removed with the pipeline. */
      readonly secrets?: Readonly<Record<string, string>> | undefined;
    };
    readonly answer: PipelineView;
  };
  /** Get a pipeline, with its status and the number of its jobs in each status */
  readonly "GET /v1/pipelines/:id": {
    readonly params: {
      readonly id: string;
    };
    readonly query?: {
      /** `stale` reads the replica of this node immediately, which may be out of date. */
      readonly consistency?: "linearizable" | "stale" | undefined;
    };
    readonly answer: PipelineView;
  };
  /** List the stages and jobs of a pipeline, also those that have not started; also needs blobs:read */
  readonly "GET /v1/pipelines/:id/jobs": {
    readonly params: {
      readonly id: string;
    };
    readonly query?: {
      /** The size of the page, at most 1000. */
      readonly limit?: number | string | undefined;
      /** The `nextCursor` of the previous page. */
      readonly cursor?: string | undefined;
    };
    readonly answer: PipelineJobsView;
  };
  /** List pipelines, newest first */
  readonly "GET /v1/pipelines": {
    readonly query?: {
      /** The size of the page, at most 1000. */
      readonly limit?: number | string | undefined;
      /** The `nextCursor` of the previous page. */
      readonly cursor?: string | undefined;
      readonly project?: string | undefined;
      /** Each project has its own numbers. */
      readonly number?: number | string | undefined;
      readonly ref?: string | undefined;
      /** The commit, or its beginning. */
      readonly commit?: string | undefined;
      /** The origin, or its beginning. */
      readonly origin?: string | undefined;
      readonly status?: string | readonly string[] | undefined;
      /** Only pipelines that this job has started. */
      readonly job?: string | undefined;
      /** `stale` reads the replica of this node immediately, which may be out of date. */
      readonly consistency?: "linearizable" | "stale" | undefined;
    };
    readonly answer: {
      readonly items: readonly PipelineView[];
      readonly nextCursor: string | null;
    };
  };
  /** Start a manual job; the pipeline continues with the rights of the caller */
  readonly "POST /v1/pipelines/:id/play": {
    readonly params: {
      readonly id: string;
    };
    readonly body: {
      /** The full name of a job, as `deploy > test`, or that of its `parallel` definition. */
      readonly job: string;
      readonly variables?: Readonly<Record<string, string>> | undefined;
    };
    readonly answer: StartedJobsView;
  };
  /** Continue a pipeline with the rights of the caller, also one that version 0.2 started */
  readonly "POST /v1/pipelines/:id/resume": {
    readonly params: {
      readonly id: string;
    };
    readonly body?: {
      /** Also if it has ended: jobs that a cancellation kept from starting then run. No job is repeated. */
      readonly reopen?: boolean | undefined;
      /** What the plan says about a pipeline that version 0.2 started. Ignored for others. */
      readonly adopt?: {
        readonly commit?: string | undefined;
        readonly ref?: string | undefined;
        /** As in `CI_PIPELINE_SOURCE`. */
        readonly source?: string | undefined;
        readonly secrets?: readonly string[] | undefined;
      } | undefined;
    };
    readonly answer: PipelineView;
  };
  /** Run jobs of a pipeline again, and then its later stages, with the rights of the caller */
  readonly "POST /v1/pipelines/:id/retry": {
    readonly params: {
      readonly id: string;
    };
    readonly body?: {
      /** Default: all that failed or were cancelled. */
      readonly jobs?: readonly string[] | undefined;
    };
    readonly answer: StartedJobsView;
  };
  /** Change the pipeline settings of a project; what is left out stays */
  readonly "PATCH /v1/pipeline-settings": {
    readonly body?: {
      /** Default: the project of the calling job, or the only project of the token, or else `default`. */
      readonly project?: string | undefined;
      readonly setVariables?: readonly ({
        readonly key: string;
        /** The environments whose jobs get it, as `review/*`. */
        readonly scope?: string | undefined;
        readonly value: string;
        /** Encrypted, never shown, masked in logs. Default: `protected` or `file`. */
        readonly private?: boolean | undefined;
        /** Only pipelines of protected refs get it. */
        readonly protected?: boolean | undefined;
        /** The job gets the path of a file with the value. */
        readonly file?: boolean | undefined;
        /** References in the value are not expanded. */
        readonly raw?: boolean | undefined;
      })[] | undefined;
      readonly removeVariables?: readonly ({
        readonly key: string;
        /** The environments whose jobs get it, as `review/*`. */
        readonly scope?: string | undefined;
      })[] | undefined;
      /** Replaces the hosts that `include` may fetch from. Adding one needs the scope `admin`. */
      readonly allowIncludes?: readonly string[] | undefined;
      /** For jobs without an image. Null: none. */
      readonly defaultImage?: string | null | undefined;
    };
    readonly answer: PipelineSettingsView;
  };
  /** Delete the pipeline settings of a project; jobs that need a private variable and have not started fail */
  readonly "DELETE /v1/pipeline-settings": {
    readonly query?: {
      /** Default: the project of the calling job, or the only project of the token, or else `default`. */
      readonly project?: string | undefined;
    };
    readonly answer: undefined;
  };
  /** Get the variables, allowed includes and default image of the pipelines of a project */
  readonly "GET /v1/pipeline-settings": {
    readonly query?: {
      /** Default: the project of the calling job, or the only project of the token, or else `default`. */
      readonly project?: string | undefined;
      /** `stale` reads the replica of this node immediately, which may be out of date. */
      readonly consistency?: "linearizable" | "stale" | undefined;
    };
    readonly answer: PipelineSettingsView;
  };
  /** Get a queue; one that was never configured has the default settings */
  readonly "GET /v1/queues/:name": {
    readonly params: {
      readonly name: string;
    };
    readonly query?: {
      /** `stale` reads the replica of this node immediately, which may be out of date. */
      readonly consistency?: "linearizable" | "stale" | undefined;
    };
    readonly answer: QueueView;
  };
  /** List the queues that have settings, or queued or running jobs, by name */
  readonly "GET /v1/queues": {
    readonly query?: {
      /** The size of the page, at most 1000. */
      readonly limit?: number | string | undefined;
      readonly cursor?: string | undefined;
      /** `stale` reads the replica of this node immediately, which may be out of date. */
      readonly consistency?: "linearizable" | "stale" | undefined;
    };
    readonly answer: {
      readonly items: readonly QueueView[];
      readonly nextCursor: string | null;
    };
  };
  /** Reset a queue to the default settings; its jobs are kept */
  readonly "DELETE /v1/queues/:name": {
    readonly params: {
      readonly name: string;
    };
    readonly answer: QueueView;
  };
  /** Change the settings of a queue; omitted fields are unchanged */
  readonly "PUT /v1/queues/:name": {
    readonly params: {
      readonly name: string;
    };
    readonly query?: {
      /** Refuse the change with `conflict` unless the object still has this `index`. 0: it must have no settings. */
      readonly ifIndex?: number | string | undefined;
    };
    readonly body?: {
      /** Its relative share: at equal priority, a queue with twice the weight gets twice the resources. */
      readonly weight?: number | undefined;
      /** Queued jobs are not started; running jobs continue. */
      readonly paused?: boolean | undefined;
      readonly strategy?: "spread" | "pack" | undefined;
      /** `requeue`: its jobs may be stopped, and queued again, to make room for jobs of higher priority. */
      readonly preemption?: "off" | "requeue" | undefined;
      /** Limits for all its running jobs together. Null: no limit. */
      readonly limits?: {
        readonly running?: number | null | undefined;
        readonly cpu?: number | null | undefined;
        readonly memory?: number | string | null | undefined;
      } | undefined;
      /** The same limits for each project in the queue. */
      readonly projectLimits?: {
        readonly running?: number | null | undefined;
        readonly cpu?: number | null | undefined;
        readonly memory?: number | string | null | undefined;
      } | undefined;
      /** `enforce`: the memory that a job requests is also its limit. `reserve`: it is only kept free for the job. */
      readonly memory?: "enforce" | "reserve" | undefined;
      /** The isolations that its jobs may use. The first of `process` and `sandbox` is the default. Null: all are allowed, and the machine chooses the default. */
      readonly isolation?: readonly ("process" | "sandbox" | "image")[] | null | undefined;
    };
    readonly answer: QueueView;
  };
  /** Delete the settings of a project; its jobs are kept */
  readonly "DELETE /v1/projects/:name": {
    readonly params: {
      readonly name: string;
    };
    readonly answer: ProjectView;
  };
  /** Get the settings and the usage of a project */
  readonly "GET /v1/projects/:name": {
    readonly params: {
      readonly name: string;
    };
    readonly query?: {
      /** `stale` reads the replica of this node immediately, which may be out of date. */
      readonly consistency?: "linearizable" | "stale" | undefined;
    };
    readonly answer: ProjectView;
  };
  /** List the projects that have settings or jobs that are not final, by name */
  readonly "GET /v1/projects": {
    readonly query?: {
      /** The size of the page, at most 1000. */
      readonly limit?: number | string | undefined;
      readonly cursor?: string | undefined;
      /** `stale` reads the replica of this node immediately, which may be out of date. */
      readonly consistency?: "linearizable" | "stale" | undefined;
    };
    readonly answer: {
      readonly items: readonly ProjectView[];
      readonly nextCursor: string | null;
    };
  };
  /** Change the weight and limits of a project; omitted fields are unchanged */
  readonly "PUT /v1/projects/:name": {
    readonly params: {
      readonly name: string;
    };
    readonly query?: {
      /** Refuse the change with `conflict` unless the object still has this `index`. 0: it must have no settings. */
      readonly ifIndex?: number | string | undefined;
    };
    readonly body?: {
      /** Its relative share: at equal priority, a project with twice the weight gets twice the resources. */
      readonly weight?: number | undefined;
      /** Limits for its jobs in all queues, including those of the projects below it. Null: no limit. */
      readonly limits?: {
        readonly running?: number | null | undefined;
        readonly cpu?: number | null | undefined;
        readonly memory?: number | string | null | undefined;
        readonly queued?: number | null | undefined;
        readonly storage?: number | string | null | undefined;
        readonly logs?: number | string | null | undefined;
        /** HTTP requests per second, at each node. */
        readonly requests?: number | null | undefined;
      } | undefined;
    };
    readonly answer: ProjectView;
  };
  /** Change the role of a member, or create a single-use join token for a new machine */
  readonly "POST /v1/cluster/members": {
    readonly body?: {
      readonly id: string;
      /** `voter` promotes a learner, `learner` demotes a voter permanently, `automatic` lets the leader decide again. */
      readonly role?: "voter" | "learner" | "automatic" | undefined;
      /** Make the change even if no majority of the voters would be alive. */
      readonly force?: boolean | undefined;
    } | {
      /** How long the join token is valid. Default: 1h. */
      readonly ttl?: string | undefined;
    };
    readonly answer: ClusterView | InvitationView;
  };
  /** Get the members, roles, leader, log positions and warnings of the cluster */
  readonly "GET /v1/cluster": {
    readonly query?: {
      /** `stale` reads the replica of this node immediately, which may be out of date. */
      readonly consistency?: "linearizable" | "stale" | undefined;
    };
    readonly answer: ClusterView;
  };
  /** Get the number of jobs by state, and totals since the cluster was created */
  readonly "GET /v1/stats": {
    readonly query?: {
      /** `stale` reads the replica of this node immediately, which may be out of date. */
      readonly consistency?: "linearizable" | "stale" | undefined;
    };
    readonly answer: StatsView;
  };
  /** Download a consistent backup of the replicated state, for `quorate restore` */
  readonly "GET /v1/cluster/backup": {
    readonly answer: AsyncGenerator<Uint8Array, void>;
  };
  /** Remove a member permanently */
  readonly "DELETE /v1/cluster/members/:id": {
    readonly params: {
      readonly id: string;
    };
    readonly query?: {
      /** Make the change even if no majority of the voters would be alive. */
      readonly force?: "true" | "false" | undefined;
    };
    readonly answer: ClusterView;
  };
  /** Replace the cluster key, encrypt all secrets with the new one, and revoke all join tokens */
  readonly "POST /v1/cluster/rotate-key": {
    readonly answer: RotatedKey;
  };
  /** Change settings of the cluster; omitted fields are unchanged */
  readonly "PUT /v1/cluster/settings": {
    readonly body?: {
      readonly voters?: 1 | 3 | 5 | 7 | undefined;
      /** When a dead voter is replaced: a duration, `never`, or `automatic` (10m with more than three voters, otherwise never). */
      readonly replaceDeadAfter?: "automatic" | "never" | string | undefined;
      /** How long after the upgrade of the last member the level is raised automatically, or `never`. Initially 24h. */
      readonly upgradeAfter?: "never" | string | undefined;
      /** The URL at which other systems find the keys for identity tokens of jobs. Null disables these tokens. */
      readonly issuerUrl?: string | null | undefined;
    };
    readonly answer: ClusterView;
  };
  /** Transfer leadership to a voter, and wait until it is the leader */
  readonly "POST /v1/cluster/transfer": {
    readonly body: {
      readonly to: string;
    };
    readonly answer: ClusterView;
  };
  /** Raise the cluster to the highest level that all members support; this rules out a downgrade */
  readonly "POST /v1/cluster/upgrade": {
    readonly answer: ClusterView;
  };
  /** Delete the schedule for backups and stop a running one; existing backups stay */
  readonly "DELETE /v1/cluster/backup-schedule": {
    readonly answer: undefined;
  };
  /** Download many blobs for a complete backup */
  readonly "POST /v1/cluster/backup/blobs": {
    readonly body: {
      readonly blobs: readonly ({
        /** For example `sha256:…`. */
        readonly name: string;
        /** Saves a lookup if it is known. */
        readonly size?: number | undefined;
      })[];
    };
    readonly answer: AsyncGenerator<Uint8Array, void>;
  };
  /** Get the keys that decrypt the secrets of a backup */
  readonly "POST /v1/cluster/backup/keys": {
    readonly answer: {
      readonly keys: readonly string[];
    };
  };
  /** Get the schedule for backups and its last result */
  readonly "GET /v1/cluster/backup-schedule": {
    readonly query?: {
      /** `stale` reads the replica of this node immediately, which may be out of date. */
      readonly consistency?: "linearizable" | "stale" | undefined;
    };
    readonly answer: BackupScheduleView;
  };
  /** Report how a backup has ended, for the status of the cluster and its metrics */
  readonly "POST /v1/cluster/backup-results": {
    readonly body: {
      /** `state`: a single file without content. */
      readonly scope: "full" | "state";
      readonly target: string;
      /** Of a full backup that is complete. */
      readonly id?: string | undefined;
      readonly error?: string | undefined;
    };
    readonly answer: BackupsView;
  };
  /** Make a full backup now and at the times of a cron expression; replaces all earlier settings */
  readonly "PUT /v1/cluster/backup-schedule": {
    readonly body: {
      /** As for schedules of jobs. */
      readonly cron: string;
      readonly timeZone?: string | undefined;
      /** `s3://BUCKET/PREFIX`, or the absolute path of a folder that all voters share. */
      readonly target: string;
      /** How many backups of this cluster are kept. Default: all. */
      readonly keep?: number | undefined;
      /** Without it, the backups contain no secrets. */
      readonly passphrase?: string | undefined;
      /** For S3. Default: the credentials, region and endpoint that the leader finds on its machine. */
      readonly credentials?: {
        readonly accessKeyId: string;
        readonly secretAccessKey: string;
        readonly region?: string | undefined;
        /** The URL of a service other than AWS. */
        readonly endpoint?: string | undefined;
      } | undefined;
    };
    readonly answer: BackupScheduleView;
  };
  /** Read lines of the output of a job by their numbers */
  readonly "GET /v1/jobs/:id/logs/lines": {
    readonly params: {
      readonly id: string;
    };
    readonly query?: {
      /** The number of the attempt. Default: the last one. */
      readonly attempt?: number | string | undefined;
      /** The first line. Negative numbers count from the end: -1 is the last line. */
      readonly from?: number | string | undefined;
      readonly limit?: number | string | undefined;
    };
    readonly answer: LogLinesView;
  };
  /** Get the number of lines, the sections and the first error of the output of a job */
  readonly "GET /v1/jobs/:id/logs/outline": {
    readonly params: {
      readonly id: string;
    };
    readonly query?: {
      /** The number of the attempt. Default: the last one. */
      readonly attempt?: number | string | undefined;
    };
    readonly answer: LogOutlineView;
  };
  /** Read or follow the output of a job */
  readonly "GET /v1/jobs/:id/logs": {
    readonly params: {
      readonly id: string;
    };
    readonly query?: {
      readonly stream?: "stdout" | "stderr" | "both" | undefined;
      /** Keep streaming until the job is final. */
      readonly follow?: "0" | "1" | "" | "true" | "false" | undefined;
      /** Return only this number of lines from the end. */
      readonly tail?: number | string | undefined;
      /** The number of the attempt. Default: the last one. */
      readonly attempt?: number | string | undefined;
    };
    readonly answer: AsyncGenerator<Uint8Array, void>;
  };
  /** Find the lines of the output of a job that contain a text */
  readonly "GET /v1/jobs/:id/logs/search": {
    readonly params: {
      readonly id: string;
    };
    readonly query: {
      /** The number of the attempt. Default: the last one. */
      readonly attempt?: number | string | undefined;
      /** Plain text. Case and colours are ignored. */
      readonly text: string;
      readonly direction?: "forward" | "backward" | undefined;
      /** The first line to search. Default: 1, or -1 when searching backward. */
      readonly from?: number | string | undefined;
      readonly limit?: number | string | undefined;
    };
    readonly answer: LogMatchesView;
  };
  /** Run a command or a shell in a running job, over a WebSocket */
  readonly "GET /v1/jobs/:id/exec": {
    readonly params: {
      readonly id: string;
    };
    readonly answer: undefined;
  };
  /** Follow the changes of jobs and of the cluster */
  readonly "GET /v1/events": {
    readonly query?: {
      /** Default: all kinds that the token may read, except `pipeline`, `testRun`, `pool` and `machine`. */
      readonly kind?: string | readonly string[] | undefined;
      /** Only jobs that changed to one of these states. */
      readonly state?: string | readonly string[] | undefined;
      readonly job?: string | undefined;
      readonly project?: string | undefined;
      readonly queue?: string | undefined;
      /** A group or a pipeline, and its jobs. */
      readonly group?: string | undefined;
      readonly parent?: string | undefined;
      readonly testRun?: string | undefined;
      /** NAME=VALUE; may be repeated, and all must match. */
      readonly label?: string | readonly string[] | undefined;
      /** Like `Last-Event-ID`, for clients that cannot set headers. Also accepts an index from `Quorate-Index`. */
      readonly after?: string | undefined;
    };
    readonly answer: AsyncGenerator<Uint8Array, void>;
  };
  /** Follow the audit log */
  readonly "GET /v1/audit/stream": {
    readonly query?: {
      /** A name such as `token:ci` or `ci`, or the id of a token. */
      readonly principal?: string | undefined;
      /** The name of an endpoint, such as `createToken`. */
      readonly action?: string | undefined;
      /** The kind of object: audience, audit, blob, cluster, event, gitlabConnection, group, identityProvider, invocation, job, joinToken, member, name, pipeline, pipelineSettings, pool, project, queue, runner, schedule, secret, service, testRun, token. */
      readonly kind?: string | undefined;
      /** The id or name of an object. */
      readonly object?: string | undefined;
      readonly project?: string | undefined;
      readonly outcome?: "allowed" | "refused" | undefined;
    };
    readonly answer: AsyncGenerator<Uint8Array, void>;
  };
  /** List entries of the audit log, newest first */
  readonly "GET /v1/audit": {
    readonly query?: {
      /** A name such as `token:ci` or `ci`, or the id of a token. */
      readonly principal?: string | undefined;
      /** The name of an endpoint, such as `createToken`. */
      readonly action?: string | undefined;
      /** The kind of object: audience, audit, blob, cluster, event, gitlabConnection, group, identityProvider, invocation, job, joinToken, member, name, pipeline, pipelineSettings, pool, project, queue, runner, schedule, secret, service, testRun, token. */
      readonly kind?: string | undefined;
      /** The id or name of an object. */
      readonly object?: string | undefined;
      readonly project?: string | undefined;
      readonly outcome?: "allowed" | "refused" | undefined;
      /** Only entries at or after this time. */
      readonly since?: string | undefined;
      /** Only entries before this time. */
      readonly until?: string | undefined;
      /** The size of the page, at most 1000. */
      readonly limit?: number | string | undefined;
      /** The `nextCursor` of the previous page. */
      readonly cursor?: string | undefined;
      /** `stale` reads the replica of this node immediately, which may be out of date. */
      readonly consistency?: "linearizable" | "stale" | undefined;
    };
    readonly answer: AuditPageView;
  };
  /** Create a schedule, which submits a job at the times of a cron expression */
  readonly "POST /v1/schedules": {
    readonly body: {
      readonly name: string;
      /** A cron expression of five fields, six with seconds, or seven with a year; or a name such as "@daily". */
      readonly cron: string;
      /** An IANA name, such as "Europe/Stockholm". Default: UTC. */
      readonly timeZone?: string | undefined;
      readonly spec: {
        /** The program and its arguments. They are not passed to a shell: write `["sh", "-c", "…"]` to use one. Only jobs with an `image` can leave it empty, which runs what the image defines. */
        readonly command: readonly string[];
        /** `process`: it sees the machine as any process does. `sandbox`: it sees a read-only system, its own files and its own processes. By default, its queue or its machine decides. */
        readonly isolation?: "process" | "sandbox" | undefined;
        /** The container image to run the job in. `command` is passed to its entrypoint. */
        readonly image?: string | {
          /** For example `debian:12`, `registry.example.com/team/app@sha256:…`. */
          readonly name: string;
          /** Replaces the image's entrypoint. Empty: `command` is the program itself. */
          readonly entrypoint?: readonly string[] | undefined;
          /** A name or number, or `USER:GROUP`. */
          readonly user?: string | undefined;
          /** The name of a secret of its project with `USER:PASSWORD` for the registry. */
          readonly credentials?: string | undefined;
        } | undefined;
        /** Containers that run alongside a job with an `image`, such as databases. */
        readonly services?: readonly ({
          readonly image: string;
          /** A host name by which the job reaches the service, besides those made from the name of the image. */
          readonly alias?: string | undefined;
          /** Further host names of the service. They may contain underscores. */
          readonly aliases?: readonly string[] | undefined;
          readonly entrypoint?: readonly string[] | undefined;
          readonly command?: readonly string[] | undefined;
          readonly env?: Readonly<Record<string, string>> | undefined;
          /** The name of a secret of its project with `USER:PASSWORD` for the registry. */
          readonly credentials?: string | undefined;
          /** Makes the service root on its machine, as `docker:dind` needs. The token and the machine must allow it. */
          readonly privileged?: true | undefined;
        })[] | undefined;
        /** Network access of a job in a sandbox or an image: `outgoing` (default), or `none`, which allows only the API of the cluster. */
        readonly network?: "outgoing" | "none" | undefined;
        /** A display name; need not be unique. */
        readonly name?: string | undefined;
        /** The project that it runs for. Default: that of a team's token, or `default`. */
        readonly project?: string | undefined;
        /** The queue that it waits in. Default: `default`. */
        readonly queue?: string | undefined;
        /** Lists and events can be filtered by them. */
        readonly labels?: Readonly<Record<string, string>> | undefined;
        /** Environment variables, in addition to `PATH`, `HOME` and the others that every job gets. */
        readonly env?: Readonly<Record<string, string>> | undefined;
        /** `none`: the job gets only `env` and its secrets, and PATH if these do not set it. */
        readonly baseEnv?: "usual" | "none" | undefined;
        /** Appends the `quorate` command of the node to the PATH of the job, also in a sandbox or an image. */
        readonly commandLine?: boolean | undefined;
        /** What the token in its environment may do. `own`, the default: submit and follow children. `project`: also upload files, use names, images and secrets, and start pipelines and test runs in its project, as far as its submitter may. */
        readonly access?: "own" | "project" | undefined;
        /** Names of secrets of its project. They are set in its environment and masked in its log. */
        readonly secrets?: readonly string[] | undefined;
        /** The directory that it starts in, relative to its work folder. */
        readonly workdir?: string | undefined;
        /** The contents of its standard input. Default: empty. */
        readonly stdin?: string | undefined;
        /** The files in its work folder when it starts. */
        readonly inputs?: JobInputs | undefined;
        /** Paths and patterns of the files to keep from its work folder, for example `reports/*.xml`. */
        readonly outputs?: readonly string[] | undefined;
        /** Folders that are restored from earlier jobs of its project, and stored for later ones. */
        readonly caches?: readonly ({
          /** Any text of one line. Jobs of one project with the same key share the cache. */
          readonly key: string;
          /** The folder, relative to the work folder. */
          readonly path: string;
          /** Key prefixes to try if no cache has the key. The newest match is used. */
          readonly fallback?: readonly string[] | undefined;
          /** `read`: only restore the folder. `write`: only store it. `resident`: a machine passes the folder from job to job without copying it, and stores it only when it has grown. Default: `both`. */
          readonly mode?: "both" | "read" | "write" | "resident" | undefined;
          /** After which attempts the folder is stored. `finished`: after successful and failed ones, but not after cancelled, timed-out or lost ones. Default: `succeeded`. */
          readonly on?: "succeeded" | "failed" | "finished" | undefined;
          /** How long the cache is kept after its last use. Default: 30d. */
          readonly ttl?: string | undefined;
        })[] | undefined;
        /** The resources that it needs. Default: one processor. */
        readonly resources?: JobResources | undefined;
        /** Limits for all its processes together. Without `memory`, its queue decides whether the memory in `resources` is a limit. */
        readonly limits?: {
          /** Bytes, or a size: `512MiB` or `512Mi` is 512 × 2^20 bytes, `512MB` or `512M` is 512 × 10^6. An attempt that needs more fails with the reason `outOfMemory`. */
          readonly memory?: number | string | undefined;
          /** The maximum number of processors, even if others are idle. Fractions are allowed. */
          readonly cpu?: number | undefined;
          /** The maximum number of concurrent processes and threads. */
          readonly processes?: number | undefined;
        } | undefined;
        /** Conditions on the labels of a runner, for example `os == linux`. All must be true. */
        readonly constraints?: readonly string[] | undefined;
        /** Ids of runners, as in `attempts`. The job does not run on them, unless no other runner could take it when it is submitted. */
        readonly avoidRunners?: readonly string[] | undefined;
        /** From 0 to 100; higher priorities run first. */
        readonly priority?: number | undefined;
        /** A duration: how long one attempt may run. */
        readonly timeout?: string | undefined;
        /** A duration of at least `1s`: how long it may run without writing to stdout or stderr. */
        readonly idleTimeout?: string | undefined;
        /** A duration of at most `1h`: the time between TERM and KILL when it is cancelled. Default: `5s`. */
        readonly cancelGracePeriod?: string | undefined;
        /** A duration: how long it may wait in the queue before it is `expired`. */
        readonly queueTimeout?: string | undefined;
        /** The id of an open group. */
        readonly group?: string | undefined;
        /** Of all jobs of a project with the same resource group, only one is queued or running at a time. */
        readonly resourceGroup?: string | undefined;
        /** `never`: at most one attempt, even when its machine is lost. */
        readonly retry?: "never" | JobRetry | undefined;
        /** What to do when no runner of the cluster could ever run the job, even an idle one: let it `wait`, the default, or `refuse` it. */
        readonly infeasible?: "wait" | "refuse" | undefined;
        /** A duration from `1s` to `365d`: how long it is kept once it is final. Default: `7d`. */
        readonly retention?: string | undefined;
      };
      /** What a firing does while an earlier job of the schedule is not final. Default: `skip`. */
      readonly overlap?: "skip" | "bufferOne" | "cancelOther" | "allowAll" | undefined;
      /** How late a missed firing may still run. Default: 1h. */
      readonly catchUp?: string | undefined;
      readonly paused?: boolean | undefined;
    };
    readonly answer: ScheduleView;
  };
  /** Delete a schedule; its jobs are kept */
  readonly "DELETE /v1/schedules/:name": {
    readonly params: {
      readonly name: string;
    };
    readonly query?: {
      /** Needed only if the name exists in several of the projects in which the caller has the scope. */
      readonly project?: string | undefined;
    };
    readonly answer: undefined;
  };
  /** Get a schedule with its next times and last firings */
  readonly "GET /v1/schedules/:name": {
    readonly params: {
      readonly name: string;
    };
    readonly query?: {
      /** `stale` reads the replica of this node immediately, which may be out of date. */
      readonly consistency?: "linearizable" | "stale" | undefined;
      /** Needed only if the name exists in several of the projects in which the caller has the scope. */
      readonly project?: string | undefined;
    };
    readonly answer: ScheduleView;
  };
  /** List the schedules, by name and project */
  readonly "GET /v1/schedules": {
    readonly query?: {
      /** The size of the page, at most 1000. */
      readonly limit?: number | string | undefined;
      /** The `nextCursor` of the previous page. */
      readonly cursor?: string | undefined;
      /** `stale` reads the replica of this node immediately, which may be out of date. */
      readonly consistency?: "linearizable" | "stale" | undefined;
      readonly project?: string | undefined;
    };
    readonly answer: {
      readonly items: readonly ScheduleView[];
      readonly nextCursor: string | null;
    };
  };
  /** Change, pause or resume a schedule; omitted fields are unchanged */
  readonly "PUT /v1/schedules/:name": {
    readonly params: {
      readonly name: string;
    };
    readonly query?: {
      /** Needed only if the name exists in several of the projects in which the caller has the scope. */
      readonly project?: string | undefined;
      /** Refuse the change with `conflict` unless the object still has this `index`. 0: it must have no settings. */
      readonly ifIndex?: number | string | undefined;
    };
    readonly body?: {
      /** A cron expression of five fields, six with seconds, or seven with a year; or a name such as "@daily". */
      readonly cron?: string | undefined;
      /** An IANA name, such as "Europe/Stockholm". Default: UTC. */
      readonly timeZone?: string | undefined;
      readonly spec?: {
        /** The program and its arguments. They are not passed to a shell: write `["sh", "-c", "…"]` to use one. Only jobs with an `image` can leave it empty, which runs what the image defines. */
        readonly command: readonly string[];
        /** `process`: it sees the machine as any process does. `sandbox`: it sees a read-only system, its own files and its own processes. By default, its queue or its machine decides. */
        readonly isolation?: "process" | "sandbox" | undefined;
        /** The container image to run the job in. `command` is passed to its entrypoint. */
        readonly image?: string | {
          /** For example `debian:12`, `registry.example.com/team/app@sha256:…`. */
          readonly name: string;
          /** Replaces the image's entrypoint. Empty: `command` is the program itself. */
          readonly entrypoint?: readonly string[] | undefined;
          /** A name or number, or `USER:GROUP`. */
          readonly user?: string | undefined;
          /** The name of a secret of its project with `USER:PASSWORD` for the registry. */
          readonly credentials?: string | undefined;
        } | undefined;
        /** Containers that run alongside a job with an `image`, such as databases. */
        readonly services?: readonly ({
          readonly image: string;
          /** A host name by which the job reaches the service, besides those made from the name of the image. */
          readonly alias?: string | undefined;
          /** Further host names of the service. They may contain underscores. */
          readonly aliases?: readonly string[] | undefined;
          readonly entrypoint?: readonly string[] | undefined;
          readonly command?: readonly string[] | undefined;
          readonly env?: Readonly<Record<string, string>> | undefined;
          /** The name of a secret of its project with `USER:PASSWORD` for the registry. */
          readonly credentials?: string | undefined;
          /** Makes the service root on its machine, as `docker:dind` needs. The token and the machine must allow it. */
          readonly privileged?: true | undefined;
        })[] | undefined;
        /** Network access of a job in a sandbox or an image: `outgoing` (default), or `none`, which allows only the API of the cluster. */
        readonly network?: "outgoing" | "none" | undefined;
        /** A display name; need not be unique. */
        readonly name?: string | undefined;
        /** The project that it runs for. Default: that of a team's token, or `default`. */
        readonly project?: string | undefined;
        /** The queue that it waits in. Default: `default`. */
        readonly queue?: string | undefined;
        /** Lists and events can be filtered by them. */
        readonly labels?: Readonly<Record<string, string>> | undefined;
        /** Environment variables, in addition to `PATH`, `HOME` and the others that every job gets. */
        readonly env?: Readonly<Record<string, string>> | undefined;
        /** `none`: the job gets only `env` and its secrets, and PATH if these do not set it. */
        readonly baseEnv?: "usual" | "none" | undefined;
        /** Appends the `quorate` command of the node to the PATH of the job, also in a sandbox or an image. */
        readonly commandLine?: boolean | undefined;
        /** What the token in its environment may do. `own`, the default: submit and follow children. `project`: also upload files, use names, images and secrets, and start pipelines and test runs in its project, as far as its submitter may. */
        readonly access?: "own" | "project" | undefined;
        /** Names of secrets of its project. They are set in its environment and masked in its log. */
        readonly secrets?: readonly string[] | undefined;
        /** The directory that it starts in, relative to its work folder. */
        readonly workdir?: string | undefined;
        /** The contents of its standard input. Default: empty. */
        readonly stdin?: string | undefined;
        /** The files in its work folder when it starts. */
        readonly inputs?: JobInputs | undefined;
        /** Paths and patterns of the files to keep from its work folder, for example `reports/*.xml`. */
        readonly outputs?: readonly string[] | undefined;
        /** Folders that are restored from earlier jobs of its project, and stored for later ones. */
        readonly caches?: readonly ({
          /** Any text of one line. Jobs of one project with the same key share the cache. */
          readonly key: string;
          /** The folder, relative to the work folder. */
          readonly path: string;
          /** Key prefixes to try if no cache has the key. The newest match is used. */
          readonly fallback?: readonly string[] | undefined;
          /** `read`: only restore the folder. `write`: only store it. `resident`: a machine passes the folder from job to job without copying it, and stores it only when it has grown. Default: `both`. */
          readonly mode?: "both" | "read" | "write" | "resident" | undefined;
          /** After which attempts the folder is stored. `finished`: after successful and failed ones, but not after cancelled, timed-out or lost ones. Default: `succeeded`. */
          readonly on?: "succeeded" | "failed" | "finished" | undefined;
          /** How long the cache is kept after its last use. Default: 30d. */
          readonly ttl?: string | undefined;
        })[] | undefined;
        /** The resources that it needs. Default: one processor. */
        readonly resources?: JobResources | undefined;
        /** Limits for all its processes together. Without `memory`, its queue decides whether the memory in `resources` is a limit. */
        readonly limits?: {
          /** Bytes, or a size: `512MiB` or `512Mi` is 512 × 2^20 bytes, `512MB` or `512M` is 512 × 10^6. An attempt that needs more fails with the reason `outOfMemory`. */
          readonly memory?: number | string | undefined;
          /** The maximum number of processors, even if others are idle. Fractions are allowed. */
          readonly cpu?: number | undefined;
          /** The maximum number of concurrent processes and threads. */
          readonly processes?: number | undefined;
        } | undefined;
        /** Conditions on the labels of a runner, for example `os == linux`. All must be true. */
        readonly constraints?: readonly string[] | undefined;
        /** Ids of runners, as in `attempts`. The job does not run on them, unless no other runner could take it when it is submitted. */
        readonly avoidRunners?: readonly string[] | undefined;
        /** From 0 to 100; higher priorities run first. */
        readonly priority?: number | undefined;
        /** A duration: how long one attempt may run. */
        readonly timeout?: string | undefined;
        /** A duration of at least `1s`: how long it may run without writing to stdout or stderr. */
        readonly idleTimeout?: string | undefined;
        /** A duration of at most `1h`: the time between TERM and KILL when it is cancelled. Default: `5s`. */
        readonly cancelGracePeriod?: string | undefined;
        /** A duration: how long it may wait in the queue before it is `expired`. */
        readonly queueTimeout?: string | undefined;
        /** The id of an open group. */
        readonly group?: string | undefined;
        /** Of all jobs of a project with the same resource group, only one is queued or running at a time. */
        readonly resourceGroup?: string | undefined;
        /** `never`: at most one attempt, even when its machine is lost. */
        readonly retry?: "never" | JobRetry | undefined;
        /** What to do when no runner of the cluster could ever run the job, even an idle one: let it `wait`, the default, or `refuse` it. */
        readonly infeasible?: "wait" | "refuse" | undefined;
        /** A duration from `1s` to `365d`: how long it is kept once it is final. Default: `7d`. */
        readonly retention?: string | undefined;
      } | undefined;
      /** What a firing does while an earlier job of the schedule is not final. Default: `skip`. */
      readonly overlap?: "skip" | "bufferOne" | "cancelOther" | "allowAll" | undefined;
      /** How late a missed firing may still run. Default: 1h. */
      readonly catchUp?: string | undefined;
      readonly paused?: boolean | undefined;
    };
    readonly answer: ScheduleView;
  };
  /** Fire a schedule now, subject to its overlap setting */
  readonly "POST /v1/schedules/:name/trigger": {
    readonly params: {
      readonly name: string;
    };
    readonly query?: {
      /** Needed only if the name exists in several of the projects in which the caller has the scope. */
      readonly project?: string | undefined;
    };
    readonly answer: FiringView;
  };
  /** Drain a runner: assign no new jobs to it */
  readonly "POST /v1/runners/:id/drain": {
    readonly params: {
      readonly id: string;
    };
    readonly answer: RunnerView;
  };
  /** List the runners with their free resources, by id */
  readonly "GET /v1/runners": {
    readonly query?: {
      /** `stale` reads the replica of this node immediately, which may be out of date. */
      readonly consistency?: "linearizable" | "stale" | undefined;
      /** The size of the page, at most 1000. Default: all runners. */
      readonly limit?: number | string | undefined;
      /** The `nextCursor` of the previous page. */
      readonly cursor?: string | undefined;
      /** Only runners with this value of the label `pool`. */
      readonly pool?: string | undefined;
      /** Only this runner. */
      readonly id?: string | undefined;
    };
    readonly answer: {
      readonly items: readonly RunnerView[];
      readonly nextCursor: string | null;
    };
  };
  /** Resume assigning jobs to a drained runner */
  readonly "POST /v1/runners/:id/undrain": {
    readonly params: {
      readonly id: string;
    };
    readonly answer: RunnerView;
  };
  /** Ask the engine whether it would accept a machine with these settings; nothing is changed or started */
  readonly "POST /v1/pools/:name/check": {
    readonly params: {
      readonly name: string;
    };
    readonly body: {
      readonly driver: {
        readonly kind: "local";
        /** The name of an engine in the configuration of members. Default: the kind. */
        readonly engine?: string | undefined;
      } | {
        /** An image whose entry point is `quorate`. */
        readonly image: string;
        /** Of the Pods. Default: that of the engine. */
        readonly namespace?: string | undefined;
        /** A Pod template, which is merged with the container `worker`. */
        readonly template?: {
          readonly metadata?: {
            readonly labels?: Readonly<Record<string, string>> | undefined;
            readonly annotations?: Readonly<Record<string, string>> | undefined;
          } | undefined;
          readonly spec?: {
            readonly containers?: readonly ({
              readonly name: string;
              readonly env?: readonly ({
                readonly name: string;
              })[];
              readonly volumeMounts?: readonly ({
                readonly name: string;
              })[];
              readonly args?: readonly string[];
            })[];
            readonly volumes?: readonly ({
              readonly name: string;
            })[];
          } | undefined;
        } | undefined;
        /** The name of GPUs in Kubernetes. Default: `nvidia.com/gpu`. */
        readonly gpuResource?: string | undefined;
        /** The API server, if it is not that of the engine. */
        readonly server?: string | undefined;
        /** The certificates of `server`, as PEM. */
        readonly serverCa?: string | undefined;
        /** The secret with the bearer token for `server`. */
        readonly tokenSecret?: string | undefined;
        readonly kind: "kubernetes";
        /** The name of an engine in the configuration of members. Default: the kind. */
        readonly engine?: string | undefined;
      } | {
        /** Default: that of Slurm. */
        readonly partition?: string | undefined;
        /** The account that is charged. */
        readonly account?: string | undefined;
        /** The quality of service. */
        readonly qos?: string | undefined;
        /** The features that a node must have. */
        readonly constraint?: string | undefined;
        /** Generic resources. Default: `gpu:N` for the GPUs of the machine. */
        readonly gres?: string | undefined;
        readonly kind: "slurm";
        /** The name of an engine in the configuration of members. Default: the kind. */
        readonly engine?: string | undefined;
      } | {
        /** Default: `default`. */
        readonly namespace?: string | undefined;
        /** Default: that of the agent. */
        readonly region?: string | undefined;
        /** The secret with the ACL token. */
        readonly tokenSecret?: string | undefined;
        /** A parameterized job of your own. Default: the driver registers one. */
        readonly job?: string | undefined;
        /** Default: `docker` with an image, otherwise `exec`. */
        readonly taskDriver?: "exec" | "raw_exec" | "docker" | undefined;
        /** An image with `/bin/sh` and `quorate`. */
        readonly image?: string | undefined;
        /** Default: all. */
        readonly datacenters?: readonly string[] | undefined;
        /** Default: that of the namespace. */
        readonly nodePool?: string | undefined;
        /** As in a job of Nomad. */
        readonly constraints?: readonly ({
          readonly attribute: string;
          readonly operator?: string | undefined;
          readonly value?: string | undefined;
        })[] | undefined;
        /** Reserves CPU time instead of whole cores. */
        readonly mhzPerCpu?: number | undefined;
        /** The name of GPUs in Nomad. Default: `nvidia/gpu`. */
        readonly gpuDevice?: string | undefined;
        readonly kind: "nomad";
        /** The name of an engine in the configuration of members. Default: the kind. */
        readonly engine?: string | undefined;
      } | {
        readonly region: string;
        readonly launchTemplate?: string | undefined;
        /** Default: `$Default`. */
        readonly launchTemplateVersion?: number | "$Latest" | "$Default" | undefined;
        /** It must run its user data as a script. */
        readonly image?: string | undefined;
        /** In the order of preference. */
        readonly instanceTypes?: readonly string[] | undefined;
        /** One for each zone, in the order of preference. */
        readonly subnets?: readonly string[] | undefined;
        readonly securityGroups?: readonly string[] | undefined;
        readonly instanceProfile?: string | undefined;
        readonly spot?: boolean | undefined;
        readonly tags?: Readonly<Record<string, string>> | undefined;
        /** Shell text that runs on the instance before the worker. */
        readonly setup?: string | undefined;
        /** The words that run `quorate` on the instance. */
        readonly program?: readonly string[] | undefined;
        /** Default: the credentials of the member. */
        readonly accessKeyIdSecret?: string | undefined;
        readonly secretAccessKeySecret?: string | undefined;
        readonly sessionTokenSecret?: string | undefined;
        readonly kind: "ec2";
        /** The name of an engine in the configuration of members. Default: the kind. */
        readonly engine?: string | undefined;
      } | {
        /** What starts the worker: the template of the instance group, or one SSH command of the member. */
        readonly start?: "template" | "ssh" | undefined;
        /** The secret that the plugin gets in the variable that its engine names in `credentialsVariable`. */
        readonly credentialsSecret?: string | undefined;
        readonly kind: "fleeting";
        /** The name of an engine in the configuration of members. Default: the kind. */
        readonly engine?: string | undefined;
      } | {
        /** Values for the program. One whose key ends in `Secret` names a secret, whose value the program gets. */
        readonly parameters?: Readonly<Record<string, string | number | boolean>> | undefined;
        readonly kind: "command";
        /** The name of an engine in the configuration of members. Default: the kind. */
        readonly engine?: string | undefined;
      };
      readonly machine: {
        /** The processors that each machine offers to jobs. */
        readonly cpu: number;
        /** The memory that it offers to jobs. */
        readonly memory: number | string;
        readonly gpu?: number | undefined;
        /** Without it, no machine is started for a job that requests disk space. */
        readonly disk?: number | string | undefined;
        /** Amounts of custom resources. */
        readonly custom?: Readonly<Record<string, number>> | undefined;
        /** `os` and `arch` are `linux` and `amd64` by default; with the driver `local`, those of the member. */
        readonly labels?: Readonly<Record<string, string>> | undefined;
        /** Each as for the flag `--device`. */
        readonly devices?: readonly string[] | undefined;
        /** What works on its machines; the first is the default for jobs. Without it, only `process` is relied on. */
        readonly isolation?: readonly ("process" | "sandbox" | "image")[] | undefined;
        /** Allows privileged services, which are root on the machine. Its worker must run as root. */
        readonly privileged?: boolean | undefined;
      };
      /** How workers reach the API. Default: the addresses of the members, if other machines can use them. */
      readonly url?: string | readonly string[] | undefined;
      /** The certificates that workers check members with, as PEM. */
      readonly ca?: string | undefined;
      /** The projects whose jobs it runs. Default: all. */
      readonly projects?: readonly string[] | undefined;
      /** Machines that it keeps even without jobs. */
      readonly min?: number | undefined;
      /** Machines that it may have. */
      readonly max: number;
      /** Machines that may be starting at one time. Default: `max`, up to 50. */
      readonly maxStarting?: number | undefined;
      /** Idle machines to keep in addition to the busy ones. */
      readonly spare?: number | undefined;
      /** Other values of `spare` by time of day. The last that matches applies. */
      readonly periods?: readonly ({
        /** On which it begins. Default: all. */
        readonly days?: readonly ("sun" | "mon" | "tue" | "wed" | "thu" | "fri" | "sat")[] | undefined;
        readonly from: string;
        /** If it is not after `from`, the period ends on the next day. */
        readonly to: string;
        readonly timeZone?: string | undefined;
        readonly spare: number;
      })[] | undefined;
      /** While jobs fill more than two machines, free room is kept: this times the square root of their number. */
      readonly spareFactor?: number | undefined;
      /** After which an idle machine is removed. Default: 1m; with Slurm, 5m. */
      readonly idleTime?: string | undefined;
      /** Within which a requested machine must join. Default: 10m; with Slurm, 1d. */
      readonly startTimeout?: string | undefined;
      /** After which a machine ends. Default: none. */
      readonly lifetime?: string | undefined;
      /** Attempts after which a machine is replaced. Default: any number. */
      readonly jobsPerMachine?: number | undefined;
      /** Of one machine for an hour, in any unit. Cheaper pools grow first. */
      readonly cost?: number | undefined;
    };
    readonly answer: PoolCheck;
  };
  /** Delete a pool: its machines finish their jobs and are removed, and then the pool is */
  readonly "DELETE /v1/pools/:name": {
    readonly params: {
      readonly name: string;
    };
    readonly query?: {
      /** For an engine that is gone: forget the machines at once, without stopping them. Their attempts are lost. */
      readonly force?: boolean | string | undefined;
    };
    readonly answer: undefined;
  };
  /** Get a pool with its settings, its problem and its machine hours */
  readonly "GET /v1/pools/:name": {
    readonly params: {
      readonly name: string;
    };
    readonly query?: {
      /** `stale` reads the replica of this node immediately, which may be out of date. */
      readonly consistency?: "linearizable" | "stale" | undefined;
    };
    readonly answer: PoolView;
  };
  /** List the machines of a pool, by name */
  readonly "GET /v1/pools/:name/machines": {
    readonly params: {
      readonly name: string;
    };
    readonly query?: {
      /** The size of the page, at most 1000. */
      readonly limit?: number | string | undefined;
      readonly cursor?: string | undefined;
      /** `stale` reads the replica of this node immediately, which may be out of date. */
      readonly consistency?: "linearizable" | "stale" | undefined;
    };
    readonly answer: {
      readonly items: readonly MachineView[];
      readonly nextCursor: string | null;
    };
  };
  /** List the pools that serve the projects of the caller, by name */
  readonly "GET /v1/pools": {
    readonly query?: {
      /** The size of the page, at most 1000. */
      readonly limit?: number | string | undefined;
      readonly cursor?: string | undefined;
      /** `stale` reads the replica of this node immediately, which may be out of date. */
      readonly consistency?: "linearizable" | "stale" | undefined;
    };
    readonly answer: {
      readonly items: readonly PoolView[];
      readonly nextCursor: string | null;
    };
  };
  /** Pause a pool: start no machines */
  readonly "POST /v1/pools/:name/pause": {
    readonly params: {
      readonly name: string;
    };
    readonly answer: PoolView;
  };
  /** Let a pool start machines again, after a pause or at once after a problem */
  readonly "POST /v1/pools/:name/resume": {
    readonly params: {
      readonly name: string;
    };
    readonly answer: PoolView;
  };
  /** Create a pool, or replace all its settings */
  readonly "PUT /v1/pools/:name": {
    readonly params: {
      readonly name: string;
    };
    readonly query?: {
      /** Refuse the change with `conflict` unless the object still has this `index`. 0: it must have no settings. */
      readonly ifIndex?: number | string | undefined;
    };
    readonly body: {
      readonly driver: {
        readonly kind: "local";
        /** The name of an engine in the configuration of members. Default: the kind. */
        readonly engine?: string | undefined;
      } | {
        /** An image whose entry point is `quorate`. */
        readonly image: string;
        /** Of the Pods. Default: that of the engine. */
        readonly namespace?: string | undefined;
        /** A Pod template, which is merged with the container `worker`. */
        readonly template?: {
          readonly metadata?: {
            readonly labels?: Readonly<Record<string, string>> | undefined;
            readonly annotations?: Readonly<Record<string, string>> | undefined;
          } | undefined;
          readonly spec?: {
            readonly containers?: readonly ({
              readonly name: string;
              readonly env?: readonly ({
                readonly name: string;
              })[];
              readonly volumeMounts?: readonly ({
                readonly name: string;
              })[];
              readonly args?: readonly string[];
            })[];
            readonly volumes?: readonly ({
              readonly name: string;
            })[];
          } | undefined;
        } | undefined;
        /** The name of GPUs in Kubernetes. Default: `nvidia.com/gpu`. */
        readonly gpuResource?: string | undefined;
        /** The API server, if it is not that of the engine. */
        readonly server?: string | undefined;
        /** The certificates of `server`, as PEM. */
        readonly serverCa?: string | undefined;
        /** The secret with the bearer token for `server`. */
        readonly tokenSecret?: string | undefined;
        readonly kind: "kubernetes";
        /** The name of an engine in the configuration of members. Default: the kind. */
        readonly engine?: string | undefined;
      } | {
        /** Default: that of Slurm. */
        readonly partition?: string | undefined;
        /** The account that is charged. */
        readonly account?: string | undefined;
        /** The quality of service. */
        readonly qos?: string | undefined;
        /** The features that a node must have. */
        readonly constraint?: string | undefined;
        /** Generic resources. Default: `gpu:N` for the GPUs of the machine. */
        readonly gres?: string | undefined;
        readonly kind: "slurm";
        /** The name of an engine in the configuration of members. Default: the kind. */
        readonly engine?: string | undefined;
      } | {
        /** Default: `default`. */
        readonly namespace?: string | undefined;
        /** Default: that of the agent. */
        readonly region?: string | undefined;
        /** The secret with the ACL token. */
        readonly tokenSecret?: string | undefined;
        /** A parameterized job of your own. Default: the driver registers one. */
        readonly job?: string | undefined;
        /** Default: `docker` with an image, otherwise `exec`. */
        readonly taskDriver?: "exec" | "raw_exec" | "docker" | undefined;
        /** An image with `/bin/sh` and `quorate`. */
        readonly image?: string | undefined;
        /** Default: all. */
        readonly datacenters?: readonly string[] | undefined;
        /** Default: that of the namespace. */
        readonly nodePool?: string | undefined;
        /** As in a job of Nomad. */
        readonly constraints?: readonly ({
          readonly attribute: string;
          readonly operator?: string | undefined;
          readonly value?: string | undefined;
        })[] | undefined;
        /** Reserves CPU time instead of whole cores. */
        readonly mhzPerCpu?: number | undefined;
        /** The name of GPUs in Nomad. Default: `nvidia/gpu`. */
        readonly gpuDevice?: string | undefined;
        readonly kind: "nomad";
        /** The name of an engine in the configuration of members. Default: the kind. */
        readonly engine?: string | undefined;
      } | {
        readonly region: string;
        readonly launchTemplate?: string | undefined;
        /** Default: `$Default`. */
        readonly launchTemplateVersion?: number | "$Latest" | "$Default" | undefined;
        /** It must run its user data as a script. */
        readonly image?: string | undefined;
        /** In the order of preference. */
        readonly instanceTypes?: readonly string[] | undefined;
        /** One for each zone, in the order of preference. */
        readonly subnets?: readonly string[] | undefined;
        readonly securityGroups?: readonly string[] | undefined;
        readonly instanceProfile?: string | undefined;
        readonly spot?: boolean | undefined;
        readonly tags?: Readonly<Record<string, string>> | undefined;
        /** Shell text that runs on the instance before the worker. */
        readonly setup?: string | undefined;
        /** The words that run `quorate` on the instance. */
        readonly program?: readonly string[] | undefined;
        /** Default: the credentials of the member. */
        readonly accessKeyIdSecret?: string | undefined;
        readonly secretAccessKeySecret?: string | undefined;
        readonly sessionTokenSecret?: string | undefined;
        readonly kind: "ec2";
        /** The name of an engine in the configuration of members. Default: the kind. */
        readonly engine?: string | undefined;
      } | {
        /** What starts the worker: the template of the instance group, or one SSH command of the member. */
        readonly start?: "template" | "ssh" | undefined;
        /** The secret that the plugin gets in the variable that its engine names in `credentialsVariable`. */
        readonly credentialsSecret?: string | undefined;
        readonly kind: "fleeting";
        /** The name of an engine in the configuration of members. Default: the kind. */
        readonly engine?: string | undefined;
      } | {
        /** Values for the program. One whose key ends in `Secret` names a secret, whose value the program gets. */
        readonly parameters?: Readonly<Record<string, string | number | boolean>> | undefined;
        readonly kind: "command";
        /** The name of an engine in the configuration of members. Default: the kind. */
        readonly engine?: string | undefined;
      };
      readonly machine: {
        /** The processors that each machine offers to jobs. */
        readonly cpu: number;
        /** The memory that it offers to jobs. */
        readonly memory: number | string;
        readonly gpu?: number | undefined;
        /** Without it, no machine is started for a job that requests disk space. */
        readonly disk?: number | string | undefined;
        /** Amounts of custom resources. */
        readonly custom?: Readonly<Record<string, number>> | undefined;
        /** `os` and `arch` are `linux` and `amd64` by default; with the driver `local`, those of the member. */
        readonly labels?: Readonly<Record<string, string>> | undefined;
        /** Each as for the flag `--device`. */
        readonly devices?: readonly string[] | undefined;
        /** What works on its machines; the first is the default for jobs. Without it, only `process` is relied on. */
        readonly isolation?: readonly ("process" | "sandbox" | "image")[] | undefined;
        /** Allows privileged services, which are root on the machine. Its worker must run as root. */
        readonly privileged?: boolean | undefined;
      };
      /** How workers reach the API. Default: the addresses of the members, if other machines can use them. */
      readonly url?: string | readonly string[] | undefined;
      /** The certificates that workers check members with, as PEM. */
      readonly ca?: string | undefined;
      /** The projects whose jobs it runs. Default: all. */
      readonly projects?: readonly string[] | undefined;
      /** Machines that it keeps even without jobs. */
      readonly min?: number | undefined;
      /** Machines that it may have. */
      readonly max: number;
      /** Machines that may be starting at one time. Default: `max`, up to 50. */
      readonly maxStarting?: number | undefined;
      /** Idle machines to keep in addition to the busy ones. */
      readonly spare?: number | undefined;
      /** Other values of `spare` by time of day. The last that matches applies. */
      readonly periods?: readonly ({
        /** On which it begins. Default: all. */
        readonly days?: readonly ("sun" | "mon" | "tue" | "wed" | "thu" | "fri" | "sat")[] | undefined;
        readonly from: string;
        /** If it is not after `from`, the period ends on the next day. */
        readonly to: string;
        readonly timeZone?: string | undefined;
        readonly spare: number;
      })[] | undefined;
      /** While jobs fill more than two machines, free room is kept: this times the square root of their number. */
      readonly spareFactor?: number | undefined;
      /** After which an idle machine is removed. Default: 1m; with Slurm, 5m. */
      readonly idleTime?: string | undefined;
      /** Within which a requested machine must join. Default: 10m; with Slurm, 1d. */
      readonly startTimeout?: string | undefined;
      /** After which a machine ends. Default: none. */
      readonly lifetime?: string | undefined;
      /** Attempts after which a machine is replaced. Default: any number. */
      readonly jobsPerMachine?: number | undefined;
      /** Of one machine for an hour, in any unit. Cheaper pools grow first. */
      readonly cost?: number | undefined;
    };
    readonly answer: PoolView;
  };
  /** Get how much runs and waits in the projects of the caller */
  readonly "GET /v1/load": {
    readonly query?: {
      /** `stale` reads the replica of this node immediately, which may be out of date. */
      readonly consistency?: "linearizable" | "stale" | undefined;
    };
    readonly answer: LoadView;
  };
  /** Get the load of the projects and the sizes of the pools of the caller, as this node has recorded them */
  readonly "GET /v1/load/history": {
    readonly query?: {
      /** The last hour by minute, or the last day by 10 minutes. */
      readonly period?: "hour" | "day" | undefined;
      /** Only the jobs of this project. */
      readonly project?: string | undefined;
      /** Only this pool in `pools`. */
      readonly pool?: string | undefined;
    };
    readonly answer: LoadHistoryView;
  };
  /** List the runners by id, with only their condition and load */
  readonly "GET /v1/load/runners": {
    readonly query?: {
      /** `stale` reads the replica of this node immediately, which may be out of date. */
      readonly consistency?: "linearizable" | "stale" | undefined;
      /** The size of the page. Default: all runners. */
      readonly limit?: number | string | undefined;
      /** The `nextCursor` of the previous page. */
      readonly cursor?: string | undefined;
    };
    readonly answer: {
      readonly items: readonly RunnerSummary[];
      readonly nextCursor: string | null;
    };
  };
  /** Register the credential of a new worker, for `quorate worker`; needs the token of a pool or machine as bearer token */
  readonly "POST /v1/workers": {
    readonly body: {
      /** `w-` and the first 20 digits of `hash`. */
      readonly id: string;
      /** The SHA-256 of the worker's own token, which is `qw_` and 64 random hexadecimal digits. */
      readonly hash: string;
      /** Its name for users, such as its host name. */
      readonly name: string;
      /** The IP addresses of its machine, by which a managed pool recognises that. */
      readonly addresses?: readonly (string | string)[] | undefined;
    };
    readonly answer: AdmittedWorker;
  };
  /** Check whether the caller's token has a scope */
  readonly "GET /v1/tokens/can-i": {
    readonly query: {
      readonly scope: "jobs:read" | "jobs:write" | "blobs:read" | "blobs:write" | "runners:read" | "runners:write" | "cluster:read" | "cluster:write" | "tokens:write" | "secrets:read" | "secrets:write" | "metrics:read" | "admin";
      /** The project to check. Default: the whole cluster. */
      readonly project?: string | undefined;
    };
    readonly answer: {
      readonly allowed: boolean;
      /** The project of its requests that name none. Absent: `default`. */
      readonly defaultProject?: string;
    };
  };
  /** Create a join token for new nodes */
  readonly "POST /v1/tokens/join": {
    readonly body?: {
      readonly uses?: number | undefined;
      /** How long the token is valid. Default: 1h. */
      readonly ttl?: string | undefined;
    };
    readonly answer: CreatedJoinToken;
  };
  /** Create a token with a subset of the caller's permissions */
  readonly "POST /v1/tokens": {
    readonly body: {
      readonly name: string;
      /** Its permissions in the whole cluster. */
      readonly scopes?: readonly ("jobs:read" | "jobs:write" | "blobs:read" | "blobs:write" | "runners:read" | "runners:write" | "cluster:read" | "cluster:write" | "tokens:write" | "secrets:read" | "secrets:write" | "metrics:read" | "admin")[] | undefined;
      /** Its permissions in specific projects. */
      readonly grants?: readonly ({
        /** Names of projects; `team-a/*` stands for all that begin with `team-a/`. */
        readonly projects: readonly string[];
        readonly scopes: readonly ("jobs:read" | "jobs:write" | "blobs:read" | "blobs:write" | "secrets:read" | "secrets:write")[];
        /** Its jobs may have privileged services, which are root on their machines. Only `admin` can grant this. */
        readonly privileged?: true | undefined;
        /** The queues that its jobs may use. Default: all. */
        readonly queues?: readonly string[] | undefined;
        /** The highest priority of its jobs. Default: any, but one above 50 counts only within the project. */
        readonly priority?: number | undefined;
        /** How its jobs may be isolated. Default: `sandbox` and `image`. A `process` can reach other jobs and the data of the node. */
        readonly isolation?: readonly ("process" | "sandbox" | "image")[] | undefined;
        /** The images that its jobs may use, such as `team-a/*` or `docker.io/library/debian`. Default: all. */
        readonly images?: readonly string[] | undefined;
        /** The secrets of the projects that its jobs may use, such as `CI_*`. Default: all. */
        readonly secrets?: readonly string[] | undefined;
        /** Its jobs run only on runners whose label `pool` has one of these values. Default: all runners. */
        readonly pools?: readonly string[] | undefined;
        /** Its jobs cannot have `"access": "project"`. Default: they can. */
        readonly access?: "own" | undefined;
      })[] | undefined;
      /** How long the token is valid. Default: no expiry. */
      readonly ttl?: string | undefined;
      /** Creates a token for hosted runners, which has no other permissions. */
      readonly runners?: {
        /** The protocol of gitlab-runner. */
        readonly protocol: "gitlab";
        /** Labels of these runners, besides those of their machines. */
        readonly labels?: Readonly<Record<string, string>> | undefined;
        /** The maximum number of concurrent jobs of each runner. */
        readonly maxJobs?: number | undefined;
        /** How long a request for a job waits for one, in milliseconds. */
        readonly waitMs?: number | undefined;
      } | undefined;
      /** Creates the token of a pool, which can only register workers. */
      readonly workers?: {
        /** The value of their label `pool`. */
        readonly pool: string;
        /** The projects whose jobs they run; `team-a/*` stands for all that begin with `team-a/`. Default: all. */
        readonly projects?: readonly string[] | undefined;
        /** How many workers may ever register with it. Default: any number. */
        readonly uses?: number | undefined;
      } | undefined;
    };
    readonly answer: CreatedToken;
  };
  /** Exchange an identity token of another system for a token of this cluster */
  readonly "POST /v1/tokens/exchange": {
    readonly body: {
      /** A JSON Web Token from an identity provider that the cluster knows. */
      readonly token: string;
    };
    readonly answer: CreatedToken;
  };
  /** Get the name and the permissions of the caller's token */
  readonly "GET /v1/tokens/self": {
    readonly answer: CallerView;
  };
  /** List what would stop if a token were revoked */
  readonly "GET /v1/tokens/:id/uses": {
    readonly params: {
      readonly id: string;
    };
    readonly query?: {
      /** What happens to tokens created with it. */
      readonly created?: "keep" | "revoke" | undefined;
    };
    readonly answer: TokenUsesView;
  };
  /** List tokens; their values are not stored */
  readonly "GET /v1/tokens": {
    readonly answer: {
      readonly items: readonly TokenView[];
      readonly nextCursor: string | null;
    };
  };
  /** Create an admin token from a request signed with the key of this node, for `quorate token recover` */
  readonly "POST /v1/tokens/recover": {
    readonly body: {
      readonly id: string;
      readonly hash: string;
      readonly at: number;
      readonly signature: string;
    };
    readonly answer: undefined;
  };
  /** Revoke the caller's token, and the tokens that were created with it */
  readonly "DELETE /v1/tokens/self": {
    readonly answer: undefined;
  };
  /** Revoke a token whose rights the caller has */
  readonly "DELETE /v1/tokens/:id": {
    readonly params: {
      readonly id: string;
    };
    readonly query?: {
      /** What happens to tokens created with it. */
      readonly created?: "keep" | "revoke" | undefined;
    };
    readonly answer: undefined;
  };
  /** Replace a token by one with the same name and rights; its schedules and connections continue */
  readonly "POST /v1/tokens/:id/rotate": {
    readonly params: {
      readonly id: string;
    };
    readonly body?: {
      /** How long the new token is valid. Default: until the old one would expire. */
      readonly ttl?: string | undefined;
      /** How long the old token stays valid. Default: it is revoked. */
      readonly grace?: string | undefined;
    };
    readonly answer: CreatedToken;
  };
  /** Log a browser in: keep a token in a cookie that scripts cannot read */
  readonly "POST /v1/session": {
    readonly body: {
      /** A random key that encrypts the cookie. Later requests send it as their bearer token, with the cookie. */
      readonly key: string;
      readonly token: string;
    };
    readonly answer: CallerView;
  };
  /** Log a browser out: remove its cookie; the token stays valid */
  readonly "DELETE /v1/session": {
    readonly answer: undefined;
  };
  /** Log in a browser that is back from an identity provider */
  readonly "POST /v1/session/sso/finish": {
    readonly body: {
      /** A random key that encrypts the cookie. Later requests send it as their bearer token, with the cookie. */
      readonly key: string;
      /** The query of the provider's redirect. */
      readonly query: string;
    };
    readonly answer: CallerView;
  };
  /** Check whether a browser is logged in, and where it can continue if this node fails */
  readonly "GET /v1/session": {
    readonly answer: {
      /** Null: the request has no valid token. */
      readonly session: {
        readonly caller: CallerView;
        /** The id of the leader, as far as this node knows. */
        readonly leader: string | null;
        /** This node has no contact with a majority of the voters. */
        readonly quorumLost?: true;
        /** The log index that this node has applied, for `after` of `GET /v1/events`. */
        readonly index: number;
        /** The other members, which accept the same login. */
        readonly others: readonly ({
          readonly url: string;
          readonly isAlive: boolean;
        })[];
      } | null;
    };
  };
  /** Start the login of a browser at an identity provider, which sends it back to `/ui/login` */
  readonly "POST /v1/session/sso": {
    readonly body: {
      /** A random key that encrypts the cookie. Later requests send it as their bearer token, with the cookie. */
      readonly key: string;
      readonly provider: string;
    };
    readonly answer: {
      readonly url: string;
    };
  };
  /** Delete an identity provider, and revoke the tokens of its users */
  readonly "DELETE /v1/identity-providers/:name": {
    readonly params: {
      readonly name: string;
    };
    readonly answer: undefined;
  };
  /** List the identity providers whose tokens the cluster accepts, with their rules, by name */
  readonly "GET /v1/identity-providers": {
    readonly query?: {
      /** `stale` reads the replica of this node immediately, which may be out of date. */
      readonly consistency?: "linearizable" | "stale" | undefined;
    };
    readonly answer: {
      readonly items: readonly IdentityProviderView[];
      readonly nextCursor: string | null;
    };
  };
  /** List the identity providers with which users can log in */
  readonly "GET /v1/login": {
    readonly answer: {
      readonly items: readonly ({
        readonly name: string;
        readonly issuer: string;
        readonly clientId: string;
        readonly scope: string;
        readonly clientSecret?: string;
        readonly flow?: "device" | "browser";
        readonly redirectUri?: string;
      })[];
      readonly nextCursor: string | null;
    };
  };
  /** Add an identity provider, or replace its settings and rules */
  readonly "PUT /v1/identity-providers/:name": {
    readonly params: {
      readonly name: string;
    };
    readonly body: {
      /** The URL of the provider, exactly as in the `iss` claim of its tokens. */
      readonly issuer: string;
      /** The `aud` of the tokens that are meant for this cluster. */
      readonly audience: string;
      /** Its public keys. Default: fetched from the provider. */
      readonly keys?: {
        readonly keys: readonly ({
          readonly kty: "RSA" | "EC" | "OKP";
        })[];
      } | undefined;
      /** CA certificates that verify the server, in PEM format. */
      readonly ca?: string | undefined;
      /** Enables interactive logins with `quorate login`. */
      readonly login?: {
        /** The client id of `quorate` at the provider. */
        readonly clientId: string;
        /** The OAuth scope to request, such as `openid groups`. */
        readonly scope?: string | undefined;
        /** The secret of an installed application, if the provider demands one. Anyone can read it. */
        readonly clientSecret?: string | undefined;
        /** Default: `device` if the provider offers it. */
        readonly flow?: "device" | "browser" | undefined;
        /** For the flow `browser`. Without a port, a free one is used. Default: `http://127.0.0.1/callback`. */
        readonly redirectUri?: string | undefined;
      } | undefined;
      /** The minimum lifetime of the tokens that the cluster issues in exchange. Default: 1h. */
      readonly ttl?: string | undefined;
      readonly rules?: readonly ({
        /** All must match. `*` stands for any text. `/a/b` is the member `b` of the claim `a`. */
        readonly claims: Readonly<Record<string, string>>;
        /** Permissions in the whole cluster. */
        readonly scopes?: readonly ("jobs:read" | "jobs:write" | "blobs:read" | "blobs:write" | "runners:read" | "runners:write" | "cluster:read" | "cluster:write" | "tokens:write" | "secrets:read" | "secrets:write" | "metrics:read" | "admin")[] | undefined;
        /** Adds the scopes of this role. */
        readonly role?: "operator" | "admin" | undefined;
        /** Permissions in specific projects. */
        readonly grants?: readonly ({
          /** Names of projects; `team-a/*` stands for all that begin with `team-a/`. */
          readonly projects: readonly string[];
          readonly scopes?: readonly ("jobs:read" | "jobs:write" | "blobs:read" | "blobs:write" | "secrets:read" | "secrets:write")[] | undefined;
          /** Its jobs may have privileged services, which are root on their machines. Only `admin` can grant this. */
          readonly privileged?: true | undefined;
          /** The queues that its jobs may use. Default: all. */
          readonly queues?: readonly string[] | undefined;
          /** The highest priority of its jobs. Default: any, but one above 50 counts only within the project. */
          readonly priority?: number | undefined;
          /** How its jobs may be isolated. Default: `sandbox` and `image`. A `process` can reach other jobs and the data of the node. */
          readonly isolation?: readonly ("process" | "sandbox" | "image")[] | undefined;
          /** The images that its jobs may use, such as `team-a/*` or `docker.io/library/debian`. Default: all. */
          readonly images?: readonly string[] | undefined;
          /** The secrets of the projects that its jobs may use, such as `CI_*`. Default: all. */
          readonly secrets?: readonly string[] | undefined;
          /** Its jobs run only on runners whose label `pool` has one of these values. Default: all runners. */
          readonly pools?: readonly string[] | undefined;
          /** Its jobs cannot have `"access": "project"`. Default: they can. */
          readonly access?: "own" | undefined;
          readonly role?: "reader" | "submitter" | "maintainer" | undefined;
        })[] | undefined;
      })[] | undefined;
    };
    readonly answer: IdentityProviderView;
  };
  /** Create a signed token with which the calling job proves its identity to another system */
  readonly "POST /v1/identity-tokens": {
    readonly body: {
      /** The system that the token is intended for. Other systems must reject it. */
      readonly audience: string;
    };
    readonly answer: {
      readonly token: string;
      readonly expiresAt: string;
    };
  };
  /** Get the public keys that verify identity tokens of jobs */
  readonly "GET /.well-known/jwks.json": {
    readonly answer: {
      readonly keys: readonly (Readonly<Record<string, string>>)[];
    };
  };
  /** Get the OpenID Connect discovery document for identity tokens of jobs */
  readonly "GET /.well-known/openid-configuration": {
    readonly answer: {
      readonly issuer: string;
      readonly jwks_uri: string;
      readonly response_types_supported: readonly string[];
      readonly subject_types_supported: readonly string[];
      readonly id_token_signing_alg_values_supported: readonly string[];
      readonly claims_supported: readonly string[];
    };
  };
  /** Disconnect a GitLab server; running jobs continue */
  readonly "DELETE /v1/gitlab-connections/:name": {
    readonly params: {
      readonly name: string;
    };
    readonly answer: undefined;
  };
  /** List the GitLab servers whose jobs the cluster runs */
  readonly "GET /v1/gitlab-connections": {
    readonly query?: {
      /** `stale` reads the replica of this node immediately, which may be out of date. */
      readonly consistency?: "linearizable" | "stale" | undefined;
    };
    readonly answer: {
      readonly items: readonly GitlabConnectionView[];
      readonly nextCursor: string | null;
    };
  };
  /** Connect a GitLab server, or replace the settings of its connection */
  readonly "PUT /v1/gitlab-connections/:name": {
    readonly params: {
      readonly name: string;
    };
    readonly body: {
      /** The URL of the server, such as `https://gitlab.example`. */
      readonly url: string;
      /** CA certificates that verify the server, in PEM format. */
      readonly ca?: string | undefined;
      /** Its jobs may use `docker:dind`, which makes them root on their machines. */
      readonly privileged?: true | undefined;
      /** The runner token from the server (`glrt-…`). */
      readonly token: string;
      /** The maximum number of its jobs in the cluster at a time. */
      readonly maxJobs?: number | undefined;
      /** Fields for all jobs from this server. Jobs without an image run in a sandbox. */
      readonly job?: {
        /** The project that it runs for. Default: that of a team's token, or `default`. */
        readonly project?: string | undefined;
        /** The queue that it waits in. Default: `default`. */
        readonly queue?: string | undefined;
        /** The resources that it needs. Default: one processor. */
        readonly resources?: JobResources | undefined;
        /** Limits for all its processes together. Without `memory`, its queue decides whether the memory in `resources` is a limit. */
        readonly limits?: {
          /** Bytes, or a size: `512MiB` or `512Mi` is 512 × 2^20 bytes, `512MB` or `512M` is 512 × 10^6. An attempt that needs more fails with the reason `outOfMemory`. */
          readonly memory?: number | string | undefined;
          /** The maximum number of processors, even if others are idle. Fractions are allowed. */
          readonly cpu?: number | undefined;
          /** The maximum number of concurrent processes and threads. */
          readonly processes?: number | undefined;
        } | undefined;
        /** Conditions on the labels of a runner, for example `os == linux`. All must be true. */
        readonly constraints?: readonly string[] | undefined;
        /** From 0 to 100; higher priorities run first. */
        readonly priority?: number | undefined;
        /** `never`: at most one attempt, even when its machine is lost. */
        readonly retry?: "never" | JobRetry | undefined;
        /** `process`: it sees the machine as any process does. `sandbox`: it sees a read-only system, its own files and its own processes. By default, its queue or its machine decides. */
        readonly isolation?: "process" | "sandbox" | undefined;
        /** Network access of a job in a sandbox or an image: `outgoing` (default), or `none`, which allows only the API of the cluster. */
        readonly network?: "outgoing" | "none" | undefined;
        /** What the token in its environment may do. `own`, the default: submit and follow children. `project`: also upload files, use names, images and secrets, and start pipelines and test runs in its project, as far as its submitter may. */
        readonly access?: "own" | "project" | undefined;
      } | undefined;
    };
    readonly answer: GitlabConnectionView;
  };
  /** Delete a secret; jobs that name it and have not started fail */
  readonly "DELETE /v1/secrets/:name": {
    readonly params: {
      readonly name: string;
    };
    readonly query?: {
      /** Default: the project of the calling job, or the only project of the token, or else `default`. */
      readonly project?: string | undefined;
    };
    readonly answer: undefined;
  };
  /** List the names of secrets; only jobs get their values */
  readonly "GET /v1/secrets": {
    readonly query?: {
      readonly project?: string | undefined;
      /** `stale` reads the replica of this node immediately, which may be out of date. */
      readonly consistency?: "linearizable" | "stale" | undefined;
    };
    readonly answer: {
      readonly items: readonly SecretView[];
      readonly nextCursor: string | null;
    };
  };
  /** Create or replace a secret */
  readonly "POST /v1/secrets": {
    readonly body: {
      readonly name: string;
      /** Default: the project of the calling job, or the only project of the token, or else `default`. */
      readonly project?: string | undefined;
      readonly value: string;
    };
    readonly answer: SecretView;
  };
  /** Get a build; its actions are the jobs with the label `invocation` */
  readonly "GET /v1/invocations/:id": {
    readonly params: {
      readonly id: string;
    };
    readonly query?: {
      /** `stale` reads the replica of this node immediately, which may be out of date. */
      readonly consistency?: "linearizable" | "stale" | undefined;
      /** Needed only if the name exists in several of the projects in which the caller has the scope. */
      readonly project?: string | undefined;
    };
    readonly answer: InvocationView;
  };
  /** List the targets, tests, failed actions and output of a build, in the order of its events */
  readonly "GET /v1/invocations/:id/results": {
    readonly params: {
      readonly id: string;
    };
    readonly query?: {
      /** `stale` reads the replica of this node immediately, which may be out of date. */
      readonly consistency?: "linearizable" | "stale" | undefined;
      /** Needed only if the name exists in several of the projects in which the caller has the scope. */
      readonly project?: string | undefined;
      /** May be repeated. */
      readonly kind?: string | readonly string[] | undefined;
      /** May be repeated. */
      readonly state?: string | readonly string[] | undefined;
      /** Only those whose label contains this text. */
      readonly search?: string | undefined;
      /** The size of the page, at most 1000. */
      readonly limit?: number | string | undefined;
      /** The `nextCursor` of the previous page. */
      readonly cursor?: string | undefined;
    };
    readonly answer: {
      readonly items: readonly BuildResultView[];
      readonly nextCursor: string | null;
    };
  };
  /** List builds, newest first */
  readonly "GET /v1/invocations": {
    readonly query?: {
      /** The size of the page, at most 1000. */
      readonly limit?: number | string | undefined;
      /** The `nextCursor` of the previous page. */
      readonly cursor?: string | undefined;
      readonly project?: string | undefined;
      /** Only builds with this invocation id: at most one in each project. */
      readonly id?: string | undefined;
      readonly state?: "running" | "succeeded" | "failed" | "ended" | undefined;
      /** Only builds that this job has reported. */
      readonly job?: string | undefined;
      /** `stale` reads the replica of this node immediately, which may be out of date. */
      readonly consistency?: "linearizable" | "stale" | undefined;
    };
    readonly answer: {
      readonly items: readonly InvocationView[];
      readonly nextCursor: string | null;
    };
  };
  /** Download the events that a build has reported so far */
  readonly "GET /v1/invocations/:id/events": {
    readonly params: {
      readonly id: string;
    };
    readonly query?: {
      /** `stale` reads the replica of this node immediately, which may be out of date. */
      readonly consistency?: "linearizable" | "stale" | undefined;
      /** Needed only if the name exists in several of the projects in which the caller has the scope. */
      readonly project?: string | undefined;
    };
    readonly answer: AsyncGenerator<Uint8Array, void>;
  };
  /** End a test run as `interrupted`, and cancel its workers */
  readonly "POST /v1/test-runs/:id/cancel": {
    readonly params: {
      readonly id: string;
    };
    readonly answer: TestRunView;
  };
  /** Create the record of a test run */
  readonly "POST /v1/test-runs": {
    readonly body: {
      /** Default: the project of the calling job, or the only project of the token, or else `default`. */
      readonly project?: string | undefined;
      /** Unique in the project. A repeated request returns the run that has it. */
      readonly key: string;
      readonly suite: string;
      readonly branch?: string | undefined;
      readonly command?: string | undefined;
      readonly framework?: string | undefined;
      /** Default: the calling job. */
      readonly job?: string | undefined;
      /** Default: the last attempt of that job. */
      readonly attempt?: number | undefined;
      /** For a run that is recorded after its end. Default: the time until its result. */
      readonly durationMs?: number | undefined;
      /** The first update. With a `result`, the run is recorded at once. */
      readonly progress?: {
        /** Ends the run. */
        readonly result?: "passed" | "failed" | "incomplete" | "interrupted" | undefined;
        /** The group of its workers, which is cancelled with the run. */
        readonly group?: string | undefined;
        readonly counts: {
          readonly failed: number;
          readonly notRun: number;
          readonly flaky: number;
          readonly quarantined: number;
          readonly passed: number;
          readonly skipped: number;
        };
        readonly openTests?: number | undefined;
        /** The root of an uploaded tree with all cases so far, and the reports. Default: the previous one. */
        readonly results?: string | undefined;
        readonly problem?: string | undefined;
      } | undefined;
    };
    readonly answer: TestRunView;
  };
  /** List the results of one case in the runs of a suite that ended with a result, newest first */
  readonly "GET /v1/test-runs/history": {
    readonly query: {
      /** Default: the project of the calling job, or the only project of the token, or else `default`. */
      readonly project?: string | undefined;
      /** That of the runs. */
      readonly suite: string;
      readonly branch?: string | undefined;
      /** `SUITE#NAME` of the case, or its name if its suite is empty. */
      readonly case: string;
      /** How many runs are examined, at most 50. */
      readonly limit?: number | string | undefined;
      /** The `nextCursor` of the previous page. */
      readonly cursor?: string | undefined;
      /** `stale` reads the replica of this node immediately, which may be out of date. */
      readonly consistency?: "linearizable" | "stale" | undefined;
    };
    readonly answer: {
      readonly items: readonly PastTestCaseView[];
      readonly nextCursor: string | null;
    };
  };
  /** Get a test run, with the number of its cases for each verdict */
  readonly "GET /v1/test-runs/:id": {
    readonly params: {
      readonly id: string;
    };
    readonly query?: {
      /** `stale` reads the replica of this node immediately, which may be out of date. */
      readonly consistency?: "linearizable" | "stale" | undefined;
    };
    readonly answer: TestRunView;
  };
  /** List the cases that have a verdict, failed ones first */
  readonly "GET /v1/test-runs/:id/cases": {
    readonly params: {
      readonly id: string;
    };
    readonly query?: {
      /** May be repeated. */
      readonly verdict?: string | readonly string[] | undefined;
      /** Only cases whose `SUITE#NAME` contains this text. */
      readonly search?: string | undefined;
      /** Only cases with exactly this `SUITE#NAME`. */
      readonly case?: string | undefined;
      /** `slowest`: each page has only the `limit` slowest cases of its part of the run, by their longest attempt. */
      readonly select?: "all" | "slowest" | undefined;
      readonly output?: "include" | "omit" | undefined;
      /** The size of the page, at most 1000. */
      readonly limit?: number | string | undefined;
      /** The `nextCursor` of the previous page. */
      readonly cursor?: string | undefined;
      /** `stale` reads the replica of this node immediately, which may be out of date. */
      readonly consistency?: "linearizable" | "stale" | undefined;
    };
    readonly answer: {
      readonly items: readonly TestCaseView[];
      readonly nextCursor: string | null;
    };
  };
  /** List test runs, newest first */
  readonly "GET /v1/test-runs": {
    readonly query?: {
      /** The size of the page, at most 1000. */
      readonly limit?: number | string | undefined;
      /** The `nextCursor` of the previous page. */
      readonly cursor?: string | undefined;
      readonly project?: string | undefined;
      readonly suite?: string | undefined;
      readonly branch?: string | undefined;
      readonly state?: "running" | "passed" | "failed" | "incomplete" | "interrupted" | "lost" | undefined;
      readonly job?: string | undefined;
      readonly pipeline?: string | undefined;
      /** The group of its workers. */
      readonly group?: string | undefined;
      /** `stale` reads the replica of this node immediately, which may be out of date. */
      readonly consistency?: "linearizable" | "stale" | undefined;
    };
    readonly answer: {
      readonly items: readonly TestRunView[];
      readonly nextCursor: string | null;
    };
  };
  /** Download a report or an attachment of a test run, or a range of it */
  readonly "GET /v1/test-runs/:id/files/*": {
    readonly params: {
      readonly id: string;
      readonly "*": string;
    };
    readonly query?: {
      /** `stale` reads the replica of this node immediately, which may be out of date. */
      readonly consistency?: "linearizable" | "stale" | undefined;
    };
    readonly answer: AsyncGenerator<Uint8Array, void>;
  };
  /** Replace the results of a test run that the caller created; without updates it becomes `lost` */
  readonly "PUT /v1/test-runs/:id/progress": {
    readonly params: {
      readonly id: string;
    };
    readonly query: {
      /** An update is ignored unless this is higher than in the last one. */
      readonly sequence: number | string;
    };
    readonly body: {
      /** Ends the run. */
      readonly result?: "passed" | "failed" | "incomplete" | "interrupted" | undefined;
      /** The group of its workers, which is cancelled with the run. */
      readonly group?: string | undefined;
      readonly counts: {
        readonly failed: number;
        readonly notRun: number;
        readonly flaky: number;
        readonly quarantined: number;
        readonly passed: number;
        readonly skipped: number;
      };
      readonly openTests?: number | undefined;
      /** The root of an uploaded tree with all cases so far, and the reports. Default: the previous one. */
      readonly results?: string | undefined;
      readonly problem?: string | undefined;
    };
    readonly answer: TestRunView;
  };
  /** List the output files of a job, or download them as an archive */
  readonly "GET /v1/jobs/:id/outputs": {
    readonly params: {
      readonly id: string;
    };
    readonly query?: {
      /** The number of the attempt. Default: the last one. */
      readonly attempt?: number | string | undefined;
      /** Only the file with this path. */
      readonly path?: string | undefined;
      /** `tar`: all files in one archive. */
      readonly format?: "json" | "tar" | undefined;
      readonly limit?: number | string | undefined;
      /** The `nextCursor` of the previous page. */
      readonly cursor?: number | string | undefined;
      /** `stale` reads the replica of this node immediately, which may be out of date. */
      readonly consistency?: "linearizable" | "stale" | undefined;
    };
    readonly answer: OutputsView;
  };
  /** Download an output file of a job, or a range of it */
  readonly "GET /v1/jobs/:id/outputs/*": {
    readonly params: {
      readonly id: string;
      readonly "*": string;
    };
    readonly query?: {
      /** The number of the attempt. Default: the last one. */
      readonly attempt?: number | string | undefined;
      /** `stale` reads the replica of this node immediately, which may be out of date. */
      readonly consistency?: "linearizable" | "stale" | undefined;
    };
    readonly answer: AsyncGenerator<Uint8Array, void>;
  };
  /** Check whether a blob exists, and get its size */
  readonly "HEAD /v1/blobs/sha256/:hash": {
    readonly params: {
      readonly hash: string;
    };
    readonly answer: undefined;
  };
  /** Find out which blobs are missing; the others count as recently used */
  readonly "POST /v1/blobs/missing": {
    readonly body: {
      /** Names of blobs, as `sha256:…`. */
      readonly names: readonly string[];
    };
    readonly answer: {
      readonly missing: readonly string[];
    };
  };
  /** Upload a blob under its hash */
  readonly "PUT /v1/blobs/sha256/:hash": {
    readonly params: {
      readonly hash: string;
    };
    readonly answer: BlobView;
  };
  /** Upload a part of a blob; it is safe to repeat, at any node */
  readonly "POST /v1/blobs/sha256/:hash/parts": {
    readonly params: {
      readonly hash: string;
    };
    readonly query: {
      /** The size of the whole blob in bytes. */
      readonly size: number | string;
      /** From the previous answer. Without it, an upload begins and no bytes are kept. */
      readonly upload?: string | undefined;
      /** Where in the blob the body begins. */
      readonly offset?: number | string | undefined;
    };
    readonly answer: {
      readonly upload: string;
      readonly offset: number;
      readonly stored: boolean;
    };
  };
  /** Upload many small blobs, each prefixed with its length as a big-endian unsigned 32-bit integer */
  readonly "POST /v1/blobs": {
    readonly answer: {
      readonly names: readonly string[];
    };
  };
  /** Download a blob, or a range of it */
  readonly "GET /v1/blobs/sha256/:hash": {
    readonly params: {
      readonly hash: string;
    };
    readonly answer: AsyncGenerator<Uint8Array, void>;
  };
  /** Delete a name; its blobs are evicted when space is needed */
  readonly "DELETE /v1/names": {
    readonly query: {
      /** The kind of name. Changing a `cache` also needs the scope `jobs:write`. */
      readonly space: string;
      /** Default: the project of the calling job, or the only project of the token, or else `default`. */
      readonly project?: string | undefined;
      readonly name: string;
    };
    readonly answer: undefined;
  };
  /** Find a name, or else the newest one with a fallback prefix; this renews its `ttl` */
  readonly "GET /v1/names/find": {
    readonly query: {
      /** The kind of name, such as `cache`. */
      readonly space: string;
      /** Default: the project of the calling job, or the only project of the token, or else `default`. */
      readonly project?: string | undefined;
      readonly name: string;
      /** A prefix; may be repeated. The first one that matches any name is used. */
      readonly fallback?: string | readonly string[] | undefined;
      /** `stale` reads the replica of this node immediately, which may be out of date. */
      readonly consistency?: "linearizable" | "stale" | undefined;
    };
    readonly answer: ContentNameView;
  };
  /** List the names for content of one kind and project, by name */
  readonly "GET /v1/names": {
    readonly query: {
      /** The size of the page, at most 1000. */
      readonly limit?: number | string | undefined;
      readonly cursor?: string | undefined;
      /** The kind of name, such as `cache`. */
      readonly space: string;
      /** Default: the project of the calling job, or the only project of the token, or else `default`. */
      readonly project?: string | undefined;
      /** Only names with this prefix. */
      readonly prefix?: string | undefined;
      /** `stale` reads the replica of this node immediately, which may be out of date. */
      readonly consistency?: "linearizable" | "stale" | undefined;
    };
    readonly answer: {
      readonly items: readonly ContentNameView[];
      readonly nextCursor: string | null;
    };
  };
  /** Create or replace a name; its blobs are not evicted while it exists */
  readonly "POST /v1/names": {
    readonly body: {
      /** The kind of name. Changing a `cache` also needs the scope `jobs:write`. */
      readonly space: string;
      /** Default: the project of the calling job, or the only project of the token, or else `default`. */
      readonly project?: string | undefined;
      readonly name: string;
      /** A blob, or the root of a tree, as `sha256:…`. */
      readonly digest: string;
      readonly content: "tree" | "blob";
      /** Further blobs that the name keeps from eviction. */
      readonly parts?: readonly string[] | undefined;
      readonly attributes?: Readonly<Record<string, string>> | undefined;
      /** How long the name is kept after its last use. Default: no expiry. */
      readonly ttl?: string | undefined;
    };
    readonly answer: ContentNameView;
  };
  /** Check that the process responds */
  readonly "GET /healthz": {
    readonly answer: AsyncGenerator<Uint8Array, void>;
  };
  /** Check that this node can accept and run jobs */
  readonly "GET /readyz": {
    readonly answer: Readiness;
  };
  /** Get this OpenAPI document */
  readonly "GET /openapi.json": {
    readonly answer: {
      readonly openapi: string;
    };
  };
  /** Get metrics in the Prometheus text format */
  readonly "GET /metrics": {
    readonly answer: AsyncGenerator<Uint8Array, void>;
  };
}
/** One page of a list, or all of it where `nextCursor` is null. */
interface Page<Item> {
  readonly items: readonly Item[];
  readonly nextCursor: string | null;
}
/** Part of a job's output. */
interface LogEvent {
  readonly stream: 'stdout' | 'stderr';
  /** When it was written, to a quarter of a second. */
  readonly at: string;
  readonly data: Uint8Array;
  /** Where the log continues after it. */
  readonly next?: LogPosition;
  /** Comes without data, after the whole attempt: this output was longer than what is kept. */
  readonly truncated?: true;
}
/** The position of a reader: the attempt, and how many bytes of each output it has read. */
interface LogPosition {
  readonly attempt: number;
  readonly stdout: number;
  readonly stderr: number;
}
declare const EVENT_KINDS: readonly ["job", "group", "queue", "runner", "member", "pipeline", "testRun", "pool", "machine"];
type EventKind = (typeof EVENT_KINDS)[number];
/** The new state of a job, without its spec and its earlier attempts. */
interface JobEventView {
  readonly id: string;
  readonly state: JobState;
  /** The state before; null for a new one. */
  readonly before: JobState | null;
  readonly name: string | null;
  readonly project: string;
  readonly queue: string;
  readonly labels: Readonly<Record<string, string>>;
  readonly group: string | null;
  readonly parent: string | null;
  /** The number of the last attempt; 0: there was none yet. */
  readonly attempt: number;
  /** Of that attempt. */
  readonly runner: string | null;
  readonly exitCode: number | null;
  readonly signal: string | null;
  readonly reason: string | null;
}
/** One change of the replicated state, as of that moment. A deleted object is null. */
type EventView = {
  /**
   * `INDEX.ORDINAL`: the entry of the log that changed it, and which of its changes this is. The same at every node.
   */
  readonly id: string;
  readonly at: string;
  /** The id, or the name of a queue, of what changed. */
  readonly subject: string;
} & ({
  readonly kind: 'job';
  readonly job: JobEventView | null;
} | {
  readonly kind: 'group';
  readonly group: GroupView | null;
} | {
  readonly kind: 'testRun';
  readonly testRun: TestRunView | null;
} | {
  readonly kind: 'pipeline';
  readonly pipeline: PipelineView | null;
} | {
  readonly kind: 'pool';
  readonly pool: PoolStatusView | null;
} | {
  readonly kind: 'machine';
  readonly machine: MachineStatusView | null;
} | {
  readonly kind: 'queue';
  readonly queue: Pick<QueueView, 'name' | 'weight' | 'paused' | 'strategy'> | null;
} | {
  readonly kind: 'runner';
  readonly runner: Pick<RunnerView, 'id' | 'incarnation' | 'state'> | null;
} | {
  readonly kind: 'member';
  readonly member: Pick<MemberView, 'id' | 'addresses' | 'http' | 'version' | 'wish'> | null;
});
/** This node no longer has the events between the two ids, so the current state has to be read again. */
interface EventGap {
  readonly after: string;
  readonly resumed: string;
}
/** What a stream of events consists of. `alive`: all events up to this id were sent. */
type FeedItem = {
  readonly kind: 'event';
  readonly event: EventView;
} | {
  readonly kind: 'gap';
  readonly gap: EventGap;
} | {
  readonly kind: 'alive';
  readonly id: string;
};
/** A stream of bytes. */
type Bytes = AsyncGenerator<Uint8Array, void>;
/** What the client uses of a `Response`. */
interface FetchedResponse extends Pick<Response, 'url' | 'ok' | 'status' | 'statusText' | 'text' | 'arrayBuffer'> {
  readonly headers: Pick<Headers, 'get'>;
  readonly body: {
    getReader(): BodyReader;
  } | null;
}
/** What the client uses of the reader of a `ReadableStream`. */
interface BodyReader {
  read(): Promise<{
    readonly done: false;
    readonly value: Uint8Array;
  } | {
    readonly done: true;
    readonly value?: unknown;
  }>;
  cancel(): Promise<void>;
}
/** What the client uses of `fetch`. */
type Fetch = (url: string, init: FetchInit) => Promise<FetchedResponse>;
interface FetchInit {
  readonly method: string;
  readonly headers: Record<string, string>;
  readonly signal: AbortSignal;
  readonly redirect: 'error';
  readonly body?: RequestBody;
  readonly duplex?: 'half';
}
interface TransportOptions {
  /** `https://HOST:PORT` or `http://HOST:PORT` of one or more nodes, tried in turn. */
  readonly urls: readonly string[];
  readonly token?: string | null;
  /** For tests and for other runtimes. */
  readonly fetch?: Fetch;
  /** How long a node may take until its answer begins, in addition to what the request asks it to wait. */
  readonly answerTimeoutMs?: number;
  /** How long a request is repeated while nodes answer that they cannot serve it now. */
  readonly busyMs?: number;
  /** How long unreachable addresses are tried again, after each was tried once. */
  readonly unreachableMs?: number;
  /** Called the first time that a stream or wait has to wait for a quorum. */
  readonly onQuorumWait?: () => void;
}
type RequestBody = NonNullable<RequestInit['body']>;
interface ApiRequest {
  readonly method: 'GET' | 'HEAD' | 'POST' | 'PUT' | 'DELETE';
  /** With the query, from the root of the API. It is read for each try. */
  readonly path: string;
  /** Called for each try: a stream can be read only once. `progressed` restarts the time for the answer. */
  readonly body?: (progressed: () => void) => RequestBody;
  readonly headers?: Readonly<Record<string, string>>;
  readonly signal?: AbortSignal | undefined;
  /** `always`: the request is safe to repeat. `unsent`: only when it is certain that no node has received it. */
  readonly repeat: 'always' | 'unsent';
  /** How long the server was asked to wait; the time for the answer starts after it. */
  readonly waitsMs?: number;
  /** Time for sending the body. It grows after each timeout, because the link may only be slow. */
  readonly sendsMs?: number;
  /** Replaces `unreachableMs`, for callers that continue after a restart. */
  readonly unreachableMs?: number;
  /** Replaces `busyMs`. */
  readonly busyMs?: number;
  /** Until this time of `performance.now`, the request is repeated while a member answers that it has no quorum. */
  readonly awaitsQuorumUntil?: number | undefined;
}
/** Sends requests to the node that answered last, and to the next one while that is unreachable. */
declare class Transport {
  #private;
  /** @throws TypeError when there is no address or one is not a URL */
  constructor(options: TransportOptions);
  /** The node that answered last. A WebSocket needs its address. */
  get address(): {
    readonly url: string;
    readonly token: string | null;
  };
  /** `awaitsQuorumUntil` for a followed stream. It fails like other requests if the cluster never served this client. */
  get followsUntil(): number | undefined;
  /**
   * Returns what `read` makes of the first answer with status 2xx. A connection that breaks meanwhile counts as lost.
   * @throws ApiError, UnreachableError, OutcomeUnknownError, ProtocolError, or the signal's reason
   */
  send<Value>(request: ApiRequest, read: (response: FetchedResponse) => Promise<Value> | Value): Promise<Value>;
  /** Makes further requests start at another node. @param url of a node that has failed, or of its response */
  leave(url: string): void;
}
interface CallOptions {
  readonly signal?: AbortSignal;
}
interface DownloadOptions extends CallOptions {
  /** The number of bytes to leave out. A node cannot verify the rest, so check the hash of the whole. */
  readonly offset?: number;
}
interface ReadOptions extends CallOptions {
  /** `stale` answers at once from the node's own replica, which may be behind. */
  readonly consistency?: 'linearizable' | 'stale';
}
interface WaitOptions extends CallOptions {
  /** When it has passed, the answer is the current state. Without it the call waits indefinitely. */
  readonly timeoutMs?: number;
}
interface PageQuery {
  readonly limit?: number;
  /** `nextCursor` of the previous page. */
  readonly cursor?: string;
}
/** `METHOD PATH` of an endpoint that answers with bytes. */
type BytesEndpoint = { [Name in keyof Endpoints]: Endpoints[Name]['answer'] extends Bytes ? Name : never; }[keyof Endpoints];
/** `METHOD PATH` of an endpoint that answers with JSON or with nothing. */
type JsonEndpoint = Exclude<keyof Endpoints, BytesEndpoint | `HEAD ${string}`>;
type AnswerOf<Name extends keyof Endpoints> = Endpoints[Name]['answer'];
/** What an endpoint accepts as its body. */
type BodyOf<Name extends keyof Endpoints> = Endpoints[Name] extends {
  readonly body?: infer Body;
} ? Exclude<Body, undefined> : never;
/** What an endpoint accepts as its query. */
type QueryOf<Name extends keyof Endpoints> = Endpoints[Name] extends {
  readonly query?: infer Fields;
} ? Exclude<Fields, undefined> : never;
interface RequestOptions {
  /** Requests with the same key take effect once. For endpoints that read the header `Idempotency-Key`. */
  readonly idempotencyKey?: string | undefined;
  /**
   * `always`: the request is safe to repeat. `unsent`: the request is sent again only when it is certain that no node has
   * received it. When left out, POST and DELETE without an idempotency key are `unsent`.
   */
  readonly repeat?: ApiRequest['repeat'];
  /** How long the node may take to respond, in addition to the usual timeout. */
  readonly waitsMs?: number;
  readonly signal?: AbortSignal | undefined;
}
type PartsOf<Name extends keyof Endpoints> = Omit<Endpoints[Name], 'answer'>;
/** The request may be left out where the endpoint needs no parameter and no body. */
type RequestOf<Name extends keyof Endpoints> = Record<never, never> extends PartsOf<Name> ? [request?: PartsOf<Name> & RequestOptions] : [request: PartsOf<Name> & RequestOptions];
interface CallsOptions {
  /** How long a wait or a followed log keeps retrying while no node is reachable. */
  readonly reconnectMs: number;
}
/** Calls endpoints by their `METHOD PATH`. Everything throws the errors of client-error.ts. */
declare class Calls {
  #private;
  readonly transport: Transport;
  readonly reconnectMs: number;
  constructor(transport: Transport, { reconnectMs }: CallsOptions);
  call<Name extends JsonEndpoint>(name: Name, ...request: RequestOf<Name>): Promise<AnswerOf<Name>>;
  /** Repeats a long poll until `isOver` accepts its answer or the time has passed. */
  poll<Name extends 'GET /v1/jobs/:id/wait' | 'GET /v1/groups/:id/wait'>(name: Name, id: string, isOver: (value: AnswerOf<Name>) => boolean, { timeoutMs, signal }: WaitOptions): Promise<AnswerOf<Name>>;
  /** The bytes as they arrive. UnreachableError when the connection breaks. */
  bytes<Name extends BytesEndpoint>(name: Name, ...request: RequestOf<Name>): Promise<Bytes>;
  /** Like `bytes`, without those before the offset. */
  bytesFrom<Name extends BytesEndpoint>(offset: number, name: Name, ...request: RequestOf<Name>): Promise<Bytes>;
}
interface InProject {
  /** Filters a list. For a single object it is needed only if several of the caller's projects use the name. */
  readonly project?: string | undefined;
}
interface EventSource {
  readonly transport: Transport;
  /** How long to try again while no node is reachable. */
  readonly reconnectMs: number;
  /** A connection is replaced when nothing arrived for this long; a node sends something more often. */
  readonly silentMs: number;
}
interface EventOptions {
  /** By default, all kinds that the token may read. */
  readonly kinds?: readonly EventKind[];
  /** Only changes of jobs to one of these states. */
  readonly states?: readonly JobState[];
  readonly job?: string;
  readonly project?: string;
  readonly queue?: string;
  readonly group?: string;
  readonly parent?: string;
  readonly testRun?: string;
  /** All must match. */
  readonly labels?: Readonly<Record<string, string>>;
  /** The id of an event, or a log index: starts with what came after it. When left out, it starts now. */
  readonly after?: string;
  readonly signal?: AbortSignal;
}
/**
 * Yields each change once, over as many connections to any nodes as needed. A `gap` means that some are lost, so that
 * the current state has to be read again. Ends with the signal.
 * @throws OutcomeUnknownError when the connections keep breaking
 */
declare function followEvents(source: EventSource, options: EventOptions): AsyncGenerator<Exclude<FeedItem, {
  readonly kind: 'alive';
}>, void>;
interface EventsClientOptions {
  /** A connection is replaced when nothing arrived for this long. */
  readonly silentMs: number;
}
/** Events: what changes in the cluster. */
declare class EventsClient {
  #private;
  constructor(calls: Calls, { silentMs }: EventsClientOptions);
  /**
   * Changes as they happen, each `event` once. A `gap` means that some are lost, so that the current state has to be
   * read again. Ends with the signal, or when the loop is left.
   */
  follow(options?: EventOptions): ReturnType<typeof followEvents>;
}
interface TerminalSize {
  readonly columns: number;
  readonly rows: number;
}
interface ExecOptions extends CallOptions {
  /** The program and its arguments. No shell interprets them. */
  readonly command: readonly string[];
  /** A terminal for the command, with its type for the variable TERM. When left out, it gets three pipes. */
  readonly terminal?: TerminalSize & {
    readonly type?: string;
  };
  /** `job`: it does the work of the job, whose own command only waits for it. Its output is added to the log of the job. */
  readonly role?: 'job';
}
/** How a command in a job ended. */
interface ExecEnd {
  /** Null when a signal ended it. */
  readonly exitCode: number | null;
  readonly signal: string | null;
  /** The job has ended, and the command with it. */
  readonly jobEnded?: true;
}
/** A command in a running job. */
interface ExecSession {
  /**
   * Its output, in order. A terminal has no `stderr`. While it is not read, the command waits. Ends with the command.
   * A lost connection is replaced. UnreachableError or ApiError when that fails, which ends the command.
   */
  readonly output: AsyncGenerator<{
    readonly stream: 'stdout' | 'stderr';
    readonly data: Uint8Array;
  }, ExecEnd>;
  /** Resolves when more can be written. */
  write(data: Uint8Array): Promise<void>;
  /** Closes standard input. With a terminal, send Ctrl-D instead. */
  endInput(): void;
  resize(size: TerminalSize): void;
  /** Ends the command. */
  close(): void;
}
interface LogOptions {
  readonly stream?: 'stdout' | 'stderr' | 'both';
  /** Keeps streaming until the job is final, through its retries unless `attempt` names one. */
  readonly follow?: boolean;
  /** Only the last lines. */
  readonly tail?: number;
  /** By default, the last attempt. */
  readonly attempt?: number;
  /** The attempt to start with, if `attempt` is left out. It saves a request for a job that was just submitted. */
  readonly fromAttempt?: number;
  /** Receives the final job if following its log has shown it. It saves the request of `wait`. */
  readonly onFinal?: (job: JobView) => void;
  readonly signal?: AbortSignal;
}
/** Part of a job's output, with the attempt that wrote it. */
interface LogChunk extends LogEvent {
  readonly attempt: number;
}
interface BatchOptions {
  /**
   * Each line is accepted once under one key, however often it is sent. When left out, the client generates one, so
   * that it can continue after a lost connection.
   */
  readonly idempotencyKey?: string;
  /** The number of the first line, for a batch that is submitted in parts under one key; 1 when left out. */
  readonly from?: number;
  readonly signal?: AbortSignal;
}
interface SubmitOptions extends CallOptions {
  /**
   * Submissions with the same key create one job. By default the client generates a key, so that it can repeat the
   * call.
   */
  readonly idempotencyKey?: string;
}
interface JobSubmitOptions extends SubmitOptions {
  /**
   * `group`: the key belongs to the group of the job, so that clients with different tokens get one job for it. Needs
   * `idempotencyKey` and a `group` in the spec. `token` when left out.
   */
  readonly keyScope?: 'token' | 'group';
}
/** The filters of a list. A job must match all that are given. */
interface JobQuery extends Omit<QueryOf<'GET /v1/jobs'>, 'label' | 'limit' | 'cursor'>, PageQuery {
  readonly labels?: Readonly<Record<string, string>>;
}
interface OutputQuery extends PageQuery {
  /** The last attempt when left out. */
  readonly attempt?: number;
  /** Only this file. */
  readonly path?: string;
}
interface JobsClientOptions {
  /** A connection that follows a log is replaced when nothing arrived for this long. */
  readonly silentMs: number;
}
interface RunOptions extends SubmitOptions {
  /** Bytes that are kept of stdout and of stderr: 16 MiB when left out. */
  readonly maxOutputBytes?: number;
}
/** A job that is final, with what its last attempt wrote. */
interface RanJob {
  readonly job: JobView;
  readonly stdout: string;
  readonly stderr: string;
}
/** Jobs: each is a command that runs on a machine with enough free resources. */
declare class JobsClient {
  #private;
  constructor(calls: Calls, { silentMs }: JobsClientOptions);
  /** Resolves once a majority of the cluster has the job. ApiError `invalidRequest` names the `field` at fault. */
  submit(spec: JobSpec, { idempotencyKey, keyScope, signal }?: JobSubmitOptions): Promise<JobView>;
  /**
   * Submits a job and waits for its end and its output. A failed job is a result too. An error and the signal cancel
   * it.
   * @throws RangeError when it writes more than `maxOutputBytes`
   */
  run(spec: JobSpec, { maxOutputBytes, ...options }?: RunOptions): Promise<RanJob>;
  /** Submits any number of jobs; the answers come in order while the jobs are still being sent. */
  submitAll(specs: AsyncIterable<BatchJobSpec>, options?: BatchOptions): AsyncGenerator<BatchLine, void>;
  /** The same for specs that are already JSON, one per line. The node checks them. */
  submitLines(lines: AsyncIterable<string>, options?: BatchOptions): AsyncGenerator<BatchLine, void>;
  /** ApiError `notFound` when there is no such job. Final jobs are kept for their `retention`. */
  get(id: string, { signal }?: CallOptions): Promise<JobView>;
  /** One page, newest first. */
  list({ labels, ...query }?: JobQuery, { signal }?: CallOptions): Promise<Page<JobView>>;
  /** Iterates over all pages; `limit` is the size of each. */
  all(query?: JobQuery, options?: CallOptions): AsyncGenerator<JobView, void>;
  /** The job once it is final, or as it is at the timeout. */
  wait(id: string, options?: WaitOptions): Promise<JobView>;
  /**
   * `queued` cancels the job only if it is still waiting or queued. A job that runs is final some time after the answer.
   * ApiError `alreadyFinal` when it has ended.
   */
  cancel(id: string, { mode, signal }?: CallOptions & {
    readonly mode?: 'any' | 'queued';
  }): Promise<JobView>;
  /** Gives a job that ended without success another attempt. */
  retry(id: string, { signal }?: CallOptions): Promise<JobView>;
  /** Deletes a final job, so that its outputs and logs no longer count for its project. */
  delete(id: string, { signal }?: CallOptions): Promise<void>;
  /** Explains why a job is in its current state. */
  explain(id: string, { signal }?: CallOptions): Promise<ExplanationView>;
  /** One page of the output files of a job. */
  outputs(id: string, query?: OutputQuery, { signal }?: CallOptions): Promise<OutputsView>;
  /** All output files of a job, each folder before its contents. */
  allOutputs(id: string, { attempt }?: Pick<OutputQuery, 'attempt'>, options?: CallOptions): AsyncGenerator<OutputItem, void>;
  /** The content of one output file. UnreachableError when the connection breaks. */
  output(id: string, path: string, { attempt }?: Pick<OutputQuery, 'attempt'>, { signal, offset }?: DownloadOptions): Promise<AsyncGenerator<Uint8Array, void>>;
  /**
   * Starts a command in a running job. It ends with the job, and when the connection is closed. Needs a runtime with
   * WebSocket: a browser, or Node 22.
   */
  exec(id: string, options: ExecOptions): Promise<ExecSession>;
  /** The output: each byte once, in order within its stream, over as many connections as needed. */
  logs(id: string, options?: LogOptions): AsyncGenerator<LogChunk, void>;
  /** Lines of the output by their numbers. A negative `from` counts from the end. */
  logLines(id: string, query?: QueryOf<'GET /v1/jobs/:id/logs/lines'>, { signal }?: CallOptions): Promise<LogLinesView>;
  /** The number of lines, the sections and the first error of the output. */
  logOutline(id: string, query?: QueryOf<'GET /v1/jobs/:id/logs/outline'>, { signal }?: CallOptions): Promise<LogOutlineView>;
  /** The numbers of the lines that contain a text. Searches until it has `limit` lines or the log ends. */
  searchLog(id: string, query: QueryOf<'GET /v1/jobs/:id/logs/search'>, { signal }?: CallOptions): Promise<LogMatchesView>;
}
/** How a job ended. `JobsClient.get` returns the rest. */
interface EndedJob extends Pick<JobView, 'id' | 'exitCode' | 'signal' | 'reason'> {
  readonly state: FinalState;
  /** How many attempts it had. */
  readonly attempt: number;
  /** Where the last one ran; null: there was none. */
  readonly runner: string | null;
}
/** An item with the result of its job. */
interface MappedJob<Item> {
  readonly item: Item;
  /** The position of the item, from 0. */
  readonly index: number;
  readonly job: EndedJob;
}
interface MappingOptions {
  /** The most items that are read before their results are taken: 1000 when left out. */
  readonly ahead: number;
  /** `finished`, the default: each result as soon as it is known. `items`: in the order of the items. */
  readonly order: 'finished' | 'items';
}
interface MapOptions extends BodyOf<'POST /v1/groups'>, Partial<MappingOptions> {
  /**
   * Identifies the whole run: a program that crashed and starts again with the same key, items and specs within a day
   * continues where it was, and runs nothing twice.
   */
  readonly idempotencyKey?: string;
  /** Cancels all jobs that are not final. */
  readonly signal?: AbortSignal;
}
type GroupRequest = BodyOf<'POST /v1/groups'>;
interface GroupsClientDependencies {
  readonly jobs: JobsClient;
  readonly events: EventsClient;
}
/** Groups: sets of jobs that accept more until they are closed. */
declare class GroupsClient {
  #private;
  constructor(calls: Calls, others: GroupsClientDependencies);
  /** Resolves once a majority of the cluster has the group. The `group` of a job's spec puts the job into it. */
  create(request?: GroupRequest, { idempotencyKey, signal }?: SubmitOptions): Promise<GroupView>;
  /** Returns the group with the number of its jobs in each state. */
  get(id: string, { signal }?: CallOptions): Promise<GroupView>;
  /** One page, newest first. */
  list(query?: PageQuery, { signal }?: CallOptions): Promise<Page<GroupView>>;
  /** Closes the group, so that it accepts no more jobs. */
  close(id: string, { signal }?: CallOptions): Promise<GroupView>;
  /** Closes the group and cancels its jobs. */
  cancel(id: string, { signal }?: CallOptions): Promise<GroupView>;
  /** The group once it is closed and all its jobs are final, or as it is at the timeout. */
  wait(id: string, options?: WaitOptions): Promise<GroupView>;
  /**
   * Runs a job for each item, in a new group, and yields each item with how its job ended; a failed job is a result
   * too. Items are read while jobs run, at most `ahead` of the results that were taken, so the source may be endless.
   * Leaving the loop early, an error and the signal cancel the jobs that are not final.
   * @param toSpec called once for each item, in order
   * @throws ApiError when a job is refused; what `items` or `toSpec` threw; the other errors of this client when no
   * node was reachable for `reconnectMs`
   */
  map<Item>(items: Iterable<Item> | AsyncIterable<Item>, toSpec: (item: Item, index: number) => JobSpec | Promise<JobSpec>, options?: MapOptions): AsyncGenerator<MappedJob<Item>, void>;
}
type PipelineRequest = BodyOf<'POST /v1/pipelines'>;
type PipelineQuery = QueryOf<'GET /v1/pipelines'>;
type PipelineSettingsChange = BodyOf<'PATCH /v1/pipeline-settings'>;
/**
 * Pipelines, which the cluster advances. The id of a pipeline is that of its group, so
 * `events.follow({ group: id, kinds: ['pipeline', 'job'] })` yields the changes of the pipeline and of its jobs.
 */
declare class PipelinesClient {
  #private;
  constructor(calls: Calls);
  /** Starts a pipeline whose plan and sources were uploaded. Resolves once a majority of the cluster has it. */
  create(request: PipelineRequest, { idempotencyKey, signal }?: SubmitOptions): Promise<PipelineView>;
  /** One page, newest first. */
  list(query?: PipelineQuery, { signal }?: CallOptions): Promise<Page<PipelineView>>;
  /** @throws ApiError with the status 404, also for a pipeline of version 0.2 that was not resumed yet */
  get(id: string, { signal }?: CallOptions): Promise<PipelineView>;
  /** All stages and one page of the jobs, also of those that have not started. */
  jobs(id: string, query?: PageQuery, { signal }?: CallOptions): Promise<PipelineJobsView>;
  /** Starts a manual job. The pipeline continues with the rights of the caller. */
  play(id: string, body: BodyOf<'POST /v1/pipelines/:id/play'>, { signal }?: CallOptions): Promise<StartedJobsView>;
  /** Runs jobs again, by default all that failed or were cancelled, and then the later stages. */
  retry(id: string, body?: BodyOf<'POST /v1/pipelines/:id/retry'>, { signal }?: CallOptions): Promise<StartedJobsView>;
  /** Continues it with the rights of the caller. One that has ended stays as it is, unless `reopen` is set. */
  resume(id: string, body?: BodyOf<'POST /v1/pipelines/:id/resume'>, { signal }?: CallOptions): Promise<PipelineView>;
  /** Its status is `canceled` at once; `groups.wait(id)` resolves when its jobs have stopped. */
  cancel(id: string, { signal }?: CallOptions): Promise<PipelineView>;
  /** What all pipelines of a project get. A project without settings has empty ones. */
  settings({ project, signal }?: CallOptions & InProject): Promise<PipelineSettingsView>;
  /** What is left out stays. */
  changeSettings(body: PipelineSettingsChange, { signal }?: CallOptions): Promise<PipelineSettingsView>;
  deleteSettings({ project, signal }?: CallOptions & InProject): Promise<void>;
}
type TestRunQuery = QueryOf<'GET /v1/test-runs'>;
type TestCaseQuery = QueryOf<'GET /v1/test-runs/:id/cases'>;
type TestHistoryQuery = QueryOf<'GET /v1/test-runs/history'>;
type TestRunRequest = BodyOf<'POST /v1/test-runs'>;
type TestRunUpdate = BodyOf<'PUT /v1/test-runs/:id/progress'>;
/** The records of test runs, with their cases and reports. They need level 3 of the cluster. */
declare class TestRunsClient {
  #private;
  constructor(calls: Calls);
  /** One page, newest first. */
  list(query?: TestRunQuery, { signal }?: CallOptions): Promise<Page<TestRunView>>;
  get(id: string, { consistency, signal }?: ReadOptions): Promise<TestRunView>;
  /** One page, failed cases first. Only a `nextCursor` of null means that no more follow. */
  cases(id: string, query?: TestCaseQuery, { signal }?: CallOptions): Promise<Page<TestCaseView>>;
  /** One page of the results of a case in the runs of a suite, newest first. */
  history(query: TestHistoryQuery, { signal }?: CallOptions): Promise<Page<PastTestCaseView>>;
  /** @param path one of the `reports` of the run, or that of an attachment */
  file(id: string, path: string, { signal }?: CallOptions): Promise<AsyncGenerator<Uint8Array, void>>;
  /** Cancels its workers too. ApiError `alreadyFinal` if it has ended in another way. */
  cancel(id: string, { signal }?: CallOptions): Promise<TestRunView>;
  /** Returns the existing run if the project has one with this `key`. */
  create(body: TestRunRequest, { signal }?: CallOptions): Promise<TestRunView>;
  /** @param sequence higher than in the previous update */
  update(id: string, sequence: number, body: TestRunUpdate, { signal }?: CallOptions): Promise<TestRunView>;
}
/** Builds, as reported by the tools that run them. Their actions are the jobs with the label `invocation`. */
declare class InvocationsClient {
  #private;
  constructor(calls: Calls);
  /** One page, newest first. */
  list(query?: QueryOf<'GET /v1/invocations'>, { signal }?: CallOptions): Promise<Page<InvocationView>>;
  get(id: string, { project, signal }?: CallOptions & InProject): Promise<InvocationView>;
  /** The events so far, in the format of Bazel's binary event file. UnreachableError when the connection breaks. */
  events(id: string, { project, signal }?: CallOptions & InProject): Promise<AsyncGenerator<Uint8Array, void>>;
}
/** One line of the job tree, as plain data. Its texts come from users. */
interface TreeNode {
  readonly kind: 'pipeline' | 'stage' | 'trigger' | 'job' | 'group' | 'testRun' | 'build';
  /** Null for a stage, and for a job of a pipeline that was not submitted. */
  readonly id: string | null;
  readonly project: string;
  readonly name: string | null;
  /** The number and the title of a pipeline, to show instead of its name. */
  readonly label?: string;
  /** As the API has it for this kind. A job of a pipeline that waits in the cluster is `pending`. */
  readonly state: string;
  /** Why it has failed or cannot advance, and the like. */
  readonly detail: string | null;
  readonly startedAt: string | null;
  readonly finishedAt: string | null;
  /** Its jobs by state, its test cases by verdict, or its `actions` and how many were `cached`. Zeros are left out. */
  readonly counts: Counts;
  /** The group of the workers of a test run, or the one that a job belongs to. */
  readonly group: string | null;
  /** Null: they were not loaded. */
  readonly children: TreeLevel | null;
}
interface TreeLevel {
  readonly nodes: readonly TreeNode[];
  /** What a large level leaves out; null if nothing. */
  readonly folded: Folded | null;
}
interface Folded {
  /** By state. */
  readonly counts: Counts;
  /** There are more than were counted. */
  readonly more: boolean;
}
type Counts = Readonly<Record<string, number>>;
interface JobTreeDependencies {
  readonly jobs: Pick<JobsClient, 'get' | 'list'>;
  readonly groups: Pick<GroupsClient, 'get'>;
  readonly pipelines: Pick<PipelinesClient, 'get' | 'list' | 'jobs'>;
  readonly testRuns: Pick<TestRunsClient, 'get' | 'list'>;
  readonly invocations: Pick<InvocationsClient, 'get' | 'list'>;
}
/** The job tree: pipelines with their stages and jobs, and what these have started. It is not one snapshot. */
declare class JobTreeClient {
  #private;
  constructor(clients: JobTreeDependencies);
  /** The pipeline, job, group, test run or build with this whole id, without its children; null if there is none. */
  find(id: string, { project, ...call }?: CallOptions & {
    readonly project?: string;
  }): Promise<TreeNode | null>;
  /** Loads the level below a node. That of a pipeline comes with the jobs of all its stages. */
  children(node: TreeNode, call?: CallOptions): Promise<TreeLevel>;
  /**
   * The node with all levels below it, the upper ones first, for at most 500 nodes; the others have no `children`. What
   * belongs below several nodes appears below the highest.
   */
  load(root: TreeNode, call?: CallOptions): Promise<TreeNode>;
}
/** Tokens: they authorize requests. */
declare class TokensClient {
  #private;
  constructor(calls: Calls);
  /** Lists them without their secrets, which are shown only once. */
  list({ signal }?: CallOptions): Promise<readonly TokenView[]>;
  /** @param request `ttl` is a duration such as `12h`; by default the token does not expire */
  create(request: BodyOf<'POST /v1/tokens'>, { signal }?: CallOptions): Promise<CreatedToken>;
  /** Whether the token of this client has a scope: in one project, or in the whole cluster when none is given. */
  can(scope: Scope, { project, signal }?: CallOptions & {
    readonly project?: string;
  }): Promise<boolean>;
  /** Creates a token with which nodes join the cluster. */
  createForJoining(request?: BodyOf<'POST /v1/tokens/join'>, { signal }?: CallOptions): Promise<CreatedJoinToken>;
  /**
   * Replaces a token by one with the same name and rights, which takes over its schedules and connections.
   * @param request `grace` is how long the old token stays valid; by default it is revoked
   */
  rotate(id: string, request?: BodyOf<'POST /v1/tokens/:id/rotate'>, { signal }?: CallOptions): Promise<CreatedToken>;
  /** What `revoke` with the same options would stop. */
  uses(id: string, { created, signal }?: CallOptions & {
    readonly created?: 'keep' | 'revoke';
  }): Promise<TokenUsesView>;
  /** Requests with it are refused from now on. @param options `created`: also tokens that were created with it */
  revoke(id: string, { created, signal }?: CallOptions & {
    readonly created?: 'keep' | 'revoke';
  }): Promise<void>;
}
/** `project` is `default` when it is left out. */
interface SecretReference {
  readonly name: string;
  readonly project?: string | undefined;
}
/** Secrets. Values are only sent to the cluster: no answer contains one. */
declare class SecretsClient {
  #private;
  constructor(calls: Calls);
  /** Lists those of all projects when none is named. */
  list(query?: {
    readonly project?: string | undefined;
  }, { consistency, signal }?: ReadOptions): Promise<readonly SecretView[]>;
  /** Replaces one of the same name. */
  set({ name, project }: SecretReference, value: string, { signal }?: CallOptions): Promise<SecretView>;
  delete({ name, project }: SecretReference, { signal }?: CallOptions): Promise<void>;
}
/** All that are given must match. */
type AuditFilter = QueryOf<'GET /v1/audit/stream'>;
type AuditQuery = Omit<QueryOf<'GET /v1/audit'>, 'consistency'>;
/** The audit log: who did what, from where, and whether it was allowed. */
declare class AuditClient {
  #private;
  constructor(calls: Calls, { silentMs }: {
    readonly silentMs: number;
  });
  /** One page, newest first. */
  list(query?: AuditQuery, { consistency, signal }?: ReadOptions): Promise<AuditPageView>;
  /** New entries as they are written, each once. Ends with the signal, or when the loop is left. */
  follow(filter?: AuditFilter, { signal }?: CallOptions): AsyncGenerator<AuditEntryView, void>;
}
interface PutOptions extends CallOptions {
  /** How long one request with the whole blob may take. With `onSent`, how long it may stall: by default a minute. */
  readonly transferMs?: number;
  /** For a `Blob`: called with the number of bytes that were sent. It falls when some are sent again. */
  readonly onSent?: ((bytes: number) => void) | undefined;
}
/** Blobs: bytes that are stored under their SHA-256. */
declare class BlobsClient {
  #private;
  constructor(calls: Calls);
  /** @param body a function is called for each try. A `Blob` is sent in parts if its request is cut */
  put(hash: string, body: Blob | (() => RequestBody), options?: PutOptions): Promise<void>;
  /**
   * Puts several blobs with one request. None may be empty or larger than 256 KiB.
   * @returns their names, as `sha256:…`; the caller has to compare them
   */
  putAll(blobs: readonly Uint8Array[], { signal }?: CallOptions): Promise<readonly string[]>;
  /** The size of a blob. ApiError `notFound` when no node has it. */
  stat(hash: string, { signal }?: CallOptions): Promise<{
    readonly size: number;
  }>;
  /** Those of the names, as `sha256:…`, that no node has. */
  missing(names: readonly string[], { signal }?: CallOptions): Promise<readonly string[]>;
  /** The bytes as they arrive. The caller has to check their hash. UnreachableError when the connection breaks. */
  get(hash: string, { signal, offset }?: DownloadOptions): Promise<AsyncGenerator<Uint8Array, void>>;
}
interface RoleRequest {
  readonly id: string;
  /** `voter` promotes a learner, `learner` demotes a voter permanently, `automatic` lets the leader decide again. */
  readonly role: 'voter' | 'learner' | 'automatic';
  /** Even when no majority of the voters would be alive. */
  readonly force?: boolean;
}
/** The cluster: its members, who votes and who leads. */
declare class ClusterClient {
  #private;
  constructor(calls: Calls);
  /** `stale` answers even when there is no leader. */
  get({ consistency, signal }?: ReadOptions): Promise<ClusterView>;
  /** The number of jobs by state, and totals since the cluster was created. */
  stats({ consistency, signal }?: ReadOptions): Promise<StatsView>;
  /** Resolves once the member has the role. */
  setRole(request: RoleRequest, { signal }?: CallOptions): Promise<ClusterView>;
  /** A join token for one machine, with the command to run there. `ttl` is a duration; an hour when left out. */
  invite(request?: {
    readonly ttl?: string;
  }, { signal }?: CallOptions): Promise<InvitationView>;
  /** Removes a member permanently. `force`: even when no majority of the voters would be alive. */
  remove(id: string, { force, signal }?: CallOptions & {
    readonly force?: boolean;
  }): Promise<ClusterView>;
  /** Resolves once the member leads. */
  transferLeadership(to: string, { signal }?: CallOptions): Promise<ClusterView>;
  /** Raises the cluster to the highest level that all members support. After that, no member can be downgraded. */
  upgrade({ signal }?: CallOptions): Promise<ClusterView>;
  /** Replaces the cluster key and revokes all join tokens. Resolves once every member refuses the old key. */
  rotateKey({ signal }?: CallOptions): Promise<RotatedKey>;
  /**
   * @param settings omitted fields are unchanged. `replaceDeadAfter` is a duration, `automatic` or `never`; `upgradeAfter` a
   *   duration or `never`
   */
  set(settings: {
    readonly voters?: number;
    readonly replaceDeadAfter?: string;
    readonly upgradeAfter?: string;
    /** Null disables identity tokens of jobs. */
    readonly issuerUrl?: string | null;
  }, { signal }?: CallOptions): Promise<ClusterView>;
  /**
   * A consistent backup of the replicated state. The caller must verify it. UnreachableError when the connection
   * breaks.
   */
  backup({ signal }?: CallOptions): Promise<AsyncGenerator<Uint8Array, void>>;
  /** Many blobs for a complete backup, in the format of `POST /v1/cluster/backup/blobs`. The caller must verify them. */
  backupBlobs(blobs: BodyOf<'POST /v1/cluster/backup/blobs'>['blobs'], { signal }?: CallOptions): Promise<AsyncGenerator<Uint8Array, void>>;
}
/** Runners: the machines that run jobs. */
declare class RunnersClient {
  #private;
  constructor(calls: Calls);
  /** Lists all runners with their total and free resources. */
  list({ consistency, signal }?: ReadOptions): Promise<readonly RunnerView[]>;
  /** One page, by id. Nodes before version 0.3 have only `list`. */
  page(query?: PageQuery & {
    readonly pool?: string;
    readonly id?: string;
  }, { consistency, signal }?: ReadOptions): Promise<Page<RunnerView>>;
  /** Stops assigning new jobs to the runner. */
  drain(id: string, { signal }?: CallOptions): Promise<RunnerView>;
  /** Resumes assigning jobs to the runner. */
  undrain(id: string, { signal }?: CallOptions): Promise<RunnerView>;
}
/** All settings of a pool. Omitted fields get their defaults. */
type PoolRequest = BodyOf<'PUT /v1/pools/:name'>;
/** Pools, whose machines the cluster starts when jobs wait and removes when they are idle. */
declare class PoolsClient {
  #private;
  constructor(calls: Calls);
  /** One page, by name. */
  list(query?: PageQuery, { consistency, signal }?: ReadOptions): Promise<Page<PoolView>>;
  get(name: string, { consistency, signal }?: ReadOptions): Promise<PoolView>;
  /** One page, by name. */
  machines(name: string, query?: PageQuery, { consistency, signal }?: ReadOptions): Promise<Page<MachineView>>;
  /** Creates the pool, or replaces all its settings. */
  set(name: string, body: PoolRequest, { signal }?: CallOptions): Promise<PoolView>;
  /** Changes nothing. It rejects with the engine's message unless that would accept a machine. */
  check(name: string, body: PoolRequest, { signal }?: CallOptions): Promise<PoolCheck>;
  pause(name: string, { signal }?: CallOptions): Promise<PoolView>;
  /** Also ends the wait after a problem. */
  resume(name: string, { signal }?: CallOptions): Promise<PoolView>;
  /** The pool stays until its machines are gone. With `force` they are forgotten at once, and not stopped. */
  delete(name: string, { force, signal }?: CallOptions & {
    readonly force?: boolean;
  }): Promise<void>;
}
type NameQuery = Omit<QueryOf<'GET /v1/names'>, 'cursor' | 'consistency'>;
type NameSearch = Omit<QueryOf<'GET /v1/names/find'>, 'consistency'>;
type NameRequest = BodyOf<'POST /v1/names'>;
/** Names for content: blobs and trees are not evicted while they have one. The `project` is `default` when left out. */
declare class NamesClient {
  #private;
  constructor(calls: Calls);
  /** All names of one space and project, in their order. */
  list(query: NameQuery, { consistency, signal }?: ReadOptions): AsyncGenerator<ContentNameView, void>;
  /** Finds the exact name, or else the newest one with the first fallback prefix that matches. ApiError `notFound`. */
  find(search: NameSearch, { consistency, signal }?: ReadOptions): Promise<ContentNameView>;
  /** Replaces the name if it exists. ApiError `notFound` while the cluster lacks blobs of it. */
  set(request: NameRequest, { signal }?: CallOptions): Promise<ContentNameView>;
  delete(name: QueryOf<'DELETE /v1/names'>, { signal }?: CallOptions): Promise<void>;
}
/** Omitted fields are unchanged; null lifts a limit. */
type ProjectRequest = BodyOf<'PUT /v1/projects/:name'>;
/** Projects: how teams share the cluster, and how much of it each may use. */
declare class ProjectsClient {
  #private;
  constructor(calls: Calls);
  /** One page, by name: projects that have settings or jobs that are not final. */
  list(query?: PageQuery, { consistency, signal }?: ReadOptions): Promise<Page<ProjectView>>;
  /** A project for which nothing is set has the default settings. */
  get(name: string, { signal }?: CallOptions): Promise<ProjectView>;
  /** Returns the changed project. */
  set(name: string, request: ProjectRequest, { signal }?: CallOptions): Promise<ProjectView>;
  /** Deletes its settings; its jobs stay. */
  delete(name: string, { signal }?: CallOptions): Promise<ProjectView>;
}
/** Omitted fields are unchanged. */
type QueueRequest = BodyOf<'PUT /v1/queues/:name'>;
/** Queues: how jobs of one kind share the cluster, and how much of it they may use. */
declare class QueuesClient {
  #private;
  constructor(calls: Calls);
  /** One page, by name: queues that have settings, or queued or running jobs. */
  list(query?: PageQuery, { consistency, signal }?: ReadOptions): Promise<Page<QueueView>>;
  /** A queue that was never configured has the default settings. */
  get(name: string, { signal }?: CallOptions): Promise<QueueView>;
  /** Returns the changed queue. */
  set(name: string, request: QueueRequest, { signal }?: CallOptions): Promise<QueueView>;
  /** Restores the default settings; its jobs stay. */
  reset(name: string, { signal }?: CallOptions): Promise<QueueView>;
}
/** Omitted fields are unchanged. */
type ScheduleChange = BodyOf<'PUT /v1/schedules/:name'>;
/** The defaults are UTC, `skip`, an hour, and not paused. */
type ScheduleRequest = BodyOf<'POST /v1/schedules'>;
/** Schedules: jobs that are submitted at the times of a cron expression. */
declare class SchedulesClient {
  #private;
  constructor(calls: Calls);
  /** Creating an equal schedule again changes nothing; a different one under the same name in its project is refused. */
  create(request: ScheduleRequest, { signal }?: CallOptions): Promise<ScheduleView>;
  /** One page, by name. */
  list(query?: PageQuery & InProject, { signal }?: CallOptions): Promise<Page<ScheduleView>>;
  /** Returns its next times and its last firings too. */
  get(name: string, { project, signal }?: CallOptions & InProject): Promise<ScheduleView>;
  /** Returns the changed schedule. */
  set(name: string, change: ScheduleChange, { project, signal }?: CallOptions & InProject): Promise<ScheduleView>;
  /** Fires the schedule immediately. */
  trigger(name: string, { project, idempotencyKey, signal }?: SubmitOptions & InProject): Promise<FiringView>;
  /** Deletes the schedule; its jobs are kept. */
  delete(name: string, { project, signal }?: CallOptions & InProject): Promise<void>;
}
interface ClientOptions extends Omit<TransportOptions, 'urls'> {
  /**
   * `https://HOST:PORT` or `http://HOST:PORT` of one or more nodes, tried in turn. When left out, the client uses
   * QUORATE_URL and QUORATE_TOKEN; without them, a web page uses its own origin, and a program this machine.
   */
  readonly urls?: readonly string[];
  /** How long a wait or a followed log keeps retrying while no node is reachable. */
  readonly reconnectMs?: number;
  /** A connection that follows a log or events is replaced when nothing arrived for this long. */
  readonly silentMs?: number;
  /** Called when the token would cross a network unencrypted. When left out, Node prints this once for each process. */
  readonly onWarning?: (message: string) => void;
}
/**
 * A client of the HTTP API for Node and browsers. Any node answers for the whole cluster. When one is unreachable,
 * calls that may be repeated are sent to the next address.
 *
 * All methods reject with an ApiError when a node refuses, an UnreachableError when none answers, an
 * OutcomeUnknownError when the connection was lost after a request that must not be sent twice, a ProtocolError when
 * the response is not from a node, and with the reason of the given signal when that aborts.
 */
export declare class QuorateClient {
  #private;
  readonly jobs: JobsClient;
  readonly groups: GroupsClient;
  readonly queues: QueuesClient;
  readonly projects: ProjectsClient;
  readonly events: EventsClient;
  readonly schedules: SchedulesClient;
  readonly runners: RunnersClient;
  readonly pools: PoolsClient;
  readonly cluster: ClusterClient;
  readonly tokens: TokensClient;
  readonly secrets: SecretsClient;
  readonly pipelines: PipelinesClient;
  readonly invocations: InvocationsClient;
  readonly testRuns: TestRunsClient;
  readonly blobs: BlobsClient;
  readonly names: NamesClient;
  readonly audit: AuditClient;
  readonly jobTree: JobTreeClient;
  /** @throws TypeError when there is no address or one is not a URL */
  constructor({ urls, reconnectMs, silentMs, onWarning, ...options }?: ClientOptions);
  /** The address of the node that answered last. */
  get url(): string;
  /**
   * Calls any endpoint that answers with JSON or with nothing, also one without a method here.
   * @param name its method and path, as `POST /v1/groups/:id/close`
   */
  call<Name extends JsonEndpoint>(name: Name, ...request: RequestOf<Name>): Promise<AnswerOf<Name>>;
}
/** The codes of a node, and others that its HTTP server or a proxy may answer with. */
type ApiCode = RejectionCode | FaultCode | (string & {});
/** A node refused the request. */
export declare class ApiError extends Error {
  readonly name = "ApiError";
  readonly code: ApiCode;
  readonly status: number;
  readonly problem: Problem;
  /** The node that answered; for a refused line of a batch the path. */
  readonly url: string;
  constructor(problem: Problem, url: string);
  /** Whether the same request may succeed later, or at another node. */
  get retryable(): boolean;
}
interface FailedAddress {
  readonly url: string;
  /** A human-readable cause, such as "connection refused". */
  readonly reason: string;
  /** What to do about it, if that is certain. */
  readonly next?: string;
}
/** No address answered. */
export declare class UnreachableError extends Error {
  readonly name = "UnreachableError";
  readonly code = "noNodeReachable";
  readonly failed: readonly FailedAddress[];
  constructor(failed: readonly FailedAddress[], options?: ErrorOptions);
}
/**
 * The connection was lost after the request was sent, and the request must not be sent twice. It may have been carried
 * out or not.
 */
export declare class OutcomeUnknownError extends Error {
  readonly name = "OutcomeUnknownError";
  readonly code = "outcomeUnknown";
  readonly url: string;
  constructor(url: string, reason: string, options?: ErrorOptions);
}
/** The response does not come from a Quorate node. */
export declare class ProtocolError extends Error {
  readonly name = "ProtocolError";
  readonly code = "badAnswer";
}
/** The errors that this client throws. An abort throws the reason of the signal instead. */
type ClientError = ApiError | UnreachableError | OutcomeUnknownError | ProtocolError;
/** Whether an error is one of these four. */
export declare function isClientError(error: unknown): error is ClientError;
export type { AttemptView, AuditEntryView, AuditFilter, AuditPageView, AuditQuery, BatchJobSpec, BatchLine, BatchOptions, CallOptions, ClientError, ClientOptions, ClusterView, ContentNameView, DownloadOptions, EndedJob, EventGap, EventKind, EventOptions, EventView, ExecEnd, ExecOptions, ExecSession, ExplanationView, FailedAddress, FiringView, Folded, GroupRequest, GroupView, InvocationView, JobDependency, JobEventView, JobInputs, JobQuery, JobResources, JobRetry, JobSpec, JobState, JobSubmitOptions, JobView, LogChunk, LogLine, LogLinesView, LogMatchesView, LogOptions, LogOutlineView, LogSection, MachineView, MapOptions, MappedJob, NameQuery, NameRequest, NameSearch, NamedJob, OutputItem, OutputQuery, OutputsView, Page, PageQuery, PastTestCaseView, PipelineJobView, PipelineJobsView, PipelineQuery, PipelineRequest, PipelineSettingsChange, PipelineSettingsView, PipelineView, PoolRequest, PoolView, Problem, ProjectRequest, ProjectView, PutOptions, QueueRequest, QueueView, RanJob, ReadOptions, RunOptions, RunnerView, ScheduleChange, ScheduleRequest, ScheduleView, SecretReference, SecretView, StartedJobsView, StatsView, SubmitOptions, TerminalSize, TestCaseQuery, TestCaseView, TestHistoryQuery, TestRunQuery, TestRunRequest, TestRunUpdate, TestRunView, TokenUsesView, TokenView, TreeLevel, TreeNode, WaitOptions };