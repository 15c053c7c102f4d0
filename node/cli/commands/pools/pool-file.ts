import { type ErrorCode, isMap, isScalar, LineCounter, parseDocument, visit } from 'yaml';
import { isObject } from '../../../../src/base/checks.ts';
import { Rejection } from '../../../../src/base/errors.ts';
import { parseJson } from '../../../../src/base/parse-json.ts';
import { UsageError } from '../../../client/usage-error.ts';

/** The usual mistakes. The package's own messages may quote the file. */
const MISTAKES: Readonly<Partial<Record<ErrorCode, string>>> = {
  BAD_INDENT: 'the indentation is wrong, or a bracket is not closed',
  DUPLICATE_KEY: 'this key is repeated',
  MULTIPLE_DOCS: 'a second document begins here; a file describes one pool',
  TAB_AS_INDENT: 'YAML is indented with spaces, not tabs',
};

/**
 * The settings in a file of JSON or YAML, which the node checks. Messages do not quote the file.
 * @throws UsageError
 */
export function parsePoolFile(written: string, file: string): object {
  const text = written.replaceAll(/\r\n?/g, '\n');
  // YAML would read a mistake in JSON, such as a missing quote or a comment, as a part of a key or value.
  if (/^\s*(?:\{\s*["“”„«]|\/[/*])/.test(text)) checkJson(text, file);
  const value = readYaml(text, file);
  if (isObject(value)) return value;
  throw new UsageError(`${file} must contain the settings of one pool`, 'quorate pool set --help');
}

function checkJson(text: string, file: string): void {
  try {
    parseJson(text);
  } catch (error) {
    throw error instanceof Rejection ? new UsageError(`${file} is not JSON: ${error.message}`) : error;
  }
}

/** JSON is read by this too, which refuses a repeated key. */
function readYaml(text: string, file: string): unknown {
  const lineCounter = new LineCounter();
  try {
    const document = parseDocument(text, { merge: true, prettyErrors: false, lineCounter, logLevel: 'error' });
    const [error] = [...document.errors, ...document.warnings];
    if (error !== undefined) {
      const { line, col } = lineCounter.linePos(error.pos[0]);
      const mistake = MISTAKES[error.code] ?? `not YAML or JSON (${error.code})`;
      throw new UsageError(`${file}:${line}:${col}: ${mistake}`);
    }
    visit(document, {
      Pair(_, { key, value }) {
        if (!isScalar(key) || key.value !== 'labels' || !isMap(value)) return;
        // Labels are text, so `cuda: 12.10` must not become 12.1.
        for (const { value: label } of value.items)
          if (isScalar(label) && label.value !== null) label.value = label.source;
      },
      Scalar(_, { value, range }) {
        // JSON has no such numbers, and would send null.
        if (typeof value !== 'number' || Number.isFinite(value)) return;
        throw new UsageError(`${file}:${lineCounter.linePos(range?.[0] ?? 0).line}: the number is not finite`);
      },
    });
    return document.toJS();
  } catch (error) {
    // The package is recursive.
    if (error instanceof RangeError) throw new UsageError(`${file} is nested too deeply`);
    if (!(error instanceof ReferenceError)) throw error;
    throw new UsageError(`${file}: an alias cannot be resolved`, 'put values that begin with * in quotes');
  }
}
