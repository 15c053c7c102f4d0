import { every, type Repeating } from '../../../node/platform/every.ts';
import type { Duty } from '../../../node/server/index.ts';
import type { ChangeEvent } from '../../../src/state/index.ts';
import { LeaderTasks } from '../controller/leader-tasks.ts';
import { GitlabTables } from '../state/tables.ts';
import { EventIntake } from './event-intake.ts';
import { FORGE_TIMES, type ForgeContext } from './forge-context.ts';
import { Notifier } from './notifier.ts';
import { StatusReporter } from './status-reporter.ts';
import { Superseder } from './superseder.ts';

/** A part of the leader's work. It finds what to do in the replicated state, and only remembers what saves requests. */
interface ForgeTask {
  readonly hasWork: boolean;
  work(signal: AbortSignal): Promise<void>;
}

/** Makes the leader start the pipelines of connected repositories, post their statuses, and send notifications. */
export class ForgeDuty implements Duty {
  readonly #context: ForgeContext;
  readonly #leader: LeaderTasks;
  /** The tasks by their names. `version` is their encrypted secret, so that a new token does not wait out a pause. */
  #tasks = new Map<string, { readonly version: string | null; readonly task: ForgeTask }>();
  #timer: Repeating | null = null;
  #soon: NodeJS.Immediate | null = null;

  constructor(context: ForgeContext) {
    this.#context = context;
    this.#leader = new LeaderTasks(context, { retryMs: FORGE_TIMES.retry.minMs });
  }

  start(): void {
    this.#timer = every(FORGE_TIMES.reviewMs, () => this.#review());
  }

  stop(): void {
    this.#timer?.stop();
    this.#timer = null;
    this.#leader.stop();
  }

  changed(changes: readonly ChangeEvent[]): void {
    if (
      this.#soon !== null ||
      !changes.some((change) => change.kind === 'internal' && change.table === 'repositoryEvent')
    )
      return;
    this.#soon = setImmediate(() => {
      this.#soon = null;
      if (this.#timer !== null) this.#review();
    });
  }

  roleChanged(): void {
    // Another leader may post statuses from now on, so nothing that the tasks remember stays true.
    this.#leader.stop();
    this.#tasks.clear();
  }

  #review(): void {
    if (this.#leader.leadership() === null) return;
    const context = this.#context;
    const { repositories, alerts, notifyTargets } = context.replica.state.of(GitlabTables);
    const before = this.#tasks;
    this.#tasks = new Map();
    const keep = (name: string, version: string | null, create: () => ForgeTask): void => {
      const known = before.get(name);
      const task = known?.version === version ? known.task : create();
      this.#tasks.set(name, { version, task });
      if (task.hasWork) this.#leader.start(name, (signal) => task.work(signal));
    };
    for (const { id, sealed } of repositories.values()) {
      keep(`events ${id}`, sealed, () => new EventIntake(context, id));
      keep(`statuses ${id}`, sealed, () => new StatusReporter(context, id));
      keep(`superseding ${id}`, sealed, () => new Superseder(context, id));
    }
    for (const project of alerts.by.unsent.terms().map(String))
      keep(
        `notifications ${project}`,
        notifyTargets.get(project)?.sealed ?? null,
        () => new Notifier(context, project),
      );
  }
}
