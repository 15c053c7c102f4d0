import { hash as hashOf, randomBytes, timingSafeEqual } from 'node:crypto';
import {
  type Identity,
  JOB_SCOPES,
  type JobAttempt,
  jobPrincipal,
  LOCAL,
  type Principal,
} from '../../../src/access/auth.ts';
import { type Grant, type Scope, SCOPES } from '../../../src/access/grants.ts';
import { type CreatedJoinToken, type CreatedToken, toTokenView } from '../../../src/api/views/token-view.ts';
import { Fault, Rejection } from '../../../src/base/errors.ts';
import type { JobId, TokenId } from '../../../src/base/ids.ts';
import type { Job, LiveJob } from '../../../src/jobs/job.ts';
import { isWithinReusableJob } from '../../../src/jobs/reusable-job.ts';
import type { RunnerTerms } from '../../../src/matching/hosted-runner.ts';
import type { WorkerTerms } from '../../../src/matching/worker.ts';
import { hasLocalChanges } from '../../../src/jobs/ref-trust.ts';
import { isUnprotectedJob, rightsOfJob } from '../../../src/state/member.ts';
import { type ClusterState, isLive, type TokenRecord } from '../../../src/state/index.ts';
import type { Replica } from '../replica/replica.ts';
import { throwIfRefused } from '../replica/state-access.ts';
import type { JobTokens, TokenSubject } from './job-tokens.ts';

export interface TokenRequest {
  readonly name: string;
  /** The scopes that the token has in the whole cluster. */
  readonly scopes: readonly Scope[];
  readonly grants: readonly Grant[];
  /** How long the token is valid, or null if it does not expire. */
  readonly ttlMs: number | null;
  /** The terms of a token for hosted runners. A token for clients has none. */
  readonly runners?: RunnerTerms;
  readonly workers?: WorkerTerms;
}

/** `qt_` ID `_` SECRET. The state holds the SHA-256 of the secret only. */
const TOKEN = /^qt_([0-9a-f]{16})_([A-Za-z0-9_-]{43})$/;

/** The prefix of lent tokens: temporary tokens with which threads of this process call the API. See `lend`. */
const LENT_START = 'qlent_';

/** The maximum number of requests with an unknown token that wait until this node has the newest state. */
const UNKNOWN_TOKENS_IN_FLIGHT = 16;

export interface NewToken {
  readonly id: TokenId;
  readonly secret: string;
  readonly hash: string;
}

export function makeToken(): NewToken {
  const id = randomBytes(8).toString('hex') as TokenId;
  const secret = randomBytes(32).toString('base64url');
  return { id, secret, hash: hashSecret(secret) };
}

export function hashSecret(secret: string): string {
  return hashOf('sha256', secret);
}

export function formatToken(token: Pick<NewToken, 'id' | 'secret'>): string {
  return `qt_${token.id}_${token.secret}`;
}

/** Whether a text seems to contain a client's, runner's or job's token of this cluster. Only its id is compared. */
export function mentionsToken({ tokens, jobs }: Pick<ClusterState, 'tokens' | 'jobs'>, text: string): boolean {
  return (
    text.matchAll(/(?:qt_|glrt-)([0-9a-f]{16})_[\w-]{43}/g).some(([, id]) => tokens.has(id as TokenId)) ||
    text.matchAll(/qjob_([0-9a-f-]{36})_\d+_[\w-]{43}/g).some(([, id]) => jobs.has(id as JobId))
  );
}

/** The prefix by which gitlab-runner recognises a token that needs no registration token. */
const RUNNER_TOKEN_START = 'glrt-';

function formatRunnerToken({ id, secret }: Pick<NewToken, 'id' | 'secret'>): string {
  return `${RUNNER_TOKEN_START}${id}_${secret}`;
}

/** Converts a runner token to the form of other tokens. Returns null if the text is no runner token. */
export function plainRunnerToken(text: string): string | null {
  return text.startsWith(RUNNER_TOKEN_START) ? `qt_${text.slice(RUNNER_TOKEN_START.length)}` : null;
}

/** Whether this is a valid token for hosted runners, in a state that may be old. */
export function isRunnerToken({ tokens }: Pick<ClusterState, 'tokens'>, text: string): boolean {
  const token = parseToken(plainRunnerToken(text) ?? '');
  const record = token === null ? undefined : tokens.get(token.id);
  if (token === null || record?.runners === undefined || !isSameHash(token.hash, record.hash)) return false;
  return !hasExpired(record);
}

export function parseToken(text: string): NewToken | null {
  const match = TOKEN.exec(text);
  if (match === null) return null;
  const [, id, secret] = match as unknown as [string, TokenId, string];
  return { id, secret, hash: hashSecret(secret) };
}

/** Creates the text of a join token, which also contains the key of the cluster and addresses of nodes. */
export type JoinTokenFormat = (token: NewToken, expiresAt: number) => string;

