import { readFile } from 'node:fs/promises';
import { basename, join } from 'node:path';
import { z } from 'zod';
import { Rejection } from '../../../../src/base/errors.ts';
import { parseJson } from '../../../../src/base/parse-json.ts';
import type { BatchResults, Test } from '../../../../src/testing/test.ts';
import { UsageError } from '../../../client/usage-error.ts';
import { compileStep, withCompiled } from '../common/compiled-once.ts';
import type { Framework, FrameworkRequest, StepResult } from '../common/framework.ts';
import { shellWords } from '../common/invocation.ts';
import { readExitCode, readStepLines, listedLines, logged } from '../common/step-files.ts';
import { type StartedCase, Transcript, withDetails } from '../common/transcript.ts';
import { cargoCompilation, updatesSnapshots } from './cargo.ts';
import { panicIn } from './libtest-output.ts';

/** Each test is an argument, and macOS allows 1 MiB for all of them. */
const BATCH_TESTS = 1000;
const COMPILED = [
  '--binaries-metadata "$kept/target/nextest/binaries-metadata.json"',
  '--cargo-metadata "$kept/target/nextest/cargo-metadata.json"',
  '--target-dir-remap "$kept/target"',
  '--workspace-remap "$root/$(cat "$kept/workspace")"',
].join(' ');
/** Without capturing, tests run one at a time and their start is reported. The listing has applied the filters. */
const RUN_FLAGS = [
  '--no-capture --no-fail-fast --color never --status-level pass --final-status-level none',
  '--run-ignored all --ignore-default-filter',
].join(' ');
const EVENT =
  /(?:TRY \d+ )?(?<status>[A-Z][A-Z\d +-]{0,15}?) +(?:\[ *(?:(?<seconds>[\d.]+)s)?\] +| {8})(?:\(.*?\) )?(?<id>\S+ .+)$/;
const PASSED = /^(?:PASS|LEAK|TIMEOUT-PASS|TMPASS)$/;

const LISTING = z.object({
  'rust-suites': z.record(
    z.string(),
    z.object({ testcases: z.record(z.string(), z.object({ 'filter-match': z.object({ status: z.string() }) })) }),
  ),
});

/** `=` marks the flags that have a value. Any other flag is one of Cargo without a value. */
const FLAGS: Readonly<Record<keyof NextestFlags | 'unsupported', string>> = {
  build: `-p= --package= --exclude= --bin= --example= --test= --bench= -F= --features= --build-jobs= --cargo-profile=
    --target= --target-dir= --cargo-message-format= --config= -Z=`,
  filter: '-E= --filterset= --filter-expr= --run-ignored= --partition= --ignore-default-filter',
  run: '--retries= --flaky-result=',
  config: '-P= --profile= --config-file= --user-config-file= --tool-config-file= --override-version-check',
  replaced: `-j= --jobs= --test-threads= --fail-fast --ff --no-fail-fast --nff --max-fail= --no-tests= --no-capture
    --nocapture --color= --failure-output= --success-output= --status-level= --final-status-level= --no-output-indent
    --show-progress= --hide-progress-bar --no-input-handler --max-progress-running= --message-format=
    --message-format-version= -v --verbose`,
  unsupported: `--no-run -R= --rerun= --debugger= --tracer= --stress-count= --stress-duration= --archive-file=
    --cargo-metadata= --binaries-metadata= --workspace-remap= --manifest-path=`,
};

const USES = new Map(
  Object.entries(FLAGS).flatMap(([use, flags]) => flags.split(/\s+/).map((flag) => [flag, use as keyof typeof FLAGS])),
);

/** The arguments of `cargo nextest run`, by the steps that need them. */
interface NextestFlags {
  readonly build: string[];
  readonly filter: string[];
  readonly run: string[];
  /** For all steps. */
  readonly config: string[];
  /** A batch has its own values for these. */
  readonly replaced: string[];
}

export async function detectNextest(request: FrameworkRequest): Promise<Framework | null> {
  const { command, name, folder } = request;
  const at = command.indexOf('nextest');
  if (name !== 'nextest' && !/^cargo(?:-nextest)?$/.test(basename(command[0] ?? ''))) return null;
  if (at === -1 || !['run', 'r'].includes(command[at + 1] ?? '')) return null;
  const flags = sortNextestFlags(command.slice(at + 2));
  const nextest = shellWords([...command.slice(0, at + 1), ...flags.config]);
  const compilation = cargoCompilation(buildCommand(nextest, flags), folder);
  const list = `${nextest} list ${COMPILED} -T json ${shellWords(flags.filter)} >"$QUORATE_TEST_OUT/list"`;
  return {
    name: 'nextest',
    startupMs: 200,
    batchTests: BATCH_TESTS,
    notices: await concurrencyNotices(flags, folder),
    ...((await updatesSnapshots(request)) && { updatesFiles: true }),
    build: compileStep(compilation),
    list: withCompiled(compilation, list),
    configured: () => (/--no-tests[ =](?:pass|warn)/.test(flags.replaced.join(' ')) ? { allowsEmpty: true } : {}),
    readList,
    run(tests) {
      const args = shellWords([...flags.run, ...tests.flatMap((test) => ['-E', exactFilter(test)])]);
      return withCompiled(compilation, logged(`${nextest} run ${COMPILED} ${RUN_FLAGS} ${args}`, 'nextest'));
    },
    readResults,
  };
}

