import type { PipelineJobsView, PipelineJobView } from '../../api/views/pipeline-view.ts';
import {
  BLANK,
  describeAttempts,
  describeExit,
  foldLevel,
  joinDetails,
  NO_CHILDREN,
  type TreeLevel,
  type TreeNode,
} from './tree-node.ts';

/** The stages of a pipeline with their jobs, and below each trigger job those of its child pipeline. */
export function pipelineLevel(
  project: string,
  { stages, items }: Pick<PipelineJobsView, 'stages' | 'items'>,
): TreeLevel {
  const byStage = new Map<string, PipelineJobView[]>();
  for (const job of items) {
    const key = stageKey(job.path.slice(0, -1), job.stage);
    const jobs = byStage.get(key) ?? [];
    byStage.set(key, jobs);
    jobs.push(job);
  }

  function stagesBelow(path: readonly string[], names: readonly string[]): TreeLevel {
    const nodes = names.flatMap((name): TreeNode[] => {
      const jobs = byStage.get(stageKey(path, name));
      if (jobs === undefined) return [];
      const known = path.length === 0 ? stages.find((stage) => stage.name === name) : undefined;
      const state = known?.status ?? statusOf(jobs);
      const children = foldLevel(jobs.map(nodeOf));
      return [{ ...BLANK, kind: 'stage', id: null, project, name, state, ...timesOf(jobs), children }];
    });
    return { nodes, folded: null };
  }

  function nodeOf(job: PipelineJobView): TreeNode {
    const { kind, path, status, allowFailure, child, startedAt, finishedAt } = job;
    const allowed = status === 'failed' && allowFailure ? 'allowed to fail' : null;
    const below = kind === 'script' && job.job !== null ? null : NO_CHILDREN;
    return {
      ...BLANK,
      id: job.job,
      project,
      startedAt,
      finishedAt,
      kind: kind === 'script' ? 'job' : 'trigger',
      name: path.at(-1) ?? job.name,
      state: kind === 'script' && status === 'running' && startedAt === null ? 'pending' : status,
      detail: joinDetails([describeExit(job.exitCode), allowed, describeAttempts(job.attempts)]),
      children: child === null ? below : stagesBelow(path, child.stages),
    };
  }

  return stagesBelow(
    [],
    stages.map(({ name }) => name),
  );
}

function stageKey(triggers: readonly string[], stage: string): string {
  return JSON.stringify([triggers, stage]);
}

const STATUS_ORDER = ['running', 'ready', 'failed', 'canceled', 'manual', 'blocked', 'success'] as const;

/** The API has the status only for the stages of the pipeline itself, not for those of its children. */
function statusOf(jobs: readonly PipelineJobView[]): string {
  const statuses = jobs.map(({ status, allowFailure }) => (status === 'failed' && allowFailure ? 'success' : status));
  return STATUS_ORDER.find((status) => statuses.includes(status)) ?? 'skipped';
}

function timesOf(jobs: readonly PipelineJobView[]): Pick<TreeNode, 'startedAt' | 'finishedAt'> {
  const starts = jobs.flatMap(({ startedAt }) => startedAt ?? []).toSorted();
  const ends = jobs.flatMap(({ finishedAt }) => finishedAt ?? []).toSorted();
  const isRunning = jobs.some(({ status }) => status === 'running' || status === 'ready');
  return { startedAt: starts[0] ?? null, finishedAt: isRunning ? null : (ends.at(-1) ?? null) };
}
