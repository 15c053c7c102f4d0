import type { Duplex } from 'node:stream';
import type { Logger } from 'pino';
import { JOB_STILL_STARTING } from '../../../src/api/views/exec-messages.ts';
import { Rejection } from '../../../src/base/errors.ts';
import type { AttemptEnd } from '../../../src/jobs/job.ts';
import { attemptName, type AttemptKey } from '../../platform/attempts/attempt-layout.ts';
import { SharedLimit } from '../../platform/shared-limit.ts';
import type { EnteringProcess, ExecPreparation } from '../launch/enclosure.ts';
import type { ExitDelayOptions } from '../launch/exit-delay.ts';
import type { JobProcesses } from '../launch/job-processes.ts';
import { launchFailed } from '../launch/launch-failure.ts';
import type { EnteringRequest, ProcessLauncher } from '../launch/launcher.ts';
import type { AttemptOutputPipes } from '../output/attempt-output-pipes.ts';
import type {
  ExecConnection,
  ExecRequest,
  FromProcess,
  PortRequest,
  Terminal,
  ToProcess,
} from '../protocol/exec-messages.ts';
import { encodeFrame } from '../protocol/frames.ts';
import { type ExecProcess, type ExecProcessDependencies, startExec } from './exec-process.ts';
import { EXEC_LIMITS } from './limits.ts';
import type { OpenTerminal } from './open-terminal.ts';
import type { JobPorts } from './job-ports.ts';
import { type Pipes, pipeStreams, type ProcessStreams, type StreamOwner, terminalStreams } from './process-streams.ts';
import { execRefusalMessage } from './refusal.ts';

/** The exit code of a shell for a command that exists and does not start. */
const CANNOT_START = 126;

/** The means to start a further process in a running attempt. */
export interface Entrance {
  /** The project of the job. */
  readonly project: string;
  readonly processes: Pick<JobProcesses, 'join'>;
  /** The attempt's folder for temporary files. */
  readonly tmp: string;
  /** The job's user, who must own the streams to reopen them. It is undefined if that is the user of this process. */
  readonly owner: StreamOwner | undefined;
  /** The log that gets the output of a process with the role `job`, or null if only its client may see that. */
  readonly output: Pick<AttemptOutputPipes, 'join'> | null;
  readonly ending: ExecProcessDependencies['jobEnding'];
  enter(wanted: EnteringProcess): ExecPreparation;
  /** Creates the access to the job's ports. It is absent where clients cannot connect to them. */
  readonly createPorts?: (() => JobPorts) | undefined;
}

export interface ExecDependencies extends Pipes {
  readonly logger: Logger;
  readonly launcher: ProcessLauncher;
  /** Opens a pseudo-terminal. It is null where this machine offers none. */
  readonly openTerminal: OpenTerminal | null;
  /** @throws Rejection `wrongState` when the attempt does not run here */
  readonly entranceOf: (key: AttemptKey) => Entrance;
}

export interface ExecProcessesOptions extends ExitDelayOptions {
  /** The time between HUP and KILL when a client is gone. */
  readonly graceMs: number;
}

/** The processes that clients have started in running attempts, and the clients' connections to the jobs' ports. */
export class ExecProcesses {
  readonly #dependencies: ExecDependencies;
  readonly #options: ExecProcessesOptions;
  readonly #running = new Map<string, Set<ExecProcess>>();
  readonly #ports = new Map<string, JobPorts>();
  readonly #count = new SharedLimit('execProcesses');
  #made = 0;

  constructor(dependencies: ExecDependencies, options: ExecProcessesOptions) {
    this.#dependencies = dependencies;
    this.#options = options;
  }

  /**
   * Serves a client as soon as the job can be entered, or reports the reason for a refusal and closes the connection.
   */
  open(request: ExecRequest | PortRequest, client: Duplex): ExecConnection {
    let connection: ExecConnection | null = null;
    let isOver = false;
    const early: ToProcess[] = [];
    const giveUpAt = performance.now() + EXEC_LIMITS.readyMs;
    const start = (): void => {
      if (isOver) return;
      try {
        connection = 'port' in request ? this.#connect(request, client) : this.#start(request, client);
        if (connection === null && performance.now() > giveUpAt) throw new Rejection('wrongState', JOB_STILL_STARTING);
        if (connection === null) {
          client.pause();
          setTimeout(start, EXEC_LIMITS.checkReadyMs);
          return;
        }
        client.resume();
        for (const message of early.splice(0)) connection.receive(message);
      } catch (error) {
        isOver = true;
        const answers = error instanceof NotStarted ? failedStartMessages(error.end) : [execRefusalMessage(error)];
        client.resume().end(Buffer.concat(answers.map(encodeFrame)));
      }
    };
    start();
    return {
      receive(message) {
        if (connection !== null) connection.receive(message);
        else if (!isOver) early.push(message);
      },
      closed() {
        isOver = true;
        connection?.closed();
      },
    };
  }

