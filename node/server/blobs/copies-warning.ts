import { errorMessage } from '../../../src/base/errors.ts';
import type { NodeWarnings } from '../../platform/node-warnings.ts';
import { isUnavailable } from '../../worker/files/file-failures.ts';

/** Longer than the time between two tries of a job that waits. */
const SHOWN_MS = 2 * 60_000;

/** Shows operators why jobs stay `running`. Consensus has its own port, so the members may all seem healthy. */
export class CopiesWarning {
  readonly #warnings: Pick<NodeWarnings, 'set'>;
  #timer: NodeJS.Timeout | undefined;

  constructor(warnings: Pick<NodeWarnings, 'set'>) {
    this.#warnings = warnings;
  }

  /** @param write of outputs or logs; it resolves with null if there was nothing to store */
  observe(write: Promise<unknown>): void {
    write.then(
      (stored) => stored !== null && this.#set(null),
      (error: unknown) => {
        if (!isUnavailable(error)) return;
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
