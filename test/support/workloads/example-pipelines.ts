import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { PipelineJobReport, PipelineReport } from '../../../layers/gitlab/pipelines/results/pipeline-report.ts';

/** The projects in test/pipelines, whose README describes the format. */

export interface ExpectedJob extends PipelineJobReport {
  readonly prints?: readonly string[];
  readonly printsNot?: readonly string[];
}

interface Event {
  readonly variables: Record<string, string>;
  readonly changes?: readonly string[];
  readonly pipeline: PipelineReport | null;
}

const FOLDER = join(import.meta.dirname, '../../pipelines');

export const EXAMPLES = readdirSync(FOLDER)
  .filter((project) => project !== 'README.md')
  .flatMap((project) => {
    const { events } = JSON.parse(readFileSync(join(FOLDER, project, 'expected.json'), 'utf8')) as {
      events: Record<string, Event>;
    };
    return Object.entries(events).map(([event, { variables, changes = [], pipeline }]) => {
      const all = Object.entries({ CI_DEFAULT_BRANCH: 'main', CI_PROJECT_NAME: 'demo', ...variables });
      const flags = [
        ...all.map(([key, value]) => `--variable=${key}=${value}`),
        ...changes.map((path) => `--changed=${path}`),
      ];
      return { project, event, pipeline, flags: ['-C', join(FOLDER, project), ...flags] };
    });
  });

/** A pipeline with the defaults filled in, and of the fields that examples give only in part, that part. */
export function comparable(pipeline: PipelineReport | null | undefined, expected: typeof pipeline): unknown {
  if (!pipeline) return pipeline;
  const jobs = pipeline.jobs.map((job) => {
    const wanted = expected?.jobs.find(({ name }) => name === job.name);
    const { name, stage, needs, when, allowFailure = false, environment, resourceGroup, attempts, ends } = job;
    const variables = Object.keys(wanted?.variables ?? {}).map((key) => [key, job.variables?.[key]]);
    const partial = {
      variables,
      exitCode: wanted?.exitCode && job.exitCode,
      artifactsFrom: wanted?.artifactsFrom && (job.artifactsFrom ?? []),
    };
    return {
      name,
      stage,
      needs,
      when,
      allowFailure,
      environment,
      resourceGroup,
      attempts,
      ends,
      ...partial,
      child: comparable(job.child, wanted?.child),
    };
  });
  return { name: pipeline.name, starts: pipeline.starts, ends: pipeline.ends, jobs };
}
