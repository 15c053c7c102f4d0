/** What `quorate/client` exports. */
/** Who did what, from where, and whether it was allowed. */
interface AuditEntryView {
  /** `settings`: changes of tokens, members, queues and so on. `access`: commands in running jobs, exchanged identity tokens, backups. `secrets`: their changes, and the jobs that received them. `activity`: jobs, groups, schedules, names. `refused`: refused requests. */
  readonly chain: "settings" | "access" | "secrets" | "activity" | "refused";
  /** Counts from 1 in its chain. */
  readonly number: number;
  readonly at: string;
  /** In the replicated log. */
  readonly index: number;
  /** Such as `token:NAME` or `job:ID`; `nobody`: without a valid token. */
  readonly principal: string;
  /** The id of the token. */
  readonly token: string | null;
  /** Of the client. */
  readonly address: string | null;
  /** The name of the endpoint, such as `createToken`. */
  readonly action: string;
  /** Of the objects. */
  readonly kind: string;
  /** Ids or names, at most 64. A token has both. */
  readonly objects: readonly string[];
  /** Of a batch: its last job; the object is the first. */
  readonly through: string | null;
  /** How many objects there are, or how often it was refused. */
  readonly count: number;
  readonly project: string | null;
  /** The error code; null: it was allowed. */
  readonly refused: string | null;
  /** The hash of the entry before it in its chain. */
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
interface MemberView {
  readonly id: string;
  readonly role: "voter" | "learner" | "worker";
  readonly addresses: readonly string[];
  readonly http: string | null;
  readonly health: "alive" | "unreachable" | "unknown";
  readonly version: string;
  /** What a user asked for; null: the leader decides. */
  readonly wish: "voter" | "learner" | "leave" | null;
  /** As the member itself reports; null: it was not asked, or did not answer. */
  readonly commitIndex: number | null;
  readonly appliedIndex: number | null;
  /** Entries of the leader's log that it does not hold yet; null: the leader was not asked. */
  readonly lag: number | null;
  /** When the leader last heard of it; null: never since it was elected, or the leader was not asked. */
  readonly lastSeen: string | null;
}
/** What a person should see to. */
interface WarningView {
  readonly code: "quorumLost" | "quorumAtRisk" | "stateDiffers" | "voterUnreachable" | "evenVoters" | "wishPending" | "runnerPaused" | "heldByParents" | "clockWrong";
  readonly detail: string;
  /** The member that it is about. */
  readonly member: string | null;
}
/** How the cluster could be set up more safely. Clients of version 0.1 do not expect these codes among the warnings. */
interface AdviceView {
  readonly code: "rootJobs";
  readonly detail: string;
  /** The member that it is about. */
  readonly member: string | null;
}
interface ClusterView {
  readonly clusterId: string;
  /** The node that answered. */
  readonly node: string;
  readonly leader: string | null;
  readonly term: number;
  readonly commitIndex: number;
  readonly appliedIndex: number;
  readonly members: readonly MemberView[];
  /** What the members may use; it is raised after an upgrade of all members. Version 0.1 does not send it. */
  readonly level?: number;
  /** What is left of an upgrade; null: nothing. */
  readonly upgrade?: {
    /** The highest level that this node supports. */
    readonly level: number;
    /** The members whose version does not support it. */
    readonly tooOld: readonly string[];
    /** When the leader raises the level by itself; null: not planned. */
    readonly at: string | null;
  } | null;
  /** How many more voters may fail before nothing is accepted any more. */
  readonly faultTolerance: number;
  readonly warnings: readonly WarningView[];
  /** How it could be set up more safely. */
  readonly advice?: readonly AdviceView[];
  readonly settings: {
    /** How many nodes are to vote. */
    readonly voters: number;
    /** A duration, `automatic` or `never`. */
    readonly replaceDeadAfter: string;
    /** A duration or `never`. */
    readonly upgradeAfter?: string;
    /** Of identity tokens of jobs. Left out: jobs have none. */
    readonly issuerUrl?: string;
  };
}
/** Whether a node can accept and run jobs. */
interface Readiness {
  readonly ready: boolean;
  /** What is missing, in words a person understands. */
  readonly missing: readonly string[];
}
interface ContentNameView {
  /** What kind of name it is: `cache`, `image` and so on. */
  readonly space: string;
  readonly project: string;
  readonly name: string;
  /** The blob, or the root of the tree, as `sha256:…`. */
  readonly digest: string;
  readonly content: "tree" | "blob";
  /** Further blobs that belong to it. */
  readonly parts: readonly string[];
  /** The size of all its files. */
  readonly bytes: number;
  readonly attributes: Readonly<Record<string, string>>;
  /** Who set it last. */
  readonly owner: string;
  readonly createdAt: string;
  readonly changedAt: string;
  /** Approximately: not every use is recorded. */
  readonly usedAt: string;
  /** How long it stays after its last use; null: for ever. */
  readonly ttl: string | null;
  /** When it expires unless it is used before. */
  readonly expiresAt: string | null;
}
/** Why a job is where it is, in numbers. */
type ExplanationView = {
  readonly state: "succeeded" | "failed" | "timedOut" | "cancelled" | "lost" | "expired";
  readonly reason: string | null;
} | {
  readonly state: "assigned" | "running";
  readonly runner: string;
  readonly attempt: number;
  /** What keeps it from starting, such as inputs on nodes that cannot be reached. */
  readonly waitsFor?: string;
  /** It is being stopped to make room for this job; null: it is not. */
  readonly makesRoomFor: {
    readonly job: string;
    readonly priority: number;
    readonly since: string;
  } | null;
  /** How often the job was stopped to make room for others, and how often it may be. */
  readonly preempted: {
    readonly times: number;
    readonly most: number;
  };
} | {
  readonly why: "dependencies";
  readonly missing: readonly string[];
  readonly state: "waiting";
  /** Jobs whose turn it is now, as many as there may be. */
  readonly inside?: number;
  /** Jobs whose turn comes before this one. */
  readonly ahead?: number;
} | {
  readonly why: "notBefore" | "backoff";
  readonly until: string;
  readonly state: "waiting";
  /** Jobs whose turn it is now, as many as there may be. */
  readonly inside?: number;
  /** Jobs whose turn comes before this one. */
  readonly ahead?: number;
  /** Why the last attempt is repeated. */
  readonly reason?: string;
} | {
  readonly why: "resourceGroup" | "group";
  readonly state: "waiting";
  /** Jobs whose turn it is now, as many as there may be. */
  readonly inside?: number;
  /** Jobs whose turn comes before this one. */
  readonly ahead?: number;
} | {
  readonly state: "queued";
  /** Jobs that surely come before it: of higher priority, or older ones of its queue and project. */
  readonly ahead: number;
  readonly runners: number;
  /** Runners that could hold it if nothing else ran there. 0: it waits in vain. */
  readonly able: number;
  /** Runners that it would fit on now. */
  readonly fitting: number;
  readonly reasons: readonly ({
    /** `draining`: given no further jobs, also because they are paused. `executor`: hosted runners, which run only jobs with a constraint on the label `executor`. `parents`: full of jobs whose children are not final, which may be waiting for them. */
    readonly kind: "lost" | "draining" | "executor" | "attempts" | "parents";
    /** How many it keeps the job from. One runner may be counted under several. */
    readonly runners: number;
  } | {
    readonly kind: "paused";
    readonly queue: string;
    /** How many it keeps the job from. One runner may be counted under several. */
    readonly runners: number;
  } | {
    readonly kind: "limit";
    /** Whose: of the queue as a whole, or of the project in it. */
    readonly of: "queue" | "project";
    readonly name: string;
    /** The limit is that of a project, for its jobs in all queues together. */
    readonly queues?: "all";
    /** How many it keeps the job from. One runner may be counted under several. */
    readonly runners: number;
    readonly limit: "running" | "cpuMilli" | "memoryBytes";
    readonly wanted: number;
    readonly used: number;
    readonly most: number;
  } | {
    readonly kind: "constraint";
    readonly constraint: string;
    /** How many it keeps the job from. One runner may be counted under several. */
    readonly runners: number;
  } | {
    readonly kind: "resource";
    /** Its name says the unit; a custom one has its own name. */
    readonly resource: string;
    readonly wanted: number;
    /** The most that a ready runner has free. */
    readonly mostFree: number;
    /** The most that a ready runner has at all. */
    readonly mostTotal: number;
    /** How many it keeps the job from. One runner may be counted under several. */
    readonly runners: number;
  })[];
  /** Between jobs of one priority the smaller share by weight comes first. Queues without settings count as `default`, and projects for their top-level project. */
  readonly turn: {
    readonly queue: string;
    readonly weight: number;
    readonly queueShare: number;
    readonly project: string;
    readonly projectWeight: number;
    readonly projectShare: number;
  };
  /** Room that is being made for it, and attempts there that are still being stopped. */
  readonly claim: {
    readonly runner: string;
    readonly since: string;
    readonly stopping: number;
  } | null;
  /** Attempts that run with a lower priority than its own. */
  readonly lower: {
    /** Those that may be stopped for it. */
    readonly preemptible: number;
    /** The others, by what spares them. */
    readonly spared: Readonly<Record<"queue" | "retryNever" | "preemptions" | "ending", number>>;
  };
  /** How often the job was stopped to make room for others, and how often it may be. */
  readonly preempted: {
    readonly times: number;
    readonly most: number;
  };
};
interface GitlabConnectionView {
  readonly name: string;
  /** The address of the server, as `https://gitlab.example`. */
  readonly url: string;
  /** Certificates that the server is checked with, in PEM. */
  readonly ca?: string;
  readonly maxJobs: number;
  /** What all jobs from this server have in common. Without an image, they run in a sandbox. */
  readonly job: {
    /** The project that it runs for; `default` when left out. Projects share a queue fairly. */
    readonly project?: string | undefined;
    /** `default` when left out. */
    readonly queue?: string | undefined;
    /** The resources that it needs; one processor when left out. */
    readonly resources?: JobResources | undefined;
    /** What all its processes may use together. Without `memory`, its queue decides whether the memory in `resources` is a limit. */
    readonly limits?: {
      /** Bytes, or a size: `512MiB` or `512Mi` is 512 × 2^20 bytes, `512MB` or `512M` is 512 × 10^6. An attempt that needs more fails with the reason `outOfMemory`. */
      readonly memory?: number | string | undefined;
      /** Number of processors that it gets at most, even if others are idle. Fractions are allowed. */
      readonly cpu?: number | undefined;
      /** Processes and threads at the same time. */
      readonly processes?: number | undefined;
    } | undefined;
    /** Conditions on the labels of a runner, for example `os == linux`. All must be true. */
    readonly constraints?: readonly string[] | undefined;
    /** From 0 to 100; higher priorities run first. */
    readonly priority?: number | undefined;
    /** `never`: at most one attempt, even when its machine is lost. */
    readonly retry?: "never" | JobRetry | undefined;
    /** `process`: it sees the machine as any process does. `sandbox`: it sees a read-only system, its own files and its own processes. If left out, its queue or its machine decides. */
    readonly isolation?: "process" | "sandbox" | undefined;
    /** What a job in a sandbox or an image can reach: `outgoing`, the default, or `none` except for the API of the cluster. */
    readonly network?: "outgoing" | "none" | undefined;
  };
  /** Jobs whose end the server does not know yet. */
  readonly jobs: number;
  /** `closing`: it was disconnected, and ends with its last job. */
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
  /** Who or what cancelled its jobs; null: nobody did. */
  readonly cancelledBy: string | null;
  readonly index: number;
}
interface IdentityProviderView {
  readonly name: string;
  /** The address of the provider, exactly as its tokens have it in `iss`. */
  readonly issuer: string;
  /** The `aud` of the tokens that are meant for this cluster. */
  readonly audience: string;
  /** Its public keys. When left out, they are fetched from it. */
  readonly keys?: {
    readonly keys: readonly ({
      readonly kty: "RSA" | "EC" | "OKP";
    })[];
  };
  /** Certificates that its server is checked with, in PEM. */
  readonly ca?: string;
  readonly login?: {
    readonly clientId: string;
    readonly scope: string;
  };
  readonly ttl: string;
  readonly rules: readonly ({
    readonly claims: Readonly<Record<string, string>>;
    readonly scopes: readonly ("jobs:read" | "jobs:write" | "blobs:read" | "blobs:write" | "runners:read" | "runners:write" | "cluster:read" | "cluster:write" | "tokens:write" | "secrets:read" | "secrets:write" | "metrics:read" | "admin")[];
    readonly grants: readonly ({
      /** Names of projects; `team-a/*` stands for all that begin with `team-a/`. */
      readonly projects: readonly string[];
      readonly scopes: readonly ("jobs:read" | "jobs:write" | "blobs:read" | "blobs:write" | "secrets:read" | "secrets:write")[];
      /** The queues that its jobs may use; all when left out. */
      readonly queues?: readonly string[] | undefined;
      /** The highest priority of its jobs; any when left out. */
      readonly priority?: number | undefined;
      /** How its jobs may be isolated; `sandbox` and `image` when left out. A `process` can reach other jobs and the data of the node. */
      readonly isolation?: readonly ("process" | "sandbox" | "image")[] | undefined;
      /** The images that its jobs may use, such as `team-a/*` or `docker.io/library/debian`; all when left out. */
      readonly images?: readonly string[] | undefined;
      /** The secrets of the projects that its jobs may use, such as `CI_*`; all when left out. */
      readonly secrets?: readonly string[] | undefined;
      /** Its jobs run only on runners whose label `pool` has one of these values; on all when left out. */
      readonly pools?: readonly string[] | undefined;
    })[];
  })[];
}
/** A build, or another run of a build tool. What the tool has not reported is null. */
interface InvocationView {
  readonly id: string;
  readonly project: string;
  readonly owner: string;
  /** `ended`: the tool is gone and did not report how it ended. */
  readonly state: "running" | "succeeded" | "failed" | "ended";
  readonly command: string | null;
  readonly user: string | null;
  readonly tool: string | null;
  readonly startedAt: string;
  readonly finishedAt: string | null;
  readonly durationMs: number | null;
  readonly exitCode: number | null;
  readonly actions: number | null;
  readonly cacheHits: number | null;
  /** How many came, how many bytes of them are kept, and in which blobs, one after the other. */
  readonly events: {
    readonly count: number;
    readonly bytes: number;
    readonly blobs: readonly ({
      readonly hash: string;
      readonly size: number;
    })[];
  };
}
/**
 * A job as its client writes it; only `command` is needed.
 *
 * Durations are written as `"90s"`, `"10m"`, `"1h30m"` or `"7d"`, sizes as `"512MiB"` or as a number of bytes.
 */
interface JobSpec {
  /** The program and its arguments. They are not passed to a shell: write `["sh", "-c", "…"]` to use one. Only jobs with an `image` can leave it empty, which runs what the image defines. */
  readonly command: readonly string[];
  /** `process`: it sees the machine as any process does. `sandbox`: it sees a read-only system, its own files and its own processes. If left out, its queue or its machine decides. */
  readonly isolation?: "process" | "sandbox" | undefined;
  /** It runs in a container of this image. `command` is passed to its entrypoint. */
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
  /** Containers that run beside a job with an `image`, such as databases. */
  readonly services?: readonly ({
    readonly image: string;
    /** The host name by which the job reaches it; derived from the name of the image if left out. */
    readonly alias?: string | undefined;
    readonly entrypoint?: readonly string[] | undefined;
    readonly command?: readonly string[] | undefined;
    readonly env?: Readonly<Record<string, string>> | undefined;
    /** The name of a secret of its project with `USER:PASSWORD` for the registry. */
    readonly credentials?: string | undefined;
  })[] | undefined;
  /** What a job in a sandbox or an image can reach: `outgoing`, the default, or `none` except for the API of the cluster. */
  readonly network?: "outgoing" | "none" | undefined;
  /** A display name; need not be unique. */
  readonly name?: string | undefined;
  /** The project that it runs for; `default` when left out. Projects share a queue fairly. */
  readonly project?: string | undefined;
  /** `default` when left out. */
  readonly queue?: string | undefined;
  /** Lists and events can be filtered by them. */
  readonly labels?: Readonly<Record<string, string>> | undefined;
  /** Added to the environment of the node that runs it. */
  readonly env?: Readonly<Record<string, string>> | undefined;
  /** `none`: the job gets only these variables, and PATH if they do not set it. */
  readonly baseEnv?: "usual" | "none" | undefined;
  /** It finds the `quorate` command of its node at the end of its PATH, also in a sandbox or an image. */
  readonly commandLine?: boolean | undefined;
  /** Names of secrets of its project. They are set in its environment and masked in its log. */
  readonly secrets?: readonly string[] | undefined;
  /** The directory that it starts in, relative to its work folder. */
  readonly workdir?: string | undefined;
  /** The contents of its standard input; empty when left out. */
  readonly stdin?: string | undefined;
  /** What its work folder contains when it starts. */
  readonly inputs?: JobInputs | undefined;
  /** Paths and patterns of the files to keep from its work folder, for example `reports/*.xml`. */
  readonly outputs?: readonly string[] | undefined;
  /** Folders that it finds as earlier jobs of its project left them, and that are stored for later ones. */
  readonly caches?: readonly ({
    /** Any text of one line. Jobs of one project with the same key share the cache. */
    readonly key: string;
    /** The folder, relative to the work folder. */
    readonly path: string;
    /** If there is no cache with the key: beginnings of keys, of which the newest is used. */
    readonly fallback?: readonly string[] | undefined;
    /** `read`: the folder is not stored afterwards. `write`: it is only stored. `both` when left out. */
    readonly mode?: "both" | "read" | "write" | undefined;
    /** After which attempts it is stored; `succeeded` when left out. `finished`: after both, but not after cancelled, timed-out or lost ones. */
    readonly on?: "succeeded" | "failed" | "finished" | undefined;
    /** How long it stays after its last use; 30d when left out. */
    readonly ttl?: string | undefined;
  })[] | undefined;
  /** The resources that it needs; one processor when left out. */
  readonly resources?: JobResources | undefined;
  /** What all its processes may use together. Without `memory`, its queue decides whether the memory in `resources` is a limit. */
  readonly limits?: {
    /** Bytes, or a size: `512MiB` or `512Mi` is 512 × 2^20 bytes, `512MB` or `512M` is 512 × 10^6. An attempt that needs more fails with the reason `outOfMemory`. */
    readonly memory?: number | string | undefined;
    /** Number of processors that it gets at most, even if others are idle. Fractions are allowed. */
    readonly cpu?: number | undefined;
    /** Processes and threads at the same time. */
    readonly processes?: number | undefined;
  } | undefined;
  /** Conditions on the labels of a runner, for example `os == linux`. All must be true. */
  readonly constraints?: readonly string[] | undefined;
  /** From 0 to 100; higher priorities run first. */
  readonly priority?: number | undefined;
  /** A duration: how long one attempt may run. */
  readonly timeout?: string | undefined;
  /** A duration of at least `1s`: how long it may run without writing to stdout or stderr. */
  readonly idleTimeout?: string | undefined;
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
  /** It is not cancelled with its parent. */
  readonly detach?: boolean | undefined;
  /** Of all jobs of a project with the same resource group, only one is queued or running at a time. */
  readonly resourceGroup?: string | undefined;
  /** `never`: at most one attempt, even when its machine is lost. */
  readonly retry?: "never" | JobRetry | undefined;
  /** What to do when no runner of the cluster could ever run the job, even an idle one: let it `wait`, the default, or `refuse` it. */
  readonly infeasible?: "wait" | "refuse" | undefined;
  /** A duration from `1s` to `365d`: how long it is kept once it is final; `7d` when left out. */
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
  /** The files are copies of its own, which it may change. They are read-only when left out. */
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
  /** Its id. */
  readonly job: string;
  /** `succeeded` when left out. `failed`: any other final state. `finished`: any final state. */
  readonly on?: "succeeded" | "failed" | "finished" | undefined;
}
interface JobRetry {
  /** Maximum number of further attempts after failed or timed-out ones. */
  readonly max?: number | undefined;
  /** Which outcomes are retried; both when left out. */
  readonly on?: readonly ("failed" | "timedOut")[] | undefined;
  /** Only these exit codes are retried; all when left out. */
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
  /** `process`: it sees the machine as any process does. `sandbox`: it sees a read-only system, its own files and its own processes. If left out, its queue or its machine decides. */
  readonly isolation?: "process" | "sandbox" | undefined;
  /** It runs in a container of this image. `command` is passed to its entrypoint. */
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
  /** Containers that run beside a job with an `image`, such as databases. */
  readonly services?: readonly ({
    readonly image: string;
    /** The host name by which the job reaches it; derived from the name of the image if left out. */
    readonly alias?: string | undefined;
    readonly entrypoint?: readonly string[] | undefined;
    readonly command?: readonly string[] | undefined;
    readonly env?: Readonly<Record<string, string>> | undefined;
    /** The name of a secret of its project with `USER:PASSWORD` for the registry. */
    readonly credentials?: string | undefined;
  })[] | undefined;
  /** What a job in a sandbox or an image can reach: `outgoing`, the default, or `none` except for the API of the cluster. */
  readonly network?: "outgoing" | "none" | undefined;
  /** A display name; need not be unique. */
  readonly name?: string | undefined;
  /** The project that it runs for; `default` when left out. Projects share a queue fairly. */
  readonly project?: string | undefined;
  /** `default` when left out. */
  readonly queue?: string | undefined;
  /** Lists and events can be filtered by them. */
  readonly labels?: Readonly<Record<string, string>> | undefined;
  /** Added to the environment of the node that runs it. */
  readonly env?: Readonly<Record<string, string>> | undefined;
  /** `none`: the job gets only these variables, and PATH if they do not set it. */
  readonly baseEnv?: "usual" | "none" | undefined;
  /** It finds the `quorate` command of its node at the end of its PATH, also in a sandbox or an image. */
  readonly commandLine?: boolean | undefined;
  /** Names of secrets of its project. They are set in its environment and masked in its log. */
  readonly secrets?: readonly string[] | undefined;
  /** The directory that it starts in, relative to its work folder. */
  readonly workdir?: string | undefined;
  /** The contents of its standard input; empty when left out. */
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
    /** The files are copies of its own, which it may change. They are read-only when left out. */
    readonly writable?: boolean | undefined;
  } | undefined;
  /** Paths and patterns of the files to keep from its work folder, for example `reports/*.xml`. */
  readonly outputs?: readonly string[] | undefined;
  /** Folders that it finds as earlier jobs of its project left them, and that are stored for later ones. */
  readonly caches?: readonly ({
    /** Any text of one line. Jobs of one project with the same key share the cache. */
    readonly key: string;
    /** The folder, relative to the work folder. */
    readonly path: string;
    /** If there is no cache with the key: beginnings of keys, of which the newest is used. */
    readonly fallback?: readonly string[] | undefined;
    /** `read`: the folder is not stored afterwards. `write`: it is only stored. `both` when left out. */
    readonly mode?: "both" | "read" | "write" | undefined;
    /** After which attempts it is stored; `succeeded` when left out. `finished`: after both, but not after cancelled, timed-out or lost ones. */
    readonly on?: "succeeded" | "failed" | "finished" | undefined;
    /** How long it stays after its last use; 30d when left out. */
    readonly ttl?: string | undefined;
  })[] | undefined;
  /** The resources that it needs; one processor when left out. */
  readonly resources?: JobResources | undefined;
  /** What all its processes may use together. Without `memory`, its queue decides whether the memory in `resources` is a limit. */
  readonly limits?: {
    /** Bytes, or a size: `512MiB` or `512Mi` is 512 × 2^20 bytes, `512MB` or `512M` is 512 × 10^6. An attempt that needs more fails with the reason `outOfMemory`. */
    readonly memory?: number | string | undefined;
    /** Number of processors that it gets at most, even if others are idle. Fractions are allowed. */
    readonly cpu?: number | undefined;
    /** Processes and threads at the same time. */
    readonly processes?: number | undefined;
  } | undefined;
  /** Conditions on the labels of a runner, for example `os == linux`. All must be true. */
  readonly constraints?: readonly string[] | undefined;
  /** From 0 to 100; higher priorities run first. */
  readonly priority?: number | undefined;
  /** A duration: how long one attempt may run. */
  readonly timeout?: string | undefined;
  /** A duration of at least `1s`: how long it may run without writing to stdout or stderr. */
  readonly idleTimeout?: string | undefined;
  /** A duration: how long it may wait in the queue before it is `expired`. */
  readonly queueTimeout?: string | undefined;
  /** It is not queued before this time, in RFC 3339 format. */
  readonly notBefore?: string | undefined;
  readonly dependsOn?: readonly ({
    readonly job?: string | undefined;
    readonly ref?: string | undefined;
    /** `succeeded` when left out. `failed`: any other final state. `finished`: any final state. */
    readonly on?: "succeeded" | "failed" | "finished" | undefined;
  })[] | undefined;
  /** The id of an open group. */
  readonly group?: string | undefined;
  /** The id of a job. Cancelling it cancels this one. Defaults to the current job for submissions from inside a job. */
  readonly parent?: string | undefined;
  /** It is not cancelled with its parent. */
  readonly detach?: boolean | undefined;
  /** Of all jobs of a project with the same resource group, only one is queued or running at a time. */
  readonly resourceGroup?: string | undefined;
  /** `never`: at most one attempt, even when its machine is lost. */
  readonly retry?: "never" | JobRetry | undefined;
  /** What to do when no runner of the cluster could ever run the job, even an idle one: let it `wait`, the default, or `refuse` it. */
  readonly infeasible?: "wait" | "refuse" | undefined;
  /** A duration from `1s` to `365d`: how long it is kept once it is final; `7d` when left out. */
  readonly retention?: string | undefined;
  /** Its name within the batch, of at most 128 characters. */
  readonly ref?: string | undefined;
}
/** A job by its id, or a line above by its `ref`: one of the two. */
interface NamedJob {
  readonly job?: string | undefined;
  readonly ref?: string | undefined;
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
    /** Null when it stayed below what the runner process takes itself. */
    readonly maxRssBytes: number | null;
    /** Of all its processes together, with the files that the system has cached for them. Absent: unknown. */
    readonly memoryPeakBytes?: number;
    /** From disks. */
    readonly readBytes?: number;
    /** To disks. */
    readonly writtenBytes?: number;
  } | null;
  /** What it left; null: nothing, or it has not ended. */
  readonly outputs: {
    /** The name of the root of its tree, as `sha256:…`. */
    readonly rootDigest: string;
    /** Files, folders and links. */
    readonly entries: number;
    /** Of all its files. */
    readonly bytes: number;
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
  readonly spec: JobSpec;
  readonly project: string;
  readonly queue: string;
  readonly submittedBy: string;
  readonly submittedAt: string;
  readonly finalAt: string | null;
  /** Of the last attempt. */
  readonly exitCode: number | null;
  readonly signal: string | null;
  readonly reason: string | null;
  readonly attempts: readonly AttemptView[];
  readonly parent: string | null;
  readonly group: string | null;
  /** The schedule that submitted it, and for which of its times; null: none did. */
  readonly schedule: {
    readonly name: string;
    /** Null: it was triggered. */
    readonly due: string | null;
  } | null;
  /** Why it is not queued yet; null unless it waits. */
  readonly waitsFor: WaitView | null;
  readonly index: number;
}
/** One thing that a job left. */
interface OutputItem {
  readonly path: string;
  readonly kind: "file" | "directory" | "symlink";
  /** Bytes of a file. */
  readonly size?: number;
  /** SHA-256 of a file. */
  readonly hash?: string;
  readonly executable?: boolean;
  /** Permission bits of a file in octal, such as `600`, unless they are 644 or 755. */
  readonly mode?: string;
  /** Of a symbolic link. */
  readonly target?: string;
}
interface OutputsView {
  /** Null: it left nothing. */
  readonly rootDigest: string | null;
  readonly entries: number;
  readonly bytes: number;
  readonly items: readonly OutputItem[];
  readonly nextCursor: string | null;
}
/** RFC 9457 problem details. */
interface Problem {
  readonly type: string;
  readonly title: string;
  readonly status: number;
  /** Stable: what programs may rely on. */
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
  /** For all its jobs in all queues together; null: no limit. */
  readonly limits: {
    readonly running: number | null;
    readonly cpu: number | null;
    /** Bytes. */
    readonly memory: number | null;
    readonly queued: number | null;
    readonly storage: number | null;
    readonly logs: number | null;
    /** Per second, at each node. */
    readonly requests: number | null;
  };
  /** Jobs that wait for a runner or for something else. */
  readonly queued: number;
  /** Live attempts. */
  readonly running: number;
  readonly used: ResourcesView;
  readonly stored: {
    /** Bytes of the outputs of kept jobs, of caches and of images. */
    readonly files: number;
    /** Bytes. */
    readonly logs: number;
  };
  /** The part of the cluster that it holds, of the resource of which it holds the largest part. */
  readonly share: number;
  /** The log index of the last change; null: nothing is set. */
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
  /** The ways in which its jobs may run; null: all, and the machine decides for jobs that do not choose. */
  readonly isolation: readonly ("process" | "sandbox" | "image")[] | null;
  /** Jobs that wait for a runner. */
  readonly queued: number;
  /** Live attempts. */
  readonly running: number;
  readonly used: ResourcesView;
  /** The part of the cluster that it holds, of the resource of which it holds the largest part. */
  readonly share: number;
  /** Those of which a job is queued or runs. */
  readonly projects: readonly ({
    readonly project: string;
    readonly queued: number;
    readonly running: number;
    readonly used: ResourcesView;
    /** The part of the cluster that it holds, of the resource of which it holds the largest part. */
    readonly share: number;
  })[];
  /** The log index of its last change; null: nobody has set anything, and all is as by default. */
  readonly index: number | null;
}
interface ResourcesView {
  readonly cpu: number;
  readonly memory: number;
  readonly gpu: number;
  readonly disk: number;
  readonly custom: Readonly<Record<string, number>>;
}
interface RunnerView {
  readonly id: string;
  readonly incarnation: string;
  readonly total: ResourcesView;
  readonly free: ResourcesView;
  readonly labels: Readonly<Record<string, string>>;
  readonly state: "ready" | "draining" | "lost";
  /** Its machine could not start a job or store its files, so it gets none until a check of its own succeeds. Absent: it is not paused. */
  readonly paused?: {
    readonly since: string;
    readonly reason: string;
  };
  /** It is no member of the cluster: it asks any node for jobs with this token. `uncounted`: it decides itself whether it has room, and `total` is zero. Absent: it is the runner of a member. */
  readonly hosted?: {
    readonly name: string;
    readonly token: string;
    readonly maxJobs: number;
    readonly resources: "counted" | "uncounted";
  };
  /** Ids of the jobs assigned or running there. */
  readonly running: readonly string[];
  /** What the machine itself last reported by gossip; null when there is no recent report. */
  readonly load: {
    readonly load1: number;
    readonly memoryFree: number;
    readonly diskFree: number;
  } | null;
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
  /** `lost`: a backup was restored, and its value has to be set again. */
  readonly state: "set" | "lost";
  readonly createdAt: string;
  readonly changedAt: string;
}
/** What the jobs of the whole cluster do, in numbers that are kept up to date and not counted for each request. */
interface StatsView {
  /** Those that are not final. */
  readonly jobs: {
    readonly waiting: number;
    readonly queued: number;
    readonly assigned: number;
    readonly running: number;
  };
  /** Since the cluster began; their differences are rates. */
  readonly totals: {
    /** Those that were tried again by hand count again. */
    readonly submitted: number;
    /** Attempts given to a runner. */
    readonly started: number;
    readonly ended: Readonly<Record<"succeeded" | "failed" | "timedOut" | "cancelled" | "lost" | "expired", number>>;
  };
  /** Of the queued jobs the one that was submitted first. */
  readonly oldestQueued: {
    readonly id: string;
    readonly name: string | null;
    readonly queue: string;
    readonly project: string;
    readonly submittedAt: string;
  } | null;
  readonly index: number;
}
interface TokenView {
  readonly id: string;
  readonly name: string;
  readonly scopes: readonly ("jobs:read" | "jobs:write" | "blobs:read" | "blobs:write" | "runners:read" | "runners:write" | "cluster:read" | "cluster:write" | "tokens:write" | "secrets:read" | "secrets:write" | "metrics:read" | "admin")[];
  /** Rights in some projects only; none when left out. */
  readonly grants?: readonly ({
    /** Names of projects; `team-a/*` stands for all that begin with `team-a/`. */
    readonly projects: readonly string[];
    readonly scopes: readonly ("jobs:read" | "jobs:write" | "blobs:read" | "blobs:write" | "secrets:read" | "secrets:write")[];
    /** The queues that its jobs may use; all when left out. */
    readonly queues?: readonly string[] | undefined;
    /** The highest priority of its jobs; any when left out. */
    readonly priority?: number | undefined;
    /** How its jobs may be isolated; `sandbox` and `image` when left out. A `process` can reach other jobs and the data of the node. */
    readonly isolation?: readonly ("process" | "sandbox" | "image")[] | undefined;
    /** The images that its jobs may use, such as `team-a/*` or `docker.io/library/debian`; all when left out. */
    readonly images?: readonly string[] | undefined;
    /** The secrets of the projects that its jobs may use, such as `CI_*`; all when left out. */
    readonly secrets?: readonly string[] | undefined;
    /** Its jobs run only on runners whose label `pool` has one of these values; on all when left out. */
    readonly pools?: readonly string[] | undefined;
  })[];
  readonly expiresAt: string | null;
  /** It is for runners only; for clients when left out. */
  readonly runners?: {
    /** That of gitlab-runner. */
    readonly protocol: "gitlab";
    /** Labels of these runners, besides those of their machines. */
    readonly labels?: Readonly<Record<string, string>> | undefined;
    /** Jobs that each of them runs at the same time. */
    readonly maxJobs?: number | undefined;
    /** How long a request for a job waits for one, in milliseconds. */
    readonly waitMs?: number | undefined;
  };
}
interface CreatedToken {
  readonly id: string;
  readonly name: string;
  readonly scopes: readonly ("jobs:read" | "jobs:write" | "blobs:read" | "blobs:write" | "runners:read" | "runners:write" | "cluster:read" | "cluster:write" | "tokens:write" | "secrets:read" | "secrets:write" | "metrics:read" | "admin")[];
  /** Rights in some projects only; none when left out. */
  readonly grants?: readonly ({
    /** Names of projects; `team-a/*` stands for all that begin with `team-a/`. */
    readonly projects: readonly string[];
    readonly scopes: readonly ("jobs:read" | "jobs:write" | "blobs:read" | "blobs:write" | "secrets:read" | "secrets:write")[];
    /** The queues that its jobs may use; all when left out. */
    readonly queues?: readonly string[] | undefined;
    /** The highest priority of its jobs; any when left out. */
    readonly priority?: number | undefined;
    /** How its jobs may be isolated; `sandbox` and `image` when left out. A `process` can reach other jobs and the data of the node. */
    readonly isolation?: readonly ("process" | "sandbox" | "image")[] | undefined;
    /** The images that its jobs may use, such as `team-a/*` or `docker.io/library/debian`; all when left out. */
    readonly images?: readonly string[] | undefined;
    /** The secrets of the projects that its jobs may use, such as `CI_*`; all when left out. */
    readonly secrets?: readonly string[] | undefined;
    /** Its jobs run only on runners whose label `pool` has one of these values; on all when left out. */
    readonly pools?: readonly string[] | undefined;
  })[];
  readonly expiresAt: string | null;
  /** It is for runners only; for clients when left out. */
  readonly runners?: {
    /** That of gitlab-runner. */
    readonly protocol: "gitlab";
    /** Labels of these runners, besides those of their machines. */
    readonly labels?: Readonly<Record<string, string>> | undefined;
    /** Jobs that each of them runs at the same time. */
    readonly maxJobs?: number | undefined;
    /** How long a request for a job waits for one, in milliseconds. */
    readonly waitMs?: number | undefined;
  };
  /** Shown this once. */
  readonly token: string;
}
interface CreatedJoinToken {
  /** Shown this once. */
  readonly token: string;
  readonly uses: number;
  readonly expiresAt: string;
}
/** How another machine becomes a member. */
interface InvitationView {
  /** Shown this once. */
  readonly token: string;
  readonly uses: number;
  readonly expiresAt: string;
  /** To be run on the new machine. */
  readonly command: string;
}
interface BlobView {
  readonly hash: string;
  readonly size: number;
  /** On how many nodes it is durable. */
  readonly copies: number;
}
interface Endpoints {
  /** Cancel a job */
  readonly "POST /v1/jobs/:id/cancel": {
    readonly params: {
      readonly id: string;
    };
    readonly query?: {
      /** `queued`: only what does not run yet. */
      readonly mode?: "any" | "queued" | undefined;
    };
    readonly answer: JobView;
  };
  /** Why a job is where it is, in numbers */
  readonly "GET /v1/jobs/:id/explain": {
    readonly params: {
      readonly id: string;
    };
    readonly query?: {
      /** `stale` answers at once from this replica. */
      readonly consistency?: "linearizable" | "stale" | undefined;
    };
    readonly answer: ExplanationView;
  };
  /** Read one job */
  readonly "GET /v1/jobs/:id": {
    readonly params: {
      readonly id: string;
    };
    readonly query?: {
      /** `stale` answers at once from this replica. */
      readonly consistency?: "linearizable" | "stale" | undefined;
    };
    readonly answer: JobView;
  };
  /** List jobs, newest first */
  readonly "GET /v1/jobs": {
    readonly query?: {
      readonly state?: "waiting" | "queued" | "assigned" | "running" | "succeeded" | "failed" | "timedOut" | "cancelled" | "lost" | "expired" | undefined;
      readonly queue?: string | undefined;
      readonly project?: string | undefined;
      readonly name?: string | undefined;
      /** NAME=VALUE; may come several times, then all must match. */
      readonly label?: string | readonly string[] | undefined;
      readonly group?: string | undefined;
      readonly parent?: string | undefined;
      readonly schedule?: string | undefined;
      /** At most 1000. */
      readonly limit?: number | string | undefined;
      /** `nextCursor` of the page before. */
      readonly cursor?: string | undefined;
      /** `stale` answers at once from this replica. */
      readonly consistency?: "linearizable" | "stale" | undefined;
    };
    readonly answer: {
      readonly items: readonly JobView[];
      readonly nextCursor: string | null;
    };
  };
  /** Give a final job another attempt */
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
      /** Whom the idempotency key belongs to: the `token`, by default, or the `group` of the job and so all its clients. */
      readonly keyScope?: "token" | "group" | undefined;
    };
    readonly body: JobSpec;
    readonly answer: JobView;
  };
  /** Wait until a job is final, or as long as asked */
  readonly "GET /v1/jobs/:id/wait": {
    readonly params: {
      readonly id: string;
    };
    readonly query?: {
      /** A duration; 30s when left out, 10m at most. */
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
  /** Accept no more jobs into a group */
  readonly "POST /v1/groups/:id/close": {
    readonly params: {
      readonly id: string;
    };
    readonly answer: GroupView;
  };
  /** Make a group: a set of jobs that accepts more until it is closed */
  readonly "POST /v1/groups": {
    readonly body?: {
      readonly name?: string | undefined;
      readonly project?: string | undefined;
      readonly labels?: Readonly<Record<string, string>> | undefined;
      /** How many of its jobs are queued or run at once; all when left out. */
      readonly maxRunning?: number | undefined;
      /** The first job that fails, times out, is lost or expires cancels the others. */
      readonly failFast?: boolean | undefined;
    };
    readonly answer: GroupView;
  };
  /** Read a group, with the number of its jobs in each state */
  readonly "GET /v1/groups/:id": {
    readonly params: {
      readonly id: string;
    };
    readonly query?: {
      /** `stale` answers at once from this replica. */
      readonly consistency?: "linearizable" | "stale" | undefined;
    };
    readonly answer: GroupView;
  };
  /** List groups, newest first */
  readonly "GET /v1/groups": {
    readonly query?: {
      /** At most 1000. */
      readonly limit?: number | string | undefined;
      /** `nextCursor` of the page before. */
      readonly cursor?: string | undefined;
      /** `stale` answers at once from this replica. */
      readonly consistency?: "linearizable" | "stale" | undefined;
    };
    readonly answer: {
      readonly items: readonly GroupView[];
      readonly nextCursor: string | null;
    };
  };
  /** Submit a job into a group */
  readonly "POST /v1/groups/:id/jobs": {
    readonly params: {
      readonly id: string;
    };
    readonly body: JobSpec;
    readonly answer: JobView;
  };
  /** Wait until a group is closed and all its jobs are final, or as long as asked */
  readonly "GET /v1/groups/:id/wait": {
    readonly params: {
      readonly id: string;
    };
    readonly query?: {
      /** A duration; 30s when left out, 10m at most. */
      readonly timeout?: string | undefined;
    };
    readonly answer: GroupView;
  };
  /** Read a queue; one that nobody has set is as by default */
  readonly "GET /v1/queues/:name": {
    readonly params: {
      readonly name: string;
    };
    readonly query?: {
      /** `stale` answers at once from this replica. */
      readonly consistency?: "linearizable" | "stale" | undefined;
    };
    readonly answer: QueueView;
  };
  /** List the queues that are set, hold a queued job or run one, by name */
  readonly "GET /v1/queues": {
    readonly query?: {
      /** At most 1000. */
      readonly limit?: number | string | undefined;
      readonly cursor?: string | undefined;
      /** `stale` answers at once from this replica. */
      readonly consistency?: "linearizable" | "stale" | undefined;
    };
    readonly answer: {
      readonly items: readonly QueueView[];
      readonly nextCursor: string | null;
    };
  };
  /** Let a queue be as by default again; its jobs stay */
  readonly "DELETE /v1/queues/:name": {
    readonly params: {
      readonly name: string;
    };
    readonly answer: QueueView;
  };
  /** Set how the jobs of a queue are scheduled; what is left out stays */
  readonly "PUT /v1/queues/:name": {
    readonly params: {
      readonly name: string;
    };
    readonly body?: {
      /** Of two queues with jobs of one priority, one with twice the weight comes to run twice as much. */
      readonly weight?: number | undefined;
      /** What is queued in it stays so; what runs goes on. */
      readonly paused?: boolean | undefined;
      readonly strategy?: "spread" | "pack" | undefined;
      /** `requeue`: its jobs may be stopped, and queued again, to make room for jobs of higher priority. */
      readonly preemption?: "off" | "requeue" | undefined;
      /** The most of it that runs at once; null: no limit. */
      readonly limits?: {
        readonly running?: number | null | undefined;
        readonly cpu?: number | null | undefined;
        readonly memory?: number | string | null | undefined;
      } | undefined;
      /** The same for each project in it. */
      readonly projectLimits?: {
        readonly running?: number | null | undefined;
        readonly cpu?: number | null | undefined;
        readonly memory?: number | string | null | undefined;
      } | undefined;
      /** `enforce`: the memory that a job requests is also its limit. `reserve`: it is only kept free for the job. */
      readonly memory?: "enforce" | "reserve" | undefined;
      /** The ways in which its jobs may run. The first one of `process` and `sandbox` is for jobs that do not choose. Null: all, and the machine decides. */
      readonly isolation?: readonly ("process" | "sandbox" | "image")[] | null | undefined;
    };
    readonly answer: QueueView;
  };
  /** Delete the settings of a project; its jobs stay */
  readonly "DELETE /v1/projects/:name": {
    readonly params: {
      readonly name: string;
    };
    readonly answer: ProjectView;
  };
  /** Read the settings and the use of a project */
  readonly "GET /v1/projects/:name": {
    readonly params: {
      readonly name: string;
    };
    readonly query?: {
      /** `stale` answers at once from this replica. */
      readonly consistency?: "linearizable" | "stale" | undefined;
    };
    readonly answer: ProjectView;
  };
  /** List the projects that have settings or jobs that are not final, by name */
  readonly "GET /v1/projects": {
    readonly query?: {
      /** At most 1000. */
      readonly limit?: number | string | undefined;
      readonly cursor?: string | undefined;
      /** `stale` answers at once from this replica. */
      readonly consistency?: "linearizable" | "stale" | undefined;
    };
    readonly answer: {
      readonly items: readonly ProjectView[];
      readonly nextCursor: string | null;
    };
  };
  /** Set what a project may use; what is left out stays */
  readonly "PUT /v1/projects/:name": {
    readonly params: {
      readonly name: string;
    };
    readonly body?: {
      /** Of two projects with jobs of one priority, one with twice the weight comes to run twice as much. */
      readonly weight?: number | undefined;
      /** For all its jobs in all queues together, with those of projects below it; null: no limit. */
      readonly limits?: {
        readonly running?: number | null | undefined;
        readonly cpu?: number | null | undefined;
        readonly memory?: number | string | null | undefined;
        readonly queued?: number | null | undefined;
        readonly storage?: number | string | null | undefined;
        readonly logs?: number | string | null | undefined;
        /** Per second, at each node. */
        readonly requests?: number | null | undefined;
      } | undefined;
    };
    readonly answer: ProjectView;
  };
  /** Give a member another role, or invite a machine with a join token for one use */
  readonly "POST /v1/cluster/members": {
    readonly body?: {
      readonly id: string;
      /** `voter` promotes a learner, `learner` demotes a voter for good, `automatic` lets the leader decide again. */
      readonly role?: "voter" | "learner" | "automatic" | undefined;
      /** Even when no majority of the voters would be alive. */
      readonly force?: boolean | undefined;
    } | {
      /** How long the token is good for; 1h when left out. */
      readonly ttl?: string | undefined;
    };
    readonly answer: ClusterView | InvitationView;
  };
  /** Members, roles, leader, log positions and warnings */
  readonly "GET /v1/cluster": {
    readonly query?: {
      /** `stale` answers at once from this replica. */
      readonly consistency?: "linearizable" | "stale" | undefined;
    };
    readonly answer: ClusterView;
  };
  /** How many jobs are in which state, and what became of jobs so far */
  readonly "GET /v1/stats": {
    readonly query?: {
      /** `stale` answers at once from this replica. */
      readonly consistency?: "linearizable" | "stale" | undefined;
    };
    readonly answer: StatsView;
  };
  /** The whole replicated state as of one moment, for `quorate restore` */
  readonly "GET /v1/cluster/backup": {
    readonly answer: AsyncGenerator<Uint8Array, void>;
  };
  /** Remove a member for good */
  readonly "DELETE /v1/cluster/members/:id": {
    readonly params: {
      readonly id: string;
    };
    readonly query?: {
      /** Even when no majority of the voters would be alive. */
      readonly force?: "true" | "false" | undefined;
    };
    readonly answer: ClusterView;
  };
  /** How many nodes vote, when a dead voter is replaced and an upgrade is used; what is left out stays */
  readonly "PUT /v1/cluster/settings": {
    readonly body?: {
      readonly voters?: 1 | 3 | 5 | 7 | undefined;
      /** A duration, `never`, or `automatic`: 10m while more than three vote, else never. */
      readonly replaceDeadAfter?: "automatic" | "never" | string | undefined;
      /** Time from the upgrade of the last member until the cluster uses it, or `never`; 24h. */
      readonly upgradeAfter?: "never" | string | undefined;
      /** The address at which other systems find the keys for identity tokens of jobs; or null. */
      readonly issuerUrl?: string | null | undefined;
    };
    readonly answer: ClusterView;
  };
  /** Hand leadership to a voter; answers once it leads */
  readonly "POST /v1/cluster/transfer": {
    readonly body: {
      readonly to: string;
    };
    readonly answer: ClusterView;
  };
  /** Use everything that the version of all members brings; then no member can be downgraded any more */
  readonly "POST /v1/cluster/upgrade": {
    readonly answer: ClusterView;
  };
  /** Read or follow the output of a job */
  readonly "GET /v1/jobs/:id/logs": {
    readonly params: {
      readonly id: string;
    };
    readonly query?: {
      readonly stream?: "stdout" | "stderr" | "both" | undefined;
      /** Goes on until the job is final. */
      readonly follow?: "0" | "1" | "" | "true" | "false" | undefined;
      /** Only the last lines. */
      readonly tail?: number | string | undefined;
      /** The last one when left out. */
      readonly attempt?: number | string | undefined;
    };
    readonly answer: AsyncGenerator<Uint8Array, void>;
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
      /** All that the token may read when left out. */
      readonly kind?: string | readonly string[] | undefined;
      /** Jobs that came to one of these. */
      readonly state?: string | readonly string[] | undefined;
      readonly job?: string | undefined;
      readonly project?: string | undefined;
      readonly queue?: string | undefined;
      readonly group?: string | undefined;
      readonly parent?: string | undefined;
      /** NAME=VALUE; may come several times, then all must match. */
      readonly label?: string | readonly string[] | undefined;
      /** As `Last-Event-ID`, for clients that cannot set it; an index of `Quorate-Index`. */
      readonly after?: string | undefined;
    };
    readonly answer: AsyncGenerator<Uint8Array, void>;
  };
  /** Follow the audit log */
  readonly "GET /v1/audit/stream": {
    readonly query?: {
      /** A name such as `token:ci` or `ci`, or the id of a token. */
      readonly principal?: string | undefined;
      /** Such as `createToken`. */
      readonly action?: string | undefined;
      /** Of the object, such as `secret`. */
      readonly kind?: string | undefined;
      /** An id or a name. */
      readonly object?: string | undefined;
      readonly project?: string | undefined;
      readonly outcome?: "allowed" | "refused" | undefined;
    };
    readonly answer: AsyncGenerator<Uint8Array, void>;
  };
  /** Who did what, from where, and whether it was allowed; newest first */
  readonly "GET /v1/audit": {
    readonly query?: {
      /** A name such as `token:ci` or `ci`, or the id of a token. */
      readonly principal?: string | undefined;
      /** Such as `createToken`. */
      readonly action?: string | undefined;
      /** Of the object, such as `secret`. */
      readonly kind?: string | undefined;
      /** An id or a name. */
      readonly object?: string | undefined;
      readonly project?: string | undefined;
      readonly outcome?: "allowed" | "refused" | undefined;
      /** Not earlier than this time. */
      readonly since?: string | undefined;
      /** Earlier than this time. */
      readonly until?: string | undefined;
      /** At most 1000. */
      readonly limit?: number | string | undefined;
      /** `nextCursor` of the page before. */
      readonly cursor?: string | undefined;
      /** `stale` answers at once from this replica. */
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
      /** An IANA name, such as "Europe/Stockholm". The default is UTC. */
      readonly timeZone?: string | undefined;
      readonly spec: {
        /** The program and its arguments. They are not passed to a shell: write `["sh", "-c", "…"]` to use one. Only jobs with an `image` can leave it empty, which runs what the image defines. */
        readonly command: readonly string[];
        /** `process`: it sees the machine as any process does. `sandbox`: it sees a read-only system, its own files and its own processes. If left out, its queue or its machine decides. */
        readonly isolation?: "process" | "sandbox" | undefined;
        /** It runs in a container of this image. `command` is passed to its entrypoint. */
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
        /** Containers that run beside a job with an `image`, such as databases. */
        readonly services?: readonly ({
          readonly image: string;
          /** The host name by which the job reaches it; derived from the name of the image if left out. */
          readonly alias?: string | undefined;
          readonly entrypoint?: readonly string[] | undefined;
          readonly command?: readonly string[] | undefined;
          readonly env?: Readonly<Record<string, string>> | undefined;
          /** The name of a secret of its project with `USER:PASSWORD` for the registry. */
          readonly credentials?: string | undefined;
        })[] | undefined;
        /** What a job in a sandbox or an image can reach: `outgoing`, the default, or `none` except for the API of the cluster. */
        readonly network?: "outgoing" | "none" | undefined;
        /** A display name; need not be unique. */
        readonly name?: string | undefined;
        /** The project that it runs for; `default` when left out. Projects share a queue fairly. */
        readonly project?: string | undefined;
        /** `default` when left out. */
        readonly queue?: string | undefined;
        /** Lists and events can be filtered by them. */
        readonly labels?: Readonly<Record<string, string>> | undefined;
        /** Added to the environment of the node that runs it. */
        readonly env?: Readonly<Record<string, string>> | undefined;
        /** `none`: the job gets only these variables, and PATH if they do not set it. */
        readonly baseEnv?: "usual" | "none" | undefined;
        /** It finds the `quorate` command of its node at the end of its PATH, also in a sandbox or an image. */
        readonly commandLine?: boolean | undefined;
        /** Names of secrets of its project. They are set in its environment and masked in its log. */
        readonly secrets?: readonly string[] | undefined;
        /** The directory that it starts in, relative to its work folder. */
        readonly workdir?: string | undefined;
        /** The contents of its standard input; empty when left out. */
        readonly stdin?: string | undefined;
        /** What its work folder contains when it starts. */
        readonly inputs?: JobInputs | undefined;
        /** Paths and patterns of the files to keep from its work folder, for example `reports/*.xml`. */
        readonly outputs?: readonly string[] | undefined;
        /** Folders that it finds as earlier jobs of its project left them, and that are stored for later ones. */
        readonly caches?: readonly ({
          /** Any text of one line. Jobs of one project with the same key share the cache. */
          readonly key: string;
          /** The folder, relative to the work folder. */
          readonly path: string;
          /** If there is no cache with the key: beginnings of keys, of which the newest is used. */
          readonly fallback?: readonly string[] | undefined;
          /** `read`: the folder is not stored afterwards. `write`: it is only stored. `both` when left out. */
          readonly mode?: "both" | "read" | "write" | undefined;
          /** After which attempts it is stored; `succeeded` when left out. `finished`: after both, but not after cancelled, timed-out or lost ones. */
          readonly on?: "succeeded" | "failed" | "finished" | undefined;
          /** How long it stays after its last use; 30d when left out. */
          readonly ttl?: string | undefined;
        })[] | undefined;
        /** The resources that it needs; one processor when left out. */
        readonly resources?: JobResources | undefined;
        /** What all its processes may use together. Without `memory`, its queue decides whether the memory in `resources` is a limit. */
        readonly limits?: {
          /** Bytes, or a size: `512MiB` or `512Mi` is 512 × 2^20 bytes, `512MB` or `512M` is 512 × 10^6. An attempt that needs more fails with the reason `outOfMemory`. */
          readonly memory?: number | string | undefined;
          /** Number of processors that it gets at most, even if others are idle. Fractions are allowed. */
          readonly cpu?: number | undefined;
          /** Processes and threads at the same time. */
          readonly processes?: number | undefined;
        } | undefined;
        /** Conditions on the labels of a runner, for example `os == linux`. All must be true. */
        readonly constraints?: readonly string[] | undefined;
        /** From 0 to 100; higher priorities run first. */
        readonly priority?: number | undefined;
        /** A duration: how long one attempt may run. */
        readonly timeout?: string | undefined;
        /** A duration of at least `1s`: how long it may run without writing to stdout or stderr. */
        readonly idleTimeout?: string | undefined;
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
        /** A duration from `1s` to `365d`: how long it is kept once it is final; `7d` when left out. */
        readonly retention?: string | undefined;
      };
      /** What a firing does while an earlier job of the schedule is not final. The default is `skip`. */
      readonly overlap?: "skip" | "bufferOne" | "cancelOther" | "allowAll" | undefined;
      /** How late a missed firing may still run. The default is 1h. */
      readonly catchUp?: string | undefined;
      readonly paused?: boolean | undefined;
    };
    readonly answer: ScheduleView;
  };
  /** Delete a schedule; its jobs stay */
  readonly "DELETE /v1/schedules/:name": {
    readonly params: {
      readonly name: string;
    };
    readonly answer: undefined;
  };
  /** Read a schedule with its next times and last firings */
  readonly "GET /v1/schedules/:name": {
    readonly params: {
      readonly name: string;
    };
    readonly query?: {
      /** `stale` answers at once from this replica. */
      readonly consistency?: "linearizable" | "stale" | undefined;
    };
    readonly answer: ScheduleView;
  };
  /** List the schedules, by name */
  readonly "GET /v1/schedules": {
    readonly query?: {
      /** At most 1000. */
      readonly limit?: number | string | undefined;
      readonly cursor?: string | undefined;
      /** `stale` answers at once from this replica. */
      readonly consistency?: "linearizable" | "stale" | undefined;
    };
    readonly answer: {
      readonly items: readonly ScheduleView[];
      readonly nextCursor: string | null;
    };
  };
  /** Change, pause or resume a schedule; fields that are left out stay unchanged */
  readonly "PUT /v1/schedules/:name": {
    readonly params: {
      readonly name: string;
    };
    readonly body?: {
      /** A cron expression of five fields, six with seconds, or seven with a year; or a name such as "@daily". */
      readonly cron?: string | undefined;
      /** An IANA name, such as "Europe/Stockholm". The default is UTC. */
      readonly timeZone?: string | undefined;
      readonly spec?: {
        /** The program and its arguments. They are not passed to a shell: write `["sh", "-c", "…"]` to use one. Only jobs with an `image` can leave it empty, which runs what the image defines. */
        readonly command: readonly string[];
        /** `process`: it sees the machine as any process does. `sandbox`: it sees a read-only system, its own files and its own processes. If left out, its queue or its machine decides. */
        readonly isolation?: "process" | "sandbox" | undefined;
        /** It runs in a container of this image. `command` is passed to its entrypoint. */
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
        /** Containers that run beside a job with an `image`, such as databases. */
        readonly services?: readonly ({
          readonly image: string;
          /** The host name by which the job reaches it; derived from the name of the image if left out. */
          readonly alias?: string | undefined;
          readonly entrypoint?: readonly string[] | undefined;
          readonly command?: readonly string[] | undefined;
          readonly env?: Readonly<Record<string, string>> | undefined;
          /** The name of a secret of its project with `USER:PASSWORD` for the registry. */
          readonly credentials?: string | undefined;
        })[] | undefined;
        /** What a job in a sandbox or an image can reach: `outgoing`, the default, or `none` except for the API of the cluster. */
        readonly network?: "outgoing" | "none" | undefined;
        /** A display name; need not be unique. */
        readonly name?: string | undefined;
        /** The project that it runs for; `default` when left out. Projects share a queue fairly. */
        readonly project?: string | undefined;
        /** `default` when left out. */
        readonly queue?: string | undefined;
        /** Lists and events can be filtered by them. */
        readonly labels?: Readonly<Record<string, string>> | undefined;
        /** Added to the environment of the node that runs it. */
        readonly env?: Readonly<Record<string, string>> | undefined;
        /** `none`: the job gets only these variables, and PATH if they do not set it. */
        readonly baseEnv?: "usual" | "none" | undefined;
        /** It finds the `quorate` command of its node at the end of its PATH, also in a sandbox or an image. */
        readonly commandLine?: boolean | undefined;
        /** Names of secrets of its project. They are set in its environment and masked in its log. */
        readonly secrets?: readonly string[] | undefined;
        /** The directory that it starts in, relative to its work folder. */
        readonly workdir?: string | undefined;
        /** The contents of its standard input; empty when left out. */
        readonly stdin?: string | undefined;
        /** What its work folder contains when it starts. */
        readonly inputs?: JobInputs | undefined;
        /** Paths and patterns of the files to keep from its work folder, for example `reports/*.xml`. */
        readonly outputs?: readonly string[] | undefined;
        /** Folders that it finds as earlier jobs of its project left them, and that are stored for later ones. */
        readonly caches?: readonly ({
          /** Any text of one line. Jobs of one project with the same key share the cache. */
          readonly key: string;
          /** The folder, relative to the work folder. */
          readonly path: string;
          /** If there is no cache with the key: beginnings of keys, of which the newest is used. */
          readonly fallback?: readonly string[] | undefined;
          /** `read`: the folder is not stored afterwards. `write`: it is only stored. `both` when left out. */
          readonly mode?: "both" | "read" | "write" | undefined;
          /** After which attempts it is stored; `succeeded` when left out. `finished`: after both, but not after cancelled, timed-out or lost ones. */
          readonly on?: "succeeded" | "failed" | "finished" | undefined;
          /** How long it stays after its last use; 30d when left out. */
          readonly ttl?: string | undefined;
        })[] | undefined;
        /** The resources that it needs; one processor when left out. */
        readonly resources?: JobResources | undefined;
        /** What all its processes may use together. Without `memory`, its queue decides whether the memory in `resources` is a limit. */
        readonly limits?: {
          /** Bytes, or a size: `512MiB` or `512Mi` is 512 × 2^20 bytes, `512MB` or `512M` is 512 × 10^6. An attempt that needs more fails with the reason `outOfMemory`. */
          readonly memory?: number | string | undefined;
          /** Number of processors that it gets at most, even if others are idle. Fractions are allowed. */
          readonly cpu?: number | undefined;
          /** Processes and threads at the same time. */
          readonly processes?: number | undefined;
        } | undefined;
        /** Conditions on the labels of a runner, for example `os == linux`. All must be true. */
        readonly constraints?: readonly string[] | undefined;
        /** From 0 to 100; higher priorities run first. */
        readonly priority?: number | undefined;
        /** A duration: how long one attempt may run. */
        readonly timeout?: string | undefined;
        /** A duration of at least `1s`: how long it may run without writing to stdout or stderr. */
        readonly idleTimeout?: string | undefined;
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
        /** A duration from `1s` to `365d`: how long it is kept once it is final; `7d` when left out. */
        readonly retention?: string | undefined;
      } | undefined;
      /** What a firing does while an earlier job of the schedule is not final. The default is `skip`. */
      readonly overlap?: "skip" | "bufferOne" | "cancelOther" | "allowAll" | undefined;
      /** How late a missed firing may still run. The default is 1h. */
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
    readonly answer: FiringView;
  };
  /** Give a runner no further jobs */
  readonly "POST /v1/runners/:id/drain": {
    readonly params: {
      readonly id: string;
    };
    readonly answer: RunnerView;
  };
  /** List the runners with what they have free */
  readonly "GET /v1/runners": {
    readonly query?: {
      /** `stale` answers at once from this replica. */
      readonly consistency?: "linearizable" | "stale" | undefined;
    };
    readonly answer: {
      readonly items: readonly RunnerView[];
      readonly nextCursor: string | null;
    };
  };
  /** Give a drained runner jobs again */
  readonly "POST /v1/runners/:id/undrain": {
    readonly params: {
      readonly id: string;
    };
    readonly answer: RunnerView;
  };
  /** Whether the token of this request has a scope */
  readonly "GET /v1/tokens/can-i": {
    readonly query: {
      readonly scope: "jobs:read" | "jobs:write" | "blobs:read" | "blobs:write" | "runners:read" | "runners:write" | "cluster:read" | "cluster:write" | "tokens:write" | "secrets:read" | "secrets:write" | "metrics:read" | "admin";
      /** In this project; in the whole cluster when left out. */
      readonly project?: string | undefined;
    };
    readonly answer: {
      readonly allowed: boolean;
    };
  };
  /** Make a token that lets nodes join */
  readonly "POST /v1/tokens/join": {
    readonly body?: {
      readonly uses?: number | undefined;
      /** A duration; 1h when left out. */
      readonly ttl?: string | undefined;
    };
    readonly answer: CreatedJoinToken;
  };
  /** Make a token that holds no more than its maker does */
  readonly "POST /v1/tokens": {
    readonly body: {
      readonly name: string;
      /** What it may do in the whole cluster. */
      readonly scopes?: readonly ("jobs:read" | "jobs:write" | "blobs:read" | "blobs:write" | "runners:read" | "runners:write" | "cluster:read" | "cluster:write" | "tokens:write" | "secrets:read" | "secrets:write" | "metrics:read" | "admin")[] | undefined;
      /** What it may do in some projects. */
      readonly grants?: readonly ({
        /** Names of projects; `team-a/*` stands for all that begin with `team-a/`. */
        readonly projects: readonly string[];
        readonly scopes: readonly ("jobs:read" | "jobs:write" | "blobs:read" | "blobs:write" | "secrets:read" | "secrets:write")[];
        /** The queues that its jobs may use; all when left out. */
        readonly queues?: readonly string[] | undefined;
        /** The highest priority of its jobs; any when left out. */
        readonly priority?: number | undefined;
        /** How its jobs may be isolated; `sandbox` and `image` when left out. A `process` can reach other jobs and the data of the node. */
        readonly isolation?: readonly ("process" | "sandbox" | "image")[] | undefined;
        /** The images that its jobs may use, such as `team-a/*` or `docker.io/library/debian`; all when left out. */
        readonly images?: readonly string[] | undefined;
        /** The secrets of the projects that its jobs may use, such as `CI_*`; all when left out. */
        readonly secrets?: readonly string[] | undefined;
        /** Its jobs run only on runners whose label `pool` has one of these values; on all when left out. */
        readonly pools?: readonly string[] | undefined;
      })[] | undefined;
      /** A duration; for ever when left out. */
      readonly ttl?: string | undefined;
      /** Makes a token for runners, which has no other rights. */
      readonly runners?: {
        /** That of gitlab-runner. */
        readonly protocol: "gitlab";
        /** Labels of these runners, besides those of their machines. */
        readonly labels?: Readonly<Record<string, string>> | undefined;
        /** Jobs that each of them runs at the same time. */
        readonly maxJobs?: number | undefined;
        /** How long a request for a job waits for one, in milliseconds. */
        readonly waitMs?: number | undefined;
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
  /** List tokens; their secrets are not kept */
  readonly "GET /v1/tokens": {
    readonly answer: {
      readonly items: readonly TokenView[];
      readonly nextCursor: string | null;
    };
  };
  /** For `quorate token recover`: make a token with all rights, with a signature by the key of this node */
  readonly "POST /v1/tokens/recover": {
    readonly body: {
      readonly id: string;
      readonly hash: string;
      readonly at: number;
      readonly signature: string;
    };
    readonly answer: undefined;
  };
  /** Revoke the token of this request, and those that were created with it */
  readonly "DELETE /v1/tokens/self": {
    readonly answer: undefined;
  };
  /** Revoke a token */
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
  /** Accept no tokens of an identity provider any more, and revoke those that its users have */
  readonly "DELETE /v1/identity-providers/:name": {
    readonly params: {
      readonly name: string;
    };
    readonly answer: undefined;
  };
  /** List the identity providers whose tokens the cluster accepts, with their rules */
  readonly "GET /v1/identity-providers": {
    readonly query?: {
      /** `stale` answers at once from this replica. */
      readonly consistency?: "linearizable" | "stale" | undefined;
    };
    readonly answer: {
      readonly items: readonly IdentityProviderView[];
      readonly nextCursor: string | null;
    };
  };
  /** List the identity providers with which people can log in */
  readonly "GET /v1/login": {
    readonly answer: {
      readonly items: readonly ({
        readonly name: string;
        readonly issuer: string;
        readonly clientId: string;
        readonly scope: string;
      })[];
      readonly nextCursor: string | null;
    };
  };
  /** Accept the tokens of an identity provider, or replace its settings and rules */
  readonly "PUT /v1/identity-providers/:name": {
    readonly params: {
      readonly name: string;
    };
    readonly body: {
      /** The address of the provider, exactly as its tokens have it in `iss`. */
      readonly issuer: string;
      /** The `aud` of the tokens that are meant for this cluster. */
      readonly audience: string;
      /** Its public keys. When left out, they are fetched from it. */
      readonly keys?: {
        readonly keys: readonly ({
          readonly kty: "RSA" | "EC" | "OKP";
        })[];
      } | undefined;
      /** Certificates that its server is checked with, in PEM. */
      readonly ca?: string | undefined;
      /** For `quorate login`. When left out, people cannot log in. */
      readonly login?: {
        /** The id that the provider gave to the program `quorate`. */
        readonly clientId: string;
        /** What the provider is asked for, such as `openid groups`. */
        readonly scope?: string | undefined;
      } | undefined;
      /** How long tokens of the cluster are valid at least; 1h when left out. */
      readonly ttl?: string | undefined;
      readonly rules?: readonly ({
        /** All must match. `*` stands for any text. `/a/b` is the member `b` of the claim `a`. */
        readonly claims: Readonly<Record<string, string>>;
        /** Rights in the whole cluster. */
        readonly scopes?: readonly ("jobs:read" | "jobs:write" | "blobs:read" | "blobs:write" | "runners:read" | "runners:write" | "cluster:read" | "cluster:write" | "tokens:write" | "secrets:read" | "secrets:write" | "metrics:read" | "admin")[] | undefined;
        /** Stands for its scopes. */
        readonly role?: "operator" | "admin" | undefined;
        /** Rights in some projects. */
        readonly grants?: readonly ({
          /** Names of projects; `team-a/*` stands for all that begin with `team-a/`. */
          readonly projects: readonly string[];
          readonly scopes?: readonly ("jobs:read" | "jobs:write" | "blobs:read" | "blobs:write" | "secrets:read" | "secrets:write")[] | undefined;
          /** The queues that its jobs may use; all when left out. */
          readonly queues?: readonly string[] | undefined;
          /** The highest priority of its jobs; any when left out. */
          readonly priority?: number | undefined;
          /** How its jobs may be isolated; `sandbox` and `image` when left out. A `process` can reach other jobs and the data of the node. */
          readonly isolation?: readonly ("process" | "sandbox" | "image")[] | undefined;
          /** The images that its jobs may use, such as `team-a/*` or `docker.io/library/debian`; all when left out. */
          readonly images?: readonly string[] | undefined;
          /** The secrets of the projects that its jobs may use, such as `CI_*`; all when left out. */
          readonly secrets?: readonly string[] | undefined;
          /** Its jobs run only on runners whose label `pool` has one of these values; on all when left out. */
          readonly pools?: readonly string[] | undefined;
          readonly role?: "reader" | "submitter" | "maintainer" | undefined;
        })[] | undefined;
      })[] | undefined;
    };
    readonly answer: IdentityProviderView;
  };
  /** For jobs: a signed token that proves to another system which job it is */
  readonly "POST /v1/identity-tokens": {
    readonly body: {
      /** The system that it is for. Others must not accept it. */
      readonly audience: string;
    };
    readonly answer: {
      readonly token: string;
      readonly expiresAt: string;
    };
  };
  /** The public keys that the identity tokens of jobs are signed with */
  readonly "GET /.well-known/jwks.json": {
    readonly answer: {
      readonly keys: readonly (Readonly<Record<string, string>>)[];
    };
  };
  /** Where other systems find the keys that the identity tokens of jobs are signed with */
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
  /** Take no further jobs from a GitLab server; those that run continue */
  readonly "DELETE /v1/gitlab-connections/:name": {
    readonly params: {
      readonly name: string;
    };
    readonly answer: undefined;
  };
  /** List the GitLab servers that the cluster takes jobs from */
  readonly "GET /v1/gitlab-connections": {
    readonly query?: {
      /** `stale` answers at once from this replica. */
      readonly consistency?: "linearizable" | "stale" | undefined;
    };
    readonly answer: {
      readonly items: readonly GitlabConnectionView[];
      readonly nextCursor: string | null;
    };
  };
  /** Take jobs from a GitLab server, or replace the settings for one */
  readonly "PUT /v1/gitlab-connections/:name": {
    readonly params: {
      readonly name: string;
    };
    readonly body: {
      /** The address of the server, as `https://gitlab.example`. */
      readonly url: string;
      /** Certificates that the server is checked with, in PEM. */
      readonly ca?: string | undefined;
      /** The token of the runner that was created at the server, as `glrt-…`. */
      readonly token: string;
      /** How many of its jobs the cluster has at the same time. */
      readonly maxJobs?: number | undefined;
      /** What all jobs from this server have in common. Without an image, they run in a sandbox. */
      readonly job?: {
        /** The project that it runs for; `default` when left out. Projects share a queue fairly. */
        readonly project?: string | undefined;
        /** `default` when left out. */
        readonly queue?: string | undefined;
        /** The resources that it needs; one processor when left out. */
        readonly resources?: JobResources | undefined;
        /** What all its processes may use together. Without `memory`, its queue decides whether the memory in `resources` is a limit. */
        readonly limits?: {
          /** Bytes, or a size: `512MiB` or `512Mi` is 512 × 2^20 bytes, `512MB` or `512M` is 512 × 10^6. An attempt that needs more fails with the reason `outOfMemory`. */
          readonly memory?: number | string | undefined;
          /** Number of processors that it gets at most, even if others are idle. Fractions are allowed. */
          readonly cpu?: number | undefined;
          /** Processes and threads at the same time. */
          readonly processes?: number | undefined;
        } | undefined;
        /** Conditions on the labels of a runner, for example `os == linux`. All must be true. */
        readonly constraints?: readonly string[] | undefined;
        /** From 0 to 100; higher priorities run first. */
        readonly priority?: number | undefined;
        /** `never`: at most one attempt, even when its machine is lost. */
        readonly retry?: "never" | JobRetry | undefined;
        /** `process`: it sees the machine as any process does. `sandbox`: it sees a read-only system, its own files and its own processes. If left out, its queue or its machine decides. */
        readonly isolation?: "process" | "sandbox" | undefined;
        /** What a job in a sandbox or an image can reach: `outgoing`, the default, or `none` except for the API of the cluster. */
        readonly network?: "outgoing" | "none" | undefined;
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
      readonly project?: string | undefined;
    };
    readonly answer: undefined;
  };
  /** List the names of secrets; only jobs get their values */
  readonly "GET /v1/secrets": {
    readonly query?: {
      readonly project?: string | undefined;
      /** `stale` answers at once from this replica. */
      readonly consistency?: "linearizable" | "stale" | undefined;
    };
    readonly answer: {
      readonly items: readonly SecretView[];
      readonly nextCursor: string | null;
    };
  };
  /** Set a secret, in place of one of the same name */
  readonly "POST /v1/secrets": {
    readonly body: {
      readonly name: string;
      readonly project?: string | undefined;
      readonly value: string;
    };
    readonly answer: SecretView;
  };
  /** Read what is known of a build; its actions are the jobs with the label `invocation` */
  readonly "GET /v1/invocations/:id": {
    readonly params: {
      readonly id: string;
    };
    readonly query?: {
      /** `stale` answers at once from this replica. */
      readonly consistency?: "linearizable" | "stale" | undefined;
    };
    readonly answer: InvocationView;
  };
  /** List builds, newest first */
  readonly "GET /v1/invocations": {
    readonly query?: {
      /** At most 1000. */
      readonly limit?: number | string | undefined;
      /** `nextCursor` of the page before. */
      readonly cursor?: string | undefined;
      /** `stale` answers at once from this replica. */
      readonly consistency?: "linearizable" | "stale" | undefined;
    };
    readonly answer: {
      readonly items: readonly InvocationView[];
      readonly nextCursor: string | null;
    };
  };
  /** Read the events of a build, as far as they have come */
  readonly "GET /v1/invocations/:id/events": {
    readonly params: {
      readonly id: string;
    };
    readonly query?: {
      /** `stale` answers at once from this replica. */
      readonly consistency?: "linearizable" | "stale" | undefined;
    };
    readonly answer: AsyncGenerator<Uint8Array, void>;
  };
  /** List what a job left, or read all of it */
  readonly "GET /v1/jobs/:id/outputs": {
    readonly params: {
      readonly id: string;
    };
    readonly query?: {
      /** The last one when left out. */
      readonly attempt?: number | string | undefined;
      /** This file alone. */
      readonly path?: string | undefined;
      /** `tar`: all of them in one archive. */
      readonly format?: "json" | "tar" | undefined;
      readonly limit?: number | string | undefined;
      /** `nextCursor` of the page before. */
      readonly cursor?: number | string | undefined;
      /** `stale` answers at once from this replica. */
      readonly consistency?: "linearizable" | "stale" | undefined;
    };
    readonly answer: OutputsView;
  };
  /** Read one file of what a job left, all or one range */
  readonly "GET /v1/jobs/:id/outputs/*": {
    readonly params: {
      readonly id: string;
      readonly "*": string;
    };
    readonly query?: {
      /** The last one when left out. */
      readonly attempt?: number | string | undefined;
      /** `stale` answers at once from this replica. */
      readonly consistency?: "linearizable" | "stale" | undefined;
    };
    readonly answer: AsyncGenerator<Uint8Array, void>;
  };
  /** Whether the bytes are here, and how many */
  readonly "HEAD /v1/blobs/sha256/:hash": {
    readonly params: {
      readonly hash: string;
    };
    readonly answer: undefined;
  };
  /** Which of these blobs are nowhere; the others stay for a while longer */
  readonly "POST /v1/blobs/missing": {
    readonly body: {
      /** As `sha256:…`. */
      readonly names: readonly string[];
    };
    readonly answer: {
      readonly missing: readonly string[];
    };
  };
  /** Keep bytes under their hash */
  readonly "PUT /v1/blobs/sha256/:hash": {
    readonly params: {
      readonly hash: string;
    };
    readonly answer: BlobView;
  };
  /** Keep many small blobs: each after its length as an unsigned integer of 32 bits in big endian */
  readonly "POST /v1/blobs": {
    readonly answer: {
      readonly names: readonly string[];
    };
  };
  /** Read bytes by their hash, all or one range */
  readonly "GET /v1/blobs/sha256/:hash": {
    readonly params: {
      readonly hash: string;
    };
    readonly answer: AsyncGenerator<Uint8Array, void>;
  };
  /** Delete a name; its blobs are evicted when space is needed */
  readonly "DELETE /v1/names": {
    readonly query: {
      /** What kind of name it is. Changing a `cache` also needs the scope `jobs:write`. */
      readonly space: string;
      readonly project?: string | undefined;
      readonly name: string;
    };
    readonly answer: undefined;
  };
  /** Find a name, or else the newest that begins with a fallback. It expires later because of that */
  readonly "GET /v1/names/find": {
    readonly query: {
      /** What kind of name it is, such as `cache`. */
      readonly space: string;
      readonly project?: string | undefined;
      readonly name: string;
      /** May come several times: the first that any name begins with counts. */
      readonly fallback?: string | readonly string[] | undefined;
      /** `stale` answers at once from this replica. */
      readonly consistency?: "linearizable" | "stale" | undefined;
    };
    readonly answer: ContentNameView;
  };
  /** List the names for content of one kind and project, by name */
  readonly "GET /v1/names": {
    readonly query: {
      /** At most 1000. */
      readonly limit?: number | string | undefined;
      readonly cursor?: string | undefined;
      /** What kind of name it is, such as `cache`. */
      readonly space: string;
      readonly project?: string | undefined;
      /** Only names that begin with it. */
      readonly prefix?: string | undefined;
      /** `stale` answers at once from this replica. */
      readonly consistency?: "linearizable" | "stale" | undefined;
    };
    readonly answer: {
      readonly items: readonly ContentNameView[];
      readonly nextCursor: string | null;
    };
  };
  /** Give blobs a name, in place of what had it before. They are not evicted while it exists */
  readonly "POST /v1/names": {
    readonly body: {
      /** What kind of name it is. Changing a `cache` also needs the scope `jobs:write`. */
      readonly space: string;
      readonly project?: string | undefined;
      readonly name: string;
      /** A blob, or the root of a tree, as `sha256:…`. */
      readonly digest: string;
      readonly content: "tree" | "blob";
      /** Further blobs that belong to it. */
      readonly parts?: readonly string[] | undefined;
      readonly attributes?: Readonly<Record<string, string>> | undefined;
      /** How long it stays after its last use; for ever when left out. */
      readonly ttl?: string | undefined;
    };
    readonly answer: ContentNameView;
  };
  /** Whether the process responds */
  readonly "GET /healthz": {
    readonly answer: AsyncGenerator<Uint8Array, void>;
  };
  /** Whether this node can accept and run jobs, and what is missing */
  readonly "GET /readyz": {
    readonly answer: Readiness;
  };
  /** This description */
  readonly "GET /openapi.json": {
    readonly answer: {
      readonly openapi: string;
    };
  };
  /** Metrics in the format of Prometheus */
  readonly "GET /metrics": {
    readonly answer: AsyncGenerator<Uint8Array, void>;
  };
}
/** The permissions of a request. Each route, RPC or command declares the scope that it needs; `admin` includes all. */
declare const SCOPES: readonly ['jobs:read', 'jobs:write', 'blobs:read', 'blobs:write', 'runners:read', 'runners:write', 'cluster:read', 'cluster:write', 'tokens:write', 'secrets:read', 'secrets:write', 'metrics:read', 'admin'];
type Scope = (typeof SCOPES)[number];
type Outcome = 'succeeded' | 'failed' | 'timedOut' | 'cancelled' | 'lost';
type FinalState = Outcome | 'expired';
type JobState = 'waiting' | 'queued' | 'assigned' | 'running' | FinalState;
/**
 * There are three kinds of errors. A `Rejection` is one that the caller can act on. A `Fault` means that a disk, a peer
 * or a process failed. A bug is an `AssertionError`, and ends the process.
 */
/** All codes that a caller may receive. The meaning of a code never changes. */
type RejectionCode = 'invalidRequest' | 'unknownField' | 'notSupported' | 'tooLarge' | 'unauthenticated' | 'identityRefused' | 'forbidden' | 'notFound' | 'gone' | 'conflict' | 'idempotencyConflict' | 'alreadyFinal' | 'wrongState' | 'staleAttempt' | 'unknownRunner' | 'staleRunner' | 'queueFull' | 'storageFull' | 'tooManyRequests' | 'hashMismatch' | 'invalidTree' | 'joinRefused' | 'tokenExpired' | 'tokenUsedUp' | 'wrongCluster' | 'wrongVersion' | 'needsUpgrade' | 'unknownDependency' | 'unknownRef' | 'dependencyRefused' | 'infeasible' | 'unknownParent' | 'unknownGroup' | 'groupClosed' | 'wrongProject' | 'childLimit' | 'unknownSchedule' | 'unknownSecret' | 'schedulePaused' | 'scheduleBusy' | 'invalidCron' | 'cronNeverFires' | 'unknownTimeZone' | 'changeInProgress' | 'invalidChange' | 'enoughVoters' | 'notVoter' | 'memberBehind' | 'memberUnreachable' | 'memberRemoved' | 'stateDiffers' | 'quorumAtRisk';
type FaultCode = 'noLeader' | 'notLeader' | 'overloaded' | 'timedOut' | 'peerUnreachable' | 'providerUnreachable' | 'logUnavailable' | 'blobUnavailable' | 'runnerUnavailable' | 'diskFull' | 'diskFailed' | 'corrupt' | 'stopping';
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
declare const EVENT_KINDS: readonly ['job', 'group', 'queue', 'runner', 'member'];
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
/** Bytes as they come. */
type Bytes = AsyncGenerator<Uint8Array, void>;
interface TransportOptions {
  /** `https://HOST:PORT` or `http://HOST:PORT` of one or more nodes, tried in turn. */
  readonly urls: readonly string[];
  readonly token?: string | null;
  /** For tests and for other runtimes. */
  readonly fetch?: typeof fetch;
  /** How long a node may take until its answer begins, in addition to what the request asks it to wait. */
  readonly answerTimeoutMs?: number;
  /** How long a request is repeated while nodes answer that they cannot serve it now. */
  readonly busyMs?: number;
  /** How long unreachable addresses are tried again, after each was tried once. */
  readonly unreachableMs?: number;
}
type RequestBody = NonNullable<RequestInit['body']>;
interface ApiRequest {
  readonly method: 'GET' | 'HEAD' | 'POST' | 'PUT' | 'DELETE';
  /** With the query, from the root of the API. */
  readonly path: string;
  /** Called for each try: a stream can be read only once. */
  readonly body?: () => RequestBody;
  readonly headers?: Readonly<Record<string, string>>;
  readonly signal?: AbortSignal | undefined;
  /** `always`: a repetition does no harm. `unsent`: only when it is certain that no node has received it. */
  readonly repeat: 'always' | 'unsent';
  /** How long the server was asked to wait; the time for the answer starts after it. */
  readonly waitsMs?: number;
  /** Replaces `unreachableMs`, for callers that continue after a restart. */
  readonly unreachableMs?: number;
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
  /**
   * Returns what `read` makes of the first answer with status 2xx. A connection that breaks meanwhile counts as lost.
   * @throws ApiError, UnreachableError, OutcomeUnknownError, ProtocolError, or the signal's reason
   */
  send<Value>(request: ApiRequest, read: (response: Response) => Promise<Value> | Value): Promise<Value>;
}
interface CallOptions {
  readonly signal?: AbortSignal;
}
interface ReadOptions extends CallOptions {
  /** `stale` answers at once from the node's own replica, which may be behind. */
  readonly consistency?: 'linearizable' | 'stale';
}
interface WaitOptions extends CallOptions {
  /** When it has passed, the answer is the current state. Without it the call waits for ever. */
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
  /** Repetitions under one key are done once. For endpoints that read the header `Idempotency-Key`. */
  readonly idempotencyKey?: string | undefined;
  /**
   * `always`: a repetition does no harm. `unsent`: the request is sent again only when it is certain that no node has
   * received it. When left out, POST and DELETE without an idempotency key are `unsent`.
   */
  readonly repeat?: ApiRequest['repeat'];
  /** How long the node may take to answer, beyond the usual. */
  readonly waitsMs?: number;
  readonly signal?: AbortSignal | undefined;
}
type PartsOf<Name extends keyof Endpoints> = Omit<Endpoints[Name], 'answer'>;
/** The request may be left out where the endpoint needs no parameter and no body. */
type RequestOf<Name extends keyof Endpoints> = Record<never, never> extends PartsOf<Name> ? [request?: PartsOf<Name> & RequestOptions] : [request: PartsOf<Name> & RequestOptions];
interface CallsOptions {
  /** How long a wait or a followed log goes on while no node is reachable. */
  readonly reconnectMs: number;
}
/** Calls endpoints by their `METHOD PATH`. Everything throws the errors of client-error.ts. */
declare class Calls {
  readonly transport: Transport;
  readonly reconnectMs: number;
  constructor(transport: Transport, { reconnectMs }: CallsOptions);
  call<Name extends JsonEndpoint>(name: Name, ...request: RequestOf<Name>): Promise<AnswerOf<Name>>;
  /** Repeats a long poll until `isOver` accepts its answer or the time has passed. */
  poll<Name extends 'GET /v1/jobs/:id/wait' | 'GET /v1/groups/:id/wait'>(name: Name, id: string, isOver: (value: AnswerOf<Name>) => boolean, { timeoutMs, signal }: WaitOptions): Promise<AnswerOf<Name>>;
  /** The bytes as they arrive. UnreachableError when the connection breaks. */
  bytes<Name extends BytesEndpoint>(name: Name, ...request: RequestOf<Name>): Promise<Bytes>;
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
/** Blobs: bytes that are stored under their SHA-256. */
declare class BlobsClient {
  #private;
  constructor(calls: Calls);
  /**
   * @param body called for each try
   * @param transferMs how long the transfer may take
   */
  put(hash: string, body: () => RequestBody, { transferMs, signal }?: CallOptions & {
    readonly transferMs?: number;
  }): Promise<void>;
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
  get(hash: string, { signal }?: CallOptions): Promise<AsyncGenerator<Uint8Array, void>>;
}
interface RoleRequest {
  readonly id: string;
  /** `voter` promotes a learner, `learner` demotes a voter for good, `automatic` lets the leader decide again. */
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
  /** How many jobs are in which state, and what became of jobs so far. */
  stats({ consistency, signal }?: ReadOptions): Promise<StatsView>;
  /** Resolves once the member has the role. */
  setRole(request: RoleRequest, { signal }?: CallOptions): Promise<ClusterView>;
  /** A join token for one machine, with the command to run there. `ttl` is a duration; an hour when left out. */
  invite(request?: {
    readonly ttl?: string;
  }, { signal }?: CallOptions): Promise<InvitationView>;
  /** Removes a member for good. `force`: even when no majority of the voters would be alive. */
  remove(id: string, { force, signal }?: CallOptions & {
    readonly force?: boolean;
  }): Promise<ClusterView>;
  /** Resolves once the member leads. */
  transferLeadership(to: string, { signal }?: CallOptions): Promise<ClusterView>;
  /**
   * Lets the members use everything that their version brings, once all are upgraded. After that, no member can be
   * downgraded any more.
   */
  upgrade({ signal }?: CallOptions): Promise<ClusterView>;
  /**
   * @param settings what is left out stays. `replaceDeadAfter` is a duration, `automatic` or `never`; `upgradeAfter` a
   *   duration or `never`
   */
  set(settings: {
    readonly voters?: number;
    readonly replaceDeadAfter?: string;
    readonly upgradeAfter?: string;
    /** Null: jobs have no identity towards other systems. */
    readonly issuerUrl?: string | null;
  }, { signal }?: CallOptions): Promise<ClusterView>;
  /** The whole state at one moment. The caller has to check it. UnreachableError when the connection breaks. */
  backup({ signal }?: CallOptions): Promise<AsyncGenerator<Uint8Array, void>>;
}
interface EventSource {
  readonly transport: Transport;
  /** How long to try again while no node is reachable. */
  readonly reconnectMs: number;
  /** A connection is replaced when nothing arrived for this long; a node sends something more often. */
  readonly silentMs: number;
}
interface EventOptions {
  /** All that the token may read when left out. */
  readonly kinds?: readonly EventKind[];
  /** Only changes of jobs to one of these states. */
  readonly states?: readonly JobState[];
  readonly job?: string;
  readonly project?: string;
  readonly queue?: string;
  readonly group?: string;
  readonly parent?: string;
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
   * UnreachableError when the connection breaks, which ends the command.
   */
  readonly output: AsyncGenerator<{
    readonly stream: 'stdout' | 'stderr';
    readonly data: Uint8Array;
  }, ExecEnd>;
  /** Resolves when more can be written. */
  write(data: Uint8Array): Promise<void>;
  /** Ends standard input. A terminal has no end: it is for the program to understand ctrl-D. */
  endInput(): void;
  resize(size: TerminalSize): void;
  /** Ends the command. */
  close(): void;
}
interface LogOptions {
  readonly stream?: 'stdout' | 'stderr' | 'both';
  /** Goes on until the job is final, through its retries unless `attempt` names one. */
  readonly follow?: boolean;
  /** Only the last lines. */
  readonly tail?: number;
  /** The last one when left out. */
  readonly attempt?: number;
  readonly signal?: AbortSignal;
}
/** Part of a job's output, with the attempt that wrote it. */
interface LogChunk extends LogEvent {
  readonly attempt: number;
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
   * Repetitions under one key create one job. When left out, the client generates one, so that it can repeat the call.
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
/** Which jobs a list shows: all that is given must match. */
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
  run(spec: JobSpec, options?: RunOptions): Promise<RanJob>;
  /** Submits any number of jobs; the answers come in order while the jobs are still being sent. */
  submitAll(specs: AsyncIterable<BatchJobSpec>, options?: BatchOptions): AsyncGenerator<BatchLine, void>;
  /** The same for specs that are already JSON, one per line. The node checks them. */
  submitLines(lines: AsyncIterable<string>, options?: BatchOptions): AsyncGenerator<BatchLine, void>;
  /** ApiError `notFound` when there is no such job. Final jobs are kept for their `retention`. */
  get(id: string, { signal }?: CallOptions): Promise<JobView>;
  /** One page, newest first. */
  list({ labels, ...query }?: JobQuery, { signal }?: CallOptions): Promise<Page<JobView>>;
  /** Page after page; `limit` is the size of each. */
  all(query?: JobQuery, options?: CallOptions): AsyncGenerator<JobView, void>;
  /** The job once it is final, or as it is at the timeout. */
  wait(id: string, options?: WaitOptions): Promise<JobView>;
  /**
   * `queued` cancels only what does not run yet. A job that runs is final some time after the answer.
   * ApiError `alreadyFinal` when it has ended.
   */
  cancel(id: string, { mode, signal }?: CallOptions & {
    readonly mode?: 'any' | 'queued';
  }): Promise<JobView>;
  /** Gives a job that ended without success another attempt. */
  retry(id: string, { signal }?: CallOptions): Promise<JobView>;
  /** Why a job is where it is, in numbers. */
  explain(id: string, { signal }?: CallOptions): Promise<ExplanationView>;
  /** One page of what a job left. */
  outputs(id: string, query?: OutputQuery, { signal }?: CallOptions): Promise<OutputsView>;
  /** Everything that a job left, each folder before its contents. */
  allOutputs(id: string, { attempt }?: Pick<OutputQuery, 'attempt'>, options?: CallOptions): AsyncGenerator<OutputItem, void>;
  /** The bytes of one file that a job left. UnreachableError when the connection breaks. */
  output(id: string, path: string, { attempt }?: Pick<OutputQuery, 'attempt'>, { signal }?: CallOptions): Promise<AsyncGenerator<Uint8Array, void>>;
  /**
   * Starts a command in a running job. It ends with the job, and when the connection is closed. Needs a runtime with
   * WebSocket: a browser, or Node 22.
   */
  exec(id: string, options: ExecOptions): Promise<ExecSession>;
  /** The output: each byte once, in order within its stream, over as many connections as needed. */
  logs(id: string, options?: LogOptions): AsyncGenerator<LogChunk, void>;
}
interface MappingOptions {
  /** The most items that are read before their results are taken: 1000 when left out. */
  readonly ahead: number;
  /** `finished`, the default: each result as soon as it is known. `items`: in the order of the items. */
  readonly order: 'finished' | 'items';
}
interface MapOptions extends GroupRequest, Partial<MappingOptions> {
  /**
   * Identifies the whole run: a program that crashed and starts again with the same key, items and specs within a day
   * continues where it was, and runs nothing twice.
   */
  readonly idempotencyKey?: string;
  /** Cancels all jobs that are not final. */
  readonly signal?: AbortSignal;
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
  /** With its jobs counted by state. */
  get(id: string, { signal }?: CallOptions): Promise<GroupView>;
  /** One page, newest first. */
  list(query?: PageQuery, { signal }?: CallOptions): Promise<Page<GroupView>>;
  /** It accepts no more jobs. */
  close(id: string, { signal }?: CallOptions): Promise<GroupView>;
  /** It accepts no more jobs, and those that it has are cancelled. */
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
/** Builds, as reported by the tools that run them. Their actions are the jobs with the label `invocation`. */
declare class InvocationsClient {
  #private;
  constructor(calls: Calls);
  /** One page, newest first. */
  list(query?: PageQuery, { signal }?: CallOptions): Promise<Page<InvocationView>>;
  get(id: string, { signal }?: CallOptions): Promise<InvocationView>;
  /** As far as they have come, as Bazel writes them to a file. UnreachableError when the connection breaks. */
  events(id: string, { signal }?: CallOptions): Promise<AsyncGenerator<Uint8Array, void>>;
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
  /** The name itself, or else the newest that begins with the first fallback that any begins with. ApiError `notFound`. */
  find(search: NameSearch, { consistency, signal }?: ReadOptions): Promise<ContentNameView>;
  /** Replaces the name if it exists. ApiError `notFound` while the cluster lacks blobs of it. */
  set(request: NameRequest, { signal }?: CallOptions): Promise<ContentNameView>;
  delete(name: QueryOf<'DELETE /v1/names'>, { signal }?: CallOptions): Promise<void>;
}
/** What is left out stays as it is; null lifts a limit. */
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
/** What is left out stays as it is. */
type QueueRequest = BodyOf<'PUT /v1/queues/:name'>;
/** Queues: how jobs of one kind share the cluster, and how much of it they may use. */
declare class QueuesClient {
  #private;
  constructor(calls: Calls);
  /** One page, by name: queues that are set, hold a queued job or run one. */
  list(query?: PageQuery, { consistency, signal }?: ReadOptions): Promise<Page<QueueView>>;
  /** A queue that nobody has set has the default settings. */
  get(name: string, { signal }?: CallOptions): Promise<QueueView>;
  /** Returns the changed queue. */
  set(name: string, request: QueueRequest, { signal }?: CallOptions): Promise<QueueView>;
  /** Restores the default settings; its jobs stay. */
  reset(name: string, { signal }?: CallOptions): Promise<QueueView>;
}
/** Runners: the machines that run jobs. */
declare class RunnersClient {
  #private;
  constructor(calls: Calls);
  /** All of them, with what they have and what is free. */
  list({ consistency, signal }?: ReadOptions): Promise<readonly RunnerView[]>;
  /** It gets no further jobs. */
  drain(id: string, { signal }?: CallOptions): Promise<RunnerView>;
  /** It gets jobs again. */
  undrain(id: string, { signal }?: CallOptions): Promise<RunnerView>;
}
/** What is left out stays as it is. */
type ScheduleChange = BodyOf<'PUT /v1/schedules/:name'>;
/** The defaults are UTC, `skip`, an hour, and not paused. */
type ScheduleRequest = BodyOf<'POST /v1/schedules'>;
/** Schedules: jobs that are submitted at the times of a cron line. */
declare class SchedulesClient {
  #private;
  constructor(calls: Calls);
  /** Creating an equal schedule again changes nothing; a different one under the same name is refused. */
  create(request: ScheduleRequest, { signal }?: CallOptions): Promise<ScheduleView>;
  /** One page, by name. */
  list(query?: PageQuery, { signal }?: CallOptions): Promise<Page<ScheduleView>>;
  /** Returns its next times and its last firings too. */
  get(name: string, { signal }?: CallOptions): Promise<ScheduleView>;
  /** Returns the changed schedule. */
  set(name: string, change: ScheduleChange, { signal }?: CallOptions): Promise<ScheduleView>;
  /** Fires it at once. */
  trigger(name: string, { idempotencyKey, signal }?: SubmitOptions): Promise<FiringView>;
  /** Its jobs stay. */
  delete(name: string, { signal }?: CallOptions): Promise<void>;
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
/** Tokens: they authorize requests. */
declare class TokensClient {
  #private;
  constructor(calls: Calls);
  /** Lists them without their secrets, which are shown only once. */
  list({ signal }?: CallOptions): Promise<readonly TokenView[]>;
  /** @param request `ttl` is a duration such as `12h`; for ever when left out */
  create(request: BodyOf<'POST /v1/tokens'>, { signal }?: CallOptions): Promise<CreatedToken>;
  /** Whether the token of this client has a scope: in one project, or in the whole cluster when none is given. */
  can(scope: Scope, { project, signal }?: CallOptions & {
    readonly project?: string;
  }): Promise<boolean>;
  /** Creates a token with which nodes join the cluster. */
  createForJoining(request?: BodyOf<'POST /v1/tokens/join'>, { signal }?: CallOptions): Promise<CreatedJoinToken>;
  /** Requests with it are refused from now on. @param options `created`: also tokens that were created with it */
  revoke(id: string, { created, signal }?: CallOptions & {
    readonly created?: 'keep' | 'revoke';
  }): Promise<void>;
}
interface ClientOptions extends Omit<TransportOptions, 'urls'> {
  /**
   * `https://HOST:PORT` or `http://HOST:PORT` of one or more nodes, tried in turn. When left out, the client uses
   * QUORATE_URL and QUORATE_TOKEN; without them, a web page uses its own origin, and a program this machine.
   */
  readonly urls?: readonly string[];
  /** How long a wait or a followed log goes on while no node is reachable. */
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
 * what answered is not a node, and with the reason of the given signal when that aborts.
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
  readonly cluster: ClusterClient;
  readonly tokens: TokensClient;
  readonly secrets: SecretsClient;
  readonly invocations: InvocationsClient;
  readonly blobs: BlobsClient;
  readonly names: NamesClient;
  readonly audit: AuditClient;
  /** @throws TypeError when there is no address or one is not a URL */
  constructor({ urls, reconnectMs, silentMs, onWarning, ...options }?: ClientOptions);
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
  /** A sentence for people, as "connection refused". */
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
/** What answered is not a node. */
export declare class ProtocolError extends Error {
  readonly name = "ProtocolError";
  readonly code = "badAnswer";
}
/** The errors that this client throws. An abort throws the reason of the signal instead. */
type ClientError = ApiError | UnreachableError | OutcomeUnknownError | ProtocolError;
/** Whether an error is one of these four. */
export declare function isClientError(error: unknown): error is ClientError;
export type { AttemptView, AuditEntryView, AuditFilter, AuditPageView, AuditQuery, BatchJobSpec, BatchLine, BatchOptions, CallOptions, ClientError, ClientOptions, ClusterView, ContentNameView, EndedJob, EventGap, EventKind, EventOptions, EventView, ExecEnd, ExecOptions, ExecSession, ExplanationView, FailedAddress, FiringView, GroupRequest, GroupView, InvocationView, JobDependency, JobEventView, JobInputs, JobQuery, JobResources, JobRetry, JobSpec, JobState, JobSubmitOptions, JobView, LogChunk, LogOptions, MapOptions, MappedJob, NameQuery, NameRequest, NameSearch, NamedJob, OutputItem, OutputQuery, OutputsView, Page, PageQuery, Problem, ProjectRequest, ProjectView, QueueRequest, QueueView, RanJob, ReadOptions, RunOptions, RunnerView, ScheduleChange, ScheduleRequest, ScheduleView, SecretReference, SecretView, StatsView, SubmitOptions, TerminalSize, TokenView, WaitOptions };