import { CHECK_EVERY_MS } from '../../../src/api/wording/wait-notices.ts';

/** The intervals and timeouts of the connector to GitLab servers. */
export interface GitlabTimes {
  /** How soon the leader notices a new server, and that there is room for another job. */
  readonly reviewMs: number;
  /** The pause between two requests for a job, and between two pieces of a log unless the server sets an interval. */
  readonly intervalMs: number;
  /** The longest time between two updates of a job that writes nothing. */
  readonly keepAliveMs: number;
  /** The pause between two checks of why a job has no machine. */
  readonly explainMs: number;
  /** The first pause after a failed request. It doubles up to `retryMaxMs`. */
  readonly retryMs: number;
  readonly retryMaxMs: number;
  /** A request fails when the server does nothing for this long. */
  readonly stallMs: number;
  /** Reporting the end of a job is abandoned when the server has not answered for this long. */
  readonly giveUpMs: number;
}

export const GITLAB_TIMES: GitlabTimes = {
  reviewMs: 500,
  intervalMs: 3_000,
  keepAliveMs: 30_000,
  explainMs: CHECK_EVERY_MS,
  retryMs: 1_000,
  retryMaxMs: 60_000,
  stallMs: 30_000,
  giveUpMs: 24 * 60 * 60_000,
};
