import { Rejection } from '../../../../src/base/errors.ts';
import { LIMITS } from '../../../../src/base/limits.ts';
import { inputName } from '../../../client/read-input.ts';
import { UsageError } from '../../../client/usage-error.ts';

const BLANK_OR_COMMENT = /^\s*(#|$)/;
/** Matches a YAML directive, the start of a document, an item of a list, or a key. No line of JSON begins like this. */
const YAML_START = /^\s*(%YAML|---|-|[A-Za-z]+:)(\s|$)/;

/**
 * Yields the specs of a batch as lines of JSON. Lines that are already JSON are passed on as they arrive, and the node
 * validates them. YAML is read to its end first.
 * @param onYaml receives the number of specs, which for YAML differs from the number of lines
 * @throws UsageError; Rejection `tooLarge`
 */
export async function* batchLines(
  lines: AsyncIterable<string>,
  file: string,
  onYaml: (specs: number) => void,
): AsyncGenerator<string, void> {
  let format: 'unknown' | 'json' | 'yaml' = 'unknown';
  const buffered: string[] = [];
  let bufferedBytes = 0;
  for await (const line of lines) {
    if (format === 'unknown' && !BLANK_OR_COMMENT.test(line)) {
      format = formatOf(line, file);
      if (format === 'json') yield* buffered.splice(0);
    }
    if (format === 'json') {
      yield line;
      continue;
    }
    buffered.push(line);
    bufferedBytes += Buffer.byteLength(line) + 1;
    if (bufferedBytes > LIMITS.batchYamlBytes) refuseLargeYaml(file);
  }
  if (format !== 'yaml') return yield* buffered;
  const specs = await parseSpecs(`${buffered.join('\n')}\n`, file);
  onYaml(specs.length);
  for (const spec of specs) yield JSON.stringify(spec);
}

function formatOf(firstLine: string, file: string): 'json' | 'yaml' {
  if (!firstLine.trimStart().startsWith('[')) return YAML_START.test(firstLine) ? 'yaml' : 'json';
  const next = `convert it to one JSON spec per line: jq -c '.[]' ${file === '-' ? '' : `${file} `}| quorate batch -`;
  throw new UsageError(`${inputName(file)} is a JSON array`, next);
}

function refuseLargeYaml(file: string): never {
  const limit = { name: 'batchYamlBytes', value: LIMITS.batchYamlBytes } as const;
  const message = `${inputName(file)} has more than ${limit.value} bytes of YAML: write one JSON spec per line instead`;
  throw new Rejection('tooLarge', message, { limit });
}

/** Parses YAML in which each document is a spec or a list of specs. */
async function parseSpecs(text: string, file: string): Promise<readonly unknown[]> {
  const { parseDocuments, textIn } = await import('../../flags/parse-documents.ts');
  const { batchLineSchema } = await import('../../../../src/jobs/batch-line.ts');
  const inSpec = textIn(batchLineSchema);
  const inList = textIn(batchLineSchema.array());
  return parseDocuments(text, inputName(file), (value) =>
    Array.isArray(value) ? inList(value) : inSpec(value),
  ).flat();
}
