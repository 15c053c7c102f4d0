import { createHash } from 'node:crypto';
import type { IncomingMessage } from 'node:http';
import type { TLSSocket } from 'node:tls';
import { z } from 'zod';
import { Rejection } from '../../../src/base/errors.ts';
import { levelHas } from '../../../src/base/features.ts';
import { shortText } from '../../../src/base/fields.ts';
import type { Incarnation, NodeId, TokenId } from '../../../src/base/ids.ts';
import { shorten } from '../../../src/base/text.ts';
import { isolationLabel, OFFERED } from '../../../src/jobs/isolation.ts';
import type { LiveJob } from '../../../src/jobs/job.ts';
import { EXECUTOR_LABEL } from '../../../src/matching/hosted-runner.ts';
import { ZERO } from '../../../src/resources/resources.ts';
import { levelOf } from '../../../src/state/tables/cluster-level.ts';
import type { RouteAnswer, CoreServices, HostedRegistration } from '../../../node/server/index.ts';
import { routePathsOf, type WorkerLayer } from '../../../node/worker/layer.ts';
import { type AuthenticatedRunnerToken, toHostedAttempt } from './runner-access.ts';
import type { LogFormat } from './translation/frames.ts';
import { toJobResponse, whyUnsupported } from './translation/job-response.ts';

/** The body in which a runner describes itself. Anything else that it sends is ignored. */
export const runnerBody = z.object({
  token: shortText.optional(),
  system_id: shortText.optional(),
  last_update: shortText.optional(),
  info: z
    .object({
      name: shortText.optional(),
      version: shortText.optional(),
      platform: shortText.optional(),
      architecture: shortText.optional(),
      executor: shortText.optional(),
      shell: shortText.optional(),
      features: z.record(z.string(), z.unknown()).optional(),
    })
    .optional(),
});
type RunnerBody = z.output<typeof runnerBody>;

/** The value of the label `executor` of these runners. */
const EXECUTOR = 'gitlab-runner';
/**
 * How long a runner may be silent. It reports on a job at least every 30 s, and continues after an outage of some
 * seconds.
 */
const SILENCE_MS = 90_000;
/** The value of `x-gitlab-last-update`. A runner that echoes it in its next request accepts a long poll. */
const LAST_UPDATE = '1';
/** Matches the system ids that can be used in a runner's id as they are. Others are hashed. */
const PLAIN_ID = /^[A-Za-z0-9_.-]{1,64}$/;
const EXECUTOR_ID_LENGTH = 24;

/**
 * Returns the common prefix of the ids of the runners that one system has with a token, one for each executor. The
 * token is part of it, because different systems may have the same name.
 */
function systemIdOf(token: TokenId, { system_id: system = 'unnamed' }: RunnerBody): string {
  const name = PLAIN_ID.test(system) ? system : createHash('sha256').update(system).digest('hex').slice(0, 16);
  return `gitlab-${token}-${name}`;
}

/** Returns the last part of a runner's id. It contains no `-`, so that the rest of the id is that of the system. */
function executorIdOf({ info }: RunnerBody): string {
  return (info?.executor ?? 'unknown').replaceAll(/[^A-Za-z0-9]/g, '_').slice(0, EXECUTOR_ID_LENGTH);
}

/** Describes the runner that sent a request. It keeps its id across restarts, and its jobs have leases of their own. */
function registrationOf({ id: token, firstId, terms }: AuthenticatedRunnerToken, body: RunnerBody): HostedRegistration {
  const { info = {} } = body;
  const { platform, architecture, features = {} } = info;
  return {
    runner: `${systemIdOf(firstId, body)}-${executorIdOf(body)}` as NodeId,
    incarnation: EXECUTOR as Incarnation,
    total: ZERO,
    labels: {
      ...(platform !== undefined && { os: platform }),
      ...(architecture !== undefined && { arch: architecture }),
      ...(features['image'] === true && { [isolationLabel('image')]: OFFERED }),
      ...terms.labels,
      [EXECUTOR_LABEL]: EXECUTOR,
    },
    hosted: {
      name: shorten([info.name ?? 'gitlab-runner', info.version].filter((part) => part !== undefined).join(' ')),
      token,
      maxJobs: terms.maxJobs,
      resources: 'uncounted',
      silenceMs: SILENCE_MS,
    },
  };
}

