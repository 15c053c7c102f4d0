import { z } from 'zod';
import { KeyedLock } from '../../../src/async/keyed-lock.ts';
import type { NomadOptions } from '../../../src/pools/driver-settings.ts';
import type { VariableSources } from '../../../src/pools/job-variables.ts';
import { type Driver, type DriverContext, EngineError, type EngineMachine, type MachineRequest } from '../driver.ts';
import { lastError, lastLines, OUTPUT_END_BYTES } from '../engine-output.ts';
import type { NomadEngine } from '../engines.ts';
import { workerScript } from '../worker-script.ts';
import { NomadApi } from './nomad-api.ts';
import { MACHINE_KEY, missingInJob, registeredJob, variablesInJob, workerJob } from './worker-job.ts';

const countsByReason = z.record(z.string(), z.number()).nullish();

/** The failed allocations of a plan or an evaluation, by task group. */
const failedAllocations = z
  .record(
    z.string(),
    z.object({
      NodesEvaluated: z.number(),
      ConstraintFiltered: countsByReason,
      DimensionExhausted: countsByReason,
      QuotaExhausted: z.array(z.string()).nullish(),
    }),
  )
  .nullish();

/** Returns why Nomad places no allocation, or null if it places one. */
function placementFailure(failed: z.output<typeof failedAllocations>): string | null {
  const [group] = Object.values(failed ?? {});
  if (group === undefined) return null;
  const reasons = [
    ...(group.NodesEvaluated === 0 ? ['no node is available in its datacenters and node pool'] : []),
    ...Object.entries(group.ConstraintFiltered ?? {}).map(([what, nodes]) => `"${what}" excludes ${nodesOf(nodes)}`),
    ...Object.entries(group.DimensionExhausted ?? {}).map(([what, nodes]) => `${what} exhausted on ${nodesOf(nodes)}`),
    ...(group.QuotaExhausted ?? []).map((what) => `quota exhausted: ${what}`),
  ];
  return reasons.join('; ') || 'no node fits';
}

/** Whether a node would take the allocation if it had room. */
function waitsForRoom(failed: z.output<typeof failedAllocations>): boolean {
  return Object.values(failed ?? {}).every((group) => Object.keys(group.DimensionExhausted ?? {}).length > 0);
}

function nodesOf(count: number): string {
  return count === 1 ? '1 node' : `${count} nodes`;
}

type Context = DriverContext<NomadOptions, NomadEngine>;
type Explanation = Pick<EngineMachine, 'message' | 'problem'>;

/** Nomad's limit on the size of a dispatch payload. */
const PAYLOAD_BYTES = 16 * 1024;
/** The time limit for all those requests of one `list` that only add messages. */
const MESSAGES_MS = 3_000;

const counts = z.object({ Complete: z.number(), Failed: z.number(), Lost: z.number() });
const jobs = z.array(
  z.object({
    ID: z.string(),
    Status: z.string(),
    Stop: z.boolean(),
    Meta: z.record(z.string(), z.string()).nullish(),
    JobSummary: z.object({ Summary: z.record(z.string(), counts).nullish() }).nullish(),
  }),
);
const plan = z.object({ FailedTGAllocs: failedAllocations });
const evaluations = z.array(plan.extend({ JobID: z.string() }));
const dispatched = z.object({ DispatchedJobID: z.string().min(1) });
const task = z.object({
  Failed: z.boolean(),
  Events: z.array(z.object({ Type: z.string(), DisplayMessage: z.string() })).nullish(),
});
const allocations = z.array(
  z.object({
    ID: z.string(),
    CreateIndex: z.number(),
    ClientStatus: z.string(),
    DesiredDescription: z.string().optional(),
    TaskStates: z.record(z.string(), task).nullish(),
  }),
);

export function openDriver(context: Context): Driver {
  return new NomadDriver(context);
}

/** Runs each machine as a job that is dispatched from a parameterized job. The payload is the worker's script. */
class NomadDriver implements Driver {
  readonly #context: Context;
  readonly #api: NomadApi;
  /** The id of the parameterized job. */
  readonly #parent: string;
  /** The prefix of the values of `MACHINE_KEY` that belong to this pool. */
  readonly #prefix: string;
  /** Keeps the parent job from being purged between its registration and a dispatch. */
  readonly #lock = new KeyedLock<string>((job) => job);

