import { existsSync, globSync, readFileSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { shellCode } from '../../../../../src/base/shell-code.ts';
import { quote } from '../../../../../src/base/text.ts';

/** The functions with which a script keeps Cargo from using what was built for another copy. */
export const EARLIER_BUILDS = shellCode(readFileSync(new URL('./earlier-builds.sh', import.meta.url), 'utf8'));

/** The manifests in three levels of subfolders. */
const MANIFESTS = '{*,*/*,*/*/*}/Cargo.toml';
/** Matches the usual folders of dependencies. */
const DEPENDENCIES = /^(?:node_modules|vendor|venv|third[_-]party)$/;
/** The number of workspaces that Cargo is asked about before a script. Each question takes about 50 ms. */
const MAX_WORKSPACES = 20;

/** Returns the outermost folders with a manifest, relative to the given one, and the nearest first. */
export function findWorkspaces(folder: string): readonly string[] {
  if (existsSync(join(folder, 'Cargo.toml'))) return ['.'];
  const exclude = (path: string): boolean => DEPENDENCIES.test(basename(path));
  const crates = globSync(MANIFESTS, { cwd: folder, exclude }).map((manifest) => dirname(manifest));
  return crates
    .filter((crate) => !crates.some((outer) => crate.startsWith(`${outer}/`)))
    .toSorted((a, b) => a.split('/').length - b.split('/').length)
    .slice(0, MAX_WORKSPACES);
}

/**
 * Returns a script that outdates the builds in the project, and in the usual folders of its workspaces. The shim of Cargo
 * does that for each call, but a Python program, or a script that extends `PATH`, bypasses the shim.
 */
export function outdatingBuilds(workspaces: readonly string[]): string {
  const folderOf = (workspace: string): string =>
    `$(export RUSTUP_AUTO_INSTALL=0; cd ${quote(`./${workspace}`)} 2>/dev/null && quorate_print_build_folder cargo)`;
  const folders = [...workspaces.map(folderOf), '$CARGO_TARGET_DIR', '$CARGO_BUILD_BUILD_DIR'];
  return [
    EARLIER_BUILDS,
    'quorate_leave_builds_at_end',
    'quorate_outdate_builds "$_work/project"',
    ...folders.map((folder) => `quorate_expect_builds "${folder}"`),
  ].join('\n');
}