  /** Ends the processes and connections of an attempt whose own process has ended. */
  jobEnded(key: AttemptKey): void {
    for (const process of this.#running.get(attemptName(key)) ?? []) process.jobEnded();
    this.#ports.get(attemptName(key))?.jobEnded();
    this.#ports.delete(attemptName(key));
  }

  /**
   * Connects a client to a port of the job. Returns null if the job's network cannot be entered yet.
   * @throws Rejection, Fault or a system error
   */
  #connect({ key, port }: PortRequest, client: Duplex): ExecConnection | null {
    const { project, createPorts } = this.#dependencies.entranceOf(key);
    if (createPorts === undefined)
      throw new Rejection('notSupported', 'the ports of a job with this isolation cannot be reached');
    this.#count.check(project);
    const ports = this.#ports.get(attemptName(key)) ?? createPorts();
    this.#ports.set(attemptName(key), ports);
    const connection = ports.open(port, client);
    if (connection === null) return null;
    this.#count.acquire(project);
    client.once('close', () => this.#count.release(project));
    return connection;
  }

  /**
   * Starts a client's command in the job. Returns null if the job cannot be entered yet.
   * @throws Rejection, Fault or a system error
   */
  #start({ key, command, terminal, role }: ExecRequest, client: Duplex): ExecConnection | null {
    const entrance = this.#dependencies.entranceOf(key);
    this.#count.check(entrance.project);
    const entry = entrance.enter({ command, env: terminal === null ? {} : { TERM: terminal.type }, role });
    if (entry.kind === 'notReady') return null;
    if (entry.kind === 'refused') throw new NotStarted(entry.end);
    try {
      const process = this.#startIn(entrance, entry.request, { key, command, terminal, role }, client);
      return { receive: (message) => process.receive(message), closed: () => process.clientGone() };
    } finally {
      entry.opened?.();
    }
  }

  /** @throws Rejection, Fault or a system error */
  #startIn(
    entrance: Entrance,
    request: EnteringRequest,
    { key, command, terminal, role }: Omit<ExecRequest, 'kind'>,
    client: Duplex,
  ): ExecProcess {
    const { launcher } = this.#dependencies;
    this.#made += 1;
    const streams = this.#openStreams(terminal, `${entrance.tmp}/.exec-${this.#made}`);
    if (entrance.owner !== undefined) streams.giveTo(entrance.owner);
    const done = (): void => this.#remove(key, entrance.project, started);
    const { processes, output, ending: jobEnding } = entrance;
    const { graceMs, signalOrder } = this.#options;
    const joinLog = role === 'job' && output !== null ? () => output.join() : null;
    const start = startExec(
      { launcher, processes, streams, client, joinLog, jobEnding, graceMs, signalOrder, done },
      request,
    );
    if (start.kind === 'failed') throw new NotStarted(launchFailed(start.code, command[0] ?? ''));
    const started = start.process;
    const others = this.#running.get(attemptName(key)) ?? new Set();
    this.#running.set(attemptName(key), others.add(started));
    this.#count.acquire(entrance.project);
    return started;
  }

  #openStreams(terminal: Terminal | null, name: string): ProcessStreams {
    const { openTerminal } = this.#dependencies;
    if (terminal === null) return pipeStreams(this.#dependencies, name);
    if (openTerminal === null)
      throw new Rejection(
        'notSupported',
        'the machine of the job cannot allocate a terminal: run the command without one',
      );
    return terminalStreams(openTerminal, terminal);
  }

  #remove(key: AttemptKey, project: string, process: ExecProcess): void {
    const others = this.#running.get(attemptName(key));
    if (others?.delete(process) !== true) return;
    this.#count.release(project);
    if (others.size === 0) this.#running.delete(attemptName(key));
  }
}

/** The command itself cannot be started. */
class NotStarted extends Error {
  readonly end: AttemptEnd;

  constructor(end: AttemptEnd) {
    super(end.reason ?? 'it cannot be started');
    this.end = end;
  }
}

/** Returns the messages that report a failed start as a shell does: by a line of output and an exit code. */
function failedStartMessages({ reason, exitCode }: AttemptEnd): readonly FromProcess[] {
  const data = Buffer.from(`quorate: ${reason}\r\n`);
  const exited = { kind: 'exited', exitCode: exitCode ?? CANNOT_START, signal: null } as const;
  return [{ kind: 'started' }, { kind: 'output', stream: 'stderr', data }, exited];
}
