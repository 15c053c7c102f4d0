import type { LimitName } from '../../../src/base/limits.ts';

/**
 * Why no project can use up each limit for the others. The type checker asks for every new limit here, and
 * shared-limits.test.ts exhausts the shared ones. docs/reference/limits.md is generated from this.
 */
export type Sharing =
  /** The limit is a time, or applies to one object, request or client, so no project takes anything from another. */
  | { readonly kind: 'separate' }
  /** The limit has a reserve for projects that hold less. */
  | { readonly kind: 'refusing' }
  /** The projects that hold most lose their oldest records. */
  | { readonly kind: 'removing' }
  /** The limit applies to the whole cluster or node, but needs neither a reserve nor removal, for the given reason. */
  | { readonly kind: 'explained'; readonly reason: string };

export const REFUSING = [
  'liveJobs',
  'idempotencyKeys',
  'groups',
  'schedules',
  'secrets',
  'runningPipelines',
  'repositories',
  'allRepositoryRefs',
  'contentNames',
  'allContentParts',
  'tokens',
  'exchangedTokens',
  'httpInflight',
  'hostedRequests',
  'workerTransfers',
  'batchesInFlight',
  'batchRefs',
  'logFollowers',
  'eventFollowers',
  'groupKeepAlives',
  'blobUploads',
  'archiveEntries',
  'grpcUploads',
  'mirrorFetches',
  'execProcesses',
] as const;

export const REMOVING = [
  'finalJobs',
  'invocations',
  'pipelines',
  'pipelineSecretBytes',
  'recordedTestRuns',
  'auditSettings',
  'auditAccess',
  'auditSecrets',
  'auditActivity',
  'auditRefused',
] as const;

