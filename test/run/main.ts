import { spawnSync } from 'node:child_process';
import { randomInt } from 'node:crypto';
import { installPrograms } from './install-programs.ts';
import { type Step, vitest } from './run-step.ts';
import { runSteps } from './run-steps.ts';
import { filesWithRandomInputs, findTiers } from './tiers.ts';

const LOG_FOLDER = 'node_modules/.cache/test-logs';

/** The simulator's heap is mostly short-lived objects. */
const simulate = (flags: string) => `node --min-semi-space-size=64 test/sim/main.ts ${flags} --workers 2`;

/** For steps that only compute, so that the tests come first. With 19, they would starve beside other busy programs. */
const atLowPriority = (command: string) => `nice -n 4 ${command}`;

/** In CI, a test may take ten minutes, and its hooks as long again. */
const withHangLimit = (step: Step): Step => ({ ...step, silenceMs: 22 * 60_000 });

/** In all tiers, simulators follow the clusters in their lane. Beside them, they would make nodes miss heartbeats. */
const CORE: readonly Step[] = [
  { name: 'e2e', lane: 'tests', command: vitest('core:clusters') },
  { name: 'unit', lane: 'tests', command: vitest('core:computing', 'core:spawning') },
  { name: 'sim', lane: 'tests', command: simulate('--fixed 20 --minutes 0') },
  { name: 'content', lane: 'tests', command: simulate('--content --fixed 40 --minutes 0') },
  { name: 'pools', lane: 'tests', command: simulate('--pools --fixed 13 --minutes 0') },
  { name: 'format', lane: 'sources', command: atLowPriority('oxfmt --check') },
  // One thread each: every further one checks the shared types again.
  { name: 'types', lane: 'sources', command: atLowPriority(`sh -c 'tsc --checkers 1 && tsc -p console --checkers 1'`) },
  { name: 'unused', lane: 'sources', command: atLowPriority('knip') },
  { name: 'lint', lane: 'sources', command: `GOMAXPROCS=1 ${atLowPriority('oxlint --type-aware --deny-warnings')}` },
].map(withHangLimit);

const SYSTEM: readonly Step[] = [
  { name: 'clusters', lane: 'tests', command: vitest('system:clusters', 'system:workers') },
  { name: 'computing', lane: 'tests', command: vitest('system:computing') },
  { name: 'seeds', lane: 'tests', command: simulate('--fixed 21-60 --minutes 0') },
  // The clusters leave about a third of the processors idle.
  { name: 'slow', lane: 'slow', command: `${vitest('system:spawning')} --maxWorkers 50%` },
].map(withHangLimit);

/** @param paths the folders or files to run. Empty: all. The further seeds belong to `test/sim` */
function extraSteps(paths: readonly string[]): readonly Step[] {
  const isChosen = (file: string): boolean => paths.length === 0 || paths.some((path) => file.startsWith(path));
  const { extra, sandboxes } = findTiers();
  const { unit, clusters, workers } = extra;
  const stepFor = (name: string, files: readonly string[], command: string): readonly Step[] => {
    const chosen = files.filter(isChosen);
    return chosen.length === 0 ? [] : [{ name, lane: 'tests', command: [command, ...chosen].join(' ') }];
  };
  const seeds = { name: 'more-seeds', lane: 'tests', command: simulate('--fixed 61-400 --minutes 0') };
  return [
    ...stepFor('more-clusters', [...new Set([...clusters, ...workers])], vitest('extra:clusters', 'extra:workers')),
    ...stepFor('more-unit', unit, vitest('extra:computing', 'extra:spawning')),
    ...stepFor('sandboxes', sandboxes, `TEST_SANDBOXES=1 ${vitest('sandboxes')}`),
    ...(isChosen('test/sim/') ? [seeds] : []),
  ];
}

/** The checks of the sources, and the core tests that import a file which differs from the last commit. */
const CHANGED: readonly Step[] = [
  { name: 'changed', lane: 'tests', command: `${vitest('core:*')} --changed --passWithNoTests` },
  ...CORE.filter(({ lane }) => lane === 'sources'),
];

const USAGE = `scripts/test           the core tests, which need only Node, npm and git
scripts/test changed   the checks of the sources, and the core tests that import your uncommitted changes
scripts/test system    the tests that need other programs, root or much time
scripts/test install   install the programs for these (needs Debian, root and micromamba)
scripts/test extra [test/PATH…]   the tests that CI leaves out: all, or those of some folders
scripts/test search    the tests with random inputs, with a new seed; TEST_SEED=N repeats a search
scripts/test STEP…     some steps: ${[...CORE, ...SYSTEM].map(({ name }) => name).join(' ')}
scripts/test test/PATH [FLAG…]    some files or folders, with the output and the flags of vitest`;

/** All other steps use fixed seeds, so that a rare case cannot fail an unrelated change. */
function searchSteps(): readonly Step[] {
  const seed = (process.env['TEST_SEED'] ??= String(randomInt(2 ** 30)));
  process.env['TEST_RUNS'] ??= '3';
  process.env['TEST_WORKERS'] ??= '1,2,5';
  console.log(
    `To repeat this search or one of its failures, set TEST_SEED=${seed} TEST_RUNS=${process.env['TEST_RUNS']}.`,
  );
  const files = [...filesWithRandomInputs(), 'test/differential'].join(' ');
  const searches = ['--minutes 2', '--content --minutes 1', '--pools --minutes 1'].map((flags) =>
    simulate(`--from ${seed} ${flags}`),
  );
  const command = [`${vitest()} --testTimeout 0 ${files}`, ...searches].join(' && ');
  return [{ name: 'search', lane: 'tests', command }];
}

function stepsNamed(name: string): readonly Step[] {
  if (name === 'changed') return CHANGED;
  if (name === 'system') return SYSTEM;
  if (name === 'extra') return extraSteps([]);
  if (name === 'search') return searchSteps();
  return [...CORE, ...SYSTEM, ...extraSteps([])].filter((step) => step.name === name);
}

/** @returns one list for each choice, which is empty if the choice names nothing */
function chooseSteps(args: readonly string[]): readonly (readonly Step[])[] {
  const [first, ...rest] = args;
  if (first === undefined) return [CORE];
  if (first !== 'extra' || rest.length === 0) return args.map(stepsNamed);
  return rest.some((path) => extraSteps([path]).length === 0) ? [[]] : [extraSteps(rest)];
}

/** @returns the exit code */
async function main(args: readonly string[]): Promise<number> {
  const [first] = args;
  if (first?.includes('/')) return spawnSync('vitest', ['run', ...args], { stdio: 'inherit' }).status ?? 1;
  if (first === 'install' && args.length === 1) return installPrograms() ? 0 : 1;
  const chosen = chooseSteps(args);
  if (chosen.some((steps) => steps.length === 0)) {
    console.log(first === '--help' ? USAGE : `Nothing to run for: ${args.join(' ')}\n\n${USAGE}`);
    return first === '--help' ? 0 : 2;
  }
  const skips = process.env['CI'] ? 'fail' : 'allowed';
  return (await runSteps([...new Set(chosen.flat())], { logFolder: LOG_FOLDER, skips }, process.stdout)) ? 0 : 1;
}

process.exitCode = await main(process.argv.slice(2));
