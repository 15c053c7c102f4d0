import { closeSync, openSync, readSync } from 'node:fs';
import { isFinalView, type JobView } from '../../../../src/api/views/views.ts';
import { describeReuse } from '../../../../src/api/wording/describe-reuse.ts';
import type { QuorateClient } from '../../../../src/client/client.ts';
import { ApiError } from '../../../../src/client/http/client-error.ts';
import type { JobSpec } from '../../../../src/jobs/spec.ts';
import { describeEnd, exitCodeOfJob } from '../../../client/job-exit.ts';
import { isTemporaryError } from '../../../client/retry-request.ts';
import { UsageError } from '../../../client/usage-error.ts';
import { awaitedByField } from '../../../client/waiting-job.ts';
import { awaitedJobs } from '../../../client/watch-waits.ts';
import { connect } from '../../flags/connect.ts';
import type { Action } from '../../flags/define-command.ts';
import { filesFromFlags, withFiles } from '../../flags/files-from-flags.ts';
import { specFromFlags } from '../../flags/spec-from-flags.ts';
import type { StopSignal } from '../../terminal/command-context.ts';
import { printConsoleLink } from '../../terminal/console-link.ts';
import { interruptExitCode } from '../../terminal/interrupt.ts';
import { plain } from '../../terminal/plain-text.ts';
import { describeError, printReport, reportError } from '../../terminal/report-error.ts';
import { reportWaits } from '../../terminal/report-waits.ts';
import type { ActionContext } from '../../terminal/result.ts';
import type { RUN } from './job-commands.ts';

const IDEMPOTENCY_KEY_BYTES = 16;

export const run: Action<typeof RUN> = async (context, { command }, options) => {
  if (command.length === 0 && options.image === undefined) {
    throw new UsageError('nothing to run', 'quorate run -- COMMAND, or --image NAME');
  }
  const client = connect(context, options);
  const flags = { command: [], ...(await specFromFlags(context, client, command, options)) };
  const awaited = options.detach === true ? {} : await awaitedByField(client, context.env);
  const spec = withFiles({ ...flags, ...awaited }, await filesFromFlags(context, client, options)) as JobSpec;
  if (options.interactive === true || options.tty === true) {
    const { runInteractive } = await import('./run-interactive.ts');
    const { streamsOf } = await import('./exec.ts');
    return runInteractive(context, client, spec, streamsOf(context, options));
  }
  if (options.detach === true) {
    const job = await client.jobs.submit(spec, randomKeyOption());
    printConsoleLink(context, client, `jobs/${job.id}`);
    return { value: job, text: job.id };
  }
  return new ForegroundJob(context, client).run(spec);
};

/** A job whose output is shown here, and which an interrupt cancels. */
class ForegroundJob {
  readonly #context: ActionContext;
  readonly #client: QuorateClient;
  readonly #detach = new AbortController();
  #id: string | null = null;
  /** The signal that interrupted the command. SIGPIPE means that standard output was closed. */
  #interruptedBy: StopSignal | 'SIGPIPE' | null = null;

  constructor(context: ActionContext, client: QuorateClient) {
    this.#context = context;
    this.#client = client;
  }

