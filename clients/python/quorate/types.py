"""The requests and responses of the HTTP API. scripts/reference-pages generates this file from their schemas."""

from __future__ import annotations

from typing import Literal, TypedDict


class _Image(TypedDict):
    name: str
    """The name of the image, such as `debian:12` or `registry.example.com/team/app@sha256:…`."""


class Image(_Image, total=False):
    entrypoint: list[str]
    """Replaces the image's entrypoint. If the list is empty, `command` is run directly."""
    user: str
    """The user that the container runs as: a name, a number, or `USER:GROUP`."""
    credentials: str
    """The name of a secret of the job's project that contains `USER:PASSWORD` for the registry."""


class _Service(TypedDict):
    image: str


class Service(_Service, total=False):
    alias: str
    """A host name by which the job reaches the service, besides those made from the name of the image."""
    aliases: list[str]
    """Further host names of the service. They may contain underscores."""
    entrypoint: list[str]
    command: list[str]
    env: dict[str, str]
    credentials: str
    """The name of a secret of the job's project that contains `USER:PASSWORD` for the registry."""
    optional: Literal[True]
    """If the service ends before it listens on its port, the job runs with a warning instead of failing."""
    privileged: Literal[True]
    """Makes the service root on its machine, as `docker:dind` needs. The token and the machine must allow it."""


class Helper(TypedDict, total=False):
    before: list[str]
    """A command that runs before the services and `command`, which start only if it succeeds. It can give them variables in the files of the folder `$QUORATE_VARIABLES`."""
    after: list[str]
    """A command that runs after `command`, whose exit code is in `$QUORATE_EXIT_CODE`. If it fails, the job fails."""


class Subtree(TypedDict):
    path: str
    at: str


class _OutputsOf(TypedDict):
    job: str


class OutputsOf(_OutputsOf, total=False):
    at: str
    path: str


class Inputs(TypedDict, total=False):
    rootDigest: str
    """The root digest of the tree of input files, as `sha256:…`."""
    subtree: Subtree
    """Uses only the folder `path` of the tree `rootDigest`, and puts its contents in the folder `at`."""
    only: list[str]
    """Paths and patterns that select files of `rootDigest`, or of its `subtree`. A folder includes its contents, `!` leaves files out, and the last match decides. The job has the digest of the selected files as its `rootDigest`."""
    outputsOf: list[OutputsOf]
    """Jobs that this job depends on and whose outputs it gets, each in the folder `at`, or else at the root. With `path`, it gets only the contents of that folder of the outputs, if there is one."""
    folders: list[str]
    """Folders that must exist when the job starts. They are created unless the trees contain them."""
    writable: bool
    """Gives the job its own writable copies of the files. Default: read-only."""


class _Cache(TypedDict):
    key: str
    """The key of the cache: any text of one line. Jobs of one project with the same key share the cache."""
    path: str
    """The folder to cache, relative to the work folder."""


class Cache(_Cache, total=False):
    fallback: list[str]
    """Key prefixes to try if no cache has the key. The newest match is used."""
    mode: Literal["both", "read", "write", "resident"]
    """How the job uses the cache. `read`: the folder is only restored. `write`: it is only stored. `resident`: a machine passes all changes on to its next job, even those of a failed job, and stores the folder only when it has grown. Default: `both`."""
    on: Literal["succeeded", "failed", "finished"]
    """After which attempts the folder is stored. `finished`: after successful and failed ones, but not after cancelled, timed-out or lost ones. Default: `succeeded`."""
    keepTimes: bool
    """Restore the modification times and permission bits that the files had when they were stored. Otherwise files are older than all inputs. Not for resident caches."""
    ttl: str
    """How long the cache is kept after its last use. Default: 30d."""


class Reuse(TypedDict, total=False):
    maxAge: str
    """A duration: how long ago the equal job may have ended. Default: `7d`."""
    fresh: bool
    """Runs the job in any case. Its result replaces the earlier one."""
    system: str
    """A name for the programs of the machine that the job uses, which becomes a part of the key. A plain process needs one. In a sandbox it replaces the comparison of the machines."""


