import type { JWTPayload } from 'jose';
import type { Identity } from '../../../src/access/auth.ts';
import { expectNotReusable } from '../../../src/access/job-access.ts';
import { valuesByKey } from '../../../src/base/by-key.ts';
import { Rejection } from '../../../src/base/errors.ts';
import { isDebugCopy } from '../../../src/jobs/debug-copy.ts';
import type { LiveJob } from '../../../src/jobs/job.ts';
import { LIMITS } from '../../../src/base/limits.ts';
import type { ClusterState } from '../../../src/state/index.ts';
import { isUnprotectedJob } from '../../../src/state/member.ts';
import type { Timestamp } from '../../../src/base/time.ts';
import type { Member } from '../member/member.ts';
import type { AccessNotes } from './access-notes.ts';
import type { ClusterKeys } from '../secrets/cluster-keys.ts';
import { publicJwk, SigningKeys } from './signing-keys.ts';

const ALGORITHM = 'ES256';
const CLAIMS = [
  'iss',
  'aud',
  'sub',
  'iat',
  'exp',
  'project',
  'queue',
  'schedule',
  'job_id',
  'attempt',
  'submitted_by',
  'ref_protected',
];

/**
 * Signs tokens by which other systems recognise jobs. The key is in the replicated state, encrypted, so any member can
 * sign, and all publish the same public keys.
 */
export class JobIdentities {
  readonly #member: Member;
  readonly #access: Pick<AccessNotes, 'record'>;
  readonly #signingKeys: SigningKeys;

  constructor(member: Member, access: Pick<AccessNotes, 'record'>, keys: ClusterKeys) {
    this.#member = member;
    this.#access = access;
    this.#signingKeys = new SigningKeys(keys);
  }

  /** Creates a signing key, which is used as soon as the state contains it. */
  createKey(): ReturnType<SigningKeys['create']> {
    return this.#signingKeys.create();
  }

  /** The public keys. */
  get keys(): { keys: Record<string, string>[] } {
    const { signingKeys } = this.#member.replica.state;
    const shared = { use: 'sig', alg: ALGORITHM };
    return { keys: valuesByKey(signingKeys).map((key) => ({ ...publicJwk(key), kid: key.id, ...shared })) };
  }

  /**
   * Returns the document for OpenID Connect Discovery.
   * @throws Rejection `notFound`
   */
  configuration() {
    const issuer = issuerOf(this.#member.replica.state);
    return {
      issuer,
      jwks_uri: `${issuer.replace(/\/$/, '')}/.well-known/jwks.json`,
      response_types_supported: ['id_token'],
      subject_types_supported: ['public'],
      id_token_signing_alg_values_supported: ['ES256'],
      claims_supported: [...CLAIMS],
    };
  }

  /**
   * Issues a token for the calling attempt, which must still be running.
   * @throws Rejection `notSupported` for other callers, `forbidden`, `unauthenticated`, `notFound` without an issuer URL
   */
  async issue(identity: Identity, audience: string): Promise<{ token: string; expiresAt: string }> {
    const { principal } = identity;
    expectNotReusable(identity, 'an identity token');
    const { replica, now } = this.#member;
    if (principal.job === undefined)
      throw new Rejection('notSupported', 'only jobs have an identity: run this in a job');
    const { id, attempt } = principal.job;
    // The end of the attempt may have been committed without this node knowing it yet.
    await replica.barrier();
    const job = replica.state.jobs.get(id);
    const isLive = job?.state === 'assigned' || job?.state === 'running';
    const at = now();
    const expiresAt = isLive && job.current.attempt === attempt ? expiryOf(job, at) : at;
    if (!isLive || expiresAt <= at) throw new Rejection('unauthenticated', 'the attempt of this token has ended');
    if (job.trust === 'fork')
      throw new Rejection('forbidden', 'the jobs of a pull request from a fork have no identity');
    if (isDebugCopy(job.spec)) throw new Rejection('forbidden', 'a copy of a job for debugging has no identity');
    const claims = claimsOf(job, { iss: issuerOf(replica.state), aud: audience, at, expiresAt });
    const token = await this.#sign({ ...claims, ...refClaimOf(replica.state, job) });
    const { project } = job.plan;
    await this.#access.record(principal, {
      action: 'createIdentityToken',
      kind: 'audience',
      objects: [audience],
      project,
    });
    return { token, expiresAt: new Date(expiresAt).toISOString() };
  }

  /** Signs a token with the current key. The library is loaded here, because most nodes never need it. */
  async #sign(claims: JWTPayload): Promise<string> {
    const key = this.#member.replica.state.signingKeys.values().find(({ until }) => until === null);
    if (key === undefined) throw noIssuer();
    const privateKey = this.#signingKeys.open(key);
    const { SignJWT } = await import('jose');
    return await new SignJWT(claims).setProtectedHeader({ alg: ALGORITHM, typ: 'JWT', kid: key.id }).sign(privateKey);
  }
}

function issuerOf({ cluster }: ClusterState): string {
  if (cluster?.issuerUrl !== undefined) return cluster.issuerUrl;
  throw noIssuer();
}

function noIssuer(): Rejection {
  return new Rejection(
    'notFound',
    'jobs have no identity until the cluster has an issuer URL: quorate cluster set --issuer-url',
  );
}

/**
 * Returns when a token expires, which is at the attempt's timeout at the latest. The time is rounded down to whole
 * seconds, as in the token.
 */
function expiryOf({ current, plan }: LiveJob, at: Timestamp): Timestamp {
  const startedAt = current.state === 'running' ? current.startedAt : at;
  const end = plan.timeoutMs === null ? Infinity : startedAt + plan.timeoutMs;
  return Math.floor(Math.min(at + LIMITS.identityTtlMs, end) / 1000) * 1000;
}

/** Returns the claims of a token. The job chooses none of them, except for the audience. */
function claimsOf(
  { id, plan, submittedBy, schedule, current }: LiveJob,
  { iss, aud, at, expiresAt }: { iss: string; aud: string; at: Timestamp; expiresAt: Timestamp },
): JWTPayload {
  const { project, queue } = plan;
  return {
    iss,
    aud,
    // The subject names the project and the queue, because some systems compare no other claim.
    sub: `project:${project}:queue:${queue}`,
    iat: Math.floor(at / 1000),
    exp: expiresAt / 1000,
    project,
    queue,
    ...(schedule && { schedule: schedule.name }),
    job_id: id,
    attempt: current.attempt,
    submitted_by: submittedBy,
  };
}

/** Only the jobs of a connected repository have this claim, because any other job names its ref itself. */
function refClaimOf(state: ClusterState, job: LiveJob): JWTPayload {
  if (job.trust === undefined) return {};
  const { group } = job.plan;
  const hasLostProtection = group !== null && state.groups.get(group)?.trust === 'unprotected';
  // The value is a text, as in GitLab.
  return { ref_protected: String(!isUnprotectedJob(state, job) && !hasLostProtection) };
}
