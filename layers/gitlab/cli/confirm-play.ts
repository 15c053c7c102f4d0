import { createInterface } from 'node:readline';
import { UsageError } from '../../../node/client/usage-error.ts';
import type { PipelineJobState } from '../pipelines/run/pipeline-state.ts';
import { type ActionContext, plain } from '../../../node/cli/index.ts';

/**
 * Shows the `manual_confirmation` of the jobs and, in a terminal, asks the user to confirm.
 * @throws UsageError unless the user confirms, or has passed --yes
 */
export async function confirmPlay(
  context: ActionContext,
  name: string,
  jobs: readonly PipelineJobState[],
  { yes }: { readonly yes?: boolean },
): Promise<void> {
  const texts = new Set(jobs.flatMap(({ planned }) => planned.confirmation || []));
  if (texts.size === 0) return;
  const question = plain(`${name} asks: ${[...texts].join(' ').trim().replaceAll(/\s+/g, ' ')}`);
  if (yes) return await context.print({ note: `${question} (confirmed with --yes)` });
  const { format, stdin, stdout, stderr } = context;
  if (format === 'json' || stdin.isTTY !== true || !stdout.isTerminal || !stderr.isTerminal)
    throw new UsageError(question, 'confirm with --yes');
  await stderr.write(`${question}\nPlay it? [y/N] `);
  using lines = createInterface({ input: stdin });
  const answer = await lines[Symbol.asyncIterator]().next();
  if (answer.done || !/^y(?:es)?$/i.test(answer.value.trim())) throw new UsageError(`${name} was not played`);
}
