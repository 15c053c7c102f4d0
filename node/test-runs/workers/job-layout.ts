import type { JobSpec } from '../../../src/api/fields/job-spec.ts';
import type { Step } from '../frameworks/common/framework.ts';
import { OUTSIDE, PROJECT } from '../project/project-files.ts';
import { ORIGIN } from '../project/relocate.ts';
import { scriptOf } from './run-step.ts';

/** The work folder of the jobs of a test run. */

export const CACHE = 'cache';
export const OUTSIDE_PROJECT = ['home', 'build'];
/** What one job passes on to the next. */
export const KEPT = [PROJECT, OUTSIDE, ORIGIN, ...OUTSIDE_PROJECT];

export function stepFolder(number: number): string {
  return `steps/${number}`;
}

export function scriptInJob(step: Step, number: number, { env }: Pick<JobSpec, 'env'>): string {
  const at = (path: string): string => `"$_work/${path}"`;
  const home = env?.['HOME'] === undefined ? `export HOME=${at('home')}\nmkdir -p "$HOME"\n` : '';
  const folders = {
    project: at(PROJECT),
    build: at('build'),
    in: at(`${stepFolder(number)}/in`),
    out: at(`${stepFolder(number)}/out`),
  };
  return `_work=$(pwd -P)\n${home}${scriptOf(step, folders)}`;
}
