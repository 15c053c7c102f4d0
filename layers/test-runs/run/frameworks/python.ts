import { randomInt, randomUUID } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { resolve } from 'node:path';
import { readTextOrEmpty } from '../../../../node/platform/fs/files.ts';
import type { Test } from '../../../../src/testing/test.ts';
import {
  type Configured,
  type FinalPart,
  type Framework,
  type FrameworkRequest,
  isSplitRequested,
  type Observer,
  type TestStep,
} from './common/framework.ts';
import { findFramework, findProgram, type ProgramInvocation, shellWords } from './common/invocation.ts';
import { NotDivided } from './common/not-divided.ts';
import { readList, readResults } from './common/plugin-events.ts';
import { readStepLines, withReasonFirst } from './common/step-files.ts';

const MODULES = {
  'quorate_batch.py': readFileSync(new URL('./plugins/python/quorate_batch.py', import.meta.url), 'utf8'),
  'quorate_cases.py': readFileSync(new URL('./plugins/python/quorate_cases.py', import.meta.url), 'utf8'),
  'quorate_coverage.py': readFileSync(new URL('./plugins/python/quorate_coverage.py', import.meta.url), 'utf8'),
  'quorate_coverage_data.py': readFileSync(
    new URL('./plugins/python/quorate_coverage_data.py', import.meta.url),
    'utf8',
  ),
  'quorate_django.py': readFileSync(new URL('./plugins/python/quorate_django.py', import.meta.url), 'utf8'),
  'quorate_hooks.py': readFileSync(new URL('./plugins/python/quorate_hooks.py', import.meta.url), 'utf8'),
  'quorate_listing.py': readFileSync(new URL('./plugins/python/quorate_listing.py', import.meta.url), 'utf8'),
  'quorate_pytest.py': readFileSync(new URL('./plugins/python/quorate_pytest.py', import.meta.url), 'utf8'),
  'quorate_remarks.py': readFileSync(new URL('./plugins/python/quorate_remarks.py', import.meta.url), 'utf8'),
  'quorate_results.py': readFileSync(new URL('./plugins/python/quorate_results.py', import.meta.url), 'utf8'),
  'quorate_step.py': readFileSync(new URL('./plugins/python/quorate_step.py', import.meta.url), 'utf8'),
  'quorate_tox.py': readFileSync(new URL('./plugins/python/quorate_tox.py', import.meta.url), 'utf8'),
  'quorate_unittest.py': readFileSync(new URL('./plugins/python/quorate_unittest.py', import.meta.url), 'utf8'),
  'sitecustomize.py': readFileSync(new URL('./plugins/python/sitecustomize.py', import.meta.url), 'utf8'),
};
const FIND_MODULES = 'export PYTHONPATH="$QUORATE_TEST_IN${PYTHONPATH:+:$PYTHONPATH}"';
const TOX_METADATA = `(cd "$QUORATE_TEST_IN" && mkdir -p quorate_tox-1.dist-info && cd quorate_tox-1.dist-info &&
printf 'Name: quorate_tox\\nVersion: 1\\n' >METADATA && printf '[tox]\\nquorate = quorate_tox\\n' >entry_points.txt)`;
const COVERAGE_RUN = 'export QUORATE_TEST_COVERAGE_RUN=1';
const OWN_DATA_FILE = 'export COVERAGE_FILE="$QUORATE_TEST_IN/.coverage"';
const PRINT_NOTES = 'cat "$QUORATE_TEST_OUT/notes" 2>/dev/null';
const SEEDS = 2 ** 32;
/** The number of lines of the coverage table that are shown in the output of the final check. */
const CONCLUSION_LINES = 100;

/** The flags of syrupy, inline-snapshot, pytest-regressions, pytest-golden, pytest-regtest and similar plugins. */
const UPDATES =
  / --([\w-]*(update|regen)[\w-]* |regtest-reset |inline-snapshot[= ]\S*(create|fix|update|trim)|record-mode[= ](?!none))/;
const READS_CACHE = / --(lf|last-failed|ff|failed-first|nf|new-first|sw|stepwise|randomly-seed[= ]last) /;

/**
 * Returns the first lines and the files of a step that runs any command whole. The runs of pytest, unittest and Django
 * in the command behave as usual, and append their cases to `events.jsonl` as `end` events of this test.
 * @param variable a variable that names another test in the processes in which it is set
 */
export function observePython(test: string, variable = ''): Required<Pick<TestStep, 'script' | 'files'>> {
  return {
    script: `${FIND_MODULES} QUORATE_TEST_PYTHON=pytest,unittest,tox\n${TOX_METADATA}`,
    files: { ...MODULES, 'request.json': JSON.stringify({ step: 'observe', observed: test, variable }) },
  };
}

