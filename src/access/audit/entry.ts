import { Rejection, type RejectionCode } from '../../base/errors.ts';
import type { TokenId } from '../../base/ids.ts';
import type { Timestamp } from '../../base/time.ts';

/**
 * Entries are in several chains, each with its own limit, so that nobody can remove the important ones by causing many
 * others.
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
export const NO_AUDIT: AuditEnds = ofEachChain(() => NONE);

/** The entry of a refused request has a word of its path as its kind. These words differ from the kind itself. */
const KINDS_OF_WORDS: ReadonlyMap<string, AuditKind> = new Map([
  ['*', 'name'],
  ['_catalog', 'name'],
  ['capacity', 'job'],
  ['gitlab-connection', 'gitlabConnection'],
  ['identity-provider', 'identityProvider'],
  ['identity-token', 'audience'],
  ['job-time', 'job'],
  ['load', 'cluster'],
  ['login', 'token'],
  ['pipeline-setting', 'pipelineSettings'],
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

/** The kinds of objects that entries of the audit log concern. `service` is one of gRPC. */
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

/** Who did what, from where, and whether it was allowed. It never contains a value of a secret, a token or a variable. */
export interface AuditAction {
  /** `token:NAME`, `job:ID`, `local`, `joinToken:ID`, `identity:PROVIDER:SUBJECT`, `recovery`; `nobody` without a valid token. */
  readonly principal: string;
  /** Distinguishes tokens with the same name. For a job with access to its project: that of its submitter. Null: none. */
  readonly token: TokenId | null;
  /** Of the client. Null: unknown, or there is none. */
  readonly address: string | null;
  /** The name of the endpoint in the API, such as `createToken`. */
  readonly action: string;
  readonly kind: string;
  /** Ids or names, at most `AUDIT_OBJECTS_MAX`. */
  readonly objects: readonly string[];
  /** With one object, the first job of a batch: the last one. Null: no batch. */
  readonly through: string | null;
  /** How many there are in total, or how often it was refused. */
  readonly count: number;
  /** Null: it concerns the whole cluster, or the project is not known. */
  readonly project: string | null;
  /** The error code with which it was refused. Null: it was allowed. */
  readonly refused: string | null;
}

export interface AuditEntry extends AuditAction {
  readonly chain: AuditChain;
  /** Counts from 1 in its chain. */
  readonly number: number;
  readonly at: Timestamp;
  /** The index in the replicated log. */
  readonly index: number;
  /** The hash of the entry before it in its chain. Empty: it is the first one. */
  readonly previous: string;
  /** See `hashAuditEntry`. */
  readonly hash: string;
}

/** The end of a chain. */
export interface AuditEnd {
  /** The number of the last entry. 0: there is none. */
  readonly number: number;
  readonly hash: string;
}
export type AuditEnds = { readonly [Chain in AuditChain]: AuditEnd };

/** A place in all chains: the number of an entry in each, as text with dots between them, in the order of `AUDIT_CHAINS`. */
export type AuditPosition = Readonly<Record<AuditChain, number>>;

export function ofEachChain<Value>(valueOf: (chain: AuditChain) => Value): Record<AuditChain, Value> {
  return Object.fromEntries(AUDIT_CHAINS.map((chain) => [chain, valueOf(chain)])) as Record<AuditChain, Value>;
}

/** Orders the entries of all chains as they were written. */
export function compareEntries(a: AuditEntry, b: AuditEntry): number {
  return a.index - b.index || AUDIT_CHAINS.indexOf(a.chain) - AUDIT_CHAINS.indexOf(b.chain) || a.number - b.number;
}

/** The same text for allowed and for refused requests that concern one kind of object. */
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
