import type { z } from 'zod';
import { isObject } from '../../../src/base/checks.ts';
import type { LimitName } from '../../../src/base/limits.ts';
import { parseJsonOrNull } from '../../../src/base/parse-json.ts';
import type { CommandContext } from '../terminal/command-context.ts';
import { inputName, readText } from '../../client/read-input.ts';
import { UsageError } from '../../client/usage-error.ts';

/**
 * Reads one job spec in JSON or YAML from a file, or from standard input if `file` is `-`. The node validates the spec.
 * @throws UsageError
 */
export async function readSpec(context: CommandContext, file: string): Promise<object> {
  const loadSchema = async () => (await import('../../../src/jobs/spec.ts')).jobSpecSchema;
  const values = await readDocuments(context, file, 'specBytes', loadSchema);
  const [value] = values;
  if (values.length === 1 && isObject(value)) return value;
  const hasSeveral = values.length > 1 || Array.isArray(value);
  const next = hasSeveral ? `to submit several: quorate batch ${file}` : 'for example: {"command": ["make", "test"]}';
  throw new UsageError(`${inputName(file)} must contain one job spec`, next);
}

/**
 * Parses a file of JSON or YAML, or standard input if `file` is `-`. The YAML parser is loaded only if the text is not
 * JSON, so that commands start quickly.
 * @param loadSchema returns the schema. YAML scalars in its string fields stay strings, so `1.10` is not a number.
 * @throws UsageError if the file is neither JSON nor YAML
 */
export async function readDocuments(
  context: CommandContext,
  file: string,
  limit: LimitName,
  loadSchema: () => Promise<z.ZodType>,
): Promise<readonly unknown[]> {
  const text = await readText(file, context.stdin, limit);
  const json = parseJsonOrNull(text);
  if (json !== null) return [json];
  const { parseDocuments, textIn } = await import('./parse-documents.ts');
  return parseDocuments(text, inputName(file), textIn(await loadSchema()));
}
