import { isFinalView, type JobView } from '../../../../src/api/views/views.ts';
import type { QuorateClient } from '../../../../src/client/client.ts';
import { ApiError } from '../../../../src/client/http/client-error.ts';
import { unreachable } from '../../../../src/base/errors.ts';
import type { JobSpec } from '../../../../src/jobs/spec.ts';
import type { CommandContext, StopSignal } from '../../terminal/command-context.ts';
import { connect } from '../../flags/connect.ts';
import { EXIT } from '../../../client/exit-codes.ts';
import { filesFromFlags, withFiles } from '../../flags/files-from-flags.ts';
import { describeEnd, exitCodeOfJob, exitCodeOfSignal } from '../../../client/job-exit.ts';
import type { ConnectionOptions, FileOptions, SpecOptions } from '../../flags/options.ts';
import { plain } from '../../../client/plain-text.ts';
import { specFromFlags } from '../../flags/spec-from-flags.ts';
import { type ErrorFormat, errorFormat, printReport, reportError } from '../../terminal/report-error.ts';
import { UsageError } from '../../../client/usage-error.ts';
import { HINT_AFTER_MS, hintWhenItWaits } from './waiting-hint.ts';

export interface RunOptions extends ConnectionOptions, SpecOptions, FileOptions {
  readonly detach?: true;
  readonly interactive?: true;
  readonly tty?: true;
}

/** @param hintAfterMs for tests */
export async function run(
  context: CommandContext,
  [command]: readonly [command: readonly string[]],
  options: RunOptions,
  hintAfterMs: number = HINT_AFTER_MS,
): Promise<number> {
  if (command.length === 0 && options.image === undefined) {
    throw new UsageError('nothing to run', 'quorate run -- COMMAND, or --image NAME');
  }
  const client = connect(context, options);
  const flags = { command: [], ...(await specFromFlags(context, client, command, options)) };
  const spec = withFiles(flags, await filesFromFlags(context, client, options)) as JobSpec;
  if (options.interactive === true || options.tty === true) {
    const { runInteractive } = await import('./run-interactive.ts');
    const { streamsOf } = await import('./exec.ts');
    return runInteractive(context, client, spec, { options, streams: streamsOf(context, options), hintAfterMs });
  }
  if (options.detach === true) {
    const job = await client.jobs.submit(spec);
    await (options.json === true ? context.stdout.json(job) : context.stdout.line(job.id));
    return EXIT.done;
  }
  return new Attended(context, client, options, hintAfterMs).run(spec);
}

/** A job in the foreground: its output is shown here, and interrupts cancel it. */
class Attended {
  readonly #context: CommandContext;
  readonly #client: QuorateClient;
  readonly #options: RunOptions;
  readonly #format: ErrorFormat;
  readonly #leave = new AbortController();
  #id: string | null = null;
  readonly #hintAfterMs: number;
  /** SIGPIPE: nobody reads its output any more. */
  #interruptedBy: StopSignal | 'SIGPIPE' | null = null;

  constructor(context: CommandContext, client: QuorateClient, options: RunOptions, hintAfterMs: number) {
    this.#context = context;
    this.#client = client;
    this.#options = options;
    this.#hintAfterMs = hintAfterMs;
    this.#format = errorFormat(options);
  }