class Resources(TypedDict, total=False):
    cpu: float
    """Number of processors. Fractions are allowed; use 0 for jobs that only wait."""
    memory: int | str
    """Bytes, or a size: `512MiB` or `512Mi` is 512 × 2^20 bytes, `512MB` or `512M` is 512 × 10^6."""
    gpu: int
    disk: int | str
    """Bytes, or a size: `512MiB` or `512Mi` is 512 × 2^20 bytes, `512MB` or `512M` is 512 × 10^6."""
    custom: dict[str, float]
    """Amounts of custom resources, by the names that the runners declare."""


class Limits(TypedDict, total=False):
    memory: int | str
    """Bytes, or a size: `512MiB` or `512Mi` is 512 × 2^20 bytes, `512MB` or `512M` is 512 × 10^6. An attempt that needs more fails with the reason `outOfMemory`."""
    cpu: float
    """The maximum number of processors, even if others are idle. Fractions are allowed."""
    processes: int
    """The maximum number of concurrent processes and threads."""


class _Dependency(TypedDict):
    job: str
    """The id of the job to wait for."""


class Dependency(_Dependency, total=False):
    on: Literal["succeeded", "failed", "finished"]
    """The final state that the dependency must reach. `failed`: any except `succeeded`. `finished`: any. Default: `succeeded`."""


class Backoff(TypedDict, total=False):
    initial: str
    factor: float
    max: str


class Retry(TypedDict, total=False):
    max: int
    """Maximum number of further attempts after failed or timed-out ones."""
    on: list[Literal["failed", "timedOut"]]
    """Which outcomes are retried. Default: both."""
    exitCodes: list[int]
    """Only these exit codes are retried. Default: all."""
    backoff: Backoff
    """Duration between attempts: `initial`, multiplied by `factor` for each further one, up to `max`."""
    lostMax: int
    """Maximum number of further attempts after ones that were lost with their machine."""
    maxMemory: int | str
    """A size. An attempt that runs out of memory is retried with twice as much, up to this size, whatever `max` says. Default: the queue's `retryMemory`."""


