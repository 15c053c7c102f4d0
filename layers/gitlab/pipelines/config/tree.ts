import { LIMITS } from '../../../../src/base/limits.ts';
import type { Json, JsonMap, KeyPath } from './config.ts';
import { LimitExceeded, type Position } from './problem.ts';

/**
 * A value of a configuration with its position. Trees are immutable and share their branches. Each knows its expanded
 * size, so one that exceeds a limit is rejected before anything walks through it.
 */
export type Tree = ScalarTree | ListTree | MapTree;

interface AnyTree {
  /** The position of the value. A value in a map has the position of its key. */
  readonly at: Position;
  readonly size: number;
  readonly depth: number;
}

export interface ScalarTree extends AnyTree {
  readonly kind: 'scalar';
  readonly value: null | boolean | number | string;
  /** The value as Ruby prints it, which distinguishes `1.0` from `1`. */
  readonly text: string;
}

export interface ListTree extends AnyTree {
  readonly kind: 'list' | 'reference';
  readonly items: readonly Tree[];
}

export interface MapTree extends AnyTree {
  readonly kind: 'map';
  readonly entries: ReadonlyMap<string, Tree>;
}

/** The number of characters that count as one more value, so that the size limit also restricts repeating long text. */
const CHARACTERS_PER_VALUE = 100;

export function scalarTree(value: ScalarTree['value'], at: Position, text = String(value ?? '')): ScalarTree {
  return { kind: 'scalar', value, text, at, size: 1 + Math.floor(text.length / CHARACTERS_PER_VALUE), depth: 0 };
}

export function listTree(items: readonly Tree[], at: Position, kind: ListTree['kind'] = 'list'): ListTree {
  return { kind, items, ...measure(items, at) };
}

export function mapTree(pairs: Iterable<readonly [string, Tree]>, at: Position): MapTree {
  const entries = new Map(pairs);
  return { kind: 'map', entries, ...measure(entries.values(), at) };
}

function measure(children: Iterable<Tree>, at: Position): AnyTree {
  let size = 1;
  let depth = 1;
  for (const child of children) {
    size += child.size;
    depth = Math.max(depth, child.depth + 1);
  }
  checkSize(size, at);
  checkDepth(depth, at);
  return { at, size, depth };
}

export function checkSize(size: number, at: Position): void {
  if (size <= LIMITS.pipelineValues) return;
  throw new LimitExceeded(
    at,
    `the parsed YAML is too big: it expands to more than ${LIMITS.pipelineValues} values (pipelineValues)`,
  );
}

export function checkDepth(depth: number, at: Position): void {
  if (depth <= LIMITS.pipelineNesting) return;
  throw new LimitExceeded(
    at,
    `the parsed YAML is too big: its nesting is deeper than ${LIMITS.pipelineNesting} levels (pipelineNesting)`,
  );
}

export function isNull(tree: Tree): boolean {
  return tree.kind === 'scalar' && tree.value === null;
}

/** Returns the value of a key in a map, or undefined if it is missing or null. */
export function childOf(tree: Tree | undefined, key: string): Tree | undefined {
  const child = entriesOf(tree).get(key);
  return child === undefined || isNull(child) ? undefined : child;
}

export function entriesOf(tree: Tree | undefined): ReadonlyMap<string, Tree> {
  return tree?.kind === 'map' ? tree.entries : new Map();
}

/** Returns the values of a keyword that accepts either one value or nested lists of values. */
export function itemsOf(tree: Tree | undefined): readonly Tree[] {
  if (tree === undefined) return [];
  return tree.kind === 'list' ? tree.items.flatMap(itemsOf) : [tree];
}

export function stringOf(tree: Tree | undefined): string | undefined {
  return tree?.kind === 'scalar' && typeof tree.value === 'string' ? tree.value : undefined;
}

/** Formats a value as Ruby prints it. */
export function formatTree(tree: Tree): string {
  if (tree.kind === 'scalar') return tree.text;
  if (tree.kind === 'map') return JSON.stringify(toJson(tree));
  return `[${tree.items.map((item) => JSON.stringify(toJson(item))).join(', ')}]`;
}

export function withoutKey(map: MapTree, key: string): MapTree {
  return mapTree(
    map.entries.entries().filter(([name]) => name !== key),
    map.at,
  );
}

/**
 * Merges maps deeply. A value that is not a map replaces the earlier ones, and a key keeps the place in the order where
 * it first appeared.
 */
export function mergeMaps(maps: readonly MapTree[], at: Position): MapTree {
  const pairs = maps.flatMap(({ entries }) => [...entries]);
  const byKey = Map.groupBy(pairs, ([key]) => key);
  const merged = new Map(pairs);
  for (const [key, last] of merged) {
    const values = (byKey.get(key) ?? []).map(([, value]) => value);
    const inner = values.slice(values.findLastIndex(({ kind }) => kind !== 'map') + 1) as MapTree[];
    if (inner.length > 1) merged.set(key, mergeMaps(inner, last.at));
  }
  return mapTree(merged, at);
}

/** Returns the position of the value at a path, or that of its nearest parent if the value is missing. */
export function positionIn(tree: Tree, [key, ...rest]: KeyPath): Position {
  if (key === undefined || tree.kind === 'scalar') return tree.at;
  const child = tree.kind === 'map' ? tree.entries.get(String(key)) : tree.items[Number(key)];
  return child === undefined ? tree.at : positionIn(child, rest);
}

export function toJson(tree: Tree): Json {
  if (tree.kind === 'scalar') return tree.value;
  return tree.kind === 'map' ? toJsonMap(tree) : tree.items.map(toJson);
}

export function toJsonMap(tree: Tree): JsonMap {
  return Object.fromEntries(Array.from(entriesOf(tree), ([key, value]) => [key, toJson(value)]));
}

export function fromJson(value: Json, at: Position, depth = 0): Tree {
  checkDepth(depth, at);
  if (value === null || typeof value !== 'object') return scalarTree(value, at);
  const convert = (inner: Json): Tree => fromJson(inner, at, depth + 1);
  if (Array.isArray(value)) return listTree(value.map(convert), at);
  return mapTree(
    Object.entries(value).map(([key, inner]) => [key, convert(inner)]),
    at,
  );
}
