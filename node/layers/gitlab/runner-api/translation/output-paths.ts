import { namesOfPath } from '../../../../../src/jobs/caches.ts';
import { expandBraces } from '../../../../../src/jobs/path-pattern.ts';

const SET = /\[[!^]?[^/][^\]/]{0,255}\]/gu;
/** What the runner expands as a shell does, or reads otherwise than our patterns. */
const SPECIAL = /[$`\\[\]{}]/g;

/**
 * Patterns with which a gitlab-runner uploads at least the files that `outputs` selects. They have only the wildcards
 * that mean the same to every version. The node chooses among the files that arrive.
 */
export function uploadedPaths(outputs: readonly string[]): readonly string[] {
  const paths = outputs.flatMap((written) => {
    const path = namesOfPath(written).join('/') || '.';
    const patterns = (expandBraces(path) ?? []).map((one) => one.replaceAll(SET, '?'));
    // A path that exists as it is written is no pattern.
    return [path, ...patterns].map((one) => one.replaceAll(SPECIAL, '?'));
  });
  return [...new Set(paths)].filter((path) => path !== '');
}
