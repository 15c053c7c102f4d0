import { SYSTEM } from '../../../src/access/auth.ts';
import { Fault } from '../../../src/base/errors.ts';
import type { NodeId } from '../../../src/base/ids.ts';
import type { Command, CommandResult } from '../../../src/state/proposal.ts';
import type { Replica } from '../replica/replica.ts';
import { type Runtime, SYSTEM_RUNTIME } from '../replica/runtime.ts';

/** A proposal takes no further report once it has this many commands. They fit into an entry also with short logs. */
const PROPOSAL_COMMANDS = 512;
/** The commands of one worker that wait for their result. */
const WORKER_COMMANDS_MAX = 2048;

interface Report extends PromiseWithResolvers<readonly CommandResult[]> {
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
  readonly #runtime: Pick<Runtime, 'soon'>;
  readonly #waiting = new Map<NodeId, Report[]>();
  readonly #counts = new Map<NodeId, number>();
  #isBusy = false;

  constructor(replica: Pick<Replica, 'propose'>, runtime: Pick<Runtime, 'soon'> = SYSTEM_RUNTIME) {
    this.#runtime = runtime;
    this.#replica = replica;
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
    const report = { worker, commands, followOn, ...Promise.withResolvers<readonly CommandResult[]>() };
    this.#waiting.set(worker, [...(this.#waiting.get(worker) ?? []), report]);
    this.#count(worker, commands.length);
    this.#proposeSoon();
    try {
      return await report.promise;
    } finally {
      this.#count(worker, -commands.length);
    }
  }

  #count(worker: NodeId, change: number): void {
    const count = (this.#counts.get(worker) ?? 0) + change;
    if (count === 0) this.#counts.delete(worker);
    else this.#counts.set(worker, count);
  }

  #proposeSoon(): void {
    if (this.#isBusy || this.#waiting.size === 0) return;
    this.#isBusy = true;
    this.#runtime.soon(() => void this.#proposeNext());
  }

  async #proposeNext(): Promise<void> {
    const reports = this.#take();
    try {
      const placements = reports.find(({ followOn }) => followOn !== undefined)?.followOn?.() ?? [];
      const all = [...reports.flatMap(({ commands }) => commands), ...placements];
      const results = [...(await this.#replica.propose(SYSTEM, all))];
      for (const { commands, resolve } of reports) resolve(results.splice(0, commands.length));
    } catch (error) {
      for (const { reject } of reports) reject(error);
    } finally {
      this.#isBusy = false;
      this.#proposeSoon();
    }
  }

  #take(): readonly Report[] {
    const taken: Report[] = [];
    let count = 0;
    // A worker with further reports is added again at the end, where this loop reaches it again.
    for (const [worker, [first, ...rest]] of this.#waiting) {
      if (count >= PROPOSAL_COMMANDS) break;
      this.#waiting.delete(worker);
      if (rest.length > 0) this.#waiting.set(worker, rest);
      if (first === undefined) continue;
      taken.push(first);
      count += first.commands.length;
    }
    return taken;
  }
}
