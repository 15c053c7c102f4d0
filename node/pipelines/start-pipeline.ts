import { hash } from 'node:crypto';
import { existsSync, realpathSync } from 'node:fs';
import { hostname } from 'node:os';
import { Readable } from 'node:stream';
import { relative } from 'node:path';
import { formatName } from '../../src/content/cas/digest.ts';
import type { QuorateClient } from '../../src/client/client.ts';
import { DEFAULT_NAME } from '../../src/jobs/plan.ts';
import { LIMITS } from '../../src/base/limits.ts';
import { treeOf } from '../blobs/trees/tree-of-folder.ts';
import { sendMissing } from '../client/upload-folder.ts';
import type { Project } from '../cli/commands/pipelines/open-project.ts';
import type { Plan } from './plan/plan.ts';
import { Variables } from './variables/variables.ts';
import { FOLDERS } from './run/job-script.ts';
import { deleteSecrets, packPrivate, storeSecrets } from './variables/private-variables.ts';
import { keep, LABELS, type RunRecord, storeRecord } from './run/record.ts';
import { StoredRun } from './run/stored-run.ts';

/** That of a new project at GitLab. */
const DEFAULT_GIT_DEPTH = 20;

export interface RunRequest extends Pick<RunRecord, 'plan' | 'played' | 'settings'> {
  /** They are not uploaded with the project if they have private variables. */
  readonly variablesFiles: readonly string[];
  readonly signal: AbortSignal;
}

/** Stores all that a pipeline needs in the cluster. The group comes last, so that a pipeline is never incomplete. */
export async function createRun(client: QuorateClient, source: Project, request: RunRequest): Promise<StoredRun> {
  const { plan, played, settings, signal } = request;
  const { project = DEFAULT_NAME } = settings.template;
  const packed = packPrivate(source.variables.files);
  const record: RunRecord = {
    plan,
    played,
    settings,
    variables: { ...source.request.variables, project: [...packed.variables, ...source.variables.secrets] },
    secrets: [...packed.secrets.keys()],
    changes: plan.jobs.some(({ kind }) => kind === 'trigger') ? await source.request.changes(null) : null,
    ...(await uploadSources(client, source, request)),
  };
  const [digest] = await Promise.all([
    storeRecord(client, project, record),
    keep(client, project, record.sources, 'tree'),
  ]);
  signal.throwIfAborted();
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

/** @param digest that of its record */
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
    name: (plan.name || `${path} ${ref}`).slice(0, LIMITS.nameLength).toWellFormed(),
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

async function uploadSources(
  client: QuorateClient,
  source: Project,
  { plan, variablesFiles, signal }: RunRequest,
): Promise<Pick<RunRecord, 'sources' | 'revision'>> {
  const { checkout, remote } = source;
  const origin = remote === null ? null : `${remote.web}/${remote.path}.git`;
  const [files, history] = await Promise.all([
    checkout.files.entries(),
    checkout.history(depthOf(plan, source), origin),
  ]);
  const hasPrivate = source.withheld.length > 0 || source.variables.files.some((one) => one.private);
  const hidden = hasPrivate
    ? variablesFiles.filter(existsSync).map((file) => relative(checkout.folder, realpathSync(file)))
    : [];
  const entries = [...files.filter(({ path }) => !hidden.includes(path)), ...history];
  const inProject = entries.map((entry) => ({ ...entry, path: `${FOLDERS.project}/${entry.path}` }));
  const tree = await treeOf(Readable.from([{ kind: 'directory', path: FOLDERS.project }, ...inProject]));
  await sendMissing(client, tree, { signal });
  const content = tree.entries.filter(({ path }) => !path.startsWith(`${FOLDERS.project}/.git/`));
  return { sources: formatName(tree.root), revision: shortHash([checkout.commit, content]) };
}

/** All jobs get the longest history that one of them asks for. */
function depthOf({ jobs }: Plan, { request }: Project): number {
  const written = new Set(jobs.map((job) => Variables.ofJob(request.variables, job).expand('$GIT_DEPTH')));
  const depths = [...written].map((text) => (/^\d{1,9}$/.test(text) ? Number(text) : DEFAULT_GIT_DEPTH));
  return depths.includes(0) ? 0 : Math.max(...depths);
}

function shortHash(value: unknown): string {
  return hash('sha256', JSON.stringify(value)).slice(0, 16);
}