class JobSpec(TypedDict, total=False):
    command: list[str]
    """The program and its arguments. They are not passed to a shell: write `[\"sh\", \"-c\", \"…\"]` to use one. Only jobs with an `image` can leave it empty, which runs what the image defines."""
    isolation: Literal["process", "sandbox"]
    """How the job is isolated. A `process` sees the machine as any process does. A `sandbox` sees a read-only system, its own files and its own processes. By default, the queue or the machine decides."""
    image: str | Image
    """The container image to run the job in. `command` is passed to its entrypoint."""
    services: list[Service]
    """Containers that run alongside a job with an `image`, such as databases."""
    helper: Helper
    """Commands that run outside the job's `image`, with the basic programs and the git of the machine. They have the user, work folder, network, variables and standard input of the job. Where they cannot run, as on a hosted gitlab-runner, only `command` runs."""
    buildsFolder: Literal[True]
    """In a sandbox or an image, makes the folder `builds` of the work folder also available at `/builds`, for the job and its services."""
    network: Literal["outgoing", "none"]
    """Network access of a job in a sandbox or an image: `outgoing` (default), or `none`, which allows only the API of the cluster."""
    name: str
    """A display name; need not be unique."""
    project: str
    """The project of the job. Default: the project of a team's token, or else `default`."""
    queue: str
    """The queue that the job waits in. Default: `default`."""
    labels: dict[str, str]
    """Labels by which lists of jobs and events can be filtered."""
    env: dict[str, str]
    """Environment variables, in addition to `PATH`, `HOME` and the others that every job gets."""
    baseEnv: Literal["usual", "none"]
    """With `none`, the job gets no variables except `env` and its secrets, and `PATH` if these do not set it."""
    commandLine: bool
    """Appends the `quorate` command of the node to the PATH of the job, also in a sandbox or an image."""
    access: Literal["own", "project"]
    """What the token in the job's environment may do. `own`, the default: submit and follow children. `project`: also upload files, use names, images and secrets, and start pipelines and test runs in the job's project, as far as its submitter may."""
    secrets: list[str]
    """Names of secrets of the job's project. They are set in its environment and masked in its log."""
    workdir: str
    """The directory that the job starts in, relative to its work folder."""
    stdin: str
    """The contents of the job's standard input. Default: empty."""
    inputs: Inputs
    """The files in the job's work folder when it starts."""
    outputs: list[str]
    """Paths and patterns of the files to keep from the work folder, for example `reports/*.xml`."""
    caches: list[Cache]
    """Folders that are restored from earlier jobs of the same project, and stored for later ones."""
    logTransfers: bool
    """Adds lines to the job's standard output that say which caches were found, and what was stored, with sizes and times. A job with neither `inputs` nor `caches` gets no such lines."""
    reuse: Reuse
    """If an equal job of the project has succeeded, the job does not run, and gets the outputs and the log of that one. It runs in a sandbox unless it has an `image` or a `system`."""
    resources: Resources
    """The resources that the job needs. Default: one processor."""
    limits: Limits
    """Limits for all processes of the job together. Without `memory`, the queue decides whether the memory in `resources` is a limit."""
    constraints: list[str]
    """Conditions on the labels of a runner, for example `os == linux`. All must be true."""
    avoidRunners: list[str]
    """The ids of runners to avoid, as in `attempts`. The job does not run on them, unless no other runner could run it when it is submitted."""
    priority: int
    """The priority of the job, from 0 to 100; higher priorities run first."""
    timeout: str
    """A duration: how long one attempt may run."""
    idleTimeout: str
    """A duration of at least `1s`: how long an attempt may run without writing to stdout or stderr."""
    cancelGracePeriod: str
    """A duration of at most `1h`: the time between TERM and KILL when the job is cancelled. Default: `5s`."""
    queueTimeout: str
    """A duration: how long the job may wait in the queue before it is `expired`."""
    notBefore: str
    """The job is not queued before this time, which must include an offset from UTC."""
    dependsOn: list[Dependency]
    """Jobs that have to be final first. If one of them ends in another state than `on` asks for, this job is cancelled."""
    group: str
    """The id of an open group to add the job to."""
    parent: str
    """The id of the parent job, whose cancellation also cancels this job. Default for submissions from inside a job: that job."""
    awaitedBy: str
    """The id of a job that waits for this one, and lends its processors meanwhile, as a parent does. Requires `jobs:write` in its project. A job that has ended is ignored."""
    detach: bool
    """Keeps the job running when its parent is cancelled."""
    resourceGroup: str
    """Of all jobs of a project with the same resource group, only one is queued or running at a time."""
    retry: Literal["never"] | Retry
    """When the job is retried. With `never`, it has at most one attempt, even if its machine is lost."""
    infeasible: Literal["wait", "refuse"]
    """What to do when no runner of the cluster could ever run the job, even an idle one: let it `wait`, the default, or `refuse` it."""
    retention: str
    """A duration from `1s` to `365d`: how long the job is kept once it is final. Default: `7d`."""
    outputsRetention: str
    """A duration, after which the job's outputs are the first to be deleted when space runs out. A bucket keeps them for 7 more days. Default and maximum: `retention`."""


class BatchOutputsOf(TypedDict, total=False):
    job: str
    ref: str
    at: str
    path: str


class BatchInputs(TypedDict, total=False):
    rootDigest: str
    """The root digest of the tree of input files, as `sha256:…`."""
    subtree: Subtree
    """Uses only the folder `path` of the tree `rootDigest`, and puts its contents in the folder `at`."""
    only: list[str]
    """Paths and patterns that select files of `rootDigest`, or of its `subtree`. A folder includes its contents, `!` leaves files out, and the last match decides. The job has the digest of the selected files as its `rootDigest`."""
    outputsOf: list[BatchOutputsOf]
    folders: list[str]
    """Folders that must exist when the job starts. They are created unless the trees contain them."""
    writable: bool
    """Gives the job its own writable copies of the files. Default: read-only."""


class BatchDependency(TypedDict, total=False):
    job: str
    ref: str
    on: Literal["succeeded", "failed", "finished"]
    """The final state that the dependency must reach. `failed`: any except `succeeded`. `finished`: any. Default: `succeeded`."""


class _BatchJobSpec(TypedDict):
    command: list[str]
    """The program and its arguments. They are not passed to a shell: write `[\"sh\", \"-c\", \"…\"]` to use one. Only jobs with an `image` can leave it empty, which runs what the image defines."""


