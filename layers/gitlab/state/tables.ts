import type { GroupId } from '../../../src/base/ids.ts';
import { LIMITS } from '../../../src/base/limits.ts';
import { holderOf } from '../../../src/base/shares.ts';
import { compareText } from '../../../src/base/text.ts';
import { SINGLE_TERM } from '../../../src/state/index.ts';
import { hashPrefixTerm, LIST_INDEXES, type IndexRules, Table } from '../../../src/state/layer.ts';
import { headKey, type Repository, type RepositoryHead } from '../rules/forges/repository.ts';
import {
  awaitsPipeline,
  commitKey,
  hasStatus,
  isOfForge,
  isPast,
  type RepositoryEvent,
} from '../rules/forges/repository-event.ts';
import type { Alert, NotifyTarget } from '../rules/pipelines/alert.ts';
import type { Deployment } from '../rules/pipelines/deployment.ts';
import { type PipelineSettings, sizeOfSettings } from '../rules/pipelines/pipeline-settings.ts';
import { expiryOfPipeline, isFinished, type Pipeline, type PipelineCounter } from '../rules/pipelines/pipeline.ts';
import { GitlabTable } from './gitlab-table.ts';

declare module '../../../src/state/tables/layer-types.ts' {
  interface LayerTables {
    readonly gitlab: GitlabTables;
  }
  interface LayerEvents {
    /** Reported once per entry, with the pipeline as it is at the end of that entry, or with null if it was removed. */
    readonly gitlab: { readonly kind: 'pipeline'; readonly id: GroupId; readonly pipeline: Pipeline | null };
  }
}

const PIPELINE_INDEXES = {
  ...LIST_INDEXES,
  name: { termOf: ({ name }) => name },
  number: { termOf: ({ number = null }) => number },
  repository: { termOf: ({ repository = null }) => repository },
  ref: { termOf: ({ ref }) => ref },
  commit: { termOf: ({ commit }) => commit && hashPrefixTerm(commit) },
  origin: { termOf: ({ origin }) => origin && hashPrefixTerm(origin) },
  status: { termOf: ({ status }) => status },
  job: { termOf: ({ job }) => job },
  root: { termOf: ({ lineage }) => lineage?.root ?? null },
  problem: { termOf: ({ problem }) => (problem === null ? null : SINGLE_TERM) },
  /** The running pipelines of connected repositories, by their project. */
  runningForEvents: { termOf: ({ project, event, status }) => (event && status === 'running' ? project : null) },
  /** The pipelines that do not run, in the order in which they give way. */
  leaving: { termOf: holderIfStopped, compare: comparePipelines },
  leavingWithSecrets: {
    termOf: (pipeline) => (pipeline.secrets.length === 0 ? null : holderIfStopped(pipeline)),
    compare: comparePipelines,
  },
} satisfies IndexRules<Pipeline>;

/** Orders events by their arrival. Their ids come from several machines and from clients. */
const BY_ARRIVAL = (a: RepositoryEvent, b: RepositoryEvent): number => a.createdAt - b.createdAt;

/** Orders events by their acceptance, which differs from their arrival if a request to the forge has failed. */
const BY_ACCEPTANCE = (a: RepositoryEvent, b: RepositoryEvent): number => a.sequence - b.sequence;

function eventsWhere(condition: (event: RepositoryEvent) => boolean): IndexRules<RepositoryEvent>[string] {
  return { termOf: (event) => (condition(event) ? event.repository : null), compare: BY_ARRIVAL };
}

function eventsOfRefWhere(condition: (event: RepositoryEvent) => boolean): IndexRules<RepositoryEvent>[string] {
  return {
    termOf: (event) => (event.ref !== null && condition(event) ? headKey({ ...event, ref: event.ref }) : null),
    compare: BY_ACCEPTANCE,
  };
}

const EVENT_INDEXES = {
  repository: eventsWhere(() => true),
  received: eventsWhere(({ stage }) => stage.kind === 'received'),
  preparing: eventsWhere(({ stage }) => stage.kind === 'preparing'),
  past: eventsWhere(isPast),
  unreported: eventsWhere(({ isReported }) => !isReported),
  ref: eventsOfRefWhere(isOfForge),
  digest: {
    termOf: ({ repository, ref, digest }) => (ref !== null && digest !== undefined ? `${repository} ${digest}` : null),
    compare: BY_ARRIVAL,
  },
  awaitingPipeline: eventsOfRefWhere(awaitsPipeline),
  /** The events that count for the statuses of a commit. */
  commit: { termOf: (event) => (hasStatus(event) ? commitKey(event) : null), compare: BY_ACCEPTANCE },
} satisfies IndexRules<RepositoryEvent>;

