import { readFileSync } from 'node:fs';
import { basename } from 'node:path';
import { quote } from '../../../../src/base/quote.ts';
import type { Test } from '../../../../src/testing/test.ts';
import { UsageError } from '../../../client/usage-error.ts';
import { FIND_ROOT } from '../common/compiled-once.ts';
import type { Framework, FrameworkRequest, Step } from '../common/framework.ts';
import { shellWords } from '../common/invocation.ts';
import { logged } from '../common/step-files.ts';
import { QUICK_JVM, selectionOf } from './java-classes.ts';
import { javaSuite } from './java-suite.ts';
import { readSurefireReports } from './surefire-reports.ts';

const MAVEN_EXTENSION = readFileSync(new URL('../plugins/QuorateExtension.java', import.meta.url), 'utf8');

const LATER_GOAL = /^(?:package|integration-test|verify|install|deploy|failsafe:.*)$/;
const FLAG_WITH_VALUE = /^(?:-P|-pl|-rf|-f|--activate-profiles|--projects|--resume-from|--file)$/;

export async function detectMaven({ command, name }: FrameworkRequest): Promise<Framework | null> {
  const [program = '', ...args] = command;
  if (name !== 'maven' && !/^mvnw?$/.test(basename(program))) return null;
  const goals = args.filter((_, at) => !FLAG_WITH_VALUE.test(args[at - 1] ?? ''));
  if (!goals.includes('test') || goals.some((goal) => LATER_GOAL.test(goal)))
    throw new UsageError('only the phase `test` of Maven can be split into batches', `quorate test -- ${program} test`);
  // The log shows which class is running.
  const maven = mavenFunction(command.filter((word) => word !== '-q' && word !== '--quiet'));
  return {
    name: 'maven',
    startupMs: 2500,
    build: buildStep(program, maven),
    run: (tests) => runStep(tests, maven),
    ...javaSuite({
      readResults: readSurefireReports,
      selectorOf: (className, method) => [`-Dtest=${className}${method === null ? '' : `#${method}`}`],
    }),
  };
}

/** `maven STEP FLAGS…` runs the command with the extension. */
function mavenFunction(command: readonly string[]): string {
  return `${FIND_ROOT}
maven() {
  step=$1
  shift
  QUORATE_MAVEN_ROOT="$root" MAVEN_OPTS="${QUICK_JVM} -Dquorate.step=$step $MAVEN_OPTS" ${shellWords(command)} \\
    -B -Dstyle.color=never -Dmaven.ext.class.path="$QUORATE_TEST_BUILD/extension" "$@"
}`;
}

/** Java ignores `$HOME`, so the local repository has to be named. */
function buildStep(program: string, maven: string): Step {
  const script = `set -e
${maven}
home=$(readlink -f "$(command -v ${quote(program)})" 2>/dev/null) || :
home=\${home%/bin/mvn}
if [ ! -f "$home/bin/m2.conf" ]; then
  version=$(${quote(program)} -B --version)
  home=$(printf '%s\\n' "$version" | sed -n 's/^Maven home: //p')
fi
extension="$QUORATE_TEST_BUILD/extension"
mkdir -p "$extension/META-INF/sisu"
echo QuorateExtension >"$extension/META-INF/sisu/javax.inject.Named"
"\${JAVA_HOME:+$JAVA_HOME/bin/}javac" -J${QUICK_JVM} -nowarn -proc:none -source 8 -target 8 \\
  -cp "$home/lib/*" -d "$extension" "$QUORATE_TEST_IN/QuorateExtension.java"
: >"$QUORATE_TEST_BUILD/list"
: >"$QUORATE_TEST_BUILD/facts"
${maven.includes('maven.repo.local=') ? '' : '[ -z "$QUORATE_TEST_CACHE" ] || set -- -Dmaven.repo.local="$QUORATE_TEST_CACHE"'}
maven compile "$@"
[ -z "$QUORATE_TEST_CACHE" ] || maven resolve "$@"`;
  return { script, files: { 'QuorateExtension.java': MAVEN_EXTENSION } };
}

function runStep(tests: readonly Test[], maven: string): Step {
  const script = `${maven}
[ ! -d "$QUORATE_TEST_BUILD/repository" ] || set -- --offline -Dmaven.repo.local="$QUORATE_TEST_BUILD/repository"
${logged('maven batch "$@"', 'maven')}`;
  return { script, files: { tests: selectionOf(tests) } };
}
