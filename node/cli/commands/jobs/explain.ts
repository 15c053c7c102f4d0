import type { ExplanationView } from '../../../../src/api/views/views.ts';
import { describeExplanation, withShortIds } from '../../../../src/api/wording/describe-explanation.ts';
import { describeRemedy, remedyFor } from '../../../../src/api/wording/remedy.ts';
import { plain } from '../../terminal/plain-text.ts';
import { connect } from '../../flags/connect.ts';
import type { Action } from '../../flags/define-command.ts';
import { resolveJobId } from '../../flags/resolve-id.ts';
import type { EXPLAIN } from './job-commands.ts';

export const explain: Action<typeof EXPLAIN> = async (context, { id }, options) => {
  const client = connect(context, options);
  const explanation = await client.jobs.explain(await resolveJobId(client, id));
  const show = (line: string): string => plain(context.stdout.isTerminal ? withShortIds(line) : line);
  return { value: explanation, text: () => linesOf(explanation).map(show).join('\n') };
};

function linesOf(explanation: ExplanationView): readonly string[] {
  const remedy = remedyFor(explanation);
  return [...describeExplanation(explanation), ...(remedy === null ? [] : [`  next: ${describeRemedy(remedy)}`])];
}
