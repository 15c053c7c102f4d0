import { existsSync, globSync, readFileSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { shellCode } from '../../../../../src/base/shell-code.ts';
import { quote } from '../../../../../src/base/text.ts';
import type { TestStep } from '../common/framework.ts';
import { FIND_RUST } from './cargo.ts';

/** The functions with which a script keeps Cargo from using what was built for another copy. */
export const EARLIER_BUILDS = shellCode(readFileSync(new URL('./earlier-builds.sh', import.meta.url), 'utf8'));

/** The manifests in three levels of subfolders. */
const MANIFESTS = '{*,*/*,*/*/*}/Cargo.toml';
/** Matches the usual folders of dependencies, whose many crates must not push out the project's own. */
const VENDORED = /(?:^|\/)(?:vendor|third[_-]party)\//;
/** The number of workspaces that Cargo is asked about before a script. Each question takes about 50 ms. */
const MAX_WORKSPACES = 20;

/** Returns the outermost folders with a manifest, relative to the given one, and the nearest first. */
export function findWorkspaces(folder: string): readonly string[] {
  if (existsSync(join(folder, 'Cargo.toml'))) return ['.'];
  const exclude = (path: string): boolean => basename(path) === 'node_modules';
  const crates = globSync(MANIFESTS, { cwd: folder, exclude }).map((manifest) => dirname(manifest));
  return crates
    .filter((crate) => !crates.some((outer) => crate.startsWith(`${outer}/`)))
    .toSorted(
      (a, b) => Number(VENDORED.test(a)) - Number(VENDORED.test(b)) || a.split('/').length - b.split('/').length,
    )
    .slice(0, MAX_WORKSPACES);
}

/**
 * Makes a script's step first outdate the builds in the project, and in the usual folders of its workspaces. The shim
 * of Cargo does that for each call, but a Python program, or a script that extends `PATH`, bypasses the shim.
 */
export function outdatingBuilds(step: TestStep, workspaces: readonly string[]): TestStep {
  const findCargo = '. "$QUORATE_TEST_IN/find-rust.sh"; export RUSTUP_AUTO_INSTALL=0';
  const folderOf = (workspace: string): string =>
    `$(${findCargo}; cd ${quote(`./${workspace}`)} 2>/dev/null && quorate_print_build_folder cargo)`;
  const folders = [...workspaces.map(folderOf), '$CARGO_TARGET_DIR', '$CARGO_BUILD_BUILD_DIR'];
  const script = [
    EARLIER_BUILDS,
    'quorate_leave_builds_at_end',
    'quorate_outdate_builds "$_work/project"',
    ...folders.map((folder) => `quorate_expect_builds "${folder}"`),
    step.script,
  ].join('\n');
  return { ...step, script, files: { ...step.files, 'find-rust.sh': FIND_RUST } };
}
