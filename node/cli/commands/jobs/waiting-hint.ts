import type { QuorateClient } from '../../../../src/client/client.ts';
import { plain } from '../../terminal/plain-text.ts';
import type { CommandContext } from '../../terminal/command-context.ts';
import { describeExplanation } from '../../../../src/api/wording/describe-explanation.ts';

/** When a user at a terminal is shown why the job has not started yet. */
export const HINT_AFTER_MS = 5_000;

/** Shows a user at a terminal once why a job has not started. Returns a function that cancels the hint. */
export function scheduleWaitingHint(
  { stderr }: Pick<CommandContext, 'stderr'>,
  client: QuorateClient,
  id: string,
  { afterMs, signal }: { readonly afterMs: number; readonly signal: AbortSignal },
): () => void {
  if (!stderr.isTerminal) return () => undefined;
  const hint = async (): Promise<void> => {
    const explanation = await client.jobs.explain(id, { signal });
    const { state } = explanation;
    // An assigned job starts within milliseconds, unless it needs something first, such as its image.
    const isWaiting = state === 'waiting' || state === 'queued' || (state === 'assigned' && 'waitsFor' in explanation);
    if (!isWaiting || signal.aborted) return;
    const [what = '', ...reasons] = describeExplanation(explanation).map(plain);
    await stderr.line([`quorate: not started yet, ${what}`, ...reasons].join('\n'));
    await stderr.line(`  next: wait, or press Ctrl-C to cancel; to check again: quorate explain ${id}`);
  };
  // This is only a hint. The wait for the job reports the errors.
  const timer = setTimeout(() => void hint().catch(() => undefined), afterMs);
  return () => clearTimeout(timer);
}
