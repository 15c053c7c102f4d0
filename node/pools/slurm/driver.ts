import { mkdir, rm } from 'node:fs/promises';
import { homedir, userInfo } from 'node:os';
import { join } from 'node:path';
import { quote } from '../../../src/base/text.ts';
import { parseDuration } from '../../../src/base/units.ts';
import type { SlurmOptions } from '../../../src/pools/driver-settings.ts';
import type { PoolSettings } from '../../../src/pools/pool.ts';
import { withWorkerReserve } from '../../../src/resources/worker-reserve.ts';
import { type Driver, type DriverContext, EngineError, type EngineMachine, type MachineRequest } from '../driver.ts';
import { lastErrorInFile, lastLines } from '../engine-output.ts';
import type { SlurmEngine } from '../engines.ts';
import { programEnvironment, type ProgramResult, runProgram } from '../run-program.ts';
import { workerScript } from '../worker-script.ts';

type Context = DriverContext<SlurmOptions, SlurmEngine>;
type NamedMachine = EngineMachine & { readonly name: string };

/**
 * The time limit of a Slurm command. While Slurm's queue is full, `sbatch` retries for two minutes. This limit ends it
 * in a pause between tries, and before the driver's call times out.
 */
const COMMAND_MS = 50_000;
/** The variables that are not passed on, because they would change a request or hide jobs from the list. */
const OPTION_VARIABLES = /^(?:SBATCH|SQUEUE|SCANCEL)_/;
/** Matches the errors of slurm_errno.c after which the controller may have created the job nevertheless. */
const UNKNOWN_OUTCOME =
  /unable to contact|timed out|zero bytes|connection|communication|socket|standby|message (?:send|receive|length)/i;
const SHORTAGE =
  /MaxSubmit|job submit limit|MaxJobCount|queue full|temporarily|submissions disabled|rate limit|inactive or drain/i;
/** Texts that show that `sbatch` has rejected its arguments, or has received any other answer from the controller. */
const REFUSAL = /submission failed|allocation failure|invalid|denied|unrecognized option|can ?not be satisfied/i;

/** Reasons of job_state_reason.c for a job that exceeds a limit by itself. By default, Slurm queues it for ever. */
const NEVER_STARTS =
  /PartitionTimeLimit|Max[A-Za-z]+Per(?:Job|Node|Limit)|QOSMin|NotAllowed|BadConstraints|NeverSatisfied|Reservation(?:Deleted|Invalid)/;
/** The reasons of a job that waits for an administrator or for a quota, and not for its turn. */
const BLOCKED = /^Partition|^(?:QOS|Assoc|Max)|[Hh]eld|ReqNodeNotAvail/;

const STATES: ReadonlyMap<string, EngineMachine['state']> = new Map([
  ...['PENDING', 'CONFIGURING', 'RESV_DEL_HOLD'].map((state) => [state, 'pending'] as const),
  ...['COMPLETING', 'STAGE_OUT'].map((state) => [state, 'stopping'] as const),
  ...'BOOT_FAIL CANCELLED COMPLETED DEADLINE FAILED NODE_FAIL OUT_OF_MEMORY PREEMPTED TIMEOUT'
    .split(' ')
    .map((state) => [state, 'ended'] as const),
]);
/**
 * A retried request can leave two jobs of one name. The job whose state comes first here is reported as the machine.
 */
const PRECEDENCE: readonly EngineMachine['state'][] = ['running', 'pending', 'stopping', 'ended'];

export function openDriver(context: Context): Driver {
  return new SlurmDriver(context);
}

/** Each machine is a batch job of the member's user, named `quorate:CLUSTER:POOL:MACHINE`. */
class SlurmDriver implements Driver {
  readonly listIntervalMs: number;
  readonly #context: Context;
  readonly #prefix: string;
  readonly #outputFolder: string | null;
  /** The arguments with which `squeue` and `scancel` find what `sbatch` has submitted. */
  readonly #scope: readonly string[];
  /**
   * The names of the stopped machines, which `list` omits. Slurm lists ended jobs for minutes, and has no command to
   * remove them.
   */
  readonly #stopped = new Set<string>();
  #ended: ReadonlySet<string> = new Set();

  constructor(context: Context) {
    const { listInterval, outputFolder = join(homedir(), '.local/state/quorate-slurm') } = context.engine;
    this.listIntervalMs = parseDuration(listInterval);
    this.#context = context;
    this.#prefix = `quorate:${context.clusterId}:${context.pool}:`;
    this.#outputFolder = outputFolder;
    this.#scope = scopeOf(context.engine);
  }

  async check(request: MachineRequest, signal: AbortSignal): Promise<string> {
    const { stderr } = await this.#submit('--test-only', request, signal);
    const estimate = /to start at .*/.exec(stderr)?.[0];
    return `Slurm would accept the job${estimate === undefined ? '' : `, and expects it ${estimate}`}.`;
  }