/** Batches run the binaries where they were built, or in a copy of that folder. */
function buildCommand(nextest: string, { build }: NextestFlags): string {
  return `set -e
mkdir -p "$kept/target/nextest"
${nextest} list --list-type binaries-only -T json ${shellWords(build)} >"$kept/target/nextest/binaries-metadata.json"
cargo metadata --format-version 1 --all-features >"$kept/target/nextest/cargo-metadata.json"
manifest=$(cargo locate-project --workspace --message-format plain)
dirname "\${manifest#"$root"/}" >"$kept/workspace"`;
}

/** Limits that nextest applies to the tests of one process. */
async function concurrencyNotices({ replaced }: NextestFlags, folder: string): Promise<readonly string[]> {
  const config = await readFile(join(folder, '.config/nextest.toml'), 'utf8').catch(() => '');
  const isSerial = /(?:^| )(?:-j|--jobs|--test-threads)[ =]?1(?: |$)/.test(replaced.join(' '));
  if (!isSerial && !/^[ \t]*(?:test-group|threads-required|test-threads *= *1\b)/m.test(config)) return [];
  return [
    'the test groups and thread limits of nextest do not hold between workers; use --workers 1 if tests need them',
  ];
}

async function readList(result: StepResult): Promise<readonly Test[]> {
  const { data } = LISTING.safeParse(parseJson((await listedLines(result)).join('\n')));
  if (data === undefined) throw new Rejection('notSupported', 'nextest listed the tests in an unknown format');
  return Object.entries(data['rust-suites']).flatMap(([suite, { testcases }]) =>
    Object.entries(testcases)
      .filter(([, one]) => one['filter-match'].status === 'matches')
      .map(([name]) => ({ id: `${suite} ${name}`, suite, name, group: suite })),
  );
}

function exactFilter({ suite, name }: Pick<Test, 'suite' | 'name'>): string {
  return `binary_id(=${suite}) & test(=${name?.replaceAll(/[\\),]/g, '\\$&')})`;
}

/** The JUnit file of nextest can be requested only in the configuration of the project, so its log is read. */
async function readResults(tests: readonly Test[], result: StepResult): Promise<BatchResults> {
  const transcript = new Transcript(tests);
  const byId = new Map(tests.map((test) => [test.id, test]));
  const started = new Map<Test, StartedCase>();
  for await (const line of readStepLines(result, 'nextest.log')) {
    const { status = '', seconds, id = '' } = EVENT.exec(line)?.groups ?? {};
    const test = byId.get(id.replace(/ +/, ' '));
    if (test !== undefined && status === 'START') {
      // A retry by nextest replaces the earlier result.
      transcript.current = started.getOrInsertComputed(test, () => transcript.start(test, test.name ?? id));
      transcript.current.status = 'running';
      continue;
    }
    if (line !== 'running 1 test') transcript.print(line);
    if (test === transcript.current?.test && seconds !== undefined)
      transcript.end(PASSED.test(status) ? 'passed' : 'failed', Math.round(Number(seconds) * 1000));
  }
  return withDetails(transcript.conclude(await readExitCode(result, 'nextest')), (one) => {
    const message = panicIn(one.output ?? '');
    return one.status === 'failed' ? { selector: ['-E', exactFilter(one)], ...(message && { message }) } : {};
  });
}

/** @throws UsageError */
export function sortNextestFlags(args: readonly string[]): NextestFlags {
  const sorted: NextestFlags = { build: [], filter: [], run: [], config: [], replaced: [] };
  const rest = [...args];
  while (rest[0] !== undefined && rest[0] !== '--') {
    const flag = /^--[^=]+|^-./.exec(rest[0])?.[0];
    const use = flag === undefined ? 'filter' : (USES.get(flag) ?? USES.get(`${flag}=`) ?? 'build');
    if (use === 'unsupported') throw new UsageError(`cargo nextest run ${flag} cannot be split into batches`);
    sorted[use].push(...rest.splice(0, USES.has(`${rest[0]}=`) ? 2 : 1));
  }
  sorted.filter.push(...rest);
  return sorted;
}
