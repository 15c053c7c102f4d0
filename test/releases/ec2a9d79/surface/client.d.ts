/** What `quorate/client` exports. */
/** The permissions of a request. Each route, RPC or command declares the scope that it needs; `admin` includes all. */
declare const SCOPES: readonly ['jobs:read', 'jobs:write', 'blobs:read', 'blobs:write', 'runners:read', 'runners:write', 'cluster:read', 'cluster:write', 'tokens:write', 'secrets:read', 'secrets:write', 'metrics:read', 'admin'];
type Scope = (typeof SCOPES)[number];
/**
 * There are three kinds of errors. A `Rejection` is one that the caller can act on. A `Fault` means that a disk, a peer
 * or a process failed. A bug is an `AssertionError`, and ends the process.
 */
/** The codes of a `Rejection`. The meaning of a code never changes. */
type RejectionCode = 'invalidRequest' | 'unknownField' | 'notSupported' | 'tooLarge' | 'unauthenticated' | 'identityRefused' | 'forbidden' | 'notFound' | 'gone' | 'conflict' | 'idempotencyConflict' | 'alreadyFinal' | 'wrongState' | 'staleAttempt' | 'unknownRunner' | 'staleRunner' | 'queueFull' | 'storageFull' | 'tooManyRequests' | 'hashMismatch' | 'invalidTree' | 'joinRefused' | 'tokenExpired' | 'tokenUsedUp' | 'wrongCluster' | 'wrongVersion' | 'needsUpgrade' | 'unknownDependency' | 'unknownRef' | 'dependencyRefused' | 'infeasible' | 'unknownParent' | 'unknownGroup' | 'groupClosed' | 'leaseExpired' | 'wrongProject' | 'childLimit' | 'unknownSchedule' | 'unknownSecret' | 'schedulePaused' | 'scheduleBusy' | 'invalidCron' | 'cronNeverFires' | 'unknownTimeZone' | 'changeInProgress' | 'invalidChange' | 'enoughVoters' | 'notVoter' | 'memberBehind' | 'memberUnreachable' | 'memberRemoved' | 'stateDiffers' | 'quorumAtRisk';
/** The codes of failures of a disk, a peer or a process. */
type FaultCode = 'noLeader' | 'notLeader' | 'overloaded' | 'timedOut' | 'peerUnreachable' | 'providerUnreachable' | 'logUnavailable' | 'blobUnavailable' | 'bucketUnavailable' | 'runnerUnavailable' | 'diskFull' | 'diskFailed' | 'corrupt' | 'stopping';
type Outcome = 'succeeded' | 'failed' | 'timedOut' | 'cancelled' | 'lost';
type FinalState = Outcome | 'expired';
type JobState = 'waiting' | 'queued' | 'assigned' | 'running' | FinalState;
interface BlobView {
  readonly hash: string;
  readonly size: number;
  /** The number of nodes that have stored the blob durably. */
  readonly copies: number;
}
interface UploadedTree {
  /** The root digest of the tree, for `inputs.rootDigest` of a job. */
  readonly rootDigest: string;
}
interface RotatedKey {
  /** An id that identifies the new key without revealing it. */
  readonly keyId: string;
  /** The members that have the new key. */
  readonly members: readonly string[];
}
interface PoolCheck {
  /** The member that asked the engine. */
  readonly member: string;
  /** What was checked. */
  readonly message: string;
}
interface AdmittedWorker {
  readonly id: string;
  readonly clusterId: string;
  readonly pool: string;
  /** The projects whose jobs the worker runs. Absent means all. */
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
  /** How the job is isolated. A `process` sees the machine as any process does. A `sandbox` sees a read-only system, its own files and its own processes. By default, the queue or the machine decides. */
  readonly isolation?: "process" | "sandbox" | undefined;
  /** The container image to run the job in. `command` is passed to its entrypoint. */
  readonly image?: string | {
    /** The name of the image, such as `debian:12` or `registry.example.com/team/app@sha256:…`. */
    readonly name: string;
    /** Replaces the image's entrypoint. If the list is empty, `command` is run directly. */
    readonly entrypoint?: readonly string[] | undefined;
    /** The user that the container runs as: a name, a number, or `USER:GROUP`. */
    readonly user?: string | undefined;
    /** The name of a secret of the job's project that contains `USER:PASSWORD` for the registry. */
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
    /** The name of a secret of the job's project that contains `USER:PASSWORD` for the registry. */
    readonly credentials?: string | undefined;
    /** If the service ends before it listens on its port, the job runs with a warning instead of failing. */
    readonly optional?: true | undefined;
    /** Makes the service root on its machine, as `docker:dind` needs. The token and the machine must allow it. */
    readonly privileged?: true | undefined;
  })[] | undefined;
  /** Commands that run outside the job's `image`, with the basic programs and the git of the machine. They have the user, work folder, network, variables and standard input of the job. Where they cannot run, as on a hosted gitlab-runner, only `command` runs. */
  readonly helper?: {
    /** A command that runs before the services and `command`, which start only if it succeeds. It can give them variables in the files of the folder `$QUORATE_VARIABLES`. */
    readonly before?: readonly string[] | undefined;
    /** A command that runs after `command`, whose exit code is in `$QUORATE_EXIT_CODE`. If it fails, the job fails. */
    readonly after?: readonly string[] | undefined;
  } | undefined;
  /** In a sandbox or an image, makes the folder `builds` of the work folder also available at `/builds`, for the job and its services. */
  readonly buildsFolder?: true | undefined;
  /** Network access of a job in a sandbox or an image: `outgoing` (default), or `none`, which allows only the API of the cluster. */
  readonly network?: "outgoing" | "none" | undefined;
  /** A display name; need not be unique. */
  readonly name?: string | undefined;
  /** The project of the job. Default: the project of a team's token, or else `default`. */
  readonly project?: string | undefined;
  /** The queue that the job waits in. Default: `default`. */
  readonly queue?: string | undefined;
  /** Labels by which lists of jobs and events can be filtered. */
  readonly labels?: Readonly<Record<string, string>> | undefined;
  /** Environment variables, in addition to `PATH`, `HOME` and the others that every job gets. */
  readonly env?: Readonly<Record<string, string>> | undefined;
  /** With `none`, the job gets no variables except `env` and its secrets, and `PATH` if these do not set it. */
  readonly baseEnv?: "usual" | "none" | undefined;
  /** Appends the `quorate` command of the node to the PATH of the job, also in a sandbox or an image. */
  readonly commandLine?: boolean | undefined;
  /** What the token in the job's environment may do. `own`, the default: submit and follow children. `project`: also upload files, use names, images and secrets, and start pipelines and test runs in the job's project, as far as its submitter may. */
  readonly access?: "own" | "project" | undefined;
  /** Names of secrets of the job's project. They are set in its environment and masked in its log. */
  readonly secrets?: readonly string[] | undefined;
  /** The directory that the job starts in, relative to its work folder. */
  readonly workdir?: string | undefined;
  /** The contents of the job's standard input. Default: empty. */
  readonly stdin?: string | undefined;
  /** The files in the job's work folder when it starts. */
  readonly inputs?: JobInputs | undefined;
  /** Paths and patterns of the files to keep from the work folder, for example `reports/*.xml`. */
  readonly outputs?: readonly string[] | undefined;
  /** Folders that are restored from earlier jobs of the same project, and stored for later ones. */
  readonly caches?: readonly ({
    /** The key of the cache: any text of one line. Jobs of one project with the same key share the cache. */
    readonly key: string;
    /** The folder to cache, relative to the work folder. */
    readonly path: string;
    /** Key prefixes to try if no cache has the key. The newest match is used. */
    readonly fallback?: readonly string[] | undefined;
    /** How the job uses the cache. `read`: the folder is only restored. `write`: it is only stored. `resident`: a machine passes all changes on to its next job, even those of a failed job, and stores the folder only when it has grown. Default: `both`. */
    readonly mode?: "both" | "read" | "write" | "resident" | undefined;
    /** After which attempts the folder is stored. `finished`: after successful and failed ones, but not after cancelled, timed-out or lost ones. Default: `succeeded`. */
    readonly on?: "succeeded" | "failed" | "finished" | undefined;
    /** Restore the modification times and permission bits that the files had when they were stored. Otherwise files are older than all inputs. Not for resident caches. */
    readonly keepTimes?: boolean | undefined;
    /** How long the cache is kept after its last use. Default: 30d. */
    readonly ttl?: string | undefined;
  })[] | undefined;
  /** The resources that the job needs. Default: one processor. */
  readonly resources?: JobResources | undefined;
  /** Limits for all processes of the job together. Without `memory`, the queue decides whether the memory in `resources` is a limit. */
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
  /** The ids of runners to avoid, as in `attempts`. The job does not run on them, unless no other runner could run it when it is submitted. */
  readonly avoidRunners?: readonly string[] | undefined;
  /** The priority of the job, from 0 to 100; higher priorities run first. */
  readonly priority?: number | undefined;
  /** A duration: how long one attempt may run. */
  readonly timeout?: string | undefined;
  /** A duration of at least `1s`: how long an attempt may run without writing to stdout or stderr. */
  readonly idleTimeout?: string | undefined;
  /** A duration of at most `1h`: the time between TERM and KILL when the job is cancelled. Default: `5s`. */
  readonly cancelGracePeriod?: string | undefined;
  /** A duration: how long the job may wait in the queue before it is `expired`. */
  readonly queueTimeout?: string | undefined;
  /** The job is not queued before this time, which must include an offset from UTC. */
  readonly notBefore?: string | undefined;
  /** Jobs that have to be final first. If one of them ends in another state than `on` asks for, this job is cancelled. */
  readonly dependsOn?: readonly JobDependency[] | undefined;
  /** The id of an open group to add the job to. */
  readonly group?: string | undefined;
  /** The id of the parent job, whose cancellation also cancels this job. Default for submissions from inside a job: that job. */
  readonly parent?: string | undefined;
  /** The id of a job that waits for this one, and lends its processors meanwhile, as a parent does. Requires `jobs:write` in its project. A job that has ended is ignored. */
  readonly awaitedBy?: string | undefined;
  /** Keeps the job running when its parent is cancelled. */
  readonly detach?: boolean | undefined;
  /** Of all jobs of a project with the same resource group, only one is queued or running at a time. */
  readonly resourceGroup?: string | undefined;
  /** When the job is retried. With `never`, it has at most one attempt, even if its machine is lost. */
  readonly retry?: "never" | JobRetry | undefined;
  /** What to do when no runner of the cluster could ever run the job, even an idle one: let it `wait`, the default, or `refuse` it. */
  readonly infeasible?: "wait" | "refuse" | undefined;
  /** A duration from `1s` to `365d`: how long the job is kept once it is final. Default: `7d`. */
  readonly retention?: string | undefined;
  /** A duration, after which the job's outputs are the first to be deleted when space runs out. Default and maximum: `retention`. */
  readonly outputsRetention?: string | undefined;
}
interface JobInputs {
  /** The root digest of the tree of input files, as `sha256:…`. */
  readonly rootDigest?: string | undefined;
  /** Uses only the folder `path` of the tree `rootDigest`, and puts its contents in the folder `at`. */
  readonly subtree?: {
    readonly path: string;
    readonly at: string;
  } | undefined;
  /** Jobs that this job depends on and whose outputs it gets, each in the folder `at`, or else at the root. */
  readonly outputsOf?: readonly ({
    readonly job: string;
    readonly at?: string | undefined;
  })[] | undefined;
  /** Folders that must exist when the job starts. They are created unless the trees contain them. */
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
  /** The id of the job to wait for. */
  readonly job: string;
  /** The final state that the dependency must reach. `failed`: any except `succeeded`. `finished`: any. Default: `succeeded`. */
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
  /** How the job is isolated. A `process` sees the machine as any process does. A `sandbox` sees a read-only system, its own files and its own processes. By default, the queue or the machine decides. */
  readonly isolation?: "process" | "sandbox" | undefined;
  /** The container image to run the job in. `command` is passed to its entrypoint. */
  readonly image?: string | {
    /** The name of the image, such as `debian:12` or `registry.example.com/team/app@sha256:…`. */
    readonly name: string;
    /** Replaces the image's entrypoint. If the list is empty, `command` is run directly. */
    readonly entrypoint?: readonly string[] | undefined;
    /** The user that the container runs as: a name, a number, or `USER:GROUP`. */
    readonly user?: string | undefined;
    /** The name of a secret of the job's project that contains `USER:PASSWORD` for the registry. */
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
    /** The name of a secret of the job's project that contains `USER:PASSWORD` for the registry. */
    readonly credentials?: string | undefined;
    /** If the service ends before it listens on its port, the job runs with a warning instead of failing. */
    readonly optional?: true | undefined;
    /** Makes the service root on its machine, as `docker:dind` needs. The token and the machine must allow it. */
    readonly privileged?: true | undefined;
  })[] | undefined;
  /** Commands that run outside the job's `image`, with the basic programs and the git of the machine. They have the user, work folder, network, variables and standard input of the job. Where they cannot run, as on a hosted gitlab-runner, only `command` runs. */
  readonly helper?: {
    /** A command that runs before the services and `command`, which start only if it succeeds. It can give them variables in the files of the folder `$QUORATE_VARIABLES`. */
    readonly before?: readonly string[] | undefined;
    /** A command that runs after `command`, whose exit code is in `$QUORATE_EXIT_CODE`. If it fails, the job fails. */
    readonly after?: readonly string[] | undefined;
  } | undefined;
  /** In a sandbox or an image, makes the folder `builds` of the work folder also available at `/builds`, for the job and its services. */
  readonly buildsFolder?: true | undefined;
  /** Network access of a job in a sandbox or an image: `outgoing` (default), or `none`, which allows only the API of the cluster. */
  readonly network?: "outgoing" | "none" | undefined;
  /** A display name; need not be unique. */
  readonly name?: string | undefined;
  /** The project of the job. Default: the project of a team's token, or else `default`. */
  readonly project?: string | undefined;
  /** The queue that the job waits in. Default: `default`. */
  readonly queue?: string | undefined;
  /** Labels by which lists of jobs and events can be filtered. */
  readonly labels?: Readonly<Record<string, string>> | undefined;
  /** Environment variables, in addition to `PATH`, `HOME` and the others that every job gets. */
  readonly env?: Readonly<Record<string, string>> | undefined;
  /** With `none`, the job gets no variables except `env` and its secrets, and `PATH` if these do not set it. */
  readonly baseEnv?: "usual" | "none" | undefined;
  /** Appends the `quorate` command of the node to the PATH of the job, also in a sandbox or an image. */
  readonly commandLine?: boolean | undefined;
  /** What the token in the job's environment may do. `own`, the default: submit and follow children. `project`: also upload files, use names, images and secrets, and start pipelines and test runs in the job's project, as far as its submitter may. */
  readonly access?: "own" | "project" | undefined;
  /** Names of secrets of the job's project. They are set in its environment and masked in its log. */
  readonly secrets?: readonly string[] | undefined;
  /** The directory that the job starts in, relative to its work folder. */
  readonly workdir?: string | undefined;
  /** The contents of the job's standard input. Default: empty. */
  readonly stdin?: string | undefined;
  readonly inputs?: {
    /** The root digest of the tree of input files, as `sha256:…`. */
    readonly rootDigest?: string | undefined;
    /** Uses only the folder `path` of the tree `rootDigest`, and puts its contents in the folder `at`. */
    readonly subtree?: {
      readonly path: string;
      readonly at: string;
    } | undefined;
    readonly outputsOf?: readonly ({
      readonly job?: string | undefined;
      readonly ref?: string | undefined;
      readonly at?: string | undefined;
    })[] | undefined;
    /** Folders that must exist when the job starts. They are created unless the trees contain them. */
    readonly folders?: readonly string[] | undefined;
    /** Gives the job its own writable copies of the files. Default: read-only. */
    readonly writable?: boolean | undefined;
  } | undefined;
  /** Paths and patterns of the files to keep from the work folder, for example `reports/*.xml`. */
  readonly outputs?: readonly string[] | undefined;
  /** Folders that are restored from earlier jobs of the same project, and stored for later ones. */
  readonly caches?: readonly ({
    /** The key of the cache: any text of one line. Jobs of one project with the same key share the cache. */
    readonly key: string;
    /** The folder to cache, relative to the work folder. */
    readonly path: string;
    /** Key prefixes to try if no cache has the key. The newest match is used. */
    readonly fallback?: readonly string[] | undefined;
    /** How the job uses the cache. `read`: the folder is only restored. `write`: it is only stored. `resident`: a machine passes all changes on to its next job, even those of a failed job, and stores the folder only when it has grown. Default: `both`. */
    readonly mode?: "both" | "read" | "write" | "resident" | undefined;
    /** After which attempts the folder is stored. `finished`: after successful and failed ones, but not after cancelled, timed-out or lost ones. Default: `succeeded`. */
    readonly on?: "succeeded" | "failed" | "finished" | undefined;
    /** Restore the modification times and permission bits that the files had when they were stored. Otherwise files are older than all inputs. Not for resident caches. */
    readonly keepTimes?: boolean | undefined;
    /** How long the cache is kept after its last use. Default: 30d. */
    readonly ttl?: string | undefined;
  })[] | undefined;
  /** The resources that the job needs. Default: one processor. */
  readonly resources?: JobResources | undefined;
  /** Limits for all processes of the job together. Without `memory`, the queue decides whether the memory in `resources` is a limit. */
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
  /** The ids of runners to avoid, as in `attempts`. The job does not run on them, unless no other runner could run it when it is submitted. */
  readonly avoidRunners?: readonly string[] | undefined;
  /** The priority of the job, from 0 to 100; higher priorities run first. */
  readonly priority?: number | undefined;
  /** A duration: how long one attempt may run. */
  readonly timeout?: string | undefined;
  /** A duration of at least `1s`: how long an attempt may run without writing to stdout or stderr. */
  readonly idleTimeout?: string | undefined;
  /** A duration of at most `1h`: the time between TERM and KILL when the job is cancelled. Default: `5s`. */
  readonly cancelGracePeriod?: string | undefined;
  /** A duration: how long the job may wait in the queue before it is `expired`. */
  readonly queueTimeout?: string | undefined;
  /** The job is not queued before this time, which must include an offset from UTC. */
  readonly notBefore?: string | undefined;
  readonly dependsOn?: readonly ({
    readonly job?: string | undefined;
    readonly ref?: string | undefined;
    /** The final state that the dependency must reach. `failed`: any except `succeeded`. `finished`: any. Default: `succeeded`. */
    readonly on?: "succeeded" | "failed" | "finished" | undefined;
  })[] | undefined;
  /** The id of an open group to add the job to. */
  readonly group?: string | undefined;
  /** The id of the parent job, whose cancellation also cancels this job. Default for submissions from inside a job: that job. */
  readonly parent?: string | undefined;
  /** The id of a job that waits for this one, and lends its processors meanwhile, as a parent does. Requires `jobs:write` in its project. A job that has ended is ignored. */
  readonly awaitedBy?: string | undefined;
  /** Keeps the job running when its parent is cancelled. */
  readonly detach?: boolean | undefined;
  /** Of all jobs of a project with the same resource group, only one is queued or running at a time. */
  readonly resourceGroup?: string | undefined;
  /** When the job is retried. With `never`, it has at most one attempt, even if its machine is lost. */
  readonly retry?: "never" | JobRetry | undefined;
  /** What to do when no runner of the cluster could ever run the job, even an idle one: let it `wait`, the default, or `refuse` it. */
  readonly infeasible?: "wait" | "refuse" | undefined;
  /** A duration from `1s` to `365d`: how long the job is kept once it is final. Default: `7d`. */
  readonly retention?: string | undefined;
  /** A duration, after which the job's outputs are the first to be deleted when space runs out. Default and maximum: `retention`. */
  readonly outputsRetention?: string | undefined;
  /** A name for the job within the batch, of at most 128 characters. */
  readonly ref?: string | undefined;
}
/** A reference to a job: either by its id, or by the `ref` of an earlier line of the batch. */
interface NamedJob {
  readonly job?: string | undefined;
  readonly ref?: string | undefined;
}
/** Who did what, from where, and whether it was allowed. */
interface AuditEntryView {
  /** The hash chain that the entry belongs to. `settings`: changes of tokens, members, queues and so on. `access`: commands in running jobs, exchanged identity tokens, backups. `secrets`: changes of secrets, and the jobs that received them. `activity`: jobs, groups, schedules, names. `refused`: refused requests. */
  readonly chain: "settings" | "access" | "secrets" | "activity" | "refused";
  /** The position of the entry in its chain, from 1. */
  readonly number: number;
  readonly at: string;
  /** The index in the replicated log. */
  readonly index: number;
  /** The caller, such as `token:NAME` or `job:ID`; `nobody` if it had no valid token. */
  readonly principal: string;
  /** The id of the caller's token, or null if there is none. */
  readonly token: string | null;
  /** The address of the client, or null if unknown. */
  readonly address: string | null;
  /** The name of the endpoint, such as `createToken`. */
  readonly action: string;
  /** The kind of the objects in `objects`. */
  readonly kind: string;
  /** The ids or names of the affected objects, at most 64. A token is listed with both. */
  readonly objects: readonly string[];
  /** The last job of a batch, whose first job is in `objects`; otherwise null. */
  readonly through: string | null;
  /** The number of objects, or of refused requests. */
  readonly count: number;
  readonly project: string | null;
  /** The error code; null if the request was allowed. */
  readonly refused: string | null;
  /** The hash of the previous entry in its chain. */
  readonly previous: string;
  /** The SHA-256 of all other fields of the entry. */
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
  /** The number of backups that are kept, or null if all are kept. */
  readonly keep: number | null;
  /** Whether the backups contain secrets. */
  readonly hasPassphrase: boolean;
  /** Whether the schedule has its own credentials. If not, the leader uses those of its machine. */
  readonly hasCredentials: boolean;
  /** The state of the schedule. `paused` means that the cluster was restored or recovered, and the schedule must be set again. */
  readonly state: "waiting" | "running" | "paused";
  /** The member that is making a backup, or null if none is running. */
  readonly node: string | null;
  /** When the next backup starts; null while none is planned. */
  readonly nextAt: string | null;
  /** The last result since the schedule was set, or null if there is none. If it has both `id` and `error`, only the removal of older backups failed. */
  readonly last: {
    readonly at: string;
    readonly id: string | null;
    readonly error: string | null;
  } | null;
}
interface BackupsView {
  readonly lastSuccess: {
    /** When the backup ended. */
    readonly at: string;
    /** What the backup contains. `state` is a single file without content. */
    readonly scope: "full" | "state";
    readonly target: string;
    /** The id of the backup; null for a single file. */
    readonly id: string | null;
  } | null;
  readonly lastFailure: {
    /** When the backup ended. */
    readonly at: string;
    /** What the backup contains. `state` is a single file without content. */
    readonly scope: "full" | "state";
    readonly target: string;
    readonly error: string;
  } | null;
  readonly schedule: BackupScheduleView | null;
}
interface BucketView {
  readonly address: string;
  /** The maximum size of the content in the bucket, in bytes. */
  readonly spaceBytes: number;
  /** Whether credentials are stored for the bucket. If not, each member uses those of its machine. */
  readonly hasCredentials: boolean;
  /** The state of the bucket. `readOnly` means that the cluster was recovered, and the bucket must be set again. */
  readonly state: "active" | "readOnly";
  /** Whether the scheduled or the latest backups use the same bucket and prefix. */
  readonly isBackupTarget: boolean;
}
interface MemberView {
  readonly id: string;
  readonly role: "voter" | "learner" | "worker";
  readonly addresses: readonly string[];
  readonly http: string | null;
  readonly health: "alive" | "unreachable" | "unknown";
  readonly version: string;
  /** The desired role that a user has set, or null if the leader decides. */
  readonly wish: "voter" | "learner" | "leave" | null;
  /** The commit index that the member reported; null if it was not queried or did not respond. */
  readonly commitIndex: number | null;
  readonly appliedIndex: number | null;
  /** The number of entries of the leader's log that the member lacks; null if the leader was not queried. */
  readonly lag: number | null;
  /** The member's last contact with the leader; null if there was none since the election, or the leader was not queried. */
  readonly lastSeen: string | null;
}
/** A condition that needs the attention of an operator. */
interface WarningView {
  readonly code: "quorumLost" | "quorumAtRisk" | "stateDiffers" | "voterUnreachable" | "evenVoters" | "wishPending" | "runnerPaused" | "heldByParents" | "clockWrong";
  readonly detail: string;
  /** The affected member, or null if the warning concerns no single member. */
  readonly member: string | null;
}
/** Advice for a safer set-up. It is not among the warnings, where clients of version 0.1 do not expect its codes. */
interface AdviceView {
  readonly code: "rootJobs";
  readonly detail: string;
  /** The affected member, or null if the warning concerns no single member. */
  readonly member: string | null;
}
/** A warning that a member cannot follow its configuration fully or safely, such as a limit that it cannot enforce. */
interface NodeWarningView {
  /** The kind of warning, such as `limitsNotEnforced`. Later versions may add codes. */
  readonly code: string;
  readonly detail: string;
  /** The member that reports the warning. */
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
  /** The level of the cluster, which determines the features and formats that members may use. It is raised after all members are upgraded. Version 0.1 does not send it. */
  readonly level?: number;
  /** The pending upgrade; null if there is none. */
  readonly upgrade?: {
    /** The highest level that this node supports. */
    readonly level: number;
    /** The members whose version does not support that level. */
    readonly tooOld: readonly string[];
    /** When the leader will raise the level automatically, or null if that is not planned. */
    readonly at: string | null;
  } | null;
  /** How many more voters may fail before the cluster stops accepting changes. */
  readonly faultTolerance: number;
  readonly warnings: readonly WarningView[];
  /** Recommendations for a safer configuration. */
  readonly advice?: readonly AdviceView[];
  /** The ways in which the responding members are weaker than configured. Versions before 0.3 do not report them. */
  readonly nodeWarnings?: readonly NodeWarningView[];
  /** The bucket in which the cluster keeps its content. Absent if it has none. */
  readonly bucket?: BucketView;
  /** The last results and the schedule of backups. Absent below cluster level 3, where backups are not recorded. */
  readonly backups?: BackupsView;
  readonly settings: {
    /** The desired number of voters. */
    readonly voters: number;
    /** When a dead voter is replaced: a duration, `automatic` or `never`. */
    readonly replaceDeadAfter: string;
    /** How long after the upgrade of the last member the level is raised: a duration or `never`. */
    readonly upgradeAfter?: string;
    /** The issuer of identity tokens of jobs. Absent if these tokens are disabled. */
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
    /** The number of submitted jobs. A manual retry counts as another submission. */
    readonly submitted: number;
    /** The number of attempts that were assigned to a runner. */
    readonly started: number;
    readonly ended: Readonly<Record<"succeeded" | "failed" | "timedOut" | "cancelled" | "lost" | "expired", number>>;
  };
  /** The queued job that was submitted first, or null if no job is queued. */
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
  /** The digest of the blob, or of the root of the tree, as `sha256:…`. */
  readonly digest: string;
  readonly content: "tree" | "blob";
  /** Further blobs that the name keeps from eviction. */
  readonly parts: readonly string[];
  /** The total size of the named files, in bytes. */
  readonly bytes: number;
  readonly attributes: Readonly<Record<string, string>>;
  /** The principal that last set the name. */
  readonly owner: string;
  readonly createdAt: string;
  readonly changedAt: string;
  /** Approximately when the name was last used; not every use is recorded. */
  readonly usedAt: string;
  /** How long the name is kept after its last use, or null if it does not expire. */
  readonly ttl: string | null;
  /** When the name expires unless it is used before then, or null if it does not expire. */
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
  /** The number of the job's nested jobs that are not final. While there are any, the job lends its processors. Absent below cluster level 3. */
  readonly lendsTo?: number;
  /** What keeps the attempt from starting, such as inputs on nodes that cannot be reached. */
  readonly waitsFor?: string;
  /** What keeps the attempt from storing its outputs after its command has ended. */
  readonly outputsWaitFor?: string;
  /** The job for which this one is being preempted, or null if it is not being preempted. */
  readonly makesRoomFor: {
    readonly job: string;
    readonly priority: number;
    readonly since: string;
  } | null;
  /** How often the job was preempted (`times`), and how often it may be (`most`). */
  readonly preempted: {
    readonly times: number;
    readonly most: number;
  };
} | {
  readonly why: "dependencies";
  readonly missing: readonly string[];
  readonly state: "waiting";
  /** Why the job cannot start while other jobs wait for their nested jobs: they hold something that cannot be lent. */
  readonly deadlock?: string;
  /** The number of queued or running jobs in the job's group or resource group. */
  readonly inside?: number;
  /** The number of jobs that wait ahead of this one. */
  readonly ahead?: number;
} | {
  readonly why: "notBefore" | "backoff";
  readonly until: string;
  readonly state: "waiting";
  /** Why the job cannot start while other jobs wait for their nested jobs: they hold something that cannot be lent. */
  readonly deadlock?: string;
  /** The number of queued or running jobs in the job's group or resource group. */
  readonly inside?: number;
  /** The number of jobs that wait ahead of this one. */
  readonly ahead?: number;
  /** Why the last attempt is repeated. */
  readonly reason?: string;
} | {
  readonly why: "resourceGroup" | "group";
  readonly state: "waiting";
  /** Why the job cannot start while other jobs wait for their nested jobs: they hold something that cannot be lent. */
  readonly deadlock?: string;
  /** The number of queued or running jobs in the job's group or resource group. */
  readonly inside?: number;
  /** The number of jobs that wait ahead of this one. */
  readonly ahead?: number;
} | {
  readonly state: "queued";
  /** Why the job cannot start while other jobs wait for their nested jobs: they hold something that cannot be lent. */
  readonly deadlock?: string;
  /** The number of jobs that certainly run before this one: those of higher priority, and older ones of its queue and project, or of its build while builds take turns. */
  readonly ahead: number;
  readonly runners: number;
  /** The number of runners that could run the job if they were idle. If 0, it cannot start on any known runner. */
  readonly able: number;
  /** The number of runners that have room for the job now. */
  readonly fitting: number;
  readonly reasons: readonly ({
    /** Why the runners are excluded. `draining`: they are drained or paused. `executor`: they are hosted runners, which run only jobs with a constraint on the label `executor`. `parents`: they are full of jobs that may be waiting for their unfinished children. */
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
    /** Whether the limit applies to the whole queue, or to the project within the queue. */
    readonly of: "queue" | "project";
    readonly name: string;
    /** Present if the limit is a project's, and applies to its jobs in all queues together. */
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
    /** The name of the resource, which includes the unit except for custom resources. */
    readonly resource: string;
    readonly wanted: number;
    /** The largest free amount on any ready runner. */
    readonly mostFree: number;
    /** The largest total amount on any ready runner. */
    readonly mostTotal: number;
    /** The number of runners that this reason excludes. A runner may be counted for several reasons. */
    readonly runners: number;
  })[];
  /** Why runners cannot accept the job now. Each runner is counted once, for its most lasting obstacle. The runners of the last entry are closest to starting the job. Absent before version 0.4.0. */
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
    /** The condition on the devices that the amounts count, such as `with abi == x86`. Absent if all count. */
    readonly condition?: string;
    readonly runners: number;
  })[];
  /** The numbers of ready workers that are excluded for reasons other than those in `reasons`. Absent if there are none. */
  readonly workers?: {
    /** The number of workers whose pools do not serve the project of the job. */
    readonly otherProjects: number;
    /** The number of workers that end before the job would reach its timeout. */
    readonly endingSoon: number;
    /** The number of workers that are avoided because this job, or one that runs there, is suspected of having ended earlier machines. Absent means 0. */
    readonly precaution?: number;
  };
  /** The pools that serve the project of the job, the cheapest first. Absent if there are none. */
  readonly pools?: readonly ({
    readonly name: string;
    /** Why the pool requests no further machine for the job. `held`: a pause or a limit holds the job back. `unmanaged`: no live member has the pool's engine. `full`: the pool has reached its `max`. `notNeeded`: there is or will be room elsewhere. `open`: the pool grows as far as such jobs need. */
    readonly outlook: "unsuitable" | "held" | "paused" | "unmanaged" | "backingOff" | "full" | "notNeeded" | "open";
    /** Why the machines of the pool are unsuitable for the job. */
    readonly reason?: string;
    /** The number of the pool's machines that have not joined yet, with the time and the engine's message for the oldest of them. */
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
  /** The weights and shares of the job's queue and project. At equal priority, the smaller weighted share comes first. Queues without settings count as `default`, and projects as their top-level project. */
  readonly turn: {
    readonly queue: string;
    readonly weight: number;
    readonly queueShare: number;
    readonly project: string;
    readonly projectWeight: number;
    readonly projectShare: number;
  };
  /** The runner on which attempts are being preempted for the job, and how many of them are still stopping; null if there is none. */
  readonly claim: {
    readonly runner: string;
    readonly since: string;
    readonly stopping: number;
  } | null;
  /** Running attempts of lower priority. */
  readonly lower: {
    /** The number of attempts that may be preempted for the job. */
    readonly preemptible: number;
    /** The numbers of the other attempts, by the reason why they cannot be preempted. */
    readonly spared: Readonly<Record<"queue" | "retryNever" | "preemptions" | "ending", number>>;
  };
  /** How often the job was preempted (`times`), and how often it may be (`most`). */
  readonly preempted: {
    readonly times: number;
    readonly most: number;
  };
};
interface GroupLeaseView {
  readonly durationMs: number;
  /** The state of the lease. `released` means that the group has finished or was cancelled, and needs no more renewals. */
  readonly state: "held" | "released" | "expired";
}
interface GroupView {
  readonly id: string;
  readonly name: string | null;
  readonly project: string;
  readonly labels: Readonly<Record<string, string>>;
  readonly state: "open" | "closed" | "finished";
  readonly maxRunning: number | null;
  readonly failFast: boolean;
  /** The number of jobs of the group in each state. */
  readonly counts: Readonly<Record<"waiting" | "queued" | "assigned" | "running" | "succeeded" | "failed" | "timedOut" | "cancelled" | "lost" | "expired", number>>;
  readonly createdBy: string;
  readonly createdAt: string;
  readonly finishedAt: string | null;
  /** Who or what cancelled the jobs of the group; null if the group was not cancelled. */
  readonly cancelledBy: string | null;
  /** The lease of the group. Absent if the group was created without one. */
  readonly lease?: GroupLeaseView;
  readonly index: number;
}
interface IdentityProviderView {
  readonly name: string;
  /** The URL of the provider, exactly as in the `iss` claim of its tokens. */
  readonly issuer: string;
  /** The `aud` of the tokens that are meant for this cluster. */
  readonly audience: string;
  /** The public keys of the provider. Default: they are fetched from the provider. */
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
      /** Allows the token's jobs to have privileged services, which are root on their machines. Only `admin` can grant this. */
      readonly privileged?: true | undefined;
      /** The queues that the token's jobs may use. Default: all. */
      readonly queues?: readonly string[] | undefined;
      /** The highest priority of the token's jobs. Default: any, but a priority above 50 counts only within the project. */
      readonly priority?: number | undefined;
      /** The isolation modes that the token's jobs may use. Default: `sandbox` and `image`. A `process` can reach other jobs and the data of the node. */
      readonly isolation?: readonly ("process" | "sandbox" | "image")[] | undefined;
      /** The images that the token's jobs may use, such as `team-a/*` or `docker.io/library/debian`. Default: all. */
      readonly images?: readonly string[] | undefined;
      /** The secrets of the projects that the token's jobs may use, such as `CI_*`. Default: all. */
      readonly secrets?: readonly string[] | undefined;
      /** The token's jobs run only on runners whose label `pool` has one of these values. Default: all runners. */
      readonly pools?: readonly string[] | undefined;
      /** If set, the token's jobs cannot have `"access": "project"`. By default they can. */
      readonly access?: "own" | undefined;
    })[];
  })[];
}
interface JobTimesView {
  readonly id: string;
  /** The name of the job, or else the beginning of its command. */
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
  /** The log index up to which events are reflected in this item. */
  readonly index: number;
}
interface AttemptView {
  readonly attempt: number;
  readonly runner: string;
  /** The name of the attempt's machine, which is kept after the machine is gone. Absent if unknown. */
  readonly runnerName?: string;
  /** The label `pool` of the attempt's machine. Absent if it has none, or if unknown. */
  readonly pool?: string;
  /** The devices that the attempt holds or held, by the name of their resource. Absent if there are none, or if unknown. */
  readonly devices?: readonly ({
    readonly kind: string;
    readonly labels: Readonly<Record<string, string>>;
  })[];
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
    /** The peak resident set size in bytes; null if it stayed below the memory usage of the runner process. */
    readonly maxRssBytes: number | null;
    /** The peak memory usage of all processes of the attempt together, in bytes, including the page cache. Absent if unknown. */
    readonly memoryPeakBytes?: number;
    /** Bytes read from disk. */
    readonly readBytes?: number;
    /** Bytes written to disk. */
    readonly writtenBytes?: number;
  } | null;
  /** The output files of the attempt; null if it has none or has not ended, or if they were not kept. */
  readonly outputs: {
    /** The digest of the root of the tree, as `sha256:…`. */
    readonly rootDigest: string;
    /** The number of files, folders and symbolic links. */
    readonly entries: number;
    /** The total size of the files, in bytes. */
    readonly bytes: number;
    /** Present if the cluster was restored from a backup that lacked some or all of the files. */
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
    /** How the job is isolated. A `process` sees the machine as any process does. A `sandbox` sees a read-only system, its own files and its own processes. By default, the queue or the machine decides. */
    readonly isolation?: "process" | "sandbox" | undefined;
    /** The container image to run the job in. `command` is passed to its entrypoint. */
    readonly image?: string | {
      /** The name of the image, such as `debian:12` or `registry.example.com/team/app@sha256:…`. */
      readonly name: string;
      /** Replaces the image's entrypoint. If the list is empty, `command` is run directly. */
      readonly entrypoint?: readonly string[] | undefined;
      /** The user that the container runs as: a name, a number, or `USER:GROUP`. */
      readonly user?: string | undefined;
      /** The name of a secret of the job's project that contains `USER:PASSWORD` for the registry. */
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
      /** The name of a secret of the job's project that contains `USER:PASSWORD` for the registry. */
      readonly credentials?: string | undefined;
      /** If the service ends before it listens on its port, the job runs with a warning instead of failing. */
      readonly optional?: true | undefined;
      /** Makes the service root on its machine, as `docker:dind` needs. The token and the machine must allow it. */
      readonly privileged?: true | undefined;
    })[] | undefined;
    /** Commands that run outside the job's `image`, with the basic programs and the git of the machine. They have the user, work folder, network, variables and standard input of the job. Where they cannot run, as on a hosted gitlab-runner, only `command` runs. */
    readonly helper?: {
      /** A command that runs before the services and `command`, which start only if it succeeds. It can give them variables in the files of the folder `$QUORATE_VARIABLES`. */
      readonly before?: readonly string[] | undefined;
      /** A command that runs after `command`, whose exit code is in `$QUORATE_EXIT_CODE`. If it fails, the job fails. */
      readonly after?: readonly string[] | undefined;
    } | undefined;
    /** In a sandbox or an image, makes the folder `builds` of the work folder also available at `/builds`, for the job and its services. */
    readonly buildsFolder?: true | undefined;
    /** Network access of a job in a sandbox or an image: `outgoing` (default), or `none`, which allows only the API of the cluster. */
    readonly network?: "outgoing" | "none" | undefined;
    /** A display name; need not be unique. */
    readonly name?: string | undefined;
    /** The project of the job. Default: the project of a team's token, or else `default`. */
    readonly project?: string | undefined;
    /** The queue that the job waits in. Default: `default`. */
    readonly queue?: string | undefined;
    /** Labels by which lists of jobs and events can be filtered. */
    readonly labels?: Readonly<Record<string, string>> | undefined;
    /** Environment variables, in addition to `PATH`, `HOME` and the others that every job gets. */
    readonly env?: Readonly<Record<string, string>> | undefined;
    /** With `none`, the job gets no variables except `env` and its secrets, and `PATH` if these do not set it. */
    readonly baseEnv?: "usual" | "none" | undefined;
    /** Appends the `quorate` command of the node to the PATH of the job, also in a sandbox or an image. */
    readonly commandLine?: boolean | undefined;
    /** What the token in the job's environment may do. `own`, the default: submit and follow children. `project`: also upload files, use names, images and secrets, and start pipelines and test runs in the job's project, as far as its submitter may. */
    readonly access?: "own" | "project" | undefined;
    /** Names of secrets of the job's project. They are set in its environment and masked in its log. */
    readonly secrets?: readonly string[] | undefined;
    /** The directory that the job starts in, relative to its work folder. */
    readonly workdir?: string | undefined;
    /** The contents of the job's standard input. Default: empty. */
    readonly stdin?: string | undefined;
    /** The files in the job's work folder when it starts. */
    readonly inputs?: {
      /** The root digest of the tree of input files, as `sha256:…`. */
      readonly rootDigest?: string | undefined;
      /** Uses only the folder `path` of the tree `rootDigest`, and puts its contents in the folder `at`. */
      readonly subtree?: {
        readonly path: string;
        readonly at: string;
      } | undefined;
      /** Jobs that this job depends on and whose outputs it gets, each in the folder `at`, or else at the root. */
      readonly outputsOf?: readonly ({
        readonly job: string;
        readonly at?: string | undefined;
      })[] | undefined;
      /** Folders that must exist when the job starts. They are created unless the trees contain them. */
      readonly folders?: readonly string[] | undefined;
      /** Gives the job its own writable copies of the files. Default: read-only. */
      readonly writable?: boolean | undefined;
    } | undefined;
    /** Paths and patterns of the files to keep from the work folder, for example `reports/*.xml`. */
    readonly outputs?: readonly string[] | undefined;
    /** Folders that are restored from earlier jobs of the same project, and stored for later ones. */
    readonly caches?: readonly ({
      /** The key of the cache: any text of one line. Jobs of one project with the same key share the cache. */
      readonly key: string;
      /** The folder to cache, relative to the work folder. */
      readonly path: string;
      /** Key prefixes to try if no cache has the key. The newest match is used. */
      readonly fallback?: readonly string[] | undefined;
      /** How the job uses the cache. `read`: the folder is only restored. `write`: it is only stored. `resident`: a machine passes all changes on to its next job, even those of a failed job, and stores the folder only when it has grown. Default: `both`. */
      readonly mode?: "both" | "read" | "write" | "resident" | undefined;
      /** After which attempts the folder is stored. `finished`: after successful and failed ones, but not after cancelled, timed-out or lost ones. Default: `succeeded`. */
      readonly on?: "succeeded" | "failed" | "finished" | undefined;
      /** Restore the modification times and permission bits that the files had when they were stored. Otherwise files are older than all inputs. Not for resident caches. */
      readonly keepTimes?: boolean | undefined;
      /** How long the cache is kept after its last use. Default: 30d. */
      readonly ttl?: string | undefined;
    })[] | undefined;
    /** The resources that the job needs. Default: one processor. */
    readonly resources?: JobResources | undefined;
    /** Limits for all processes of the job together. Without `memory`, the queue decides whether the memory in `resources` is a limit. */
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
    /** The ids of runners to avoid, as in `attempts`. The job does not run on them, unless no other runner could run it when it is submitted. */
    readonly avoidRunners?: readonly string[] | undefined;
    /** The priority of the job, from 0 to 100; higher priorities run first. */
    readonly priority?: number | undefined;
    /** A duration: how long one attempt may run. */
    readonly timeout?: string | undefined;
    /** A duration of at least `1s`: how long an attempt may run without writing to stdout or stderr. */
    readonly idleTimeout?: string | undefined;
    /** A duration of at most `1h`: the time between TERM and KILL when the job is cancelled. Default: `5s`. */
    readonly cancelGracePeriod?: string | undefined;
    /** A duration: how long the job may wait in the queue before it is `expired`. */
    readonly queueTimeout?: string | undefined;
    /** The job is not queued before this time, which must include an offset from UTC. */
    readonly notBefore?: string | undefined;
    /** Jobs that have to be final first. If one of them ends in another state than `on` asks for, this job is cancelled. */
    readonly dependsOn?: readonly JobDependency[] | undefined;
    /** The id of an open group to add the job to. */
    readonly group?: string | undefined;
    /** The id of the parent job, whose cancellation also cancels this job. Default for submissions from inside a job: that job. */
    readonly parent?: string | undefined;
    /** The id of a job that waits for this one, and lends its processors meanwhile, as a parent does. Requires `jobs:write` in its project. A job that has ended is ignored. */
    readonly awaitedBy?: string | undefined;
    /** Keeps the job running when its parent is cancelled. */
    readonly detach?: boolean | undefined;
    /** Of all jobs of a project with the same resource group, only one is queued or running at a time. */
    readonly resourceGroup?: string | undefined;
    /** When the job is retried. With `never`, it has at most one attempt, even if its machine is lost. */
    readonly retry?: "never" | JobRetry | undefined;
    /** What to do when no runner of the cluster could ever run the job, even an idle one: let it `wait`, the default, or `refuse` it. */
    readonly infeasible?: "wait" | "refuse" | undefined;
    /** A duration from `1s` to `365d`: how long the job is kept once it is final. Default: `7d`. */
    readonly retention?: string | undefined;
    /** A duration, after which the job's outputs are the first to be deleted when space runs out. Default and maximum: `retention`. */
    readonly outputsRetention?: string | undefined;
  };
  readonly project: string;
  readonly queue: string;
  readonly submittedBy: string;
  readonly submittedAt: string;
  readonly finalAt: string | null;
  /** The exit code of the last attempt, or null if there is none. */
  readonly exitCode: number | null;
  readonly signal: string | null;
  readonly reason: string | null;
  readonly attempts: readonly AttemptView[];
  readonly parent: string | null;
  /** The id of a job that waits for this one. That job may also be its parent. */
  readonly awaitedBy?: string;
  readonly group: string | null;
  /** The schedule that submitted the job, or null if no schedule did. */
  readonly schedule: {
    readonly name: string;
    /** The scheduled time, or null if the schedule was triggered manually. */
    readonly due: string | null;
  } | null;
  /** Why the job is not queued yet; null unless its state is `waiting`. */
  readonly waitsFor: WaitView | null;
  readonly index: number;
}
interface LoadView {
  /** The number of attempts that are assigned or running. */
  readonly running: number;
  /** The number of jobs that wait for a runner. */
  readonly queued: number;
  /** The number of processors that running jobs have requested. */
  readonly cpu: number;
  readonly oldestQueued: {
    readonly id: string;
    readonly name: string | null;
    readonly submittedAt: string;
  } | null;
  /** The paused queues with the most queued jobs, at most 8. */
  readonly pausedQueues: readonly ({
    readonly name: string;
    readonly queued: number;
  })[];
  /** A summary of the runners, or null if the caller lacks the scope `runners:read`. */
  readonly runners: {
    readonly counts: Readonly<Record<"busy" | "idle" | "draining" | "stopped" | "paused" | "lost", number>>;
    /** The number of processors of the runners that are not lost. */
    readonly cpu: number;
    /** The 8 runners that have the largest share of their processors in use. */
    readonly busiest: readonly RunnerSummary[];
  } | null;
}
interface LoadHistoryView {
  /** When the first step begins. The last step contains the current time. */
  readonly start: string;
  readonly stepMs: number;
  /** The number of attempts that were assigned or running. Like every series, it has one value for each step: the mean, or null if that is unknown. */
  readonly running: readonly (number | null)[];
  readonly queued: readonly (number | null)[];
  /** The number of processors that running jobs have requested. */
  readonly cpu: readonly (number | null)[];
  /** The number of processors of all runners, or null if the caller lacks the scope `runners:read`. */
  readonly cpuTotal: readonly (number | null)[] | null;
  /** The number of jobs that became final, in any state. */
  readonly finished: readonly (number | null)[];
  /** The number of finished jobs that neither succeeded nor were cancelled. */
  readonly failed: readonly (number | null)[];
  /** The pools that had machines in the period, sorted by name. */
  readonly pools: readonly ({
    readonly name: string;
    readonly machines: readonly (number | null)[];
  })[];
}
interface LogLine {
  /** The number of the line, from 1. */
  readonly line: number;
  readonly stream: "stdout" | "stderr";
  readonly at: string;
  /** The text of the line as a terminal would finally show it. The only escape sequences are those of colours (SGR). */
  readonly text: string;
  /** The SGR parameters, such as `1;31`, that earlier output of the same stream has left in effect. */
  readonly style?: string;
  /** Whether the line has reached the maximum length. Any remainder is in the next line of the same stream. */
  readonly isCut?: boolean;
}
interface LogLinesView {
  readonly attempt: number;
  /** The number of lines in the log. While the attempt runs, the last line of each stream may be unfinished. */
  readonly lineCount: number;
  /** Whether the attempt has ended, so that the log no longer changes. */
  readonly isComplete: boolean;
  /** An id of the line numbering. Line numbers of two responses are comparable if it is equal. It changes when the attempt ends. */
  readonly numbering: string;
  readonly items: readonly LogLine[];
}
interface LogSection {
  readonly title: string;
  /** The number of the line that has the title of the section. */
  readonly firstLine: number;
  /** The number of the last line of the section, or null if the section has not been closed. */
  readonly lastLine: number | null;
  readonly startedAt: string;
  readonly durationMs: number | null;
  /** Whether the job asks for the section to be shown collapsed. */
  readonly isCollapsed: boolean;
}
interface LogOutlineView {
  readonly attempt: number;
  /** The number of lines in the log. While the attempt runs, the last line of each stream may be unfinished. */
  readonly lineCount: number;
  /** Whether the attempt has ended, so that the log no longer changes. */
  readonly isComplete: boolean;
  /** An id of the line numbering. Line numbers of two responses are comparable if it is equal. It changes when the attempt ends. */
  readonly numbering: string;
  readonly bytes: number;
  /** The sections of the log, in the order of their first lines. They may be nested. */
  readonly sections: readonly LogSection[];
  /** The number of the first line that looks like an error message, or null if there is none. */
  readonly firstError: number | null;
  /** The streams that were too long to be kept completely. */
  readonly truncated: readonly ("stdout" | "stderr")[];
}
interface LogMatchesView {
  readonly attempt: number;
  /** The number of lines in the log. While the attempt runs, the last line of each stream may be unfinished. */
  readonly lineCount: number;
  /** Whether the attempt has ended, so that the log no longer changes. */
  readonly isComplete: boolean;
  /** An id of the line numbering. Line numbers of two responses are comparable if it is equal. It changes when the attempt ends. */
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
  /** The root digest of the tree of output files, or null if the job has none. */
  readonly rootDigest: string | null;
  readonly entries: number;
  readonly bytes: number;
  readonly items: readonly OutputItem[];
  readonly nextCursor: string | null;
}
/** What an event says about a pool. */
interface PoolStatusView {
  readonly name: string;
  readonly state: "active" | "paused" | "deleting";
  /** A number that increases with each change of the settings. */
  readonly revision: number;
  /** The member that manages the pool, or null if no live member has its engine. */
  readonly manager: string | null;
  readonly problem: {
    readonly kind: "shortage" | "refused" | "unreachable" | "machine";
    readonly message: string;
    readonly since: string;
    readonly failures: number;
    /** The time until which the pool requests no machine. */
    readonly retryAt: string;
  } | null;
  /** How the pool's machines differ from its settings, if that keeps a job waiting; otherwise null. */
  readonly mismatch: string | null;
}
interface PoolView {
  readonly name: string;
  readonly state: "active" | "paused" | "deleting";
  /** A number that increases with each change of the settings. */
  readonly revision: number;
  /** The member that manages the pool, or null if no live member has its engine. */
  readonly manager: string | null;
  readonly problem: {
    readonly kind: "shortage" | "refused" | "unreachable" | "machine";
    readonly message: string;
    readonly since: string;
    readonly failures: number;
    /** The time until which the pool requests no machine. */
    readonly retryAt: string;
  } | null;
  /** How the pool's machines differ from its settings, if that keeps a job waiting; otherwise null. */
  readonly mismatch: string | null;
  /** The settings of the pool, in the form that `PUT` accepts. Only administrators get the options of the driver, `url` and `ca`. A token that is limited to projects gets only its own in `projects`. */
  readonly settings: {
    readonly driver: {
      readonly kind: "local" | "kubernetes" | "slurm" | "nomad" | "ec2" | "fleeting" | "command";
      readonly engine?: string;
    };
    readonly machine: {
      /** The number of processors that each machine offers to jobs. */
      readonly cpu: number;
      /** The memory that each machine offers to jobs. */
      readonly memory: number | string;
      readonly gpu?: number | undefined;
      /** The disk space that each machine offers to jobs. Without it, no machine is started for a job that requests disk space. */
      readonly disk?: number | string | undefined;
      /** The amounts of custom resources that each machine offers to jobs. */
      readonly custom?: Readonly<Record<string, number>> | undefined;
      /** The labels of each machine. `os` and `arch` default to `linux` and `amd64`, or with the driver `local` to those of the member. */
      readonly labels?: Readonly<Record<string, string>> | undefined;
      /** The devices of each machine, in the format of the flag `--device`. */
      readonly devices?: readonly string[] | undefined;
      /** The isolation modes that work on the machines; the first is the default for jobs. Default: only `process` is assumed to work. */
      readonly isolation?: readonly ("process" | "sandbox" | "image")[] | undefined;
      /** Allows privileged services, which are root on the machine. The worker must run as root. */
      readonly privileged?: boolean | undefined;
    };
    /** The URLs at which workers reach the API. Default: the addresses of the members, if other machines can use them. */
    readonly url?: string | readonly string[];
    /** The CA certificates with which workers verify the members, in PEM format. */
    readonly ca?: string;
    /** The projects whose jobs the pool runs. Default: all. */
    readonly projects?: readonly string[];
    /** The number of machines that the pool keeps even without jobs. */
    readonly min?: number;
    /** The maximum number of machines. */
    readonly max: number;
    /** The maximum number of machines that may be starting at a time. Default: `max`, up to 50. */
    readonly maxStarting?: number;
    /** The number of idle machines to keep in addition to the busy ones. */
    readonly spare?: number;
    /** Periods of the day with other values of `spare`. The last period that matches applies. */
    readonly periods?: readonly ({
      /** The days of the week on which the period begins. Default: all. */
      readonly days?: readonly ("sun" | "mon" | "tue" | "wed" | "thu" | "fri" | "sat")[] | undefined;
      readonly from: string;
      /** The time of day at which the period ends. If it is not after `from`, the period ends on the next day. */
      readonly to: string;
      readonly timeZone?: string | undefined;
      readonly spare: number;
    })[];
    /** The headroom under load. While jobs fill more than two machines, the pool adds this factor times the square root of the number of machines that they fill. */
    readonly spareFactor?: number;
    /** How long a machine may be idle before it is removed. Default: 1m; with Slurm, 5m. */
    readonly idleTime?: string;
    /** How long a requested machine may take to join. Default: 10m; with Slurm, 1d. */
    readonly startTimeout?: string;
    /** The duration after which a machine ends. Default: no limit. */
    readonly lifetime?: string;
    /** The number of attempts after which a machine is replaced. Default: no limit. */
    readonly jobsPerMachine?: number;
    /** The cost of one machine for an hour, in any unit. Cheaper pools grow first. */
    readonly cost?: number;
  };
  /** The settings as they were sent, without defaults. Only administrators get them, and lists of pools omit them. */
  readonly written?: Readonly<Record<string, unknown>>;
  /** The version of these settings, for `ifIndex`. */
  readonly index?: number;
  /** The number of machines in each state. */
  readonly machines: Readonly<Record<"requested" | "starting" | "running" | "draining" | "stopping", number>>;
  /** The moving average of the time from a request until the machine runs, in milliseconds; null until one has started. */
  readonly startMs: number | null;
  /** The total hours of all machines that the pool has ever had, busy or not, counted from when the engine accepted them. */
  readonly machineHours: number;
  /** The hours that each project has used: the durations of its ended attempts, each multiplied by the largest share that the attempt requested of any resource of its machine. The project null stands for all further projects. Empty in lists of pools. */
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
  /** The last revision of the pool's settings that would give the same machine. */
  readonly revision: number;
  /** The id of the machine in the engine, or null if it is not known yet. */
  readonly id: string | null;
  /** The id of the machine's worker, even after the worker has ended; null if none has joined. */
  readonly worker: string | null;
  readonly requestedAt: string;
  /** When the machine entered its current state. */
  readonly changedAt: string;
  readonly joinedAt: string | null;
  /** When the machine's worker was lost, or null if it is not lost. */
  readonly lostAt: string | null;
  /** The number of attempts that have ended on the machine. */
  readonly attempts: number;
  /** What the engine reports about the machine, why it is being removed, or what it lacks; otherwise null. */
  readonly message: string | null;
}
interface MachineView {
  readonly name: string;
  readonly pool: string;
  readonly state: "requested" | "starting" | "running" | "draining" | "stopping";
  /** The last revision of the pool's settings that would give the same machine. */
  readonly revision: number;
  /** The id of the machine in the engine, or null if it is not known yet. */
  readonly id: string | null;
  /** The id of the machine's worker, even after the worker has ended; null if none has joined. */
  readonly worker: string | null;
  readonly requestedAt: string;
  /** When the machine entered its current state. */
  readonly changedAt: string;
  readonly joinedAt: string | null;
  /** When the machine's worker was lost, or null if it is not lost. */
  readonly lostAt: string | null;
  /** The number of attempts that have ended on the machine. */
  readonly attempts: number;
  /** What the engine reports about the machine, why it is being removed, or what it lacks; otherwise null. */
  readonly message: string | null;
  /** The number of jobs that the machine has now. */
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
  /** Limits for the jobs of the project in all queues together. A value of null means no limit. */
  readonly limits: {
    readonly running: number | null;
    readonly cpu: number | null;
    /** The maximum total memory, in bytes. */
    readonly memory: number | null;
    readonly queued: number | null;
    readonly storage: number | null;
    readonly logs: number | null;
    /** The maximum number of HTTP requests per second, at each node. */
    readonly requests: number | null;
  };
  /** When the images of the project expire. Absent if they do not. */
  readonly imageExpiry?: {
    /** The time in milliseconds after which images that were neither pushed nor pulled are deleted. */
    readonly ttlMs: number;
    /** The project that has this setting: this one, or one above it. */
    readonly project: string;
  };
  /** The number of jobs that are waiting or queued. */
  readonly queued: number;
  /** The number of attempts that are assigned or running. */
  readonly running: number;
  readonly used: ResourcesView;
  readonly stored: {
    /** The size of inputs, output files of retained jobs, caches and images, in bytes. */
    readonly files: number;
    /** The part of `files` that is the inputs of unfinished jobs and of schedules. */
    readonly inputs?: number;
    /** A size in bytes. */
    readonly logs: number;
  };
  /** The dominant share: the largest fraction that these jobs use of any resource of the cluster. */
  readonly share: number;
  /** The log index of the last change; null if the project has no settings. */
  readonly index: number | null;
}
interface QueueLimitsView {
  readonly running: number | null;
  readonly cpu: number | null;
  /** The maximum total memory, in bytes. */
  readonly memory: number | null;
}
interface QueueView {
  readonly name: string;
  readonly weight: number;
  readonly paused: boolean;
  readonly strategy: "spread" | "pack";
  /** Whether jobs of the queue may be stopped, and queued again, for jobs of higher priority. */
  readonly preemption: "off" | "requeue";
  readonly limits: QueueLimitsView;
  readonly projectLimits: QueueLimitsView;
  /** Whether the memory that a job requests is also its limit, or is only kept free for it. */
  readonly memory: "enforce" | "reserve";
  /** The isolation modes that jobs of the queue may use. With null, all are allowed, and the machine chooses the default. */
  readonly isolation: readonly ("process" | "sandbox" | "image")[] | null;
  /** The number of jobs that wait for a runner. */
  readonly queued: number;
  /** The number of attempts that are assigned or running. */
  readonly running: number;
  readonly used: ResourcesView;
  /** The dominant share: the largest fraction that these jobs use of any resource of the cluster. */
  readonly share: number;
  /** The projects with queued or running jobs. */
  readonly projects: readonly ({
    readonly project: string;
    readonly queued: number;
    readonly running: number;
    readonly used: ResourcesView;
    /** The dominant share: the largest fraction that these jobs use of any resource of the cluster. */
    readonly share: number;
  })[];
  /** The log index of the last change; null if the queue has the default settings. */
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
  /** The name of the runner, or null if it has none. For a member, this is its label `host`. */
  readonly name: string | null;
  /** The label `pool` of the runner, or null if it has none. */
  readonly pool: string | null;
  /** The condition of the runner; if several apply, the last in this list. Only `busy` and `idle` runners get jobs. */
  readonly condition: "busy" | "idle" | "draining" | "stopped" | "paused" | "lost";
  readonly jobs: number;
  readonly cpu: number;
  /** The number of processors that the jobs of the runner have requested. */
  readonly cpuUsed: number;
  /** The total memory of the runner, in bytes. */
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
  /** Present for a hosted runner, which is not a member of the cluster and polls any node for jobs with this token. If `resources` is `uncounted`, the runner manages its capacity itself, and `total` is zero. */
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
    /** The projects whose jobs the worker runs. Absent means all. */
    readonly projects?: readonly string[];
    /** The id of the pool's token with which the worker registered. Absent if its machine had its own token. */
    readonly token?: string;
    /** The machine of the worker, if it belongs to a managed pool. */
    readonly machine?: string;
    /** When the machine of the worker ends, if that is known. */
    readonly endsAt?: string;
    /** The number of jobs that a worker with `--max-jobs` may still run, including its current ones. */
    readonly jobsLeft?: number;
  };
  /** The ids of the jobs that are assigned to the runner or running on it. */
  readonly running: readonly string[];
  /** The load that the machine last reported; null if there is no recent report. */
  readonly load: {
    readonly load1: number;
    readonly memoryFree: number;
    readonly diskFree: number;
  } | null;
}
/** How many jobs with one spec can run at once on the machines of one operating system and architecture. */
interface PlatformView {
  readonly os: string;
  readonly arch: string;
  /** The number of ready runners that could run the job. */
  readonly runners: number;
  /** How many such jobs these runners and the machines in `pools` can run at once when they are idle. */
  readonly jobs: number;
  /** For a job with custom resources: the labels of each such device of these runners. */
  readonly devices?: readonly (Readonly<Record<string, string>>)[];
  /** For a job with custom resources: whether a job outside its group, with at least its priority, waits for them. */
  readonly contended?: boolean;
  /** The pools that can add machines for the job. Pools that are paused or backing off count only if nothing else can run it. */
  readonly pools?: readonly ({
    readonly name: string;
    /** How many machines the pool can add to the ready runners, including those that are starting. */
    readonly machines: number;
    readonly labels: Readonly<Record<string, string>>;
    readonly total: ResourcesView;
  })[];
}
/** A firing, or a number of times that were missed. */
interface FiringView {
  /** The scheduled time of the firing, or of the first of several missed firings. Null if the schedule was triggered manually. */
  readonly due: string | null;
  readonly at: string;
  readonly outcome: "fired" | "skipped" | "buffered" | "missed" | "refused";
  /** The id of the job, if the firing submitted one or will do so when the previous jobs have ended; otherwise null. */
  readonly job: string | null;
  /** The number of firings that this entry represents: more than one if several were missed. */
  readonly count: number;
  /** Why the job was refused, or null if it was not. */
  readonly error: {
    readonly code: string;
    readonly message: string;
  } | null;
}
interface ScheduleView {
  readonly name: string;
  /** The project of the schedule and its jobs. Other projects may have a schedule of the same name. */
  readonly project: string;
  readonly cron: string;
  readonly timeZone: string;
  readonly spec: JobSpec;
  readonly overlap: "skip" | "bufferOne" | "cancelOther" | "allowAll";
  /** A duration: how late a missed firing may still run. */
  readonly catchUp: string;
  readonly paused: boolean;
  /** The state of the schedule. `over` means that the cron expression has no further times, or is no longer valid. */
  readonly state: "active" | "paused" | "over";
  /** The next times at which the schedule fires. A list of schedules has only the first of them. */
  readonly next: readonly string[];
  /** The number of jobs of the schedule that are not final. */
  readonly unfinished: number;
  /** The firing that waits until the unfinished jobs have ended, or null if there is none. */
  readonly buffered: {
    /** The scheduled time of the firing, or of the first of several missed firings. Null if the schedule was triggered manually. */
    readonly due: string | null;
    readonly job: string;
  } | null;
  readonly fired: number;
  readonly skipped: number;
  readonly missed: number;
  /** Whether `missed` is exact. `atLeast` means that more firings were missed than were counted. */
  readonly missedCount: "exact" | "atLeast";
  readonly refused: number;
  /** The last firings, newest first. */
  readonly firings: readonly FiringView[];
  readonly lastError: {
    readonly at: string;
    readonly code: string;
    readonly message: string;
  } | null;
  /** The principal that submits the jobs of the schedule. */
  readonly owner: string;
  readonly createdAt: string;
  readonly changedAt: string;
  /** A number that increases with each edit and firing. From cluster level 5, it stays valid as `ifIndex` until the next edit. */
  readonly index: number;
}
/** Everything about a secret except its value. */
interface SecretView {
  readonly name: string;
  readonly project: string;
  /** The state of the value. `lost` means that the cluster was restored from a backup, and the value must be set again. */
  readonly state: "set" | "lost";
  readonly createdAt: string;
  readonly changedAt: string;
}
interface LimitUseView {
  /** The name of the limit, as errors report it. Later versions may add names. */
  readonly name: string;
  /** What the limit counts. */
  readonly what: string;
  /** The project that the limit applies to; null for a limit of the cluster or of a member. */
  readonly project: string | null;
  /** The member that the limit applies to; null for a limit of the cluster or of a project. */
  readonly member: string | null;
  readonly unit: "count" | "bytes";
  readonly used: number;
  readonly max: number;
  readonly percent: number;
  /** A warning about the limit, or null if there is enough room. */
  readonly warning: string | null;
  /** The ways to make room, if there is a warning. */
  readonly remedies: readonly ({
    readonly how: string;
    readonly command: string;
  })[];
}
interface LimitUsesView {
  /** The limits: those with a warning first, then the fullest; at most 1000. Limits of the cluster and its members need the scope `cluster:read`. */
  readonly limits: readonly LimitUseView[];
}
interface StorageMemberView {
  readonly id: string;
  /** Whether the member has counted its blobs. `counting`: its store is large, or it has just started. `tooOld`: its version cannot count. */
  readonly state: "counted" | "counting" | "noAnswer" | "tooOld";
  readonly usage: {
    readonly capacityBytes: number;
    /** A size in bytes, including all copies. */
    readonly bytes: number;
    /** The part of `bytes` that is never evicted: the kinds `work` and `lasting`. */
    readonly keptBytes: number;
    readonly countedAt: string;
  } | null;
  /** The state of the member's uploads to the bucket. Absent without a bucket, and if the member did not answer. */
  readonly bucket?: {
    /** Everything that the member had at this time is in the bucket. Null if that time is not known yet. */
    readonly uploadedUntil: string | null;
    readonly failure: {
      readonly since: string;
      readonly message: string;
    } | null;
  };
}
interface StorageProjectView {
  /** The project, excluding its subprojects. Null stands for uploads that name no project. */
  readonly project: string | null;
  /** A size in bytes, including all copies. */
  readonly bytes: number;
  /** The part of `bytes` that is never evicted: the kinds `work` and `lasting`. */
  readonly keptBytes: number;
  /** The parts of `bytes` that are not 0: `work`, `lasting`, `outputs`, `logs`, `buildCache`, `caches`, `sources`, `testResults`, `replacedImages` and `expired`. Content that several kinds share is divided by an estimate. */
  readonly kinds: Readonly<Record<string, number>>;
}
interface BucketStorageView {
  /** The usage of the bucket, with the same fields as for the members, but counting one copy. Null until the count has ended. */
  readonly usage: {
    readonly bytes: number;
    /** The part of `bytes` that is never evicted: the kinds `work` and `lasting`. */
    readonly keptBytes: number;
    readonly projects: readonly StorageProjectView[];
  } | null;
  /** The settings and blob counts of the bucket. Null without the scope `cluster:read`, or if one project was requested. */
  readonly details: {
    readonly address: string;
    /** The maximum size of the content in the bucket, in bytes. */
    readonly spaceBytes: number;
    /** Whether credentials are stored for the bucket. If not, each member uses those of its machine. */
    readonly hasCredentials: boolean;
    /** The state of the bucket. `readOnly` means that the cluster was recovered, and the bucket must be set again. */
    readonly state: "active" | "readOnly";
    /** Whether the scheduled or the latest backups use the same bucket and prefix. */
    readonly isBackupTarget: boolean;
    readonly blobs: number;
    readonly damagedBlobs: number;
  } | null;
}
interface StorageView {
  /** The size in bytes of all requested projects that the caller may see, including all copies. */
  readonly bytes: number;
  /** The part of `bytes` that is never evicted: the kinds `work` and `lasting`. */
  readonly keptBytes: number;
  /** The usage of each project, the largest first; at most 1000. */
  readonly projects: readonly StorageProjectView[];
  /** The number of members whose blobs are missing from these sizes. */
  readonly uncountedMembers: number;
  /** The usage of each member. Empty without the scope `cluster:read`, or if one project was requested. */
  readonly members: readonly StorageMemberView[];
  /** The usage of the bucket, if the cluster has one. The other sizes then describe the members' cache of the bucket. */
  readonly bucket?: BucketStorageView;
  /** The limits: those with a warning first, then the fullest; at most 1000. Limits of the cluster and its members need the scope `cluster:read`. */
  readonly limits: readonly LimitUseView[];
}
interface TokenView {
  readonly id: string;
  readonly name: string;
  readonly scopes: readonly ("jobs:read" | "jobs:write" | "blobs:read" | "blobs:write" | "runners:read" | "runners:write" | "cluster:read" | "cluster:write" | "tokens:write" | "secrets:read" | "secrets:write" | "metrics:read" | "admin")[];
  /** The permissions of the token in specific projects. Absent if it has none. */
  readonly grants?: readonly ({
    /** Names of projects; `team-a/*` stands for all that begin with `team-a/`. */
    readonly projects: readonly string[];
    readonly scopes: readonly ("jobs:read" | "jobs:write" | "blobs:read" | "blobs:write" | "secrets:read" | "secrets:write")[];
    /** Allows the token's jobs to have privileged services, which are root on their machines. Only `admin` can grant this. */
    readonly privileged?: true | undefined;
    /** The queues that the token's jobs may use. Default: all. */
    readonly queues?: readonly string[] | undefined;
    /** The highest priority of the token's jobs. Default: any, but a priority above 50 counts only within the project. */
    readonly priority?: number | undefined;
    /** The isolation modes that the token's jobs may use. Default: `sandbox` and `image`. A `process` can reach other jobs and the data of the node. */
    readonly isolation?: readonly ("process" | "sandbox" | "image")[] | undefined;
    /** The images that the token's jobs may use, such as `team-a/*` or `docker.io/library/debian`. Default: all. */
    readonly images?: readonly string[] | undefined;
    /** The secrets of the projects that the token's jobs may use, such as `CI_*`. Default: all. */
    readonly secrets?: readonly string[] | undefined;
    /** The token's jobs run only on runners whose label `pool` has one of these values. Default: all runners. */
    readonly pools?: readonly string[] | undefined;
    /** If set, the token's jobs cannot have `"access": "project"`. By default they can. */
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
    /** The value of the workers' label `pool`. */
    readonly pool: string;
    /** The projects whose jobs the workers run; `team-a/*` stands for all that begin with `team-a/`. Default: all. */
    readonly projects?: readonly string[];
    /** How many workers may ever register with the token. Default: any number. */
    readonly uses?: number;
    /** The number of workers that have ever registered with the token. */
    readonly used: number;
    /** The number of those workers that the cluster still knows. */
    readonly present: number;
  };
}
interface CallerView {
  /** The id of the caller's token; null if the caller is a job, or if the cluster needs no token. */
  readonly id: string | null;
  readonly name: string;
  /** The permissions of the caller in the whole cluster. */
  readonly scopes: readonly ("jobs:read" | "jobs:write" | "blobs:read" | "blobs:write" | "runners:read" | "runners:write" | "cluster:read" | "cluster:write" | "tokens:write" | "secrets:read" | "secrets:write" | "metrics:read" | "admin")[];
  /** The permissions of the caller in specific projects. */
  readonly grants: readonly ({
    /** Names of projects; `team-a/*` stands for all that begin with `team-a/`. */
    readonly projects: readonly string[];
    readonly scopes: readonly ("jobs:read" | "jobs:write" | "blobs:read" | "blobs:write" | "secrets:read" | "secrets:write")[];
    /** Allows the token's jobs to have privileged services, which are root on their machines. Only `admin` can grant this. */
    readonly privileged?: true | undefined;
    /** The queues that the token's jobs may use. Default: all. */
    readonly queues?: readonly string[] | undefined;
    /** The highest priority of the token's jobs. Default: any, but a priority above 50 counts only within the project. */
    readonly priority?: number | undefined;
    /** The isolation modes that the token's jobs may use. Default: `sandbox` and `image`. A `process` can reach other jobs and the data of the node. */
    readonly isolation?: readonly ("process" | "sandbox" | "image")[] | undefined;
    /** The images that the token's jobs may use, such as `team-a/*` or `docker.io/library/debian`. Default: all. */
    readonly images?: readonly string[] | undefined;
    /** The secrets of the projects that the token's jobs may use, such as `CI_*`. Default: all. */
    readonly secrets?: readonly string[] | undefined;
    /** The token's jobs run only on runners whose label `pool` has one of these values. Default: all runners. */
    readonly pools?: readonly string[] | undefined;
    /** If set, the token's jobs cannot have `"access": "project"`. By default they can. */
    readonly access?: "own" | undefined;
  })[];
  /** The project of the caller's requests that specify none. */
  readonly defaultProject: string;
  readonly expiresAt: string | null;
}
interface CreatedToken {
  readonly id: string;
  readonly name: string;
  readonly scopes: readonly ("jobs:read" | "jobs:write" | "blobs:read" | "blobs:write" | "runners:read" | "runners:write" | "cluster:read" | "cluster:write" | "tokens:write" | "secrets:read" | "secrets:write" | "metrics:read" | "admin")[];
  /** The permissions of the token in specific projects. Absent if it has none. */
  readonly grants?: readonly ({
    /** Names of projects; `team-a/*` stands for all that begin with `team-a/`. */
    readonly projects: readonly string[];
    readonly scopes: readonly ("jobs:read" | "jobs:write" | "blobs:read" | "blobs:write" | "secrets:read" | "secrets:write")[];
    /** Allows the token's jobs to have privileged services, which are root on their machines. Only `admin` can grant this. */
    readonly privileged?: true | undefined;
    /** The queues that the token's jobs may use. Default: all. */
    readonly queues?: readonly string[] | undefined;
    /** The highest priority of the token's jobs. Default: any, but a priority above 50 counts only within the project. */
    readonly priority?: number | undefined;
    /** The isolation modes that the token's jobs may use. Default: `sandbox` and `image`. A `process` can reach other jobs and the data of the node. */
    readonly isolation?: readonly ("process" | "sandbox" | "image")[] | undefined;
    /** The images that the token's jobs may use, such as `team-a/*` or `docker.io/library/debian`. Default: all. */
    readonly images?: readonly string[] | undefined;
    /** The secrets of the projects that the token's jobs may use, such as `CI_*`. Default: all. */
    readonly secrets?: readonly string[] | undefined;
    /** The token's jobs run only on runners whose label `pool` has one of these values. Default: all runners. */
    readonly pools?: readonly string[] | undefined;
    /** If set, the token's jobs cannot have `"access": "project"`. By default they can. */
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
    /** The value of the workers' label `pool`. */
    readonly pool: string;
    /** The projects whose jobs the workers run; `team-a/*` stands for all that begin with `team-a/`. Default: all. */
    readonly projects?: readonly string[];
    /** How many workers may ever register with the token. Default: any number. */
    readonly uses?: number;
    /** The number of workers that have ever registered with the token. */
    readonly used: number;
    /** The number of those workers that the cluster still knows. */
    readonly present: number;
  };
  /** The value of the token. It is returned only once. */
  readonly token: string;
}
interface TokenUsesView {
  /** The schedules whose jobs would be refused. */
  readonly schedules: readonly ({
    readonly project: string;
    readonly name: string;
  })[];
  /** The GitLab connections that would request no further jobs. */
  readonly gitlabConnections: readonly string[];
  /** The pipelines that would start no further jobs until they are resumed. */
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
/** A join token, and the command with which another machine uses it to become a member. */
interface InvitationView {
  /** The value of the token. It is returned only once. */
  readonly token: string;
  readonly uses: number;
  readonly expiresAt: string;
  /** The command to run on the new machine. */
  readonly command: string;
}
interface CoreEndpoints {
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
  /** Cancel all unfinished jobs that have the given labels */
  readonly "POST /v1/jobs/cancel": {
    readonly body: {
      /** The labels that a job must all have to be cancelled. At least one is required. */
      readonly labels: Readonly<Record<string, string>>;
      /** Only jobs of this project. Default: every project in which the token may cancel jobs. */
      readonly project?: string | undefined;
      /** `queued`: cancel the job only if it is still waiting or queued. */
      readonly mode?: "any" | "queued" | undefined;
    };
    readonly answer: {
      /** The number of cancelled jobs, including those that were already stopping. */
      readonly cancelled: number;
    };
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
      /** The consistency of the read. `stale` answers immediately from the replica of this node, which may be out of date. */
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
      /** The consistency of the read. `stale` answers immediately from the replica of this node, which may be out of date. */
      readonly consistency?: "linearizable" | "stale" | undefined;
    };
    readonly answer: JobView;
  };
  /** List the times and dependencies of jobs without their specs, newest first */
  readonly "GET /v1/job-times": {
    readonly query?: {
      /** Only jobs in one of these states. May be repeated. */
      readonly state?: string | readonly string[] | undefined;
      readonly queue?: string | undefined;
      readonly project?: string | undefined;
      readonly name?: string | undefined;
      /** A label to filter by, as NAME=VALUE. May be repeated, and all must match. */
      readonly label?: string | readonly string[] | undefined;
      readonly group?: string | undefined;
      readonly parent?: string | undefined;
      readonly awaitedBy?: string | undefined;
      readonly schedule?: string | undefined;
      /** Only jobs whose last attempt has the runner with this id or short id. */
      readonly runner?: string | undefined;
      /** Only jobs with this short id, or whose id ends with this longer text. */
      readonly shortId?: string | undefined;
      /** Only jobs with all of these words in their name, command or id, ignoring case. This filter has no index. */
      readonly search?: string | undefined;
      /** Only jobs that were submitted at or after this time. This filter has no index. */
      readonly since?: string | undefined;
      /** Only jobs that were submitted before this time. This filter has no index. */
      readonly until?: string | undefined;
      /** The size of the page, at most 1000. */
      readonly limit?: number | string | undefined;
      /** The `nextCursor` of the previous page. */
      readonly cursor?: string | undefined;
      /** The consistency of the read. `stale` answers immediately from the replica of this node, which may be out of date. */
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
      /** Only jobs in one of these states. May be repeated. */
      readonly state?: string | readonly string[] | undefined;
      readonly queue?: string | undefined;
      readonly project?: string | undefined;
      readonly name?: string | undefined;
      /** A label to filter by, as NAME=VALUE. May be repeated, and all must match. */
      readonly label?: string | readonly string[] | undefined;
      readonly group?: string | undefined;
      readonly parent?: string | undefined;
      readonly awaitedBy?: string | undefined;
      readonly schedule?: string | undefined;
      /** Only jobs whose last attempt has the runner with this id or short id. */
      readonly runner?: string | undefined;
      /** Only jobs with this short id, or whose id ends with this longer text. */
      readonly shortId?: string | undefined;
      /** Only jobs with all of these words in their name, command or id, ignoring case. This filter has no index. */
      readonly search?: string | undefined;
      /** Only jobs that were submitted at or after this time. This filter has no index. */
      readonly since?: string | undefined;
      /** Only jobs that were submitted before this time. This filter has no index. */
      readonly until?: string | undefined;
      /** The size of the page, at most 1000. */
      readonly limit?: number | string | undefined;
      /** The `nextCursor` of the previous page. */
      readonly cursor?: string | undefined;
      /** The consistency of the read. `stale` answers immediately from the replica of this node, which may be out of date. */
      readonly consistency?: "linearizable" | "stale" | undefined;
    };
    readonly answer: {
      readonly items: readonly JobView[];
      readonly nextCursor: string | null;
    };
  };
  /** Count how many jobs with this spec the runners and pools can run at once; nothing is submitted */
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
      /** The project. Default: the project of the calling job, or the only project of the token, or else `default`. */
      readonly project?: string | undefined;
      readonly labels?: Readonly<Record<string, string>> | undefined;
      /** The maximum number of jobs of the group that are queued or running at a time. Default: no limit. */
      readonly maxRunning?: number | undefined;
      /** Whether the first job that fails, times out, is lost or expires cancels the others. */
      readonly failFast?: boolean | undefined;
      /** The group is cancelled if it is not renewed for this long, such as "30s". Default: no lease. */
      readonly lease?: string | undefined;
    };
    readonly answer: GroupView;
  };
  /** Get a group, with the number of its jobs in each state */
  readonly "GET /v1/groups/:id": {
    readonly params: {
      readonly id: string;
    };
    readonly query?: {
      /** The consistency of the read. `stale` answers immediately from the replica of this node, which may be out of date. */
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
      /** Only items that have this name or short id, or whose id begins with this text. */
      readonly search?: string | undefined;
      /** The consistency of the read. `stale` answers immediately from the replica of this node, which may be out of date. */
      readonly consistency?: "linearizable" | "stale" | undefined;
    };
    readonly answer: {
      readonly items: readonly GroupView[];
      readonly nextCursor: string | null;
    };
  };
  /** Renew the lease of a group; it is safe to repeat, at any node */
  readonly "POST /v1/groups/:id/renew": {
    readonly params: {
      readonly id: string;
    };
    readonly answer: GroupView;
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
  /** Get a queue; one that was never configured has the default settings */
  readonly "GET /v1/queues/:name": {
    readonly params: {
      readonly name: string;
    };
    readonly query?: {
      /** The consistency of the read. `stale` answers immediately from the replica of this node, which may be out of date. */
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
      /** The consistency of the read. `stale` answers immediately from the replica of this node, which may be out of date. */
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
      /** Refuse the change with `conflict` unless the object still has this `index`. With 0, the object must have no settings yet. */
      readonly ifIndex?: number | string | undefined;
    };
    readonly body?: {
      /** The relative share of the queue: at equal priority, a queue with twice the weight gets twice the resources. */
      readonly weight?: number | undefined;
      /** Whether the queue is paused: its queued jobs are not started, and its running jobs continue. */
      readonly paused?: boolean | undefined;
      readonly strategy?: "spread" | "pack" | undefined;
      /** With `requeue`, jobs of the queue may be stopped, and queued again, to make room for jobs of higher priority. */
      readonly preemption?: "off" | "requeue" | undefined;
      /** Limits for all running jobs of the queue together. A value of null means no limit. */
      readonly limits?: {
        readonly running?: number | null | undefined;
        readonly cpu?: number | null | undefined;
        readonly memory?: number | string | null | undefined;
      } | undefined;
      /** Limits like `limits`, which apply to each project in the queue separately. */
      readonly projectLimits?: {
        readonly running?: number | null | undefined;
        readonly cpu?: number | null | undefined;
        readonly memory?: number | string | null | undefined;
      } | undefined;
      /** With `enforce`, the memory that a job requests is also its limit. With `reserve`, that memory is only kept free for the job. */
      readonly memory?: "enforce" | "reserve" | undefined;
      /** The isolation modes that jobs of the queue may use. Whichever of `process` and `sandbox` is listed first is the default. With null, all are allowed, and the machine chooses the default. */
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
      /** The consistency of the read. `stale` answers immediately from the replica of this node, which may be out of date. */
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
      /** The consistency of the read. `stale` answers immediately from the replica of this node, which may be out of date. */
      readonly consistency?: "linearizable" | "stale" | undefined;
    };
    readonly answer: {
      readonly items: readonly ProjectView[];
      readonly nextCursor: string | null;
    };
  };
  /** Change the settings of a project; omitted fields are unchanged */
  readonly "PUT /v1/projects/:name": {
    readonly params: {
      readonly name: string;
    };
    readonly query?: {
      /** Refuse the change with `conflict` unless the object still has this `index`. With 0, the object must have no settings yet. */
      readonly ifIndex?: number | string | undefined;
    };
    readonly body?: {
      /** The relative share of the project: at equal priority, a project with twice the weight gets twice the resources. */
      readonly weight?: number | undefined;
      /** Limits for the jobs of the project and its subprojects, in all queues together. A value of null means no limit. */
      readonly limits?: {
        readonly running?: number | null | undefined;
        readonly cpu?: number | null | undefined;
        readonly memory?: number | string | null | undefined;
        readonly queued?: number | null | undefined;
        readonly storage?: number | string | null | undefined;
        readonly logs?: number | string | null | undefined;
        /** The maximum number of HTTP requests per second, at each node. */
        readonly requests?: number | null | undefined;
      } | undefined;
      /** The duration after which images of the project, even tagged ones, are deleted if they were neither pushed nor pulled. With null, the setting of the parent project applies, or else images do not expire. Needs cluster level 5. */
      readonly imageTtl?: string | null | undefined;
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
      /** The consistency of the read. `stale` answers immediately from the replica of this node, which may be out of date. */
      readonly consistency?: "linearizable" | "stale" | undefined;
    };
    readonly answer: ClusterView;
  };
  /** Get the number of jobs by state, and totals since the cluster was created */
  readonly "GET /v1/stats": {
    readonly query?: {
      /** The consistency of the read. `stale` answers immediately from the replica of this node, which may be out of date. */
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
  /** Delete the schedule for backups and stop a running backup; existing backups are kept */
  readonly "DELETE /v1/cluster/backup-schedule": {
    readonly answer: undefined;
  };
  /** Download many blobs for a complete backup */
  readonly "POST /v1/cluster/backup/blobs": {
    readonly body: {
      readonly blobs: readonly ({
        /** The name of the blob, such as `sha256:…`. */
        readonly name: string;
        /** The size of the blob in bytes, if known. It saves the node a lookup. */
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
      /** The consistency of the read. `stale` answers immediately from the replica of this node, which may be out of date. */
      readonly consistency?: "linearizable" | "stale" | undefined;
    };
    readonly answer: BackupScheduleView;
  };
  /** Report how a backup has ended, for the status of the cluster and its metrics */
  readonly "POST /v1/cluster/backup-results": {
    readonly body: {
      /** What the backup contains. `state` is a single file without content. */
      readonly scope: "full" | "state";
      readonly target: string;
      /** The id of the backup, if it is a full backup that was completed. */
      readonly id?: string | undefined;
      readonly error?: string | undefined;
    };
    readonly answer: BackupsView;
  };
  /** Make a full backup now and at the times of a cron expression; replaces all earlier settings */
  readonly "PUT /v1/cluster/backup-schedule": {
    readonly body: {
      /** A cron expression, in the same format as for schedules of jobs. */
      readonly cron: string;
      readonly timeZone?: string | undefined;
      /** Where backups are written: `s3://BUCKET/PREFIX`, or the absolute path of a folder that all voters share. */
      readonly target: string;
      /** How many backups of this cluster are kept. Default: all. */
      readonly keep?: number | undefined;
      /** The passphrase that protects the secrets in the backups. Without it, the backups contain no secrets. */
      readonly passphrase?: string | undefined;
      /** The credentials for an S3 target. Default: the credentials, region and endpoint that the leader finds on its machine. */
      readonly credentials?: {
        readonly accessKeyId: string;
        readonly secretAccessKey: string;
        readonly region?: string | undefined;
        /** The URL of an S3-compatible service other than AWS. */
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
      /** The plain text to find. Case and colours are ignored. */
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
      /** The kinds of events to send. Default: all that the token may read, except `pipeline`, `testRun`, `pool` and `machine`. */
      readonly kind?: string | readonly string[] | undefined;
      /** Only jobs that changed to one of these states. */
      readonly state?: string | readonly string[] | undefined;
      readonly job?: string | undefined;
      readonly project?: string | undefined;
      readonly queue?: string | undefined;
      /** Only events of this group or pipeline, and of its jobs. */
      readonly group?: string | undefined;
      readonly parent?: string | undefined;
      readonly testRun?: string | undefined;
      /** A label to filter by, as NAME=VALUE. May be repeated, and all must match. */
      readonly label?: string | readonly string[] | undefined;
      /** Resume after this event, like `Last-Event-ID`, for clients that cannot set headers. Also accepts an index from `Quorate-Index`. */
      readonly after?: string | undefined;
    };
    readonly answer: AsyncGenerator<Uint8Array, void>;
  };
  /** Follow the audit log */
  readonly "GET /v1/audit/stream": {
    readonly query?: {
      /** Only entries of this caller: a name such as `token:ci` or `ci`, or the id of a token. */
      readonly principal?: string | undefined;
      /** Only entries of the endpoint with this name, such as `createToken`. */
      readonly action?: string | undefined;
      /** Only entries about this kind of object: audience, audit, blob, cluster, event, gitlabConnection, group, identityProvider, invocation, job, joinToken, member, name, pipeline, pipelineSettings, pool, project, queue, runner, schedule, secret, service, storage, testRun, token, tree. */
      readonly kind?: string | undefined;
      /** Only entries about the object with this id or name. */
      readonly object?: string | undefined;
      readonly project?: string | undefined;
      readonly outcome?: "allowed" | "refused" | undefined;
    };
    readonly answer: AsyncGenerator<Uint8Array, void>;
  };
  /** List entries of the audit log, newest first */
  readonly "GET /v1/audit": {
    readonly query?: {
      /** Only entries of this caller: a name such as `token:ci` or `ci`, or the id of a token. */
      readonly principal?: string | undefined;
      /** Only entries of the endpoint with this name, such as `createToken`. */
      readonly action?: string | undefined;
      /** Only entries about this kind of object: audience, audit, blob, cluster, event, gitlabConnection, group, identityProvider, invocation, job, joinToken, member, name, pipeline, pipelineSettings, pool, project, queue, runner, schedule, secret, service, storage, testRun, token, tree. */
      readonly kind?: string | undefined;
      /** Only entries about the object with this id or name. */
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
      /** The consistency of the read. `stale` answers immediately from the replica of this node, which may be out of date. */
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
        /** How the job is isolated. A `process` sees the machine as any process does. A `sandbox` sees a read-only system, its own files and its own processes. By default, the queue or the machine decides. */
        readonly isolation?: "process" | "sandbox" | undefined;
        /** The container image to run the job in. `command` is passed to its entrypoint. */
        readonly image?: string | {
          /** The name of the image, such as `debian:12` or `registry.example.com/team/app@sha256:…`. */
          readonly name: string;
          /** Replaces the image's entrypoint. If the list is empty, `command` is run directly. */
          readonly entrypoint?: readonly string[] | undefined;
          /** The user that the container runs as: a name, a number, or `USER:GROUP`. */
          readonly user?: string | undefined;
          /** The name of a secret of the job's project that contains `USER:PASSWORD` for the registry. */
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
          /** The name of a secret of the job's project that contains `USER:PASSWORD` for the registry. */
          readonly credentials?: string | undefined;
          /** If the service ends before it listens on its port, the job runs with a warning instead of failing. */
          readonly optional?: true | undefined;
          /** Makes the service root on its machine, as `docker:dind` needs. The token and the machine must allow it. */
          readonly privileged?: true | undefined;
        })[] | undefined;
        /** Commands that run outside the job's `image`, with the basic programs and the git of the machine. They have the user, work folder, network, variables and standard input of the job. Where they cannot run, as on a hosted gitlab-runner, only `command` runs. */
        readonly helper?: {
          /** A command that runs before the services and `command`, which start only if it succeeds. It can give them variables in the files of the folder `$QUORATE_VARIABLES`. */
          readonly before?: readonly string[] | undefined;
          /** A command that runs after `command`, whose exit code is in `$QUORATE_EXIT_CODE`. If it fails, the job fails. */
          readonly after?: readonly string[] | undefined;
        } | undefined;
        /** In a sandbox or an image, makes the folder `builds` of the work folder also available at `/builds`, for the job and its services. */
        readonly buildsFolder?: true | undefined;
        /** Network access of a job in a sandbox or an image: `outgoing` (default), or `none`, which allows only the API of the cluster. */
        readonly network?: "outgoing" | "none" | undefined;
        /** A display name; need not be unique. */
        readonly name?: string | undefined;
        /** The project of the job. Default: the project of a team's token, or else `default`. */
        readonly project?: string | undefined;
        /** The queue that the job waits in. Default: `default`. */
        readonly queue?: string | undefined;
        /** Labels by which lists of jobs and events can be filtered. */
        readonly labels?: Readonly<Record<string, string>> | undefined;
        /** Environment variables, in addition to `PATH`, `HOME` and the others that every job gets. */
        readonly env?: Readonly<Record<string, string>> | undefined;
        /** With `none`, the job gets no variables except `env` and its secrets, and `PATH` if these do not set it. */
        readonly baseEnv?: "usual" | "none" | undefined;
        /** Appends the `quorate` command of the node to the PATH of the job, also in a sandbox or an image. */
        readonly commandLine?: boolean | undefined;
        /** What the token in the job's environment may do. `own`, the default: submit and follow children. `project`: also upload files, use names, images and secrets, and start pipelines and test runs in the job's project, as far as its submitter may. */
        readonly access?: "own" | "project" | undefined;
        /** Names of secrets of the job's project. They are set in its environment and masked in its log. */
        readonly secrets?: readonly string[] | undefined;
        /** The directory that the job starts in, relative to its work folder. */
        readonly workdir?: string | undefined;
        /** The contents of the job's standard input. Default: empty. */
        readonly stdin?: string | undefined;
        /** The files in the job's work folder when it starts. */
        readonly inputs?: JobInputs | undefined;
        /** Paths and patterns of the files to keep from the work folder, for example `reports/*.xml`. */
        readonly outputs?: readonly string[] | undefined;
        /** Folders that are restored from earlier jobs of the same project, and stored for later ones. */
        readonly caches?: readonly ({
          /** The key of the cache: any text of one line. Jobs of one project with the same key share the cache. */
          readonly key: string;
          /** The folder to cache, relative to the work folder. */
          readonly path: string;
          /** Key prefixes to try if no cache has the key. The newest match is used. */
          readonly fallback?: readonly string[] | undefined;
          /** How the job uses the cache. `read`: the folder is only restored. `write`: it is only stored. `resident`: a machine passes all changes on to its next job, even those of a failed job, and stores the folder only when it has grown. Default: `both`. */
          readonly mode?: "both" | "read" | "write" | "resident" | undefined;
          /** After which attempts the folder is stored. `finished`: after successful and failed ones, but not after cancelled, timed-out or lost ones. Default: `succeeded`. */
          readonly on?: "succeeded" | "failed" | "finished" | undefined;
          /** Restore the modification times and permission bits that the files had when they were stored. Otherwise files are older than all inputs. Not for resident caches. */
          readonly keepTimes?: boolean | undefined;
          /** How long the cache is kept after its last use. Default: 30d. */
          readonly ttl?: string | undefined;
        })[] | undefined;
        /** The resources that the job needs. Default: one processor. */
        readonly resources?: JobResources | undefined;
        /** Limits for all processes of the job together. Without `memory`, the queue decides whether the memory in `resources` is a limit. */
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
        /** The ids of runners to avoid, as in `attempts`. The job does not run on them, unless no other runner could run it when it is submitted. */
        readonly avoidRunners?: readonly string[] | undefined;
        /** The priority of the job, from 0 to 100; higher priorities run first. */
        readonly priority?: number | undefined;
        /** A duration: how long one attempt may run. */
        readonly timeout?: string | undefined;
        /** A duration of at least `1s`: how long an attempt may run without writing to stdout or stderr. */
        readonly idleTimeout?: string | undefined;
        /** A duration of at most `1h`: the time between TERM and KILL when the job is cancelled. Default: `5s`. */
        readonly cancelGracePeriod?: string | undefined;
        /** A duration: how long the job may wait in the queue before it is `expired`. */
        readonly queueTimeout?: string | undefined;
        /** The id of an open group to add the job to. */
        readonly group?: string | undefined;
        /** Of all jobs of a project with the same resource group, only one is queued or running at a time. */
        readonly resourceGroup?: string | undefined;
        /** When the job is retried. With `never`, it has at most one attempt, even if its machine is lost. */
        readonly retry?: "never" | JobRetry | undefined;
        /** What to do when no runner of the cluster could ever run the job, even an idle one: let it `wait`, the default, or `refuse` it. */
        readonly infeasible?: "wait" | "refuse" | undefined;
        /** A duration from `1s` to `365d`: how long the job is kept once it is final. Default: `7d`. */
        readonly retention?: string | undefined;
        /** A duration, after which the job's outputs are the first to be deleted when space runs out. Default and maximum: `retention`. */
        readonly outputsRetention?: string | undefined;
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
      /** The project of the object. Needed only if its name exists in several of the projects in which the caller has the scope. */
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
      /** The consistency of the read. `stale` answers immediately from the replica of this node, which may be out of date. */
      readonly consistency?: "linearizable" | "stale" | undefined;
      /** The project of the object. Needed only if its name exists in several of the projects in which the caller has the scope. */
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
      /** The consistency of the read. `stale` answers immediately from the replica of this node, which may be out of date. */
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
      /** The project of the object. Needed only if its name exists in several of the projects in which the caller has the scope. */
      readonly project?: string | undefined;
      /** Refuse the change with `conflict` unless the object still has this `index`. With 0, the object must have no settings yet. */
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
        /** How the job is isolated. A `process` sees the machine as any process does. A `sandbox` sees a read-only system, its own files and its own processes. By default, the queue or the machine decides. */
        readonly isolation?: "process" | "sandbox" | undefined;
        /** The container image to run the job in. `command` is passed to its entrypoint. */
        readonly image?: string | {
          /** The name of the image, such as `debian:12` or `registry.example.com/team/app@sha256:…`. */
          readonly name: string;
          /** Replaces the image's entrypoint. If the list is empty, `command` is run directly. */
          readonly entrypoint?: readonly string[] | undefined;
          /** The user that the container runs as: a name, a number, or `USER:GROUP`. */
          readonly user?: string | undefined;
          /** The name of a secret of the job's project that contains `USER:PASSWORD` for the registry. */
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
          /** The name of a secret of the job's project that contains `USER:PASSWORD` for the registry. */
          readonly credentials?: string | undefined;
          /** If the service ends before it listens on its port, the job runs with a warning instead of failing. */
          readonly optional?: true | undefined;
          /** Makes the service root on its machine, as `docker:dind` needs. The token and the machine must allow it. */
          readonly privileged?: true | undefined;
        })[] | undefined;
        /** Commands that run outside the job's `image`, with the basic programs and the git of the machine. They have the user, work folder, network, variables and standard input of the job. Where they cannot run, as on a hosted gitlab-runner, only `command` runs. */
        readonly helper?: {
          /** A command that runs before the services and `command`, which start only if it succeeds. It can give them variables in the files of the folder `$QUORATE_VARIABLES`. */
          readonly before?: readonly string[] | undefined;
          /** A command that runs after `command`, whose exit code is in `$QUORATE_EXIT_CODE`. If it fails, the job fails. */
          readonly after?: readonly string[] | undefined;
        } | undefined;
        /** In a sandbox or an image, makes the folder `builds` of the work folder also available at `/builds`, for the job and its services. */
        readonly buildsFolder?: true | undefined;
        /** Network access of a job in a sandbox or an image: `outgoing` (default), or `none`, which allows only the API of the cluster. */
        readonly network?: "outgoing" | "none" | undefined;
        /** A display name; need not be unique. */
        readonly name?: string | undefined;
        /** The project of the job. Default: the project of a team's token, or else `default`. */
        readonly project?: string | undefined;
        /** The queue that the job waits in. Default: `default`. */
        readonly queue?: string | undefined;
        /** Labels by which lists of jobs and events can be filtered. */
        readonly labels?: Readonly<Record<string, string>> | undefined;
        /** Environment variables, in addition to `PATH`, `HOME` and the others that every job gets. */
        readonly env?: Readonly<Record<string, string>> | undefined;
        /** With `none`, the job gets no variables except `env` and its secrets, and `PATH` if these do not set it. */
        readonly baseEnv?: "usual" | "none" | undefined;
        /** Appends the `quorate` command of the node to the PATH of the job, also in a sandbox or an image. */
        readonly commandLine?: boolean | undefined;
        /** What the token in the job's environment may do. `own`, the default: submit and follow children. `project`: also upload files, use names, images and secrets, and start pipelines and test runs in the job's project, as far as its submitter may. */
        readonly access?: "own" | "project" | undefined;
        /** Names of secrets of the job's project. They are set in its environment and masked in its log. */
        readonly secrets?: readonly string[] | undefined;
        /** The directory that the job starts in, relative to its work folder. */
        readonly workdir?: string | undefined;
        /** The contents of the job's standard input. Default: empty. */
        readonly stdin?: string | undefined;
        /** The files in the job's work folder when it starts. */
        readonly inputs?: JobInputs | undefined;
        /** Paths and patterns of the files to keep from the work folder, for example `reports/*.xml`. */
        readonly outputs?: readonly string[] | undefined;
        /** Folders that are restored from earlier jobs of the same project, and stored for later ones. */
        readonly caches?: readonly ({
          /** The key of the cache: any text of one line. Jobs of one project with the same key share the cache. */
          readonly key: string;
          /** The folder to cache, relative to the work folder. */
          readonly path: string;
          /** Key prefixes to try if no cache has the key. The newest match is used. */
          readonly fallback?: readonly string[] | undefined;
          /** How the job uses the cache. `read`: the folder is only restored. `write`: it is only stored. `resident`: a machine passes all changes on to its next job, even those of a failed job, and stores the folder only when it has grown. Default: `both`. */
          readonly mode?: "both" | "read" | "write" | "resident" | undefined;
          /** After which attempts the folder is stored. `finished`: after successful and failed ones, but not after cancelled, timed-out or lost ones. Default: `succeeded`. */
          readonly on?: "succeeded" | "failed" | "finished" | undefined;
          /** Restore the modification times and permission bits that the files had when they were stored. Otherwise files are older than all inputs. Not for resident caches. */
          readonly keepTimes?: boolean | undefined;
          /** How long the cache is kept after its last use. Default: 30d. */
          readonly ttl?: string | undefined;
        })[] | undefined;
        /** The resources that the job needs. Default: one processor. */
        readonly resources?: JobResources | undefined;
        /** Limits for all processes of the job together. Without `memory`, the queue decides whether the memory in `resources` is a limit. */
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
        /** The ids of runners to avoid, as in `attempts`. The job does not run on them, unless no other runner could run it when it is submitted. */
        readonly avoidRunners?: readonly string[] | undefined;
        /** The priority of the job, from 0 to 100; higher priorities run first. */
        readonly priority?: number | undefined;
        /** A duration: how long one attempt may run. */
        readonly timeout?: string | undefined;
        /** A duration of at least `1s`: how long an attempt may run without writing to stdout or stderr. */
        readonly idleTimeout?: string | undefined;
        /** A duration of at most `1h`: the time between TERM and KILL when the job is cancelled. Default: `5s`. */
        readonly cancelGracePeriod?: string | undefined;
        /** A duration: how long the job may wait in the queue before it is `expired`. */
        readonly queueTimeout?: string | undefined;
        /** The id of an open group to add the job to. */
        readonly group?: string | undefined;
        /** Of all jobs of a project with the same resource group, only one is queued or running at a time. */
        readonly resourceGroup?: string | undefined;
        /** When the job is retried. With `never`, it has at most one attempt, even if its machine is lost. */
        readonly retry?: "never" | JobRetry | undefined;
        /** What to do when no runner of the cluster could ever run the job, even an idle one: let it `wait`, the default, or `refuse` it. */
        readonly infeasible?: "wait" | "refuse" | undefined;
        /** A duration from `1s` to `365d`: how long the job is kept once it is final. Default: `7d`. */
        readonly retention?: string | undefined;
        /** A duration, after which the job's outputs are the first to be deleted when space runs out. Default and maximum: `retention`. */
        readonly outputsRetention?: string | undefined;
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
      /** The project of the object. Needed only if its name exists in several of the projects in which the caller has the scope. */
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
      /** The consistency of the read. `stale` answers immediately from the replica of this node, which may be out of date. */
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
        /** The name of an engine in the configuration of the members. Default: the value of `kind`. */
        readonly engine?: string | undefined;
      } | {
        /** The image of the workers. Its entrypoint must be `quorate`. */
        readonly image: string;
        /** The namespace of the Pods. Default: the namespace of the engine. */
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
        /** The name of the Kubernetes resource for GPUs. Default: `nvidia.com/gpu`. */
        readonly gpuResource?: string | undefined;
        /** The URL of the Kubernetes API server. Default: the server of the engine. */
        readonly server?: string | undefined;
        /** The CA certificates that verify `server`, in PEM format. */
        readonly serverCa?: string | undefined;
        /** The secret with the bearer token for `server`. */
        readonly tokenSecret?: string | undefined;
        readonly kind: "kubernetes";
        /** The name of an engine in the configuration of the members. Default: the value of `kind`. */
        readonly engine?: string | undefined;
      } | {
        /** The Slurm partition, or several separated by commas. Default: the default partition of Slurm. */
        readonly partition?: string | undefined;
        /** The Slurm account that is charged. */
        readonly account?: string | undefined;
        /** The Slurm quality of service (QOS). */
        readonly qos?: string | undefined;
        /** The features that a Slurm node must have. */
        readonly constraint?: string | undefined;
        /** The generic resources (GRES) to request. Default: `gpu:N` for the GPUs of the machine. */
        readonly gres?: string | undefined;
        readonly kind: "slurm";
        /** The name of an engine in the configuration of the members. Default: the value of `kind`. */
        readonly engine?: string | undefined;
      } | {
        /** The Nomad namespace. Default: `default`. */
        readonly namespace?: string | undefined;
        /** The Nomad region. Default: the region of the agent. */
        readonly region?: string | undefined;
        /** The secret with the ACL token. */
        readonly tokenSecret?: string | undefined;
        /** The name of your own parameterized Nomad job. Default: the driver registers one. */
        readonly job?: string | undefined;
        /** The Nomad task driver. Default: `docker` with an image, otherwise `exec`. */
        readonly taskDriver?: "exec" | "raw_exec" | "docker" | undefined;
        /** The image of the workers. It must contain `/bin/sh` and `quorate`. */
        readonly image?: string | undefined;
        /** The Nomad datacenters to use. Default: all. */
        readonly datacenters?: readonly string[] | undefined;
        /** The Nomad node pool. Default: the node pool of the namespace. */
        readonly nodePool?: string | undefined;
        /** Placement constraints, as in a Nomad job. */
        readonly constraints?: readonly ({
          readonly attribute: string;
          readonly operator?: string | undefined;
          readonly value?: string | undefined;
        })[] | undefined;
        /** The CPU time to reserve for each processor, in MHz. Default: whole cores are reserved. */
        readonly mhzPerCpu?: number | undefined;
        /** The name of the Nomad device for GPUs. Default: `nvidia/gpu`. */
        readonly gpuDevice?: string | undefined;
        readonly kind: "nomad";
        /** The name of an engine in the configuration of the members. Default: the value of `kind`. */
        readonly engine?: string | undefined;
      } | {
        readonly region: string;
        readonly launchTemplate?: string | undefined;
        /** The version of the launch template. Default: `$Default`. */
        readonly launchTemplateVersion?: number | "$Latest" | "$Default" | undefined;
        /** The id of the AMI. It must run its user data as a script. */
        readonly image?: string | undefined;
        /** The instance types, in order of preference. */
        readonly instanceTypes?: readonly string[] | undefined;
        /** The subnets, one for each availability zone, in order of preference. */
        readonly subnets?: readonly string[] | undefined;
        readonly securityGroups?: readonly string[] | undefined;
        readonly instanceProfile?: string | undefined;
        readonly spot?: boolean | undefined;
        readonly tags?: Readonly<Record<string, string>> | undefined;
        /** Shell commands that run on the instance before the worker starts. */
        readonly setup?: string | undefined;
        /** The command that runs `quorate` on the instance, as a list of words. */
        readonly program?: readonly string[] | undefined;
        /** The secret with the AWS access key id. Default: the credentials of the member. */
        readonly accessKeyIdSecret?: string | undefined;
        readonly secretAccessKeySecret?: string | undefined;
        readonly sessionTokenSecret?: string | undefined;
        readonly kind: "ec2";
        /** The name of an engine in the configuration of the members. Default: the value of `kind`. */
        readonly engine?: string | undefined;
      } | {
        /** What starts the worker: the template of the instance group, or one SSH command of the member. */
        readonly start?: "template" | "ssh" | undefined;
        /** The secret that the plugin gets in the variable that its engine names in `credentialsVariable`. */
        readonly credentialsSecret?: string | undefined;
        readonly kind: "fleeting";
        /** The name of an engine in the configuration of the members. Default: the value of `kind`. */
        readonly engine?: string | undefined;
      } | {
        /** Values to pass to the program. If a key ends in `Secret`, its value names a secret, and the program gets the value of that secret. */
        readonly parameters?: Readonly<Record<string, string | number | boolean>> | undefined;
        readonly kind: "command";
        /** The name of an engine in the configuration of the members. Default: the value of `kind`. */
        readonly engine?: string | undefined;
      };
      readonly machine: {
        /** The number of processors that each machine offers to jobs. */
        readonly cpu: number;
        /** The memory that each machine offers to jobs. */
        readonly memory: number | string;
        readonly gpu?: number | undefined;
        /** The disk space that each machine offers to jobs. Without it, no machine is started for a job that requests disk space. */
        readonly disk?: number | string | undefined;
        /** The amounts of custom resources that each machine offers to jobs. */
        readonly custom?: Readonly<Record<string, number>> | undefined;
        /** The labels of each machine. `os` and `arch` default to `linux` and `amd64`, or with the driver `local` to those of the member. */
        readonly labels?: Readonly<Record<string, string>> | undefined;
        /** The devices of each machine, in the format of the flag `--device`. */
        readonly devices?: readonly string[] | undefined;
        /** The isolation modes that work on the machines; the first is the default for jobs. Default: only `process` is assumed to work. */
        readonly isolation?: readonly ("process" | "sandbox" | "image")[] | undefined;
        /** Allows privileged services, which are root on the machine. The worker must run as root. */
        readonly privileged?: boolean | undefined;
      };
      /** The URLs at which workers reach the API. Default: the addresses of the members, if other machines can use them. */
      readonly url?: string | readonly string[] | undefined;
      /** The CA certificates with which workers verify the members, in PEM format. */
      readonly ca?: string | undefined;
      /** The projects whose jobs the pool runs. Default: all. */
      readonly projects?: readonly string[] | undefined;
      /** The number of machines that the pool keeps even without jobs. */
      readonly min?: number | undefined;
      /** The maximum number of machines. */
      readonly max: number;
      /** The maximum number of machines that may be starting at a time. Default: `max`, up to 50. */
      readonly maxStarting?: number | undefined;
      /** The number of idle machines to keep in addition to the busy ones. */
      readonly spare?: number | undefined;
      /** Periods of the day with other values of `spare`. The last period that matches applies. */
      readonly periods?: readonly ({
        /** The days of the week on which the period begins. Default: all. */
        readonly days?: readonly ("sun" | "mon" | "tue" | "wed" | "thu" | "fri" | "sat")[] | undefined;
        readonly from: string;
        /** The time of day at which the period ends. If it is not after `from`, the period ends on the next day. */
        readonly to: string;
        readonly timeZone?: string | undefined;
        readonly spare: number;
      })[] | undefined;
      /** The headroom under load. While jobs fill more than two machines, the pool adds this factor times the square root of the number of machines that they fill. */
      readonly spareFactor?: number | undefined;
      /** How long a machine may be idle before it is removed. Default: 1m; with Slurm, 5m. */
      readonly idleTime?: string | undefined;
      /** How long a requested machine may take to join. Default: 10m; with Slurm, 1d. */
      readonly startTimeout?: string | undefined;
      /** The duration after which a machine ends. Default: no limit. */
      readonly lifetime?: string | undefined;
      /** The number of attempts after which a machine is replaced. Default: no limit. */
      readonly jobsPerMachine?: number | undefined;
      /** The cost of one machine for an hour, in any unit. Cheaper pools grow first. */
      readonly cost?: number | undefined;
    };
    readonly answer: PoolCheck;
  };
  /** Delete a pool after its machines have finished their jobs and have been removed */
  readonly "DELETE /v1/pools/:name": {
    readonly params: {
      readonly name: string;
    };
    readonly query?: {
      /** Whether to forget the machines at once, without stopping them, because the engine is gone. Their attempts are lost. */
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
      /** The consistency of the read. `stale` answers immediately from the replica of this node, which may be out of date. */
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
      /** The consistency of the read. `stale` answers immediately from the replica of this node, which may be out of date. */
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
      /** The consistency of the read. `stale` answers immediately from the replica of this node, which may be out of date. */
      readonly consistency?: "linearizable" | "stale" | undefined;
    };
    readonly answer: {
      readonly items: readonly PoolView[];
      readonly nextCursor: string | null;
    };
  };
  /** Pause a pool, so that it starts no machines */
  readonly "POST /v1/pools/:name/pause": {
    readonly params: {
      readonly name: string;
    };
    readonly answer: PoolView;
  };
  /** Let a pool start machines again after a pause, or immediately after a problem */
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
      /** Refuse the change with `conflict` unless the object still has this `index`. With 0, the object must have no settings yet. */
      readonly ifIndex?: number | string | undefined;
    };
    readonly body: {
      readonly driver: {
        readonly kind: "local";
        /** The name of an engine in the configuration of the members. Default: the value of `kind`. */
        readonly engine?: string | undefined;
      } | {
        /** The image of the workers. Its entrypoint must be `quorate`. */
        readonly image: string;
        /** The namespace of the Pods. Default: the namespace of the engine. */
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
        /** The name of the Kubernetes resource for GPUs. Default: `nvidia.com/gpu`. */
        readonly gpuResource?: string | undefined;
        /** The URL of the Kubernetes API server. Default: the server of the engine. */
        readonly server?: string | undefined;
        /** The CA certificates that verify `server`, in PEM format. */
        readonly serverCa?: string | undefined;
        /** The secret with the bearer token for `server`. */
        readonly tokenSecret?: string | undefined;
        readonly kind: "kubernetes";
        /** The name of an engine in the configuration of the members. Default: the value of `kind`. */
        readonly engine?: string | undefined;
      } | {
        /** The Slurm partition, or several separated by commas. Default: the default partition of Slurm. */
        readonly partition?: string | undefined;
        /** The Slurm account that is charged. */
        readonly account?: string | undefined;
        /** The Slurm quality of service (QOS). */
        readonly qos?: string | undefined;
        /** The features that a Slurm node must have. */
        readonly constraint?: string | undefined;
        /** The generic resources (GRES) to request. Default: `gpu:N` for the GPUs of the machine. */
        readonly gres?: string | undefined;
        readonly kind: "slurm";
        /** The name of an engine in the configuration of the members. Default: the value of `kind`. */
        readonly engine?: string | undefined;
      } | {
        /** The Nomad namespace. Default: `default`. */
        readonly namespace?: string | undefined;
        /** The Nomad region. Default: the region of the agent. */
        readonly region?: string | undefined;
        /** The secret with the ACL token. */
        readonly tokenSecret?: string | undefined;
        /** The name of your own parameterized Nomad job. Default: the driver registers one. */
        readonly job?: string | undefined;
        /** The Nomad task driver. Default: `docker` with an image, otherwise `exec`. */
        readonly taskDriver?: "exec" | "raw_exec" | "docker" | undefined;
        /** The image of the workers. It must contain `/bin/sh` and `quorate`. */
        readonly image?: string | undefined;
        /** The Nomad datacenters to use. Default: all. */
        readonly datacenters?: readonly string[] | undefined;
        /** The Nomad node pool. Default: the node pool of the namespace. */
        readonly nodePool?: string | undefined;
        /** Placement constraints, as in a Nomad job. */
        readonly constraints?: readonly ({
          readonly attribute: string;
          readonly operator?: string | undefined;
          readonly value?: string | undefined;
        })[] | undefined;
        /** The CPU time to reserve for each processor, in MHz. Default: whole cores are reserved. */
        readonly mhzPerCpu?: number | undefined;
        /** The name of the Nomad device for GPUs. Default: `nvidia/gpu`. */
        readonly gpuDevice?: string | undefined;
        readonly kind: "nomad";
        /** The name of an engine in the configuration of the members. Default: the value of `kind`. */
        readonly engine?: string | undefined;
      } | {
        readonly region: string;
        readonly launchTemplate?: string | undefined;
        /** The version of the launch template. Default: `$Default`. */
        readonly launchTemplateVersion?: number | "$Latest" | "$Default" | undefined;
        /** The id of the AMI. It must run its user data as a script. */
        readonly image?: string | undefined;
        /** The instance types, in order of preference. */
        readonly instanceTypes?: readonly string[] | undefined;
        /** The subnets, one for each availability zone, in order of preference. */
        readonly subnets?: readonly string[] | undefined;
        readonly securityGroups?: readonly string[] | undefined;
        readonly instanceProfile?: string | undefined;
        readonly spot?: boolean | undefined;
        readonly tags?: Readonly<Record<string, string>> | undefined;
        /** Shell commands that run on the instance before the worker starts. */
        readonly setup?: string | undefined;
        /** The command that runs `quorate` on the instance, as a list of words. */
        readonly program?: readonly string[] | undefined;
        /** The secret with the AWS access key id. Default: the credentials of the member. */
        readonly accessKeyIdSecret?: string | undefined;
        readonly secretAccessKeySecret?: string | undefined;
        readonly sessionTokenSecret?: string | undefined;
        readonly kind: "ec2";
        /** The name of an engine in the configuration of the members. Default: the value of `kind`. */
        readonly engine?: string | undefined;
      } | {
        /** What starts the worker: the template of the instance group, or one SSH command of the member. */
        readonly start?: "template" | "ssh" | undefined;
        /** The secret that the plugin gets in the variable that its engine names in `credentialsVariable`. */
        readonly credentialsSecret?: string | undefined;
        readonly kind: "fleeting";
        /** The name of an engine in the configuration of the members. Default: the value of `kind`. */
        readonly engine?: string | undefined;
      } | {
        /** Values to pass to the program. If a key ends in `Secret`, its value names a secret, and the program gets the value of that secret. */
        readonly parameters?: Readonly<Record<string, string | number | boolean>> | undefined;
        readonly kind: "command";
        /** The name of an engine in the configuration of the members. Default: the value of `kind`. */
        readonly engine?: string | undefined;
      };
      readonly machine: {
        /** The number of processors that each machine offers to jobs. */
        readonly cpu: number;
        /** The memory that each machine offers to jobs. */
        readonly memory: number | string;
        readonly gpu?: number | undefined;
        /** The disk space that each machine offers to jobs. Without it, no machine is started for a job that requests disk space. */
        readonly disk?: number | string | undefined;
        /** The amounts of custom resources that each machine offers to jobs. */
        readonly custom?: Readonly<Record<string, number>> | undefined;
        /** The labels of each machine. `os` and `arch` default to `linux` and `amd64`, or with the driver `local` to those of the member. */
        readonly labels?: Readonly<Record<string, string>> | undefined;
        /** The devices of each machine, in the format of the flag `--device`. */
        readonly devices?: readonly string[] | undefined;
        /** The isolation modes that work on the machines; the first is the default for jobs. Default: only `process` is assumed to work. */
        readonly isolation?: readonly ("process" | "sandbox" | "image")[] | undefined;
        /** Allows privileged services, which are root on the machine. The worker must run as root. */
        readonly privileged?: boolean | undefined;
      };
      /** The URLs at which workers reach the API. Default: the addresses of the members, if other machines can use them. */
      readonly url?: string | readonly string[] | undefined;
      /** The CA certificates with which workers verify the members, in PEM format. */
      readonly ca?: string | undefined;
      /** The projects whose jobs the pool runs. Default: all. */
      readonly projects?: readonly string[] | undefined;
      /** The number of machines that the pool keeps even without jobs. */
      readonly min?: number | undefined;
      /** The maximum number of machines. */
      readonly max: number;
      /** The maximum number of machines that may be starting at a time. Default: `max`, up to 50. */
      readonly maxStarting?: number | undefined;
      /** The number of idle machines to keep in addition to the busy ones. */
      readonly spare?: number | undefined;
      /** Periods of the day with other values of `spare`. The last period that matches applies. */
      readonly periods?: readonly ({
        /** The days of the week on which the period begins. Default: all. */
        readonly days?: readonly ("sun" | "mon" | "tue" | "wed" | "thu" | "fri" | "sat")[] | undefined;
        readonly from: string;
        /** The time of day at which the period ends. If it is not after `from`, the period ends on the next day. */
        readonly to: string;
        readonly timeZone?: string | undefined;
        readonly spare: number;
      })[] | undefined;
      /** The headroom under load. While jobs fill more than two machines, the pool adds this factor times the square root of the number of machines that they fill. */
      readonly spareFactor?: number | undefined;
      /** How long a machine may be idle before it is removed. Default: 1m; with Slurm, 5m. */
      readonly idleTime?: string | undefined;
      /** How long a requested machine may take to join. Default: 10m; with Slurm, 1d. */
      readonly startTimeout?: string | undefined;
      /** The duration after which a machine ends. Default: no limit. */
      readonly lifetime?: string | undefined;
      /** The number of attempts after which a machine is replaced. Default: no limit. */
      readonly jobsPerMachine?: number | undefined;
      /** The cost of one machine for an hour, in any unit. Cheaper pools grow first. */
      readonly cost?: number | undefined;
    };
    readonly answer: PoolView;
  };
  /** Get the numbers of running and queued jobs in the projects of the caller */
  readonly "GET /v1/load": {
    readonly query?: {
      /** The consistency of the read. `stale` answers immediately from the replica of this node, which may be out of date. */
      readonly consistency?: "linearizable" | "stale" | undefined;
    };
    readonly answer: LoadView;
  };
  /** Get the history of the load and the pool sizes that the caller may see, as this node has recorded it */
  readonly "GET /v1/load/history": {
    readonly query?: {
      /** The period to return: the last `hour` in steps of a minute, or the last `day` in steps of 10 minutes. */
      readonly period?: "hour" | "day" | undefined;
      /** Only the jobs of this project. */
      readonly project?: string | undefined;
      /** Return only this pool in `pools`. */
      readonly pool?: string | undefined;
    };
    readonly answer: LoadHistoryView;
  };
  /** List the runners by id, with only their condition and load */
  readonly "GET /v1/load/runners": {
    readonly query?: {
      /** The consistency of the read. `stale` answers immediately from the replica of this node, which may be out of date. */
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
      /** The id of the worker: `w-` and the first 20 digits of `hash`. */
      readonly id: string;
      /** The SHA-256 of the worker's own token, which is `qw_` and 64 random hexadecimal digits. */
      readonly hash: string;
      /** The display name of the worker, such as its host name. */
      readonly name: string;
      /** The IP addresses of the worker's machine, by which a managed pool recognises the machine. */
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
      /** The project of requests with this token that specify none. Absent means `default`. */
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
      /** The permissions of the token in the whole cluster. */
      readonly scopes?: readonly ("jobs:read" | "jobs:write" | "blobs:read" | "blobs:write" | "runners:read" | "runners:write" | "cluster:read" | "cluster:write" | "tokens:write" | "secrets:read" | "secrets:write" | "metrics:read" | "admin")[] | undefined;
      /** The permissions of the token in specific projects. */
      readonly grants?: readonly ({
        /** Names of projects; `team-a/*` stands for all that begin with `team-a/`. */
        readonly projects: readonly string[];
        readonly scopes: readonly ("jobs:read" | "jobs:write" | "blobs:read" | "blobs:write" | "secrets:read" | "secrets:write")[];
        /** Allows the token's jobs to have privileged services, which are root on their machines. Only `admin` can grant this. */
        readonly privileged?: true | undefined;
        /** The queues that the token's jobs may use. Default: all. */
        readonly queues?: readonly string[] | undefined;
        /** The highest priority of the token's jobs. Default: any, but a priority above 50 counts only within the project. */
        readonly priority?: number | undefined;
        /** The isolation modes that the token's jobs may use. Default: `sandbox` and `image`. A `process` can reach other jobs and the data of the node. */
        readonly isolation?: readonly ("process" | "sandbox" | "image")[] | undefined;
        /** The images that the token's jobs may use, such as `team-a/*` or `docker.io/library/debian`. Default: all. */
        readonly images?: readonly string[] | undefined;
        /** The secrets of the projects that the token's jobs may use, such as `CI_*`. Default: all. */
        readonly secrets?: readonly string[] | undefined;
        /** The token's jobs run only on runners whose label `pool` has one of these values. Default: all runners. */
        readonly pools?: readonly string[] | undefined;
        /** If set, the token's jobs cannot have `"access": "project"`. By default they can. */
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
        /** The value of the workers' label `pool`. */
        readonly pool: string;
        /** The projects whose jobs the workers run; `team-a/*` stands for all that begin with `team-a/`. Default: all. */
        readonly projects?: readonly string[] | undefined;
        /** How many workers may ever register with the token. Default: any number. */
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
    readonly answer: {
      /** The id of the caller's token; null if the caller is a job, or if the cluster needs no token. */
      readonly id: string | null;
      readonly name: string;
      /** The permissions of the caller in the whole cluster. */
      readonly scopes: readonly ("jobs:read" | "jobs:write" | "blobs:read" | "blobs:write" | "runners:read" | "runners:write" | "cluster:read" | "cluster:write" | "tokens:write" | "secrets:read" | "secrets:write" | "metrics:read" | "admin")[];
      /** The permissions of the caller in specific projects. */
      readonly grants: readonly ({
        /** Names of projects; `team-a/*` stands for all that begin with `team-a/`. */
        readonly projects: readonly string[];
        readonly scopes: readonly ("jobs:read" | "jobs:write" | "blobs:read" | "blobs:write" | "secrets:read" | "secrets:write")[];
        /** Allows the token's jobs to have privileged services, which are root on their machines. Only `admin` can grant this. */
        readonly privileged?: true | undefined;
        /** The queues that the token's jobs may use. Default: all. */
        readonly queues?: readonly string[] | undefined;
        /** The highest priority of the token's jobs. Default: any, but a priority above 50 counts only within the project. */
        readonly priority?: number | undefined;
        /** The isolation modes that the token's jobs may use. Default: `sandbox` and `image`. A `process` can reach other jobs and the data of the node. */
        readonly isolation?: readonly ("process" | "sandbox" | "image")[] | undefined;
        /** The images that the token's jobs may use, such as `team-a/*` or `docker.io/library/debian`. Default: all. */
        readonly images?: readonly string[] | undefined;
        /** The secrets of the projects that the token's jobs may use, such as `CI_*`. Default: all. */
        readonly secrets?: readonly string[] | undefined;
        /** The token's jobs run only on runners whose label `pool` has one of these values. Default: all runners. */
        readonly pools?: readonly string[] | undefined;
        /** If set, the token's jobs cannot have `"access": "project"`. By default they can. */
        readonly access?: "own" | undefined;
      })[];
      /** The project of the caller's requests that specify none. */
      readonly defaultProject: string;
      readonly expiresAt: string | null;
      /** The level of the cluster. Absent before version 0.5. */
      readonly clusterLevel?: number;
    };
  };
  /** List what would stop if a token were revoked */
  readonly "GET /v1/tokens/:id/uses": {
    readonly params: {
      readonly id: string;
    };
    readonly query?: {
      /** Whether to keep or revoke the tokens that this token created. */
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
  /** Revoke a token; the caller must have all of its rights */
  readonly "DELETE /v1/tokens/:id": {
    readonly params: {
      readonly id: string;
    };
    readonly query?: {
      /** Whether to keep or revoke the tokens that this token created. */
      readonly created?: "keep" | "revoke" | undefined;
    };
    readonly answer: undefined;
  };
  /** Replace a token with one of the same name and rights; its schedules and connections continue */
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
  /** Finish the login of a browser that has returned from an identity provider */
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
      /** The login of the browser, or null if the request has no valid token. */
      readonly session: {
        readonly caller: CallerView;
        /** The id of the leader, or null if this node knows of none. */
        readonly leader: string | null;
        /** Present if this node has no contact with a majority of the voters. */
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
      /** The consistency of the read. `stale` answers immediately from the replica of this node, which may be out of date. */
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
      /** The public keys of the provider. Default: they are fetched from the provider. */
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
        /** The OAuth flow of the login. Default: `device` if the provider offers it. */
        readonly flow?: "device" | "browser" | undefined;
        /** The redirect URI for the flow `browser`. Without a port, a free one is used. Default: `http://127.0.0.1/callback`. */
        readonly redirectUri?: string | undefined;
      } | undefined;
      /** The minimum lifetime of the tokens that the cluster issues in exchange. Default: 1h. */
      readonly ttl?: string | undefined;
      readonly rules?: readonly ({
        /** The claims that an identity token must all match. In a value, `*` stands for any text. The name `/a/b` means the member `b` of the claim `a`. */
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
          /** Allows the token's jobs to have privileged services, which are root on their machines. Only `admin` can grant this. */
          readonly privileged?: true | undefined;
          /** The queues that the token's jobs may use. Default: all. */
          readonly queues?: readonly string[] | undefined;
          /** The highest priority of the token's jobs. Default: any, but a priority above 50 counts only within the project. */
          readonly priority?: number | undefined;
          /** The isolation modes that the token's jobs may use. Default: `sandbox` and `image`. A `process` can reach other jobs and the data of the node. */
          readonly isolation?: readonly ("process" | "sandbox" | "image")[] | undefined;
          /** The images that the token's jobs may use, such as `team-a/*` or `docker.io/library/debian`. Default: all. */
          readonly images?: readonly string[] | undefined;
          /** The secrets of the projects that the token's jobs may use, such as `CI_*`. Default: all. */
          readonly secrets?: readonly string[] | undefined;
          /** The token's jobs run only on runners whose label `pool` has one of these values. Default: all runners. */
          readonly pools?: readonly string[] | undefined;
          /** If set, the token's jobs cannot have `"access": "project"`. By default they can. */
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
  /** Delete a secret; jobs that name it and have not started fail */
  readonly "DELETE /v1/secrets/:name": {
    readonly params: {
      readonly name: string;
    };
    readonly query?: {
      /** The project. Default: the project of the calling job, or the only project of the token, or else `default`. */
      readonly project?: string | undefined;
    };
    readonly answer: undefined;
  };
  /** List the names of secrets; only jobs get their values */
  readonly "GET /v1/secrets": {
    readonly query?: {
      readonly project?: string | undefined;
      /** The consistency of the read. `stale` answers immediately from the replica of this node, which may be out of date. */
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
      /** The project. Default: the project of the calling job, or the only project of the token, or else `default`. */
      readonly project?: string | undefined;
      readonly value: string;
    };
    readonly answer: SecretView;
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
      /** The format of the response: `json` lists the files, and `tar` returns them all in one archive. */
      readonly format?: "json" | "tar" | undefined;
      /** With `format=tar`: only the contents of this folder, without its path. */
      readonly folder?: string | undefined;
      readonly limit?: number | string | undefined;
      /** The `nextCursor` of the previous page. */
      readonly cursor?: number | string | undefined;
      /** The consistency of the read. `stale` answers immediately from the replica of this node, which may be out of date. */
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
      /** The consistency of the read. `stale` answers immediately from the replica of this node, which may be out of date. */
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
      /** The `upload` of the previous response. Without it, a new upload begins and the bytes of this request are not kept. */
      readonly upload?: string | undefined;
      /** The position in the blob at which the body begins, in bytes. */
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
  /** Upload a tar archive, plain or with gzip, as a tree of input files */
  readonly "POST /v1/trees": {
    readonly query?: {
      /** The project whose share of the space the tree uses. Default: the project of the token. */
      readonly project?: string | undefined;
    };
    readonly answer: UploadedTree;
  };
  /** Delete a name; its blobs are evicted when space is needed */
  readonly "DELETE /v1/names": {
    readonly query: {
      /** The kind of name. Changing a `cache` also needs the scope `jobs:write`. In a full store, a `cache` can be deleted, and so can a name in `pipeline` that equals its digest. */
      readonly space: string;
      /** The project. Default: the project of the calling job, or the only project of the token, or else `default`. */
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
      /** The project. Default: the project of the calling job, or the only project of the token, or else `default`. */
      readonly project?: string | undefined;
      readonly name: string;
      /** A prefix to try if the name does not exist; may be repeated. The first prefix that matches any name is used. */
      readonly fallback?: string | readonly string[] | undefined;
      /** The consistency of the read. `stale` answers immediately from the replica of this node, which may be out of date. */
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
      /** The project. Default: the project of the calling job, or the only project of the token, or else `default`. */
      readonly project?: string | undefined;
      /** Only names with this prefix. */
      readonly prefix?: string | undefined;
      /** The consistency of the read. `stale` answers immediately from the replica of this node, which may be out of date. */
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
      /** The kind of name. Changing a `cache` also needs the scope `jobs:write`. In a full store, a `cache` can be deleted, and so can a name in `pipeline` that equals its digest. */
      readonly space: string;
      /** The project. Default: the project of the calling job, or the only project of the token, or else `default`. */
      readonly project?: string | undefined;
      readonly name: string;
      /** The digest of the blob, or of the root of the tree, that the name refers to, as `sha256:…`. */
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
  /** Get what the projects of the caller store on all members, by kind, and how full the limits are */
  readonly "GET /v1/storage": {
    readonly query?: {
      /** The consistency of the read. `stale` answers immediately from the replica of this node, which may be out of date. */
      readonly consistency?: "linearizable" | "stale" | undefined;
      /** Only this project and those below it, with the limits that apply to them. */
      readonly project?: string | undefined;
    };
    readonly answer: StorageView;
  };
  /** Get the limits on storage that the projects of the caller have nearly used up, without counting again */
  readonly "GET /v1/storage/warnings": {
    readonly query?: {
      /** The consistency of the read. `stale` answers immediately from the replica of this node, which may be out of date. */
      readonly consistency?: "linearizable" | "stale" | undefined;
    };
    readonly answer: LimitUsesView;
  };
  /** Keep the content of the cluster in a bucket, or change the credentials, options or space of that bucket */
  readonly "PUT /v1/storage/bucket": {
    readonly body: {
      /** The address of the bucket, as `s3://BUCKET/PREFIX`, with the same options as a backup target. The bucket and the prefix cannot be changed. */
      readonly address: string;
      /** The maximum size of the content in the bucket. Default: the current value, which is initially 10 TiB. */
      readonly space?: number | string | undefined;
      /** The credentials for the bucket. Default: the credentials, region and endpoint that each member finds on its machine. */
      readonly credentials?: {
        readonly accessKeyId: string;
        readonly secretAccessKey: string;
        readonly region?: string | undefined;
        /** The URL of an S3-compatible service other than AWS. */
        readonly endpoint?: string | undefined;
      } | undefined;
    };
    readonly answer: BucketView;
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
/** A build, or another run of a build tool. A field is null if the tool has not reported its value. */
interface InvocationView {
  readonly id: string;
  readonly project: string;
  readonly owner: string;
  /** The id of the job whose token reported the build, or null if no job did. */
  readonly job: string | null;
  /** The state of the build. `ended` means that the tool exited without reporting a result. */
  readonly state: 'running' | 'succeeded' | 'failed' | 'ended';
  readonly command: string | null;
  readonly user: string | null;
  readonly tool: string | null;
  readonly startedAt: string;
  /** When the last event of the build arrived. */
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
    readonly blobs: readonly {
      readonly hash: string;
      readonly size: number;
    }[];
    /** Present if the cluster was restored from a backup that lacked the events. */
    readonly lost?: true;
  };
}
/** What one event of a build says about a target, a test or an action. */
interface BuildResultView {
  /** The kind of result. Bazel usually reports an `action` only if it fails. `output` is what Bazel printed. */
  readonly kind: 'target' | 'test' | 'action' | 'output';
  /** The label of the target, or a target pattern. Absent for `output`. */
  readonly label?: string;
  /** The state of the target, test or action. Absent for `output`. */
  readonly state?: 'failed' | 'timedOut' | 'incomplete' | 'flaky' | 'succeeded' | 'skipped';
  /** The reason for the state of the result, or the lines of the output that cannot contain credentials. */
  readonly text?: string;
  /** The total duration of all runs of a test, in milliseconds. */
  readonly durationMs?: number;
  /** The number of runs of a test, including its shards and attempts. */
  readonly runs?: number;
  readonly cachedRuns?: number;
}
interface GitlabConnectionView {
  readonly name: string;
  /** The URL of the server, such as `https://gitlab.example`. */
  readonly url: string;
  /** CA certificates that verify the server, in PEM format. */
  readonly ca?: string;
  /** The image for jobs that specify none. Needs cluster level 5. */
  readonly defaultImage?: string;
  /** The jobs of this server may use `docker:dind`, which makes them root on their machines. */
  readonly privileged?: true;
  readonly maxJobs: number;
  /** Fields of the job spec that apply to all jobs from this server. Jobs without an image run in a sandbox. */
  readonly job: {
    /** The project of the job. Default: the project of a team's token, or else `default`. */
    readonly project?: string | undefined;
    /** The queue that the job waits in. Default: `default`. */
    readonly queue?: string | undefined;
    /** The resources that the job needs. Default: one processor. */
    readonly resources?: JobResources | undefined;
    /** Limits for all processes of the job together. Without `memory`, the queue decides whether the memory in `resources` is a limit. */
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
    /** The priority of the job, from 0 to 100; higher priorities run first. */
    readonly priority?: number | undefined;
    /** When the job is retried. With `never`, it has at most one attempt, even if its machine is lost. */
    readonly retry?: 'never' | JobRetry | undefined;
    /** How the job is isolated. A `process` sees the machine as any process does. A `sandbox` sees a read-only system, its own files and its own processes. By default, the queue or the machine decides. */
    readonly isolation?: 'process' | 'sandbox' | undefined;
    /** Network access of a job in a sandbox or an image: `outgoing` (default), or `none`, which allows only the API of the cluster. */
    readonly network?: 'outgoing' | 'none' | undefined;
    /** What the token in the job's environment may do. `own`, the default: submit and follow children. `project`: also upload files, use names, images and secrets, and start pipelines and test runs in the job's project, as far as its submitter may. */
    readonly access?: 'own' | 'project' | undefined;
  };
  /** The number of jobs whose result has not been reported to the server yet. */
  readonly jobs: number;
  /** The state of the connection. `closing` means that the server was disconnected; the connection is deleted when its last job has ended. */
  readonly state: 'connected' | 'failing' | 'closing';
  /** Why the cluster gets no jobs from the server, or null if there is no problem. */
  readonly problem: string | null;
}
interface PipelineView {
  /** The id of the pipeline, which is also the id of the group of its jobs. */
  readonly id: string;
  readonly project: string;
  readonly name: string | null;
  /** The number of the pipeline within its project, from 1. Absent below cluster level 4. */
  readonly number?: number;
  /** The `workflow:name` of the pipeline, or else the title of its commit. */
  readonly title?: string;
  /** The digest of the blob that contains the plan of the pipeline. */
  readonly record: string;
  readonly commit: string | null;
  readonly ref: string | null;
  /** The event that started the pipeline, as in `CI_PIPELINE_SOURCE`; null if unknown. */
  readonly source: string | null;
  /** A key that is equal for all pipelines of one ref from one working copy; null if the pipeline has none. */
  readonly origin: string | null;
  /** The id of the job that started the pipeline, or null if no job did. */
  readonly job: string | null;
  /** The status of the pipeline. `manual` means that nothing runs and a job waits to be played. */
  readonly status: 'running' | 'manual' | 'success' | 'failed' | 'canceled' | 'skipped';
  /** The number of jobs in each status, including the jobs of child pipelines. */
  readonly counts: Readonly<Record<'blocked' | 'ready' | 'running' | 'manual' | 'success' | 'failed' | 'canceled' | 'skipped', number>>;
  /** Why the pipeline cannot advance, or null if there is no problem. */
  readonly problem: string | null;
  readonly createdBy: string;
  /** The principal with whose rights the jobs are submitted. */
  readonly owner: string;
  readonly createdAt: string;
  readonly finishedAt: string | null;
  /** The latest time at which the pipeline is removed. */
  readonly expiresAt: string;
  /** A counter that increases whenever the pipeline is cancelled, resumed, played or retried. */
  readonly epoch: number;
  readonly index: number;
}
interface PipelineJobView {
  /** The full name of the job: the names of the trigger jobs above it and its own name, joined by ` > `. */
  readonly name: string;
  /** The parts of `name` as a list. */
  readonly path: readonly string[];
  /** The kind of job. In the list, a `trigger` job is followed by the jobs of its child pipeline. */
  readonly kind: 'script' | 'trigger';
  readonly stage: string;
  /** The jobs of the same pipeline that this job waits for, or null if it waits for all earlier stages. */
  readonly needs: readonly string[] | null;
  readonly when: string;
  readonly status: 'blocked' | 'ready' | 'running' | 'manual' | 'success' | 'failed' | 'canceled' | 'skipped';
  /** Whether the pipeline continues even if this job has failed or waits to be played. */
  readonly allowFailure: boolean;
  readonly environment: string | null;
  /** The `manual_confirmation` to show before the job is played. */
  readonly confirmation?: string;
  /** The id of the job in the cluster, or null if it has not been submitted. */
  readonly job: string | null;
  readonly attempts: number;
  readonly exitCode: number | null;
  readonly submittedAt: string | null;
  readonly startedAt: string | null;
  readonly finishedAt: string | null;
  /** The times of the last attempt that has started. Its duration counts as the duration of the job. */
  readonly lastAttempt?: {
    readonly startedAt: string;
    readonly endedAt: string | null;
  };
  /** The child pipeline that this trigger job has started, or null if there is none. */
  readonly child: {
    readonly status: 'blocked' | 'ready' | 'running' | 'manual' | 'success' | 'failed' | 'canceled' | 'skipped';
    readonly stages: readonly string[];
  } | null;
}
interface CommitView {
  readonly sha: string;
  /** The author of the commit, as `NAME <EMAIL>`; null if unknown. */
  readonly author: string | null;
  /** The http or https URL of the page of the commit, or null if no server is known. */
  readonly url: string | null;
}
interface JobDefinitionView {
  readonly kind: 'script' | 'trigger';
  /** The full names of the jobs that this job waits for, or null if it waits for all earlier stages. */
  readonly needs: readonly string[] | null;
  readonly preGetSourcesScript: readonly string[];
  /** The commands of `before_script`, followed by those of `script`. */
  readonly script: readonly string[];
  readonly afterScript: readonly string[];
  /** The variables of the job, except those that it gets only when it starts, such as from dotenv reports. */
  readonly variables: readonly {
    readonly key: string;
    /** The value of the variable, or null if it is private. */
    readonly value: string | null;
    readonly source: 'predefined' | 'configuration' | 'project' | 'pipeline';
  }[];
  readonly commit: CommitView | null;
}
interface PipelineJobsView {
  /** The status of the whole pipeline, computed from the same jobs. */
  readonly status: 'blocked' | 'ready' | 'running' | 'manual' | 'success' | 'failed' | 'canceled' | 'skipped';
  /** The stages of the pipeline, in order. */
  readonly stages: readonly {
    readonly name: string;
    readonly status: 'blocked' | 'ready' | 'running' | 'manual' | 'success' | 'failed' | 'canceled' | 'skipped';
  }[];
  /** The commit of the pipeline. Absent if the pipeline runs for a folder without commits. */
  readonly commit?: CommitView;
  readonly items: readonly PipelineJobView[];
  readonly nextCursor: string | null;
}
interface StartedJobsView {
  readonly pipeline: PipelineView;
  /** The jobs that will run. The list of jobs has their ids once they are submitted. */
  readonly jobs: readonly {
    readonly name: string;
  }[];
}
interface PipelineSettingsView {
  readonly project: string;
  readonly variables: readonly {
    readonly key: string;
    readonly scope: string;
    /** The value of the variable, or null if it is private. */
    readonly value: string | null;
    /** The name of the secret through which jobs get a private value; null for other variables. */
    readonly secret: string | null;
    /** The state of the value. `lost` means that the cluster was restored from a backup, and the value must be set again. */
    readonly state: 'set' | 'lost';
    readonly protected: boolean;
    readonly file: boolean;
    readonly raw: boolean;
  }[];
  readonly allowIncludes: readonly string[];
  readonly defaultImage: string | null;
  /** When the settings were last changed, or null if the project has none. */
  readonly changedAt: string | null;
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
  /** The id of the job that started the run, or whose JUnit reports the run shows; null if there is none. */
  readonly job: string | null;
  /** The number of the attempt of `job`, or null if the run has no job. */
  readonly attempt: number | null;
  readonly pipeline: string | null;
  /** The id of the group of the test workers, or null if there is none. */
  readonly group: string | null;
  /** The state of the run. `incomplete`: some tests could not run. `lost`: its job or its program ended without a result. */
  readonly state: 'running' | 'passed' | 'failed' | 'incomplete' | 'interrupted' | 'lost';
  /** Why the run has no verdict, or why results are missing; null if there is no problem. */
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
  /** The names of the reports of the run, such as `junit.xml` and `report.html`. */
  readonly reports: readonly string[];
  /** The total size of the cases, reports and attachments of the run, in bytes. */
  readonly bytes: number;
  readonly startedAt: string;
  readonly changedAt: string;
  readonly finishedAt: string | null;
  readonly durationMs: number | null;
}
/** A case of a test run, with its attempts in the order of their ends. */
interface TestCaseView {
  /** The class or file of the case, as in JUnit XML. */
  readonly suite: string;
  readonly name: string;
  /** The test pool that ran the case. Empty if the run has no pools. */
  readonly pool: string;
  readonly file?: string;
  readonly verdict: 'failed' | 'notRun' | 'flaky' | 'quarantined' | 'passed' | 'skipped';
  readonly attempts: readonly {
    readonly status: 'passed' | 'failed' | 'skipped';
    readonly ms: number;
    readonly machine?: string;
    /** Present if the case ran again only because other tests were retried. */
    readonly repeat?: true;
    readonly message?: string;
    readonly output?: string;
    readonly attachments?: readonly {
      readonly name: string;
      /** The path among the files of the run, once the run has ended. */
      readonly path: string;
    }[];
  }[];
  /** The number of further attempts that were left out because of their size. */
  readonly omittedAttempts?: number;
}
/** A case in one run, without the output of its attempts. */
interface PastTestCaseView {
  readonly run: string;
  readonly branch: string | null;
  readonly startedAt: string;
  readonly case: TestCaseView;
}
/** What each endpoint of a layer accepts and answers, by `METHOD PATH`. */
interface LayerEndpoints {
  /** End a test run as `interrupted`, and cancel its workers */
  readonly 'POST /v1/test-runs/:id/cancel': {
    readonly params: {
      readonly id: string;
    };
    readonly answer: TestRunView;
  };
  /** Create the record of a test run */
  readonly 'POST /v1/test-runs': {
    readonly body: {
      /** The project. Default: the project of the calling job, or the only project of the token, or else `default`. */
      readonly project?: string | undefined;
      /** A key that is unique in the project. A repeated request returns the run that has this key. */
      readonly key: string;
      readonly suite: string;
      readonly branch?: string | undefined;
      readonly command?: string | undefined;
      readonly framework?: string | undefined;
      /** The job that the run belongs to. Default: the calling job. */
      readonly job?: string | undefined;
      /** The number of the attempt of `job`. Default: its last attempt. */
      readonly attempt?: number | undefined;
      /** The duration in milliseconds of a run that is recorded after its end. Default: the time until its result is reported. */
      readonly durationMs?: number | undefined;
      /** The first update. With a `result`, the run is recorded at once. */
      readonly progress?: {
        /** The result of the run. Setting it ends the run. */
        readonly result?: 'passed' | 'failed' | 'incomplete' | 'interrupted' | undefined;
        /** The group of the test workers, which is cancelled with the run. */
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
        /** The root digest of an uploaded tree with the reports and all cases so far. Default: the tree of the previous update. */
        readonly results?: string | undefined;
        readonly problem?: string | undefined;
      } | undefined;
    };
    readonly answer: TestRunView;
  };
  /** List the results of one case in the runs of a suite that ended with a result, newest first */
  readonly 'GET /v1/test-runs/history': {
    readonly query: {
      /** The project. Default: the project of the calling job, or the only project of the token, or else `default`. */
      readonly project?: string | undefined;
      /** The suite of the test runs to examine. */
      readonly suite: string;
      readonly branch?: string | undefined;
      /** The case, as `SUITE#NAME`, or only its name if the suite of the case is empty. */
      readonly case: string;
      /** How many runs are examined, at most 50. */
      readonly limit?: number | string | undefined;
      /** The `nextCursor` of the previous page. */
      readonly cursor?: string | undefined;
      /** The consistency of the read. `stale` answers immediately from the replica of this node, which may be out of date. */
      readonly consistency?: 'linearizable' | 'stale' | undefined;
    };
    readonly answer: {
      readonly items: readonly PastTestCaseView[];
      readonly nextCursor: string | null;
      /** The runs of this page whose results could not be read, because they were evicted or their last copy is on an unreachable member. Absent if there are none. */
      readonly missingRuns?: readonly string[];
    };
  };
  /** Get a test run, with the number of its cases for each verdict */
  readonly 'GET /v1/test-runs/:id': {
    readonly params: {
      readonly id: string;
    };
    readonly query?: {
      /** The consistency of the read. `stale` answers immediately from the replica of this node, which may be out of date. */
      readonly consistency?: 'linearizable' | 'stale' | undefined;
    };
    readonly answer: TestRunView;
  };
  /** List the cases that have a verdict, failed ones first */
  readonly 'GET /v1/test-runs/:id/cases': {
    readonly params: {
      readonly id: string;
    };
    readonly query?: {
      /** Only cases with one of these verdicts. May be repeated. */
      readonly verdict?: string | readonly string[] | undefined;
      /** Only cases whose `SUITE#NAME` contains this text. */
      readonly search?: string | undefined;
      /** Only cases with exactly this `SUITE#NAME`. */
      readonly case?: string | undefined;
      /** Which cases to return. With `slowest`, each page has only the `limit` slowest cases of its part of the run, by their longest attempt. */
      readonly select?: 'all' | 'slowest' | undefined;
      readonly output?: 'include' | 'omit' | undefined;
      /** The size of the page, at most 1000. */
      readonly limit?: number | string | undefined;
      /** The `nextCursor` of the previous page. */
      readonly cursor?: string | undefined;
      /** The consistency of the read. `stale` answers immediately from the replica of this node, which may be out of date. */
      readonly consistency?: 'linearizable' | 'stale' | undefined;
    };
    readonly answer: {
      readonly items: readonly TestCaseView[];
      readonly nextCursor: string | null;
    };
  };
  /** List test runs, newest first */
  readonly 'GET /v1/test-runs': {
    readonly query?: {
      /** The size of the page, at most 1000. */
      readonly limit?: number | string | undefined;
      /** The `nextCursor` of the previous page. */
      readonly cursor?: string | undefined;
      readonly project?: string | undefined;
      readonly suite?: string | undefined;
      readonly branch?: string | undefined;
      readonly state?: 'running' | 'passed' | 'failed' | 'incomplete' | 'interrupted' | 'lost' | undefined;
      readonly job?: string | undefined;
      readonly pipeline?: string | undefined;
      /** Only runs whose workers are in this group. */
      readonly group?: string | undefined;
      /** Only items that have this name or short id, or whose id begins with this text. */
      readonly search?: string | undefined;
      /** The consistency of the read. `stale` answers immediately from the replica of this node, which may be out of date. */
      readonly consistency?: 'linearizable' | 'stale' | undefined;
    };
    readonly answer: {
      readonly items: readonly TestRunView[];
      readonly nextCursor: string | null;
    };
  };
  /** Download a report or an attachment of a test run, or a range of it */
  readonly 'GET /v1/test-runs/:id/files/*': {
    readonly params: {
      readonly id: string;
      readonly '*': string;
    };
    readonly query?: {
      /** The consistency of the read. `stale` answers immediately from the replica of this node, which may be out of date. */
      readonly consistency?: 'linearizable' | 'stale' | undefined;
    };
    readonly answer: AsyncGenerator<Uint8Array, void>;
  };
  /** Replace the results of a test run that the caller created; a run without updates becomes `lost` */
  readonly 'PUT /v1/test-runs/:id/progress': {
    readonly params: {
      readonly id: string;
    };
    readonly query: {
      /** The sequence number of the update. The update is ignored unless its number is higher than the previous one. */
      readonly sequence: number | string;
    };
    readonly body: {
      /** The result of the run. Setting it ends the run. */
      readonly result?: 'passed' | 'failed' | 'incomplete' | 'interrupted' | undefined;
      /** The group of the test workers, which is cancelled with the run. */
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
      /** The root digest of an uploaded tree with the reports and all cases so far. Default: the tree of the previous update. */
      readonly results?: string | undefined;
      readonly problem?: string | undefined;
    };
    readonly answer: TestRunView;
  };
  /** Get a build; its actions are the jobs with the label `invocation` */
  readonly 'GET /v1/invocations/:id': {
    readonly params: {
      readonly id: string;
    };
    readonly query?: {
      /** The consistency of the read. `stale` answers immediately from the replica of this node, which may be out of date. */
      readonly consistency?: 'linearizable' | 'stale' | undefined;
      /** The project of the object. Needed only if its name exists in several of the projects in which the caller has the scope. */
      readonly project?: string | undefined;
    };
    readonly answer: InvocationView;
  };
  /** List the targets, tests, failed actions and output of a build, in the order of its events */
  readonly 'GET /v1/invocations/:id/results': {
    readonly params: {
      readonly id: string;
    };
    readonly query?: {
      /** The consistency of the read. `stale` answers immediately from the replica of this node, which may be out of date. */
      readonly consistency?: 'linearizable' | 'stale' | undefined;
      /** The project of the object. Needed only if its name exists in several of the projects in which the caller has the scope. */
      readonly project?: string | undefined;
      /** Only results of these kinds. May be repeated. */
      readonly kind?: string | readonly string[] | undefined;
      /** Only results in these states. May be repeated. */
      readonly state?: string | readonly string[] | undefined;
      /** Only results whose label contains this text. */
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
  readonly 'GET /v1/invocations': {
    readonly query?: {
      /** The size of the page, at most 1000. */
      readonly limit?: number | string | undefined;
      /** The `nextCursor` of the previous page. */
      readonly cursor?: string | undefined;
      readonly project?: string | undefined;
      /** Only builds with this invocation id: at most one in each project. */
      readonly id?: string | undefined;
      readonly state?: 'running' | 'succeeded' | 'failed' | 'ended' | undefined;
      /** Only builds that this job has reported. */
      readonly job?: string | undefined;
      /** Only items that have this name or short id, or whose id begins with this text. */
      readonly search?: string | undefined;
      /** The consistency of the read. `stale` answers immediately from the replica of this node, which may be out of date. */
      readonly consistency?: 'linearizable' | 'stale' | undefined;
    };
    readonly answer: {
      readonly items: readonly InvocationView[];
      readonly nextCursor: string | null;
    };
  };
  /** Download the events that a build has reported so far */
  readonly 'GET /v1/invocations/:id/events': {
    readonly params: {
      readonly id: string;
    };
    readonly query?: {
      /** The consistency of the read. `stale` answers immediately from the replica of this node, which may be out of date. */
      readonly consistency?: 'linearizable' | 'stale' | undefined;
      /** The project of the object. Needed only if its name exists in several of the projects in which the caller has the scope. */
      readonly project?: string | undefined;
    };
    readonly answer: AsyncGenerator<Uint8Array, void>;
  };
  /** Cancel a pipeline; its group is finished once its jobs have stopped */
  readonly 'POST /v1/pipelines/:id/cancel': {
    readonly params: {
      readonly id: string;
    };
    readonly answer: PipelineView;
  };
  /** Change the pipeline settings of a project; omitted fields are unchanged */
  readonly 'PATCH /v1/pipeline-settings': {
    readonly body?: {
      /** The project. Default: the project of the calling job, or the only project of the token, or else `default`. */
      readonly project?: string | undefined;
      readonly setVariables?: readonly {
        readonly key: string;
        /** The environments whose jobs get the variable, such as `review/*`. */
        readonly scope?: string | undefined;
        readonly value: string;
        /** Whether the value is encrypted, never shown, and masked in logs. Default: true if `protected` or `file` is set. */
        readonly private?: boolean | undefined;
        /** Whether only pipelines of protected refs get the variable. */
        readonly protected?: boolean | undefined;
        /** Whether jobs get the path of a file that contains the value, instead of the value. */
        readonly file?: boolean | undefined;
        /** Whether references to other variables in the value are left unexpanded. */
        readonly raw?: boolean | undefined;
      }[] | undefined;
      readonly removeVariables?: readonly {
        readonly key: string;
        /** The environments whose jobs get the variable, such as `review/*`. */
        readonly scope?: string | undefined;
      }[] | undefined;
      /** Replaces the hosts that `include` may fetch from. Adding one needs the scope `admin`. */
      readonly allowIncludes?: readonly string[] | undefined;
      /** The image for jobs that specify none. Null removes the default image. */
      readonly defaultImage?: string | null | undefined;
    };
    readonly answer: PipelineSettingsView;
  };
  /** Start a pipeline whose plan and sources were uploaded */
  readonly 'POST /v1/pipelines': {
    readonly body: {
      /** The project. Default: the project of the calling job, or the only project of the token, or else `default`. */
      readonly project?: string | undefined;
      readonly name?: string | undefined;
      /** A title to show beside the number of the pipeline. Needs cluster level 4. */
      readonly title?: string | undefined;
      /** The digest of the blob that contains the plan of the pipeline, as `sha256:…`. */
      readonly record: string;
      /** The root digests of the trees that the jobs get. They are not evicted while the pipeline runs. Needs cluster level 5. */
      readonly sources?: readonly string[] | undefined;
      readonly commit?: string | undefined;
      readonly ref?: string | undefined;
      /** The event that started the pipeline, as in `CI_PIPELINE_SOURCE`. */
      readonly source?: string | undefined;
      /** A key that is equal for all pipelines of one ref from one working copy. */
      readonly origin?: string | undefined;
      /** The running job that starts the pipeline. A job that has ended is ignored. Default: the calling job. */
      readonly job?: string | undefined;
      /** The private variables, by the names that the plan uses. They are removed with the pipeline. */
      readonly secrets?: Readonly<Record<string, string>> | undefined;
    };
    readonly answer: PipelineView;
  };
  /** Disconnect a GitLab server; running jobs continue */
  readonly 'DELETE /v1/gitlab-connections/:name': {
    readonly params: {
      readonly name: string;
    };
    readonly answer: undefined;
  };
  /** Delete the pipeline settings of a project; jobs that need a private variable and have not started fail */
  readonly 'DELETE /v1/pipeline-settings': {
    readonly query?: {
      /** The project. Default: the project of the calling job, or the only project of the token, or else `default`. */
      readonly project?: string | undefined;
    };
    readonly answer: undefined;
  };
  /** Get the script and variables of a job of a pipeline, by the id of the job; also needs blobs:read */
  readonly 'GET /v1/pipelines/:id/jobs/:job': {
    readonly params: {
      readonly id: string;
      readonly job: string;
    };
    readonly answer: JobDefinitionView;
  };
  /** Get a pipeline, with its status and the number of its jobs in each status */
  readonly 'GET /v1/pipelines/:id': {
    readonly params: {
      readonly id: string;
    };
    readonly query?: {
      /** The consistency of the read. `stale` answers immediately from the replica of this node, which may be out of date. */
      readonly consistency?: 'linearizable' | 'stale' | undefined;
    };
    readonly answer: PipelineView;
  };
  /** Get the variables, allowed includes and default image of the pipelines of a project */
  readonly 'GET /v1/pipeline-settings': {
    readonly query?: {
      /** The project. Default: the project of the calling job, or the only project of the token, or else `default`. */
      readonly project?: string | undefined;
      /** The consistency of the read. `stale` answers immediately from the replica of this node, which may be out of date. */
      readonly consistency?: 'linearizable' | 'stale' | undefined;
    };
    readonly answer: PipelineSettingsView;
  };
  /** List the GitLab servers whose jobs the cluster runs */
  readonly 'GET /v1/gitlab-connections': {
    readonly query?: {
      /** The consistency of the read. `stale` answers immediately from the replica of this node, which may be out of date. */
      readonly consistency?: 'linearizable' | 'stale' | undefined;
    };
    readonly answer: {
      readonly items: readonly GitlabConnectionView[];
      readonly nextCursor: string | null;
    };
  };
  /** List the stages and jobs of a pipeline, including those that have not started; also needs blobs:read */
  readonly 'GET /v1/pipelines/:id/jobs': {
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
  readonly 'GET /v1/pipelines': {
    readonly query?: {
      /** The size of the page, at most 1000. */
      readonly limit?: number | string | undefined;
      /** The `nextCursor` of the previous page. */
      readonly cursor?: string | undefined;
      readonly project?: string | undefined;
      /** Only pipelines with this number. Each project numbers its pipelines separately. */
      readonly number?: number | string | undefined;
      readonly ref?: string | undefined;
      /** Only pipelines whose commit is or begins with this text. */
      readonly commit?: string | undefined;
      /** Only pipelines whose origin is or begins with this text. */
      readonly origin?: string | undefined;
      readonly status?: string | readonly string[] | undefined;
      /** Only pipelines that this job has started. */
      readonly job?: string | undefined;
      /** Only items that have this name or short id, or whose id begins with this text. */
      readonly search?: string | undefined;
      /** The consistency of the read. `stale` answers immediately from the replica of this node, which may be out of date. */
      readonly consistency?: 'linearizable' | 'stale' | undefined;
    };
    readonly answer: {
      readonly items: readonly PipelineView[];
      readonly nextCursor: string | null;
    };
  };
  /** Start a manual job; the pipeline continues with the rights of the caller */
  readonly 'POST /v1/pipelines/:id/play': {
    readonly params: {
      readonly id: string;
    };
    readonly body: {
      /** The full name of a job, such as `deploy > test`, or the name of its `parallel` definition. */
      readonly job: string;
      readonly variables?: Readonly<Record<string, string>> | undefined;
    };
    readonly answer: StartedJobsView;
  };
  /** Continue a pipeline with the rights of the caller, even one that version 0.2 started */
  readonly 'POST /v1/pipelines/:id/resume': {
    readonly params: {
      readonly id: string;
    };
    readonly body?: {
      /** Whether to resume the pipeline even if it has ended. Jobs that a cancellation kept from starting then run. No job is repeated. */
      readonly reopen?: boolean | undefined;
      /** The details of a pipeline that version 0.2 started, taken from its plan. Ignored for other pipelines. */
      readonly adopt?: {
        readonly commit?: string | undefined;
        readonly ref?: string | undefined;
        /** The event that started the pipeline, as in `CI_PIPELINE_SOURCE`. */
        readonly source?: string | undefined;
        readonly secrets?: readonly string[] | undefined;
      } | undefined;
    };
    readonly answer: PipelineView;
  };
  /** Run jobs of a pipeline again, and then its later stages, with the rights of the caller */
  readonly 'POST /v1/pipelines/:id/retry': {
    readonly params: {
      readonly id: string;
    };
    readonly body?: {
      /** The jobs to run again. Default: all that failed or were cancelled; manual jobs then wait to be played again. */
      readonly jobs?: readonly string[] | undefined;
    };
    readonly answer: StartedJobsView;
  };
  /** Connect a GitLab server, or replace the settings of its connection */
  readonly 'PUT /v1/gitlab-connections/:name': {
    readonly params: {
      readonly name: string;
    };
    readonly body: {
      /** The URL of the server, such as `https://gitlab.example`. */
      readonly url: string;
      /** CA certificates that verify the server, in PEM format. */
      readonly ca?: string | undefined;
      /** The image for jobs that specify none. Needs cluster level 5. */
      readonly defaultImage?: string | undefined;
      /** The jobs of this server may use `docker:dind`, which makes them root on their machines. */
      readonly privileged?: true | undefined;
      /** The runner token from the server (`glrt-…`). */
      readonly token: string;
      /** The maximum number of jobs from this server that are in the cluster at a time. */
      readonly maxJobs?: number | undefined;
      /** Fields of the job spec that apply to all jobs from this server. Jobs without an image run in a sandbox. */
      readonly job?: {
        /** The project of the job. Default: the project of a team's token, or else `default`. */
        readonly project?: string | undefined;
        /** The queue that the job waits in. Default: `default`. */
        readonly queue?: string | undefined;
        /** The resources that the job needs. Default: one processor. */
        readonly resources?: JobResources | undefined;
        /** Limits for all processes of the job together. Without `memory`, the queue decides whether the memory in `resources` is a limit. */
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
        /** The priority of the job, from 0 to 100; higher priorities run first. */
        readonly priority?: number | undefined;
        /** When the job is retried. With `never`, it has at most one attempt, even if its machine is lost. */
        readonly retry?: 'never' | JobRetry | undefined;
        /** How the job is isolated. A `process` sees the machine as any process does. A `sandbox` sees a read-only system, its own files and its own processes. By default, the queue or the machine decides. */
        readonly isolation?: 'process' | 'sandbox' | undefined;
        /** Network access of a job in a sandbox or an image: `outgoing` (default), or `none`, which allows only the API of the cluster. */
        readonly network?: 'outgoing' | 'none' | undefined;
        /** What the token in the job's environment may do. `own`, the default: submit and follow children. `project`: also upload files, use names, images and secrets, and start pipelines and test runs in the job's project, as far as its submitter may. */
        readonly access?: 'own' | 'project' | undefined;
      } | undefined;
    };
    readonly answer: GitlabConnectionView;
  };
}
/** One page of a list. `nextCursor` is null on the last page. */
interface Page<Item> {
  readonly items: readonly Item[];
  readonly nextCursor: string | null;
}
/** Part of a job's output. */
interface LogEvent {
  readonly stream: 'stdout' | 'stderr';
  /** When the data was written, to a quarter of a second. */
  readonly at: string;
  readonly data: Uint8Array;
  /** The position at which the log continues after this event. */
  readonly next?: LogReadPosition;
  /** Marks an event without data that says that this stream was truncated. It follows all output of the attempt. */
  readonly truncated?: true;
}
/** The position of a reader: the attempt, and how many bytes of each output it has read. */
interface LogReadPosition {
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
  /** The previous state, or null for a new job. */
  readonly before: JobState | null;
  readonly name: string | null;
  readonly project: string;
  readonly queue: string;
  readonly labels: Readonly<Record<string, string>>;
  readonly group: string | null;
  readonly parent: string | null;
  /** The number of the last attempt, or 0 if there has been none. */
  readonly attempt: number;
  /** The runner of the last attempt. */
  readonly runner: string | null;
  readonly exitCode: number | null;
  readonly signal: string | null;
  readonly reason: string | null;
}
/** One change of the replicated state, as of that moment. A deleted object is null. */
type EventView = {
  /**
   * The id of the event, as `INDEX.ORDINAL`: the index of the log entry that made the change, and the position among
   * that entry's changes. It is the same at every node.
   */
  readonly id: string;
  readonly at: string;
  /** The id of the object that changed, or the name of a queue. */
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
/** An item in a stream of events. `alive` confirms that all events up to its id were sent. */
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
interface ClientTransportOptions {
  /** The addresses of one or more nodes, as `https://HOST:PORT` or `http://HOST:PORT`, which are tried in turn. */
  readonly urls: readonly string[];
  /** The token that authenticates the requests. */
  readonly token?: string | null;
  /** Replaces the global `fetch`, for tests and for other runtimes. */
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
  /** The path with the query, from the root of the API. It is read again for each try. */
  readonly path: string;
  /**
   * Creates the body for each try, because a stream can be read only once. Calling `progressed` restarts the timeout.
   */
  readonly body?: (progressed: () => void) => RequestBody;
  readonly headers?: Readonly<Record<string, string>>;
  readonly signal?: AbortSignal | undefined;
  /**
   * When the request may be sent again. `always`: it is safe to repeat. `unsent`: only if no node can have received it.
   */
  readonly repeat: 'always' | 'unsent';
  /** How long the server was asked to wait; the time for the answer starts after it. */
  readonly waitsMs?: number;
  /** The time allowed for sending the body. It grows after each timeout, because the link may only be slow. */
  readonly sendsMs?: number;
  /** Overrides the transport's `unreachableMs`, for callers that continue after a restart. */
  readonly unreachableMs?: number;
  /** Overrides the transport's `busyMs`. */
  readonly busyMs?: number;
  /** Until this time of `performance.now`, the request is repeated while a member answers that it has no quorum. */
  readonly awaitsQuorumUntil?: number | undefined;
}
/** Sends requests to the node that answered last, and to the next one while that is unreachable. */
declare class Transport {
  #private;
  /** @throws TypeError when there is no address, one is not a URL, or an option is unknown */
  constructor(options: ClientTransportOptions);
  /** The URL at which the next request starts, and the token, for callers that open a WebSocket themselves. */
  get address(): {
    readonly url: string;
    readonly token: string | null;
  };
  /**
   * The `awaitsQuorumUntil` of a followed stream. Such a stream waits for a quorum indefinitely, but only once the
   * cluster has served this client. Before that it fails like other requests.
   */
  get followsUntil(): number | undefined;
  /**
   * Sends a request, and returns what `read` makes of the first answer with status 2xx. A connection that breaks while
   * `read` runs counts as lost.
   * @throws ApiError, UnreachableError, OutcomeUnknownError, ProtocolError, or the signal's reason
   */
  send<Value>(request: ApiRequest, read: (response: FetchedResponse) => Promise<Value> | Value): Promise<Value>;
  /**
   * Makes further requests start at another node.
   * @param url the address of a node that has failed, or the URL of its response
   */
  leave(url: string): void;
}
interface CallOptions {
  /** Aborts the call, which then rejects with the reason of the signal. */
  readonly signal?: AbortSignal;
}
interface DownloadOptions extends CallOptions {
  /** The number of bytes to skip. A node cannot verify a partial download, so check the hash of the whole content. */
  readonly offset?: number;
}
interface ReadOptions extends CallOptions {
  /** With `stale`, the node answers at once from its own replica, which may be out of date. */
  readonly consistency?: 'linearizable' | 'stale';
}
interface WaitOptions extends CallOptions {
  /** How long to wait. After this time the call returns the current state. By default it waits indefinitely. */
  readonly timeoutMs?: number;
}
interface PageQuery {
  /** The maximum number of items on the page. */
  readonly limit?: number;
  /** The `nextCursor` of the previous page. */
  readonly cursor?: string;
}
/** What each endpoint accepts and answers, by `METHOD PATH`. */
interface Endpoints extends CoreEndpoints, LayerEndpoints {}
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
  /**
   * Requests with the same key take effect only once. This applies to endpoints that read the header `Idempotency-Key`.
   */
  readonly idempotencyKey?: string | undefined;
  /**
   * When the request may be sent again. `always`: it is safe to repeat. `unsent`: only if it is certain that no node
   * has received it. By default, POST, PATCH and DELETE without an idempotency key are `unsent`.
   */
  readonly repeat?: ApiRequest['repeat'];
  /** How long the node may take to respond, in addition to the usual timeout. */
  readonly waitsMs?: number;
  readonly signal?: AbortSignal | undefined;
}
type PartsOf<Name extends keyof Endpoints> = Omit<Endpoints[Name], 'answer'>;
/** The arguments of a call. The request is optional if the endpoint needs no parameter and no body. */
type RequestOf<Name extends keyof Endpoints> = Record<never, never> extends PartsOf<Name> ? [request?: PartsOf<Name> & RequestOptions] : [request: PartsOf<Name> & RequestOptions];
interface CallsOptions {
  /** How long a wait or a followed log keeps retrying while no node is reachable. */
  readonly reconnectMs: number;
  readonly warn: (message: string) => void;
}
/** Calls endpoints by their `METHOD PATH`. All methods throw the errors of client-error.ts. */
declare class Calls {
  #private;
  readonly transport: Transport;
  readonly reconnectMs: number;
  readonly warn: CallsOptions['warn'];
  constructor(transport: Transport, { reconnectMs, warn }: CallsOptions);
  call<Name extends JsonEndpoint>(name: Name, ...request: RequestOf<Name>): Promise<AnswerOf<Name>>;
  /** Repeats a long poll until `isOver` accepts its answer or the time has passed. */
  poll<Name extends 'GET /v1/jobs/:id/wait' | 'GET /v1/groups/:id/wait'>(name: Name, id: string, isOver: (value: AnswerOf<Name>) => boolean, { timeoutMs, signal, ...others }: WaitOptions): Promise<AnswerOf<Name>>;
  /** Returns the bytes of a response as they arrive. Reading them throws UnreachableError if the connection breaks. */
  bytes<Name extends BytesEndpoint>(name: Name, ...request: RequestOf<Name>): Promise<Bytes>;
  /** Works like `bytes`, but skips the bytes before the offset. */
  bytesFrom<Name extends BytesEndpoint>(offset: number, name: Name, ...request: RequestOf<Name>): Promise<Bytes>;
}
/** The two ways to filter by labels. All that are given must match. */
interface LabelFilter {
  /** The required labels, by name. */
  readonly labels?: Readonly<Record<string, string>>;
  /** The required labels as in the HTTP API: `NAME=VALUE`. */
  readonly label?: string | readonly string[] | undefined;
}
interface ProjectOption {
  /**
   * Filters a list. For a single object, the project is needed only if several of the caller's projects use the name.
   */
  readonly project?: string | undefined;
}
interface EventSource {
  readonly transport: Transport;
  /** How long to try again while no node is reachable. */
  readonly reconnectMs: number;
  /** A connection is replaced when nothing has arrived for this long. A node sends something more often than that. */
  readonly silentMs: number;
}
interface EventOptions extends LabelFilter {
  /**
   * The kinds of events to follow. Default: all that the token may read, except `pipeline`, `testRun`, `pool` and
   * `machine`.
   */
  readonly kinds?: readonly EventKind[];
  /** Selects only the changes of jobs to one of these states. */
  readonly states?: readonly JobState[];
  /** An alias of `kinds`, as the HTTP API names it. */
  readonly kind?: EventKind | readonly EventKind[];
  /** An alias of `states`, as the HTTP API names it. */
  readonly state?: JobState | readonly JobState[];
  readonly job?: string;
  readonly project?: string;
  readonly queue?: string;
  readonly group?: string;
  readonly parent?: string;
  readonly testRun?: string;
  /** The id of an event, or a log index, after which the stream starts. By default it starts now. */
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
  /** A connection is replaced when nothing has arrived for this long. */
  readonly silentMs: number;
}
/** Follows the changes in the cluster. */
declare class EventsClient {
  #private;
  constructor(calls: Calls, { silentMs }: EventsClientOptions);
  /**
   * Yields changes as they happen, each `event` once. A `gap` means that some events were lost, so the current state
   * must be read again. It ends when the signal aborts or the loop is left.
   */
  follow(options?: EventOptions): ReturnType<typeof followEvents>;
}
interface ConnectOptions extends CallOptions {
  /** A TCP port on the loopback interface of the job. */
  readonly port: number;
}
/** A TCP connection to a port of a running job. A lost connection to a node is replaced without a loss of data. */
interface JobConnection {
  /**
   * The data that the job sends. The stream ends when the job closes its direction, and fails if data may be missing.
   */
  readonly readable: ReadableStream<Uint8Array>;
  /** The data that the job receives. Closing the stream closes only this direction. */
  readonly writable: WritableStream<Uint8Array>;
  /** Resolves when both directions are closed, or when the job has closed its own and ended. Otherwise it rejects. */
  readonly closed: Promise<void>;
  /** Resets the connection, as cancelling or aborting one of its streams does. Data in transit is lost. */
  close(): void;
}
interface TerminalSize {
  readonly columns: number;
  readonly rows: number;
}
/** How a command in a job ended. */
interface ExecEnd {
  /** The exit code, or null if a signal ended the command. */
  readonly exitCode: number | null;
  readonly signal: string | null;
  /** The job has ended, and the command with it. */
  readonly jobEnded?: true;
}
interface ExecOptions extends CallOptions {
  /** The program and its arguments. No shell interprets them. */
  readonly command: readonly string[];
  /** Gives the command a terminal, whose `type` is the value of the variable TERM. By default it gets three pipes. */
  readonly terminal?: TerminalSize & {
    readonly type?: string;
  };
  /**
   * With `job`, the command does the work of the job, whose own command only waits for it. Its output is added to the
   * log of the job.
   */
  readonly role?: 'job';
}
/** A command in a running job. */
interface ExecSession {
  /**
   * Yields the output of the command in order, and returns how it ended. A terminal has no `stderr`. While the output
   * is not read, the command waits.
   *
   * A lost connection is replaced. If that fails, the command ends, and this throws UnreachableError or ApiError.
   */
  readonly output: AsyncGenerator<{
    readonly stream: 'stdout' | 'stderr';
    readonly data: Uint8Array;
  }, ExecEnd>;
  /** Writes to standard input, and resolves when more can be written. */
  write(data: Uint8Array): Promise<void>;
  /** Closes standard input. With a terminal, send Ctrl-D instead. */
  endInput(): void;
  /** Changes the size of the terminal. */
  resize(size: TerminalSize): void;
  /** Ends the command. */
  close(): void;
}
interface LogOptions {
  readonly stream?: 'stdout' | 'stderr' | 'both';
  /** Keeps streaming until the job is final, through its retries unless `attempt` names one. */
  readonly follow?: boolean;
  /** Starts with this number of lines from the end. */
  readonly tail?: number;
  /** The number of the attempt. Default: the last one. */
  readonly attempt?: number;
  /** The attempt to start with, if `attempt` is left out. It saves a request for a job that was just submitted. */
  readonly fromAttempt?: number;
  /** Receives the final job if following the log has fetched it, which saves the request of `wait`. */
  readonly onFinal?: (job: JobView) => void;
  readonly signal?: AbortSignal;
}
/** Part of a job's output, with the attempt that wrote it. */
interface LogChunk extends LogEvent {
  readonly attempt: number;
}
interface BatchOptions {
  /**
   * Each line is accepted only once under one key, however often it is sent. By default the client generates a key, so
   * that it can continue after a lost connection.
   */
  readonly idempotencyKey?: string;
  /** The number of the first line, for a batch that is submitted in parts under one key. Default: 1. */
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
   * The owner of the idempotency key. Default: `token`. With `group`, clients with different tokens get the same job
   * for one key. That needs an `idempotencyKey`, and a `group` in the spec.
   */
  readonly keyScope?: 'token' | 'group';
}
/** The filters of a list. A job must match all that are given. */
interface JobQuery extends Omit<QueryOf<'GET /v1/jobs'>, 'state' | 'label' | 'limit' | 'cursor'>, LabelFilter, PageQuery {
  /** A job must have one of these states. */
  readonly state?: JobState | readonly JobState[] | undefined;
}
/** The jobs to cancel. */
type CancelFilter = BodyOf<'POST /v1/jobs/cancel'>;
interface OutputQuery extends PageQuery {
  /** The number of the attempt. Default: the last one. */
  readonly attempt?: number;
  /** Lists only the file with this path. */
  readonly path?: string;
}
interface JobsClientOptions {
  /** A connection that follows a log is replaced when nothing has arrived for this long. */
  readonly silentMs: number;
}
interface RunOptions extends SubmitOptions {
  /** The maximum size of stdout, and of stderr, in bytes. Default: 16 MiB. */
  readonly maxOutputBytes?: number;
}
/** A job that is final, with what its last attempt wrote. */
interface RanJob {
  readonly job: JobView;
  readonly stdout: string;
  readonly stderr: string;
}
type BatchAnswers = AsyncGenerator<BatchLine, void>;
/** Submits and manages jobs. Each job is a command that runs on a machine with enough free resources. */
declare class JobsClient {
  #private;
  constructor(calls: Calls, { silentMs }: JobsClientOptions);
  /**
   * Submits a job, and resolves once a majority of the cluster has it.
   * @throws ApiError `invalidRequest`, whose problem names the `field` at fault
   */
  submit(spec: JobSpec, { idempotencyKey, keyScope, signal, ...others }?: JobSubmitOptions): Promise<JobView>;
  /**
   * Submits a job, waits until it ends, and returns it with its output. A failed job is a result too. An error or the
   * signal cancels the job.
   * @throws RangeError if the job writes more than `maxOutputBytes`
   */
  run(spec: JobSpec, { maxOutputBytes, ...options }?: RunOptions): Promise<RanJob>;
  /**
   * Submits a list of jobs, and yields their answers in order. Awaiting the result waits until all jobs are submitted,
   * and gives the same answers.
   */
  submitAll(specs: readonly BatchJobSpec[], options?: BatchOptions): BatchAnswers & PromiseLike<BatchAnswers>;
  /**
   * Submits any number of jobs, even if nothing iterates. The answers come in order while jobs are still being sent.
   */
  submitAll(specs: AsyncIterable<BatchJobSpec>, options?: BatchOptions): BatchAnswers;
  /** Works like `submitAll` for specs that are already JSON, one per line. The node validates them. */
  submitLines(lines: AsyncIterable<string>, options?: BatchOptions): AsyncGenerator<BatchLine, void>;
  /**
   * Returns a job. Final jobs are kept for their `retention`.
   * @throws ApiError `notFound` if there is no such job
   */
  get(id: string, { signal, ...others }?: CallOptions): Promise<JobView>;
  /** Returns one page of jobs, newest first. */
  list(query?: JobQuery, { signal, ...others }?: CallOptions): Promise<Page<JobView>>;
  /** Yields the jobs of all pages, newest first. `limit` is the size of each page. */
  all(query?: JobQuery, options?: CallOptions): AsyncGenerator<JobView, void>;
  /** Waits until the job is final, and returns it. At the timeout, returns it as it is. */
  wait(id: string, options?: WaitOptions): Promise<JobView>;
  /**
   * Cancels a job. A running job becomes final some time after the answer. With `mode: 'queued'`, the job is cancelled
   * only if it is still waiting or queued.
   * @throws ApiError `alreadyFinal` if the job has ended
   */
  cancel(id: string, { mode, signal, ...others }?: CallOptions & {
    readonly mode?: 'any' | 'queued';
  }): Promise<JobView>;
  /**
   * Cancels the unfinished jobs that have all the `labels`, and returns their number. At least one label is required.
   */
  cancelAll(filter: CancelFilter, { signal, ...others }?: CallOptions): Promise<number>;
  /** Gives a job that ended without success another attempt. */
  retry(id: string, { signal, ...others }?: CallOptions): Promise<JobView>;
  /** Deletes a final job, so that its outputs and logs no longer count for its project. */
  delete(id: string, { signal, ...others }?: CallOptions): Promise<void>;
  /** Explains why a job is in its current state. */
  explain(id: string, { signal, ...others }?: CallOptions): Promise<ExplanationView>;
  /** Returns one page of the output files of a job. */
  outputs(id: string, query?: OutputQuery, { signal, ...others }?: CallOptions): Promise<OutputsView>;
  /** Yields all output files of a job, each folder before its contents. */
  allOutputs(id: string, { attempt, ...filter }?: OutputQuery, options?: CallOptions): AsyncGenerator<OutputItem, void>;
  /**
   * Downloads one output file, and returns its bytes as they arrive.
   * @throws UnreachableError if the connection breaks
   */
  output(id: string, path: string, { attempt, path: _path, limit: _limit, cursor: _cursor, ...otherFields }?: OutputQuery, { signal, offset, ...others }?: DownloadOptions): Promise<AsyncGenerator<Uint8Array, void>>;
  /**
   * Starts a command in a running job. The command ends with the job, or when the connection is closed. This needs a
   * runtime with WebSocket: a browser, Node 22, or Node 20 with `--experimental-websocket`.
   */
  exec(id: string, options: ExecOptions): Promise<ExecSession>;
  /**
   * Opens a TCP connection to a port on the loopback interface of a running job. This needs the same rights and runtime
   * as `exec`.
   * @throws ApiError `wrongState` if the job has not started, or nothing listens on the port
   */
  connect(id: string, options: ConnectOptions): Promise<JobConnection>;
  /** Yields the log of a job: each byte once, in order within its stream, over as many connections as needed. */
  logs(id: string, options?: LogOptions): AsyncGenerator<LogChunk, void>;
  /** Returns lines of the log by their numbers. A negative `from` counts from the end. */
  logLines(id: string, query?: QueryOf<'GET /v1/jobs/:id/logs/lines'>, { signal, ...others }?: CallOptions): Promise<LogLinesView>;
  /** Returns the number of lines, the sections and the first error of the log. */
  logOutline(id: string, query?: QueryOf<'GET /v1/jobs/:id/logs/outline'>, { signal, ...others }?: CallOptions): Promise<LogOutlineView>;
  /** Returns the numbers of the lines that contain a text. It searches until it has `limit` lines or the log ends. */
  searchLog(id: string, query: QueryOf<'GET /v1/jobs/:id/logs/search'>, { signal, ...others }?: CallOptions): Promise<LogMatchesView>;
}
/** How a job ended. `JobsClient.get` returns everything else about it. */
interface EndedJob extends Pick<JobView, 'id' | 'exitCode' | 'signal' | 'reason'> {
  readonly state: FinalState;
  /** The number of attempts that the job had. */
  readonly attempt: number;
  /** The runner of the last attempt, or null if there was no attempt. */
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
  /** The maximum number of items that have been read but whose results have not been consumed. Default: 1000. */
  readonly ahead: number;
  /**
   * The order of the results. `finished`, the default, yields each as soon as it is known. `items` keeps the items'
   * order.
   */
  readonly order: 'finished' | 'items';
}
interface MapOptions extends Omit<BodyOf<'POST /v1/groups'>, 'lease'>, Partial<MappingOptions> {
  /**
   * The jobs are cancelled when the program has been dead or blocked for this long, such as `30s`. With null, they
   * never are. Default: `5m` if the cluster supports leases, but null if there is an `idempotencyKey`.
   */
  readonly lease?: string | null | undefined;
  /**
   * Identifies the whole run. A program that starts again within a day with the same key, items and specs continues
   * where it was. Only the items whose jobs were cancelled with the loop run again.
   */
  readonly idempotencyKey?: string;
  /** Cancels all jobs that are not final when it aborts. */
  readonly signal?: AbortSignal;
}
type GroupRequest = BodyOf<'POST /v1/groups'>;
interface GroupsClientDependencies {
  readonly jobs: JobsClient;
  readonly events: EventsClient;
}
/** Manages groups, which are sets of jobs that accept more until they are closed. */
declare class GroupsClient {
  #private;
  constructor(calls: Calls, others: GroupsClientDependencies);
  /**
   * Creates a group, and resolves once a majority of the cluster has it. A job joins it by naming it as `group` in its
   * spec.
   */
  create(request?: GroupRequest, { idempotencyKey, signal, ...others }?: SubmitOptions): Promise<GroupView>;
  /** Returns the group with the number of its jobs in each state. */
  get(id: string, { signal, ...others }?: CallOptions): Promise<GroupView>;
  /** Returns one page of groups, newest first. */
  list(query?: QueryOf<'GET /v1/groups'>, { signal, ...others }?: CallOptions): Promise<Page<GroupView>>;
  /** Closes the group, so that it accepts no more jobs. */
  close(id: string, { signal, ...others }?: CallOptions): Promise<GroupView>;
  /** Closes the group and cancels its jobs. */
  cancel(id: string, { signal, ...others }?: CallOptions): Promise<GroupView>;
  /**
   * Renews the lease of the group.
   * @throws ApiError `leaseExpired` if it is too late
   */
  renew(id: string, { signal, ...others }?: CallOptions): Promise<GroupView>;
  /**
   * Keeps renewing the lease of the group, even through outages. It resolves when the signal aborts, or when the group
   * has no lease to renew, as after it has finished.
   * @throws ApiError if the cluster refuses a renewal, for example with `leaseExpired`
   */
  keepLease(group: GroupView, { signal, ...others }?: CallOptions): Promise<void>;
  /**
   * Waits until the group is closed and all its jobs are final, and returns it. At the timeout, returns it as it is.
   */
  wait(id: string, options?: WaitOptions): Promise<GroupView>;
  /**
   * Runs a job for each item, in a new group, and yields each item with the result of its job. A failed job is a result
   * too.
   *
   * Items are read while jobs run, but at most `ahead` beyond the results that were consumed, so the source may be
   * endless. That limit does not apply until a loop over the results begins. Leaving the loop early, an error or the
   * signal cancels the jobs that are not final.
   * @param toSpec called once for each item, in order
   * @throws ApiError if a job is refused; whatever `items` or `toSpec` threw; the other errors of this client if no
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
  create(request: PipelineRequest, { idempotencyKey, signal, ...others }?: SubmitOptions): Promise<PipelineView>;
  /** Returns one page of pipelines, newest first. */
  list(query?: PipelineQuery, { signal, ...others }?: CallOptions): Promise<Page<PipelineView>>;
  /**
   * Returns a pipeline.
   * @throws ApiError with the status 404 if there is none, or if it is from version 0.2 and was not resumed yet
   */
  get(id: string, { signal, ...others }?: CallOptions): Promise<PipelineView>;
  /** Returns all stages and one page of the jobs, including jobs that have not started. */
  jobs(id: string, query?: PageQuery, { signal, ...others }?: CallOptions): Promise<PipelineJobsView>;
  /**
   * Returns the script and variables of a job as its author wrote them.
   * @param job the id of the job in the cluster
   */
  jobDefinition(id: string, job: string, { signal, ...others }?: CallOptions): Promise<JobDefinitionView>;
  /** Starts a manual job. The pipeline continues with the rights of the caller. */
  play(id: string, body: BodyOf<'POST /v1/pipelines/:id/play'>, { signal, ...others }?: CallOptions): Promise<StartedJobsView>;
  /** Runs jobs again, by default all that failed or were cancelled, and then the later stages. */
  retry(id: string, body?: BodyOf<'POST /v1/pipelines/:id/retry'>, { signal, ...others }?: CallOptions): Promise<StartedJobsView>;
  /**
   * Continues a pipeline with the rights of the caller. A pipeline that has ended stays as it is, unless `reopen` is
   * set.
   */
  resume(id: string, body?: BodyOf<'POST /v1/pipelines/:id/resume'>, { signal, ...others }?: CallOptions): Promise<PipelineView>;
  /**
   * Cancels a pipeline. Its status is `canceled` at once, and `groups.wait(id)` resolves when its jobs have stopped.
   */
  cancel(id: string, { signal, ...others }?: CallOptions): Promise<PipelineView>;
  /** Returns the settings that apply to all pipelines of a project. They are empty if the project has none. */
  settings({ project, signal, ...others }?: CallOptions & ProjectOption): Promise<PipelineSettingsView>;
  /** Changes the pipeline settings of a project. Omitted fields are unchanged. */
  changeSettings(body: PipelineSettingsChange, { signal, ...others }?: CallOptions): Promise<PipelineSettingsView>;
  /** Deletes the pipeline settings of a project. */
  deleteSettings({ project, signal, ...others }?: CallOptions & ProjectOption): Promise<void>;
}
type TestRunQuery = QueryOf<'GET /v1/test-runs'>;
type TestCaseQuery = QueryOf<'GET /v1/test-runs/:id/cases'>;
type TestHistoryQuery = QueryOf<'GET /v1/test-runs/history'>;
type TestRunRequest = BodyOf<'POST /v1/test-runs'>;
type TestRunUpdate = BodyOf<'PUT /v1/test-runs/:id/progress'>;
/** One page of the history of a case. */
interface TestHistoryPage extends Page<PastTestCaseView> {
  /** The ids of the runs on this page whose results no reachable member has. Absent: none. */
  readonly missingRuns?: readonly string[] | undefined;
}
/**
 * Reads and writes the records of test runs, with their cases and reports. The cluster must be at level 3 or higher.
 */
declare class TestRunsClient {
  #private;
  constructor(calls: Calls);
  /** Returns one page of test runs, newest first. */
  list(query?: TestRunQuery, { signal, ...others }?: CallOptions): Promise<Page<TestRunView>>;
  get(id: string, { consistency, signal, ...others }?: ReadOptions): Promise<TestRunView>;
  /** Returns one page of the cases of a run, failed ones first. More may follow unless `nextCursor` is null. */
  cases(id: string, query?: TestCaseQuery, { signal, ...others }?: CallOptions): Promise<Page<TestCaseView>>;
  /** Returns one page of the results of a case in the runs of a suite, newest first. */
  history(query: TestHistoryQuery, { signal, ...others }?: CallOptions): Promise<TestHistoryPage>;
  /**
   * Downloads a file of a test run.
   * @param path one of the `reports` of the run, or the path of an attachment
   */
  file(id: string, path: string, { signal, ...others }?: CallOptions): Promise<AsyncGenerator<Uint8Array, void>>;
  /**
   * Cancels a test run and its workers.
   * @throws ApiError `alreadyFinal` if the run has ended in another way
   */
  cancel(id: string, { signal, ...others }?: CallOptions): Promise<TestRunView>;
  /** Creates the record of a test run, or returns the existing one if the project has a run with this `key`. */
  create(body: TestRunRequest, { signal, ...others }?: CallOptions): Promise<TestRunView>;
  /**
   * Records the progress of a test run.
   * @param sequence a number that is higher than in the previous update
   */
  update(id: string, sequence: number, body: TestRunUpdate, { signal, ...others }?: CallOptions): Promise<TestRunView>;
}
/** Reads builds, as reported by the tools that run them. Their actions are the jobs with the label `invocation`. */
declare class InvocationsClient {
  #private;
  constructor(calls: Calls);
  /** Returns one page of builds, newest first. */
  list(query?: QueryOf<'GET /v1/invocations'>, { signal, ...others }?: CallOptions): Promise<Page<InvocationView>>;
  get(id: string, { project, signal, ...others }?: CallOptions & ProjectOption): Promise<InvocationView>;
  /**
   * Downloads the events of a build so far, in the format of Bazel's binary event file.
   * @throws UnreachableError if the connection breaks
   */
  events(id: string, { project, signal, ...others }?: CallOptions & ProjectOption): Promise<AsyncGenerator<Uint8Array, void>>;
}
/** When an attempt ran. `endedAt` is null while it runs. */
interface AttemptTimes {
  readonly startedAt: string;
  readonly endedAt: string | null;
}
/** One line of the job tree, as plain data. Its texts come from users, and are not escaped. */
interface TreeNode {
  readonly kind: 'pipeline' | 'stage' | 'trigger' | 'job' | 'group' | 'testRun' | 'build';
  /** The id of the object. It is null for a stage, and for a job of a pipeline that was not submitted. */
  readonly id: string | null;
  readonly project: string;
  readonly name: string | null;
  /** The number and the title of a pipeline, to show instead of its name. */
  readonly label?: string;
  /** The state as the API reports it for this kind. A job of a pipeline that waits in the cluster is `pending`. */
  readonly state: string;
  /** A short remark, such as why the object has failed or cannot advance. */
  readonly detail: string | null;
  readonly startedAt: string | null;
  readonly finishedAt: string | null;
  /** The times of the last attempt, for a job that has started. */
  readonly lastAttempt?: AttemptTimes;
  /**
   * The counts of jobs by state, of test cases by verdict, or of a build's `actions` and how many were `cached`. Zeros
   * are left out.
   */
  readonly counts: Counts;
  /** The group of the workers of a test run, or the one that a job belongs to. */
  readonly group: string | null;
  /** The nodes below this one, or null if they were not loaded. */
  readonly children: TreeLevel | null;
}
/** The nodes directly below one node of the job tree. */
interface TreeLevel {
  readonly nodes: readonly TreeNode[];
  /** A summary of the nodes that a large level leaves out, or null if it is complete. */
  readonly folded: Folded | null;
}
/** A summary of the nodes that are omitted from a level of the job tree because the level is too large. */
interface Folded {
  /** The number of omitted nodes in each state. */
  readonly counts: Counts;
  /** Whether there are more nodes than were counted. */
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
/**
 * Reads the job tree: pipelines with their stages and jobs, and what these have started. The tree is read with several
 * requests, so it is not a consistent snapshot.
 */
declare class JobTreeClient {
  #private;
  constructor(clients: JobTreeDependencies);
  /** Returns the pipeline, job, group, test run or build with this whole id, without its children, or null. */
  find(id: string, { project, ...call }?: CallOptions & {
    readonly project?: string;
  }): Promise<TreeNode | null>;
  /** Loads the level below a node. For a pipeline, the level includes the jobs of all its stages. */
  children(node: TreeNode, call?: CallOptions): Promise<TreeLevel>;
  /**
   * Returns the node with all levels below it. The children of at most 500 nodes are loaded, upper levels first, and
   * the other nodes have no `children`. A node that belongs below several others appears only below the highest.
   */
  load(root: TreeNode, call?: CallOptions): Promise<TreeNode>;
}
/** Manages the tokens that authorize requests. */
declare class TokensClient {
  #private;
  constructor(calls: Calls);
  /** Lists all tokens. Their secrets are not included, because they are shown only once. */
  list({ signal, ...others }?: CallOptions): Promise<readonly TokenView[]>;
  /**
   * Creates a token. Its secret is returned only this once.
   * @param request `ttl` is a duration such as `12h`; by default the token does not expire
   */
  create(request: BodyOf<'POST /v1/tokens'>, { signal, ...others }?: CallOptions): Promise<CreatedToken>;
  /** Returns whether the token of this client has a scope in a project, or in the whole cluster if none is given. */
  can(scope: Scope, { project, signal, ...others }?: CallOptions & {
    readonly project?: string;
  }): Promise<boolean>;
  /** Creates a token with which nodes join the cluster. */
  createForJoining(request?: BodyOf<'POST /v1/tokens/join'>, { signal, ...others }?: CallOptions): Promise<CreatedJoinToken>;
  /**
   * Replaces a token by one with the same name and rights, which takes over its schedules and connections.
   * @param request `grace` is how long the old token stays valid; by default it is revoked
   */
  rotate(id: string, request?: BodyOf<'POST /v1/tokens/:id/rotate'>, { signal, ...others }?: CallOptions): Promise<CreatedToken>;
  /** Returns what would stop working if the token were revoked with the same options. */
  uses(id: string, { created, signal, ...others }?: CallOptions & {
    readonly created?: 'keep' | 'revoke';
  }): Promise<TokenUsesView>;
  /**
   * Revokes a token, so that requests with it are refused from now on.
   * @param options `created: 'revoke'` also revokes the tokens that were created with it
   */
  revoke(id: string, { created, signal, ...others }?: CallOptions & {
    readonly created?: 'keep' | 'revoke';
  }): Promise<void>;
}
/** Identifies a secret. `project` is `default` when it is left out. */
interface SecretReference {
  readonly name: string;
  readonly project?: string | undefined;
}
/** Manages secrets. Their values are only sent to the cluster: no answer contains one. */
declare class SecretsClient {
  #private;
  constructor(calls: Calls);
  /** Lists the secrets of a project, or of all projects if none is named. */
  list(query?: {
    readonly project?: string | undefined;
  }, { consistency, signal, ...others }?: ReadOptions): Promise<readonly SecretView[]>;
  /** Creates a secret, or replaces the one with the same name. */
  set({ name, project }: SecretReference, value: string, { signal, ...others }?: CallOptions): Promise<SecretView>;
  /** Deletes a secret. Jobs that name it and have not started will fail. */
  delete({ name, project }: SecretReference, { signal, ...others }?: CallOptions): Promise<void>;
}
/** Selects entries of the audit log. An entry must match all fields that are given. */
type AuditFilter = QueryOf<'GET /v1/audit/stream'>;
type AuditQuery = Omit<QueryOf<'GET /v1/audit'>, 'consistency'>;
/** The audit log: who did what, from where, and whether it was allowed. */
declare class AuditClient {
  #private;
  constructor(calls: Calls, { silentMs }: {
    readonly silentMs: number;
  });
  /** Returns one page of entries, newest first. */
  list(query?: AuditQuery, { consistency, signal, ...others }?: ReadOptions): Promise<AuditPageView>;
  /** Yields new entries as they are written, each once. It ends when the signal aborts or the loop is left. */
  follow(filter?: AuditFilter, { signal, ...others }?: CallOptions): AsyncGenerator<AuditEntryView, void>;
}
interface PutOptions extends CallOptions {
  /**
   * How long one request with the whole blob may take. With `onSent`, it is how long the request may stall, and
   * defaults to a minute.
   */
  readonly transferMs?: number;
  /** Called with the number of bytes of a `Blob` that were sent so far. The number falls when some are sent again. */
  readonly onSent?: ((bytes: number) => void) | undefined;
}
/** Uploads and downloads blobs, which are bytes that are stored under their SHA-256 hash. */
declare class BlobsClient {
  #private;
  constructor(calls: Calls);
  /**
   * Uploads a blob under its hash.
   * @param body a `Blob`, which is sent in parts if its request is cut, or a function that creates the body for each
   * try
   */
  put(hash: string, body: Blob | (() => RequestBody), options?: PutOptions): Promise<void>;
  /**
   * Uploads several blobs with one request. None may be empty or larger than 256 KiB.
   * @returns their names, as `sha256:…`, which the caller must compare with the expected ones
   */
  putAll(blobs: readonly Uint8Array[], { signal, ...others }?: CallOptions): Promise<readonly string[]>;
  /**
   * Returns the size of a blob.
   * @throws ApiError `notFound` if no node has it
   */
  stat(hash: string, { signal, ...others }?: CallOptions): Promise<{
    readonly size: number;
  }>;
  /** Returns those of the names, given as `sha256:…`, whose blobs no node has. */
  missing(names: readonly string[], { signal, ...others }?: CallOptions): Promise<readonly string[]>;
  /**
   * Downloads a blob, and returns its bytes as they arrive. The caller must check their hash.
   * @throws UnreachableError if the connection breaks
   */
  get(hash: string, { signal, offset, ...others }?: DownloadOptions): Promise<AsyncGenerator<Uint8Array, void>>;
}
interface RoleRequest {
  readonly id: string;
  /** `voter` promotes a learner, `learner` demotes a voter permanently, `automatic` lets the leader decide again. */
  readonly role: 'voter' | 'learner' | 'automatic';
  /** Makes the change even if no majority of the voters would be alive. */
  readonly force?: boolean;
}
/** Manages the cluster: its members, who votes and who leads. */
declare class ClusterClient {
  #private;
  constructor(calls: Calls);
  /**
   * Returns the members, leader and warnings of the cluster. With `stale`, a node answers even if there is no leader.
   */
  get({ consistency, signal, ...others }?: ReadOptions): Promise<ClusterView>;
  /** Returns the number of jobs by state, and totals since the cluster was created. */
  stats({ consistency, signal, ...others }?: ReadOptions): Promise<StatsView>;
  /** Changes the role of a member, and resolves once the member has it. */
  setRole(request: RoleRequest, { signal, ...others }?: CallOptions): Promise<ClusterView>;
  /** Creates a join token for one machine, with the command to run there. `ttl` is a duration, by default one hour. */
  invite(request?: {
    readonly ttl?: string;
  }, { signal, ...others }?: CallOptions): Promise<InvitationView>;
  /** Removes a member permanently. With `force`, it does so even if no majority of the voters would be alive. */
  remove(id: string, { force, signal, ...others }?: CallOptions & {
    readonly force?: boolean;
  }): Promise<ClusterView>;
  /** Transfers leadership to a voter, and resolves once that member leads. */
  transferLeadership(to: string, { signal, ...others }?: CallOptions): Promise<ClusterView>;
  /** Raises the cluster to the highest level that all members support. After that, no member can be downgraded. */
  upgrade({ signal, ...others }?: CallOptions): Promise<ClusterView>;
  /** Replaces the cluster key and revokes all join tokens. Resolves once every member refuses the old key. */
  rotateKey({ signal, ...others }?: CallOptions): Promise<RotatedKey>;
  /**
   * Changes settings of the cluster. Omitted fields are unchanged.
   * @param settings `replaceDeadAfter` is a duration, `automatic` or `never`; `upgradeAfter` is a duration or `never`
   */
  set(settings: {
    readonly voters?: number;
    readonly replaceDeadAfter?: string;
    readonly upgradeAfter?: string;
    /** Null disables identity tokens of jobs. */
    readonly issuerUrl?: string | null;
  }, { signal, ...others }?: CallOptions): Promise<ClusterView>;
  /**
   * Downloads a consistent backup of the replicated state. The caller must verify it.
   * @throws UnreachableError if the connection breaks
   */
  backup({ signal, ...others }?: CallOptions): Promise<AsyncGenerator<Uint8Array, void>>;
  /**
   * Downloads many blobs for a full backup, in the format of `POST /v1/cluster/backup/blobs`. The caller must verify
   * them.
   */
  backupBlobs(blobs: BodyOf<'POST /v1/cluster/backup/blobs'>['blobs'], { signal, ...others }?: CallOptions): Promise<AsyncGenerator<Uint8Array, void>>;
}
interface RunnerFilter {
  readonly pool?: string;
  readonly id?: string;
}
/** Manages runners, the machines that run jobs. */
declare class RunnersClient {
  #private;
  constructor(calls: Calls);
  /** Lists all runners with their total and free resources. */
  list({ pool, id, consistency, signal, ...others }?: RunnerFilter & ReadOptions): Promise<readonly RunnerView[]>;
  /** Returns one page of runners, sorted by id. With nodes before version 0.3, use `list` instead. */
  page(query?: PageQuery & RunnerFilter, { consistency, signal, ...others }?: ReadOptions): Promise<Page<RunnerView>>;
  /** Stops assigning new jobs to the runner. */
  drain(id: string, { signal, ...others }?: CallOptions): Promise<RunnerView>;
  /** Resumes assigning jobs to the runner. */
  undrain(id: string, { signal, ...others }?: CallOptions): Promise<RunnerView>;
}
/** All settings of a pool. Omitted fields get their defaults. */
type PoolRequest = BodyOf<'PUT /v1/pools/:name'>;
/** Manages pools, whose machines the cluster starts when jobs wait and removes when they are idle. */
declare class PoolsClient {
  #private;
  constructor(calls: Calls);
  /** Returns one page of pools, sorted by name. */
  list(query?: PageQuery, { consistency, signal, ...others }?: ReadOptions): Promise<Page<PoolView>>;
  /** Returns a pool with its settings, its problem and its machine hours. */
  get(name: string, { consistency, signal, ...others }?: ReadOptions): Promise<PoolView>;
  /** Returns one page of the machines of a pool, sorted by name. */
  machines(name: string, query?: PageQuery, { consistency, signal, ...others }?: ReadOptions): Promise<Page<MachineView>>;
  /** Creates the pool, or replaces all its settings. */
  set(name: string, body: PoolRequest, { signal, ...others }?: CallOptions): Promise<PoolView>;
  /**
   * Asks the engine whether it would accept a machine with these settings. Nothing is changed or started.
   * @throws ApiError with the engine's message if it would not
   */
  check(name: string, body: PoolRequest, { signal, ...others }?: CallOptions): Promise<PoolCheck>;
  /** Pauses a pool, so that it starts no machines. */
  pause(name: string, { signal, ...others }?: CallOptions): Promise<PoolView>;
  /** Lets a pool start machines again after a pause, or at once after a problem. */
  resume(name: string, { signal, ...others }?: CallOptions): Promise<PoolView>;
  /**
   * Deletes a pool, which stays until its machines are gone. With `force`, the machines are forgotten at once without
   * being stopped.
   */
  delete(name: string, { force, signal, ...others }?: CallOptions & {
    readonly force?: boolean;
  }): Promise<void>;
}
type NameQuery = Omit<QueryOf<'GET /v1/names'>, 'cursor' | 'consistency'>;
type NameSearch = Omit<QueryOf<'GET /v1/names/find'>, 'consistency'>;
type NameRequest = BodyOf<'POST /v1/names'>;
/**
 * Manages names for content. Blobs and trees are not evicted while they have a name. The `project` is `default` when it
 * is left out.
 */
declare class NamesClient {
  #private;
  constructor(calls: Calls);
  /** Yields all names of one space and project, sorted by name. */
  list(query: NameQuery, { consistency, signal, ...others }?: ReadOptions): AsyncGenerator<ContentNameView, void>;
  /**
   * Finds the exact name, or else the newest one with the first fallback prefix that matches.
   * @throws ApiError `notFound` if nothing matches
   */
  find(search: NameSearch, { consistency, signal, ...others }?: ReadOptions): Promise<ContentNameView>;
  /**
   * Creates a name, or replaces the existing one.
   * @throws ApiError `notFound` if the cluster lacks some of its blobs
   */
  set(request: NameRequest, { signal, ...others }?: CallOptions): Promise<ContentNameView>;
  /** Deletes a name. Its blobs are evicted when space is needed. */
  delete(name: QueryOf<'DELETE /v1/names'>, { signal, ...others }?: CallOptions): Promise<void>;
}
/** A change of a project's settings. Omitted fields are unchanged, and null removes a limit. */
type ProjectRequest = BodyOf<'PUT /v1/projects/:name'>;
/** Manages the settings of projects, which decide how teams share the cluster and how much of it each may use. */
declare class ProjectsClient {
  #private;
  constructor(calls: Calls);
  /** Returns one page of the projects that have settings or jobs that are not final, sorted by name. */
  list(query?: PageQuery, { consistency, signal, ...others }?: ReadOptions): Promise<Page<ProjectView>>;
  /** Returns the settings and the usage of a project. A project that was never configured has the default settings. */
  get(name: string, { signal, ...others }?: CallOptions): Promise<ProjectView>;
  /** Changes the settings of a project, and returns the changed project. */
  set(name: string, request: ProjectRequest, { signal, ...others }?: CallOptions): Promise<ProjectView>;
  /** Deletes the settings of a project. Its jobs are kept. */
  delete(name: string, { signal, ...others }?: CallOptions): Promise<ProjectView>;
}
/** A change of a queue's settings. Omitted fields are unchanged. */
type QueueRequest = BodyOf<'PUT /v1/queues/:name'>;
/** Manages queues, which decide how jobs of one kind share the cluster and how much of it they may use. */
declare class QueuesClient {
  #private;
  constructor(calls: Calls);
  /** Returns one page of the queues that have settings, or queued or running jobs, sorted by name. */
  list(query?: PageQuery, { consistency, signal, ...others }?: ReadOptions): Promise<Page<QueueView>>;
  /** Returns the settings and the usage of a queue. A queue that was never configured has the default settings. */
  get(name: string, { signal, ...others }?: CallOptions): Promise<QueueView>;
  /** Changes the settings of a queue, and returns the changed queue. */
  set(name: string, request: QueueRequest, { signal, ...others }?: CallOptions): Promise<QueueView>;
  /** Restores the default settings of a queue. Its jobs are kept. */
  reset(name: string, { signal, ...others }?: CallOptions): Promise<QueueView>;
}
/** A change of a schedule. Omitted fields are unchanged. */
type ScheduleChange = BodyOf<'PUT /v1/schedules/:name'>;
/** A new schedule. By default, `timeZone` is UTC, `overlap` is `skip`, `catchUp` is one hour, and it is not paused. */
type ScheduleRequest = BodyOf<'POST /v1/schedules'>;
/** Manages schedules, which submit a job at the times of a cron expression. */
declare class SchedulesClient {
  #private;
  constructor(calls: Calls);
  /**
   * Creates a schedule. Creating an equal schedule again changes nothing, but a different one with the same name in the
   * same project is refused.
   */
  create(request: ScheduleRequest, { signal, ...others }?: CallOptions): Promise<ScheduleView>;
  /** Returns one page of schedules, sorted by name. */
  list(query?: PageQuery & ProjectOption, { signal, ...others }?: CallOptions): Promise<Page<ScheduleView>>;
  /** Returns a schedule with its next times and its last firings. */
  get(name: string, { project, signal, ...others }?: CallOptions & ProjectOption): Promise<ScheduleView>;
  /** Changes, pauses or resumes a schedule, and returns the changed schedule. */
  set(name: string, change: ScheduleChange, { project, signal, ...others }?: CallOptions & ProjectOption): Promise<ScheduleView>;
  /** Fires the schedule immediately. */
  trigger(name: string, { project, idempotencyKey, signal, ...others }?: SubmitOptions & ProjectOption): Promise<FiringView>;
  /** Deletes the schedule; its jobs are kept. */
  delete(name: string, { project, signal, ...others }?: CallOptions & ProjectOption): Promise<void>;
}
/** Reports the use of the space for blobs, and of the limits that fill up as the cluster ages. */
declare class StorageClient {
  #private;
  constructor(calls: Calls);
  /**
   * Returns what the projects of the token store, by kind, and how full the limits are. A `project` in the query
   * includes the projects below it.
   */
  get(query?: {
    readonly project?: string | undefined;
  }, { consistency, signal, ...others }?: ReadOptions): Promise<StorageView>;
}
interface ClientOptions extends Omit<ClientTransportOptions, 'urls'> {
  /**
   * The addresses of one or more nodes, as `https://HOST:PORT` or `http://HOST:PORT`, which are tried in turn. By
   * default the client uses QUORATE_URL and QUORATE_TOKEN. Without them, a web page uses its own origin, and a program
   * uses this machine.
   */
  readonly urls?: readonly string[];
  /** How long a wait or a followed log keeps retrying while no node is reachable. */
  readonly reconnectMs?: number;
  /** A connection that follows a log or events is replaced when nothing has arrived for this long. */
  readonly silentMs?: number;
  /**
   * Called when the token would cross a network unencrypted, and when background work fails while nothing reads its
   * results. By default, warnings are printed.
   */
  readonly onWarning?: (message: string) => void;
}
/**
 * A client of the HTTP API for Node and browsers. Any node answers for the whole cluster. When one is unreachable,
 * calls that are safe to repeat are sent to the next address.
 *
 * Every method can reject with:
 * - `ApiError`, if a node refuses the request;
 * - `UnreachableError`, if no node answers;
 * - `OutcomeUnknownError`, if the connection was lost after a request that must not be sent twice;
 * - `ProtocolError`, if the response does not come from a node;
 * - the reason of the given signal, if that aborts.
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
  readonly storage: StorageClient;
  readonly audit: AuditClient;
  readonly jobTree: JobTreeClient;
  /** @throws TypeError when there is no address or one is not a URL */
  constructor({ urls, reconnectMs, silentMs, onWarning, ...options }?: ClientOptions);
  /** The address of the node that answered last. */
  get url(): string;
  /**
   * Calls any endpoint that answers with JSON or with nothing, including those that have no method in this client.
   * @param name the method and path of the endpoint, such as `POST /v1/groups/:id/close`
   */
  call<Name extends JsonEndpoint>(name: Name, ...request: RequestOf<Name>): Promise<AnswerOf<Name>>;
}
/** The error codes of a node, and others that its HTTP server or a proxy may answer with. */
type ApiCode = RejectionCode | FaultCode | (string & {});
/** A node refused the request. */
export declare class ApiError extends Error {
  readonly name = "ApiError";
  readonly code: ApiCode;
  readonly status: number;
  readonly problem: Problem;
  /** The address of the node that answered. For a refused line of a batch, this is the path of the request. */
  readonly url: string;
  constructor(problem: Problem, url: string);
  /** Whether the same request may succeed later, or at another node. */
  get retryable(): boolean;
}
/** An address that did not answer, with the reason. */
interface FailedAddress {
  readonly url: string;
  /** A human-readable cause, such as "connection refused". */
  readonly reason: string;
  /** What the user can do about it, if that is certain. */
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
 * The connection was lost after a request was sent that must not be sent twice. The request may or may not have taken
 * effect.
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
/** Returns whether an error is an ApiError, UnreachableError, OutcomeUnknownError or ProtocolError. */
export declare function isClientError(error: unknown): error is ClientError;
export type { AttemptView, AuditEntryView, AuditFilter, AuditPageView, AuditQuery, BatchJobSpec, BatchLine, BatchOptions, CallOptions, CancelFilter, ClientError, ClientOptions, ClusterView, CommitView, ConnectOptions, ContentNameView, DownloadOptions, EndedJob, EventGap, EventKind, EventOptions, EventView, ExecEnd, ExecOptions, ExecSession, ExplanationView, FailedAddress, FiringView, Folded, GroupRequest, GroupView, InvocationView, JobConnection, JobDefinitionView, JobDependency, JobEventView, JobInputs, JobQuery, JobResources, JobRetry, JobSpec, JobState, JobSubmitOptions, JobView, LogChunk, LogLine, LogLinesView, LogMatchesView, LogOptions, LogOutlineView, LogSection, MachineView, MapOptions, MappedJob, NameQuery, NameRequest, NameSearch, NamedJob, OutputItem, OutputQuery, OutputsView, Page, PageQuery, PastTestCaseView, PipelineJobView, PipelineJobsView, PipelineQuery, PipelineRequest, PipelineSettingsChange, PipelineSettingsView, PipelineView, PoolRequest, PoolView, Problem, ProjectRequest, ProjectView, PutOptions, QueueRequest, QueueView, RanJob, ReadOptions, RunOptions, RunnerView, ScheduleChange, ScheduleRequest, ScheduleView, SecretReference, SecretView, StartedJobsView, StatsView, SubmitOptions, TerminalSize, TestCaseQuery, TestCaseView, TestHistoryPage, TestHistoryQuery, TestRunQuery, TestRunRequest, TestRunUpdate, TestRunView, TokenUsesView, TokenView, TreeLevel, TreeNode, WaitOptions };