import { LIMITS } from '../../../../src/base/limits.ts';
import type { CommandContext } from '../../terminal/command-context.ts';
import { EXIT } from '../../../client/exit-codes.ts';
import { formatCount } from '../../../client/format.ts';
import type { ConnectionOptions } from '../../flags/options.ts';
import type { Output } from '../../terminal/output.ts';
import { plain } from '../../../client/plain-text.ts';
import { formatProblem, InvalidConfig, type Problem } from '../../../pipelines/config/problem.ts';
import { openProject, type ProjectOptions } from './open-project.ts';
import { checkPipeline, planPipeline } from '../../../pipelines/plan/plan-pipeline.ts';
import type { PlanRequest } from '../../../pipelines/plan/plan.ts';
import { isGenerated } from '../../../pipelines/run/child-pipeline.ts';

interface Findings {
  readonly errors: Problem[];
  readonly warnings: Problem[];
}

/** Checks the configuration with its child pipelines, and that the jobs of this event have all that they need. */
export async function check(
  context: CommandContext,
  _operands: readonly [],
  options: ProjectOptions & ConnectionOptions,
): Promise<number> {
  await using cleanup = new AsyncDisposableStack();
  const { request } = await openProject(context, cleanup, options);
  const findings: Findings = { errors: [], warnings: [] };
  const jobs = await checkWithChildren(request, findings, 0);
  if (findings.errors.length === 0)
    await planPipeline(request).catch((error: unknown) => findings.errors.push(...problemsOf(error)));
  const [errors, warnings] = [distinct(findings.errors), distinct(findings.warnings)];
  const valid = errors.length === 0;
  if (options.json) await context.stdout.json({ valid, errors, warnings });
  else {
    await printProblems(context.stderr, 'error', errors);
    await printProblems(context.stderr, 'warning', warnings);
    if (valid) await context.stdout.line(`the configuration is valid: ${formatCount(jobs, 'job')}`);
  }
  return valid ? EXIT.done : EXIT.failed;
}

/** @returns the number of jobs without those of children */
async function checkWithChildren(request: PlanRequest, findings: Findings, depth: number): Promise<number> {
  try {
    const { warnings, jobs, children } = await checkPipeline(request);
    findings.warnings.push(...warnings);
    for (const child of depth < LIMITS.pipelineChildDepth ? children : []) {
      // Artifacts and the variables of the trigger job exist only in a run.
      if (child.kind !== 'child' || isGenerated(child) || JSON.stringify(child.include).includes('$')) continue;
      const root = { ...child, kind: 'trigger', readArtifact: async () => null } as const;
      await checkWithChildren({ ...request, root, inputs: {} }, findings, depth + 1);
    }
    return jobs;
  } catch (error) {
    findings.errors.push(...problemsOf(error));
    return 0;
  }
}

/** @throws any error that is not about the configuration */
export function problemsOf(error: unknown): readonly Problem[] {
  if (error instanceof InvalidConfig) return error.problems;
  throw error;
}

export async function printProblems(
  output: Output,
  kind: 'error' | 'warning',
  problems: readonly Problem[],
): Promise<void> {
  for (const problem of problems)
    await output.line(plain(formatProblem({ ...problem, message: `${kind}: ${problem.message}` })));
}

function distinct(problems: readonly Problem[]): readonly Problem[] {
  return [...new Map(problems.map((problem) => [formatProblem(problem), problem])).values()];
}
