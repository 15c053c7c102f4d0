/** What `quorate/client` exports. */
export { type ClientOptions, QuorateClient } from './client.ts';
export {
  ApiError,
  type ClientError,
  type FailedAddress,
  isClientError,
  OutcomeUnknownError,
  ProtocolError,
  UnreachableError,
} from './http/client-error.ts';

export type {
  BatchJobSpec,
  JobDependency,
  JobInputs,
  JobResources,
  JobRetry,
  JobSpec,
  NamedJob,
} from '../api/fields/job-spec.ts';
export type {
  AttemptView,
  BatchLine,
  ClusterView,
  ExplanationView,
  GroupView,
  JobView,
  OutputItem,
  OutputsView,
  Page,
  Problem,
  ProjectView,
  QueueView,
  RunnerView,
  StatsView,
  TokenUsesView,
  TokenView,
} from '../api/views/views.ts';
export type { AuditEntryView, AuditPageView } from '../api/views/audit-view.ts';
export type { EventGap, EventKind, EventView, JobEventView } from '../api/views/event-view.ts';
export type { LogLine, LogLinesView, LogMatchesView, LogOutlineView, LogSection } from '../api/views/log-view.ts';
export type { FiringView, ScheduleView } from '../api/views/schedule-view.ts';
export type {
  CommitView,
  InvocationView,
  JobDefinitionView,
  PastTestCaseView,
  PipelineJobsView,
  PipelineJobView,
  PipelineSettingsView,
  PipelineView,
  StartedJobsView,
  TestCaseView,
  TestRunView,
} from '../api/views/generated-layer-types.ts';
export type { PipelineQuery, PipelineRequest, PipelineSettingsChange } from './resources/pipelines-client.ts';
export type { MachineView, PoolView } from '../api/views/pool-view.ts';
export type { PoolRequest } from './resources/machine-clients.ts';
export type { ContentNameView } from '../api/views/content-name-view.ts';
export type { SecretView } from '../api/views/secret-view.ts';
export type { JobState } from '../jobs/job.ts';
export type { PutOptions } from './resources/blobs-client.ts';
export type { CallOptions, DownloadOptions, PageQuery, ReadOptions, WaitOptions } from './http/calls.ts';
export type { AuditFilter, AuditQuery } from './resources/access-clients.ts';
export type { ConnectOptions, JobConnection } from './streams/connect-to-job.ts';
export type { EventOptions } from './streams/follow-events.ts';
export type { ExecEnd, ExecOptions, ExecSession, TerminalSize } from './streams/exec-in-job.ts';
export type { LogChunk, LogOptions } from './streams/follow-logs.ts';
export type { GroupRequest } from './resources/groups-client.ts';
export type { CancelFilter, JobQuery, JobSubmitOptions, OutputQuery, SubmitOptions } from './resources/jobs-client.ts';
export type { NameQuery, NameRequest, NameSearch } from './resources/names-client.ts';
export type { ProjectRequest } from './resources/scheduling-clients.ts';
export type { QueueRequest } from './resources/scheduling-clients.ts';
export type { ScheduleChange, ScheduleRequest } from './resources/scheduling-clients.ts';
export type { SecretReference } from './resources/access-clients.ts';
export type {
  TestCaseQuery,
  TestHistoryPage,
  TestHistoryQuery,
  TestRunQuery,
  TestRunRequest,
  TestRunUpdate,
} from './resources/result-clients.ts';
export type { MapOptions } from './resources/map-jobs.ts';
export type { EndedJob, MappedJob } from './resources/mapping.ts';
export type { RanJob, RunOptions } from './resources/jobs-client.ts';
export type { BatchOptions } from './resources/submit-batch.ts';
export type { Folded, TreeLevel, TreeNode } from './job-tree/tree-node.ts';
