import { hash } from 'node:crypto';
import { hostname } from 'node:os';
import { assert } from '../../src/base/errors.ts';
import { shorten } from '../../src/base/shorten.ts';
import type { QuorateClient } from '../../src/client/client.ts';
import type { Plan } from './plan/plan.ts';
import type { Project } from './project/open-project.ts';
import { FOLDERS } from '../../src/gitlab/job/ci-job.ts';
import { type ActivePipeline, JobStarter } from './run/job-starter.ts';
import type { PipelineOptions } from './run/pipeline-event.ts';
import { keep, LABELS, type RunRecord, storeRecord } from './run/record.ts';
import { StoredRun } from './run/stored-run.ts';
import { cancelSuperseded } from './run/supersede.ts';
import { uploadSources } from './upload-sources.ts';
import { deleteSecrets, packPrivate, storeSecrets } from './variables/private-variables.ts';

export type RunRequest = Pick<RunRecord, 'plan' | 'played' | 'settings'>;

/**
 * Uploads a project, stores its pipeline, and cancels the pipelines that it supersedes. No job starts until
 * `followPipeline` is called. The project must stay open until that returns.
 * @throws the reason of the signal, after cancelling the pipeline if it already exists
 */
export async function startPipeline(
  client: QuorateClient,
  source: Project,
  request: RunRequest,
  { signal, onEvent }: PipelineOptions,
): Promise<ActivePipeline> {
  const run = await createRun(client, source, request, { signal, onEvent });
  await cancelSuperseded(run, onEvent);
  if (signal.aborted) await run.end('cancel');
  signal.throwIfAborted();
  const { others, changes: changesSince } = source.request;
  return { run, starter: new JobStarter(run, { others, changesSince, variables: source.variables.files }) };
}

/** The group is created last, so that a pipeline is never incomplete. */
async function createRun(
  client: QuorateClient,
  source: Project,
  { plan, played, settings }: RunRequest,
  options: PipelineOptions,
): Promise<StoredRun> {
  const uploaded = await uploadSources(client, source, { plan, at: FOLDERS.project }, options);
  const { submodules, variants, content, recorded } = uploaded;
  const [sources, ...otherRoots] = new Set(variants.map(({ root }) => root));
  assert(sources !== undefined, 'a plan has a job');
  const packed = packPrivate(source.variables.files);
  const record: RunRecord = {
    plan,
    played,
    settings,
    variables: { ...source.request.variables, project: [...packed.variables, ...source.variables.secrets] },
    secrets: [...packed.secrets.keys()],
    changes: plan.jobs.some(({ kind }) => kind === 'trigger') ? await source.request.changes(null) : null,
    recorded,
    sources,
    checkouts: { submodules, variants },
    revision: shortHash([source.checkout.commit, content]),
  };
  // The cluster chooses the project if the settings name none.
  const [digest, { project }] = await Promise.all([
    storeRecord(client, settings.template.project, record),
    keep(client, settings.template.project, record.sources, 'tree'),
  ]);
  for (const root of otherRoots) await keep(client, project, root, 'tree');
  options.signal.throwIfAborted();
  try {
    await storeSecrets(client, project, packed);
    return new StoredRun(
      client,
      await client.groups.create({ project, ...describeGroup(source, plan, digest) }),
      record,
    );
  } catch (error) {
    // The first error is the one to report. Secrets that remain are deleted when they have expired.
    await deleteSecrets(client, project, record.secrets).catch(() => undefined);
    throw error;
  }
}

/** @param digest the digest of the record */
function describeGroup(
  source: Project,
  plan: Plan,
  digest: string,
): { readonly name: string; readonly labels: Record<string, string> } {
  const {
    CI_PROJECT_PATH: path,
    CI_COMMIT_REF_NAME: ref,
    CI_PIPELINE_SOURCE: event,
    CI_CONFIG_PATH: file,
  } = source.event;
  return {
    name: shorten(plan.name || `${path} ${ref}`),
    labels: {
      [LABELS.record]: digest,
      [LABELS.origin]: `${originOf(source.checkout.folder)}/${shortHash([ref, event, file])}`,
    },
  };
}

/** Identifies a working copy. The label `LABELS.origin` begins with it. */
export function originOf(folder: string): string {
  return shortHash([hostname(), folder]);
}

function shortHash(value: unknown): string {
  return hash('sha256', JSON.stringify(value)).slice(0, 16);
}
