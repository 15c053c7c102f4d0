import type { BatchResults, Test } from '../../../../src/testing/test.ts';
import type { Step, StepResult } from './framework.ts';
import { readStepLines, logged } from './step-files.ts';

/** How tests are compiled. Its scripts find the copy of the repository in `$root`. */
export interface Compilation extends Step {
  /** Starts each step. It may change `$root` to another path of that folder. */
  readonly prelude: string;
  /**
   * Leaves its results in the folder `$kept`. If they contain the path `$root` or `$QUORATE_TEST_BUILD`, it adds that path
   * as a line to the file `places` there.
   */
  readonly script: string;
}

/** Without a cluster, tests are compiled in the user's folder. There is no work folder then, but `$_root`. */
export const FIND_ROOT = `root=\${_work:+$_work/project}
[ -d "$root" ] || root=\${_root:-$(pwd -P)}`;
const START = `${FIND_ROOT}\nkept="$QUORATE_TEST_BUILD/kept"`;

export function compileStep({ prelude, script, files = {} }: Compilation): Step {
  return { script: `${START}\n${prelude}\nmkdir -p "$kept" || exit\n${script}`, files };
}

/** A step that finds the compiled tests in `$kept`. If they name the folders of another worker, it compiles its own. */
export function withCompiled({ prelude, script, files = {} }: Compilation, use: string): Step {
  const all = `${START}
${prelude}
if grep -qsvxF -e "$root" -e "$QUORATE_TEST_BUILD" "$kept/places"; then
  kept="$kept-$(pwd -P | cksum | cut -d ' ' -f 1)"
  if [ ! -f "$kept/complete" ]; then
    rm -rf "$kept" && mkdir -p "$kept" && (
${script}
    ) && : >"$kept/complete" || exit
  fi
fi
${use}`;
  return { script: all, files };
}

/** Runs a script for each unit of a batch, as `claimsUnits` requires. It fails if one of them does. */
export function claimedInTurn(scripts: readonly string[]): string {
  const claimed = scripts.map(
    (script, at) => `mkdir "$QUORATE_TEST_IN/claim-${at}" 2>/dev/null || exit "$failed"\n${script} || failed=1`,
  );
  return ['failed=0', ...claimed, 'exit "$failed"'].join('\n');
}

/** Like `logged`, and also leaves the times of its start and end in `NAME.time`. */
export function timed(command: string, name: string): string {
  const now = `date +%s.%N >>"$QUORATE_TEST_OUT"/${name}.time`;
  return logged(`${now}; (${command}); code=$?; ${now}; exit $code`, name);
}

/**
 * Divides the time of a `timed` program among its tests. Their own times overlap if they run in parallel, and omit the
 * setup of the program. They stay as they are where `date` has no fractions of a second.
 */
export async function withTimeOfProgram(read: BatchResults, result: StepResult, name: string): Promise<BatchResults> {
  const [start = NaN, end = NaN] = await Array.fromAsync(readStepLines(result, `${name}.time`), (line) =>
    /\.\d/.test(line) ? Number(line) * 1000 : NaN,
  );
  if (!(end >= start)) return read;
  const ownMs = read.results.values().reduce((sum, { ms }) => sum + ms, 0);
  const restMs = end - start - ownMs;
  const results = read.results.entries().map(([id, { ms, cases }]) => {
    const share = restMs < 0 ? ms / ownMs : 1 / read.results.size;
    return [id, { ms: Math.round(ms + share * restMs), cases }] as const;
  });
  return { ...read, results: new Map(results) };
}

/** The test for a program whose cases are not known before it runs. */
export function wholeProgram(suite: string): Test {
  return { id: suite, suite, name: null, group: suite };
}
