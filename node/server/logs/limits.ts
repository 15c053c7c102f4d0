import { MAX_COPIED_LOGS } from '../p2p/open-messages.ts';

const MIB = 1024 * 1024;

/** Internal limits of archiving logs. */
export const LOG_ARCHIVE_LIMITS = {
  /** The number of running jobs whose logs are checked before yielding to the event loop. */
  jobsPerTurn: 64,
  /** A log of up to this many bytes is stored in the entry that ends its attempt. */
  shortLogBytes: 4096,
  /** The total bytes of the short logs of one report. Further logs go into a blob. */
  shortLogsBytes: 128 * 1024,
  /** A short log of more bytes than this moves from the state to a blob afterwards. */
  stayingLogBytes: 256,
  /** A log of more bytes than this is stored in an archive of its own before its end is proposed. */
  longLogBytes: MIB,
  /** The number of archives of long logs that are remembered, in case an end is repeated. */
  longLogs: 256,
  /** How long the first log of an archive waits for others. */
  gatherMs: 1000,
  /** The largest number of attempts that wait to be archived. Further ones are found on disk once these are done. */
  waiting: 40_000,
  /** How often logs of running jobs are copied to another node, and how long a job runs before the first copy. */
  copyEveryMs: 1000,
  copyAfterMs: 1000,
  /** The number of logs in one request, whose size is limited. The other logs follow in another round. */
  copiesPerRequest: 2000,
  /** The most bytes that are copied from one machine in one round. */
  copyBytes: 4 * MIB,
  copyMs: 10_000,
  /** The most bytes that are copied of one log. The rest exists only on its machine. */
  copiedLogBytes: 64 * MIB,
  /** The number of attempts whose logs one node copies, and the total space for these copies. */
  copies: MAX_COPIED_LOGS,
  copiedBytes: 4 * 1024 * MIB,
  /** A reachable machine archives the logs of its ended attempts within this time. */
  ownMachineMs: 60_000,
  retryMs: 1000,
  retryMsMax: 60_000,
  /**
   * The maximum number of tries to archive a log after errors other than a `Fault`. Faults are retried without limit.
   */
  tries: 5,
} as const;

export type LogArchiveLimits = Readonly<Record<keyof typeof LOG_ARCHIVE_LIMITS, number>>;