// oxfmt-ignore
const SEPARATE = [
  'specBytes', 'batchLineBytes', 'batchJobs', 'batchChunkJobs', 'batchRefLength', 'bodyBytes', 'publicBodyBytes',
  'batchYamlBytes',
  'blobBytes', 'blobNames', 'batchedBlobBytes', 'blobUploadIdleMs', 'blobCopies', 'treeEntries', 'treeDepth',
  'treeNameBytes', 'treePathBytes', 'treeTargetBytes', 'commandArguments', 'envVariables', 'sandboxTmpBytes', 'countedCpuMilli', 'countedMemoryBytes', 'sandboxSettingsEntries', 'sandboxSettingsFileBytes',
  'workdirBytes', 'workdirPartBytes', 'jobProcessesMax', 'memoryLimitMinBytes', 'outputPatterns',
  'patternAlternatives', 'labels', 'constraints', 'customResources', 'devices', 'deviceLength', 'androidSerialLength', 'androidLabelLength', 'nameLength',
  'idempotencyKeyLength', 'idempotencyTtlMs', 'dependencies', 'childDepth', 'liveChildren', 'groupTtlMs',
  'idleGroupTtlMs', 'retentionMs', 'retentionMaxMs', 'groupRunningMax', 'cronLength', 'catchUpMaxMs',
  'reuseMaxAgeMs', 'reuseChanges',
  'groupLeaseMinMs', 'groupLeaseMaxMs', 'groupLeaseGraceMs', 'groupKeepAliveMs', 'archiveBytes', 'archiveHeaderBytes',
  'archiveHeadersTotalBytes', 'cacheDiscardMs',
  'invocationTtlMs', 'invocationBytes', 'gitlabTokenLength', 'gitlabJobs', 'gitlabJobBytes', 'gitlabVariablesBytes',
  'gitlabArtifactBytes', 'gitlabAttributesBytes',
  'pipelineFileBytes', 'pipelineEventBytes', 'pipelineTagMessageLength', 'pipelineCommitMessageBytes',
  'pipelineValues', 'pipelineNesting', 'pipelineIncludes',
  'pipelineFetchMs', 'submoduleFetchMs', 'pipelineJobs', 'pipelineChildDepth', 'pipelineVariableLength', 'pipelineDotenvBytes',
  'pipelineCalledFolders', 'pipelineCalledPaths', 'pipelineCalledScriptBytes',
  'startedPipelines', 'pipelineDepth', 'pipelineProblemLength', 'pipelineVariables', 'pipelinePrivateVariables',
  'pipelineSettingsLength',
  'repositoryRefs', 'repositoryBacklog', 'repositoryWaitingPushes',
  'repositoryEvents', 'repositoryVariablesLength', 'protectedTags', 'forgeNewTags',
  'forgeDeliveryBytes', 'forgeDeliveriesPerMinute', 'forgeAnswerBytes', 'forgeFetchBytes', 'forgeJobStatuses',
  'repositoryUnreported', 'forgeSecretLength', 'deployments', 'alerts', 'unsentNotifications',
  'pipelineRoomWaitMs', 'pipelineTagWaitMs', 'repositoryRunWaitMs', 'pipelineSettingsWaitMs',
  'pipelineRecordBytes', 'pipelineTtlMs', 'tests', 'testRuns', 'testWorkers', 'testDeviceTurnMs', 'testSilenceMs', 'testOutputLength', 'testResultBytes', 'testFinalCheckBytes', 'testReusedBytes',
  'testScannedBytes', 'testRunTtlMs', 'testRunSilenceMs', 'testRunTextLength', 'testRunReports', 'testRunChunkBytes',
  'testRemarksLength', 'testRunCaseEntries', 'testJunitBytes', 'testJunitCases',
  'testReturnedFiles', 'testReturnedBytes', 'testMaskedFileBytes', 'testIgnoredBytes', 'testIgnoredFiles',
  'testPulledFiles', 'testPulledBytes', 'testPulledFolderBytes', 'testPulledPathBytes', 'testPullMs',
  'testVideoBytes', 'testVideoParts',
  'testAllIgnoredBytes', 'testGitBytes', 'testGitContentBytes',
  'testStarts', 'testLauncherAnswerMs', 'testDependenciesTtlMs', 'testCachedProjects',
  'testFileBytes', 'testApkEntryBytes', 'testHistoryBytes', 'testHistorySamples', 'testHistoryBaselines', 'testHistoryBranches', 'testHistoryTtlMs',
  'secretNameLength', 'secretBytes', 'jobSecrets', 'contentNameLength', 'namesAtOnce', 'contentParts',
  'residentCacheBytes', 'residentCacheTtlMs', 'cacheHardLinks',
  'nameTtlMaxMs', 'nameFallbacks', 'cacheBytes', 'manifestBytes', 'jobCaches', 'mirroredTagTtlMs',
  'imageNameLength', 'services', 'queueWeightMax', 'projectLevels', 'projectWeightMax', 'priorityMax', 'retryMax',
  'preemptions', 'runnersLost', 'startPausesMs', 'attempts', 'timeoutMaxMs', 'waitMaxMs', 'listMax', 'listScanMax',
  'plannedEnds', 'plannedEndsUnstarted', 'suspectAfter', 'precautionMs',
  'serviceAliases', 'cancelGraceMaxMs',
  'listCharacters', 'tokenCheckMs', 'quorumLossMs',
  'tokenGraceMaxMs', 'grants', 'grantNames', 'identityRules', 'identityClaims',
  'identityKeysLength', 'identityKeysKeptMs', 'identityTokenLength', 'clockDifferenceMs', 'identityTtlMs',
  'keyRotationWaitMs', 'retiredKeyKeptMs', 'loginWaitMs', 'loginRequestMs', 'loginResponseBytes',
  'exchangedTokensEach', 'exchangedTokenTtlMaxMs', 'joinTokenUses', 'joinTokenTtlMaxMs', 'tokenRunners',
  'poolSettingsLength', 'poolPeriods', 'machineChanges', 'machineAddresses', 'engineMessageLength',
  'lostWorkerKeptMs', 'workerUnits', 'workerMemoryBytes', 'workerDiskBytes', 'workerCustomUnits', 'workerOfferLength',
  'workerReservedMemoryBytes', 'workerReservedDiskBytes',
  'hostedWaitMaxMs', 'hostedLogPieceBytes', 'hostedArtifactBytes', 'httpHeaderBytes', 'logBytes', 'stopReportMs',
  'drainWaitMs', 'execSilentMs', 'execResumeMs', 'execBufferBytes', 'keptAttemptsMs', 'keptAttemptsMinMs',
  'portConnectMs', 'portDrainMs', 'portAuditMs', 'adbForwards', 'adbLeftForwards', 'adbForwardConnections',
  'debugMs', 'debugQueueMs', 'adbConnections', 'holdConnections', 'holdForwards', 'holdLeaseMs',
  'workerOverdueMs',
] as const;