class BatchJobSpec(_BatchJobSpec, total=False):
    isolation: Literal["process", "sandbox"]
    """How the job is isolated. A `process` sees the machine as any process does. A `sandbox` sees a read-only system, its own files and its own processes. By default, the queue or the machine decides."""
    image: str | Image
    """The container image to run the job in. `command` is passed to its entrypoint."""
    services: list[Service]
    """Containers that run alongside a job with an `image`, such as databases."""
    helper: Helper
    """Commands that run outside the job's `image`, with the basic programs and the git of the machine. They have the user, work folder, network, variables and standard input of the job. Where they cannot run, as on a hosted gitlab-runner, only `command` runs."""
    buildsFolder: Literal[True]
    """In a sandbox or an image, makes the folder `builds` of the work folder also available at `/builds`, for the job and its services."""
    network: Literal["outgoing", "none"]
    """Network access of a job in a sandbox or an image: `outgoing` (default), or `none`, which allows only the API of the cluster."""
    name: str
    """A display name; need not be unique."""
    project: str
    """The project of the job. Default: the project of a team's token, or else `default`."""
    queue: str
    """The queue that the job waits in. Default: `default`."""
    labels: dict[str, str]
    """Labels by which lists of jobs and events can be filtered."""
    env: dict[str, str]
    """Environment variables, in addition to `PATH`, `HOME` and the others that every job gets."""
    baseEnv: Literal["usual", "none"]
    """With `none`, the job gets no variables except `env` and its secrets, and `PATH` if these do not set it."""
    commandLine: bool
    """Appends the `quorate` command of the node to the PATH of the job, also in a sandbox or an image."""
    access: Literal["own", "project"]
    """What the token in the job's environment may do. `own`, the default: submit and follow children. `project`: also upload files, use names, images and secrets, and start pipelines and test runs in the job's project, as far as its submitter may."""
    secrets: list[str]
    """Names of secrets of the job's project. They are set in its environment and masked in its log."""
    workdir: str
    """The directory that the job starts in, relative to its work folder."""
    stdin: str
    """The contents of the job's standard input. Default: empty."""
    inputs: BatchInputs
    outputs: list[str]
    """Paths and patterns of the files to keep from the work folder, for example `reports/*.xml`."""
    caches: list[Cache]
    """Folders that are restored from earlier jobs of the same project, and stored for later ones."""
    logTransfers: bool
    """Adds lines to the job's standard output that say which caches were found, and what was stored, with sizes and times. A job with neither `inputs` nor `caches` gets no such lines."""
    reuse: Reuse
    """If an equal job of the project has succeeded, the job does not run, and gets the outputs and the log of that one. It runs in a sandbox unless it has an `image` or a `system`."""
    resources: Resources
    """The resources that the job needs. Default: one processor."""
    limits: Limits
    """Limits for all processes of the job together. Without `memory`, the queue decides whether the memory in `resources` is a limit."""
    constraints: list[str]
    """Conditions on the labels of a runner, for example `os == linux`. All must be true."""
    avoidRunners: list[str]
    """The ids of runners to avoid, as in `attempts`. The job does not run on them, unless no other runner could run it when it is submitted."""
    priority: int
    """The priority of the job, from 0 to 100; higher priorities run first."""
    timeout: str
    """A duration: how long one attempt may run."""
    idleTimeout: str
    """A duration of at least `1s`: how long an attempt may run without writing to stdout or stderr."""
    cancelGracePeriod: str
    """A duration of at most `1h`: the time between TERM and KILL when the job is cancelled. Default: `5s`."""
    queueTimeout: str
    """A duration: how long the job may wait in the queue before it is `expired`."""
    notBefore: str
    """The job is not queued before this time, which must include an offset from UTC."""
    dependsOn: list[BatchDependency]
    group: str
    """The id of an open group to add the job to."""
    parent: str
    """The id of the parent job, whose cancellation also cancels this job. Default for submissions from inside a job: that job."""
    awaitedBy: str
    """The id of a job that waits for this one, and lends its processors meanwhile, as a parent does. Requires `jobs:write` in its project. A job that has ended is ignored."""
    detach: bool
    """Keeps the job running when its parent is cancelled."""
    resourceGroup: str
    """Of all jobs of a project with the same resource group, only one is queued or running at a time."""
    retry: Literal["never"] | Retry
    """When the job is retried. With `never`, it has at most one attempt, even if its machine is lost."""
    infeasible: Literal["wait", "refuse"]
    """What to do when no runner of the cluster could ever run the job, even an idle one: let it `wait`, the default, or `refuse` it."""
    retention: str
    """A duration from `1s` to `365d`: how long the job is kept once it is final. Default: `7d`."""
    outputsRetention: str
    """A duration, after which the job's outputs are the first to be deleted when space runs out. A bucket keeps them for 7 more days. Default and maximum: `retention`."""
    ref: str
    """A name for the job within the batch, of at most 128 characters."""