/** How long the last deployment of an environment is kept. */
const DEPLOYMENT_TTL_MS = LIMITS.retentionMaxMs;

/** The tables that this layer adds to the state. */
export class GitlabTables {
  /** The pipelines, by the ids of their groups. */
  readonly pipelines = new Table<'pipeline', GroupId, Pipeline>('pipeline', {
    counts: [
      { limit: 'pipelines', projectOf: ({ project }) => project },
      { limit: 'runningPipelines', projectOf: ({ project, status }) => (status === 'running' ? project : null) },
    ],
    event: (id, pipeline) => ({ kind: 'pipeline', id, pipeline }),
    eventPer: 'entry',
    expiresAt: expiryOfPipeline,
  }).withIndexes(PIPELINE_INDEXES);
  /** The last pipeline number of each project, by the project's name. */
  readonly pipelineCounters = new Table<'pipelineCounter', string, PipelineCounter>('pipelineCounter', {
    counts: [{ limit: 'pipelineCounters', projectOf: ({ project }) => project }],
  });
  /** The pipeline settings of each project, by the project's name. */
  readonly pipelineSettings = new Table<'pipelineSettings', string, PipelineSettings>('pipelineSettings', {
    counts: [{ limit: 'allPipelineSettingsLength', projectOf: ({ project }) => project, amountOf: sizeOfSettings }],
  });
  readonly gitlab = new GitlabTable();
  readonly repositories = new Table<'repository', string, Repository>('repository', {
    counts: [{ limit: 'repositories', projectOf: ({ project }) => project }],
  }).withIndexes({ project: { termOf: ({ project }) => project } });
  /** The refs of connected repositories, by their `headKey`. */
  readonly repositoryHeads = new Table<'repositoryHead', string, RepositoryHead>('repositoryHead', {
    counts: [{ limit: 'allRepositoryRefs', projectOf: ({ project }) => project }],
  }).withIndexes({
    repository: { termOf: ({ repository }) => repository },
    pullRequests: { termOf: ({ repository, branches }) => (branches === undefined ? null : repository) },
  });
  /** The events of connected repositories. One that has a pipeline is removed with it. */
  readonly repositoryEvents = new Table<'repositoryEvent', string, RepositoryEvent>('repositoryEvent', {
    event: () => ({ kind: 'internal', table: 'repositoryEvent' }),
    expiresAt: (event) => (isPast(event) && event.isReported ? expiryOfPipeline(event) : null),
  }).withIndexes(EVENT_INDEXES);
  /** The last deployment of each environment, by its `deploymentKey`. */
  readonly deployments = new Table<'deployment', string, Deployment>('deployment', {
    counts: [{ limit: 'allDeployments', projectOf: ({ project }) => project }],
    expiresAt: ({ endedAt }) => endedAt + DEPLOYMENT_TTL_MS,
  }).withIndexes({ project: { termOf: ({ project }) => project, compare: (a, b) => a.endedAt - b.endedAt } });
  /** The URLs for notifications, by the name of the project. Each belongs to the project's pipeline settings. */
  readonly notifyTargets = new Table<'notifyTarget', string, NotifyTarget>('notifyTarget');
  /** The refs and schedules that have failed, by their `alertKey`. */
  readonly alerts = new Table<'alert', string, Alert>('alert', {
    counts: [{ limit: 'allAlerts', projectOf: ({ project }) => project }],
    expiresAt: ({ changedAt }) => changedAt + LIMITS.pipelineTtlMs,
  }).withIndexes({
    project: { termOf: ({ project }) => project, compare: (a, b) => a.changedAt - b.changedAt },
    unsent: { termOf: ({ project, unsent }) => (unsent.length === 0 ? null : project) },
  });
}

/** Orders pipelines by when they give way: older ones first, and those that wait to be played last. */
export function comparePipelines(a: Pipeline, b: Pipeline): number {
  return Number(isFinished(b)) - Number(isFinished(a)) || a.createdAt - b.createdAt || compareText(a.id, b.id);
}

function holderIfStopped({ project, status }: Pipeline): string | null {
  return status === 'running' ? null : holderOf(project);
}
