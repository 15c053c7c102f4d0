import { readFileSync } from 'node:fs';
import { basename } from 'node:path';
import type { Framework, FrameworkRequest } from '../common/framework.ts';
import { shellWords } from '../common/invocation.ts';
import { readGradleEvents } from './gradle-events.ts';
import { selectionOf } from './java-classes.ts';
import { javaSuite } from './java-suite.ts';

const GRADLE_INIT_SCRIPT = readFileSync(new URL('../plugins/quorate.gradle', import.meta.url), 'utf8');

/** A daemon serves the next batch of its worker, and ends soon after the run. */
const DAEMON_IDLE_MS = 20_000;
const FLAGS = [
  '--init-script "$QUORATE_TEST_BUILD/quorate.gradle"',
  '--console=plain',
  '--no-configuration-cache',
  `-Dorg.gradle.daemon.idletimeout=${DAEMON_IDLE_MS}`,
].join(' ');
const WORKER_HOME = '"$QUORATE_TEST_BUILD/gradle"';

export async function detectGradle({ command, name }: FrameworkRequest): Promise<Framework | null> {
  if (name !== 'gradle' && !/^gradlew?$/.test(basename(command[0] ?? ''))) return null;
  const words = command.filter((word) => !/^(?:-q|--quiet|--configuration-cache|--console=.*)$/.test(word));
  const gradle = `${shellWords(words)} ${FLAGS}`;
  return {
    name: 'gradle',
    startupMs: 3000,
    build: { script: buildScript(gradle), files: { 'quorate.gradle': GRADLE_INIT_SCRIPT } },
    run: (tests) => ({
      script: `[ ! -d ${WORKER_HOME} ] || export GRADLE_USER_HOME=${WORKER_HOME}\n${gradle} --offline --no-parallel`,
      files: { tests: selectionOf(tests) },
    }),
    ...javaSuite({
      readResults: readGradleEvents,
      selectorOf: (className, method) => ['--tests', method === null ? className : `${className}.${method}`],
    }),
  };
}

/** Java ignores `$HOME`, so the home of Gradle has to be named. Workers get only what was downloaded to it. */
function buildScript(gradle: string): string {
  return `set -e
cp "$QUORATE_TEST_IN/quorate.gradle" "$QUORATE_TEST_BUILD"
: >"$QUORATE_TEST_BUILD/list"
: >"$QUORATE_TEST_BUILD/facts"
[ -n "$QUORATE_TEST_CACHE" ] || exec ${gradle}
GRADLE_USER_HOME="$QUORATE_TEST_CACHE" ${gradle} --no-daemon
rm -rf "$QUORATE_TEST_CACHE/daemon"
mkdir -p ${WORKER_HOME}/caches
for part in caches/modules-2 wrapper jdks; do
  [ ! -d "$QUORATE_TEST_CACHE/$part" ] || cp -R "$QUORATE_TEST_CACHE/$part" ${WORKER_HOME}/$part
done`;
}
