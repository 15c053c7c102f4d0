import type { GroupId } from '../../../src/base/ids.ts';
import { holderOf } from '../../../src/base/shares.ts';
import { compareText } from '../../../src/base/text.ts';
import { SINGLE_TERM } from '../../../src/state/index.ts';
import { hashPrefixTerm, LIST_INDEXES, type IndexRules, Table } from '../../../src/state/layer.ts';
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
  ref: { termOf: ({ ref }) => ref },
  commit: { termOf: ({ commit }) => commit && hashPrefixTerm(commit) },
  origin: { termOf: ({ origin }) => origin && hashPrefixTerm(origin) },
  status: { termOf: ({ status }) => status },
  job: { termOf: ({ job }) => job },
  root: { termOf: ({ lineage }) => lineage?.root ?? null },
  problem: { termOf: ({ problem }) => (problem === null ? null : SINGLE_TERM) },
  /** The pipelines that do not run, in the order in which they give way. */
  leaving: { termOf: holderIfStopped, compare: comparePipelines },
  leavingWithSecrets: {
    termOf: (pipeline) => (pipeline.secrets.length === 0 ? null : holderIfStopped(pipeline)),
    compare: comparePipelines,
  },
} satisfies IndexRules<Pipeline>;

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
}

/** Orders pipelines by when they give way: older ones first, and those that wait to be played last. */
export function comparePipelines(a: Pipeline, b: Pipeline): number {
  return Number(isFinished(b)) - Number(isFinished(a)) || a.createdAt - b.createdAt || compareText(a.id, b.id);
}

function holderIfStopped({ project, status }: Pipeline): string | null {
  return status === 'running' ? null : holderOf(project);
}
