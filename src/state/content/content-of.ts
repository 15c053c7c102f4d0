import type { ContentRoot } from '../../content/cas/walk-content.ts';
import type { Job } from '../../jobs/job.ts';
import type { JobSpec } from '../../jobs/spec.ts';
import type { ContentRules, LayerHooks } from '../tables/layer-hooks.ts';
import { type CoreRecords, type StateRecord, type StateTable, throwWithoutLayer } from '../tables/tables.ts';

const NONE: readonly ContentRoot[] = [];

/**
 * The content that the records of each table of the core refer to. Only trees refer to further blobs: a name lists the
 * layers of its image, and the manifests of an index have names of their own.
 */
const CORE_CONTENT: ContentRules<CoreRecords> = {
  job: (job) => [...inputsOf(job.spec), ...outputsOf(job)],
  log: (log) => ('blob' in log ? [blob(log.blob)] : []),
  contentName: ({ content, digest, parts }) => [{ content, digest }, ...parts.map(blob)],
  schedule: ({ spec }) => inputsOf(spec),
  audit: null,
  auditReserve: null,
  backupSchedule: null,
  bucket: null,
  bucketSegment: null,
  cacheDiscard: null,
  cluster: null,
  deletedOutputs: null,
  exchange: null,
  followUp: null,
  leasedPermits: null,
  group: null,
  idempotency: null,
  identityProvider: null,
  joinToken: null,
  lastBackups: null,
  machine: null,
  node: null,
  pool: null,
  poolUse: null,
  project: null,
  proposer: null,
  queue: null,
  removed: null,
  revived: null,
  runner: null,
  secret: null,
  signingKey: null,
  storedBytes: null,
  projectUsage: null,
  replacedResults: null,
  token: null,
  workerCredential: null,
};

/**
 * Returns the blobs and trees that a record of the state refers to. `walkContent` finds all blobs below them.
 * @throws Rejection `wrongVersion` if this program lacks the layer of the table
 */
export function contentOf<Table extends StateTable>(
  layers: readonly LayerHooks[],
  { table, value }: StateRecord<Table>,
): readonly ContentRoot[] {
  const rules: LayerHooks['content'] =
    table in CORE_CONTENT ? CORE_CONTENT : layers.find(({ content = {} }) => table in content)?.content;
  if (rules === undefined) throwWithoutLayer(table);
  return value === null ? NONE : (rules[table]?.(value) ?? NONE);
}

export function inputsOf({ inputs }: Pick<JobSpec, 'inputs'>): readonly ContentRoot[] {
  return trees(inputs?.rootDigest);
}

function outputsOf(job: Job): readonly ContentRoot[] {
  const attempts = 'current' in job ? [...job.past, job.current] : job.past;
  return attempts.flatMap(({ outputs }) => trees(outputs?.rootDigest));
}

function trees(digest: string | undefined): readonly ContentRoot[] {
  return digest === undefined ? NONE : [{ content: 'tree', digest }];
}

function blob(digest: string): ContentRoot {
  return { content: 'blob', digest };
}
