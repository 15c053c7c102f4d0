import { closeSync, constants, fchownSync, openSync, readSync, writeFileSync } from 'node:fs';
import { Socket } from 'node:net';
import type { Logger } from 'pino';
import { maskedLines } from '../../../src/access/secret.ts';
import { errorCode } from '../../../src/base/errors.ts';
import { INCOMPLETE_OUTPUT } from '../../../src/jobs/job.ts';
import { type AttemptLayout, FILE_MODE } from '../../platform/attempts/attempt-layout.ts';
import type { OutputStream } from '../../platform/attempts/output-times.ts';
import { IDENTITY_TOKEN_START, MaskedTexts, SecretMask } from '../../platform/secret-mask.ts';
import { systemCode } from '../launch/launch-failure.ts';
import type { LaunchRequest } from '../launch/launcher.ts';
import type { Assignment } from '../protocol/ports.ts';
import type { MakePipe, Pipe } from '../system/make-pipe.ts';

const { O_APPEND, O_CREAT, O_WRONLY } = constants;
const STREAMS = ['stdout', 'stderr'] as const;

/**
 * The buffer for reading, which has the default capacity of a pipe on Linux. All outputs share it, because its contents
 * are written at once.
 */
const buffer = Buffer.allocUnsafe(64 * 1024);
/**
 * The maximum capacity of a pipe unless root has raised it. It limits what is read at once from a job that continues.
 */
const READ_BYTES_MAX = 1024 * 1024;
/**
 * The delay before the pipes are watched. Most short jobs end earlier. Their output is read once at the end, which
 * costs less than waiting for it.
 */
const WATCH_DELAY_MS = 50;

export interface JobOutputDependencies {
  readonly logger: Logger;
  readonly makePipe: MakePipe;
}

type Credentials = Partial<Pick<Assignment, 'secrets' | 'env' | 'commandLine'>>;

/** Who may open a pipe again by a path such as `/dev/stderr`. */
interface PipeOwner {
  readonly uid: number;
  readonly gid: number;
}

/** The output of a process that writes elsewhere, such as to a terminal. */
export interface JoinedOutput {
  write(stream: OutputStream, data: Buffer): void;
  /** Ends this output. It must be called, or the attempt's output counts as still open. */
  end(): void;
}

/**
 * The outputs of an attempt. The job writes into pipes, whose contents are added to the output files. So a job that
 * opens `/dev/stderr` again does not truncate its log, secrets are masked, and the end of the last process that can
 * write is known. A job that writes faster than this process has to wait. If this process dies, the pipes break and the
 * job ends too.
 */
export class AttemptOutputPipes {
  /** Where the process writes. */
  readonly paths: Pick<LaunchRequest, OutputStream | 'outputEnds'>;
  readonly #streams: CopiedStream[] = [];
  readonly #joined = new Set<JoinedOutput>();
  #watchTimer: NodeJS.Timeout | null = null;

