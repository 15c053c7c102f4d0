import type { TokenId } from '../../../src/base/ids.ts';
import type { ChangeSet, ClusterState } from '../../../src/state/index.ts';
import { clusterHas } from '../../../src/state/tables/cluster-level.ts';
import type { TokenUse } from '../../../src/state/layer.ts';
import { nameOfRepository } from '../rules/forges/repository.ts';
import { isFinished, type Pipeline } from '../rules/pipelines/pipeline.ts';
import { putPipeline } from './pipelines.ts';
import { GitlabTables } from './tables.ts';

/** Returns the connections, the repositories and the unfinished pipelines that these tokens own. */
export function usesOfTokens(state: ClusterState, tokens: ReadonlySet<TokenId>): readonly TokenUse[] {
  const { gitlab, pipelines, repositories } = state.of(GitlabTables);
  const isOwned = ({ owner: { token } }: Pick<Pipeline, 'owner'>): boolean => token !== null && tokens.has(token);
  const connections = [...gitlab.connections.values()].filter(isOwned);
  const unfinished = [...pipelines.by.status.of('running').from(), ...pipelines.by.status.of('manual').from()];
  return [
    ...connections.map(({ name }): TokenUse => ({ field: 'gitlabConnections', name, isLasting: true })),
    ...[...repositories.values()]
      .filter(isOwned)
      .map((one): TokenUse => ({ field: 'repositories', name: nameOfRepository(one), isLasting: true })),
    ...unfinished.filter(isOwned).map(({ id }): TokenUse => ({ field: 'pipelines', name: id, isLasting: false })),
  ];
}

/** Transfers pipelines, connections and repositories from a rotated token to its replacement. */
export function moveToken(changes: ChangeSet, from: TokenId, to: TokenId): void {
  const { state } = changes;
  const { gitlab, pipelines, repositories } = state.of(GitlabTables);
  for (const one of repositories.values()) {
    if (one.owner.token === from) changes.put(repositories, one.id, { ...one, owner: { ...one.owner, token: to } });
  }
  for (const one of pipelines.values()) {
    if (one.owner.token === from && needsOwner(state, one))
      putPipeline(changes, { ...one, owner: { ...one.owner, token: to }, epoch: one.epoch + 1 });
  }
  for (const one of gitlab.connections.values()) {
    if (one.owner.token === from) changes.put(gitlab, one.name, { ...one, owner: { ...one.owner, token: to } });
  }
}

/**
 * Returns whether a rotation must give a pipeline the new token. Ended pipelines are skipped, because a token may own a
 * month of them, too many to write in one entry. A caller that reopens one becomes its owner anyway.
 */
function needsOwner(state: ClusterState, pipeline: Pipeline): boolean {
  if (!clusterHas(state, 'rotationSkipsEndedPipelines') || !isFinished(pipeline) || pipeline.isEstimate) return true;
  return state.groups.get(pipeline.id)?.state !== 'finished';
}
