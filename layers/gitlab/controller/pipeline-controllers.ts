import { SYSTEM } from '../../../src/access/auth.ts';
import { secretKey } from '../../../src/access/secret.ts';
import { Rejection } from '../../../src/base/errors.ts';
import type { GroupId } from '../../../src/base/ids.ts';
import type { Pipeline } from '../rules/pipelines/pipeline.ts';
import type { ChangeEvent } from '../../../src/state/index.ts';
import type { NotePipelineCommand } from '../state/pipeline-commands.ts';
import { every, type Repeating } from '../../../node/platform/every.ts';
import { revealSecret } from '../../../node/server/index.ts';
import { GitlabTables } from '../state/tables.ts';
import type { PipelineContext } from './pipeline-context.ts';
import { type ControllerDependencies, PipelineController } from './pipeline-controller.ts';
import type { ChildSecretsAndHosts, NodeCalls } from './thread/calls.ts';

const REVIEW_MS = 1000;
/** The counts of running pipelines are written in turn, at most this many at each review. */
const SUMMARIES_PER_REVIEW = 20;

/** Keeps a controller for each pipeline with the status `running` or with estimated counts, while this node leads. */
export class PipelineControllers {
  /** The calls that a thread may make. Once a task has ended, its updates are ignored and it gets no secrets. */
  readonly calls: NodeCalls = {
    activity: async (task, activity) => this.#tasks.get(task)?.setActivity(activity),
    progress: async (task, progress) => this.#tasks.get(task)?.report(progress),
    childSources: async (task) => this.#childSources(task),
    jobSecrets: async (task, names, since) => this.#jobSecrets(task, names, since),
    warn: async (task, job, reason) => {
      const pipeline = this.#tasks.get(task)?.pipeline.id;
      this.#dependencies.logger.warn({ pipeline, job, reason }, 'a JUnit report could not be recorded');
    },
  };
  readonly #dependencies: ControllerDependencies;
  /** The controllers by pipeline, beginning with the one whose summary was written longest ago. */
  readonly #controllers = new Map<GroupId, PipelineController>();
  /** The controllers by the numbers of their current tasks in threads. */
  readonly #tasks = new Map<number, PipelineController>();
  #timer: Repeating | null = null;
  #role: 'follows' | 'catchesUp' | 'leads' | 'stopped' = 'follows';
  #lastTask = 0;

  constructor(context: PipelineContext & Pick<ControllerDependencies, 'threads'>) {
    this.#dependencies = { ...context, register: (controller) => this.#register(controller) };
  }

  start(): void {
    this.#timer = every(REVIEW_MS, () => this.#review());
    this.roleChanged();
  }

  stop(): void {
    this.#timer?.stop();
    this.#stopDriving('stopped');
  }

