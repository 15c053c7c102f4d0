// The tables of the core and of all layers share the keys of one database (docs/internals/formats.md#tables), so their
// names are reserved here. Neither a name nor a letter is ever used again for another table.
import { assert } from '../../base/errors.ts';
import { type Feature, FEATURES, FIRST_LEVEL, levelHas } from '../../base/features.ts';

/** The keys of the tables of levels 1 and 2 begin with one letter. No letter is left. */
const LETTERS = {
  contentName: 'a',
  invocation: 'b',
  cluster: 'c',
  identityProvider: 'd',
  log: 'e',
  group: 'g',
  storedBytes: 'h',
  idempotency: 'i',
  job: 'j',
  secret: 'k',
  signingKey: 'l',
  gitlab: 'm',
  node: 'n',
  joinToken: 'o',
  proposer: 'p',
  queue: 'q',
  runner: 'r',
  schedule: 's',
  token: 't',
  followUp: 'u',
  revived: 'v',
  project: 'w',
  removed: 'x',
  exchange: 'y',
  audit: 'z',
} as const;

/** The keys of later tables begin with `{NAME}`. Each names the feature that introduces it. */
const NAMED = {
  alert: 'repositories',
  auditReserve: 'sharedLimits',
  backupSchedule: 'backups',
  bucket: 'bucket',
  bucketSegment: 'bucket',
  cacheDiscard: 'cacheDiscards',
  deletedOutputs: 'bucketReleases',
  deployment: 'repositories',
  lastBackups: 'backups',
  leasedPermits: 'leasesOfRemovedRunners',
  machine: 'pools',
  notifyTarget: 'repositories',
  openTestRuns: 'testRuns',
  pipeline: 'pipelines',
  pipelineCounter: 'pipelineNumbers',
  pipelineSettings: 'pipelines',
  pool: 'pools',
  poolUse: 'pools',
  projectUsage: 'projectUsage',
  replacedResults: 'spec.reuse',
  repository: 'repositories',
  repositoryEvent: 'repositories',
  repositoryHead: 'repositories',
  testRun: 'testRuns',
  workerCredential: 'workers',
} as const satisfies Readonly<Record<string, Feature>>;

export type TableName = keyof typeof LETTERS | keyof typeof NAMED;

/** Final jobs have a prefix of their own in the state database, so that a node need not read them when it starts. */
export const FINAL_JOB_PREFIX = 'f';

/** What precedes the keys of each table in the state database. */
export const TABLE_PREFIXES = {
  ...LETTERS,
  ...Object.fromEntries(Object.keys(NAMED).map((name) => [name, `{${name}}`])),
} as Readonly<Record<TableName, string>>;

/** Returns the lowest level of the cluster at which the records of a table may be written. */
export function levelOfTable(name: TableName): number {
  if (!Object.hasOwn(NAMED, name)) return FIRST_LEVEL;
  const level = FEATURES[NAMED[name as keyof typeof NAMED]];
  assert(levelHas(level, 'namedTables'), `the table ${name} is not older than named tables`);
  return level;
}
