import type { TokenId } from '../base/ids.ts';
import type { Timestamp } from '../base/time.ts';

/** What the cluster knows of a runner that is not a member: it has no replica, and asks any node for its jobs. */
export interface HostedRunner {
  /** Its name for users. */
  readonly name: string;
  /** The token with which it talks to the nodes. */
  readonly token: TokenId;
  /** Jobs that it runs at the same time. */
  readonly maxJobs: number;
  /**
   * `uncounted`: it decides itself whether it has room for another job, so the demands of jobs are not compared with its
   * total, which is zero.
   */
  readonly resources: 'counted' | 'uncounted';
  /** It is lost when no node has heard from it for so long, and so is a job that it does not report about. */
  readonly silenceMs: number;
  /** When it was declared lost. Its record is removed a day later. */
  readonly lostAt?: Timestamp;
}

/** A hosted runner with this label runs only jobs that ask for its value. */
export const EXECUTOR_LABEL = 'executor';

/** What a token says about the runners that use it. */
export interface RunnerTerms {
  /** The protocol that they speak. */
  readonly protocol: 'gitlab';
  /** Their labels, besides those of their machines. */
  readonly labels: Readonly<Record<string, string>>;
  /** Jobs that each of them runs at the same time. */
  readonly maxJobs: number;
  /** How long a request for a job waits for one. */
  readonly waitMs: number;
}