  async start(request: MachineRequest, signal: AbortSignal): Promise<{ readonly id: string }> {
    const { stdout } = await this.#submit('--parsable', request, signal);
    const id = /^(\d+)(?:;\S+)?$/m.exec(stdout)?.[1];
    if (id === undefined) throw new EngineError('unreachable', `sbatch printed no job id: ${lastLines(stdout)}`);
    return { id };
  }

  async list(signal: AbortSignal): Promise<readonly EngineMachine[]> {
    const command = ['squeue', '--noheader', '--all', '--states=all', ...this.#scope, '--format=%i|%T|%j|%r'];
    const jobs = linesOf(await this.#run(command, signal), this.#prefix).flatMap(
      (line) => machineIn(line, this.#prefix, this.#context.options) ?? [],
    );
    jobs.sort((a, b) => PRECEDENCE.indexOf(b.state) - PRECEDENCE.indexOf(a.state));
    const byName = new Map(jobs.map((job) => [job.name, job]));
    const machines: EngineMachine[] = [];
    for (const job of byName.values()) {
      if (job.state !== 'ended') machines.push(job);
      else if (!this.#stopped.has(job.name)) machines.push(await this.#withOutput(job));
      // A job that was cancelled while it started may have created the file after `stop`.
      else if (!this.#ended.has(job.name)) await this.#removeOutput(job.name);
    }
    for (const name of this.#stopped) if (!byName.has(name)) this.#stopped.delete(name);
    this.#ended = new Set(byName.values().flatMap(({ name, state }) => (state === 'ended' ? [name] : [])));
    return machines;
  }

  async stop({ name }: Pick<EngineMachine, 'id' | 'name'>, signal: AbortSignal): Promise<void> {
    if (name === null) throw new EngineError('refused', 'a job of Slurm is stopped by its name');
    // The job is cancelled by name, because Slurm reuses ids.
    if (!this.#ended.has(name)) await this.#run(['scancel', ...this.#scope, `--name=${this.#prefix}${name}`], signal);
    this.#stopped.add(name);
    await this.#removeOutput(name);
  }

  async #submit(mode: string, request: MachineRequest, signal: AbortSignal): Promise<ProgramResult> {
    const { engine, options, settings } = this.#context;
    if (this.#outputFolder !== null) {
      await mkdir(this.#outputFolder, { recursive: true, mode: 0o700 }).catch((cause: unknown) => {
        throw new EngineError('refused', `cannot create the outputFolder: ${String(cause)}`, { cause });
      });
    }
    const command = [
      'sbatch',
      // The limits of a login node are not meant for jobs.
      '--propagate=NONE',
      ...engine.sbatchArguments,
      mode,
      `--job-name=${this.#prefix}${request.name}`,
      `--output=${this.#outputFile(request.name) ?? '/dev/null'}`,
      '--chdir=/',
      ...sbatchArguments(settings, options),
    ];
    // The worker needs PATH to find `squeue`. Slurm always exports its own variables, including the token SLURM_JWT.
    const variables = `export HOME=${quote(homedir())} PATH=${quote(process.env['PATH'] ?? '/usr/bin:/bin')}`;
    const setup = `${variables}\nunset SLURM_JWT\n${engine.setup ?? ''}`;
    return this.#run(command, signal, workerScript(request, { program: engine.program, setup }));
  }

  async #run(command: readonly string[], signal: AbortSignal, input = ''): Promise<ProgramResult> {
    const inherited = Object.entries(programEnvironment()).filter(([name]) => !OPTION_VARIABLES.test(name));
    const env = { ...Object.fromEntries(inherited), ...this.#context.engine.env };
    const result = await runProgram(command, { signal, input, env, timeoutMs: COMMAND_MS }).catch((error: unknown) => {
      const isFull = error instanceof EngineError && error.message.endsWith('sleeping and retrying');
      throw isFull ? new EngineError('shortage', error.message) : error;
    });
    if (result.exitCode === 0) return result;
    const message = lastLines(result.stderr) || `${command[0]} exited with ${result.exitCode}`;
    throw new EngineError(kindOf(result.stderr), message);
  }

  #outputFile(name: string): string | null {
    return this.#outputFolder === null ? null : join(this.#outputFolder, `${name}.log`);
  }

  async #withOutput(job: NamedMachine): Promise<EngineMachine> {
    const file = this.#outputFile(job.name);
    // In the other states Slurm has ended the worker, so its output does not explain the end.
    if (file === null || !/ is (?:FAILED|COMPLETED)/.test(job.message ?? '')) return job;
    const output = await lastErrorInFile(file).catch(
      () => `no output in ${file}; do the compute nodes have that folder?`,
    );
    return output === '' ? job : { ...job, message: `${job.message}: ${output}` };
  }

  async #removeOutput(name: string): Promise<void> {
    const file = this.#outputFile(name);
    if (file === null) return;
    await rm(file, { force: true }).catch((err: unknown) =>
      this.#context.logger.warn({ err }, 'the output of a Slurm job could not be removed'),
    );
  }
}

function scopeOf({ sbatchArguments: given, env }: SlurmEngine): readonly string[] {
  const clusters = given.flatMap((one) => /^--clusters?=(.+)/.exec(one)?.[1] ?? []).at(-1) ?? env['SBATCH_CLUSTERS'];
  // The user is given by id, because the name may be unknown on this machine.
  const user = `--user=${process.getuid?.() ?? userInfo().username}`;
  return clusters === undefined ? [user] : [user, `--clusters=${clusters}`];
}

function kindOf(errors: string): EngineError['kind'] {
  if (UNKNOWN_OUTCOME.test(errors)) return 'unreachable';
  // Slurm's text for every accounting limit mentions the submit limit, so that alone does not prove a shortage.
  if (SHORTAGE.test(errors) && !NEVER_STARTS.test(errors)) return 'shortage';
  return REFUSAL.test(errors) ? 'refused' : 'unreachable';
}

/**
 * Returns the lines that `squeue` printed, and throws if they have another format. Sites replace `squeue` by wrappers,
 * and a list that is not understood must not declare machines gone.
 */
function linesOf({ stdout, stderr }: ProgramResult, prefix: string): string[] {
  const refuse = (what: string): never => {
    throw new EngineError('unreachable', `squeue ${what}`);
  };
  if (stdout === '' && /error/i.test(stderr)) refuse(`listed nothing: ${lastLines(stderr)}`);
  const lines = stdout.split('\n');
  if (lines.pop() !== '') refuse('printed an incomplete line');
  const hasFormat = (line: string): boolean => /^\s*\d[^|]*\|[A-Z_]+\|/.test(line);
  // A job name can contain a line break, so malformed lines of other jobs are tolerated.
  const isDamaged = (line: string): boolean => line.includes(prefix) && !hasFormat(line);
  const unknown = lines.some(hasFormat) ? lines.find(isDamaged) : lines.find((line) => line.trim() !== '');
  return unknown === undefined ? lines : refuse(`did not use the requested format: ${lastLines(unknown)}`);
}

function machineIn(line: string, prefix: string, { partition = '' }: SlurmOptions): NamedMachine | null {
  const [id = '', state = '', jobName = '', ...rest] = line.trim().split('|');
  const name = jobName.slice(prefix.length);
  if (!jobName.startsWith(prefix) || !/^[a-z0-9-]+$/.test(name)) return null;
  const machine = { id, name, state: STATES.get(state) ?? 'running' };
  if (state === 'RUNNING') return machine;
  const reason = rest.join('|');
  const message = `Slurm job ${id} is ${state}${reason === 'None' || reason === '' ? '' : ` (${reason})`}`;
  if (machine.state !== 'pending') return { ...machine, message };
  // Slurm shows the reason for only one of several partitions, so the job may still start in another partition.
  if (NEVER_STARTS.test(reason))
    return { ...machine, message, problem: partition.includes(',') ? 'shortage' : 'refused' };
  return { ...machine, message, ...(BLOCKED.test(reason) && { problem: 'shortage' }) };
}

const MIB = 1024 * 1024;

/**
 * Returns the arguments of `sbatch` that allocate one machine. Slurm counts whole processors, mebibytes and minutes.
 */
export function sbatchArguments(
  { machine, lifetimeMs }: Pick<PoolSettings, 'machine' | 'lifetimeMs'>,
  { partition, account, qos, constraint, gres }: SlurmOptions,
): string[] {
  const total = withWorkerReserve(machine.total);
  const values = {
    // The member's variables include tokens. Unlike NIL, NONE means the same in all versions of Slurm: the job gets the
    // variables of a login.
    export: 'NONE',
    nodes: 1,
    ntasks: 1,
    'cpus-per-task': Math.max(1, Math.ceil(total.cpuMilli / 1000)),
    // Zero would mean all memory of the node.
    mem: total.memoryBytes > 0 ? `${Math.ceil(total.memoryBytes / MIB)}M` : undefined,
    time: lifetimeMs === undefined ? undefined : Math.ceil(lifetimeMs / 60_000),
    gres: gres ?? (total.gpu > 0 ? `gpu:${Math.ceil(total.gpu)}` : undefined),
    partition,
    account,
    qos,
    constraint,
  };
  const given = Object.entries(values).filter(([, value]) => value !== undefined);
  // The token of a machine admits one worker, so a second run could not join.
  return ['--no-requeue', ...given.map(([name, value]) => `--${name}=${value}`)];
}