class GroupSpec(TypedDict, total=False):
    name: str
    project: str
    """The project. Default: the project of the calling job, or the only project of the token, or else `default`."""
    labels: dict[str, str]
    maxRunning: int
    """The maximum number of jobs of the group that are queued or running at a time. Default: no limit."""
    failFast: bool
    """Whether the first job that fails, times out, is lost or expires cancels the others."""
    lease: str
    """The group is cancelled if it is not renewed for this long, such as \"30s\". Default: no lease."""


class ExceededLimit(TypedDict):
    name: str
    value: float


class _Problem(TypedDict):
    type: str
    title: str
    status: int
    code: str
    """A stable error code that programs can rely on."""
    detail: str


class Problem(_Problem, total=False):
    field: str
    limit: ExceededLimit


class BatchLine(TypedDict, total=False):
    id: str
    error: Problem


class _SubmittedJobSpec(TypedDict):
    command: list[str]
    """The program and its arguments. They are not passed to a shell: write `[\"sh\", \"-c\", \"…\"]` to use one. Only jobs with an `image` can leave it empty, which runs what the image defines."""


class SubmittedJobSpec(_SubmittedJobSpec, total=False):
    isolation: Literal["process", "sandbox"]
    """How the job is isolated. A `process` sees the machine as any process does. A `sandbox` sees a read-only system, its own files and its own processes. By default, the queue or the machine decides."""
    image: str | Image
    """The container image to run the job in. `command` is passed to its entrypoint."""
    services: list[Service]
    """Containers that run alongside a job with an `image`, such as databases."""
    helper: Helper
    """Commands that run outside the job's `image`, with the basic programs and the git of the machine. They have the user, work folder, network, variables and standard input of the job. Where they cannot run, as on a hosted gitlab-runner, only `command` runs."""
    buildsFolder: Literal[True]
    """In a sandbox or an image, makes the folder `builds` of the work folder also available at `/builds`, for the job and its services."""
    network: Literal["outgoing", "none"]
    """Network access of a job in a sandbox or an image: `outgoing` (default), or `none`, which allows only the API of the cluster."""
    name: str
    """A display name; need not be unique."""
    project: str
    """The project of the job. Default: the project of a team's token, or else `default`."""
    queue: str
    """The queue that the job waits in. Default: `default`."""
    labels: dict[str, str]
    """Labels by which lists of jobs and events can be filtered."""
    env: dict[str, str]
    """Environment variables, in addition to `PATH`, `HOME` and the others that every job gets."""
    baseEnv: Literal["usual", "none"]
    """With `none`, the job gets no variables except `env` and its secrets, and `PATH` if these do not set it."""
    commandLine: bool
    """Appends the `quorate` command of the node to the PATH of the job, also in a sandbox or an image."""
    access: Literal["own", "project"]
    """What the token in the job's environment may do. `own`, the default: submit and follow children. `project`: also upload files, use names, images and secrets, and start pipelines and test runs in the job's project, as far as its submitter may."""
    secrets: list[str]
    """Names of secrets of the job's project. They are set in its environment and masked in its log."""
    workdir: str
    """The directory that the job starts in, relative to its work folder."""
    stdin: str
    """The contents of the job's standard input. Default: empty."""
    inputs: Inputs
    """The files in the job's work folder when it starts."""
    outputs: list[str]
    """Paths and patterns of the files to keep from the work folder, for example `reports/*.xml`."""
    caches: list[Cache]
    """Folders that are restored from earlier jobs of the same project, and stored for later ones."""
    logTransfers: bool
    """Adds lines to the job's standard output that say which caches were found, and what was stored, with sizes and times. A job with neither `inputs` nor `caches` gets no such lines."""
    reuse: Reuse
    """If an equal job of the project has succeeded, the job does not run, and gets the outputs and the log of that one. It runs in a sandbox unless it has an `image` or a `system`."""
    resources: Resources
    """The resources that the job needs. Default: one processor."""
    limits: Limits
    """Limits for all processes of the job together. Without `memory`, the queue decides whether the memory in `resources` is a limit."""
    constraints: list[str]
    """Conditions on the labels of a runner, for example `os == linux`. All must be true."""
    avoidRunners: list[str]
    """The ids of runners to avoid, as in `attempts`. The job does not run on them, unless no other runner could run it when it is submitted."""
    priority: int
    """The priority of the job, from 0 to 100; higher priorities run first."""
    timeout: str
    """A duration: how long one attempt may run."""
    idleTimeout: str
    """A duration of at least `1s`: how long an attempt may run without writing to stdout or stderr."""
    cancelGracePeriod: str
    """A duration of at most `1h`: the time between TERM and KILL when the job is cancelled. Default: `5s`."""
    queueTimeout: str
    """A duration: how long the job may wait in the queue before it is `expired`."""
    notBefore: str
    """The job is not queued before this time, which must include an offset from UTC."""
    dependsOn: list[Dependency]
    """Jobs that have to be final first. If one of them ends in another state than `on` asks for, this job is cancelled."""
    group: str
    """The id of an open group to add the job to."""
    parent: str
    """The id of the parent job, whose cancellation also cancels this job. Default for submissions from inside a job: that job."""
    awaitedBy: str
    """The id of a job that waits for this one, and lends its processors meanwhile, as a parent does. Requires `jobs:write` in its project. A job that has ended is ignored."""
    detach: bool
    """Keeps the job running when its parent is cancelled."""
    resourceGroup: str
    """Of all jobs of a project with the same resource group, only one is queued or running at a time."""
    retry: Literal["never"] | Retry
    """When the job is retried. With `never`, it has at most one attempt, even if its machine is lost."""
    infeasible: Literal["wait", "refuse"]
    """What to do when no runner of the cluster could ever run the job, even an idle one: let it `wait`, the default, or `refuse` it."""
    retention: str
    """A duration from `1s` to `365d`: how long the job is kept once it is final. Default: `7d`."""
    outputsRetention: str
    """A duration, after which the job's outputs are the first to be deleted when space runs out. A bucket keeps them for 7 more days. Default and maximum: `retention`."""


