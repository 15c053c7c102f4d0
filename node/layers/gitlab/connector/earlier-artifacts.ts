// Version 0.2 selected the files of an artifact at the leader. Its jobs may still run when the cluster is upgraded.
import { pathPattern } from '../../../../src/jobs/path-pattern.ts';

/** Patterns relative to the project, in which the project itself is the empty one. */
export interface EarlierSelection {
  readonly paths: readonly string[];
  readonly exclude: readonly string[];
  readonly untracked: boolean;
}

/** Returns a function from a path in the job's outputs to that in the artifact, or to null. */
export function earlierSelector({ paths, exclude, untracked }: EarlierSelection): (path: string) => string | null {
  const isWanted = paths.includes('') ? () => true : matcherOf(paths);
  const isExcluded = matcherOf(exclude);
  return (whole) => {
    const [, folder, path = ''] = /^(build|untracked)\/(.*)$/s.exec(whole) ?? [];
    const belongs = folder === 'build' ? isWanted(path) : folder === 'untracked' && untracked;
    return belongs && !isExcluded(path) ? path : null;
  };
}

/** A pattern that matches a folder stands for all that is in it. */
function matcherOf(patterns: readonly string[]): (path: string) => boolean {
  const all = patterns.flatMap((pattern) => pathPattern(pattern) ?? []);
  return (path) => {
    for (let end = path.length; end > 0; end = path.lastIndexOf('/', end - 1)) {
      const part = path.slice(0, end);
      if (all.some((matches) => matches(part))) return true;
    }
    return false;
  };
}
