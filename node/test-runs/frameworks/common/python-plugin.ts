import { randomInt, randomUUID } from 'node:crypto';
import { readFileSync } from 'node:fs';
import type { Test } from '../../../../src/testing/test.ts';
import type { Configured, Framework, FrameworkRequest, Step } from './framework.ts';
import { findProgram, shellWords } from './invocation.ts';
import { readList, readResults } from './plugin-events.ts';
import { readStepLines } from './step-files.ts';

export const STEP_MODULE = {
  'quorate_step.py': readFileSync(new URL('../plugins/python/quorate_step.py', import.meta.url), 'utf8'),
};
export const FIND_MODULES = 'export PYTHONPATH="${PYTHONPATH:+$PYTHONPATH:}$QUORATE_TEST_IN"';

const SEEDS = 2 ** 32;
/** Of the output of a final check, such as a table of the coverage. */
const CONCLUSION_LINES = 100;
const COVERAGE_RUN = 'export QUORATE_TEST_COVERAGE_RUN=1 COVERAGE_FILE="$QUORATE_TEST_IN/.coverage"';

export interface PythonPlugin {
  /** The words up to the name of the framework. */
  readonly program: readonly string[];
  /** With what loads the plugin, unless `setup` does that. */
  readonly command: readonly string[];
  /** Lines of the script before the command. */
  readonly setup: readonly string[];
  readonly modules: Readonly<Record<string, string>>;
  /** More fields for `request.json`. */
  readonly request?: Readonly<Record<string, unknown>>;
}

export interface PythonFramework extends Omit<Framework, 'name' | 'startupMs'> {
  readonly notices: readonly string[];
  readonly installed: readonly string[];
  /** The step that gives these files to the plugin, to conclude the run. */
  readonly concludeWith: (files: Readonly<Record<string, string>>) => Step;
}

/** What pytest and unittest have in common. */
export function pythonFramework(plugin: PythonPlugin, split: FrameworkRequest['split']): PythonFramework {
  const { program, command, setup, modules, request } = plugin;
  const isMeasured = findProgram(program, /^(-m|python3-)?coverage[-\d.]*$/) !== null;
  const common = { ...request, split, seed: randomInt(SEEDS), run: randomUUID().replaceAll('-', '') };
  const script = [
    FIND_MODULES,
    // Parameters that come from a set must have the same order in all batches.
    `export PYTHONHASHSEED="\${PYTHONHASHSEED:-${common.seed}}"`,
    ...(isMeasured ? [COVERAGE_RUN] : []),
    ...setup,
    command.map((word) => shellWords([word]) + (word.startsWith('PYTHONPATH=') ? ':"$QUORATE_TEST_IN"' : '')).join(' '),
  ].join('\n');
  const stepFor = (step: 'list' | 'batch' | 'conclude', batch: readonly Test[], files = {}): Step => {
    const tests = batch.map(({ id, group, unit }) => ({ id, group, unit }));
    const text = JSON.stringify({ ...common, step, tests });
    return { script, files: { ...files, ...STEP_MODULE, ...modules, 'request.json': text } };
  };
  let configured: Configured = {};
  return {
    sharesProcess: true,
    claimsUnits: true,
    installed: program.flatMap((word) => /^(?:\.\/)?(\.?\w[\w.-]*)\/bin\//.exec(word)?.[1] ?? []),
    notices: isMeasured ? ['`coverage run` leaves no data file here; the merged coverage is among the reports'] : [],
    list: stepFor('list', []),
    async readList(result) {
      // Without tests, the listing ends as the command would.
      const isEmpty =
        result.exitCode !== 0 && (await readList({ ...result, exitCode: 0 }).catch(() => null))?.length === 0;
      const tests = isEmpty ? [] : await readList(result);
      const notices = await Array.fromAsync(readStepLines(result, 'notes'));
      configured = { notices, ...(tests.length === 0 && result.exitCode === 0 && { allowsEmpty: true }) };
      return tests;
    },
    configured: () => configured,
    run: (tests) => stepFor('batch', tests),
    concludeWith: (files) => ({ ...stepFor('conclude', [], files), script: withNotesFirst(script) }),
    readResults,
  };
}

/** The first line of a failure is its reason in the reports. */
function withNotesFirst(script: string): string {
  const [log, notes] = ['"$QUORATE_TEST_OUT"/log', '"$QUORATE_TEST_OUT"/notes'];
  return `(${script}\n) >${log} 2>&1; code=$?; cat ${notes} 2>/dev/null; tail -n ${CONCLUSION_LINES} ${log}; exit $code`;
}
