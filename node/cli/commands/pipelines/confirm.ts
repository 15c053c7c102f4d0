import { createInterface } from 'node:readline';
import type { QuorateClient } from '../../../../src/client/client.ts';
import { pipelineLabel } from '../../../../src/pipelines/pipeline-number.ts';
import { UsageError } from '../../../client/usage-error.ts';
import type { JobState } from '../../../pipelines/run/pipeline-state.ts';
import { findSummary } from '../../../pipelines/run/stop-pipeline.ts';
import { plain } from '../../terminal/plain-text.ts';
import type { ActionContext } from '../../terminal/result.ts';

/** Shows the `manual_confirmation` of the jobs, and asks for it in a terminal. @throws UsageError unless it is given */
export async function confirmPlay(
  context: ActionContext,
  name: string,
  jobs: readonly JobState[],
  { yes }: { readonly yes?: boolean },
): Promise<void> {
  const texts = new Set(jobs.flatMap(({ planned }) => planned.confirmation || []));
  if (texts.size === 0) return;
  const question = plain(`${name} asks: ${[...texts].join(' ').trim().replaceAll(/\s+/g, ' ')}`);
  if (yes) return await context.print({ note: `${question} (confirmed with --yes)` });
  if (!canAsk(context)) throw new UsageError(question, 'confirm with --yes');
  if (!(await ask(context, `${question}\nPlay it?`))) throw new UsageError(`${name} was not played`);
}

/**
 * A shell drops the `#12` of `cancel #12` as a comment. So a terminal asks before the last pipeline is cancelled, if
 * another of its project may be meant. @throws UsageError unless it is confirmed
 */
export async function confirmCancelOfLast(context: ActionContext, client: QuorateClient, id: string): Promise<void> {
  const last = canAsk(context) ? await findSummary(client, id) : null;
  if (last?.number === undefined) return;
  const { items } = await client.pipelines.list({ project: last.project, status: ['running', 'manual'], limit: 2 });
  if (items.every((one) => one.id === id)) return;
  if (await ask(context, `The last pipeline of this working copy is ${plain(pipelineLabel(last))}\nCancel it?`)) return;
  throw new UsageError('nothing was cancelled', `name the pipeline, as in ${last.project}#NUMBER`);
}

function canAsk({ format, stdin, stdout, stderr }: ActionContext): boolean {
  return format !== 'json' && stdin.isTTY === true && stdout.isTerminal && stderr.isTerminal;
}

async function ask({ stdin, stderr }: ActionContext, question: string): Promise<boolean> {
  await stderr.write(`${question} [y/N] `);
  using lines = createInterface({ input: stdin });
  const answer = await lines[Symbol.asyncIterator]().next();
  return !answer.done && /^y(?:es)?$/i.test(answer.value.trim());
}
