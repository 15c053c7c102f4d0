import { basename } from 'node:path';
import { z } from 'zod';
import { Rejection } from '../../../../src/base/errors.ts';
import { parseJson } from '../../../../src/base/parse-json.ts';
import type { BatchResults, Test } from '../../../../src/testing/test.ts';
import type { Framework, FrameworkRequest, StepResult } from '../common/framework.ts';
import { shellWords } from '../common/invocation.ts';
import { exitCodeOf, linesOf, listedLines, logged } from '../common/step-files.ts';
import { type StartedCase, Transcript } from '../common/transcript.ts';
import { type NextestFlags, sortNextestFlags } from './nextest-flags.ts';

/** Each test is an argument, and macOS allows 1 MiB for all of them. */
const BATCH_TESTS = 1000;
const FROM_ARCHIVE = [
  '--binaries-metadata "$QUORATE_TEST_BUILD/target/nextest/binaries-metadata.json"',
  '--cargo-metadata "$QUORATE_TEST_BUILD/target/nextest/cargo-metadata.json"',
  '--target-dir-remap "$QUORATE_TEST_BUILD/target"',
  '--workspace-remap "$(cat "$QUORATE_TEST_BUILD/workspace")"',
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

export async function detectNextest({ command, name }: FrameworkRequest): Promise<Framework | null> {
  const at = command.indexOf('nextest');
  if (name !== 'nextest' && !/^cargo(?:-nextest)?$/.test(basename(command[0] ?? ''))) return null;
  if (at === -1 || !['run', 'r'].includes(command[at + 1] ?? '')) return null;
  const flags = sortNextestFlags(command.slice(at + 2));
  const nextest = shellWords([...command.slice(0, at + 1), ...flags.config]);
  return {
    name: 'nextest',
    startupMs: 200,
    batchTests: BATCH_TESTS,
    build: { script: buildScript(nextest, flags) },
    list: { script: `${nextest} list ${FROM_ARCHIVE} -T json ${shellWords(flags.filter)} >"$QUORATE_TEST_OUT/list"` },
    readList,
    run(tests) {
      const args = shellWords([...flags.run, ...tests.flatMap((test) => ['-E', filterOf(test)])]);
      return { script: logged(`${nextest} run ${FROM_ARCHIVE} ${RUN_FLAGS} ${args}`, 'nextest') };
    },
    readResults,
  };
}

/** The archive has only what tests need. It is extracted here, so that batches need not do that. */
function buildScript(nextest: string, { build }: NextestFlags): string {
  return `set -e
if [ -n "$QUORATE_TEST_CACHE" ]; then
  export CARGO_HOME="\${CARGO_HOME:-$QUORATE_TEST_CACHE}" CARGO_TARGET_DIR="$QUORATE_TEST_IN/target"
fi
archive="$QUORATE_TEST_IN/tests.tar.zst"
${nextest} archive --archive-file "$archive" --zstd-level=-7 ${shellWords(build)}
${nextest} list --archive-file "$archive" --extract-to "$QUORATE_TEST_BUILD" --list-type binaries-only
manifest=$(cargo locate-project --workspace --message-format plain)
dirname "\${manifest#"$(pwd -P)"/}" >"$QUORATE_TEST_BUILD/workspace"`;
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

function filterOf({ suite, name }: Test): string {
  return `binary_id(=${suite}) & test(=${name?.replaceAll(/[\\),]/g, '\\$&')})`;
}

/** The JUnit file of nextest can be requested only in the configuration of the project, so its log is read. */
async function readResults(tests: readonly Test[], result: StepResult): Promise<BatchResults> {
  const transcript = new Transcript(tests);
  const byId = new Map(tests.map((test) => [test.id, test]));
  const started = new Map<Test, StartedCase>();
  for await (const line of linesOf(result, 'nextest.log')) {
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
  return transcript.conclude(await exitCodeOf(result, 'nextest'));
}
