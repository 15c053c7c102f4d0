import type { JobSpec } from '../../../../src/api/fields/job-spec.ts';
import type { ContentNameView } from '../../../../src/api/views/content-name-view.ts';
import { Rejection } from '../../../../src/base/errors.ts';
import { LIMITS } from '../../../../src/base/limits.ts';
import { formatDuration } from '../../../../src/base/units.ts';
import type { QuorateClient } from '../../../../src/client/client.ts';
import { ApiError } from '../../../../src/client/http/client-error.ts';
import { parseName } from '../../../../src/content/cas/digest.ts';
import { PIPELINE_SPACE } from '../../../../src/content/content-name.ts';
import type { GivenVariables } from '../../rules/job/variables.ts';
import { CHILD_LABEL, GROUP_LABELS } from '../../rules/pipelines/pipeline.ts';
import { downloadBlob, putBlob } from '../../../../node/client/stored-content.ts';
import { readAtMost } from '../../../../node/platform/streams/byte-reader.ts';
import type { Checkouts } from '../plan/job-checkout.ts';
import type { PipelinePlan } from '../plan/plan.ts';

// This module defines what the cluster stores of a pipeline besides its group and its jobs
// (docs/internals/formats.md#pipelines).

const VERSION = 1;
/** How long the cluster keeps the jobs and the stored content of a pipeline, as a duration of the API. */
export const PIPELINE_RETENTION = formatDuration(LIMITS.pipelineTtlMs);

/** The keys of the labels that link a group and its jobs to a pipeline. */
export const PIPELINE_LABELS = {
  /** The label of a group with the digest of its `RunRecord`. */
  record: 'pipeline',
  /** The label of a group that is equal for the pipelines of one ref from one working copy. */
  origin: 'pipeline.origin',
  /** The label of a group with the digest of its `Decisions`. It is absent if there are none. */
  decisions: GROUP_LABELS.decisions,
  /** The label of a job that identifies it in the plans of the run: the `hashJobPath` of its path. */
  job: 'pipeline.job',
  /** The label of a job with its generation. It is absent for generation 0. */
  generation: 'pipeline.generation',
  /** The label of a trigger job with the digest of the `PipelineRecord` of its child. */
  child: CHILD_LABEL,
} as const;

/** One pipeline, which may be a child. */
export interface PipelineRecord {
  readonly plan: PipelinePlan;
  /** The given variables. The value of a private variable only says where its secret is. */
  readonly variables: GivenVariables;
  /** Set if the pipeline has files or commits that were not pushed. */
  readonly localChanges?: true | undefined;
}

/** The first pipeline of a run, and what its children share with it. */
export interface RunRecord extends PipelineRecord {
  /** The root digest of a tree with the project, without submodules. */
  readonly sources: string;
  /** The trees for its jobs. Absent in records of earlier versions, whose jobs all get `sources`. */
  readonly checkouts?: Checkouts;
  /** A hash that is equal for equal commits and files. */
  readonly revision: string;
  /** The paths that the event has changed, or null if every `changes` matches. */
  readonly changes: readonly string[] | null;
  /** What the child pipelines read from elsewhere; see `recordedSourcesOf`. Records of earlier versions lack it. */
  readonly recorded?: RecordedSources;
  /** The secrets that only this run has. */
  readonly secrets: readonly string[];
  /** Manual jobs that start automatically. */
  readonly played: readonly string[];
  /** Whether the job that has started the run, if any, does not wait for it. */
  readonly detached?: true | undefined;
  readonly settings: JobSettings;
  /** The event of a connected repository that has started the run. */
  readonly event?: string | undefined;
  /** Set if the sources of an event have pointers instead of the files of Git LFS. */
  readonly lacksLfs?: true;
  /** The URL at which users reach the cluster, for `CI_PIPELINE_URL`. Records of earlier versions lack it. */
  readonly clusterUrl?: string | undefined;
}

/**
 * The results of the reads that child pipelines made outside the uploaded sources, such as remote includes. Each key is
 * the JSON of a `Question` (recorded-sources.ts). Files are in base64. A read that failed has no entry.
 */
export type RecordedSources = Readonly<Record<string, unknown>>;

export interface JobSettings {
  readonly template: Pick<
    JobSpec,
    'project' | 'queue' | 'priority' | 'isolation' | 'access' | 'resources' | 'constraints'
  >;
  readonly images: 'use' | 'ignore';
  /** The image for jobs that specify none. */
  readonly defaultImage: string | null;
  /** What happens to a job that no known runner fits. */
  readonly infeasible: 'wait' | 'refuse';
}

/** Stores a record as a blob that is kept for the pipeline, and returns its digest. */
export async function storeRecord(client: QuorateClient, project: string | undefined, record: object): Promise<string> {
  const bytes = Buffer.from(JSON.stringify({ version: VERSION, ...record }));
  if (bytes.length > LIMITS.pipelineRecordBytes) throw tooLarge();
  const digest = await putBlob(client, bytes);
  await keepPipelineContent(client, project, digest, 'blob');
  return digest;
}

/** Keeps content for as long as a pipeline can be continued, unless it has to give way after the pipeline has ended. */
export async function keepPipelineContent(
  { names }: QuorateClient,
  project: string | undefined,
  digest: string,
  content: 'blob' | 'tree',
): Promise<ContentNameView> {
  return await names.set({ space: PIPELINE_SPACE, project, name: digest, digest, content, ttl: PIPELINE_RETENTION });
}

/**
 * Reads a record that `storeRecord` has stored.
 * @throws Rejection `gone`, `wrongVersion` or `tooLarge`
 */
export async function readRecord<Stored extends object>(client: QuorateClient, digest: string): Promise<Stored> {
  const { hash } = parseName(digest);
  const chunks = downloadBlob(hash, (offset) => client.blobs.get(hash, { offset }).catch(throwGone));
  const text = (await readAtMost(chunks, LIMITS.pipelineRecordBytes, tooLarge)).toString();
  const record = JSON.parse(text) as Stored & { readonly version: number };
  if (record.version === VERSION) return record;
  throw new Rejection('wrongVersion', 'the pipeline was started by a newer version of quorate');
}

function throwGone(error: unknown): never {
  if (!(error instanceof ApiError) || error.code !== 'notFound') throw error;
  const why =
    'the cluster no longer has the plan of the pipeline, because it gave way to newer content or a backup was restored';
  throw new Rejection('gone', `${why}: cancel the pipeline if it still runs, and start a new one`);
}

/**
 * Returns the error for an oversized record. The size is checked before parsing, because `JSON.parse` cannot be
 * interrupted when the pipeline thread exceeds its memory limit.
 */
function tooLarge(): Rejection {
  return new Rejection('tooLarge', `the plan has more than ${LIMITS.pipelineRecordBytes} bytes (pipelineRecordBytes)`);
}
