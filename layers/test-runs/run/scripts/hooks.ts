import { readFileSync } from 'node:fs';
import { shellCode } from '../../../../src/base/shell-code.ts';
import { quote } from '../../../../src/base/text.ts';
import type { TestStep } from '../frameworks/common/framework.ts';
import { FIND_RUST } from '../frameworks/rust/cargo.ts';
import { EARLIER_BUILDS } from '../frameworks/rust/earlier-builds.ts';
import { PROJECT } from '../project/project-files.ts';

// The worker's side of running a script. A hook notices each start of a framework, and calls ask.sh. ask.sh saves the
// folder, the variables and the limits of the start, sends a request to the client, and waits for an exit code.
//
// Node and Python load their hooks through the observers of a whole command. Other frameworks have a shim in PATH.
//
// In all functions, `starts` is the folder of the requests, relative to the work folder.

const FUNCTIONS = shellCode(readFileSync(new URL('./hooks.sh', import.meta.url), 'utf8'));

const FILES = {
  'ask.sh': readFileSync(new URL('../frameworks/plugins/ask.sh', import.meta.url), 'utf8'),
  'context.sh': readFileSync(new URL('../frameworks/plugins/context.sh', import.meta.url), 'utf8'),
  'shim.sh': readFileSync(new URL('../frameworks/plugins/shim.sh', import.meta.url), 'utf8'),
  'shim-entry': readFileSync(new URL('../frameworks/plugins/shim-entry', import.meta.url), 'utf8'),
  'find-rust.sh': FIND_RUST,
  'earlier-builds.sh': EARLIER_BUILDS,
  'script-start.cjs': readFileSync(new URL('../frameworks/plugins/script-start.cjs', import.meta.url), 'utf8'),
  'quorate_start.py': readFileSync(new URL('../frameworks/plugins/python/quorate_start.py', import.meta.url), 'utf8'),
};

/** The programs that get a shim. shim.sh says what happens for each of them. */
const SHIMS = [
  'go cargo mvn gradle rspec bundle',
  'node python python3 pytest coverage uv poetry',
  'docker docker-compose podman systemctl',
].join(' ');

/** The exit code of ask.sh if the framework should run its tests itself. */
const RUN = 200;

const START_STEP = readFileSync(new URL('../frameworks/plugins/start-step.sh', import.meta.url), 'utf8');
const STEP_FILE = 'step.sh';

/** What an intercepted process does: it runs its tests itself, or ends with this exit code. */
export type StartAnswer = 'run' | number;

/**
 * Adds the hooks to a step.
 * @param step the step of a whole command, with its observers
 */
export function withHooks(step: TestStep, starts: string): TestStep {
  const script = `${FUNCTIONS}\nquorate_add_shims ${starts} ${SHIMS}\n${step.script}`;
  return { ...step, script, files: { ...step.files, ...FILES } };
}

/** Makes the waiting processes of a script ignore SIGTERM. If `timeout` ended one, the script would run its later steps. */
export function asAssistant(step: TestStep): TestStep {
  return { ...step, files: { ...step.files, assistant: '' } };
}

/** Returns a script that prints each request, and never ends. */
export function printingRequests(starts: string): string {
  return `${FUNCTIONS}\nquorate_print_requests ${starts}`;
}

/** Returns a script whose output changes when a caller of the start writes a file, or starts another process. */
export function printingActivity(starts: string, id: string): string {
  return `${FUNCTIONS}\nquorate_print_activity ${starts} ${quote(id)}`;
}

/** Returns a script whose output `parseNeighbours` reads. */
export function printingNeighbours(starts: string, project: string): string {
  return `${FUNCTIONS}\nquorate_print_neighbours ${starts} ${quote(project)}`;
}

/** Returns a script that answers a request. The script does not block if the process is gone. */
export function answering(starts: string, id: string, answer: StartAnswer): string {
  const code = answer === RUN ? 1 : answer;
  return `echo ${code === 'run' ? RUN : code} 1<>${starts}/${quote(id)}/answer`;
}

/**
 * Returns a step that runs another in the folder of a start, with its limits, and with only its variables.
 * @param folder the start's folder, relative to the root of the project
 * @param placement with `inPlace`, later steps of the script find the processes that the step leaves
 */
export function asStepOfStart(
  step: TestStep,
  {
    starts,
    id,
    folder,
    placement,
  }: Readonly<Record<'starts' | 'id' | 'folder', string>> & { readonly placement: 'inPlace' | 'divided' },
): TestStep {
  const script = [
    FUNCTIONS,
    `cd "$_work"/${PROJECT}/${quote(folder)} || exit`,
    'quorate_clear_variables',
    `. "$_work"/${starts}/${quote(id)}/variables`,
    `export QUORATE_TEST_IN_SCRIPT="$_work"/${starts}/context`,
    `quorate_run_step ${starts} ${quote(id)} ${STEP_FILE} ${placement}`,
  ].join('\n');
  return { ...step, script, files: { ...step.files, [STEP_FILE]: step.script, 'start-step.sh': START_STEP } };
}

/** Returns a script that kills the processes that the steps in the place of a start have left. */
export function stoppingLeftProcesses(starts: string, id: string): string {
  return `${FUNCTIONS}\nquorate_stop_left_processes ${starts} ${quote(id)}`;
}