const OBSERVER: Observer = {
  step(command, test) {
    const { script, files } = observePython(test);
    return { script: `${script}\n${withOwnPath(command)}`, files };
  },
};

/**
 * Returns an observer that also returns the coverage, and keeps the seeds in a retry, as batches do.
 * @param isMeasured whether the command is `coverage run`
 */
function observerInPlace(framework: string, seed: number, isMeasured: boolean): Observer {
  return {
    step(command, test) {
      // Django's flag has an optional value.
      const lacksSeed = (word: string, at: number): boolean =>
        framework === 'django' && word === '--shuffle' && !/^\d+$/.test(command[at + 1] ?? '');
      const { script, files } = OBSERVER.step(
        command.map((word, at) => (lacksSeed(word, at) ? `${word}=${seed}` : word)),
        test,
      );
      const request = JSON.stringify({ step: 'observe', observed: test, returnsCoverage: true, seed });
      const lines = [`export ${hashSeedOf(seed)}`, ...(isMeasured ? [COVERAGE_RUN] : []), script];
      return { script: lines.join('\n'), files: { ...files, 'request.json': request } };
    },
  };
}

function hashSeedOf(seed: number): string {
  return `PYTHONHASHSEED="\${PYTHONHASHSEED:-${seed}}"`;
}

export async function detectPytest(request: FrameworkRequest): Promise<Framework | null> {
  const found = findFramework(request, /^(-m)?py\.?test(-3)?$/);
  if (found === null && request.name !== 'pytest') return null;
  return { ...pythonFramework('pytest', found, request), startupMs: 500, claimsUnits: true };
}

export async function detectUnittest(request: FrameworkRequest): Promise<Framework | null> {
  const found = findFramework(request, /^(-m)?unittest$/);
  if (found !== null && /(^| )-[a-zA-Z]*m ?unittest$/.test(found.program.slice(-2).join(' ')))
    return { ...pythonFramework('unittest', found, request), startupMs: 200, claimsUnits: true };
  if (request.name === 'unittest') throw new NotDivided('it does not contain `-m unittest`', OBSERVER);
  return null;
}

export async function detectDjango(request: FrameworkRequest): Promise<Framework | null> {
  const found = findFramework(request, /^(manage\.py|django-admin(\.py)?|(-m)?django)$/);
  if (found?.args[0] === 'test') {
    if (request.name !== 'django' && mayLackDjango(found, request))
      throw new NotDivided('its manage.py does not mention Django; --framework django divides it', OBSERVER);
    return { ...pythonFramework('django', found, request), startupMs: 2000 };
  }
  if (request.name !== 'django') return null;
  if (found !== null) throw new NotDivided("it is not Django's command `test`", OBSERVER);
  return { ...pythonFramework('django', null, request), startupMs: 2000 };
}

/** Whether the program is a `manage.py` that may not start Django, and would then run its tests instead of listing them. */
function mayLackDjango({ program }: ProgramInvocation, { folder }: FrameworkRequest): boolean {
  const path = program.at(-1) ?? '';
  const text = path.endsWith('manage.py') ? readTextOrEmpty(resolve(folder, path)) : '';
  return text !== '' && !/django/i.test(text);
}

/**
 * Returns what the frameworks of Python have in common.
 * @param found the framework in the command, or null for a script, which may start the framework several times
 */
