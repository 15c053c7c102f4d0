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
} from './client-error.ts';

export type {
  BatchJobSpec,
  JobDependency,
  JobInputs,
  JobResources,
  JobRetry,
  JobSpec,
  NamedJob,
} from '../api/job-spec.ts';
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
  TokenView,
} from '../api/views.ts';
export type { AuditEntryView, AuditPageView } from '../api/audit-view.ts';
export type { EventGap, EventKind, EventView, JobEventView } from '../api/event-view.ts';
export type { FiringView, ScheduleView } from '../api/schedule-view.ts';
export type { InvocationView } from '../api/invocation-view.ts';
export type { ContentNameView } from '../api/content-name-view.ts';
export type { SecretView } from '../api/secret-view.ts';
export type { JobState } from '../jobs/job.ts';
export type { CallOptions, PageQuery, ReadOptions, WaitOptions } from './calls.ts';
export type { AuditFilter, AuditQuery } from './audit-client.ts';
export type { EventOptions } from './follow-events.ts';
export type { ExecEnd, ExecOptions, ExecSession, TerminalSize } from './exec-in-job.ts';
export type { LogChunk, LogOptions } from './follow-logs.ts';
export type { GroupRequest } from './groups-client.ts';
export type { JobQuery, JobSubmitOptions, OutputQuery, SubmitOptions } from './jobs-client.ts';
export type { NameQuery, NameRequest, NameSearch } from './names-client.ts';
export type { ProjectRequest } from './projects-client.ts';
export type { QueueRequest } from './queues-client.ts';
export type { ScheduleChange, ScheduleRequest } from './schedules-client.ts';
export type { SecretReference } from './secrets-client.ts';
export type { EndedJob, MapOptions, MappedJob } from './map-jobs.ts';
export type { RanJob, RunOptions } from './run-job.ts';
export type { BatchOptions } from './submit-batch.ts';
