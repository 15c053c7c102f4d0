import { chmodSync, mkdirSync, symlinkSync, writeFileSync } from 'node:fs';
import * as fc from 'fast-check';

/** A folder for tests of kept inputs. It has few names, so that the same one is in turn a file, a link and a folder. */
export interface ModelFolder {
  readonly [name: string]: ModelEntry;
}

export type ModelEntry =
  | { readonly kind: 'file'; readonly text: string; readonly mode: number }
  | { readonly kind: 'link'; readonly target: string }
  | { readonly kind: 'folder'; readonly entries: ModelFolder };

export const NAME = fc.constantFrom('a', 'b', 'c');

/** The long text makes its folder large enough to be kept by itself. */
const FILE = fc.record({
  kind: fc.constant('file' as const),
  text: fc.constantFrom('', 'one', 'two', 'long'.repeat(5_000)),
  mode: fc.constantFrom(0o644, 0o755, 0o600),
});
const LINK = fc.record({ kind: fc.constant('link' as const), target: fc.constantFrom('a', '../b', 'c/a') });

export function modelFolder(depth: number): fc.Arbitrary<ModelFolder> {
  const leaf = fc.oneof(FILE, FILE, LINK);
  if (depth === 0) return fc.dictionary(NAME, leaf, { noNullPrototype: true });
  const folder = modelFolder(depth - 1).map((entries) => ({ kind: 'folder' as const, entries }));
  return fc.dictionary(NAME, fc.oneof(leaf, folder, folder, folder), { minKeys: 1, noNullPrototype: true });
}

/** Trees that consist of the same few folders at changing places, as those of one project do. */
export const RELATED_TREES: fc.Arbitrary<readonly ModelFolder[]> = fc
  .array(modelFolder(1), { minLength: 2, maxLength: 4 })
  .chain((shared) => {
    const known = fc.constantFrom(...shared).map((entries) => ({ kind: 'folder' as const, entries }));
    const group = fc.dictionary(NAME, fc.oneof(known, known, FILE, LINK), { noNullPrototype: true });
    const grouped = group.map((entries) => ({ kind: 'folder' as const, entries }));
    const tree = fc.dictionary(NAME, fc.oneof(known, grouped, grouped, FILE, LINK), {
      minKeys: 2,
      noNullPrototype: true,
    });
    return fc.array(tree, { minLength: 3, maxLength: 5 });
  });

/** A folder with so many entries, which no test changes. */
export function ballast(entries: number): ModelEntry {
  const links = Array.from({ length: entries }, (_, at) => [`n${at}`, { kind: 'link', target: 'nothing' }] as const);
  return { kind: 'folder', entries: Object.fromEntries(links) };
}

export function writeModel(folder: ModelFolder, path: string): void {
  mkdirSync(path);
  for (const [name, entry] of Object.entries(folder)) {
    const inner = `${path}/${name}`;
    if (entry.kind === 'folder') writeModel(entry.entries, inner);
    else if (entry.kind === 'link') symlinkSync(entry.target, inner);
    else {
      writeFileSync(inner, entry.text);
      chmodSync(inner, entry.mode);
    }
  }
}
