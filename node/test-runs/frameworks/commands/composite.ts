import { join } from 'node:path';
import { Rejection } from '../../../../src/base/errors.ts';
import { quote } from '../../../../src/base/text.ts';
import type { BatchResults, CaseResult, Test } from '../../../../src/testing/test.ts';
import type { Framework, Step, StepResult } from '../common/framework.ts';
import { type Piece, scriptIn } from './piece.ts';
import { finalFilesOf, joinResults, joinSteps, resultOfSubStep, withReasonFirst } from './sub-steps.ts';
import { readWhole, runWhole, testOfCommand } from './whole-command.ts';

type Part = Extract<Piece, { role: 'tests' }>;
type Finals = readonly Readonly<Record<string, string>>[];

/** What a command runs, in an order that allows distributing its tests. */
export interface Plan {
  readonly before: readonly Piece[];
  readonly parts: readonly Part[];
  readonly after: readonly Piece[];
}

/** The tests of all parts as one suite. The other commands run once, before and after the tests. */
export function compositeFramework({ before, parts, after }: Plan): Framework {
  const frameworks = parts.map(scoped);
  const [first] = frameworks;
  const isSingle = first !== undefined && parts.length === 1 && parts[0]?.scope.folder === '.';
  const { build, buildsOutsideProject, conclude, ...tests } = isSingle ? first : combined(parts, frameworks);
  const builds = inSequence([...before.map(stepBefore), ...(build ? [build] : [])]);
  const concludeAll = (finals: Finals): Step | null => {
    const own = conclude?.(finals) ?? null;
    return inSequence([...(own ? [withReasonFirst(own, ':')] : []), ...after.map(stepAfter)]);
  };
  return {
    ...tests,
    ...(builds && { build: builds }),
    ...(before.length > 0 && { buildName: 'running the commands before the tests' }),
    ...(buildsOutsideProject && before.length === 0 && { buildsOutsideProject }),
    ...((conclude !== undefined || after.length > 0) && { conclude: concludeAll }),
  };
}

function stepBefore(piece: Piece): Step {
  const { scope, text } = piece;
  const failure = `code=$?; ${printFailure(piece)}; exit $code`;
  return { script: `printf '> %s\\n' ${quote(text)}\n(eval ${quote(scriptIn(scope, text))}) || { ${failure}; }` };
}

function stepAfter(piece: Piece): Step {
  return withReasonFirst({ script: scriptIn(piece.scope, piece.text) }, printFailure(piece));
}

function printFailure({ scope, text }: Piece): string {
  const name = scope.folder === '.' ? `\`${text}\`` : `\`${text}\` in ${scope.folder}`;
  return `printf '%s failed with exit code %s\\n' ${quote(name)} $code`;
}

/** At most one of the steps has files. */
function inSequence(steps: readonly Step[]): Step | null {
  if (steps.length === 0) return null;
  return {
    script: steps.map(({ script }) => `(eval ${quote(script)}) || exit`).join('\n'),
    files: steps.find(({ files }) => files)?.files ?? {},
  };
}

function scoped({ scope, framework }: Part): Framework {
  const { build, list } = framework;
  const moved = (step: Step): Step => ({ ...step, script: scriptIn(scope, step.script) });
  const conclude = (finals: Finals): Step | null => {
    const step = framework.conclude?.(finals) ?? null;
    return step && moved(step);
  };
  return {
    ...framework,
    ...(build && { build: moved(build) }),
    ...(framework.conclude && { conclude }),
    list: moved(list),
    run: (tests) => moved(framework.run(tests)),
  };
}

/** Units are not claimed, because each part would count them from 0. */
function combined(parts: readonly Part[], frameworks: readonly Framework[]): Framework {
  const members = parts.map(
    (part, key) => new Member(part, frameworks[key] ?? part.framework, key, labelOf(part, parts)),
  );
  const steps = (stepFor: (member: Member) => Step | null | undefined): Step | null => {
    const found = members.flatMap((member) => {
      const step = stepFor(member);
      return step ? [{ key: member.key, folder: member.folder, step }] : [];
    });
    return found.length === 0 ? null : joinSteps(found);
  };
  const any = (name: 'sharesProcess' | 'updatesFiles') => frameworks.some((one) => one[name]) && { [name]: true };
  const build = steps(({ framework }) => framework.build);
  return {
    name: [...new Set(frameworks.map(({ name }) => name))].join('+'),
    startupMs: Math.max(...frameworks.map(({ startupMs }) => startupMs)),
    batchTests: Math.min(...frameworks.map(({ batchTests = Infinity }) => batchTests)),
    ...any('sharesProcess'),
    ...any('updatesFiles'),
    notices: [...new Set(frameworks.flatMap(({ notices = [] }) => notices))],
    installed: members.flatMap(({ folder, framework }) =>
      (framework.installed ?? []).map((path) => join(folder, path)),
    ),
    ...(build && { build }),
    list: steps(({ framework }) => framework.list) ?? { script: '' },
    readList: async (result) => (await Promise.all(members.map((member) => member.readList(result)))).flat(),
    configured() {
      const all = frameworks.map((framework) => framework.configured?.() ?? {});
      const notices = [...new Set(all.flatMap((one) => one.notices ?? []))];
      return { notices, ...(all.some((one) => one.sharesProcess) && { sharesProcess: true }) };
    },
    run: (tests) => steps((member) => member.run(tests)) ?? { script: '' },
    conclude: (finals) => steps((member) => member.conclude(finals)),
    readResults: async (tests, result) =>
      joinResults(await Promise.all(members.map((member) => member.readResults(tests, result)))),
  };
}

