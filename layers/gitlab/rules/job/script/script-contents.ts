import type { PlannedCache } from '../caches.ts';
import type { Containers } from '../containers.ts';
import type { ProjectFolder } from '../project-folder.ts';
import type { CiJobSettings } from '../settings.ts';
import type { Variables } from '../variables.ts';

/** What the translation of a job has decided, for all parts of its script. */
export interface ScriptContents {
  /** `variables` and `names` are the two views of the job's variables that `VariableViews` describes. */
  readonly variables: Variables;
  readonly names: Variables;
  readonly settings: CiJobSettings;
  readonly project: ProjectFolder;
  readonly containers: Containers;
  readonly caches: readonly PlannedCache[];
  /** The warnings to print at the beginning of the log. */
  readonly warnings: readonly string[];
  readonly level: number;
}
