import type { Logger } from 'pino';
import type { CoreServices, Replica, SecretSealer } from '../../../node/server/index.ts';
import type { PipelineEvaluation } from '../controller/pipeline-evaluation.ts';
import type { ForgeAccess } from './forge-access.ts';

/** The parts of its member that the work with forges uses. */
export interface ForgeContext {
  readonly replica: Pick<Replica, 'isLeader' | 'state' | 'propose' | 'barrier'> & {
    readonly applier: { readonly applied: number };
  };
  readonly core: Pick<CoreServices, 'jobs' | 'logs' | 'state'>;
  readonly sealer: Pick<SecretSealer, 'seal' | 'open'>;
  readonly logger: Logger;
  readonly monotonicNow: () => number;
  readonly forges: ForgeAccess;
  readonly evaluation: () => PipelineEvaluation;
}

/** The intervals of the work with forges. */
export const FORGE_TIMES = {
  /** How soon the leader notices that a job has ended or that a pause is over. */
  reviewMs: 250,
  /** How often the leader compares all refs of a repository with the forge. */
  pollMs: 60_000,
  /** How long an event of a branch waits for the deliveries that are missing before it. */
  deliveryMs: 15_000,
  /** How long the API of a forge may take to know a branch that git has. */
  recordMs: 5 * 60_000,
  /** How long after its last change a commit's statuses are read back. */
  verifyMs: 10_000,
  /** How long the forge may take to store a status whose request has failed, or was sent by a former leader. */
  doubtMs: 5 * 60_000,
  /** How long the statuses of a commit that the forge may have deleted are posted again. */
  giveUpMs: 24 * 60 * 60 * 1000,
  /** The pauses after failures. */
  retry: { minMs: 1000, maxMs: 30_000 },
} as const;
