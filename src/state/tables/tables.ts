import type { AuditEntry } from '../../access/audit/entry.ts';
import { shareHolder } from '../../access/auth.ts';
import type { TokenExchange, IdentityProvider } from '../../access/identity-provider.ts';
import type { Secret } from '../../access/secret.ts';
import type { SigningKey } from '../../access/signing-key.ts';
import type { BackupSchedule, LastBackups } from '../../backups/backups.ts';
import { Rejection } from '../../base/errors.ts';
import type { GroupId, NodeId, TokenId } from '../../base/ids.ts';
import { LIMITS } from '../../base/limits.ts';
import { NO_PROJECT } from '../../base/shares.ts';
import { expiryOfGroup, type Group } from '../../jobs/group.ts';
import type { Job } from '../../jobs/job.ts';
import { DEFAULT_NAME } from '../../jobs/plan.ts';
import { DEFAULT_QUEUE } from '../../jobs/queue-settings.ts';
import type { PoolMachine } from '../../pools/machine.ts';
import type { Pool, PoolUse } from '../../pools/pool.ts';
import type { ProjectStoredBytes } from '../../projects/stored-bytes.ts';
import { expiryOfUsage, type ProjectUsage } from '../../projects/usage.ts';
import { nameOfSchedule, type Schedule } from '../../schedules/schedule.ts';
import type { BucketRecord, DeletedOutputs, Segment } from '../../space/bucket.ts';
import { AuditReserve } from './audit-reserve.ts';
import { EXCHANGE_INDEXES, GROUP_INDEXES, NAME_INDEXES, SECRET_INDEXES } from './index-rules.ts';
import type { LayerTables, ValuesOf } from './layer-types.ts';
import { NameTable } from './name-table.ts';
import { ProjectTable } from './project-table.ts';
import type {
  CacheDiscardRecord,
  ReplacedResultsRecord,
  ClusterRecord,
  FollowUpRecord,
  IdempotencyRecord,
  JoinTokenRecord,
  LeasedPermitsRecord,
  LogLocationRecord,
  NodeRecord,
  ProjectRecord,
  ProposerRecord,
  QueueRecord,
  RemovedRecord,
  RevivedRecord,
  RunnerRecord,
  WorkerCredentialRecord,
} from './records.ts';
import { Table } from './table.ts';
import { TokenTable } from './token-table.ts';

/** How long an expired token is kept, so that its holder learns why it is refused. */
const EXPIRED_TOKEN_KEPT_MS = 24 * 60 * 60 * 1000;
/**
 * How long an expired token of a login is kept. Pipelines exchange many identity tokens, and their tokens are of no use
 * later.
 */
const EXCHANGED_TOKEN_KEPT_MS = 60 * 60 * 1000;
/** How long a lost hosted runner is listed. Fleets replace their machines, which then come under new names. */
const LOST_RUNNER_KEPT_MS = 24 * 60 * 60 * 1000;

/**
 * The records of the core that are kept in memory whole, one line for each table. The state database has the same
 * records, each as one key and one value. `table-names.ts` reserves the name of each table.
 */
