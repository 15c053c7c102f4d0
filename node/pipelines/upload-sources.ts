import { Rejection } from '../../src/base/errors.ts';
import type { QuorateClient } from '../../src/client/client.ts';
import { sendMissing } from '../client/upload-folder.ts';
import { formatProblem, InvalidConfig, type Problem } from './config/problem.ts';
import { type Lookup, lookupIn } from './plan/job-checkout.ts';
import type { PlanRequest } from './plan/plan.ts';
import { buildJobTrees, type JobTrees } from './project/job-trees.ts';
import type { Project } from './project/open-project.ts';
import { type RecordedSources, recordSources } from './run/recorded-sources.ts';
import { isGenerated, planChild } from './run/child-pipeline.ts';
import type { PipelineOptions } from './run/pipeline-event.ts';
import type { PipelineRecord } from './run/record.ts';
import { Variables } from '../../src/gitlab/job/variables.ts';

/**
 * Uploads the project's folder in each form that a job of the pipeline or of its children requests.
 * It also returns what these children read from elsewhere.
 * @param at the path of the project in the inputs of a job
 */
export async function uploadSources(
  client: QuorateClient,
  source: Project,
  { plan, at }: Pick<PipelineRecord, 'plan'> & { readonly at: string },
  { signal, onEvent }: PipelineOptions,
): Promise<Pick<JobTrees, 'submodules' | 'variants' | 'content'> & { readonly recorded: RecordedSources }> {
  await using cleanup = new AsyncDisposableStack();
  const { recorded, ...sources } = recordSources(source.request);
  const request = { ...source.request, ...sources };
  const ofChildren: Problem[] = [];
  const jobs = await Array.fromAsync(variablesOfJobs(request, { plan, variables: request.variables }, [], ofChildren));
  const trees = await buildJobTrees(cleanup, source, { jobs, at });
  for (const message of new Set([...ofChildren.map(formatProblem), ...trees.warnings]))
    onEvent({ kind: 'warning', message });
  await sendMissing(client, trees, { signal });
  return { ...trees, recorded };
}

/**
 * A trigger job stands for the jobs of a child that cannot be planned yet.
 * @param warnings collects those of the other children
 */
async function* variablesOfJobs(
  request: PlanRequest,
  { plan, variables: given }: PipelineRecord,
  above: readonly string[],
  warnings: Problem[],
): AsyncGenerator<Lookup, void> {
  for (const job of plan.jobs) {
    yield lookupIn(Variables.ofJob(given, job));
    if (job.kind !== 'trigger') continue;
    if (!job.forward.yamlVariables) yield () => undefined;
    if (isGenerated(job.target)) continue;
    const path = [...above, job.name];
    try {
      const sources = { ...request, known: [], readArtifact: async () => null };
      const child = await planChild({ job, path, given, dotenv: [] }, sources);
      warnings.push(...child.warnings);
      yield* variablesOfJobs(request, child, path, warnings);
    } catch (error) {
      if (!(error instanceof Rejection || error instanceof InvalidConfig)) throw error;
    }
  }
}