  async run(spec: JobSpec): Promise<number> {
    const stopListening = this.#context.onSignal((signal) => this.#interrupted(signal));
    try {
      const job = await this.#toItsEnd(spec);
      await this.#printEnd(job);
      if (job.state === 'cancelled' && this.#interruptedBy !== null) return codeOf(this.#interruptedBy);
      return exitCodeOfJob(job);
    } catch (error) {
      if (!this.#leave.signal.aborted) throw error;
      await this.#reportLeft();
      return codeOf(this.#interruptedBy ?? 'SIGINT');
    } finally {
      stopListening();
    }
  }

  async #toItsEnd(spec: JobSpec): Promise<JobView> {
    const { signal } = this.#leave;
    const { id } = await this.#client.jobs.submit(spec, { signal });
    this.#id = id;
    if (this.#interruptedBy !== null) void this.#cancel(id);
    const hint = { afterMs: this.#hintAfterMs, signal };
    const stopHint = this.#options.json === true ? null : hintWhenItWaits(this.#context, this.#client, id, hint);
    try {
      if (this.#options.json !== true) await this.#showOutput(id);
      return await this.#client.jobs.wait(id, { signal });
    } finally {
      stopHint?.();
    }
  }

  /** The output is not the job: when it cannot be had, the end is still waited for. */
  async #showOutput(id: string): Promise<void> {
    const { stdout, stderr } = this.#context;
    let hasWritten = false;
    // A job that writes nothing does not need a reader, as a program of this machine would not.
    const onClosed = (): void => {
      if (hasWritten && this.#interruptedBy === null) this.#interrupted('SIGPIPE');
    };
    const stopChecking = stdout.onClosed(onClosed);
    try {
      for await (const chunk of this.#client.jobs.logs(id, { follow: true, signal: this.#leave.signal })) {
        await (chunk.stream === 'stdout' ? stdout : stderr).write(chunk.data);
        hasWritten ||= chunk.stream === 'stdout';
        if (stdout.closed) onClosed();
      }
    } catch (error) {
      if (this.#leave.signal.aborted || !(error instanceof ApiError)) throw error;
      await reportError(stderr, error, { format: this.#format, command: 'run' });
    } finally {
      stopChecking();
    }
  }

  /** The first one cancels the job, the second one leaves it alone. */
  #interrupted(signal: StopSignal | 'SIGPIPE'): void {
    if (this.#interruptedBy !== null) {
      this.#leave.abort(new Error('interrupted twice'));
      return;
    }
    this.#interruptedBy = signal;
    if (this.#id !== null) void this.#cancel(this.#id);
  }

  async #cancel(id: string): Promise<void> {
    const { stderr } = this.#context;
    if (stderr.isTerminal) await stderr.line(`quorate: cancelling ${id}; again to leave at once`);
    try {
      const job = await this.#client.jobs.cancel(id, { signal: this.#leave.signal });
      // The shell waits for this process, and nobody waits for the end of the job.
      if (this.#interruptedBy === 'SIGPIPE' && !isFinalView(job))
        this.#leave.abort(new Error('nobody reads the output'));
    } catch (error) {
      if (this.#leave.signal.aborted || (error instanceof ApiError && error.code === 'alreadyFinal')) return;
      await reportError(stderr, error, { format: this.#format, command: 'run' });
    }
  }

  async #printEnd(job: JobView): Promise<void> {
    const { stdout, stderr } = this.#context;
    if (this.#options.json === true) return stdout.json(job);
    switch (job.state) {
      case 'succeeded':
        return;
      case 'failed':
        // A code of its own says it all.
        if (job.exitCode !== null && job.reason === null) return;
        break;
      case 'timedOut':
      case 'cancelled':
      case 'lost':
      case 'expired':
        break;
      case 'waiting':
      case 'queued':
      case 'assigned':
      case 'running':
        return;
      default:
        unreachable(job.state);
    }
    await stderr.line(`quorate: job ${job.id} ${plain(describeEnd(job))}`);
  }

  async #reportLeft(): Promise<void> {
    const { stderr } = this.#context;
    const report =
      this.#id === null
        ? { what: 'left before the answer; the job may have been taken', next: 'quorate jobs' }
        : {
            what:
              this.#interruptedBy === 'SIGPIPE'
                ? `nobody reads the output any more, so cancelling job ${this.#id} was requested`
                : `left job ${this.#id}, which may still run`,
            next: `quorate status ${this.#id}, quorate logs -f ${this.#id}, quorate cancel ${this.#id}`,
          };
    await printReport(
      stderr,
      { ...report, code: 'interrupted', exitCode: codeOf(this.#interruptedBy ?? 'SIGINT') },
      this.#format,
    );
  }
}

function codeOf(signal: StopSignal | 'SIGPIPE'): number {
  return exitCodeOfSignal(signal) ?? EXIT.failed;
}
