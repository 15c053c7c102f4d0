import type { Duplex } from 'node:stream';
import { unreachable } from '../../../src/base/errors.ts';
import type { AttemptEnd } from '../../../src/jobs/job.ts';
import { delayExit, type ExitDelayOptions } from '../launch/exit-delay.ts';
import type { JobProcesses } from '../launch/job-processes.ts';
import { systemCode } from '../launch/launch-failure.ts';
import type { EnteringRequest, ProcessLauncher, ProcessExit } from '../launch/launcher.ts';
import type { JoinedOutput } from '../output/attempt-output-pipes.ts';
import { signalGroup } from '../processes/process-group.ts';
import { allPidsIfReadable, readProcessStat } from '../processes/process-identity.ts';
import type { FromProcess, ToProcess } from '../protocol/exec-messages.ts';
import { encodeFrame } from '../protocol/frames.ts';
import { EXEC_LIMITS } from './limits.ts';
import type { ProcessStreams } from './process-streams.ts';

const NOTHING = new Uint8Array(0);
/** Replaces the exit code 0 of an interrupted command, which a client would take for a success. */
const TERMINATED = { exitCode: null, signal: 'SIGTERM' } as const;

export interface ExecProcessDependencies extends ExitDelayOptions {
  readonly launcher: ProcessLauncher;
  /** The processes of the attempt, which the new process joins. */
  readonly processes: Pick<JobProcesses, 'join'>;
  readonly streams: ProcessStreams;
  /** The connection of the client, which is paused while the process does not read its input. */
  readonly client: Duplex;
  /** Opens the job's log once the process has started. If it is null, only the client gets the output. */
  readonly joinLog: (() => JoinedOutput) | null;
  /** Returns why the runner has begun to end the job, or null. */
  readonly jobEnding: () => Pick<AttemptEnd, 'causedBy'> | null;
  /** The time between HUP and KILL when the client is gone. */
  readonly graceMs: number;
  /** Called once, when the process has ended and its end was sent, or when the client has disconnected. */
  readonly done: () => void;
}

export type ExecStart =
  | { readonly kind: 'started'; readonly process: ExecProcess }
  /** The start has failed with a system error code. The streams are closed, and `done` is not called. */
  | { readonly kind: 'failed'; readonly code: string };

/** Starts a process whose streams are those of a client. */
export function startExec(dependencies: ExecProcessDependencies, request: EnteringRequest): ExecStart {
  const { launcher, processes, streams } = dependencies;
  let failure = '';
  let onExit: (exit: ProcessExit) => void = () => {};
  const listener = { failed: (code: string) => (failure = code), exited: (exit: ProcessExit) => onExit(exit) };
  let pid: number | null = null;
  try {
    pid = launcher.launch({ ...processes.join(request), ...streams.launch }, listener);
  } catch (error) {
    failure = systemCode(error);
  }
  streams.opened();
  if (pid === null) {
    streams.close();
    return { kind: 'failed', code: failure };
  }
  const process = new ExecProcess(dependencies, pid);
  onExit = (exit) => process.exited(exit);
  return { kind: 'started', process };
}

/**
 * A process that a client has started in a running attempt. It ends with its client and with the attempt, and all
 * processes of its session end with it.
 */
export class ExecProcess {
  readonly #dependencies: ExecProcessDependencies;
  readonly #pid: number;
  readonly #log: JoinedOutput | null;
  readonly #startedAt = performance.now();
  #openOutputs: number;
  #exit: ProcessExit | null = null;
  #isExitDelayed = false;
  #endCause: 'jobEnded' | 'clientGone' | null = null;
  #isClientSlow = false;
  /** Whether output arrived since the last check. */
  #hasWritten = false;
  #timer: NodeJS.Timeout | null = null;
  #probe: NodeJS.Timeout | null = null;
  #isOver = false;

