import { unreachable } from '../../../src/base/errors.ts';
import type { JobTrees, TreeCall, TreeResults } from '../api/job-trees.ts';

/** Answers `JobTrees` calls from another thread. */
export class TreeCalls {
  readonly #trees: JobTrees;
  readonly #running = new Map<number, AbortController>();

  constructor(trees: JobTrees) {
    this.#trees = trees;
  }

  /** @param id the id of the call, by which it can be aborted @throws as `JobTrees` */
  async carryOut(id: number, call: TreeCall): Promise<TreeResults[TreeCall['method']]> {
    switch (call.method) {
      case 'materialise': {
        const abandoned = new AbortController();
        this.#running.set(id, abandoned);
        try {
          await this.#trees.materialise(call.parts, call.folder, abandoned.signal, call.sharing);
          return null;
        } finally {
          this.#running.delete(id);
        }
      }
      case 'abandon':
        this.#running.get(call.call)?.abort();
        return null;
      case 'keep':
        return this.#trees.keep(call.places);
      case 'checkDisk':
        return await this.#trees.checkDisk(call.removable);
      default:
        return unreachable(call);
    }
  }
}
