/**
 * Every limit that a user can reach, under the name that errors report. docs/reference/limits.md is generated from the
 * comments, and its units from the suffixes of the names: `Bytes`, `Ms`, `Length` and `Characters`. Each also needs an
 * entry in test/tooling/shared-limits/sharing.ts, which says why no project can use it up for the others.
 *
 * A limit that `apply` enforces can change only with the level of the cluster: see src/state/tables/limit-of.ts.
 */
export const LIMITS = {
  /** A job spec as JSON. */
  specBytes: 256 * 1024,
  /** One line of a batch. */
  batchLineBytes: 256 * 1024,
  /** A file of YAML for `quorate batch`, which is read whole. Lines of JSON have no such limit. */
  batchYamlBytes: 8 * 1024 * 1024,
  /** Jobs in one batch. */
  batchJobs: 1_000_000,
  /** Unread responses of all batches on one node, beyond 2 MiB for each batch. */
  batchUnreadBytes: 64 * 1024 * 1024,
  /** Jobs of a batch that are proposed to the log together. */
  batchChunkJobs: 512,
  /** `ref` names that all running batches of one node hold together. */
  batchRefs: 2_000_000,
  /** One `ref` of a batch line. */
  batchRefLength: 128,
  /** Any other JSON request body. */
  bodyBytes: 1024 * 1024,
  /** The body of a request without a token. */
  publicBodyBytes: 20 * 1024,
  /** One blob. */
  blobBytes: 16 * 1024 * 1024 * 1024,
  /** Different blobs in all backups of one target. A backup or restore needs about 100 bytes of memory for each. */
  backupBlobs: 8_000_000,
  /** Reused content that a backup reads back from its target and checks, or a thirtieth of all if that is more. */
  backupCheckBytes: 1024 * 1024 * 1024,
  /** A blob that nothing needs stays in the bucket this long after its last use, or after the end of its retention. */
  bucketIdleMs: 7 * 24 * 60 * 60 * 1000,
  /** How long a blob stays readable after `bucketIdleMs` or after it has given way, as for a running backup. */
  bucketGraceMs: 24 * 60 * 60 * 1000,
  /** An upload to the bucket must end within this time, and no object is deleted before it is that old. */
  bucketUploadMs: 24 * 60 * 60 * 1000,
  /** A worker can use the signed address of a blob in the bucket for this long. */
  bucketAddressMs: 5 * 60 * 1000,
  /** How long a worker avoids a bucket after a failure, and how often it asks whether the cluster has one. */
  bucketPauseMs: 5 * 60 * 1000,
  /** Segments in the journal of the bucket since its last checkpoint. Uploads wait while it is full. */
  bucketSegments: 65_536,
  /** Objects in one checkpoint of the bucket's journal. Each lists about 50,000 blobs. */
  bucketCheckpointParts: 4096,
  /** Deleted jobs whose outputs the bucket has yet to free. The outputs of further ones stay for their retention. */
  bucketReleases: 100_000,
  /** The number of affected jobs, images and caches that `quorate storage verify` names. It counts all. */
  bucketAffectedOwners: 1000,
  /** How long `quorate storage set` waits for the bucket. */
  bucketClaimMs: 20_000,
  /** The certificates from `AWS_CA_BUNDLE` that the cluster stores with a key for S3, in bytes. */
  s3CaBundleLength: 6 * 1024,
  /** While the bucket fails, a job waits this long for its inputs or its image, or for room for its outputs. */
  bucketWaitMs: 60 * 60 * 1000,
  /** Blobs that one request names or uploads. */
  blobNames: 10_000,
  /** Each blob of a request that uploads several. */
  batchedBlobBytes: 256 * 1024,
  /** Unfinished uploads of blobs on one node whose hash is not known yet. */
  blobUploads: 1000,
  /** How long an unfinished upload of a blob without a known hash is kept without new data. */
  blobUploadIdleMs: 60 * 60 * 1000,
  /** Unfinished uploads of blobs over gRPC on one node. */
  grpcUploads: 4096,
  /** All blobs of one node, unless `--blob-space` is set. One project may keep half of it from eviction. */
  blobSpaceBytes: 64 * 1024 * 1024 * 1024,
  /** Nodes that store each blob (`--blob-copies`). */
  blobCopies: 7,
  /** Input files that one machine caches to link them into the work folders of jobs. */
  inputFilesBytes: 10 * 1024 * 1024 * 1024,
  /** Files, folders and symbolic links in one tree. */
  treeEntries: 500_000,
  /** Nested folders in one tree. */
  treeDepth: 128,
  /** One file name in a tree; file systems have the same limit. */
  treeNameBytes: 255,
  /** One path in a tree; file systems have the same limit. */
  treePathBytes: 4096,
  /** The target of a symbolic link; file systems have the same limit. */
  treeTargetBytes: 4095,
  /** A tar archive that is uploaded as a tree, uncompressed. */
  archiveBytes: 16 * 1024 * 1024 * 1024,
  /** One extended header in an uploaded tar archive. */
  archiveHeaderBytes: 1024 * 1024,
  /** All headers of an uploaded tar archive together, including the extended ones. */
  archiveHeadersTotalBytes: 1024 * 1024 * 1024,
  /** Entries of all archives that one node is receiving. An entry with a long path counts several times. */
  archiveEntries: 1_000_000,
  /** Elements of `command`, the program included. */
  commandArguments: 4096,
  /** Environment variables of a job (`env`). */
  envVariables: 1024,
  /** Each of `/tmp` and `/dev/shm` in a sandbox. They are kept in memory. */
  sandboxTmpBytes: 1024 * 1024 * 1024,
  /** Files, folders and links in `/etc` and similar folders that a node without root copies for its sandboxes. */
  sandboxSettingsEntries: 20_000,
  /** One file that a node without root copies for its sandboxes. Sandboxes do not see larger ones. */
  sandboxSettingsFileBytes: 16 * 1024 * 1024,
  /** The path in `workdir`. */
  workdirBytes: 1024,
  /** One component of the path in `workdir`; file systems have the same limit. */
  workdirPartBytes: 255,
  /** The largest `limits.processes`. */
  jobProcessesMax: 1_000_000,
  /** The smallest `limits.memory`: no program starts with less. */
  memoryLimitMinBytes: 6 * 1024 * 1024,
  /** Paths and patterns in `outputs`, and in `inputs.only`. */
  outputPatterns: 256,
  /** Patterns that the braces of one output pattern expand to. */
  patternAlternatives: 64,
  /** Labels of a job or runner. */
  labels: 64,
  /** Constraints of a job. */
  constraints: 32,
  /** Kinds of custom resources that one job requests, or that one node declares with `--resource`. */
  customResources: 32,
  /** Devices of one machine. */
  devices: 64,
  /** One `--device` of a node, with its labels and variables. */
  deviceLength: 1024,
  /** The serial number of a device of `--adb-server`. */
  androidSerialLength: 64,
  /** Each label of a device of `--adb-server`, other than its serial number. A longer one is cut. */
  androidLabelLength: 28,
  /** Open connections of a job to adb, for each of its devices. */
  adbConnections: 64,
  /** The ports of `adb forward` in one isolated job, and the sockets of `adb reverse` on each of its devices. */
  adbForwards: 32,
  /** The forwards that a device keeps from plain processes, besides those of the latest one. */
  adbLeftForwards: 64,
  /** Open connections to one port of `adb forward`, and those through all reverses of an isolated job. */
  adbForwardConnections: 256,
  /** Open connections to the adb port of `quorate hold`. */
  holdConnections: 1024,
  /** The ports of `adb forward` in one `quorate hold`. */
  holdForwards: 256,
  /** How long the devices of a `quorate hold` that was killed or cut off stay held. */
  holdLeaseMs: 60 * 1000,
  /** A name, a queue, a project, or the value of a label. */
  nameLength: 256,
  /** An idempotency key. */
  idempotencyKeyLength: 256,
  /** How long an idempotency key is remembered. */
  idempotencyTtlMs: 24 * 60 * 60 * 1000,
  /** Idempotency keys that the cluster remembers. */
  idempotencyKeys: 1_000_000,
  /** Jobs of the cluster that are not final. */
  liveJobs: 2_000_000,
  /** The age up to which a result is reused, if the job's `reuse` has no `maxAge`. */
  reuseMaxAgeMs: 7 * 24 * 60 * 60 * 1000,
  /** Differences to an earlier job that are recorded for a job which is not reused. */
  reuseChanges: 10,
  /** Jobs that one job depends on (`dependsOn`). */
  dependencies: 256,
  /** Ancestors of a job: its parent, the parent of that job, and so on. */
  childDepth: 16,
  /** Children of one job that are not final. */
  liveChildren: 100_000,
  /** Groups that the cluster remembers, finished ones included. */
  groups: 250_000,
  /** How long a finished group is remembered. */
  groupTtlMs: 7 * 24 * 60 * 60 * 1000,
  /** How long a group that is never closed is remembered after its last job ended. */
  idleGroupTtlMs: 90 * 24 * 60 * 60 * 1000,
  /** How long a final job is kept when its spec has no `retention`. */
  retentionMs: 7 * 24 * 60 * 60 * 1000,
  /** The largest `retention`. */
  retentionMaxMs: 365 * 24 * 60 * 60 * 1000,
  /** Final jobs that are kept, approximately. Above it, the largest projects lose the jobs that expire first. */
  finalJobs: 5_000_000,
  /** The largest `maxRunning` of a group. */
  groupRunningMax: 1_000_000,
  /** The shortest `lease` of a group. */
  groupLeaseMinMs: 5000,
  /** The longest `lease` of a group. */
  groupLeaseMaxMs: 24 * 60 * 60 * 1000,
  /** The time that a new leader adds to the lease of each group, so that its owner can reconnect. */
  groupLeaseGraceMs: 15_000,
  /** The longest pause between the renewals of a `keep-alive` request, so that proxies do not close it as idle. */
  groupKeepAliveMs: 15_000,
  /** Schedules of the cluster. */
  schedules: 10_000,
  /** A cron expression. */
  cronLength: 256,
  /** The largest `catchUp` of a schedule. */
  catchUpMaxMs: 365 * 24 * 60 * 60 * 1000,
  /** Builds that the cluster remembers. Above it, the project with the most loses its least recently updated one. */
  invocations: 100_000,
  /** How long a build is remembered. */
  invocationTtlMs: 7 * 24 * 60 * 60 * 1000,
  /** The events of one build. */
  invocationBytes: 1024 * 1024 * 1024,
  /** Connected GitLab servers. */
  gitlabConnections: 20,
  /** A GitLab runner token or job token. */
  gitlabTokenLength: 1024,
  /** Concurrent jobs of one GitLab server. */
  gitlabJobs: 200,
  /** The description of a job that a GitLab server sends. */
  gitlabJobBytes: 512 * 1024,
  /** A private variable of a GitLab job, unless it is a file. */
  gitlabVariablesBytes: 96 * 1024,
  /** All artifacts of a GitLab job, uncompressed. */
  gitlabArtifactBytes: 4 * 1024 ** 3,
  /** The list with the paths, modes and times of the artifacts of a GitLab job. */
  gitlabAttributesBytes: 96 * 1024 * 1024,
  /** Connected repositories of forges. */
  repositories: 1000,
  /** Branches, tags and open pull requests of one connected repository. */
  repositoryRefs: 20_000,
  /** Branches, tags and open pull requests of all connected repositories. */
  allRepositoryRefs: 400_000,
  /** Events of one repository that the cluster has not yet compared with the forge. */
  repositoryBacklog: 500,
  /** Events of one repository that wait for their pipelines. Beyond that, a push replaces the one before it. */
  repositoryWaitingPushes: 500,
  /** Events of one repository that are kept although they have started no pipeline. */
  repositoryEvents: 500,
  /** Such events that are kept while their statuses cannot be posted. */
  repositoryUnreported: 5000,
  /** How long `quorate repo run` waits for the cluster to read the forge. */
  repositoryRunWaitMs: 600_000,
  /** The variables of a manual run of a repository, in characters of JSON. */
  repositoryVariablesLength: 16 * 1024,
  /** Patterns for the protected tags of a repository. */
  protectedTags: 16,
  /** Tags that can appear or move at once in a connected repository, and still start pipelines. */
  forgeNewTags: 20,
  /** How long a job of a connected repository waits for a runner with its tags, if there is none. */
  pipelineTagWaitMs: 60 * 60 * 1000,
  /** The body of a webhook's request. The next check of the repository finds the change of a larger one. */
  forgeDeliveryBytes: 2 * 1024 * 1024,
  /** Signed requests of one repository's webhook that a member accepts in a minute. */
  forgeDeliveriesPerMinute: 1200,
  /** One answer of a forge, except for the objects of git. */
  forgeAnswerBytes: 16 * 1024 * 1024,
  /** The objects that one fetch from a forge transfers. */
  forgeFetchBytes: 32 * 1024 ** 3,
  /** Jobs of one pipeline that get a status of their own at the forge. */
  forgeJobStatuses: 50,
  /** A forge's token, a URL for notifications, or the secret that signs them. */
  forgeSecretLength: 2048,
  /** Environments of one project whose last deployment is known. The oldest give way. */
  deployments: 200,
  /** Environments of all projects whose last deployment is known. */
  allDeployments: 50_000,
  /** Refs and schedules of one project whose failure is remembered for notifications. The oldest give way. */
  alerts: 500,
  /** Refs and schedules of all projects whose failure is remembered for notifications. */
  allAlerts: 50_000,
  /** Notifications about one ref or schedule that wait to be sent. The oldest give way. */
  unsentNotifications: 10,
  /** One configuration file or variables file of a pipeline. */
  pipelineFileBytes: 2 * 1024 * 1024,
  /** The file with the event of a workflow of GitHub, Gitea or Forgejo. */
  pipelineEventBytes: 25 * 1024 * 1024,
  /** `CI_COMMIT_TAG_MESSAGE` in a pipeline. A longer message is cut. */
  pipelineTagMessageLength: 16_000,
  /** `CI_COMMIT_MESSAGE` in a pipeline. A longer message is cut, as in GitLab. */
  pipelineCommitMessageBytes: 100 * 1024,
  /** Values in the configuration of a pipeline, with anchors, `extends` and `!reference` expanded. */
  pipelineValues: 1_000_000,
  /** Nested maps and lists in the configuration of a pipeline. */
  pipelineNesting: 100,
  /** Files that the configuration of a pipeline includes. */
  pipelineIncludes: 150,
  /** How long fetching one included file or project may take. */
  pipelineFetchMs: 60 * 1000,
  /** How long fetching one submodule of a connected repository may take, unless it is connected too. */
  submoduleFetchMs: 20 * 60 * 1000,
  /** Jobs of one pipeline, without those of its children. */
  pipelineJobs: 5000,
  /** Levels of child pipelines. */
  pipelineChildDepth: 2,
  /** The value of a variable of a pipeline, once it is expanded. */
  pipelineVariableLength: 100_000,
  /** One dotenv report of a job of a pipeline. */
  pipelineDotenvBytes: 64 * 1024,
  /** Paths that are tried to find the scripts of a job that lists its inputs. Further scripts are not searched. */
  pipelineCalledPaths: 500,
  /** Folders that one such script enters, and in which the paths that it names are tried. */
  pipelineCalledFolders: 8,
  /** One such script. A larger one is not searched. */
  pipelineCalledScriptBytes: 128 * 1024,
  /** The stored plan of a pipeline, with what its children include from elsewhere. */
  pipelineRecordBytes: 64 * 1024 * 1024,
  /** The heap and buffers of the thread in which a node evaluates all pipelines. */
  pipelineMemoryBytes: 1024 * 1024 * 1024,
  /** How long one pipeline may keep the thread that evaluates pipelines busy without a pause. */
  pipelineStallMs: 30 * 1000,
  /** How long a command watches a pipeline that runs no job because its project is over a quota. */
  pipelineRoomWaitMs: 5 * 60 * 1000,
  /** How long `pipeline check` and a dry run wait for the stored settings of the project. */
  pipelineSettingsWaitMs: 5 * 1000,
  /** How long a pipeline can be continued, and how long its jobs are kept. */
  pipelineTtlMs: 30 * 24 * 60 * 60 * 1000,
  /** Pipelines that the cluster keeps. The oldest that do not run give way, in the projects that have most. */
  pipelines: 200_000,
  /** Projects that have ever numbered a pipeline. The pipelines of further projects have only ids. */
  pipelineCounters: 100_000,
  /** Pipelines that run at the same time. */
  runningPipelines: 1000,
  /** The private variables of all kept pipelines, encrypted. The oldest pipelines that do not run give way. */
  pipelineSecretBytes: 256 * 1024 * 1024,
  /** Pipelines that one job or pipeline starts, directly or through other pipelines. */
  startedPipelines: 200,
  /** Levels of pipelines that jobs start through the API. */
  pipelineDepth: 4,
  /** The reason why a pipeline cannot advance. A longer one is shortened. */
  pipelineProblemLength: 1000,
  /** Stored variables of the pipelines of one project. */
  pipelineVariables: 500,
  /** Private stored variables that apply to one environment. Each is one of the secrets of a job. */
  pipelinePrivateVariables: 28,
  /** The pipeline settings of one project, without private values. */
  pipelineSettingsLength: 128 * 1024,
  /** The pipeline settings of all projects together, without private values. */
  allPipelineSettingsLength: 16 * 1024 * 1024,
  /** Tests of one run of `quorate test`. */
  tests: 500_000,
  /** Retries or repetitions of one test in a test run. */
  testRuns: 10_000,
  /** Workers in one pool of a test run. */
  testWorkers: 256,
  /** Starts of test frameworks whose tests are divided, in one script. Further starts run their tests undivided. */
  testStarts: 1000,
  /** The shortest time for which a test run starts batches on a device that others wait for. */
  testDeviceTurnMs: 30_000,
  /** How long a test run waits for Poetry, Pipenv or PDM to name its virtual environment. */
  testLauncherAnswerMs: 60_000,
  /** How long a batch of tests may print nothing, unless `--output-timeout` is set. */
  testSilenceMs: 10 * 60 * 1000,
  /** The output of one test case that is kept. */
  testOutputLength: 32 * 1024,
  /** The output of passed tests and the warnings that one test run shows. */
  testRemarksLength: 4 * 1024 * 1024,
  /** The files with the results and the coverage of one batch of tests. */
  testResultBytes: 2 * 1024 * 1024 * 1024,
  /** The data, such as coverage, that a test run's batches leave for its final check, and separately for reports. */
  testFinalCheckBytes: 256 * 1024 * 1024,
  /** Attachments and updated files that one test run brings back from its workers. */
  testReturnedFiles: 10_000,
  /** The total size of the attachments and updated files that one test run brings back. */
  testReturnedBytes: 1024 * 1024 * 1024,
  /** One text file that a test run brings back and in which secrets are masked. */
  testMaskedFileBytes: 64 * 1024 * 1024,
  /** The files that one test run pulls from Android devices. */
  testPulledFiles: 200_000,
  /** The total size of the files that one test run pulls from Android devices. */
  testPulledBytes: 8 * 1024 * 1024 * 1024,
  /** One folder that is pulled from an Android device after one batch, as an archive. */
  testPulledFolderBytes: 512 * 1024 * 1024,
  /** The path of a file in a folder that is pulled from an Android device. */
  testPulledPathBytes: 1024,
  /** How long pulling all folders of one batch may take, and also pulling its video. */
  testPullMs: 5 * 60 * 1000,
  /** The video of one batch of Android tests. */
  testVideoBytes: 256 * 1024 * 1024,
  /** The files of the video of one batch, each of which lasts at most three minutes. */
  testVideoParts: 20,
  /** A file or folder that git ignores, and that test workers get without `--include`. */
  testIgnoredBytes: 128 * 1024 * 1024,
  /** The entries of a folder that git ignores, and that test workers get without `--include`. */
  testIgnoredFiles: 5000,
  /** All files and folders of a project that git ignores, and that test workers get without `--include`. */
  testAllIgnoredBytes: 512 * 1024 * 1024,
  /** A git repository whose history test workers on a cluster get without `--include`. */
  testGitBytes: 1024 * 1024 * 1024,
  /** A git repository whose history test workers get together with the earlier contents of its files. */
  testGitContentBytes: 32 * 1024 * 1024,
  /** How long the copy of a project's dependencies or git history for test workers is kept without a run. */
  testDependenciesTtlMs: 7 * 24 * 60 * 60 * 1000,
  /**
   * Projects in each of the user's caches of dependencies and of git packs. Those used in the last hour always stay.
   */
  testCachedProjects: 16,
  /** A Marathonfile, or a file with names of tests. */
  testFileBytes: 8 * 1024 * 1024,
  /** The manifest or one dex file of an APK. */
  testApkEntryBytes: 256 * 1024 * 1024,
  /** A test script that is read to find out whether it runs CTest. */
  testScannedBytes: 16 * 1024 * 1024,
  /** Test runs that the cluster remembers. Above it, the project with the most loses its oldest one. */
  recordedTestRuns: 400_000,
  /** How long a test run is kept with its cases, reports and attachments. A pipeline's runs last as long as it. */
  testRunTtlMs: 7 * 24 * 60 * 60 * 1000,
  /** The results of the passed tests that `quorate test --reuse` keeps for the next try of a CI job, as JSON. */
  testReusedBytes: 64 * 1024 * 1024,
  /** How long a test run may record nothing before it counts as lost. */
  testRunSilenceMs: 2 * 60 * 1000,
  /** The command or the problem in the record of a test run. */
  testRunTextLength: 1000,
  /** The reports that the record of a test run names. */
  testRunReports: 16,
  /** One file of recorded test cases. This also limits one case with all its attempts. */
  testRunChunkBytes: 256 * 1024,
  /** The JUnit reports of one job of a pipeline that are read for its test run. */
  testJunitBytes: 128 * 1024 * 1024,
  /** The test cases that are read from the JUnit reports of one job of a pipeline. */
  testJunitCases: 250_000,
  /** The attempts and attachments of one recorded case. */
  testRunCaseEntries: 1000,
  /** The history of the tests of one branch, compressed. The oldest results are removed first. */
  testHistoryBytes: 16 * 1024 * 1024,
  /** Results of one test in the history of a branch. */
  testHistorySamples: 50,
  /** Runs of a branch that `--max-skipped` can still compare with, one for each command, filter and list. */
  testHistoryBaselines: 200,
  /** Branches of one test suite that have a history. */
  testHistoryBranches: 100,
  /** How long the history of a branch is kept without a run. */
  testHistoryTtlMs: 90 * 24 * 60 * 60 * 1000,
  /** Secrets of the cluster. */
  secrets: 10_000,
  /** The name of a secret. */
  secretNameLength: 128,
  /** The value of a secret. */
  secretBytes: 16 * 1024,
  /** Secrets that one job names. */
  jobSecrets: 32,
  /** Names for content in the cluster, such as caches and tags of images. */
  contentNames: 1_000_000,
  /** A name for content. */
  contentNameLength: 512,
  /** Names that one request sets or deletes. */
  namesAtOnce: 1000,
  /** Blobs that one name lists besides its digest, such as the layers of an image. */
  contentParts: 1000,
  /** The longest `ttl` of a name for content: how long it is kept after its last use. */
  nameTtlMaxMs: 365 * 24 * 60 * 60 * 1000,
  /** Prefixes (`fallback`) that one search for a name tries. */
  nameFallbacks: 16,
  /** Blobs that all names list together. */
  allContentParts: 3_000_000,
  /** The caches of one project. Above it, the least recently used ones are removed. */
  cacheBytes: 50 * 1024 * 1024 * 1024,
  /** One folder of a cache that stays on its machine. A larger one is discarded. */
  residentCacheBytes: 10 * 1024 * 1024 * 1024,
  /** The caches that stay on one machine, which also use at most a tenth of its disk. */
  machineCacheBytes: 50 * 1024 * 1024 * 1024,
  /** The folders of caches on one machine. */
  machineCaches: 1024,
  /** Files with several hard links in the folder of a cache. With more, it does not stay on its machine. */
  cacheHardLinks: 256,
  /** How long a machine keeps an unused cache, and after how long the stored copy of a resident one is replaced. */
  residentCacheTtlMs: 7 * 24 * 60 * 60 * 1000,
  /** A manifest in the image registry. */
  manifestBytes: 4 * 1024 * 1024,
  /** Caches that one job names. */
  jobCaches: 16,
  /** Manifests and layers that one node fetches from other registries at the same time. */
  mirrorFetches: 64,
  /** How long the cluster remembers a tag of another registry after its last use. */
  mirroredTagTtlMs: 30 * 24 * 60 * 60 * 1000,
  /** The name of an image. */
  imageNameLength: 512,
  /** Services of one job. */
  services: 16,
  /** The `aliases` of one service. */
  serviceAliases: 16,
  /** Queues that have settings. */
  queues: 10_000,
  /** The largest `weight` of a queue. */
  queueWeightMax: 1000,
  /** Projects that have settings. */
  projects: 10_000,
  /** Levels in the name of a project that has settings, as in `team/group/app`. */
  projectLevels: 8,
  /** The largest `weight` of a project. */
  projectWeightMax: 1000,
  /** The minimum that a running job counts as in limits and shares, in thousandths of a processor. */
  countedCpuMilli: 100,
  /** The minimum memory that a running job counts as in limits. */
  countedMemoryBytes: 64 * 1024 * 1024,
  /** The largest `priority`. */
  priorityMax: 100,
  /** The largest `retry.max` and `retry.lostMax`. */
  retryMax: 100,
  /** Preemptions of one job; after that it runs to completion. */
  preemptions: 3,
  /** Lost runners that ran one job and did not return. Then the job ends as `lost`, because it may be the cause. */
  runnersLost: 4,
  /**
   * How many started attempts of one job may be stopped by planned ends. If the last one was in a pool or at a
   * deadline, the job is `lost`, unless `retry.lostMax` allows more.
   */
  plannedEnds: 4,
  /** Like `plannedEnds`, but for attempts that had not started yet. */
  plannedEndsUnstarted: 10,
  /** Attempts of one job that end with their machines, after which it runs apart from other projects in pools. */
  suspectAfter: 2,
  /** How long a `suspectAfter` job waits for a suitable machine, or a job that outlasted its machine for a new one. */
  precautionMs: 60 * 60 * 1000,
  /** The approximate total backoff of one job after attempts that could not be started. Then it ends as `lost`. */
  startPausesMs: 60 * 60 * 1000,
  /** Attempts of one job, including those that clients requested. */
  attempts: 1000,
  /** The largest `timeout`, `idleTimeout`, `queueTimeout` and retry backoff. */
  timeoutMaxMs: 30 * 24 * 60 * 60 * 1000,
  /** The largest `cancelGracePeriod`. */
  cancelGraceMaxMs: 60 * 60 * 1000,
  /** How long one `wait` request waits. */
  waitMaxMs: 10 * 60 * 1000,
  /** Items on one page of a list. */
  listMax: 1000,
  /** Records that one list request examines before it returns its results and a cursor. */
  listScanMax: 20_000,
  /** The jobs on one page of a list, as JSON. The job that exceeds the limit is the last one on the page. */
  listCharacters: 4 * 1024 * 1024,
  /** API tokens of the cluster, and also its join tokens. */
  tokens: 10_000,
  /** How often the token of an open request is checked again. The request ends within 15 s after its token does. */
  tokenCheckMs: 5000,
  /** How long a member serves clients without contact with a majority, or five election timeouts if that is longer. */
  quorumLossMs: 5000,
  /** How long a token may stay valid after it was rotated. */
  tokenGraceMaxMs: 30 * 24 * 60 * 60 * 1000,
  /** Grants of one token. */
  grants: 32,
  /** Projects, or queues, that one grant names. */
  grantNames: 64,
  /** Projects whose build cache was ever discarded. */
  cacheDiscards: 100_000,
  /** The time after which every member knows that a build cache was discarded. The request waits this long. */
  cacheDiscardMs: 1000,
  /** Keys of reusable jobs whose failure or replacement is remembered exactly. More of them can cause needless misses. */
  replacedResults: 65_536,
  /** Identity providers of the cluster. */
  identityProviders: 100,
  /** Rules of one identity provider. */
  identityRules: 1000,
  /** Claims that one rule names. */
  identityClaims: 32,
  /** The keys of an identity provider, and its certificates. */
  identityKeysLength: 256 * 1024,
  /** How long the known keys of an identity provider are used while it cannot be reached. */
  identityKeysKeptMs: 24 * 60 * 60 * 1000,
  /** An identity token. */
  identityTokenLength: 16 * 1024,
  /** How long `quorate login` waits for the user, unless the code of the provider expires earlier. */
  loginWaitMs: 30 * 60 * 1000,
  /** One request of `quorate login` to an identity provider. */
  loginRequestMs: 30 * 1000,
  /** One response of an identity provider to `quorate login`. */
  loginResponseBytes: 1024 * 1024,
  /** The allowed clock skew between an identity provider and the cluster. */
  clockDifferenceMs: 60 * 1000,
  /** How long an identity token of a job is valid. It also ends with the timeout of the job. */
  identityTtlMs: 10 * 60 * 1000,
  /** Keys for identity tokens of jobs: the current one, and earlier ones for 20 minutes. */
  signingKeys: 10,
  /** Identity tokens that were exchanged for tokens of the cluster, until they expire. */
  exchangedTokens: 100_000,
  /** Exchanged tokens of one user, or of the pipelines of one branch. */
  exchangedTokensEach: 5_000,
  /** The longest lifetime of a token that an identity token is exchanged for. */
  exchangedTokenTtlMaxMs: 24 * 60 * 60 * 1000,
  /** Entries of the audit log about settings, such as tokens, members and queues. The oldest are removed first. */
  auditSettings: 100_000,
  /** Entries of the audit log about access, such as commands in running jobs, logins and backups. */
  auditAccess: 100_000,
  /** Entries of the audit log about changes of secrets and the jobs that received them. */
  auditSecrets: 100_000,
  /** Entries of the audit log about changes of jobs, groups, schedules and names. */
  auditActivity: 250_000,
  /** Entries of the audit log about refused requests. */
  auditRefused: 100_000,
  /** Entries of each chain of the audit log that are kept beyond its limit: the newest of each project. */
  auditReserve: 10_000,
  /** Nodes that can join with one join token. */
  joinTokenUses: 1000,
  /** The longest lifetime of a join token. */
  joinTokenTtlMaxMs: 30 * 24 * 60 * 60 * 1000,
  /** How long a request to rotate the cluster key waits for the end of the rotation. */
  keyRotationWaitMs: 30_000,
  /** Earlier cluster keys that are kept for the jobs and machines from before their rotation. The oldest is dropped. */
  retiredKeys: 16,
  /** The minimum time for which an earlier cluster key is kept. */
  retiredKeyKeptMs: 10 * 60 * 1000,
  /** Members of the cluster, and also its runners. */
  members: 1000,
  /** Workers, including those that were lost a short time ago. */
  workers: 10_000,
  /** How long the record and the credential of a lost worker are kept, and those of one that never connected. */
  lostWorkerKeptMs: 10 * 60 * 1000,
  /** How long a worker has to report an end after a timeout, a preemption or the grace period of a cancellation. */
  workerOverdueMs: 2 * 60 * 60 * 1000,
  /** The processors that one worker offers, and also its GPUs. */
  workerUnits: 4096,
  /** The memory that one worker offers. */
  workerMemoryBytes: 64 * 1024 ** 4,
  /** The disk space that one worker offers. */
  workerDiskBytes: 1024 ** 5,
  /** The memory that a worker keeps for itself, and to end a job before its container has none left. */
  workerReservedMemoryBytes: 384 * 1024 * 1024,
  /** The disk space that a worker keeps for itself, not counting its cache. */
  workerReservedDiskBytes: 512 * 1024 * 1024,
  /** The amount of each custom resource that one worker offers. */
  workerCustomUnits: 1_000_000,
  /** The labels of one worker and the names of its custom resources, together. */
  workerOfferLength: 16 * 1024,
  /** Pools whose machines the cluster starts. */
  pools: 256,
  /** The settings of one pool, as JSON. */
  poolSettingsLength: 64 * 1024,
  /** The periods of a pool with their own number of spare machines. */
  poolPeriods: 32,
  /** The machines of all pools, including those that are stopping. */
  machines: 20_000,
  /** Changes of machines in one command. */
  machineChanges: 1000,
  /** The addresses by which the worker of a machine is recognised. */
  machineAddresses: 32,
  /** An engine's message about a machine or a pool. The rest is cut off. */
  engineMessageLength: 1000,
  /** Pairs of a pool and a project whose machine hours are counted. Further projects are counted together. */
  poolUseRecords: 10_000,
  /** Projects whose usage is counted. Further projects are counted together. */
  projectUsageRecords: 10_000,
  /** The number of whole months without an attempt after which the usage of a project is forgotten. */
  projectUsageMonths: 12,
  /** Hosted runners of the cluster, such as instances of gitlab-runner. */
  hostedRunners: 4000,
  /** Hosted runners that use one token. */
  tokenRunners: 1000,
  /** Concurrent jobs of one hosted runner. */
  hostedRunnerJobs: 1000,
  /** How long a request of a hosted runner may wait for a job. */
  hostedWaitMaxMs: 5000,
  /** Requests of hosted runners that one node processes at the same time. */
  hostedRequests: 4096,
  /** Transfers of files between one node and all workers at the same time. Further ones wait. */
  workerTransfers: 512,
  /** One chunk of a log that a hosted runner sends. */
  hostedLogPieceBytes: 2 * 1024 * 1024,
  /** The outputs of a job on a hosted runner, compressed or uncompressed. */
  hostedArtifactBytes: 8 * 1024 * 1024 * 1024,
  /** HTTP requests that one node processes at the same time. */
  httpInflight: 4096,
  /** HTTP requests without a token, such as logins, that one node processes at the same time. */
  httpPublicInflight: 256,
  /** Open HTTP connections of one node. */
  httpConnections: 16_384,
  /** The request line and headers of an HTTP request. */
  httpHeaderBytes: 16 * 1024,
  /** Batches that one node reads at the same time. */
  batchesInFlight: 64,
  /** Requests that follow logs at one node. */
  logFollowers: 2048,
  /** Requests that follow events at one node. */
  eventFollowers: 1024,
  /** Requests that follow the audit log at one node. */
  auditFollowers: 64,
  /** Requests that keep the lease of a group alive at one node. */
  groupKeepAlives: 1024,
  /** The stdout or stderr of one attempt. Output above it is discarded, and the attempt reports the truncation. */
  logBytes: 1024 * 1024 * 1024,
  /** Attempts of one machine that run, or whose end the cluster has not recorded yet. */
  runnerAttempts: 20_000,
  /** How long a node that has ended its jobs waits until the cluster has recorded that. Then it exits. */
  stopReportMs: 10_000,
  /** How long `quorate runner drain --wait` waits for the jobs of a runner without `--timeout`. */
  drainWaitMs: 60 * 60 * 1000,
  /** Commands, shells and connections to ports that clients have in the jobs of one machine at the same time. */
  execProcesses: 256,
  /** How long the client of a command in a job may ignore pings, as when it is suspended. Then the command ends. */
  execSilentMs: 30 * 60 * 1000,
  /** How long a command in a job waits for its client to resume a lost connection. Then the command ends. */
  execResumeMs: 90_000,
  /** The unacknowledged output that a machine keeps for a command in a job, and likewise its input. */
  execBufferBytes: 1024 * 1024,
  /** How long a port of a job may take to accept a client's connection. */
  portConnectMs: 10_000,
  /** How long a client may still read a connection to a port after the job has ended. Then it is reset. */
  portDrainMs: 30_000,
  /** How long equal connections of one caller to a port share one entry of the audit log. */
  portAuditMs: 60_000,
  /** How much longer than the timeout of its original the copy of `quorate debug` may run. */
  debugMs: 60 * 60_000,
  /** How long that copy may wait in its queue, where it stays even if its client is killed. */
  debugQueueMs: 10 * 60_000,
  /** Ended attempts whose output one machine keeps; the oldest are removed first. */
  keptAttempts: 20_000,
  /** How long a machine keeps the output of an ended attempt. That of a last attempt usually goes with its job. */
  keptAttemptsMs: 7 * 24 * 60 * 60 * 1000,
  /** How long a machine keeps the output of an ended attempt even if the job's `retention` is shorter. */
  keptAttemptsMinMs: 10 * 60 * 1000,
  /** Output of ended attempts that one machine keeps; the oldest is removed first. */
  keptLogBytes: 20 * 1024 * 1024 * 1024,
} as const;

export type LimitName = keyof typeof LIMITS;
