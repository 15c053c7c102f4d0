import { isObject } from '../../../../src/base/checks.ts';
import { UsageError } from '../../../client/usage-error.ts';
import { type FindText, parseDocuments } from '../../flags/parse-documents.ts';

/**
 * The settings in a file of JSON or YAML, which the node checks. Messages do not quote the file.
 * @throws UsageError
 */
export function parsePoolFile(written: string, file: string): object {
  const [value, ...others] = parseDocuments(written, file, findLabels);
  if (others.length > 0) throw new UsageError(`${file} has a second document, but a file describes one pool`);
  if (isObject(value)) return value;
  throw new UsageError(`${file} must contain the settings of one pool`, 'quorate pool set --help');
}

/** Labels are text at every depth, also in the settings of a driver, so `cuda: 12.10` must not become 12.1. */
function findLabels(value: unknown): ReturnType<FindText> {
  if (typeof value !== 'object' || value === null) return [];
  return Object.entries(value).flatMap(([key, inner]) => {
    const paths = key === 'labels' && isObject(inner) ? Object.keys(inner).map((name) => [name]) : findLabels(inner);
    return paths.map((path) => [key, ...path]);
  });
}