export class Tables {
  readonly runners = new Table<'runner', NodeId, RunnerRecord>('runner', {
    event: (id, runner) => ({ kind: 'runner', id, runner }),
    expiresAt: ({ hosted, worker }) => {
      if (worker?.lostAt !== undefined) return worker.lostAt + LIMITS.lostWorkerKeptMs;
      return hosted?.lostAt === undefined ? null : hosted.lostAt + LOST_RUNNER_KEPT_MS;
    },
  });
  /** Key: the id of the worker. */
  readonly workerCredentials = new Table<'workerCredential', NodeId, WorkerCredentialRecord>('workerCredential', {
    expiresAt: ({ expiresAt }) => expiresAt,
  });
  /** Key: the name. */
  readonly pools = new Table<'pool', string, Pool>('pool', {
    event: (name, pool) => ({ kind: 'pool', name, pool }),
    eventPer: 'entry',
  });
  /** Key: the name. Its events come from `putMachine`, because the end of each attempt must not cause one. */
  readonly machines = new Table<'machine', string, PoolMachine>('machine');
  /** Key: the pool, a blank and the project. */
  readonly poolUse = new Table<'poolUse', string, PoolUse>('poolUse');
  readonly nodes = new Table<'node', NodeId, NodeRecord>('node', {
    event: (id, node) => ({ kind: 'node', id, node }),
  });
  readonly tokens = new TokenTable('token', {
    counts: [{ limit: 'tokens', projectOf: (token) => (token.provider === undefined ? shareHolder(token) : null) }],
    event: (id, token) => ({ kind: 'token', id, token }),
    // The token of a pool stays while it has workers, so that it can be revoked.
    expiresAt: ({ expiresAt, provider, workers }) =>
      expiresAt === null || (workers?.present ?? 0) > 0
        ? null
        : expiresAt + (provider === undefined ? EXPIRED_TOKEN_KEPT_MS : EXCHANGED_TOKEN_KEPT_MS),
  });
  readonly joinTokens = new Table<'joinToken', TokenId, JoinTokenRecord>('joinToken', {
    expiresAt: ({ expiresAt }) => expiresAt + EXPIRED_TOKEN_KEPT_MS,
  });
  /** Key: see `idempotencyKey`. */
  readonly idempotency = new Table<'idempotency', string, IdempotencyRecord>('idempotency', {
    counts: [{ limit: 'idempotencyKeys', projectOf: ({ project = NO_PROJECT }) => project }],
    expiresAt: ({ expiresAt }) => expiresAt,
  });
  /**
   * The applied proposals of each run of a node, by which duplicates are detected. Key: the origin of the proposals.
   */
  readonly proposers = new Table<'proposer', string, ProposerRecord>('proposer', { newest: 10_000 });
  /** Key: job id. */
  readonly revived = new Table<'revived', string, RevivedRecord>('revived', { newest: 100_000 });
  /** Key: node id. */
  readonly removed = new Table<'removed', string, RemovedRecord>('removed', { newest: 10_000 });
  readonly groups = new Table<'group', GroupId, Group>('group', {
    counts: [{ limit: 'groups', projectOf: ({ project, pipeline }) => (pipeline ? null : project) }],
    event: (id, group) => ({ kind: 'group', id, group }),
    eventPer: 'entry',
    expiresAt: expiryOfGroup,
    isHistory: true,
  }).withIndexes(GROUP_INDEXES);
  /** Key: its kind, a blank and the id, or the name of the schedule. */
  readonly followUps = new Table<'followUp', string, FollowUpRecord>('followUp');
  /** Key: the job id, a blank and the attempt. */
  readonly leasedPermits = new Table<'leasedPermits', string, LeasedPermitsRecord>('leasedPermits', {
    expiresAt: ({ until }) => until,
  });
  /** Queues with settings of their own. Key: the name. */
  readonly queues = new Table<'queue', string, QueueRecord>('queue', {
    event: (name, queue) => ({ kind: 'queue', name, queue }),
    upgrade: (stored) => ({ ...DEFAULT_QUEUE, ...stored }),
  });
  /** Projects with settings of their own. Key: the name. */
  readonly projects = new Table<'project', string, ProjectRecord>('project', {
    event: (name, project) => ({ kind: 'project', name, project }),
  });
  /** What the jobs of projects have stored. Key: the name of the project. */
  readonly storedBytes = new Table<'storedBytes', string, ProjectStoredBytes>('storedBytes');
  /** Key: the name of the project, or `OTHER_PROJECTS`. */
  readonly projectUsage = new Table<'projectUsage', string, ProjectUsage>('projectUsage', { expiresAt: expiryOfUsage });
  /** Key: the name of the project. */
  readonly cacheDiscards = new Table<'cacheDiscard', string, CacheDiscardRecord>('cacheDiscard', {
    counts: [{ limit: 'cacheDiscards', projectOf: ({ project }) => project }],
  });
  /** Key: the number of the slot. A record outlasts every result that it replaces. */
  readonly replacedResults = new Table<'replacedResults', string, ReplacedResultsRecord>('replacedResults', {
    expiresAt: ({ changedAt }) => changedAt + LIMITS.timeoutMaxMs + LIMITS.retentionMaxMs,
  });
  readonly schedules = new ProjectTable<'schedule', Schedule>('schedule', {
    nameOf: nameOfSchedule,
    counts: [{ limit: 'schedules', projectOf: ({ spec }) => spec.project ?? DEFAULT_NAME }],
    event: (name, schedule) => ({ kind: 'schedule', name, schedule }),
    eventPer: 'entry',
  });
  /** Key: the project, a blank and the name. */
  readonly secrets = new Table<'secret', string, Secret>('secret', {
    counts: [
      { limit: 'secrets', projectOf: ({ project, partOf }) => (partOf === 'pipeline' ? null : project) },
      {
        limit: 'pipelineSecretBytes',
        projectOf: ({ project, partOf }) => (partOf === 'pipeline' ? project : null),
        amountOf: ({ sealed }) => sealed?.length ?? 0,
      },
    ],
  }).withIndexes(SECRET_INDEXES);
  /** Key: the name. */
  readonly identityProviders = new Table<'identityProvider', string, IdentityProvider>('identityProvider');
  /** Identity tokens that were exchanged. Key: the id of the token that each was exchanged for. */
  readonly exchanges = new Table<'exchange', TokenId, TokenExchange>('exchange', {
    counts: [{ limit: 'exchangedTokens', projectOf: ({ project = NO_PROJECT }) => project }],
    expiresAt: ({ until }) => until,
  }).withIndexes(EXCHANGE_INDEXES);
  /** The keys that other systems need to verify identities of jobs. Key: the id. */
  readonly signingKeys = new Table<'signingKey', string, SigningKey>('signingKey', {
    expiresAt: ({ until }) => until,
  });
  /** This table and the next two have at most one record each. */
  readonly lastBackups = new Table<'lastBackups', string, LastBackups>('lastBackups');
  readonly backupSchedules = new Table<'backupSchedule', string, BackupSchedule>('backupSchedule');
  readonly buckets = new Table<'bucket', string, BucketRecord>('bucket');
  /** The journal of the bucket after its checkpoint. Key: the position. */
  readonly bucketSegments = new Table<'bucketSegment', string, Segment>('bucketSegment');
  /** Key: the id of the deleted job. */
  readonly deletedOutputs = new Table<'deletedOutputs', string, DeletedOutputs>('deletedOutputs');
  readonly auditReserve = new AuditReserve();
  /** Key: see `nameKey`. */
  readonly names = new NameTable().withIndexes(NAME_INDEXES);
}

