import type { IncomingHttpHeaders } from 'node:http';
import type { JobAttempt } from '../../../src/access/auth.ts';
import { Rejection } from '../../../src/base/errors.ts';
import type { TokenId } from '../../../src/base/ids.ts';
import type { LiveJob } from '../../../src/jobs/job.ts';
import type { RunnerTerms } from '../../../src/matching/hosted-runner.ts';
import type { ClusterState } from '../../../src/state/index.ts';
import { type CoreServices, type HostedAttempt, jobOfToken, plainRunnerToken } from '../../../node/server/index.ts';
import { RunnerAnswer } from './gitlab-protocol.ts';
import { type LogFormat, splitReportToken } from './translation/frames.ts';
import { gitlabJobNumber } from './translation/job-response.ts';

/** An attempt that a runner reports on, with the format of its log. */
export interface ReportedAttempt extends JobAttempt {
  readonly format: LogFormat;
}

/** The authenticated token of a gitlab-runner. */
export interface AuthenticatedRunnerToken {
  readonly id: TokenId;
  /** The id of the token before any rotation. It stays the same, so that the token's runners keep their ids. */
  readonly firstId: TokenId;
  readonly text: string;
  readonly terms: RunnerTerms;
  readonly expiresAt: number | null;
}

/** Runners before version 18 send their own token and that of a job in `PRIVATE-TOKEN`. */
const HEADERS = { runner: ['runner-token', 'private-token'], job: ['job-token', 'private-token'] } as const;

function tokenIn(kind: keyof typeof HEADERS, body: string | undefined, headers: IncomingHttpHeaders): string {
  const text = body ?? HEADERS[kind].map((name) => headers[name]).find((value) => typeof value === 'string');
  if (typeof text === 'string' && text !== '') return text;
  throw new RunnerAnswer(403, 'Forbidden: a token is required');
}

/**
 * Implements `RouteProtocol.hostedHolder`. The headers suffice, as only old runners have their token in the body alone.
 */
export function holderIn(core: CoreServices, headers: IncomingHttpHeaders): string | null {
  return (
    tokensIn(headers)
      .map((text) => core.hosted.holderOfToken(text))
      .find((holder) => holder !== null) ?? null
  );
}

/**
 * Authenticates every token in the headers.
 * @throws Rejection `unauthenticated` or `tokenExpired`
 */
export async function checkTokens(core: CoreServices, headers: IncomingHttpHeaders): Promise<void> {
  for (const text of tokensIn(headers)) await core.tokens.authenticate(plainRunnerToken(text) ?? text);
}

function tokensIn(headers: IncomingHttpHeaders): readonly string[] {
  const values = ['runner-token', 'job-token', 'private-token'].map((name) => headers[name]);
  return values.flatMap((text) => (typeof text === 'string' && text !== '' ? [splitReportToken(text).token] : []));
}

/**
 * Authenticates the runner token of a request.
 * @throws RunnerAnswer 403, or Rejection `unauthenticated` or `tokenExpired`
 */
export async function authenticateRunner(
  core: CoreServices,
  inBody: string | undefined,
  headers: IncomingHttpHeaders,
): Promise<AuthenticatedRunnerToken> {
  const text = tokenIn('runner', inBody, headers);
  const plain = plainRunnerToken(text);
  if (plain === null) throw new RunnerAnswer(403, 'Forbidden: this is not a runner token');
  const { principal } = await core.tokens.authenticate(plain);
  const record = await core.state.read('stale', ({ tokens }) => tokens.get(principal.token ?? ('' as TokenId)));
  if (record?.runners === undefined) throw new RunnerAnswer(403, 'Forbidden: this is not a runner token');
  const { id, firstId = id, runners: terms, expiresAt } = record;
  return { id, firstId, text, terms, expiresAt };
}

/**
 * Returns the attempt whose token a request has. `currentJob` checks that the number in the path is that of its job.
 */
export function attemptOfRequest(
  core: CoreServices,
  inBody: string | undefined,
  headers: IncomingHttpHeaders,
): ReportedAttempt {
  const { token, format } = splitReportToken(tokenIn('job', inBody, headers));
  const attempt = core.hosted.parseToken(token);
  if (attempt === null) throw new RunnerAnswer(403, 'Forbidden: this is not a job token');
  return { ...attempt, format };
}

/**
 * Returns the job if it has this number, and the attempt is still its current one at a hosted runner.
 * @throws RunnerAnswer 403, at which the runner stops the job.
 */
export async function currentJob(core: CoreServices, attempt: JobAttempt, number: number): Promise<LiveJob> {
  const find = (state: ClusterState): LiveJob | null => {
    const job = jobOfToken(state, attempt);
    return job !== null && gitlabJobNumber(job) === number && state.runners.get(job.current.runner)?.hosted
      ? job
      : null;
  };
  // Fall back to a linearizable read, because this replica may not have applied the job's assignment yet.
  const job = (await core.state.read('stale', find)) ?? (await core.state.read('linearizable', find));
  if (job === null) throw new RunnerAnswer(403, 'Forbidden: the runner does not hold this job');
  return job;
}

/** Returns whether the attempt has ended as its runner reported, and not because it was lost. */
export async function hasEndedAsReported(core: CoreServices, { id, attempt }: JobAttempt): Promise<boolean> {
  try {
    const { attempts } = await core.jobs.get(id, 'stale');
    const ended = attempts.find((one) => one.attempt === attempt);
    return ended !== undefined && !['assigned', 'running', 'lost'].includes(ended.state);
  } catch (error) {
    if (error instanceof Rejection && error.code === 'notFound') return false;
    throw error;
  }
}

export function toHostedAttempt({ id, current }: LiveJob): HostedAttempt {
  return { job: id, attempt: current.attempt, incarnation: current.incarnation };
}
