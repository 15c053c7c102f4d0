import type { Principal } from '../../access/auth.ts';
import type { TokenId } from '../../base/ids.ts';
import type { GitlabConnection } from '../../gitlab/connection.ts';
import { isFinished, type Pipeline } from '../../pipelines/pipeline.ts';
import type { Schedule } from '../../schedules/schedule.ts';
import type { ChangeSet } from '../tables/change-set.ts';
import type { RunnerRecord } from '../tables/records.ts';
import type { ClusterState } from '../tables/state.ts';

/** The records that work with the rights of a token without a request, and therefore stop when it ends. */
export interface TokenUses {
  readonly schedules: readonly Schedule[];
  readonly gitlabConnections: readonly GitlabConnection[];
  /** Those that have not ended. */
  readonly pipelines: readonly Pipeline[];
  readonly runners: readonly RunnerRecord[];
}

export function usesOf({ schedules, gitlab, pipelines, runners }: ClusterState, ids: ReadonlySet<TokenId>): TokenUses {
  const isUsed = (token: TokenId | null = null): boolean => token !== null && ids.has(token);
  return {
    schedules: [...schedules.values()].filter(({ owner }) => isUsed(owner.token)),
    gitlabConnections: [...gitlab.connections.values()].filter(({ owner }) => isUsed(owner.token)),
    pipelines: [...pipelines.values()].filter((one) => isUsed(one.owner.token) && !isFinished(one)),
    runners: [...runners.values()].filter(({ hosted, worker }) => isUsed((hosted ?? worker)?.token)),
  };
}

/** Lets everything that uses one token continue with another one that has the same name and rights. */
export function moveUses(changes: ChangeSet, from: TokenId, to: TokenId): void {
  const { state, now } = changes;
  const moved = (principal: Principal): Principal =>
    principal.token === from ? { ...principal, token: to } : principal;
  for (const schedule of state.schedules.values()) {
    const { owner, buffered } = schedule;
    // A firing that waits belongs to the token that triggered it.
    if (owner.token !== from && buffered?.by.token !== from) continue;
    const waiting = buffered && { ...buffered, by: moved(buffered.by) };
    changes.putSchedule({ ...schedule, owner: moved(owner), buffered: waiting, index: now.index });
  }
  for (const one of state.pipelines.values())
    if (one.owner.token === from) changes.putPipeline({ ...one, owner: moved(one.owner), epoch: one.epoch + 1 });
  const { gitlabConnections, runners } = usesOf(state, new Set([from]));
  for (const one of gitlabConnections) changes.put(state.gitlab, one.name, { ...one, owner: moved(one.owner) });
  for (const one of runners) {
    if (one.hosted) changes.putRunner({ ...one, hosted: { ...one.hosted, token: to } });
    if (one.worker) changes.putRunner({ ...one, worker: { ...one.worker, token: to } });
  }
  for (const [id, one] of state.workerCredentials)
    if (one.token === from) changes.put(state.workerCredentials, id, { ...one, token: to });
}