class Device(TypedDict):
    kind: str
    labels: dict[str, str]


class _AttemptUsage(TypedDict):
    cpuUserMs: float
    cpuSystemMs: float
    maxRssBytes: float | None
    """The peak resident set size in bytes; null if it stayed below the memory usage of the runner process."""


class AttemptUsage(_AttemptUsage, total=False):
    memoryPeakBytes: float
    """The peak memory usage of all processes of the attempt together, in bytes, including the page cache. Absent if unknown."""
    readBytes: float
    """Bytes read from disk."""
    writtenBytes: float
    """Bytes written to disk."""


class _AttemptOutputs(TypedDict):
    rootDigest: str
    """The digest of the root of the tree, as `sha256:…`."""
    entries: int
    """The number of files, folders and symbolic links."""
    bytes: int
    """The total size of the files, in bytes."""


class AttemptOutputs(_AttemptOutputs, total=False):
    lost: Literal[True]
    """Present if the cluster was restored from a backup that lacked some or all of the files."""


class _Attempt(TypedDict):
    attempt: int
    runner: str
    state: Literal["assigned", "running", "succeeded", "failed", "timedOut", "cancelled", "lost", "preempted"]
    assignedAt: str
    startedAt: str | None
    endedAt: str | None
    exitCode: int | None
    signal: str | None
    reason: str | None
    usage: AttemptUsage | None
    outputs: AttemptOutputs | None
    """The output files of the attempt; null if it has none or has not ended, or if they were not kept."""


class Attempt(_Attempt, total=False):
    runnerName: str
    """The name of the attempt's machine, which is kept after the machine is gone. Absent if unknown."""
    pool: str
    """The label `pool` of the attempt's machine. Absent if it has none, or if unknown."""
    devices: list[Device]
    """The devices that the attempt holds or held, by the name of their resource. Absent if there are none, or if unknown."""
    raisedMemoryBytes: int
    """The memory that the attempt got instead of that of the spec, because an earlier one had too little."""


