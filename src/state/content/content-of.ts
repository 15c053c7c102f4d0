import type { ContentRoot } from '../../content/cas/walk-content.ts';
import type { Job } from '../../jobs/job.ts';
import type { JobSpec } from '../../jobs/spec.ts';
import type { StateRecord, StateTable, StateTables } from '../tables/tables.ts';

const NONE: readonly ContentRoot[] = [];

/**
 * The content that the records of each table refer to; null: none. Only trees refer to further blobs: a name lists the
 * layers of its image, and the manifests of an index and the plans and sources of a pipeline have names of their own.
 */
const CONTENT: { readonly [Table in StateTable]: ((value: StateTables[Table]) => readonly ContentRoot[]) | null } = {
  job: (job) => [...inputsOf(job.spec), ...outputsOf(job)],
  log: (log) => ('blob' in log ? [blob(log.blob)] : []),
  contentName: ({ content, digest, parts }) => [{ content, digest }, ...parts.map(blob)],
  schedule: ({ spec }) => inputsOf(spec),
  pipeline: ({ record }) => [blob(record)],
  testRun: ({ results }) => trees(results?.digest),
  invocation: ({ events }) => (events.lost ? [] : events.packs.map((pack) => blob(pack.blob))),
  audit: null,
  auditReserve: null,
  backupSchedule: null,
  cluster: null,
  exchange: null,
  followUp: null,
  leasedPermits: null,
  gitlab: null,
  group: null,
  idempotency: null,
  identityProvider: null,
  joinToken: null,
  lastBackups: null,
  machine: null,
  node: null,
  openTestRuns: null,
  pipelineCounter: null,
  pipelineSettings: null,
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
  token: null,
  workerCredential: null,
};

/** The blobs and trees that a record of the state refers to. `walkContent` finds all blobs below them. */
export function contentOf<Table extends StateTable>({ table, value }: StateRecord<Table>): readonly ContentRoot[] {
  return value === null ? NONE : (CONTENT[table]?.(value) ?? NONE);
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