  roleChanged(): void {
    if (this.#role === 'stopped') return;
    if (!this.#dependencies.replica.isLeader) this.#stopDriving('follows');
    else if (this.#role === 'follows') void this.#takeOver();
  }

  /** Passes the changes of an entry on to the controllers. Must return quickly, because consensus waits for it. */
  changed(changes: readonly ChangeEvent[], index: number): void {
    if (this.#role !== 'leads') return;
    for (const change of changes) {
      if (change.kind === 'pipeline') this.#syncController(change.id);
      else if (change.kind === 'group') this.#controllers.get(change.id)?.changed(change, index);
      else if (change.kind === 'job' && change.job.plan.group !== null)
        this.#controllers.get(change.job.plan.group)?.changed(change, index);
    }
  }

  async #takeOver(): Promise<void> {
    const { replica } = this.#dependencies;
    this.#role = 'catchesUp';
    // A new leader must first apply what its predecessor has written. If that fails, `#review` tries again.
    const hasCaughtUp = await replica.barrier().then(
      () => true,
      () => false,
    );
    if (this.#role !== 'catchesUp') return;
    this.#role = hasCaughtUp && replica.isLeader ? 'leads' : 'follows';
    if (this.#role === 'leads')
      for (const id of replica.state.of(GitlabTables).pipelines.keys()) this.#syncController(id);
  }

  #stopDriving(role: 'follows' | 'stopped'): void {
    this.#role = role;
    for (const controller of this.#controllers.values()) controller.stop();
    this.#controllers.clear();
  }

  /** Starts, replaces or stops the controller of a pipeline, so that it matches the state. */
  #syncController(id: GroupId): void {
    const pipeline = this.#dependencies.replica.state.of(GitlabTables).pipelines.get(id);
    const known = this.#controllers.get(id);
    const needsController = pipeline !== undefined && (pipeline.status === 'running' || pipeline.isEstimate === true);
    if (needsController && known?.pipeline.epoch === pipeline.epoch) return;
    known?.stop();
    this.#controllers.delete(id);
    if (!needsController) return;
    const controller = new PipelineController(this.#dependencies, pipeline);
    this.#controllers.set(id, controller);
    // The start is deferred, because starting a thread takes too long while an entry is being applied.
    setImmediate(() => controller.start());
  }

  #review(): void {
    this.roleChanged();
    const summaries: NotePipelineCommand[] = [];
    for (const [id, controller] of Array.from(this.#controllers)) {
      controller.checkOwner();
      const summary = summaries.length < SUMMARIES_PER_REVIEW ? controller.summary() : null;
      if (summary === null) continue;
      summaries.push(summary);
      this.#controllers.delete(id);
      this.#controllers.set(id, controller);
    }
    // A summary that is lost is written at a later review.
    if (summaries.length > 0) this.#dependencies.replica.propose(SYSTEM, summaries).catch(() => undefined);
  }

  #register(controller: PipelineController): ReturnType<ControllerDependencies['register']> {
    const number = (this.#lastTask += 1);
    this.#tasks.set(number, controller);
    return { number, [Symbol.dispose]: () => void this.#tasks.delete(number) };
  }

  #pipelineOf(task: number): Pipeline {
    const pipeline = this.#tasks.get(task)?.pipeline;
    if (pipeline === undefined) throw new Rejection('notFound', 'the pipeline is no longer driven here');
    return pipeline;
  }

  /**
   * Returns the values of secrets of a pipeline's project, or `unknown` if one is missing or has changed after `since`.
   */
  #jobSecrets(task: number, names: readonly string[], since: number): readonly string[] | 'unknown' {
    const { project } = this.#pipelineOf(task);
    const {
      replica: { state },
      sealer,
    } = this.#dependencies;
    const values = names.flatMap((name) => {
      const { changedAt = Infinity } = state.secrets.get(secretKey({ project, name })) ?? {};
      const secret = changedAt > since ? null : revealSecret({ state, sealer }, { project, name });
      return secret?.kind === 'ready' ? [secret.value] : [];
    });
    return values.length === names.length ? values : 'unknown';
  }

  /**
   * Returns the secrets and hosts with which a child pipeline is evaluated. Only the secrets that the state lists for
   * the pipeline are revealed, because a client wrote the pipeline's record and could name any secret in it.
   */
  #childSources(task: number): ChildSecretsAndHosts {
    const pipeline = this.#pipelineOf(task);
    const { replica, sealer } = this.#dependencies;
    const { project } = pipeline;
    const secrets = pipeline.secrets.flatMap((name) => {
      const secret = revealSecret({ state: replica.state, sealer }, { project, name });
      return secret.kind === 'ready' ? [[name, secret.value] as const] : [];
    });
    const group = replica.state.groups.get(pipeline.id);
    // A fork without a network could send and get data through the includes of a generated child.
    const isOffline = group?.trust === 'fork' && group.rights?.job?.network === 'none';
    const allowed = replica.state.of(GitlabTables).pipelineSettings.get(project)?.allowIncludes ?? [];
    return { secrets: new Map(secrets), hosts: isOffline ? [] : allowed };
  }
}
