import type { Logger } from 'pino';

/** The conditions in which a node is degraded and needs its operator. See docs/operations/troubleshooting.md. */
export const NODE_WARNING_CODES = [
  'limitsNotEnforced',
  'isolationMissing',
  'sandboxPathMissing',
  'keyInSandbox',
  'jobUserBlocked',
  'devicesUnusable',
  'devicesExposed',
  'runnerOutdated',
  'commandLineMissing',
  'credentialsLeft',
  'noLogReserve',
  'bulkPortInUse',
  'bulkUnreachable',
  'bucketFailing',
  'bucketDamaged',
  'bucketHeld',
  'protectionDropped',
  'certificateProblem',
  'settingDiffers',
  'limitNearlyFull',
  'projectNearlyFull',
  'historyCut',
  'staleImages',
  'keyRotationWaits',
  'keyRefused',
  'addressChanged',
  'memberCopied',
  'workerCopied',
  'tracesNotExported',
] as const;
export type NodeWarningCode = (typeof NODE_WARNING_CODES)[number];

/** One warning about a node. Its code is any string, because it may come from a member of a later version. */
export interface NodeWarning {
  readonly code: string;
  readonly detail: string;
}

/** The maximum length of a detail, which may quote the output of another program and is sent to other members. */
const DETAIL_LENGTH = 1_000;

/**
 * Collects the ways in which this node is currently degraded. Components report here, and not only to the log, because
 * `quorate cluster status` on any member shows these warnings. They are not stored, so a component must report again
 * after a restart.
 */
export class NodeWarnings {
  readonly #logger: Pick<Logger, 'info' | 'warn'>;
  readonly #current = new Map<string, NodeWarning>();

  constructor(logger: Pick<Logger, 'info' | 'warn'>) {
    this.#logger = logger;
  }

  /**
   * Replaces the warning with this code and subject, and logs the change if it is one.
   * @param detail what is wrong, why, and what to do; null if the condition is over. Everyone who may read the status
   *   of the cluster sees it.
   * @param subject distinguishes warnings with one code. It is one of a fixed set, such as the name of a setting.
   */
  set(code: NodeWarningCode, detail: string | null, subject = ''): void {
    const key = `${code} ${subject}`;
    const previous = this.#current.get(key);
    if (detail === null) {
      if (this.#current.delete(key)) this.#logger.info(previous, 'a warning about this node is resolved');
      return;
    }
    const warning = { code, detail: detail.length > DETAIL_LENGTH ? `${detail.slice(0, DETAIL_LENGTH - 1)}…` : detail };
    if (warning.detail === previous?.detail) return;
    this.#current.set(key, warning);
    this.#logger.warn(warning, 'this node needs attention');
  }

  /** Returns the current warnings, sorted by code and subject. */
  list(): readonly NodeWarning[] {
    return [...this.#current].toSorted(([one], [other]) => (one < other ? -1 : 1)).map(([, warning]) => warning);
  }
}