/** Creates tokens, and authenticates those of clients, of jobs and of this process's threads. */
export class TokenService {
  readonly #replica: Replica;
  readonly #jobTokens: JobTokens;
  readonly #formatJoinToken: JoinTokenFormat;
  /** The holders of lent tokens, by the hash of the token. */
  readonly #lent = new Map<string, Principal | Identity>();
  #catchingUp = 0;

  constructor(
    dependencies: { readonly replica: Replica; readonly jobTokens: JobTokens },
    formatJoinToken: JoinTokenFormat,
  ) {
    this.#replica = dependencies.replica;
    this.#jobTokens = dependencies.jobTokens;
    this.#formatJoinToken = formatJoinToken;
  }

  /**
   * Returns the identity that a token stands for.
   * @param bearer the token as sent, or null
   * @throws Rejection `unauthenticated`
   */
  async authenticate(bearer: string | null): Promise<Identity> {
    if (bearer?.startsWith(LENT_START) === true) return { ...(await this.#authenticateLent(bearer)), isLent: true };
    const attempt = bearer === null ? null : this.#jobTokens.parse(bearer);
    return attempt === null ? this.#authenticateClient(bearer) : this.#authenticateJob(attempt);
  }

  /**
   * Returns a token for a thread of this process, with the rights that the principal has at each request. The token is
   * only in the memory of this node, and is valid until it is disposed.
   */
  lend(principal: Principal): Disposable & { readonly token: string } {
    return this.#lend(principal);
  }

  /** Lends a token that can only read the jobs and blobs of a project. `apply` accepts no command of its principal. */
  lendReader(project: string): Disposable & { readonly token: string } {
    const principal = { id: 'system:reader', token: null, kind: 'token' } as const;
    return this.#lend({
      principal,
      scopes: [],
      grants: [{ projects: [project], scopes: ['jobs:read', 'blobs:read'] }],
    });
  }

  /** Lends a token like that of `lendReader`, except that it can read everything. */
  lendForBackup(): Disposable & { readonly token: string } {
    return this.#lend({ principal: { id: 'system:backup', token: null, kind: 'token' }, scopes: ['admin'] });
  }

  #lend(holder: Principal | Identity): Disposable & { readonly token: string } {
    const token = `${LENT_START}${makeToken().secret}`;
    const hash = hashSecret(token);
    this.#lent.set(hash, holder);
    return { token, [Symbol.dispose]: () => void this.#lent.delete(hash) };
  }

