import { closeSync, openSync, readSync } from 'node:fs';
import { isFinalView, type JobView } from '../../../../src/api/views/views.ts';
import type { QuorateClient } from '../../../../src/client/client.ts';
import { ApiError } from '../../../../src/client/http/client-error.ts';
import type { JobSpec } from '../../../../src/jobs/spec.ts';
import { describeEnd, exitCodeOfJob } from '../../../client/job-exit.ts';
import { isTemporary } from '../../../client/retry-request.ts';
import { UsageError } from '../../../client/usage-error.ts';
import { awaitedHere } from '../../../client/waiting-job.ts';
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
  const awaited = options.detach === true ? {} : await awaitedHere(client, context.env);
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
  /** SIGPIPE: standard output was closed. */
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
      if (this.#id === null || !isTemporary(error)) throw error;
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

  /** If the output is unavailable, this is reported and the job is still awaited. @returns the final job, if known */
  async #showOutput(id: string): Promise<JobView | null> {
    const { stdout, stderr } = this.#context;
    let hasWritten = false;
    let final: JobView | null = null;
    const follow = { follow: true, fromAttempt: 1, onFinal: (job: JobView) => void (final = job) };
    // Like a local program, a job that writes nothing needs no reader.
    const onClosed = (): void => {
      if (hasWritten && this.#interruptedBy === null) this.#interrupted('SIGPIPE');
    };
    const stopChecking = stdout.onClosed(onClosed);
    try {
      for await (const chunk of this.#client.jobs.logs(id, { ...follow, signal: this.#detach.signal })) {
        await (chunk.stream === 'stdout' ? stdout : stderr).write(chunk.data);
        hasWritten ||= chunk.stream === 'stdout';
        if (stdout.closed) onClosed();
      }
    } catch (error) {
      if (this.#detach.signal.aborted || !(error instanceof ApiError)) throw error;
      // Without a valid token or a leader, the job cannot be awaited either.
      if (error.status === 401 || error.code === 'noLeader') throw error;
      await reportError(stderr, error, { format: this.#context.format, command: 'run' });
    } finally {
      stopChecking();
    }
    return final;
  }

  /** The first interrupt cancels the job; the second one detaches from it. */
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
      // The shell waits for this process, and nobody waits for the end of the job.
      if (this.#interruptedBy === 'SIGPIPE' && !isFinalView(job))
        this.#detach.abort(new Error('the output was closed'));
    } catch (error) {
      if (this.#detach.signal.aborted || (error instanceof ApiError && error.code === 'alreadyFinal')) return;
      // With --json, an error must end the command.
      if (isTemporary(error) || format === 'json') return this.#detach.abort(error);
      await reportError(stderr, error, { format, command: 'run' });
    }
  }

  #reportDetached(): Promise<number> {
    const id = this.#id;
    const reason = this.#detach.signal.reason as Error;
    const report =
      id === null
        ? { what: 'interrupted before the response; the job may have been submitted', next: 'quorate job list' }
        : {
            what:
              isTemporary(reason) || reason instanceof ApiError
                ? `could not cancel job ${id}, which may still be running: ${reason.message}`
                : this.#interruptedBy === 'SIGPIPE'
                  ? `the output was closed, so the cancellation of job ${id} was requested`
                  : `detached from job ${id}, which may still be running`,
            next: nextFor(id),
          };
    const exitCode = interruptExitCode(this.#interruptedBy ?? 'SIGINT');
    return printReport(this.#context.stderr, { ...report, code: 'interrupted', exitCode }, this.#context.format);
  }
}

function nextFor(id: string): string {
  return `quorate job show ${id}, quorate logs -f ${id}, quorate job cancel ${id}`;
}

/** The command's own exit code needs no explanation, unless the machine has more to say, as of limits that did not hold. */
function noteOnEnd(job: JobView): string | undefined {
  if (!isFinalView(job)) return undefined;
  const isOwnEnd = job.state === 'succeeded' || (job.state === 'failed' && job.exitCode !== null);
  if (isOwnEnd && job.reason === null) return undefined;
  return `quorate: job ${job.id} ${plain(describeEnd(job))}`;
}

/**
 * An idempotency key from the kernel. The client would create one with `crypto`, which takes as long to load as the
 * request takes. The result is empty where the device is missing.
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
    return {};
  }
}
