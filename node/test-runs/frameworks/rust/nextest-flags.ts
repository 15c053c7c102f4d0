import { UsageError } from '../../../client/usage-error.ts';

/** The arguments of `cargo nextest run`, by the steps that need them. */
export interface NextestFlags {
  readonly build: string[];
  readonly filter: string[];
  readonly run: string[];
  /** For all steps. */
  readonly config: string[];
  /** A batch has its own values for these. */
  readonly replaced: string[];
}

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
