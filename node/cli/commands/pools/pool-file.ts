import { isObject } from '../../../../src/base/checks.ts';
import { UsageError } from '../../../client/usage-error.ts';
import { type FindText, parseDocuments } from '../../flags/parse-documents.ts';

/**
 * Parses the settings of a pool from JSON or YAML. The node validates them. Error messages do not quote the file.
 * @throws UsageError
 */
export function parsePoolFile(written: string, file: string): object {
  const [value, ...others] = parseDocuments(written, file, findLabels);
  if (others.length > 0) throw new UsageError(`${file} has a second document, but a file describes one pool`);
  if (isObject(value)) return value;
  throw new UsageError(`${file} must contain the settings of one pool`, 'quorate pool set --help');
}

/**
 * Returns the paths of all labels, including those in the settings of a driver. Labels are text, so `cuda: 12.10` must
 * not become 12.1.
 */
function findLabels(value: unknown): ReturnType<FindText> {
  if (typeof value !== 'object' || value === null) return [];
  return Object.entries(value).flatMap(([key, inner]) => {
    const paths = key === 'labels' && isObject(inner) ? Object.keys(inner).map((name) => [name]) : findLabels(inner);
    return paths.map((path) => [key, ...path]);
  });
}
