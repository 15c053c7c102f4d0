import type { Test } from '../../../../src/testing/test.ts';
import { wholeProgram } from '../common/compiled-once.ts';
import type { FrameworkRequest, Step } from '../common/framework.ts';
import type { GoSelection } from './go-selection.ts';

/** No binary runs for this, so `TestMain` runs as often as with `go test`. */
export const LIST_PACKAGES: Step = {
  script: `set -e
cd "$QUORATE_TEST_BUILD/kept"
sed 's/^/broken /' broken >"$QUORATE_TEST_OUT/list"
sort packages | sed 's|.*|./&@/declared|' | xargs cat /dev/null >>"$QUORATE_TEST_OUT/list"
[ ! -s packages ] || cp "./$(head -n 1 packages)@/flags" "$QUORATE_TEST_OUT"`,
};

export interface GoPackage {
  readonly isBroken: boolean;
  /** The selected tests, in the order in which they run. */
  readonly names: string[];
  /** By the name of a test. */
  readonly files: Map<string, string>;
}

/** @returns the packages by their import paths */
export function packagesIn(lines: readonly string[], selection: GoSelection): ReadonlyMap<string, GoPackage> {
  const packages = new Map<string, GoPackage>();
  let current: GoPackage | undefined;
  let folder = '';
  for (const line of lines) {
    const [, kind, value = ''] = /^(\w+) (.*)/.exec(line) ?? [];
    if (kind === 'package' || kind === 'broken') {
      current = packages.getOrInsert(value, { isBroken: kind === 'broken', names: [], files: new Map() });
    } else if (kind === 'folder') folder = value;
    else if (kind === 'test' && !value.startsWith('Benchmark') && selection.has(value)) current?.names.push(value);
    else if (kind === 'source') {
      const [, file, name] = /^([^:]+):func ([^\s(]+)/.exec(value) ?? [];
      if (name !== undefined) current?.files.set(name, folder + file);
    }
  }
  return packages;
}

/** A package without selected tests runs too, because its `init` or `TestMain` can fail. */
export function testsOf(packages: ReadonlyMap<string, GoPackage>, split: FrameworkRequest['split']): readonly Test[] {
  return [...packages].flatMap(([suite, { names, isBroken }]) => {
    if (isBroken || names.length === 0) return [wholeProgram(suite)];
    const unit = split === 'test' ? {} : { unit: suite };
    return names.map((name) => ({ id: `${suite}.${name}`, suite, name, group: suite, ...unit }));
  });
}
