import { isAlias, isMap, isScalar, LineCounter, parseAllDocuments } from 'yaml';
import type { Alias, ParsedNode, YAMLError, YAMLMap } from 'yaml';
import { plainScalar } from './plain-scalar.ts';
import type { Position } from './problem.ts';
import { fail } from './report.ts';
import {
  checkDepth,
  checkSize,
  entriesOf,
  listTree,
  mapTree,
  scalarTree,
  stringOf,
  textOf,
  type Tree,
} from './tree.ts';

const OPTIONS = { schema: 'failsafe', uniqueKeys: false, strict: false, prettyErrors: false } as const;
const STRING_TAG = 'tag:yaml.org,2002:str';

/** The documents of a file as GitLab reads them, with aliases and merge keys resolved. */
export function parseYaml(text: string, file: string): readonly Tree[] {
  const lineCounter = new LineCounter();
  const positionAt = (offset: number): Position => {
    const { line, col } = lineCounter.linePos(offset);
    return { file, line, column: col };
  };
  return parseAllDocuments(text.replaceAll(/\r\n?/g, '\n'), { ...OPTIONS, lineCounter }).map(({ errors, contents }) => {
    // Further errors are mostly consequences of the first one.
    const [error] = errors;
    if (error !== undefined) failSyntax(error, positionAt(error.pos[0]));
    return new TreeBuilder(positionAt).build(contents, positionAt(contents?.range[0] ?? 0), 0);
  });
}

function failSyntax({ code, message }: YAMLError, at: Position): never {
  if (code === 'RESOURCE_EXHAUSTION') checkDepth(Infinity, at);
  fail(at, `invalid YAML syntax: ${message}`);
}

class TreeBuilder {
  readonly #positionAt: (offset: number) => Position;
  /** Null: its value has not ended yet. */
  readonly #anchors = new Map<string, Tree | null>();
  #mergedKeys = 0;

  constructor(positionAt: (offset: number) => Position) {
    this.#positionAt = positionAt;
  }

  build(node: ParsedNode | null, at: Position, depth: number): Tree {
    checkDepth(depth, at);
    if (node === null) return scalarTree(null, at);
    if (isAlias(node)) return { ...this.#resolve(node), at };
    if (node.anchor !== undefined) this.#anchors.set(node.anchor, null);
    const value = this.#buildValue(node, at, depth + 1);
    const tree = node.tag === '!reference' ? toReference(value) : value;
    if (node.anchor !== undefined) this.#anchors.set(node.anchor, tree);
    return tree;
  }

  #resolve({ source, range }: Alias.Parsed): Tree {
    const tree = this.#anchors.get(source);
    if (tree === null) fail(this.#positionAt(range[0]), `the anchor ${source} is recursive: it contains its own alias`);
    return (
      tree ?? fail(this.#positionAt(range[0]), `unknown alias: ${source}; its anchor must be earlier in the same file`)
    );
  }

  #buildValue(node: Exclude<ParsedNode, Alias.Parsed>, at: Position, depth: number): Tree {
    if (isScalar(node)) {
      return node.type === 'PLAIN' && node.tag !== STRING_TAG
        ? plainScalar(node.source, at)
        : scalarTree(node.source, at);
    }
    if (isMap(node)) return this.#buildMap(node, at, depth);
    const items = node.items.map((item) => this.build(item, this.#positionAt(item.range[0]), depth));
    return listTree(items, at);
  }

  /** Contrary to the standard, a merge key overrides the keys before it. */
  #buildMap(node: YAMLMap.Parsed, at: Position, depth: number): Tree {
    const pairs = node.items.flatMap((pair): (readonly [string, Tree])[] => {
      const keyAt = this.#positionAt(pair.key.range[0]);
      const key = this.build(pair.key, keyAt, depth);
      if (key.kind !== 'scalar') fail(keyAt, 'a key cannot be a hash or an array; put text with brackets in quotes');
      const value = this.build(pair.value, keyAt, depth);
      const bases = value.kind === 'list' ? value.items : [value];
      if (key.text !== '<<' || bases.some(({ kind }) => kind !== 'map')) return [[key.text, value]];
      const merged = bases.toReversed().flatMap((base) => [...entriesOf(base)]);
      checkSize((this.#mergedKeys += merged.length), keyAt);
      return merged;
    });
    return mapTree(pairs, at);
  }
}

function toReference(tree: Tree): Tree {
  if (tree.kind !== 'list' || tree.items.length === 0 || tree.items.some((item) => stringOf(item) === undefined)) {
    fail(tree.at, `!reference ${textOf(tree)} is not valid: it must be an array of strings`);
  }
  return { ...tree, kind: 'reference' };
}
