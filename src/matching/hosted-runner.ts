import type { TokenId } from '../base/ids.ts';
import type { Timestamp } from '../base/time.ts';

/** What the cluster knows of a runner that is not a member: it has no replica, and asks any node for its jobs. */
export interface HostedRunner {
  /** The name that users see. */
  readonly name: string;
  /** The token with which it talks to the nodes. */
  readonly token: TokenId;
  /** The maximum number of jobs that the runner runs at the same time. */
  readonly maxJobs: number;
  /**
   * With `uncounted`, the runner itself decides whether it has room for another job. The demands of jobs are then not
   * compared with its total, which is zero.
   */
  readonly resources: 'counted' | 'uncounted';
  /**
   * The timeout after which the runner is lost if no node has heard from it. A job is lost when the runner has not
   * reported on it for the same time.
   */
  readonly silenceMs: number;
  /** When the runner was declared lost. Its record is removed a day later. */
  readonly lostAt?: Timestamp;
}

/** A hosted runner with this label runs only jobs that ask for its value. */
export const EXECUTOR_LABEL = 'executor';

/** The settings that a token for hosted runners gives to every runner that uses it. */
export interface RunnerTerms {
  /** The protocol that the runners speak. */
  readonly protocol: 'gitlab';
  /** The labels that the runners get in addition to those of their machines. */
  readonly labels: Readonly<Record<string, string>>;
  /** The maximum number of jobs that each runner runs at the same time. */
  readonly maxJobs: number;
  /** How long a runner's request for work is held open while no job is available (long polling). */
  readonly waitMs: number;
}