  async run(spec: JobSpec): Promise<number> {
    const stopListening = this.#context.onSignal((signal) => this.#interrupted(signal));
    try {
      const job = await this.#submitAndWait(spec);
      await this.#context.print({ value: job, note: noteOnEnd(job) });
      if (job.state === 'cancelled' && this.#interruptedBy !== null) return interruptExitCode(this.#interruptedBy);
      return exitCodeOfJob(job);
    } catch (error) {
      if (this.#detach.signal.aborted) return await this.#reportDetached();
      if (this.#id === null || !isTemporaryError(error)) throw error;
      const report = describeError(error, 'run');
      const what = `${report.what}; job ${this.#id} may still be running`;
      return await printReport(
        this.#context.stderr,
        { ...report, what, next: nextFor(this.#id) },
        this.#context.format,
      );
    } finally {
      stopListening();
    }
  }

  async #submitAndWait(spec: JobSpec): Promise<JobView> {
    const { signal } = this.#detach;
    const { id } = await this.#client.jobs.submit(spec, { ...randomKeyOption(), signal });
    this.#id = id;
    printConsoleLink(this.#context, this.#client, `jobs/${id}`);
    if (this.#interruptedBy !== null) void this.#cancel(id);
    using _ = reportWaits(this.#context, this.#client, awaitedJobs([id]));
    const final = this.#context.format === 'json' ? null : await this.#showOutput(id);
    return final ?? (await this.#client.jobs.wait(id, { signal }));
  }

  /**
   * Shows the output of the job. If the output is unavailable, that is reported and the caller still waits for the job.
   * @returns the final job, if it is known
   */
  async #showOutput(id: string): Promise<JobView | null> {
    const { stdout, stderr } = this.#context;
    let hasWritten = false;
    let attempt = 1;
    let final: JobView | null = null;
    const follow = { follow: true, fromAttempt: 1, onFinal: (job: JobView) => void (final = job) };
    // As with a local program, a closed standard output interrupts the job only if the job has written to it.
    const onClosed = (): void => {
      if (hasWritten && this.#interruptedBy === null) this.#interrupted('SIGPIPE');
    };
    const stopChecking = stdout.onClosed(onClosed);
    try {
      for await (const chunk of this.#client.jobs.logs(id, { ...follow, signal: this.#detach.signal })) {
        if (chunk.attempt > attempt && hasWritten)
          await stderr.write(
            `quorate: warning: the output of attempt ${chunk.attempt} follows that of an earlier one\n`,
          );
        attempt = chunk.attempt;
        await (chunk.stream === 'stdout' ? stdout : stderr).write(chunk.data);
        hasWritten ||= chunk.stream === 'stdout';
        if (stdout.closed) onClosed();
      }
    } catch (error) {
      if (this.#detach.signal.aborted || !(error instanceof ApiError)) throw error;
      // These errors end the command, because waiting for the job also needs a valid token and a leader.
      if (error.status === 401 || error.code === 'noLeader') throw error;
      await reportError(stderr, error, { format: this.#context.format, command: 'run' });
    } finally {
      stopChecking();
    }
    return final;
  }

  /** Handles an interrupt. The first one cancels the job, and the second detaches from it. */
  #interrupted(signal: StopSignal | 'SIGPIPE'): void {
    if (this.#interruptedBy !== null) {
      this.#detach.abort(new Error('interrupted twice'));
      return;
    }
    this.#interruptedBy = signal;
    if (this.#id !== null) void this.#cancel(this.#id);
  }

  async #cancel(id: string): Promise<void> {
    const { stderr, format, print } = this.#context;
    if (stderr.isTerminal) await print({ note: `quorate: cancelling ${id}; press Ctrl-C again to exit immediately` });
    try {
      const job = await this.#client.jobs.cancel(id, { signal: this.#detach.signal });
      // The shell is waiting for this process, and the reader of the output is gone, so the command does not wait for
      // the job to end.
      if (this.#interruptedBy === 'SIGPIPE' && !isFinalView(job))
        this.#detach.abort(new Error('the output was closed'));
    } catch (error) {
      if (this.#detach.signal.aborted || (error instanceof ApiError && error.code === 'alreadyFinal')) return;
      // The command detaches if the cluster is unavailable. It also does so with --json, where an error must end it.
      if (isTemporaryError(error) || format === 'json') return this.#detach.abort(error);
      await reportError(stderr, error, { format, command: 'run' });
    }
  }

  #reportDetached(): Promise<number> {
    const id = this.#id;
    const report =
      id === null
        ? { what: 'interrupted before the response; the job may have been submitted', next: 'quorate job list' }
        : { what: this.#describeDetaching(id), next: nextFor(id) };
    const exitCode = interruptExitCode(this.#interruptedBy ?? 'SIGINT');
    return printReport(this.#context.stderr, { ...report, code: 'interrupted', exitCode }, this.#context.format);
  }

  #describeDetaching(id: string): string {
    const reason = this.#detach.signal.reason as Error;
    if (isTemporaryError(reason) || reason instanceof ApiError) {
      return `could not cancel job ${id}, which may still be running: ${reason.message}`;
    }
    if (this.#interruptedBy === 'SIGPIPE')
      return `the output was closed, so the cancellation of job ${id} was requested`;
    return `detached from job ${id}, which may still be running`;
  }
}

function nextFor(id: string): string {
  return `quorate job show ${id}, quorate logs -f ${id}, quorate job cancel ${id}`;
}

/**
 * Returns a note on how the job ended. There is no note if the command exited by itself, unless the runner has given a
 * reason, for example that a limit was not enforced, or the result was reused.
 */
function noteOnEnd(job: JobView): string | undefined {
  if (!isFinalView(job)) return undefined;
  // The other misses are the normal case, but this job can never be reused.
  if (job.state === 'succeeded' && (job.reuse?.state === 'hit' || job.reuse?.cause === 'noKey'))
    return `quorate: ${plain(describeReuse(job.reuse))}`;
  const isOwnEnd = job.state === 'succeeded' || (job.state === 'failed' && job.exitCode !== null);
  if (isOwnEnd && job.reason === null) return undefined;
  return `quorate: job ${job.id} ${plain(describeEnd(job))}`;
}

/**
 * Returns an idempotency key from the kernel's random device, or no key if the device cannot be read. The client would
 * otherwise create one with `crypto`, which takes as long to load as the whole request takes.
 */
export function randomKeyOption(device = '/dev/urandom'): { readonly idempotencyKey?: string } {
  try {
    const bytes = Buffer.alloc(IDEMPOTENCY_KEY_BYTES);
    const file = openSync(device, 'r');
    try {
      return readSync(file, bytes) === IDEMPOTENCY_KEY_BYTES ? { idempotencyKey: bytes.toString('hex') } : {};
    } finally {
      closeSync(file);
    }
  } catch {
    // Without this option, the client creates a key itself.
    return {};
  }
}
