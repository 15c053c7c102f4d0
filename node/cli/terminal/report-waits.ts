import { withShortIds } from '../../../src/api/wording/describe-explanation.ts';
import { describeNotice, LOG_PATIENCE_MS, type WaitNotice } from '../../../src/api/wording/wait-notices.ts';
import type { QuorateClient } from '../../../src/client/client.ts';
import { type FindAwaited, watchWaits } from '../../client/watch-waits.ts';
import { plain } from './plain-text.ts';
import type { ProgressMeter } from './progress-meter.ts';
import type { ActionContext } from './result.ts';

/** Prints why the awaited jobs do not start, until the result is disposed. */
export function reportWaits(
  context: ActionContext,
  client: QuorateClient,
  find: FindAwaited,
  progress?: ProgressMeter,
): Disposable {
  if (context.format === 'json') return new DisposableStack();
  return watchWaits(client, find, {
    ...(!context.stderr.isTerminal && { patienceMs: LOG_PATIENCE_MS }),
    onNotice(notice) {
      progress?.clear();
      printWaitNotice(context, notice);
    },
  });
}

/**
 * Prints why a job waits. It prints nothing with --json, because programs parse all of standard error as the error of a
 * failed command.
 */
export function printWaitNotice({ stderr, print }: ActionContext, notice: WaitNotice): void {
  const show = (line: string): string => plain(stderr.isTerminal ? withShortIds(line) : line);
  // A write error can be ignored here, because the stream throws it again at the next write or flush.
  print({ note: describeNotice(notice).map(show).join('\n') }).catch(() => undefined);
}
