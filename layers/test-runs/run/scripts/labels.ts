import { posix } from 'node:path';
import type { CaseResult, Test } from '../../../../src/testing/test.ts';
import type { VerdictRules } from '../../../../src/testing/verdicts.ts';
import type { Framework } from '../frameworks/common/framework.ts';

/**
 * The prefix of the ids and suites of one start's tests, which distinguishes them from those of the script's other
 * starts.
 */
export interface Label {
  readonly text: string;
  /** The label with the folder and the command, which a quarantine may use too. */
  readonly full: string;
}

/**
 * Assigns labels to the starts of one script. The first start in a folder is labelled only with that folder, and the
 * first in the script's own folder has an empty label.
 */
export class Labels {
  readonly #taken = new Set<string>();

  /**
   * Returns the label for the next start.
   * @param folder the start's folder, relative to that of the script
   */
  next(folder: string, command: string): Label {
    const short = folder === '.' ? '' : `[${folder}] `;
    const name = folder === '.' ? command : `${folder}: ${command}`;
    let full = `[${name}] `;
    for (let count = 2; this.#taken.has(full); count += 1) full = `[${name} (${count})] `;
    const text = this.#taken.has(short) ? full : short;
    this.#taken.add(short).add(full);
    return { text, full };
  }
}

/**
 * Wraps a framework, so that its tests and cases have the label, and its files are relative to the script's folder.
 * @param folder the start's folder, relative to that of the script
 */
export function labelled(framework: Framework, { text: label }: Label, folder: string): Framework {
  const { select } = framework;
  // The listed tests are kept by their ids with the label.
  const listed = new Map<string, Test>();
  const unlabelled = (tests: readonly Test[]): readonly Test[] =>
    tests.flatMap(({ id, omits }) => {
      const own = listed.get(id);
      return own === undefined ? [] : { ...own, ...(omits && { omits }) };
    });
  const caseOf = (id: string, one: CaseResult): CaseResult => ({
    ...one,
    suite: label + one.suite,
    selector: one.selector ?? [id],
    ...(one.file !== undefined && !posix.isAbsolute(one.file) && { file: posix.join(folder, one.file) }),
  });
  if (label === '') return framework;
  return {
    ...framework,
    async readList(result) {
      return (await framework.readList(result)).map((test) => {
        listed.set(label + test.id, test);
        return renamed(test, (name) => label + name);
      });
    },
    configured() {
      const configured = framework.configured?.() ?? {};
      return { ...configured, filteredLater: (configured.filteredLater ?? []).map((id) => label + id) };
    },
    select: select && ((tests) => select(unlabelled(tests))),
    run: (tests) => framework.run(unlabelled(tests)),
    async readResults(tests, result) {
      const { results, unfinished, ...read } = await framework.readResults(unlabelled(tests), result);
      const entries = results
        .entries()
        .map(([id, one]) => [label + id, { ...one, cases: one.cases.map((it) => caseOf(id, it)) }] as const);
      return {
        ...read,
        results: new Map(entries),
        ...(unfinished && { unfinished: { ...unfinished, test: label + unfinished.test } }),
      };
    },
  };
}

/** Lets the entries of a quarantine name a test with either form of its label. */
export function withBothLabels(isListed: VerdictRules['isQuarantined'], label: Label): VerdictRules['isQuarantined'] {
  const full = (name: string): string => label.full + name.slice(label.text.length);
  return (test, one) => isListed(test, one) || isListed(renamed(test, full), { ...one, suite: full(one.suite) });
}

function renamed(test: Test, rename: (name: string) => string): Test {
  const { id, suite, group, unit } = test;
  return {
    ...test,
    id: rename(id),
    suite: rename(suite),
    group: rename(group),
    ...(unit !== undefined && { unit: rename(unit) }),
  };
}