  /** @throws Fault or a system error */
  constructor({ logger, makePipe }: JobOutputDependencies, layout: AttemptLayout, job: Credentials, owner?: PipeOwner) {
    // The masks are created on first use, because most short jobs write to at most one output, and many to none.
    let texts: MaskedTexts | null | undefined;
    const createMask = () => {
      if (texts === undefined) texts = maskedTextsOf(job);
      return texts === null ? null : new SecretMask(texts);
    };
    try {
      for (const name of STREAMS) {
        // Files that an interrupted start leaves there are removed with the folder.
        const pipe = makePipe(`${layout.tmp}/${name}`);
        this.#streams.push(new CopiedStream(logger, { name, pipe, file: layout[name] }, createMask));
        if (owner !== undefined) fchownSync(pipe.from, owner.uid, owner.gid);
      }
    } catch (error) {
      this.opened();
      this.end();
      throw error;
    }
    const [stdout, stderr] = this.#streams.map((stream) => stream.pipe.path) as [string, string];
    this.paths = { stdout, stderr, outputEnds: this.#streams.map((stream) => stream.pipe.to) };
  }

  get hasWritten(): boolean {
    return this.#streams.some((stream) => stream.hasWritten);
  }

  /** Must be called once the process has opened the pipes or failed to start. */
  opened(): void {
    for (const stream of this.#streams) stream.pipe.opened();
  }

  /** Copies output as it is written. Without this call it is copied by `drain` and `end` only. */
  watch(): void {
    this.#watchTimer = setTimeout(() => this.#streams.forEach((stream) => stream.watch()), WATCH_DELAY_MS).unref();
  }

  /** Adds the output of a further process to the files, after what the others have written so far. */
  join(): JoinedOutput {
    this.drain();
    const joined: JoinedOutput = {
      // Nothing may follow the end of the attempt.
      write: (name, data) => {
        if (this.#joined.has(joined)) this.#streams[STREAMS.indexOf(name)]?.append(data);
      },
      end: () => void this.#joined.delete(joined),
    };
    this.#joined.add(joined);
    return joined;
  }

  /** Copies what has been written, and returns whether a process can still write. */
  drain(): 'open' | 'closed' {
    const states = this.#streams.map((stream) => stream.drain());
    return states.includes('open') || this.#joined.size > 0 ? 'open' : 'closed';
  }

  /**
   * Closes the outputs of an attempt that has ended. All its output is in the files when this returns. What remaining
   * processes write later is lost.
   * @returns why an output is incomplete, or null
   */
  end(): string | null {
    this.#joined.clear();
    if (this.#watchTimer !== null) clearTimeout(this.#watchTimer);
    return this.#streams.map((stream) => stream.end()).find((failure) => failure !== null) ?? null;
  }
}

/**
 * Returns the texts to mask in a job's output, or null if there are none. A job with the command line, such as every
 * job of a pipeline, is expected to use its token and to get identity tokens with it. The token of a job with secrets
 * can pass them on. So for these jobs, both kinds of tokens are masked like secrets. Other jobs pay only for a search
 * for their literal token, which `env` prints.
 */
function maskedTextsOf({ secrets = {}, env = {}, commandLine }: Credentials): MaskedTexts | null {
  const values = Object.values(secrets);
  const token = maskedLines(env['QUORATE_TOKEN'] ?? '');
  if (values.length === 0 && commandLine === undefined) return token.length === 0 ? null : new MaskedTexts([], token);
  return new MaskedTexts([...values, ...token], [IDENTITY_TOKEN_START]);
}

interface StreamEnds {
  readonly name: OutputStream;
  readonly pipe: Pipe;
  readonly file: string;
}

class CopiedStream {
  readonly pipe: Pipe;
  readonly #logger: Logger;
  readonly #name: OutputStream;
  readonly #file: string;
  readonly #createMask: () => SecretMask | null;
  /** The mask, which is undefined until there is output, and null if nothing is masked. */
  #mask: SecretMask | null | undefined;
  /** The descriptor of the output file, or null until there is something to write. */
  #to: number | null = null;
  #socket: Socket | null = null;
  #isClosed = false;
  #failure: string | null = null;

  constructor(logger: Logger, { name, pipe, file }: StreamEnds, createMask: () => SecretMask | null) {
    this.#logger = logger;
    this.pipe = pipe;
    this.#name = name;
    this.#file = file;
    this.#createMask = createMask;
  }

  get hasWritten(): boolean {
    return this.#mask !== undefined;
  }

  watch(): void {
    if (this.#isClosed) return;
    const callback = (length: number): boolean => {
      this.append(buffer.subarray(0, length));
      return true;
    };
    const socket = new Socket({ fd: this.pipe.from, readable: true, writable: false, onread: { buffer, callback } });
    socket.on('error', (err) => this.#logger.warn({ err }, 'the output of a job could not be read'));
    // The socket closes itself after the last writer is gone, and then the descriptor may refer to another file.
    socket.on('close', () => (this.#isClosed = true));
    this.#socket = socket;
  }

  drain(): 'open' | 'closed' {
    for (let read = 0; read < READ_BYTES_MAX;) {
      const length = this.#isClosed || this.#socket?.destroyed === true ? 0 : readNow(this.pipe.from, buffer);
      if (length === null) return 'open';
      if (length === 0) {
        this.#close();
        return 'closed';
      }
      this.append(buffer.subarray(0, length));
      read += length;
    }
    return 'open';
  }

  end(): string | null {
    this.drain();
    this.#close();
    if (this.#mask) this.#write(this.#mask.end());
    if (this.#to !== null) closeSync(this.#to);
    this.#to = null;
    return this.#failure;
  }

  #close(): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    if (this.#socket === null) closeSync(this.pipe.from);
    else this.#socket.destroy();
  }

  append(written: Buffer): void {
    if (this.#mask === undefined) this.#mask = this.#createMask();
    this.#write(this.#mask === null ? written : this.#mask.push(written));
  }

  #write(clear: Buffer): void {
    if (clear.length === 0 || this.#failure !== null) return;
    try {
      this.#to ??= openSync(this.#file, O_WRONLY | O_CREAT | O_APPEND, FILE_MODE);
      writeFileSync(this.#to, clear);
    } catch (err) {
      this.#failure = `its ${this.#name} ${INCOMPLETE_OUTPUT}: ${systemCode(err)}`;
      this.#logger.warn({ err }, 'the output of a job could not be stored; the rest of it is dropped');
    }
  }
}

/** Reads without blocking. Returns the number of bytes, 0 if no process has the pipe open, or null if it is empty. */
function readNow(fd: number, into: Buffer): number | null {
  try {
    return readSync(fd, into);
  } catch (error) {
    return errorCode(error) === 'EAGAIN' ? null : 0;
  }
}
