import { secretKey } from '../../access/secret.ts';
import { LIMITS } from '../../base/limits.ts';
import type { Refusal } from '../../base/refusal.ts';
import type { Holding } from '../../base/shares.ts';
import { unfinishedOf } from '../../jobs/group.ts';
import { isFinished, type Pipeline } from '../../pipelines/pipeline.ts';
import { refuseOverShare } from '../admission/shared-limits.ts';
import type { ClusterState } from '../tables/state.ts';

/**
 * The pipelines that must be removed so that a project can have another one.
 * @param secretBytes the length of the encrypted secrets of the new one
 */
export function roomForPipeline(state: ClusterState, project: string, secretBytes: number): Pipeline[] | Refusal {
  const busy = refuseOverShare(state, 'runningPipelines', [project, 1]);
  if (busy !== null) return busy;
  const forRecord = roomIn(state, 'pipelines', [project, 1], () => 1);
  if ('code' in forRecord || secretBytes === 0) return forRecord;
  const forSecrets = roomIn(state, 'pipelineSecretBytes', [project, secretBytes], (one) => secretBytesOf(state, one));
  return 'code' in forSecrets ? forSecrets : [...new Set([...forRecord, ...forSecrets])];
}

/** The projects that hold most give way. If their pipelines are all running, those of the project itself do. */
function roomIn(
  state: ClusterState,
  limit: 'pipelines' | 'pipelineSecretBytes',
  wanted: Holding,
  amountOf: (pipeline: Pipeline) => number,
): Pipeline[] | Refusal {
  const [project, amount] = wanted;
  const shares = state.holdings[limit];
  if (shares.total + amount <= LIMITS[limit]) return [];
  const idle = [...state.pipelines.values()].filter((one) => isIdle(state, one) && amountOf(one) > 0).sort(byAge);
  const surplus = shares.surplus(LIMITS[limit] - amount);
  const removed = new Set(idle.filter((one) => surplus.take(one.project, amountOf(one))));
  const refusal = (): Refusal | null =>
    refuseOverShare(state, limit, wanted, ...Array.from(removed, (one): Holding => [one.project, -amountOf(one)]));
  for (const one of idle) {
    if (one.project !== project || removed.has(one)) continue;
    if (refusal() === null) break;
    removed.add(one);
  }
  return refusal() ?? [...removed];
}

function isIdle({ groups }: ClusterState, { id, status }: Pipeline): boolean {
  const group = groups.get(id);
  return status !== 'running' && group !== undefined && unfinishedOf(group) === 0;
}

/** A total order, so that every replica chooses the same. Pipelines that wait to be played go last. */
function byAge(a: Pipeline, b: Pipeline): number {
  return Number(isFinished(b)) - Number(isFinished(a)) || a.createdAt - b.createdAt || (a.id < b.id ? -1 : 1);
}

function secretBytesOf({ secrets }: ClusterState, { project, secrets: names }: Pipeline): number {
  return names.reduce((sum, name) => sum + (secrets.get(secretKey({ project, name }))?.sealed?.length ?? 0), 0);
}