function pythonFramework(
  name: string,
  found: ProgramInvocation | null,
  request: FrameworkRequest,
): Omit<Framework, 'startupMs'> {
  const { command, split, env, needsList, isFollowed } = request;
  const { program = [], args = [] } = found ?? {};
  if (program.some((word) => /^-[bBdOPqsuv]*[IES]/.test(word)))
    throw new NotDivided('Python loads no plugin with -I, -E or -S');
  const flags = ` ${args.join(' ')} ${env?.['PYTEST_ADDOPTS'] ?? ''} `;
  const common = {
    split,
    hasConsent: request.hasConsent === true || isSplitRequested(request),
    updates: UPDATES.test(flags),
    seed: randomInt(SEEDS),
    run: randomUUID().replaceAll('-', ''),
  };
  const isMeasured = findProgram(program, /^(-m|python3-)?coverage[-\d.]*$/) !== null;
  const withUsersDataFile = [
    // All batches share one hash seed, so that parameters that come from a set have the same order in each of them.
    `${FIND_MODULES} QUORATE_TEST_PYTHON=${name} ${hashSeedOf(common.seed)}`,
    ...(isMeasured ? [COVERAGE_RUN] : []),
    withOwnPath(command),
  ].join('\n');
  const script = isMeasured ? `${OWN_DATA_FILE}\n${withUsersDataFile}` : withUsersDataFile;
  let listed = new Map<string, readonly Test[]>();
  let configured: Configured = {};
  let isOneUnit = false;
  const requestFor = (step: 'list' | 'batch' | 'conclude' | 'report', batch: readonly Test[] = []): string => {
    const ids = new Set(batch.map(({ id }) => id));
    const siblings = [...new Set(batch.map(familyOf))].flatMap((family) => listed.get(family) ?? []);
    const excluded = siblings.flatMap(({ id }) => (ids.has(id) ? [] : id));
    const tests = batch.map(({ id, unit }) => ({ id, unit }));
    return JSON.stringify({ ...common, step, needsList, isFollowed, isOneUnit, tests, excluded });
  };
  const lastStep = (task: 'conclude' | 'report', parts: readonly FinalPart[]): TestStep | null => {
    const data = parts.flatMap((part, at) => Object.entries(part).map(([file, text]) => [`${at}-${file}`, text]));
    if (data.length === 0) return null;
    const files = { ...Object.fromEntries(data), ...MODULES, 'request.json': requestFor(task) };
    const step: TestStep = isFollowed ? { script: withUsersDataFile, files, writesReports: true } : { script, files };
    return withReasonFirst(step, PRINT_NOTES, CONCLUSION_LINES);
  };
  const environments = program.flatMap((word) => /^(?:\.\/)?(\.?\w[\w.-]*)\/bin\//.exec(word)?.[1] ?? []);
  // hatch runs a command once for each environment of a matrix.
  const startsOnce = found !== null && findProgram(program, /^hatch$/) === null;
  return {
    name,
    sharesProcess: true,
    observer: observerInPlace(name, common.seed, isMeasured),
    ...(common.updates && { updatesFiles: true }),
    installed: READS_CACHE.test(flags) ? [...environments, '.pytest_cache'] : environments,
    list: { script, files: { ...MODULES, 'request.json': requestFor('list') } },
    async readList(result) {
      const [reason] = await Array.fromAsync(readStepLines(result, 'notes'));
      // This fails if the framework has listed nothing, which the following lines handle.
      const tests = await readList({ ...result, exitCode: 0 }).catch(() => null);
      // A script may have started several sessions, of which only some have listed.
      if (reason !== undefined && (tests === null || !startsOnce)) throw new NotDivided(reason, OBSERVER);
      if (tests === null && result.exitCode === 0) throw new NotDivided('it did not list its tests', OBSERVER);
      listed = Map.groupBy(tests ?? [], familyOf);
      isOneUnit = reason !== undefined;
      if (isOneUnit) configured = { notices: [`all tests run in one process, because ${reason}`] };
      // Without tests, the listing exits as the command would, so 0 means that an empty suite passes.
      if (tests?.length === 0 && result.exitCode === 0) configured = { allowsEmpty: true };
      return tests !== null && (tests.length === 0 || isOneUnit || result.exitCode === 0) ? tests : readList(result);
    },
    configured: () => configured,
    ...(startsOnce && { select: (tests) => requestFor('batch', tests) }),
    run: (tests) => ({ script, files: { ...MODULES, 'request.json': requestFor('batch', tests) } }),
    conclude: (parts) => lastStep('conclude', parts),
    ...(isFollowed && { report: (parts) => lastStep('report', parts) }),
    readResults,
  };
}

/**
 * Returns a key that is equal for tests that a process may mistake for each other: those of one unit, and the
 * parameters of one function, as in `test[#2]`.
 */
function familyOf({ id, unit = id }: Test): string {
  return unit.replace(/\[#\d+\]$/, '');
}

/**
 * Returns the command for a shell, with our modules added to any PYTHONPATH that it sets. `env PYTHONPATH=src pytest`
 * would hide them otherwise.
 */
function withOwnPath(command: readonly string[]): string {
  const extended = (word: string): string => `PYTHONPATH="$QUORATE_TEST_IN":${shellWords([word.replace(/^\w+=/, '')])}`;
  const withModules = (word: string): string =>
    word === 'PYTHONPATH=' ? 'PYTHONPATH="$QUORATE_TEST_IN"' : extended(word);
  return command.map((word) => (/^PYTHONPATH=\S*$/.test(word) ? withModules(word) : shellWords([word]))).join(' ');
}
