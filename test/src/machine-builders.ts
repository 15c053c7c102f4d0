import packageJson from '../../package.json' with { type: 'json' };
import type { NodeId } from '../../src/base/ids.ts';
import { checkPoolFile, toPoolSettings } from '../../src/pools/settings.ts';
import type { Command } from '../../src/state/proposal.ts';

/** Without spare room, so that tests can count machines. */
export const POOL_FILE = { driver: { kind: 'local' }, machine: { cpu: 4, memory: '8GiB' }, max: 4, spareFactor: 0 };

export function setPool(some: object = {}, name = 'ci'): Command {
  return { kind: 'setPool', name, settings: toPoolSettings(checkPoolFile({ ...POOL_FILE, ...some })) };
}

export function announceEngines(node: NodeId, http = 'http://10.0.0.1:8750'): Command {
  const engines = { local: 'local', nomad: 'nomad' } as const;
  return { kind: 'announceNode', node, addresses: [], http, version: packageJson.version, engines };
}
