import { globSync, readFileSync } from 'node:fs';
import { basename, dirname } from 'node:path';
import { shellCode } from '../../../../../src/base/shell-code.ts';
import { quote } from '../../../../../src/base/text.ts';
import { FIND_RUST } from './cargo.ts';

/** The functions with which a script keeps Cargo from using what was built for another copy. */
export const EARLIER_BUILDS = shellCode(readFileSync(new URL('./earlier-builds.sh', import.meta.url), 'utf8'));

/** The manifests of a script's folder, and of three levels below it. */
const MANIFESTS = '{,*/,*/*/,*/*/*/}Cargo.toml';
/** The number of workspaces that Cargo is asked about before a script. Each question takes about 50 ms. */
const MAX_WORKSPACES = 20;

/** Returns the outermost folders with a manifest, relative to the given one. */
export function findWorkspaces(folder: string): readonly string[] {
  const exclude = (path: string): boolean => basename(path) === 'node_modules';
  const crates = globSync(MANIFESTS, { cwd: folder, exclude }).map((manifest) => dirname(manifest));
  if (crates.includes('.')) return ['.'];
  return crates.filter((crate) => !crates.some((outer) => crate.startsWith(`${outer}/`))).slice(0, MAX_WORKSPACES);
}

/**
 * Returns a script that outdates the builds in the project, and in the usual folders of its workspaces. The shim of Cargo
 * does that for each call, but a Python program, or a script that extends `PATH`, bypasses the shim.
 */
export function outdatingBuilds(workspaces: readonly string[]): string {
  const usingBuilds = (workspace: string): string =>
    `quorate_use_builds "$(${FIND_RUST}\ncd ${quote(`./${workspace}`)} 2>/dev/null && quorate_print_build_folder cargo)"`;
  return [EARLIER_BUILDS, 'quorate_outdate_builds "$_work/project"', ...workspaces.map(usingBuilds)].join('\n');
}
