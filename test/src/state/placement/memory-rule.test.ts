import { describe, expect, it } from 'vitest';
import type { NodeId } from '../../../../src/base/ids.ts';
import { memoryRuleOf } from '../../../../src/state/tables/queries.ts';
import { TestReplica } from '../../builders.ts';

const member = { kind: 'announceNode', node: 'n' as NodeId, addresses: [], http: null, version: '0.2.0' } as const;
const raise = { kind: 'raiseLevel', level: 2 } as const;

describe('the memory that jobs request', () => {
  it('is their limit in a new cluster, unless their queue only reserves it', () => {
    const replica = TestReplica.founded();
    replica.system(raise, member);
    expect(memoryRuleOf(replica.state, 'any')).toBe('enforce');
    replica.local({ kind: 'setQueue', name: 'old', change: { memory: 'reserve' } });
    replica.local({ kind: 'setQueue', name: 'old', change: { weight: 2 } });
    expect(memoryRuleOf(replica.state, 'old')).toBe('reserve');
  });

  it('is only reserved in a cluster that existed before, unless a queue enforces it', () => {
    const replica = TestReplica.founded();
    replica.system(member);
    const enforce = { kind: 'setQueue', name: 'new', change: { memory: 'enforce' } } as const;
    expect(replica.local(enforce)).toMatchObject([{ ok: false, code: 'needsUpgrade' }]);
    expect(memoryRuleOf(replica.state, 'any')).toBe('reserve');
    replica.system(raise);
    replica.reload();
    expect(memoryRuleOf(replica.state, 'any')).toBe('reserve');
    replica.local(enforce);
    expect(memoryRuleOf(replica.state, 'new')).toBe('enforce');
  });
});
