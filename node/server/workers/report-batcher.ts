import { SYSTEM } from '../../../src/access/auth.ts';
import { Batcher, type Waiting } from '../../../src/async/batcher.ts';
import { Fault } from '../../../src/base/errors.ts';
import type { NodeId } from '../../../src/base/ids.ts';
import type { Command, CommandResult } from '../../../src/state/index.ts';
import type { Replica } from '../replica/replica.ts';
import { type Runtime, SYSTEM_RUNTIME } from '../replica/runtime.ts';

/** A proposal accepts no further report once it has this many commands. They fit into an entry even with short logs. */
const PROPOSAL_COMMANDS = 512;
/** The most commands of one worker that may wait for their result. */
const WORKER_COMMANDS_MAX = 2048;

interface Report {
  readonly worker: NodeId;
  readonly commands: readonly Command[];
  readonly followOn: (() => readonly Command[]) | undefined;
}

/**
 * Proposes the reports of all workers of this member together. One proposal is made at a time, and workers take turns
 * in it, so that none can delay the others by sending much.
 */
export class ReportBatcher {
  readonly #replica: Pick<Replica, 'propose'>;
  readonly #batcher: Batcher<Report, ReadonlyMap<Report, readonly CommandResult[]>>;
  /** How many commands of each worker wait for their result. Workers take turns in the order of this map. */
  readonly #counts = new Map<NodeId, number>();

  constructor(replica: Pick<Replica, 'propose'>, runtime: Pick<Runtime, 'soon'> = SYSTEM_RUNTIME) {
    this.#replica = replica;
    this.#batcher = new Batcher((reports) => this.#proposeBatch(reports), {
      gather: () => new Promise<void>((resolve) => runtime.soon(resolve)),
      select: (waiting) => this.#selectInTurns(waiting),
    });
  }

  /**
   * @param followOn returns placements on the capacity that the commands free. Only one report of a proposal gets
   *   them, because all would choose the same jobs. The leader serves the other workers in one round.
   * @throws as `Replica.propose`
   */
  async propose(
    worker: NodeId,
    commands: readonly Command[],
    followOn?: () => readonly Command[],
  ): Promise<readonly CommandResult[]> {
    if (commands.length === 0) return [];
    if ((this.#counts.get(worker) ?? 0) + commands.length > WORKER_COMMANDS_MAX)
      throw new Fault('overloaded', `more than ${WORKER_COMMANDS_MAX} reports of this worker wait for the leader`);
    const report = { worker, commands, followOn };
    this.#count(worker, commands.length);
    try {
      return (await this.#batcher.add(report)).get(report) ?? [];
    } finally {
      this.#count(worker, -commands.length);
    }
  }

  #count(worker: NodeId, change: number): void {
    const count = (this.#counts.get(worker) ?? 0) + change;
    if (count === 0) this.#counts.delete(worker);
    else this.#counts.set(worker, count);
  }

  async #proposeBatch(reports: readonly Report[]): Promise<ReadonlyMap<Report, readonly CommandResult[]>> {
    const placements = reports.find(({ followOn }) => followOn !== undefined)?.followOn?.() ?? [];
    const all = [...reports.flatMap(({ commands }) => commands), ...placements];
    const results = [...(await this.#replica.propose(SYSTEM, all))];
    return new Map(reports.map((report) => [report, results.splice(0, report.commands.length)]));
  }

  #selectInTurns(waiting: Iterable<Waiting<Report>>): readonly Waiting<Report>[] {
    const byWorker = Map.groupBy(waiting, ({ item }) => item.worker);
    const batch: Waiting<Report>[] = [];
    let commands = 0;
    for (const [worker, count] of this.#counts) {
      const next = byWorker.get(worker)?.shift();
      if (next === undefined) continue;
      batch.push(next);
      // Move the worker to the end of the map, so that this loop reaches it again after all the others.
      this.#counts.delete(worker);
      this.#counts.set(worker, count);
      commands += next.item.commands.length;
      if (commands >= PROPOSAL_COMMANDS) break;
    }
    return batch;
  }
}
