import { LIMITS } from '../../src/base/limits.ts';
import { distinctProblems, type Problem, problemsOf } from './config/problem.ts';
import { checkPipeline, planPipeline } from './plan/plan-pipeline.ts';
import type { PlanRequest } from './plan/plan.ts';
import type { Project } from './project/open-project.ts';
import { isGenerated } from './run/child-pipeline.ts';

interface Findings {
  readonly errors: Problem[];
  readonly warnings: Problem[];
}

export interface CheckResult extends Findings {
  /** The number of defined jobs, without those of child pipelines. */
  readonly jobs: number;
}

/** Validates the configuration with its child pipelines, and plans the pipeline of this event. It needs no cluster. */
export async function checkProject({ request }: Project): Promise<CheckResult> {
  const findings: Findings = { errors: [], warnings: [] };
  const jobs = await checkWithChildren(request, findings, 0);
  try {
    if (findings.errors.length === 0) findings.warnings.push(...(await planPipeline(request)).warnings);
  } catch (error) {
    findings.errors.push(...problemsOf(error));
  }
  return { jobs, errors: distinctProblems(findings.errors), warnings: distinctProblems(findings.warnings) };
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
