import { readFileSync } from 'node:fs';
import { basename } from 'node:path';
import { Rejection } from '../../../../src/base/errors.ts';
import type { BatchResults, CaseResult, Test } from '../../../../src/testing/test.ts';
import { UsageError } from '../../../client/usage-error.ts';
import {
  claimedInTurn,
  compileStep,
  timed,
  wholeProgram,
  withCompiled,
  withTimeOfProgram,
} from '../common/compiled-once.ts';
import type { Framework, FrameworkRequest, StepResult } from '../common/framework.ts';
import { shellWords } from '../common/invocation.ts';
import { readExitCode, readStepLines, listedLines } from '../common/step-files.ts';
import { combined, withDetails } from '../common/transcript.ts';
import { cargoCompilation, updatesSnapshots } from './cargo.ts';
import { readLibtestOutput } from './libtest-output.ts';

const FILES = {
  'keep.awk': readFileSync(new URL('../plugins/keep-command.awk', import.meta.url), 'utf8'),
  rustdoc: `#!/bin/sh
case " $* " in *' --test '*) exec awk -f "$QUORATE_TEST_IN/keep.awk" -- "$QUORATE_RUSTDOC" "$@" ;; esac
exec "$QUORATE_RUSTDOC" "$@"
`,
};
const BEFORE_CARGO = `chmod +x "$QUORATE_TEST_IN/rustdoc"
export QUORATE_RUSTDOC="\${RUSTDOC:-rustdoc}" RUSTDOC="$QUORATE_TEST_IN/rustdoc"
export QUORATE_CARGO_KEPT="$kept" QUORATE_CARGO_ROOT="$root" QUORATE_CARGO_WORK="$_work"
awk -f "$QUORATE_TEST_IN/keep.awk" >"$QUORATE_TEST_IN/variables"`;
const RUNNER = `--config "target.'cfg(all())'.runner = ['awk', '-f', '$QUORATE_TEST_IN/keep.awk', '--']"`;

/** Tests write to `target`, or start programs in it. */
const LINK_TARGET = `if [ -f Cargo.lock ] && ln -s "$kept/target" . 2>/dev/null; then trap 'rm -f target' EXIT; fi`;

