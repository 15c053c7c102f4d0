import { posix } from 'node:path';
import type { CaseResult, Test } from '../../../../src/testing/test.ts';
import type { VerdictRules } from '../../../../src/testing/verdicts.ts';
import type { Framework } from '../frameworks/common/framework.ts';
import type { TestRunSettings } from '../settings/settings.ts';

/**
 * The prefix of the ids and suites of one start's tests, which distinguishes them from those of the script's other
 * starts.
 */
export interface Label {
  readonly text: string;
  /** The label with the folder and the command, which a quarantine may use too. */
  readonly full: string;
  /** The label with only the folder. */
  readonly short: string;
}

type Filters = Pick<TestRunSettings, 'filter' | 'isExcluded'>;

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
    return { text, full, short };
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

/** Returns the functions that give a name each form of its label. `bare` is the full one without its brackets. */
function formsOf({ text, full, short }: Label) {
  const withLabel = (label: string) => (name: string) => label + name.slice(text.length);
  return { short: withLabel(short), full: withLabel(full), bare: withLabel(`${full.slice(1, -2)} `) };
}

/**
 * Returns the answer of a pattern for a test. The command in a label counts only if the pattern has its brackets, so
 * that `slow` does not select all tests of `pytest -m 'not slow'`.
 */
function combine(short: boolean, full: boolean, bare: boolean): boolean {
  return full === bare ? short : full;
}

/** Lets the entries of a quarantine name a test with either form of its label. */
export function withBothLabels(isListed: VerdictRules['isQuarantined'], label: Label): VerdictRules['isQuarantined'] {
  const { short, full, bare } = formsOf(label);
  return (test, one) => {
    const ask = (rename: (name: string) => string): boolean =>
      isListed(renamed(test, rename), { ...one, suite: rename(one.suite) });
    return ask(short) || combine(false, ask(full), ask(bare));
  };
}

/** Returns the filters of a run for the tests of one start. */
export function filtersFor({ filter, isExcluded }: Filters, label: Label): Filters {
  if (filter === undefined || label.text !== label.full) return {};
  const { short, full, bare } = formsOf(label);
  return {
    filter(tests) {
      const keeps = (rename: (name: string) => string): ((test: Test) => boolean) => {
        const ids = new Set(filter(tests.map((test) => renamed(test, rename))).map(({ id }) => id));
        return ({ id }) => ids.has(rename(id));
      };
      const kept = { short: keeps(short), full: keeps(full), bare: keeps(bare) };
      return tests.filter((test) => combine(kept.short(test), kept.full(test), kept.bare(test)));
    },
    ...(isExcluded && {
      isExcluded: (test) =>
        combine(isExcluded(renamed(test, short)), isExcluded(renamed(test, full)), isExcluded(renamed(test, bare))),
    }),
  };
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
