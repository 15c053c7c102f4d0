import { type Document, type ErrorCode, LineCounter, parseAllDocuments, visit } from 'yaml';
import type { z } from 'zod';
import { Rejection } from '../../../src/base/errors.ts';
import { parseJson } from '../../../src/base/parse-json.ts';
import { UsageError } from '../../client/usage-error.ts';

type Path = readonly PropertyKey[];
type Collection = Record<PropertyKey, unknown>;

/** Returns the paths in the value of a document at which text is expected. */
export type FindText = (value: unknown) => readonly Path[];

/** Messages for the usual mistakes. They replace those of the `yaml` package, which may quote the file. */
const MISTAKES: Readonly<Partial<Record<ErrorCode, string>>> = {
  BAD_INDENT: 'the indentation is wrong, or a bracket is not closed',
  BAD_SCALAR_START: 'a value that begins with this character needs quotes',
  BLOCK_AS_IMPLICIT_KEY: 'the indentation is wrong, or a value that contains ": " needs quotes',
  DUPLICATE_KEY: 'this key is repeated',
  MULTILINE_IMPLICIT_KEY: 'expected a key, a colon and an ordinary space',
  NON_STRING_KEY: 'a value that begins with { needs quotes',
  TAB_AS_INDENT: 'YAML is indented with spaces, not tabs',
};

/**
 * Returns the values of the documents in a file of YAML or JSON, without empty ones. Where text is expected, a number
 * or boolean is returned as it was written, so that `1.10` does not become `1.1`. Messages do not quote the file.
 * @throws UsageError
 */
export function parseDocuments(written: string, file: string, findText: FindText): readonly unknown[] {
  const text = written.replaceAll(/\r\n?/g, '\n');
  // Text that looks like JSON must be valid JSON, because YAML would read a mistake, such as a missing quote or a
  // comment, as a part of a key or value.
  if (/^\s*(?:\{\s*["“”„«]|\/[/*])/.test(text)) checkJson(text, file);
  const lineCounter = new LineCounter();
  const options = { merge: true, stringKeys: true, prettyErrors: false, lineCounter, logLevel: 'error' } as const;
  try {
    const values = parseAllDocuments(text, options).map((document) => {
      const [error] = [...document.errors, ...document.warnings];
      if (error === undefined) return valueOf(document, findText, file);
      const { line, col } = lineCounter.linePos(error.pos[0]);
      throw new UsageError(`${file}:${line}:${col}: ${MISTAKES[error.code] ?? `not YAML or JSON (${error.code})`}`);
    });
    return values.filter((value) => value !== null);
  } catch (error) {
    // The `yaml` package is recursive, so deep nesting overflows the stack.
    if (error instanceof RangeError) throw new UsageError(`${file} is nested too deeply`);
    if (error instanceof ReferenceError) {
      throw new UsageError(`${file}: an alias cannot be resolved`, 'put values that begin with * in quotes');
    }
    // The `yaml` package throws a plain `Error` for an invalid merge key, so only the message identifies it.
    if (error instanceof Error && error.message.startsWith('Merge sources')) {
      throw new UsageError(`${file}: the value of << must be a mapping`);
    }
    throw error;
  }
}

/** Returns a function that finds the paths at which the schema refuses a value because it expects text. */
export function textIn(schema: z.ZodType): FindText {
  const pathsOf = (issues: readonly z.core.$ZodIssue[]): readonly Path[] =>
    issues.flatMap((issue) => {
      if (issue.code === 'invalid_type' && issue.expected === 'string') return [issue.path];
      if (issue.code !== 'invalid_union') return [];
      return pathsOf(issue.errors.flat()).map((inner) => [...issue.path, ...inner]);
    });
  return (value) => pathsOf(schema.safeParse(value).error?.issues ?? []);
}

function checkJson(text: string, file: string): void {
  try {
    parseJson(text);
  } catch (error) {
    throw error instanceof Rejection ? new UsageError(`${file} is not JSON: ${error.message}`) : error;
  }
}

function valueOf(document: Document, findText: FindText, file: string): unknown {
  const value = withoutSharing(document.toJS());
  visit(document, {
    Scalar(position, scalar) {
      if (position !== 'key' && scalar.value !== null) scalar.value = scalar.source;
    },
  });
  const asWritten: unknown = document.toJS();
  for (const path of findText(value)) {
    const text = valueAt(asWritten, path);
    const key = path.at(-1);
    if (typeof text === 'string' && key !== undefined) (valueAt(value, path.slice(0, -1)) as Collection)[key] = text;
  }
  // Infinity and NaN are refused, because JSON would send them as null.
  if (hasNonFiniteNumber(value)) throw new UsageError(`${file} has a number that is not finite`);
  return value;
}

/**
 * Returns a deep copy. YAML aliases share one value, so turning one field into text would otherwise change another
 * field that expects a number.
 */
function withoutSharing(value: unknown): unknown {
  if (typeof value !== 'object' || value === null || value instanceof Date) return value;
  if (Array.isArray(value)) return value.map(withoutSharing);
  return Object.fromEntries(Object.entries(value).map(([key, inner]) => [key, withoutSharing(inner)]));
}

function valueAt(value: unknown, path: Path): unknown {
  return path.reduce((outer, key) => (outer as Collection | null | undefined)?.[key], value);
}

function hasNonFiniteNumber(value: unknown): boolean {
  if (typeof value === 'number') return !Number.isFinite(value);
  return typeof value === 'object' && value !== null && Object.values(value).some(hasNonFiniteNumber);
}