  constructor(context: Context) {
    const { clusterId, pool, options } = context;
    this.#context = context;
    this.#api = new NomadApi(context);
    this.#parent = options.job ?? `quorate-${pool}-${clusterId}`;
    this.#prefix = `${clusterId}:${pool}:`;
  }

  async check(request: MachineRequest, signal: AbortSignal): Promise<string> {
    await this.#payload(request, signal);
    const { options, settings } = this.#context;
    if (options.job !== undefined) return `The job ${options.job} of Nomad is suitable for workers.`;
    const id = `${this.#parent}-plan`;
    const body = { Job: workerJob(id, settings.machine, options, 'plain') };
    const { FailedTGAllocs } = await this.#api.json(
      { method: 'POST', path: `${jobPath(id)}/plan`, body },
      plan,
      signal,
    );
    const failure = placementFailure(FailedTGAllocs);
    return `Nomad would accept the job, ${failure === null ? 'and has room for it' : `but cannot place it now: ${failure}`}.`;
  }

  async start(request: MachineRequest, signal: AbortSignal): Promise<{ readonly id: string }> {
    const { options, settings } = this.#context;
    const body = {
      Payload: await this.#payload(request, signal),
      Meta: { [MACHINE_KEY]: this.#prefix + request.name },
    };
    const path = jobPath(this.#parent);
    return this.#lock.run(this.#parent, async () => {
      if (options.job === undefined) {
        const Job = workerJob(this.#parent, settings.machine, options, 'parameterized');
        await this.#api.text({ method: 'POST', path, body: { Job } }, signal);
      }
      const query = { idempotency_token: request.name };
      const answer = await this.#api.json(
        { method: 'POST', path: `${path}/dispatch`, query, body },
        dispatched,
        signal,
      );
      return { id: answer.DispatchedJobID };
    });
  }

  async list(signal: AbortSignal): Promise<readonly EngineMachine[]> {
    const machines = await this.#listMachines(signal);
    const soon = AbortSignal.any([signal, AbortSignal.timeout(MESSAGES_MS)]);
    const isWaiting = machines.some(({ state }) => state === 'pending');
    // The remaining requests only add explanations, so their failures must not fail the list.
    const blocked = isWaiting ? await this.#explainBlocked(soon).catch(() => null) : null;
    const explained: EngineMachine[] = [];
    for (const machine of machines) {
      const { id, state } = machine;
      const isOver = state === 'ended' || state === 'stopping';
      // An ended machine is listed without a message if Nomad does not explain it in time.
      const message = isOver ? await this.#whyEnded(id, soon).catch(() => undefined) : undefined;
      explained.push({ ...machine, ...(state === 'pending' && blocked?.get(id)), ...(message && { message }) });
    }
    return explained;
  }

  /**
   * Purges the machine's job. Nomad ends the task of a purged job as if it were stopped, and then removes its folder.
   */
  async stop(target: Pick<EngineMachine, 'id' | 'name'>, signal: AbortSignal): Promise<void> {
    await this.#lock.run(this.#parent, async () => {
      const machines = await this.#listMachines(signal);
      const ids = machines.filter(({ id, name }) => id === target.id || name === target.name).map(({ id }) => id);
      // The parent job is purged with the last machine, and before it, so that a failure leaves a machine for which
      // `stop` is retried.
      if (ids.length === machines.length && this.#context.options.job === undefined) ids.unshift(this.#parent);
      for (const id of ids)
        await this.#api.text({ method: 'DELETE', path: jobPath(id), query: { purge: 'true' } }, signal);
    });
  }

  /**
   * Lists the pool's machines. They are found by their metadata and not by their parent, which changes with the option
   * `job`.
   */
  async #listMachines(signal: AbortSignal): Promise<EngineMachine[]> {
    const filter = `"${MACHINE_KEY}" in Meta`;
    const found = await this.#api.json({ path: 'jobs', query: { meta: 'true', filter } }, jobs, signal);
    return found.flatMap(({ ID, Status, Stop, Meta, JobSummary }): EngineMachine[] => {
      const owner = Meta?.[MACHINE_KEY] ?? '';
      if (owner === '' && ID.startsWith(`${this.#parent}/dispatch-`))
        throw new EngineError('unreachable', 'Nomad lists the jobs of this pool without their metadata; upgrade it');
      if (!owner.startsWith(this.#prefix)) return [];
      let state: EngineMachine['state'] = Status === 'pending' ? 'pending' : 'running';
      // Nomad replaces an evicted allocation, but only the first allocation can join the cluster. So the machine has
      // ended once an allocation has.
      const groups = Object.values(JobSummary?.Summary ?? {});
      const hasRun = groups.length > 0 && groups.every(({ Complete, Failed, Lost }) => Complete + Failed + Lost > 0);
      if (Status === 'dead' || hasRun) state = 'ended';
      else if (Stop) state = 'stopping';
      return [{ id: ID, name: owner.slice(this.#prefix.length), state }];
    });
  }

  async #explainBlocked(signal: AbortSignal): Promise<ReadonlyMap<string, Explanation>> {
    const found = await this.#api.json({ path: 'evaluations', query: { status: 'blocked' } }, evaluations, signal);
    const explainBlock = (failed: z.output<typeof failedAllocations>): Explanation => ({
      message: `Nomad cannot place the job: ${placementFailure(failed) ?? 'no node fits'}`,
      // The problem is not `refused`, because an autoscaler may add a node for a blocked job.
      ...(!waitsForRoom(failed) && { problem: 'shortage' }),
    });
    return new Map(found.map(({ JobID, FailedTGAllocs }) => [JobID, explainBlock(FailedTGAllocs)]));
  }

  async #whyEnded(id: string, signal: AbortSignal): Promise<string | undefined> {
    const all = await this.#api.json({ path: `${jobPath(id)}/allocations` }, allocations, signal);
    const [allocation] = all.toSorted((a, b) => a.CreateIndex - b.CreateIndex);
    if (allocation === undefined) return undefined;
    const why = allocation.DesiredDescription ? ` (${lastLines(allocation.DesiredDescription)})` : '';
    const summary = `the allocation ${allocation.ID.slice(0, 8)} of Nomad is ${allocation.ClientStatus}${why}`;
    const [name, failed] = Object.entries(allocation.TaskStates ?? {}).find(([, { Failed }]) => Failed) ?? [];
    if (name === undefined) return summary;
    const event = failed?.Events?.findLast(({ Type }) => /Fail|Terminated/.test(Type));
    const query = { task: name, type: 'stderr', origin: 'end', offset: String(OUTPUT_END_BYTES), plain: 'true' };
    // The summary is still useful if the task's log cannot be read.
    const output = await this.#api.text({ path: `client/fs/logs/${allocation.ID}`, query }, signal).catch(() => '');
    return [summary, lastLines(event?.DisplayMessage ?? ''), lastError(output)]
      .filter((part) => part !== '')
      .join(': ');
  }

  /**
   * Returns where the task's variables come from, and checks the user's own job if the pool names one. Without an
   * image, a task inherits the variables of Nomad's agent.
   */
  async #variables(signal: AbortSignal): Promise<VariableSources> {
    const { options } = this.#context;
    if (options.job === undefined) return { others: options.image === undefined ? 'unknown' : 'image' };
    const job = await this.#api.json({ path: jobPath(this.#parent) }, registeredJob, signal);
    const missing = missingInJob(job);
    if (missing.length > 0) throw new EngineError('refused', `the job ${this.#parent} needs ${missing.join('; ')}`);
    return variablesInJob(job);
  }

  /**
   * Returns the worker's script as a dispatch payload. Unlike metadata, a payload appears in no list of jobs and in no
   * variable of the task.
   */
  async #payload(request: MachineRequest, signal: AbortSignal): Promise<string> {
    const variables = await this.#variables(signal);
    const { program, setup = '' } = this.#context.engine;
    const options = { program, setup: `${setup}\ncd "$NOMAD_TASK_DIR"`, variables, dataFolder: 'quorate' };
    const script = Buffer.from(workerScript(request, options));
    if (script.length <= PAYLOAD_BYTES) return script.toString('base64');
    throw new EngineError('refused', `the worker's script exceeds Nomad's ${PAYLOAD_BYTES} bytes; shorten ca or setup`);
  }
}

function jobPath(job: string): string {
  return `job/${encodeURIComponent(job)}`;
}
