import { readFileSync } from 'node:fs';
import type { JobSpec } from '../../../../src/api/fields/job-spec.ts';
import { shellCode } from '../../../../src/base/shell-code.ts';
import { quote } from '../../../../src/base/text.ts';
import type { TestStep } from '../frameworks/common/framework.ts';
import { FIND_RUST } from '../frameworks/rust/cargo.ts';
import { OUTSIDE, PROJECT, type ProjectFiles } from '../project/project-files.ts';
import { ORIGIN_FILE } from '../project/relocate.ts';
import { foldersNamed, SHARED_NAMES } from './listing.ts';
import { stepScript } from './run-step.ts';
import { useCaches } from './tool-caches.ts';

// This file defines the layout of the work folder of a test worker, and of the job that runs `--prepare`.

/** The folder with the project as the worker got it, without its dependencies. No step runs there. */
export const BASE_FOLDER = 'base';
/** The folder with what `--setup` or a script has changed in the project. */
export const SAVED_FOLDER = 'saved';
const OUTSIDE_PROJECT = ['home', 'build'];
/** The paths in the work folder that the `--prepare` job saves as outputs, and that later jobs get as inputs. */
export const PREPARED_OUTPUTS = [PROJECT, OUTSIDE, ORIGIN_FILE, ...OUTSIDE_PROJECT];
const OWN_HOME = shellCode(readFileSync(new URL('./own-home.sh', import.meta.url), 'utf8'));
const FILL_PROJECT = shellCode(readFileSync(new URL('./fill-project.sh', import.meta.url), 'utf8'));
/** Tools rewrite the hidden entries of `node_modules`, such as `.vite`, except for these, which hold packages. */
const PACKAGE_STORES = ['.bin', '.pnpm', '.store', '.bun', '.deno'];

/** Returns whether a path is a hidden entry of `node_modules` that tools rewrite. */
export function isCacheOfDependencies(path: string): boolean {
  const name = /\/node_modules\/(\.[^/]+)$/.exec(path)?.[1];
  return name !== undefined && !PACKAGE_STORES.includes(name);
}

export function stepFolder(number: number): string {
  return `steps/${number}`;
}

type StepEnvironment = Pick<ProjectFiles, 'cwd' | 'exports'>;

/**
 * Returns the script that runs a step in a work folder.
 * @param build the build folder, quoted for a shell
 */
export function scriptInWork(
  step: TestStep,
  number: number,
  { cwd, exports }: StepEnvironment,
  build = '"$_work/build"',
): string {
  const at = (path: string): string => `"$_work"/${quote(path)}`;
  const own = stepFolder(number);
  const folders = { project: at(`${PROJECT}/${cwd}`), build, in: at(`${own}/in`), out: at(`${own}/out`) };
  return `_work=$(pwd -P)\n${exports}\n${stepScript(step, folders)}`;
}

/** Returns the script that runs a step in a job, which also sets up its home folder and the caches of tools. */
export function scriptInJob(
  step: TestStep,
  number: number,
  spec: Omit<JobSpec, 'command'>,
  environment: StepEnvironment,
): string {
  const home = spec.env?.['HOME'] === undefined ? `${OWN_HOME}\n` : '';
  const caches = spec.caches === undefined ? '' : useCaches(spec, spec.outputs === undefined ? 'worker' : 'preparer');
  // A script that uses rustup is not pointed to the machine's Rust, because what it installs belongs in the job's home
  // folder, which workers get.
  const rust = /\brustup\b/.test(step.script) ? '' : FIND_RUST;
  return home + scriptInWork(step, number, { ...environment, exports: `${environment.exports}\n${caches}\n${rust}` });
}

/**
 * Returns a script that turns the inputs of a job into BASE and a writable project. The folders of dependencies are
 * never copied.
 * @param inputs `shared` if they are read-only, and may be links to files that other jobs use
 */
export function fillFromInputs(inputs: 'shared' | 'writable'): string {
  const dependencies = foldersNamed(SHARED_NAMES);
  const fromShared = [
    `_own_caches ${PACKAGE_STORES.join('/')}`,
    `_own_project ${dependencies}`,
    ...OUTSIDE_PROJECT.map((folder) => `_own ${folder}`),
  ];
  const calls = inputs === 'writable' ? ['_keep_project'] : fromShared;
  return [FILL_PROJECT, `_list_dependencies ${dependencies}`, ...calls].join('\n');
}
