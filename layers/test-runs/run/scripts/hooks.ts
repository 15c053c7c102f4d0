import { readFileSync } from 'node:fs';
import { quote } from '../../../../src/base/text.ts';
import type { TestStep } from '../frameworks/common/framework.ts';
import { PROJECT } from '../project/project-files.ts';

// The worker's side of running a script. A hook notices each start of a framework, and calls ask.sh. ask.sh saves the
// folder and the variables of the start, sends a request to the client, and waits for an exit code.
//
// Node and Python load their hooks through the observers of a whole command. Other frameworks have a shim in PATH.
//
// In all functions, `starts` is the folder of the requests, relative to the work folder.

const FILES = {
  'ask.sh': readFileSync(new URL('../frameworks/plugins/ask.sh', import.meta.url), 'utf8'),
  'shim.sh': readFileSync(new URL('../frameworks/plugins/shim.sh', import.meta.url), 'utf8'),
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

/** What a held process does: it runs its tests itself, or ends with this exit code. */
export type StartAnswer = 'run' | 0 | 1;

/**
 * Returns a script that creates the folder of the requests. Both the step and its watcher run it, because either may
 * come first.
 */
function preparing(starts: string): string {
  return `mkdir -p ${starts} && { mkfifo ${starts}/requests 2>/dev/null || [ -p ${starts}/requests ]; } || exit`;
}

/**
 * Adds the hooks to a step. The shims are hard links, so that they keep their names if a script resolves their paths.
 * @param step the step of a whole command, with its observers
 */
export function withHooks(step: TestStep, starts: string): TestStep {
  const script = `export QUORATE_TEST_STARTS="$_work"/${starts}
(
  cd "$_work" && ${preparing(starts)}
  cd ${starts} && mkdir bin programs && cp "$QUORATE_TEST_IN/shim.sh" . && chmod +x shim.sh || exit
  for name in ${SHIMS}; do
    if command -v $name >programs/$name; then ln shim.sh bin/$name || exit; fi
  done
) || exit
PATH=$QUORATE_TEST_STARTS/bin:$PATH
${step.script}`;
  return { ...step, script, files: { ...step.files, ...FILES } };
}

/** Returns a script that prints each request, and never ends. */
export function printingRequests(starts: string): string {
  return `${preparing(starts)}
exec 5<>${starts}/requests
while read -r id <&5; do cat ${starts}/"$id"/request; done`;
}

/** Returns a script that answers a request. The script does not block if the process is gone. */
export function answering(starts: string, id: string, answer: StartAnswer): string {
  return `echo ${answer === 'run' ? RUN : answer} 1<>${starts}/${quote(id)}/answer`;
}

/**
 * Returns the first lines of a step that runs in the folder of a start, with its variables and no others.
 * @param folder the start's folder, relative to the root of the project
 */
export function enteringStart(starts: string, id: string, folder: string): string {
  return String.raw`cd "$_work"/${PROJECT}/${quote(folder)} || exit
for _name in $(env | sed -n 's/^\([A-Za-z_][A-Za-z0-9_]*\)=.*/\1/p'); do
  case $_name in PATH | QUORATE_TEST_*) ;; *) unset "$_name" ;; esac
done
. "$_work"/${starts}/${quote(id)}/variables`;
}
