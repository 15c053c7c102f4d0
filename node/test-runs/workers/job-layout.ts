import type { JobSpec } from '../../../src/api/fields/job-spec.ts';
import type { Step } from '../frameworks/common/framework.ts';
import { scriptOf } from './run-step.ts';

/** The work folder of the jobs of a test run. */

export const PROJECT = 'project';
export const CACHE = 'cache';
/** The file with the path of the work folder in which the project was prepared. */
const ORIGIN = 'origin';
export const OUTSIDE_PROJECT = ['home', 'build'];
/** What one job passes on to the next. */
export const KEPT = [PROJECT, ORIGIN, ...OUTSIDE_PROJECT];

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

/** Python's virtual environments and editable installations contain their own path, which differs in each job. */
export const RELOCATE = `_work=$(pwd -P)
if [ -f ${ORIGIN} ] && read -r _old <${ORIGIN} && [ "$_old" != "$_work" ]; then
  for _config in ${PROJECT}/*/pyvenv.cfg ${PROJECT}/.[!.]*/pyvenv.cfg; do
    [ -f "$_config" ] || continue
    _env=\${_config%/*}
    grep -slIF "$_old" "$_config" "$_env"/bin/* "$_env"/lib/*/site-packages/*.pth "$_env"/lib/*/site-packages/__editable__*.py |
      while IFS= read -r _file; do sed "s|$_old|$_work|g" "$_file" >${ORIGIN} && cat ${ORIGIN} >"$_file"; done
  done
fi
printf '%s\\n' "$_work" >${ORIGIN}`;
