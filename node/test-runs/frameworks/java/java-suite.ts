import { quote } from '../../../../src/base/quote.ts';
import type { Test } from '../../../../src/testing/test.ts';
import type { Framework } from '../common/framework.ts';
import { linesOf } from '../common/step-files.ts';
import { withDetails } from '../common/transcript.ts';
import { LIST_CLASSES, readClasses } from './java-classes.ts';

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
      facts = await Array.fromAsync(linesOf(result, 'facts'));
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
