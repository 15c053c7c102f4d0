import type { ExplanationView } from '../../../../src/api/views/views.ts';
import { describeExplanation, withShortIds } from '../../../../src/api/wording/describe-explanation.ts';
import { describeRemedy, remedyFor } from '../../../../src/api/wording/remedy.ts';
import { readMachineNames } from '../../../../src/client/find-objects.ts';
import { plain } from '../../terminal/plain-text.ts';
import { connect } from '../../flags/connect.ts';
import type { Action } from '../../flags/define-command.ts';
import { resolveJobId } from '../../flags/resolve-id.ts';
import type { EXPLAIN } from './job-commands.ts';

const RUNNER_ID = /(?<= on runner )\S+/;

export const explain: Action<typeof EXPLAIN> = async (context, { id }, options) => {
  const client = connect(context, options);
  const explanation = await client.jobs.explain(await resolveJobId(client, id));
  if (context.format === 'json') return { value: explanation };
  const lines = linesOf(explanation);
  if (!context.stdout.isTerminal) return { text: lines.map((line) => plain(line)).join('\n') };
  const names = lines.some((line) => RUNNER_ID.test(line)) ? await readMachineNames(client, {}) : null;
  const withName = (runner: string): string => (names?.get(runner) ? `${runner} (${names.get(runner)})` : runner);
  return { text: lines.map((line) => plain(withShortIds(line.replace(RUNNER_ID, withName)))).join('\n') };
};

function linesOf(explanation: ExplanationView): readonly string[] {
  const remedy = remedyFor(explanation);
  return [...describeExplanation(explanation), ...(remedy === null ? [] : [`  next: ${describeRemedy(remedy)}`])];
}
