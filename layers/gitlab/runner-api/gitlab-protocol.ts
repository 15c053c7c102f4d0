import type { Headers, RouteProtocol } from '../../../node/server/index.ts';

/** An error answer whose status makes a runner do something specific, such as stopping a job or resending its log. */
export class RunnerAnswer extends Error {
  readonly status: 403 | 404 | 412 | 416;
  readonly headers: Headers;

  constructor(status: RunnerAnswer['status'], message: string, headers: Headers = {}) {
    super(message);
    this.status = status;
    this.headers = headers;
  }
}

/**
 * The protocol with GitLab's format of errors. Tokens come in several headers and in bodies, so the handlers check
 * them.
 */
export const gitlabProtocol: Omit<RouteProtocol, 'hostedHolder'> = {
  tokenOf: () => null,
  errorAnswer(error, problem) {
    const own = error instanceof RunnerAnswer ? error : null;
    // Permanent refusals become 403, because that status makes a runner give up. It retries after 429 or 5xx.
    const isRefused = problem.status === 401 || problem.code === 'staleAttempt' || problem.code === 'alreadyFinal';
    const status = own?.status ?? (isRefused ? 403 : problem.status);
    const message = own?.message ?? problem.detail ?? problem.title;
    const headers = { 'content-type': 'application/json; charset=utf-8', ...own?.headers };
    return { status, headers, body: { message: `${status} ${message}` } };
  },
};