  async #authenticateLent(bearer: string): Promise<Identity> {
    const principal = this.#lent.get(hashSecret(bearer));
    if (principal !== undefined && 'scopes' in principal) return principal;
    if (principal?.job !== undefined) return this.#authenticateJob(principal.job);
    if (principal?.kind === 'local') return this.#authenticateClient(null);
    const record = principal?.token ? this.#replica.state.tokens.get(principal.token) : undefined;
    if (record === undefined) throw new Rejection('unauthenticated', 'the token is not known to this cluster');
    return identityOf(record);
  }

  async #authenticateJob({ worker, ...attempt }: TokenSubject): Promise<Identity> {
    const find = (): LiveJob | null => {
      const found = jobOfToken(this.#replica.state, attempt);
      return worker === undefined || found?.current.runner === worker ? found : null;
    };
    // This node may not have applied the assignment yet, so catch up before refusing. It may not have applied the end
    // of the attempt either, which is safe because `apply` checks every command of the job again.
    if (find() === null) await this.#replica.barrier();
    const job = find();
    if (job === null) throw new Rejection('unauthenticated', 'the attempt that this token belongs to has ended');
    return jobIdentity(this.#replica.state, attempt, job);
  }

  async #authenticateClient(bearer: string | null): Promise<Identity> {
    const { cluster, tokens } = this.#replica.state;
    if (cluster === null) throw new Fault('noLeader', 'this node does not know its cluster yet');
    if (bearer === null) {
      if (cluster.auth === 'loopbackOpen') return { principal: LOCAL, scopes: ['admin'] };
      throw new Rejection('unauthenticated', 'a token is needed: Authorization: Bearer …');
    }
    const token = parseToken(bearer);
    // The token may have been created through another node, so catch up before refusing it.
    if (token !== null && !tokens.has(token.id)) await this.catchUp();
    const record = token === null ? undefined : this.#replica.state.tokens.get(token.id);
    if (token === null || record === undefined || !isSameHash(token.hash, record.hash)) {
      throw new Rejection('unauthenticated', 'the token is not known to this cluster');
    }
    const identity = identityOf(record);
    this.#replica.principals.remember(token);
    return identity;
  }

  /**
   * Waits for the newest state. If too many callers wait already, it returns at once, so that requests without a valid
   * token do not displace reads.
   * @throws Fault, so that the client tries a member that may know its token
   */
  async catchUp(): Promise<void> {
    if (this.#catchingUp >= UNKNOWN_TOKENS_IN_FLIGHT) return;
    this.#catchingUp += 1;
    await this.#replica.barrier().finally(() => (this.#catchingUp -= 1));
  }

  async create(identity: Identity, request: TokenRequest): Promise<CreatedToken> {
    const token = makeToken();
    const scopes = SCOPES.filter((scope) => request.scopes.includes(scope));
    const expiresAt = request.ttlMs === null ? null : Date.now() + request.ttlMs;
    const { id, hash } = token;
    const { name, grants, runners, workers } = request;
    // Empty `grants` are left out, because members of earlier versions do not know the field.
    const record = {
      id,
      hash,
      name,
      scopes,
      ...(grants.length > 0 && { grants }),
      expiresAt,
      ...(runners && { runners }),
    };
    const command = { kind: 'createToken', ...record, ...(workers && { workers }) } as const;
    throwIfRefused(await this.#replica.propose(identity.principal, [command]));
    return createdView({ ...record, ...(workers && { workers: { ...workers, used: 0, present: 0 } }) }, token);
  }

  /**
   * Replaces a token with a new one. If `ttlMs` is null, the new token expires when the old one would have. If
   * `graceMs` is null, the old token is revoked.
   */
  async rotate(
    { principal }: Identity,
    id: TokenId,
    { ttlMs, graceMs }: { readonly ttlMs: number | null; readonly graceMs: number | null },
  ): Promise<CreatedToken> {
    const token = makeToken();
    const times = { ...(ttlMs !== null && { expiresAt: Date.now() + ttlMs }), ...(graceMs !== null && { graceMs }) };
    const command = { kind: 'rotateToken', id, newId: token.id, hash: token.hash, ...times } as const;
    throwIfRefused(await this.#replica.propose(principal, [command]));
    const record = this.#replica.state.tokens.get(token.id);
    if (record === undefined) throw new Rejection('notFound', 'the new token was revoked meanwhile');
    return createdView(record, token);
  }

  async createJoinToken(
    identity: Identity,
    request: { readonly uses: number; readonly ttlMs: number },
  ): Promise<CreatedJoinToken> {
    const token = makeToken();
    const expiresAt = Date.now() + request.ttlMs;
    const { id, hash } = token;
    const { uses } = request;
    throwIfRefused(
      await this.#replica.propose(identity.principal, [{ kind: 'createJoinToken', id, hash, uses, expiresAt }]),
    );
    return { token: this.#formatJoinToken(token, expiresAt), uses, expiresAt: new Date(expiresAt).toISOString() };
  }
}

/** @throws Rejection `tokenExpired`, `forbidden` */
function identityOf(record: TokenRecord): Identity {
  if (record.workers !== undefined) throw new Rejection('forbidden', 'the token of a pool is only for quorate worker');
  if (hasExpired(record)) throw new Rejection('tokenExpired', 'the token has expired');
  const { name, id, scopes, grants = [] } = record;
  return { principal: { id: `token:${name}`, token: id, kind: 'token' }, scopes, grants };
}

function createdView(record: TokenRecord, token: NewToken): CreatedToken {
  return {
    ...toTokenView(record),
    token: record.runners === undefined ? formatToken(token) : formatRunnerToken(token),
  };
}

export function jobIdentity(state: ClusterState, attempt: JobAttempt, job: Job): Identity {
  const rights = rightsOfJob(state, job, Date.now());
  const own = rights.access !== undefined && job.limits === undefined && { ownScopes: JOB_SCOPES };
  const unprotected = {
    ...(isUnprotectedJob(state, job) && { isUnprotectedJob: true as const }),
    ...(hasLocalChanges(job.spec) && { hasLocalChanges: true as const }),
  };
  const reusable = isWithinReusableJob(job) && { isWithinReusableJob: true as const };
  return {
    principal: jobPrincipal(attempt),
    project: job.plan.project,
    ...rights,
    ...own,
    ...unprotected,
    ...reusable,
  };
}

/**
 * Returns the job while the token of this attempt is valid, and otherwise null. At a hosted runner, the token also ends
 * with that of the runner.
 */
export function jobOfToken(state: ClusterState, { id, attempt }: JobAttempt): LiveJob | null {
  const job = state.jobs.get(id);
  if (job === undefined || !isLive(job) || job.current.attempt !== attempt) return null;
  const { hosted } = state.runners.get(job.current.runner) ?? {};
  return hosted !== undefined && hasTokenEnded(state, hosted.token) ? null : job;
}

/** Whether a token that this state has known was revoked or has expired. */
export function hasTokenEnded({ tokens }: Pick<ClusterState, 'tokens'>, id: TokenId): boolean {
  const token = tokens.get(id);
  return token === undefined || hasExpired(token);
}

function hasExpired({ expiresAt }: TokenRecord): boolean {
  return expiresAt !== null && expiresAt <= Date.now();
}

/** Compares two hashes in a time that does not depend on where they differ. */
export function isSameHash(a: string, b: string): boolean {
  return a.length === b.length && timingSafeEqual(Buffer.from(a), Buffer.from(b));
}
