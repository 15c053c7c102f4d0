import { EXIT } from '../../../client/exit-codes.ts';
import { formatCount } from '../../../client/format.ts';
import { plain } from '../../../client/plain-text.ts';
import { checkProject } from '../../../pipelines/check-project.ts';
import { formatProblem, type Problem } from '../../../pipelines/config/problem.ts';
import { openProject } from '../../../pipelines/project/open-project.ts';
import type { ConnectionOptions } from '../../flags/options.ts';
import type { CommandContext } from '../../terminal/command-context.ts';
import type { Output } from '../../terminal/output.ts';
import { type ProjectOptions, readProjectSettings } from './read-settings.ts';

export async function check(
  context: CommandContext,
  _operands: readonly [],
  options: ProjectOptions & ConnectionOptions,
): Promise<number> {
  await using project = await openProject(await readProjectSettings(context, options), context.env);
  const { jobs, errors, warnings } = await checkProject(project);
  const valid = errors.length === 0;
  if (options.json) await context.stdout.json({ valid, errors, warnings });
  else {
    await printProblems(context.stderr, 'error', errors);
    await printProblems(context.stderr, 'warning', warnings);
    if (valid) await context.stdout.line(`the configuration is valid: ${formatCount(jobs, 'job')}`);
  }
  return valid ? EXIT.done : EXIT.failed;
}

export async function printProblems(
  output: Output,
  kind: 'error' | 'warning',
  problems: readonly Problem[],
): Promise<void> {
  for (const problem of problems)
    await output.line(plain(formatProblem({ ...problem, message: `${kind}: ${problem.message}` })));
}
