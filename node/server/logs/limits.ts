import { MAX_COPIED_LOGS } from '../p2p/open-messages.ts';

const MIB = 1024 * 1024;

/** Internal limits of archiving logs. */
export const LOG_ARCHIVE_LIMITS = {
  /** Running jobs whose logs are checked before the event loop runs again. */
  jobsPerTurn: 64,
  /** A log up to this size is part of the entry that ends its attempt, as long as all of one report fit the second. */
  shortLogBytes: 4096,
  shortLogsBytes: 128 * 1024,
  /** A short log of more bytes than this moves from the state to a blob afterwards. */
  stayingLogBytes: 256,
  /** A longer log is stored alone before its end. This many of them are remembered, in case an end is repeated. */
  longLogBytes: MIB,
  longLogs: 256,
  /** How long the first log of an archive waits for others. */
  gatherMs: 1000,
  /** The largest number of attempts that wait to be archived. Further ones are found on disk once these are done. */
  waiting: 40_000,
  /** How often logs of running jobs are copied to another node, and how long a job runs before the first copy. */
  copyEveryMs: 1000,
  copyAfterMs: 1000,
  /** Logs in one request, whose size is limited. The others follow in another round. */
  copiesPerRequest: 2000,
  /** Bytes copied from one machine in one round. */
  copyBytes: 4 * MIB,
  copyMs: 10_000,
  /** Bytes copied of one log. The rest exists only on its machine. */
  copiedLogBytes: 64 * MIB,
  /** Attempts that are copied to one node, and the space for their copies. */
  copies: MAX_COPIED_LOGS,
  copiedBytes: 4 * 1024 * MIB,
  /** A reachable machine archives the logs of its ended attempts within this time. */
  ownMachineMs: 60_000,
  retryMs: 1000,
  retryMsMax: 60_000,
  /** How often a log is tried again after a refusal, as opposed to a temporary failure. */
  tries: 5,
} as const;

export type LogArchiveLimits = Readonly<Record<keyof typeof LOG_ARCHIVE_LIMITS, number>>;