class ScheduledBy(TypedDict):
    name: str
    due: str | None
    """The scheduled time, or null if the schedule was triggered manually."""


class WaitsForDependencies(TypedDict):
    why: Literal["dependencies"]
    missing: list[str]


class WaitsForTime(TypedDict):
    why: Literal["notBefore", "backoff"]
    until: str


class WaitsForTurn(TypedDict):
    why: Literal["resourceGroup", "group"]


class ChangedInput(TypedDict):
    kind: Literal["file", "variable", "secret", "dependency", "image", "field"]
    name: str


class _ReuseOutcome(TypedDict):
    state: Literal["waiting", "hit", "miss"]
    """`waiting`: the job waits for an equal one. `hit`: it has the result of another job. `miss`: it runs."""


class ReuseOutcome(_ReuseOutcome, total=False):
    job: str
    """The id of the equal job, or for the cause `changed` that of the last job with the same name."""
    savedMs: float
    """For a hit, how long the equal job ran."""
    cause: Literal["new", "changed", "fresh", "tooOld", "unsuccessful", "replaced", "tainted", "evicted", "otherSystem", "otherLimits", "unfinished", "noKey"]
    """Why a miss runs. `new`: no earlier job is known. `changed`: see `changes`. `fresh`: it asked to run. `noKey`: see `detail`. The other causes concern the equal job: it is `tooOld`, was `unsuccessful` in an attempt, is `tainted` by something outside its key, had its outputs or log `evicted`, ran on an `otherSystem`, had a token with `otherLimits`, or is `unfinished`."""
    changes: list[ChangedInput]
    """The first differences to the earlier job."""
    hasMoreChanges: Literal[True]
    detail: str
    """Why the job has no key."""


class _Job(TypedDict):
    id: str
    state: Literal["waiting", "queued", "assigned", "running", "succeeded", "failed", "timedOut", "cancelled", "lost", "expired"]
    spec: SubmittedJobSpec
    project: str
    queue: str
    submittedBy: str
    submittedAt: str
    finalAt: str | None
    exitCode: int | None
    """The exit code of the last attempt, or null if there is none."""
    signal: str | None
    reason: str | None
    attempts: list[Attempt]
    parent: str | None
    group: str | None
    schedule: ScheduledBy | None
    """The schedule that submitted the job, or null if no schedule did."""
    waitsFor: WaitsForDependencies | WaitsForTime | WaitsForTurn | None
    """Why the job is not queued yet; null unless its state is `waiting`."""
    index: int


class Job(_Job, total=False):
    cancelRequestedAt: str
    """When the job was asked to stop. Present only until its machine has stopped it."""
    awaitedBy: str
    """The id of a job that waits for this one. That job may also be its parent."""
    deploymentAbove: str
    """The environment of the deployment that has started this job or its group, or that waits for it."""
    reuse: ReuseOutcome
    """The outcome of the search for an earlier result. Absent unless the job asks for `reuse` and has one."""


class GroupLease(TypedDict):
    durationMs: int
    state: Literal["held", "released", "expired"]
    """The state of the lease. `released` means that the group has finished or was cancelled, and needs no more renewals."""


class _Group(TypedDict):
    id: str
    name: str | None
    project: str
    labels: dict[str, str]
    state: Literal["open", "closed", "finished"]
    maxRunning: int | None
    failFast: bool
    counts: dict[str, int]
    """The number of jobs of the group in each state."""
    createdBy: str
    createdAt: str
    finishedAt: str | None
    cancelledBy: str | None
    """Who or what cancelled the jobs of the group; null if the group was not cancelled."""
    index: int


class Group(_Group, total=False):
    lease: GroupLease
    """The lease of the group. Absent if the group was created without one."""


class _OutputEntry(TypedDict):
    path: str
    kind: Literal["file", "directory", "symlink"]


class OutputEntry(_OutputEntry, total=False):
    size: int
    """The size of a file in bytes."""
    hash: str
    """SHA-256 of a file."""
    executable: bool
    mode: str
    """Permission bits of a file in octal, such as `600`, unless they are 644 or 755."""
    target: str
    """The target of a symbolic link."""


class Outputs(TypedDict):
    rootDigest: str | None
    """The root digest of the tree of output files, or null if the job has none."""
    entries: int
    bytes: int
    items: list[OutputEntry]
    nextCursor: str | None
