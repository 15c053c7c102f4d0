import {
  type Alias,
  Composer,
  CST,
  type Document,
  isAlias,
  isMap,
  isScalar,
  Lexer,
  LineCounter,
  type ParsedNode,
  Parser,
  visit,
  type YAMLMap,
} from 'yaml';
import { fail, type Position } from './problem.ts';
import {
  checkDepth,
  checkSize,
  entriesOf,
  listTree,
  mapTree,
  scalarTree,
  type ScalarTree,
  stringOf,
  formatTree,
  type Tree,
} from './tree.ts';

const OPTIONS = { schema: 'failsafe', uniqueKeys: false, strict: false, keepSourceTokens: true } as const;
const STRING_TAG = 'tag:yaml.org,2002:str';

/** The control lexemes that the lexer inserts. They are not in the source, so they do not advance the offset. */
const MARKERS = new Set([CST.DOCUMENT, CST.FLOW_END, CST.SCALAR]);

const INTEGER = /^[-+]?(?:0b[01][01_,]*|0x[\da-fA-F][\da-fA-F_,]*|0[0-7_,]*|[1-9](?:[_,]?\d)*)$/;
const FLOAT = /^[-+]?(?:\d[\d_,]*\.\d*|\.\d+)(?:[eE][-+]\d+)?$/;
const TIME = /^\d+(?::[0-5]?\d){1,2}$/;

/** Parses the documents of a file as GitLab does, with aliases and merge keys resolved. */
export function parseYaml(text: string, file: string): readonly Tree[] {
  const source = text.replaceAll(/\r\n?/g, '\n');
  const lineCounter = new LineCounter();
  lineCounter.addNewLine(0);
  for (const { index } of source.matchAll(/\n/g)) lineCounter.addNewLine(index + 1);
  const positionAt = (offset: number): Position => {
    const { line, col } = lineCounter.linePos(offset);
    return { file, line, column: col };
  };
  const documents = compose(lexLeniently(source), positionAt);
  const lenientError = firstError(documents);
  if (lenientError !== undefined) {
    // The strict lexer gives the better position, because indentation shows where a quote or bracket should have been
    // closed.
    const error = firstError(compose(new Lexer().lex(source), positionAt)) ?? lenientError;
    fail(positionAt(error.offset), `invalid YAML syntax: ${error.message}`);
  }
  const builder = new TreeBuilder(positionAt);
  return documents.map((document) => builder.buildDocument(document));
}

function compose(
  lexemes: Generator<string, void>,
  positionAt: (offset: number) => Position,
): readonly Document.Parsed[] {
  const parser = new Parser();
  const tokens = lexemes.flatMap((lexeme) => {
    // The `yaml` package is recursive, so the depth is limited while parsing. Besides the open collections, the
    // parser's stack holds the document and a scalar.
    const depth = parser.stack.length - 2;
    checkDepth(depth, positionAt(parser.offset));
    return parser.next(lexeme);
  });
  return [...new Composer(OPTIONS).compose([...tokens, ...parser.end()])];
}

/** Returns the first syntax error, if any. Further errors are mostly consequences of the first. */
function firstError(documents: readonly Document.Parsed[]): { offset: number; message: string } | undefined {
  const document = documents.find(({ errors }) => errors.length > 0);
  const error = document?.errors[0];
  if (document === undefined || error === undefined) return undefined;
  let [offset] = error.pos;
  // Text without its closing quote may end with the file, so its beginning is the more useful position.
  visit(document, {
    Scalar(_key, { range }) {
      if (error.code === 'MISSING_CHAR' && range?.[1] === error.pos[0]) [offset] = range;
    },
  });
  return { offset, message: error.message };
}

class TreeBuilder {
  readonly #positionAt: (offset: number) => Position;
  /** The values of the anchors by name. A value is null while it is still being built. */
  readonly #anchors = new Map<string, Tree | null>();
  #mergedKeys = 0;

  constructor(positionAt: (offset: number) => Position) {
    this.#positionAt = positionAt;
  }

  buildDocument({ contents }: Document.Parsed): Tree {
    this.#anchors.clear();
    return this.#build(contents, this.#positionAt(contents?.range[0] ?? 0));
  }