export const SHARING: Readonly<Record<LimitName, Sharing>> = {
  ...each(REFUSING, { kind: 'refusing' }),
  ...each(REMOVING, { kind: 'removing' }),
  ...explained(
    [
      'queues',
      'projects',
      'gitlabConnections',
      'identityProviders',
      'signingKeys',
      'retiredKeys',
      'members',
      'auditFollowers',
    ],
    'Only a token with `cluster:write` or `admin` can use it.',
  ),
  ...explained(['backupBlobs'], 'It refuses only backups. Limits of storage bound what a project adds to them.'),
  ...explained(['backupCheckBytes'], 'It refuses nothing: later backups read the rest.'),
  ...explained(['bucketIdleMs', 'bucketGraceMs', 'bucketUploadMs'], 'These times apply to each blob separately.'),
  ...explained(
    ['bucketSegments', 'bucketCheckpointParts'],
    'Members gather the uploads of all projects into segments, and the leader replaces those in each round.',
  ),
  ...explained(['bucketAddressMs', 'bucketPauseMs'], 'These times apply to each address or worker separately.'),
  ...explained(['bucketClaimMs', 's3CaBundleLength'], 'Only administrators set the bucket.'),
  ...explained(['bucketAffectedOwners'], 'Only administrators verify the bucket.'),
  ...explained(['bucketReleases'], 'It refuses nothing: the outputs of further deleted jobs stay for their retention.'),
  ...explained(['bucketWaitMs'], 'This time applies to each attempt separately.'),
  ...explained(['pools', 'machines'], 'Only administrators set pools and their sizes.'),
  ...explained(['projectUsageRecords'], 'It refuses nothing: the usage of further projects is counted together.'),
  ...explained(
    ['replacedResults'],
    'It refuses nothing: a job whose key shares a slot with two others runs once more.',
  ),
  ...explained(['projectUsageMonths'], 'This time applies to each project separately.'),
  ...explained(['poolUseRecords'], 'It refuses nothing: the hours of further projects are counted together.'),
  ...explained(
    ['hostedRunners', 'workers'],
    'Only runners use it, whose tokens need `cluster:write` to be created. They serve all projects.',
  ),
  ...explained(
    ['runnerAttempts', 'hostedRunnerJobs'],
    'Jobs wait instead of being refused, and the scheduler gives free places to the projects by fair share.',
  ),
  ...explained(
    ['batchUnreadBytes'],
    'Each batch has 2 MiB of its own, which is enough for a client that reads its responses.',
  ),
  // test/layers/gitlab/state/pipeline-commands.test.ts exhausts the first two, and
  // test/src/state/commands/cache-discards.test.ts the third.
  ...explained(
    ['allPipelineSettingsLength', 'pipelineCounters', 'cacheDiscards'],
    'It has a reserve for projects that hold less, like `secrets`.',
  ),
  ...explained(
    ['allDeployments', 'allAlerts'],
    'It has a reserve for projects that hold less. A project without room loses its own oldest record.',
  ),
  ...explained(
    ['auditReserve'],
    'It is the reserve of the audit log, and the projects with most entries lose theirs first.',
  ),
  ...explained(
    ['httpConnections', 'httpPublicInflight'],
    'They are used before a token is known. Idle connections are closed when there is no room. Keep clients that you do not trust away with a firewall or proxy.',
  ),
  // test/node/server/blobs/storage-admission.test.ts and test/node/blobs/local/eviction.test.ts exhaust it.
  ...explained(
    ['blobSpaceBytes'],
    'A project, with those below it, can keep at most half of it from eviction. Outputs are evicted from the project that has most.',
  ),
  ...explained(
    ['pipelineMemoryBytes', 'pipelineStallMs'],
    'The thread is replaced. The pipeline that has caused it stops with a problem, and the others continue.',
  ),
  ...explained(['machineCacheBytes', 'machineCaches'], 'The project that has most loses its folders first.'),
  ...explained(['inputFilesBytes'], 'It is a cache. A file that was removed is written again from its blob.'),
  ...explained(
    ['keptAttempts', 'keptLogBytes'],
    'Logs are stored as blobs within seconds after the attempt, and are then read from there.',
  ),
  ...each(SEPARATE, { kind: 'separate' }),
};

function explained<Name extends LimitName>(names: readonly Name[], reason: string): Record<Name, Sharing> {
  return each(names, { kind: 'explained', reason });
}

function each<Name extends LimitName>(names: readonly Name[], sharing: Sharing): Record<Name, Sharing> {
  return Object.fromEntries(names.map((name) => [name, sharing])) as Record<Name, Sharing>;
}