/** The folder, and the command if several parts run there. */
function labelOf(part: Part, parts: readonly Part[]): string {
  const { scope, text } = part;
  const neighbours = parts.filter((other) => other.scope.folder === scope.folder);
  if (neighbours.length === 1) return `[${scope.folder}] `;
  const twins = neighbours.filter((other) => other.text === text);
  const label = scope.folder === '.' ? text : `${scope.folder}: ${text}`;
  return twins.length === 1 ? `[${label}] ` : `[${label} (${twins.indexOf(part) + 1})] `;
}

/** Translates between the tests of a part and those of the whole suite, whose ids and suites begin with its label. */
class Member {
  readonly framework: Framework;
  readonly key: number;
  readonly folder: string;
  readonly #part: Part;
  readonly #label: string;
  /** By their ids in the whole suite. */
  readonly #tests = new Map<string, Test>();
  /** Stands in for a part without tests, because only its own command knows whether that is a failure. */
  #standIn: Test | null = null;
  #hasRun = false;

  constructor(part: Part, framework: Framework, key: number, label: string) {
    this.framework = framework;
    this.key = key;
    this.folder = part.scope.folder;
    this.#part = part;
    this.#label = label;
  }

  async readList(result: StepResult): Promise<readonly Test[]> {
    const own = await resultOfSubStep(result, this);
    if (own === null) throw new Rejection('invalidRequest', `\`${this.#part.text}\` did not list its tests`);
    const listed = await this.framework.readList(own);
    this.#standIn = listed.length === 0 ? testOfCommand(this.#part.text) : null;
    return (this.#standIn === null ? listed : [this.#standIn]).map((test) => {
      const [id = '', suite = '', group = ''] = [test.id, test.suite, test.group].map((name) => this.#label + name);
      this.#tests.set(id, test);
      return { ...test, id, suite, group, ...(test.unit !== undefined && { unit: this.#label + test.unit }) };
    });
  }

  run(tests: readonly Test[]): Step | null {
    const own = this.#own(tests);
    if (own.length === 0) return null;
    const { scope, text } = this.#part;
    if (this.#standIn !== null) return runWhole({ id: text, script: scriptIn(scope, text) }, 'output');
    this.#hasRun = true;
    return this.framework.run(own);
  }

  conclude(finals: Finals): Step | null {
    const own = finals.map((files) => finalFilesOf(this.key, files)).filter((files) => Object.keys(files).length > 0);
    return this.#hasRun ? (this.framework.conclude?.(own) ?? null) : null;
  }

  async readResults(tests: readonly Test[], result: StepResult): Promise<BatchResults> {
    const step = await resultOfSubStep(result, this);
    if (step === null) return { results: new Map() };
    const { results, unfinished, ...notes } = await (this.#standIn === null
      ? this.framework.readResults(this.#own(tests), step)
      : readWhole(this.#standIn, step));
    const labelled = results
      .entries()
      .map(
        ([id, one]) => [this.#label + id, { ...one, cases: one.cases.map((own) => this.#caseOf(id, own)) }] as const,
      );
    return {
      ...notes,
      results: new Map(labelled),
      ...(unfinished && { unfinished: { ...unfinished, test: this.#label + unfinished.test } }),
    };
  }

  #own(tests: readonly Test[]): readonly Test[] {
    return tests.flatMap(({ id }) => this.#tests.get(id) ?? []);
  }

  #caseOf(id: string, one: CaseResult): CaseResult {
    const rebased = (path: string): string => (path.startsWith('/') ? path : join(this.folder, path));
    return {
      ...one,
      suite: this.#label + one.suite,
      selector: one.selector ?? [id],
      ...(one.file !== undefined && { file: rebased(one.file) }),
      ...(one.attachments && { attachments: one.attachments.map(({ name, path }) => ({ name, path: rebased(path) })) }),
    };
  }
}
