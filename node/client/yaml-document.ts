import { type Document, LineCounter, parseDocument, type Tags } from 'yaml';
import { UsageError } from './usage-error.ts';

export interface YamlDocument {
  readonly document: Document;
  readonly lineCounter: LineCounter;
}

/**
 * Parses a file in which all scalars are text, so that `1.10` does not become `1.1`. Syntax errors are in
 * `document.errors`. They have no excerpts, because the `yaml` package needs quadratic time to make them, and because
 * the file may contain secrets.
 * @param customTags the kinds of scalars that are not text
 * @throws UsageError
 */
export function yamlDocument(text: string, file: string, customTags: Tags = []): YamlDocument {
  const lineCounter = new LineCounter();
  try {
    const options = { schema: 'failsafe', customTags, merge: true, prettyErrors: false, lineCounter };
    return { document: parseDocument(text, options), lineCounter };
  } catch (error) {
    // The `yaml` package is recursive, so deep nesting overflows the stack.
    throw error instanceof RangeError ? new UsageError(`${file} is nested too deeply`) : error;
  }
}
