import type { OutputItem } from '../../../src/api/views/views.ts';
import type { JobOrigin } from './job-origin.ts';

/** Files that a job has kept for one purpose, such as its `artifacts:paths` or one kind of report. */
export interface ArtifactSet {
  /** The folder in the job's outputs that contains the set's files, or '' for the root of the outputs. */
  readonly folder: string;
  readonly title: string;
  readonly items: readonly OutputItem[];
}

interface Layout {
  /** Matches the folder of the set at the beginning of a path. */
  readonly folder: RegExp;
  /** Matches the paths that only the cluster needs, and the folders of the sets themselves. */
  readonly internal: RegExp;
}

/** The ways in which the script of a GitLab job arranges its outputs. See `layers/gitlab/rules/translate-job.ts`. */
const LAYOUTS: Readonly<Record<Exclude<JobOrigin['kind'], 'submitted'>, Layout>> = {
  pipeline: {
    folder: /^(?:artifacts|reports\/[^/]+)(?=\/)/,
    internal: /^(?:registry-address|artifacts(?:\.attributes)?|modes(?:\/list)?|reports(?:\/[^/]+)?)$/,
  },
  server: { folder: /^artifacts\/\d+(?=\/)/, internal: /^artifacts(?:\/\d+(?:\.attributes)?)?$/ },
};

/** Divides outputs into the sets that the author of the job has asked for. */
export function artifactSets(origin: JobOrigin['kind'], outputs: readonly OutputItem[]): readonly ArtifactSet[] {
  const layout = origin === 'submitted' ? undefined : LAYOUTS[origin];
  const shown = outputs.filter(({ path }) => layout?.internal.test(path) !== true);
  const byFolder = Map.groupBy(shown, ({ path }) => layout?.folder.exec(path)?.[0] ?? '');
  return Array.from(byFolder, ([folder, items]) => ({ folder, title: titleOf(folder), items }));
}

function titleOf(folder: string): string {
  const [top, name] = folder.split('/');
  if (name === undefined) return top === 'artifacts' ? 'Artifacts' : 'Outputs';
  return top === 'reports' ? `Report: ${name}` : `Upload ${Number(name) + 1}`;
}

/** Returns the path of an item relative to the folder of its set, which is the path that the job's author knows. */
export function pathInSet({ folder }: ArtifactSet, { path }: OutputItem): string {
  return folder === '' ? path : path.slice(folder.length + 1);
}
