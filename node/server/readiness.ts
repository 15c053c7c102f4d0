import type { Readiness } from '../../src/api/views/views.ts';
import { clusterHas } from '../../src/state/tables/cluster-level.ts';
import type { NodeWarnings } from '../platform/node-warnings.ts';
import type { RunnerHost } from '../worker/index.ts';
import type { FirstContact } from './blobs/first-contact.ts';
import type { Replica } from './replica/replica.ts';
import type { NodeConfig } from './config/config.ts';
import type { PeerNetwork } from './p2p/network.ts';

export interface ReadinessSources {
  readonly config: Pick<NodeConfig, 'runner' | 'engines'>;
  readonly network: Pick<PeerNetwork, 'foreign' | 'self'>;
  readonly warnings: Pick<NodeWarnings, 'list'>;
  readonly replica: Pick<Replica, 'leader' | 'state'>;
}

/** The reason for not being ready that a node reports while other members refuse its cluster key. */
export const KEY_REFUSED = 'other members refuse the cluster key of this node: see `quorate rejoin`';

export function nodeReadiness(
  { config, network, warnings, replica }: ReadinessSources,
  firstContact: Pick<FirstContact, 'awaited'>,
  runner: Pick<RunnerHost, 'isRegistered' | 'obstacle' | 'isProbing'> | null,
): Readiness {
  const missing: string[] = [];
  const foreign = replica.leader === null ? network.foreign() : [];
  if (foreign.length > 0) missing.push(`${foreign.join(', ')} now belongs to another cluster: see \`quorate rejoin\``);
  if (warnings.list().some(({ code }) => code === 'keyRefused')) missing.push(KEY_REFUSED);
  if (replica.leader === null) missing.push('no leader is known');
  if (replica.state.cluster === null) missing.push('the state of the cluster has not arrived yet');
  const awaited = firstContact.awaited();
  if (awaited.length > 0) missing.push(`the blobs of ${awaited.join(', ')} cannot be reached yet`);
  const hasEngines = Object.keys(config.engines).length > 0 && clusterHas(replica.state, 'pools');
  if (hasEngines && replica.state.nodes.get(network.self)?.engines === undefined) {
    missing.push('the cluster does not know the engines of this node yet');
  }
  const obstacle = runner?.obstacle ?? null;
  // An outdated runner process is replaced by itself, but only once its jobs have ended, which may take days. Until
  // then the upgrade of the other nodes can continue.
  const isAble = obstacle === null || obstacle.kind === 'outdated';
  if (config.runner !== null && (runner?.isRegistered !== true || !isAble)) {
    missing.push(obstacle?.reason ?? 'the runner has no live session yet');
  } else if (runner?.isProbing === true) {
    missing.push('the ways to isolate jobs are still being tried');
  }
  return { ready: missing.length === 0, missing };
}