  #build(node: ParsedNode | null, at: Position): Tree {
    if (node === null) return scalarTree(null, at);
    if (isAlias(node)) return { ...this.#resolve(node), at };
    if (node.anchor !== undefined) this.#anchors.set(node.anchor, null);
    const value = this.#buildValue(node, at);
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

  #buildValue(node: Exclude<ParsedNode, Alias.Parsed>, at: Position): Tree {
    if (isScalar(node)) {
      return node.type === 'PLAIN' && node.tag !== STRING_TAG
        ? plainScalar(node.source, at)
        : scalarTree(node.source, at);
    }
    if (isMap(node)) return this.#buildMap(node, at);
    const items = node.items.map((item) => this.#build(item, this.#positionAt(item.range[0])));
    return listTree(items, at);
  }

  /**
   * Builds a map and resolves its merge keys. Contrary to the YAML standard, a merge key overrides the keys before it.
   */
  #buildMap(node: YAMLMap.Parsed, at: Position): Tree {
    const pairs = node.items.flatMap((pair): (readonly [string, Tree])[] => {
      const keyAt = this.#positionAt(pair.key.range[0]);
      if (!node.flow && pair.srcToken !== undefined) checkBlockPair(pair.srcToken, keyAt);
      const key = this.#build(pair.key, keyAt);
      if (key.kind !== 'scalar') fail(keyAt, 'a key cannot be a hash or an array; put text with brackets in quotes');
      const value = this.#build(pair.value, keyAt);
      const bases = value.kind === 'list' ? value.items : [value];
      if (key.text !== '<<' || bases.some(({ kind }) => kind !== 'map')) return [[key.text, value]];
      const merged = bases.toReversed().flatMap((base) => [...entriesOf(base)]);
      this.#mergedKeys += merged.length;
      checkSize(this.#mergedKeys, keyAt);
      return merged;
    });
    return mapTree(pairs, at);
  }
}

/**
 * Rejects the malformed pairs that GitLab refuses, for which the `yaml` package would invent an empty key or drop the
 * value.
 */
function checkBlockPair({ start, key, sep = [], value }: CST.CollectionItem, at: Position): void {
  const mark = start.find(({ type }) => type === 'explicit-key-ind');
  const colon = sep.find(({ type }) => type === 'map-value-ind');
  const isKeyInLine = key && !sep.some(({ type, offset }) => type === 'newline' && offset < (colon?.offset ?? 0));
  if (!mark && !isKeyInLine) fail(at, 'invalid YAML syntax: a colon has no key in its line');
  if (mark && (colon ?? value) && colon?.indent !== mark.indent)
    fail(at, 'invalid YAML syntax: the value of this key needs a colon directly below the question mark');
}

function toReference(tree: Tree): Tree {
  if (tree.kind !== 'list' || tree.items.length === 0 || tree.items.some((item) => stringOf(item) === undefined)) {
    fail(tree.at, `!reference ${formatTree(tree)} is not valid: it must be an array of strings`);
  }
  return { ...tree, kind: 'reference' };
}

/**
 * Splits YAML into lexemes, and ignores indentation between quotes and between brackets. GitLab is this lenient, and
 * long conditions and lists in real files depend on it. The `yaml` package follows the standard, and cuts off such a
 * value at the first line that is not indented enough.
 *
 * The first value of a document needs no indentation. So wherever the lexer cuts off a value, a new lexer starts at the
 * beginning of that value.
 */
function* lexLeniently(source: string): Generator<string, void> {
  let start: number | null = 0;
  while (start !== null) start = yield* lexUntilCut(source, start);
}

/**
 * Yields the lexemes from `start` up to the first later value that the lexer cuts off.
 * @returns the offset of that value, or null at the end of the source
 */
function* lexUntilCut(source: string, start: number): Generator<string, number | null> {
  /** The lexemes since `bufferedOffset`, which wait until all brackets are closed. */
  const buffered: string[] = [];
  let bufferedOffset = start;
  let offset = start;
  let depth = 0;
  let isText = false;
  // A restarted lexer continues the document, so its first lexeme, the marker of a new document, is dropped.
  for (const lexeme of new Lexer().lex(source.slice(start)).drop(start === 0 ? 0 : 1)) {
    if (!isText) {
      if (bufferedOffset > start && (lexeme === CST.FLOW_END || lacksClosingQuote(lexeme))) return bufferedOffset;
      if (lexeme === '[' || lexeme === '{') depth += 1;
      else if (lexeme === ']' || lexeme === '}') depth = Math.max(depth - 1, 0);
      else if (lexeme === CST.FLOW_END) depth = 0;
    }
    if (isText || !MARKERS.has(lexeme)) offset += lexeme.length;
    isText = !isText && lexeme === CST.SCALAR;
    buffered.push(lexeme);
    if (depth > 0) continue;
    yield* buffered.splice(0);
    bufferedOffset = offset;
  }
  yield* buffered;
  return null;
}

function lacksClosingQuote(lexeme: string): boolean {
  const [quote] = lexeme;
  if (quote !== '"' && quote !== "'") return false;
  const escapes = quote === '"' ? /\\./gs : /''/g;
  return !lexeme.slice(1).replaceAll(escapes, '').endsWith(quote);
}

/**
 * Returns the value that Psych, GitLab's YAML library, gives to unquoted text. Psych differs from every schema of the
 * standard: `y` and `1e3` are text, `1,000` is a number, and `1:30` means hours and minutes.
 */
export function plainScalar(text: string, at: Position): ScalarTree {
  if (/^(?:~|null|)$/i.test(text)) return scalarTree(null, at);
  if (/^(?:true|yes|on)$/i.test(text)) return scalarTree(true, at);
  if (/^(?:false|no|off)$/i.test(text)) return scalarTree(false, at);
  if (INTEGER.test(text)) {
    const magnitude = BigInt(text.replaceAll(/[-+_,]/g, '').replace(/^0(?=\d)/, '0o'));
    const value = text.startsWith('-') ? -magnitude : magnitude;
    return scalarTree(Number(value), at, String(value));
  }
  if (FLOAT.test(text)) {
    const value = Number(text.replaceAll(/[_,]/g, ''));
    return scalarTree(value, at, Number.isInteger(value) ? value.toFixed(1) : String(value));
  }
  if (!TIME.test(text)) return scalarTree(text, at);
  const [hours = 0, minutes = 0, seconds = 0] = text.split(':').map(Number);
  return scalarTree((hours * 60 + minutes) * 60 + seconds, at);
}
