import { expect, it } from 'vitest';
import type { MachineObstacle } from '../../../node/worker/machine/isolation-here.ts';
import { KEY_REFUSED, type ReadinessSources, nodeReadiness } from '../../../node/server/readiness.ts';
import { ClusterState } from '../../../src/state/tables/state.ts';
import { R1, TestReplica } from '../../src/builders.ts';
import { STATE_LAYERS } from '../../support/state-layers.ts';

const { state } = TestReplica.founded();
const sources: ReadinessSources = {
  config: { runner: { resources: {}, labels: {} }, engines: {} } as unknown as ReadinessSources['config'],
  network: { foreign: () => [], self: R1 },
  warnings: { list: () => [] },
  replica: { leader: R1, state },
};
const reached = { awaited: () => [] };

function readyWith(isRegistered: boolean, kind: MachineObstacle['kind'] | null): boolean {
  const runner = { isRegistered, isProbing: false, obstacle: kind === null ? null : { kind, reason: kind } };
  const { ready, missing } = nodeReadiness(sources, reached, runner);
  expect(missing.includes(String(kind))).toBe(!ready && kind !== null);
  return ready;
}

it('a node is ready when its runner can isolate jobs as configured, also while earlier jobs run there', () => {
  expect(readyWith(false, null)).toBe(false);
  expect(readyWith(true, null)).toBe(true);
  expect([readyWith(false, 'missing'), readyWith(true, 'missing'), readyWith(true, 'probing')]).not.toContain(true);
});

it('a node is ready while jobs of an earlier version keep its runner process from being replaced', () => {
  expect(readyWith(true, 'outdated')).toBe(true);
});

it('a node is not ready before it knows what it offers', () => {
  const runner = { isRegistered: true, isProbing: true, obstacle: null };
  expect(nodeReadiness(sources, reached, runner).ready).toBe(false);
});

it('a node is not ready without a leader and the state of its cluster', () => {
  const runner = { isRegistered: true, isProbing: false, obstacle: null };
  const replica = { leader: null, state: new ClusterState(STATE_LAYERS) };
  const { missing } = nodeReadiness({ ...sources, replica }, reached, runner);
  expect(missing).toEqual(['no leader is known', 'the state of the cluster has not arrived yet']);
});

it('a node is not ready before it reaches the blobs of the other members', () => {
  const runner = { isRegistered: true, isProbing: false, obstacle: null };
  expect(nodeReadiness(sources, { awaited: () => [R1] }, runner)).toEqual({
    ready: false,
    missing: [`the blobs of ${R1} cannot be reached yet`],
  });
});

it('a node whose key is refused is not ready, even if it remembers a leader', () => {
  const warnings = { list: () => [{ code: 'keyRefused', detail: '' }] };
  const runner = { isRegistered: true, isProbing: false, obstacle: null };
  expect(nodeReadiness({ ...sources, warnings }, reached, runner).missing).toEqual([KEY_REFUSED]);
});

it('a node is not ready before a pool can name its engines', () => {
  const config = { runner: null, engines: { local: { kind: 'local', settings: {} } } } as const;
  const replica = TestReplica.founded();
  replica.system({ kind: 'raiseLevel', level: 3 });
  const { state } = replica;
  const missing = () => nodeReadiness({ ...sources, config, replica: { leader: R1, state } }, reached, null).missing;
  expect(missing()).toEqual(['the cluster does not know the engines of this node yet']);
  state.nodes.set(R1, { engines: { local: 'local' } } as never);
  expect(missing()).toEqual([]);
});
