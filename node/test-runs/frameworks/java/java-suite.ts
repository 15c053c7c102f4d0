import { quote } from '../../../../src/base/text.ts';
import type { CaseResult, Test } from '../../../../src/testing/test.ts';
import type { Framework, Step, StepResult } from '../common/framework.ts';
import { readStepLines, listedLines } from '../common/step-files.ts';
import { withDetails } from '../common/transcript.ts';

/**
 * Maven and Gradle list their tests while they compile, as lines `GROUP CLASS`. A group is an execution of Surefire
 * in a module, or a task.
 */
const LIST_CLASSES: Step = {
  script: 'cd "$QUORATE_TEST_BUILD" && cp facts "$QUORATE_TEST_OUT" && sort list >"$QUORATE_TEST_OUT/list"',
};

/** A build tool ends before the optimizing compiler pays off. Tests run in another process, without this flag. */
export const QUICK_JVM = '-XX:TieredStopAtLevel=1';

export interface JavaTool {
  readonly readResults: Framework['readResults'];
  /** @param method null for the whole class */
  selectorOf(className: string, method: string | null): readonly string[];
}

/**
 * What Maven and Gradle have in common. While they compile, they add lines to the file `facts`: `notice TEXT`, or
 * `required GROUP` if the tool fails when that group runs no test. No single batch can check that.
 */
export function javaSuite(
  tool: JavaTool,
): Pick<Framework, 'sharesProcess' | 'list' | 'readList' | 'configured' | 'readResults' | 'conclude'> {
  let facts: readonly string[] = [];
  const factsOf = (kind: string): string[] =>
    [...new Set(facts)].flatMap((line) => (line.startsWith(`${kind} `) ? line.slice(kind.length + 1) : []));
  const groupsWithCases = new Set<Test['group']>();
  return {
    sharesProcess: true,
    list: LIST_CLASSES,
    async readList(result) {
      facts = await Array.fromAsync(readStepLines(result, 'facts'));
      return await readClasses(result);
    },
    configured: () => ({ notices: factsOf('notice'), ...(factsOf('required').length === 0 && { allowsEmpty: true }) }),
    async readResults(tests, result) {
      const read = await tool.readResults(tests, result);
      for (const { id, group } of tests) if (read.results.get(id)?.cases.length) groupsWithCases.add(group);
      return withDetails(read, ({ suite, name, status, outside }) => {
        const method = outside ? null : (/^([\w$]+)(?:$|[([])/.exec(name)?.[1] ?? null);
        return status === 'failed' ? { selector: tool.selectorOf(suite, method) } : {};
      });
    },
    conclude() {
      const empty = factsOf('required').filter((group) => !groupsWithCases.has(group));
      return empty.length === 0 ? null : { script: `echo ${quote(`no tests ran in ${empty.join(', ')}`)}; exit 1` };
    },
  };
}

/** Nested classes run with their outer class, if that is listed too. */
export async function readClasses(result: StepResult): Promise<readonly Test[]> {
  const lines = new Set(await listedLines(result));
  const outer = [...lines].filter((line) => !line.includes('$') || !lines.has(outerClass(line)));
  const classes = outer.map((line) => {
    const space = line.lastIndexOf(' ');
    return { group: line.slice(0, Math.max(space, 0)), suite: line.slice(space + 1) };
  });
  const bySuite = Map.groupBy(classes, ({ suite }) => suite);
  return classes.map(({ group, suite }) => {
    const id = bySuite.get(suite)?.length === 1 ? suite : `${suite} (${group})`;
    return { id, suite, name: null, group };
  });
}

export function formatSelection(tests: readonly Test[]): string {
  return tests.map(({ group, suite }) => `${group} ${suite}\n`).join('');
}

/** The test that a class is, or is nested in. */
export function findOwningTest(tests: readonly Test[], className: string): Test | undefined {
  return tests.find(({ suite }) => suite === className || className.startsWith(`${suite}$`));
}

/** Whether a case stands for `@BeforeAll` or `@AfterAll`. */
export function isHook({ suite, name }: CaseResult): boolean {
  return ['', suite, 'initializationError', 'executionError', 'classMethod'].includes(name);
}

export function crashedCase({ id, suite }: Test, output: string): CaseResult {
  return {
    suite,
    name: id,
    status: 'failed',
    ms: 0,
    message: 'the JVM ended during this class',
    output,
    outside: true,
  };
}

function outerClass(name: string): string {
  return name.replace(/\$.*/, '');
}