/** Removes all runners of a system, because a system that leaves does not say which executors it had. */
export async function unregisterSystem(
  core: CoreServices,
  token: AuthenticatedRunnerToken,
  body: RunnerBody,
): Promise<void> {
  const system = systemIdOf(token.firstId, body);
  // The read is linearizable, because the runner may have just registered through another node.
  const leaving = await core.state.read('linearizable', ({ runners }) =>
    [...runners.values()].filter(({ id, hosted }) => hosted && id.slice(0, id.lastIndexOf('-')) === system),
  );
  for (const { id: runner, incarnation } of leaving) await core.hosted.leave({ runner, incarnation });
}

/** Answers with the next job for the runner, or with 204. */
export async function requestJob(
  { core, layers }: { readonly core: CoreServices; readonly layers: readonly WorkerLayer[] },
  token: AuthenticatedRunnerToken,
  body: RunnerBody,
  { raw, signal }: { readonly raw: IncomingMessage; readonly signal: AbortSignal },
): Promise<RouteAnswer<object>> {
  const registration = registrationOf(token, body);
  await core.hosted.register(registration);
  const waitMs = body.last_update === LAST_UPDATE ? token.terms.waitMs : 0;
  const format = await logFormatFor(core, body);
  for (;;) {
    const job = await core.hosted.nextJob(registration, waitMs, signal);
    if (job === null) return { kind: 'empty', status: 204, headers: { 'x-gitlab-last-update': LAST_UPDATE } };
    const revealed = core.hosted.revealSecrets(job);
    const problem = whyUnsupported(job.spec) ?? (revealed.kind === 'missing' ? revealed.reason : null);
    if (problem === null && revealed.kind === 'ready') {
      if (!(await mayAnswer(core, job, signal))) continue;
      const surroundings = {
        token: core.hosted.formatToken(job),
        url: urlOf(raw),
        routePaths: routePathsOf(layers, job),
        secrets: revealed.values,
        format,
        features: body.info?.features ?? {},
      };
      return { kind: 'json', status: 201, body: toJobResponse(job, surroundings) };
    }
    await refuse(core, job, problem);
  }
}

async function logFormatFor(core: CoreServices, { info }: RunnerBody): Promise<LogFormat> {
  if (info?.shell !== 'bash' && info?.shell !== 'sh') return 'plain';
  return levelHas(await core.state.read('stale', levelOf), 'framedGitlabLogs') ? 'framed' : 'plain';
}

/**
 * Returns whether the runner may get the job. A job that may be started only once is recorded as started before the
 * runner has it, because the runner's first report may be lost.
 */
async function mayAnswer(core: CoreServices, job: LiveJob, signal: AbortSignal): Promise<boolean> {
  if (job.plan.retry.lostMax > 0) return true;
  // If the runner has disconnected, do not record the start: the only attempt would be lost without having run.
  if (signal.aborted) return false;
  return await unlessOver(core.hosted.started(toHostedAttempt(job)));
}

async function refuse(core: CoreServices, job: LiveJob, reason: string | null): Promise<void> {
  const end = { outcome: 'failed', exitCode: null, signal: null, reason, usage: null } as const;
  await unlessOver(core.hosted.ended(toHostedAttempt(job), end));
}

/**
 * Awaits a report, and returns false if the attempt was already over. That must not become an error for the runner,
 * which would then pause for an hour.
 */
async function unlessOver(report: Promise<void>): Promise<boolean> {
  try {
    await report;
    return true;
  } catch (error) {
    if (error instanceof Rejection && (error.code === 'staleAttempt' || error.code === 'alreadyFinal')) return false;
    throw error;
  }
}

/** Returns the address at which the runner has reached this node, which its jobs can use too. */
function urlOf({ socket, headers }: IncomingMessage): string {
  return `${(socket as Partial<TLSSocket>).encrypted === true ? 'https' : 'http'}://${headers.host ?? ''}`;
}