/** The type of the records of each table of some classes of tables, by the name of the table. */
export type RecordsOf<Classes> = {
  readonly [
    One in ValuesOf<Classes> as One extends { readonly name: infer Name extends string } ? Name : never
  ]: RecordOf<One>;
};

export type RecordOf<OneTable> = OneTable extends { get(key: never): infer Value } ? NonNullable<Value> : never;

/** The records of every table of the core, those included that are not in `Tables`. */
export type CoreRecords = RecordsOf<Tables> & {
  /** The single record with the values of the whole cluster. */
  readonly cluster: ClusterRecord;
  /** Final jobs are not in memory. */
  readonly job: Job;
  /** The location of an attempt's log. It is not in memory, and is removed with the job. Key: see `logKey`. */
  readonly log: LogLocationRecord;
  /** An entry of the audit log. It is not in memory. Key: see `auditKey`. */
  readonly audit: AuditEntry;
};
export type StateTables = CoreRecords & RecordsOf<ValuesOf<LayerTables>>;
export type StateTable = keyof StateTables;

/** A record with its current value, which is null if the record was removed. */
export type StateRecord<Name extends StateTable = StateTable> = {
  readonly [One in Name]: { readonly table: One; readonly key: string; readonly value: StateTables[One] | null };
}[Name];

/**
 * Stops at a table whose layer this program lacks, because a program that continued would leave out its records.
 * @throws Rejection `wrongVersion`
 */
export function throwWithoutLayer(table: string): never {
  throw new Rejection('wrongVersion', `the state has records of the table ${table}, whose layer this program lacks`);
}
