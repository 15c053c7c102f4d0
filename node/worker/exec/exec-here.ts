import type { Duplex } from 'node:stream';
import type { Logger } from 'pino';
import { z } from 'zod';
import { Fault, Rejection } from '../../../src/base/errors.ts';
import { commandWords, tcpPort } from '../../../src/base/fields.ts';
import { count, defineStream, jobId, text } from '../../platform/messages/declarations.ts';
import { MemberProtocol } from '../../platform/messages/member-protocol.ts';
import { SharedLimit } from '../../platform/shared-limit.ts';
import { encodeFrame, execRefusalMessage, type RunnerSupervisor } from '../../runner/index.ts';
import { ResumableExec } from './resumable-exec.ts';

const inAttempt = {
  /** The principal of the client. No other principal can resume the process. */
  by: text,
  job: jobId,
  attempt: count,
  /**
   * Makes the process resumable; without this field it ends with the stream. With `id`, nothing is started, and the
   * client returns to that process.
   */
  resumable: z.object({ project: text, window: count.optional(), id: text.optional() }).optional(),
};

export const execRequest = z.union([
  z.object({
    ...inAttempt,
    /** The words may contain NUL, because members of earlier versions pass on such commands. */
    command: commandWords.min(1),
    terminal: z.object({ columns: count, rows: count, type: text }).nullable(),
    role: z.literal('job').optional(),
  }),
  /** A connection to a port, from level 5. */
  z.object({ ...inAttempt, port: tcpPort }),
]);
/** A request for a process or a port in an attempt, as it is sent to the member that runs the attempt. */
export type MemberExec = z.output<typeof execRequest>;

export const EXEC = new MemberProtocol([defineStream('exec', execRequest)]);

export interface ExecHereDependencies {
  readonly logger: Logger;
  /** Returns null while this node has no runner process. */
  readonly supervisor: () => Pick<RunnerSupervisor, 'openExec'> | null;
}

export interface ExecHereOptions {
  readonly mode: 'allowed' | 'disabled';
}

/** The command in a line of the log is cut after this many characters. */
const LOGGED_CHARACTERS = 1000;

/** Starts processes in the jobs of this machine and connects to their ports, for clients of any node. */
export class ExecHere {
  readonly #dependencies: ExecHereDependencies;
  readonly #options: ExecHereOptions;
  readonly #resumable = new Map<string, ResumableExec>();
  /**
   * Limits the number of resumable processes. Unlike the runner process's own limit, it also counts processes that have
   * not started yet or have exited.
   */
  readonly #count = new SharedLimit('execProcesses');

  constructor(dependencies: ExecHereDependencies, options: ExecHereOptions) {
    this.#dependencies = dependencies;
    this.#options = options;
  }

  /**
   * Starts or resumes a process, or connects to a port, and returns the stream of its messages.
   * @throws Rejection `notSupported`, `tooManyRequests`, `wrongState`; Fault `runnerUnavailable`
   */
  open(request: MemberExec): Duplex {
    const { by, job, resumable } = request;
    if (resumable === undefined) return this.#start(request);
    const keyOf = (id: string): string => JSON.stringify([by, job, id]);
    if (resumable.id !== undefined) {
      const known = this.#resumable.get(keyOf(resumable.id));
      if (known !== undefined) return known.attach();
      throw new Rejection('wrongState', 'the connection to the command was lost, and its machine no longer has it');
    }
    this.#count.acquire(resumable.project);
    const done = (): void => {
      this.#resumable.delete(keyOf(exec.id));
      this.#count.release(resumable.project);
    };
    const exec = new ResumableExec({ start: () => this.#start(request), done }, resumable);
    this.#resumable.set(keyOf(exec.id), exec);
    return exec.attach();
  }

  #start(request: MemberExec): Duplex {
    if ('port' in request) return this.#connect(request);
    const { logger } = this.#dependencies;
    const { by, job, attempt, command, terminal, role } = request;
    const fields = { by, job, attempt, command: command.join(' ').slice(0, LOGGED_CHARACTERS) };
    if (this.#options.mode === 'disabled') {
      logger.warn(fields, 'refused to start a command in a running job');
      throw new Rejection('notSupported', 'the machine of the job does not allow commands in running jobs (--no-exec)');
    }
    const runner = this.#runner();
    logger.info(fields, 'starting a command in a running job');
    return runner.openExec({ key: { job, attempt }, command, terminal, role });
  }

  #connect({ by, job, attempt, port }: Extract<MemberExec, { port: number }>): Duplex {
    const { logger } = this.#dependencies;
    if (this.#options.mode === 'disabled') {
      logger.warn({ by, job, attempt, port }, 'refused to connect to a port of a running job');
      throw new Rejection('notSupported', 'the machine of the job does not allow connections to its ports (--no-exec)');
    }
    const runner = this.#runner();
    logger.info({ by, job, attempt, port }, 'connecting to a port of a running job');
    return runner.openExec({ key: { job, attempt }, port });
  }

  #runner(): Pick<RunnerSupervisor, 'openExec'> {
    const runner = this.#dependencies.supervisor();
    if (runner === null) throw new Fault('runnerUnavailable', 'the machine of the job is still starting');
    return runner;
  }

  /** Connects a client of another member. */
  answer(body: Uint8Array, client: Duplex): void {
    relayExec(client, () => this.open(EXEC.decode(body)));
  }
}

/**
 * Connects a client to a process, or sends the client the reason why `open` failed. When either stream closes, the
 * other is closed too.
 */
export function relayExec(client: Duplex, open: () => Duplex): void {
  let process: Duplex;
  try {
    process = open();
  } catch (error) {
    client.end(encodeFrame(execRefusalMessage(error)));
    return;
  }
  process.on('error', () => client.destroy());
  process.once('close', () => process.readableEnded || client.destroy());
  client.once('close', () => process.destroy());
  client.pipe(process).pipe(client);
}
