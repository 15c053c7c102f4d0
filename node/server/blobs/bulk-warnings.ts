import { errorMessage } from '../../../src/base/errors.ts';
import type { NodeWarnings } from '../../platform/node-warnings.ts';
import { isBucketFault } from '../../platform/object-storage/await-bucket.ts';
import { isUnavailable } from '../../worker/files/file-failures.ts';
import type { BlobMembership } from '../../blobs/index.ts';

/** How long the warning stays after a failed write. This is longer than the time between two tries of a waiting job. */
const SHOWN_MS = 2 * 60_000;

/**
 * Warns while outputs or logs cannot be copied to other members, which keeps their jobs `running`. Consensus has its
 * own port, so the members may all seem healthy.
 */
export class CopiesWarning {
  readonly #warnings: Pick<NodeWarnings, 'set'>;
  #timer: NodeJS.Timeout | undefined;

  constructor(warnings: Pick<NodeWarnings, 'set'>) {
    this.#warnings = warnings;
  }

  /**
   * Sets or clears the warning once a write has ended.
   * @param write a write of outputs or logs, which resolves with null if there was nothing to store
   */
  observe(write: Promise<unknown>): void {
    write.then(
      (stored) => stored !== null && this.#set(null),
      (error: unknown) => {
        // The bucket has a warning of its own.
        if (!isUnavailable(error) || isBucketFault(error)) return;
        this.#set(
          `outputs or logs of jobs wait until the members reach each other's --bulk port: ${errorMessage(error)}`,
        );
      },
    );
  }

  #set(detail: string | null): void {
    clearTimeout(this.#timer);
    this.#warnings.set('bulkUnreachable', detail);
    if (detail !== null) this.#timer = setTimeout(() => this.#set(null), SHOWN_MS).unref();
  }
}

/**
 * Warns if the blob thread listens on another port than the configured one. The thread chooses a free port if the
 * configured one is in use, and a firewall may block that. This call makes the thread listen, so make it only when
 * there are other members.
 * @param port the configured port, or 0 for any
 * @throws as `bulkAddresses`
 */
export async function checkBulkPort(
  {
    blobs,
    warnings,
  }: { readonly blobs: Pick<BlobMembership, 'bulkAddresses'>; readonly warnings: Pick<NodeWarnings, 'set'> },
  port: number,
): Promise<void> {
  if (port === 0) return;
  const { addresses } = await blobs.bulkAddresses();
  const used = Number(/\/tcp\/(\d+)/.exec(addresses[0] ?? '')?.[1] ?? port);
  const detail = `the port ${port} of --bulk was in use, so other members must reach the port ${used} for blobs`;
  warnings.set('bulkPortInUse', used === port ? null : detail);
}
