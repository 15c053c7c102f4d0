import { Rejection, type RejectionCode } from '../../base/errors.ts';
import type { TokenId } from '../../base/ids.ts';
import type { Timestamp } from '../../base/time.ts';

/**
 * The hash chains of the audit log. Each chain has its own limit, so that nobody can push out important entries by
 * causing many unimportant ones.
 * - `settings`: changes that need rights in the whole cluster, such as those of tokens, members and queues.
 * - `access`: commands in running jobs, exchanged identity tokens, backups and the like.
 * - `secrets`: changes of secrets, and the jobs that received them.
 * - `activity`: changes of jobs, groups, schedules and names.
 * - `refused`: refused requests.
 */
export const AUDIT_CHAINS = ['settings', 'access', 'secrets', 'activity', 'refused'] as const;
export type AuditChain = (typeof AUDIT_CHAINS)[number];

export const AUDIT_OBJECTS_MAX = 64;

const NONE: AuditEnd = { number: 0, hash: '' };
/** The ends of the chains of an empty audit log. */
export const NO_AUDIT: AuditEnds = ofEachChain(() => NONE);

/**
 * The entry of a refused request records a word of the request's path as its `kind`. This table translates the words
 * that are not an `AuditKind` themselves.
 */
const KINDS_OF_WORDS: ReadonlyMap<string, AuditKind> = new Map([
  ['*', 'name'],
  ['_catalog', 'name'],
  ['capacity', 'job'],
  ['deployment', 'pipeline'],
  ['gitlab-connection', 'gitlabConnection'],
  ['identity-provider', 'identityProvider'],
  ['identity-token', 'audience'],
  ['job-time', 'job'],
  ['load', 'cluster'],
  ['login', 'token'],
  ['pipeline-setting', 'pipelineSettings'],
  ['repositorie', 'repository'],
  ['repository-event', 'repository'],
  ['session', 'token'],
  ['sha256', 'blob'],
  ['stat', 'cluster'],
  ['test-run', 'testRun'],
  ['v4', 'runner'],
  ['worker', 'runner'],
]);

/** The codes for a caller that lacks permission. They are answered with 401 or 403. */
const DENIALS: readonly RejectionCode[] = [
  'unauthenticated',
  'identityRefused',
  'tokenExpired',
  'forbidden',
  'joinRefused',
  'tokenUsedUp',
];

const NUMBER = /^\d{1,15}$/;

/** The kinds of objects that entries of the audit log concern. `service` means a gRPC service. */
export const AUDIT_KINDS = [
  'audience',
  'audit',
  'blob',
  'cluster',
  'event',
  'gitlabConnection',
  'group',
  'identityProvider',
  'invocation',
  'job',
  'joinToken',
  'member',
  'name',
  'pipeline',
  'pipelineSettings',
  'pool',
  'project',
  'queue',
  'repository',
  'runner',
  'schedule',
  'secret',
  'service',
  'storage',
  'testRun',
  'token',
  'tree',
] as const;
export type AuditKind = (typeof AUDIT_KINDS)[number];

/**
 * A record of who did what, from where, and whether it was allowed. It never contains the value of a secret, a token or
 * a variable.
 */
export interface AuditAction {
  /**
   * The caller: `token:NAME`, `job:ID`, `local`, `joinToken:ID`, `identity:PROVIDER:SUBJECT` or `recovery`. A caller
   * without a valid token is `nobody`.
   */
  readonly principal: string;
  /**
   * The id of the token, which distinguishes tokens with the same name, or null if there is none. For a job with access
   * to its project, this is the token of its submitter.
   */
  readonly token: TokenId | null;
  /** The address of the client, or null if it is unknown or there is no client. */
  readonly address: string | null;
  /** The name of the endpoint in the API, such as `createToken`. */
  readonly action: string;
  readonly kind: string;
  /** The ids or names of the affected objects, at most `AUDIT_OBJECTS_MAX`. */
  readonly objects: readonly string[];
  /** The last job of a batch, whose first job is the only one in `objects`. Null if the action concerns no batch. */
  readonly through: string | null;
  /** The total number of affected objects, or the number of times that the request was refused. */
  readonly count: number;
  /** The affected project, or null if the action concerns the whole cluster or the project is unknown. */
  readonly project: string | null;
  /** The error code with which the request was refused, or null if it was allowed. */
  readonly refused: string | null;
}

export interface AuditEntry extends AuditAction {
  readonly chain: AuditChain;
  /** The position of the entry in its chain, counted from 1. */
  readonly number: number;
  readonly at: Timestamp;
  /** The index in the replicated log. */
  readonly index: number;
  /** The hash of the previous entry of the chain. It is empty for the first entry. */
  readonly previous: string;
  /** See `hashAuditEntry`. */
  readonly hash: string;
}

/** The end of a chain. */
export interface AuditEnd {
  /** The number of the last entry, or 0 if the chain is empty. */
  readonly number: number;
  readonly hash: string;
}
export type AuditEnds = { readonly [Chain in AuditChain]: AuditEnd };

/**
 * A position in all chains: the number of an entry in each. As text, the numbers are separated by dots, in the order of
 * `AUDIT_CHAINS`.
 */
export type AuditPosition = Readonly<Record<AuditChain, number>>;

/** Builds a record with one value for each chain. */
export function ofEachChain<Value>(valueOf: (chain: AuditChain) => Value): Record<AuditChain, Value> {
  return Object.fromEntries(AUDIT_CHAINS.map((chain) => [chain, valueOf(chain)])) as Record<AuditChain, Value>;
}

/** Orders the entries of all chains as they were written. */
export function compareEntries(a: AuditEntry, b: AuditEntry): number {
  return a.index - b.index || AUDIT_CHAINS.indexOf(a.chain) - AUDIT_CHAINS.indexOf(b.chain) || a.number - b.number;
}

/** Normalises the `kind` of an entry, so that allowed and refused requests for an object have the same kind. */
export function canonicalKind(kind: string): string {
  return KINDS_OF_WORDS.get(kind) ?? kind;
}

/** Whether a request failed for lack of permission. Other failures change nothing and are not in the audit log. */
export function isDenial(error: unknown): error is Rejection {
  return error instanceof Rejection && DENIALS.includes(error.code);
}

export function parseAuditPosition(text: string): AuditPosition | null {
  const numbers = text.split('.');
  if (numbers.length !== AUDIT_CHAINS.length || !numbers.every((number) => NUMBER.test(number))) return null;
  return ofEachChain((chain) => Number(numbers[AUDIT_CHAINS.indexOf(chain)]));
}

export function formatAuditPosition(position: AuditPosition): string {
  return AUDIT_CHAINS.map((chain) => position[chain]).join('.');
}