/** They change only where Cargo writes and what it prints, and a batch needs its own values. */
const REPLACED = {
  cargo: /^(?:-q|--quiet|-v+|--verbose|--(?:color|message-format|target-dir)(?:=.*)?)$/,
  harness: /^(?:-q|--quiet|--format(?:=.*)?)$/,
};
const WITH_VALUE = /^--(?:color|message-format|target-dir|format)$/;
const ANNOUNCED = /^ +(?:Running (?:unittests )?(?<source>[^`(]+) \(|Doc-tests )/;
const DOCTESTS = 'doctests';

/** A test binary, or the doctests of a library. */
interface Program {
  /** Of the script that starts it. */
  readonly number: number;
  readonly packageName: string;
  /** Its main file, or `DOCTESTS`. */
  readonly source: string;
}

export async function detectCargoTest(request: FrameworkRequest): Promise<Framework | null> {
  const { command, name, folder, split } = request;
  if (name !== 'cargo' && basename(command[0] ?? '') !== 'cargo') return null;
  const verb = command.findIndex(
    (word, at) => at > 0 && !/^[-+]/.test(word) && !WITH_VALUE.test(command[at - 1] ?? ''),
  );
  if (!['test', 't'].includes(command[verb] ?? '')) return null;
  const compilation = cargoCompilation(`${BEFORE_CARGO}\n${cargoCommand(command)}`, folder, FILES);
  const updates = await updatesSnapshots(request);
  let programs: ReadonlyMap<string, Program> = new Map();
  return {
    name: 'cargo',
    startupMs: 50,
    claimsUnits: true,
    ...(updates && { updatesFiles: true }),
    ...(split === 'test' && {
      notices: ['--split test does not divide the binaries of cargo test; use cargo nextest'],
    }),
    build: compileStep(compilation),
    list: { script: 'cp "$QUORATE_TEST_BUILD/kept/build.log" "$QUORATE_TEST_OUT/list"' },
    configured: () => ({ allowsEmpty: true }),
    async readList(result) {
      programs = programsIn(await listedLines(result));
      return Array.from(programs.keys(), wholeProgram);
    },
    run(tests) {
      const scripts = tests.map(({ id }, at) => timed(`. "$kept/${programs.get(id)?.number}.sh"`, String(at)));
      return withCompiled(compilation, `${updates ? '' : LINK_TARGET}\n${claimedInTurn(scripts)}`);
    },
    async readResults(tests, result) {
      const parts = await Array.fromAsync(tests, (test, at) => readProgram(test, String(at), result));
      return withDetails(combined(parts), (one, id) => detailsOf(one, programs.get(id)));
    },
  };
}

/** @throws UsageError */
function cargoCommand(command: readonly string[]): string {
  const end = command.includes('--') ? command.indexOf('--') : command.length;
  const unsupported = command.find((word, at) => (at < end ? /^(?:--no-run|-h|--help)$/ : /^--list$/).test(word));
  if (unsupported !== undefined)
    throw new UsageError(`cargo test ${unsupported} runs no tests`, 'run it with `quorate run`');
  const without = (words: readonly string[], flag: RegExp): string => {
    const isValue = (before = ''): boolean => flag.test(before) && WITH_VALUE.test(before);
    return shellWords(words.filter((word, at) => !flag.test(word) && !isValue(words[at - 1])));
  };
  return `${without(command.slice(0, end), REPLACED.cargo)} ${RUNNER} ${without(command.slice(end), REPLACED.harness)}`;
}

/** Cargo announces each program, and then the runner prints its number. @throws Rejection if another runner has run */
function programsIn(lines: readonly string[]): ReadonlyMap<string, Program> {
  const programs = new Map<string, Program>();
  const sources: string[] = [];
  for (const line of lines) {
    const announced = ANNOUNCED.exec(line);
    if (announced !== null) sources.push(announced.groups?.['source'] ?? DOCTESTS);
    const [, number, packageName] = /^quorate-kept (\d+) (\S+)$/.exec(line) ?? [];
    if (packageName === undefined) continue;
    const source = sources.at(-1) ?? '';
    const id = `${packageName} ${source}`;
    programs.set(programs.has(id) ? `${id} (${number})` : id, { number: Number(number), packageName, source });
  }
  if (sources.length === programs.size) return programs;
  throw new Rejection('notSupported', 'Cargo has started the tests itself, as it does if a `runner` is configured');
}

async function readProgram({ id, suite }: Test, name: string, result: StepResult): Promise<BatchResults> {
  const [exitCode, lines] = [await readExitCode(result, name), readStepLines(result, `${name}.log`)];
  if (exitCode !== null) {
    const results = new Map([[id, await readLibtestOutput(suite, lines, exitCode)]]);
    return await withTimeOfProgram({ results }, result, name);
  }
  const { done } = await lines.next();
  await lines.return();
  return { results: new Map(), ...(!done && { unfinished: { test: id } }) };
}

function detailsOf({ suite, name, status }: CaseResult, program: Program | undefined): Partial<CaseResult> {
  if (program === undefined) return {};
  const { packageName, source } = program;
  const file = source === DOCTESTS ? name.replace(/ - .*/s, '') : source;
  if (status !== 'failed') return { file };
  // rustdoc divides its filter at spaces.
  const filter = source === DOCTESTS ? [/ - ([^\s(]+) /.exec(name)?.[1] ?? file] : ['--exact', name];
  return {
    file,
    selector: ['-p', packageName, ...targetFlagsOf(source), ...(name === suite ? [] : ['--', ...filter])],
  };
}

function targetFlagsOf(source: string): readonly string[] {
  const [, kind, target] = /^(test|example|bench)e?s\/([^/]+?)(?:\.rs|\/main\.rs)$/.exec(source) ?? [];
  if (target !== undefined) return [`--${kind}`, target];
  return [{ [DOCTESTS]: '--doc', 'src/lib.rs': '--lib' }[source] ?? '--tests'];
}
