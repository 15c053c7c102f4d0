import type { JobView } from '../../../../src/api/views/views.ts';
import type { TestRunSettings } from '../settings/settings.ts';
import type { RunKind } from './branch-history.ts';
import { shortHash } from './segment-store.ts';

interface Run {
  readonly settings: TestRunSettings;
  readonly job: Pick<JobView, 'spec'> | null;
}

/**
 * Returns the hashes by which a run finds the earlier runs that should have the same tests. Those have its command and
 * filters, and either its list of inputs or its job's name, so that a change of the list hides no test that is gone.
 */
export function kindOf({ settings, job }: Run): RunKind {
  const { command, list, patterns, marathonFilters, poolBy, android } = settings;
  const chosen = [command, list, patterns, marathonFilters, poolBy, android?.outputs, android?.listingArgs];
  const hashWith = (more: readonly string[]): string => shortHash(JSON.stringify([...chosen, ...more]));
  const name = job?.spec.name;
  return {
    selection: hashWith(job?.spec.inputs?.only ?? []),
    // This must stay the hash that earlier versions have stored in the history.
    selectionOfAll: hashWith([]),
    ...(name !== undefined && { selectionInJob: hashWith([name]) }),
  };
}
