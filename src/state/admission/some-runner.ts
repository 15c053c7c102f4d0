import { couldHold, type Wanted } from '../../matching/feasibility.ts';
import type { RunnerRecord } from '../tables/records.ts';
import type { ClusterState } from '../tables/state.ts';

/** Up to this many runners are simply compared, and this many that were found among more are remembered. */
const FEW = 32;

/**
 * Whether any runner could run such a job if it were idle, and meets the condition. What was found before only decides
 * where the search begins, so all replicas get the same answer.
 */
export function someRunnerCouldHold(
  { runners, runnerIndex, recentlyFound }: ClusterState,
  wanted: Wanted,
  condition: (runner: RunnerRecord) => boolean = () => true,
): boolean {
  const holds = (runner: RunnerRecord | undefined): boolean =>
    runner !== undefined && condition(runner) && couldHold(runner, wanted);
  if (runners.size <= FEW) return runners.values().some(holds);
  if (recentlyFound.some((id) => holds(runners.get(id)))) return true;
  if (runnerIndex.labelled(wanted.constraints, FEW)?.some(({ record }) => holds(record)) === true) return true;
  const found = runners.values().find(holds);
  if (found !== undefined && recentlyFound.unshift(found.id) > FEW) recentlyFound.pop();
  return found !== undefined;
}