  constructor(dependencies: ExecProcessDependencies, pid: number) {
    const { streams, client } = dependencies;
    this.#dependencies = dependencies;
    this.#pid = pid;
    this.#log = dependencies.joinLog?.() ?? null;
    this.#openOutputs = streams.outputs.length;
    this.#send({ kind: 'started' });
    for (const { name, stream } of streams.outputs) {
      stream.on('data', (data: Buffer) => this.#forward(name, data));
      // A terminal reports the end of its last process as an error.
      stream.on('error', () => stream.destroy());
      stream.once('close', () => {
        this.#openOutputs -= 1;
        this.#finishIfOver();
      });
    }
    client.on('drain', () => {
      this.#isClientSlow = false;
      for (const { stream } of streams.outputs) stream.resume();
    });
  }

  receive(message: ToProcess): void {
    const { streams } = this.#dependencies;
    if (this.#isOver) return;
    switch (message.kind) {
      case 'input':
        if (streams.input.write(message.data, () => this.#resumeClient()) === 'full') this.#pauseClient();
        return;
      case 'endOfInput':
        return streams.input.end();
      case 'resize':
        return streams.resize(message.size);
      default:
        unreachable(message);
    }
  }

  /** Hangs up the process, because the client's connection was closed or has broken. */
  clientGone(): void {
    if (this.#isOver || this.#endCause !== null) return;
    this.#endCause = 'clientGone';
    this.#signal('SIGHUP');
    // A stopped process handles HUP only after it continues.
    this.#signal('SIGCONT');
    this.#dependencies.streams.close();
    this.#endSessionLater(this.#dependencies.graceMs);
  }

  /** Kills the process, because the attempt has ended and its folder will soon be removed. */
  jobEnded(): void {
    if (this.#isOver) return;
    // A command that has already completed is not marked as interrupted, because it may itself have ended the job.
    if (this.#exit === null || (this.#exit.exitCode !== 0 && this.#openOutputs > 0)) this.#endCause ??= 'jobEnded';
    this.#signal('SIGKILL');
  }

  exited(exit: ProcessExit): void {
    this.#exit = exit;
    if (this.#dependencies.jobEnding() !== null) this.#endCause ??= 'jobEnded';
    // The process may have exited by itself before the KILL of `jobEnded` arrived.
    else if (this.#endCause === 'jobEnded' && exit.exitCode === 0) this.#endCause = null;
    if (this.#endCause === null) this.#delayExit(exit);
    this.#finishIfOver();
    if (!this.#isOver && this.#endCause !== 'clientGone') this.#endSessionLater(EXEC_LIMITS.openOutputMs);
  }

  /**
   * Delays the report of an exit. The exit may be the answer to a TERM that also ends the job, and then says nothing
   * about the command's work.
   */
  #delayExit(exit: ProcessExit): void {
    this.#isExitDelayed = true;
    delayExit(exit, performance.now() - this.#startedAt, this.#dependencies, () => {
      this.#isExitDelayed = false;
      if (this.#dependencies.jobEnding()?.causedBy === 'stoppedRunner') this.#endCause ??= 'jobEnded';
      this.#finishIfOver();
    });
  }

  #forward(stream: 'stdout' | 'stderr', data: Buffer): void {
    this.#hasWritten = true;
    this.#log?.write(stream, data);
    for (let at = 0; at < data.length; at += EXEC_LIMITS.chunkBytes)
      this.#send({ kind: 'output', stream, data: data.subarray(at, at + EXEC_LIMITS.chunkBytes) });
    if (!this.#isClientSlow) return;
    for (const output of this.#dependencies.streams.outputs) output.stream.pause();
  }

  #send(message: FromProcess): void {
    const { client } = this.#dependencies;
    if (client.writable && !client.write(encodeFrame(message))) this.#isClientSlow = true;
  }

  /**
   * Pauses the client's input, and sends empty output at intervals. The end of a paused connection is noticed only when
   * something is written to it.
   */
  #pauseClient(): void {
    const { client } = this.#dependencies;
    client.pause();
    this.#probe ??= setInterval(() => {
      if (!client.writableNeedDrain) this.#send({ kind: 'output', stream: 'stdout', data: NOTHING });
    }, EXEC_LIMITS.probeMs);
  }

  #resumeClient(): void {
    if (this.#probe !== null) clearInterval(this.#probe);
    this.#probe = null;
    this.#dependencies.client.resume();
  }

  #signal(name: NodeJS.Signals): void {
    // The search for the session's processes reads the state of every process of the machine, so it is avoided.
    if (this.#exit !== null && this.#dependencies.launcher.leftBehind() === 'nothing') return;
    signalSession(this.#pid, name, this.#exit === null ? 'runs' : 'ended');
  }

  /** Ends what is left of the session after a while, and then the outputs, which a daemon may have kept open. */
  #endSessionLater(delayMs: number): void {
    let isKilled = false;
    // A timer may be running already, if the client leaves after the first process has ended.
    if (this.#timer !== null) clearInterval(this.#timer);
    this.#timer = setInterval(() => {
      const isBusy = this.#hasWritten || this.#isClientSlow;
      this.#hasWritten = false;
      if (this.#endCause === null && isBusy) return;
      if (isKilled) this.#dependencies.streams.close();
      this.#signal('SIGKILL');
      isKilled = true;
      this.#finishIfOver();
    }, delayMs);
  }

  #finishIfOver(): void {
    if (this.#isOver || this.#exit === null || this.#isExitDelayed || this.#openOutputs > 0) return;
    const { client, streams, done } = this.#dependencies;
    this.#isOver = true;
    this.#resumeClient();
    if (this.#timer !== null) clearInterval(this.#timer);
    this.#signal('SIGKILL');
    streams.close();
    this.#log?.end();
    const jobEnded = this.#endCause === 'jobEnded';
    const { exitCode, signal } = jobEnded && this.#exit.exitCode === 0 ? TERMINATED : this.#exit;
    this.#send({ kind: 'exited', exitCode, signal, ...(jobEnded && { jobEnded }) });
    client.end();
    done();
  }
}

/**
 * Sends a signal to the processes of a session. A shell with a terminal starts each of its commands in a group of its
 * own, so the group of the first process is not enough.
 * @param leader the pid of the first process
 * @param state whether that process has ended and was reaped
 */
export function signalSession(leader: number, signal: NodeJS.Signals, state: 'runs' | 'ended'): void {
  // The leader's pid is not reused while the session has processes. So if it is in use again, the session is empty.
  if (state === 'ended' && readProcessStat(leader) !== null) return;
  signalGroup(leader, signal);
  for (const pid of allPidsIfReadable()) {
    if (readProcessStat(pid)?.session !== leader) continue;
    try {
      process.kill(pid, signal);
    } catch {
      // The process has ended meanwhile.
    }
  }
}
