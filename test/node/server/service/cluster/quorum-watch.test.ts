import { pino } from 'pino';
import { Registry } from 'prom-client';
import { describe, expect, it } from 'vitest';
import { QuorumWatch } from '../../../../../node/server/service/cluster/quorum-watch.ts';
import type { NodeId } from '../../../../../src/base/ids.ts';
import { testMember } from '../../../../support/test-member.ts';

const ids = (letters: string): NodeId[] => letters.split('') as NodeId[];

function setUp() {
  const lines: { readonly level: number; readonly code: string }[] = [];
  const logger = pino({}, { write: (line: string) => lines.push(JSON.parse(line)) });
  const registry = new Registry();
  let alive = 'abc';
  let role: 'leads' | 'follows' | 'leaves' = 'leads';
  const watch = new QuorumWatch(
    testMember({ logger, registry }),
    () => ({
      configuration: { voters: ids('abc'), outgoing: [], learners: [], learnersNext: [] },
      isAlive: (node) => alive.includes(node),
      desiredRoleOf: () => null,
      stateDifference: null,
      isBlockedByParents: () => false,
      pausedRunners: () => [],
    }),
    () => role,
  );
  const review = (times: number): void => {
    for (let i = 0; i < times; i += 1) watch.review();
  };
  const logged = () => lines.splice(0).map(({ level, code }) => `${level === 40 ? 'warn' : 'over'} ${code}`);
  const become = (some: { readonly alive?: string; readonly role?: 'leads' | 'follows' | 'leaves' }): void => {
    alive = some.alive ?? alive;
    role = some.role ?? role;
  };
  return { review, logged, become, registry };
}

describe('the warnings in the log', () => {
  it('are written once, and again when they are resolved', () => {
    const { review, logged, become } = setUp();
    review(5);
    expect(logged()).toEqual([]);
    become({ alive: 'ab' });
    review(20);
    expect(logged()).toEqual(['warn quorumAtRisk', 'warn voterUnreachable']);
    become({ alive: 'abc' });
    review(1);
    expect(logged()).toEqual(['over quorumAtRisk', 'over voterUnreachable']);
  });

  it('are not written by a member that leaves', () => {
    const { review, logged, become } = setUp();
    become({ alive: 'a', role: 'leaves' });
    review(20);
    expect(logged()).toEqual([]);
  });

  it('are not written for transient conditions', () => {
    const { review, logged, become } = setUp();
    for (const alive of ['ab', 'abc', 'ab', 'abc']) {
      become({ alive });
      review(2);
    }
    expect(logged()).toEqual([]);
  });

  it('are written by the leader, and again by the next one', () => {
    const { review, logged, become } = setUp();
    become({ alive: 'ab', role: 'follows' });
    review(10);
    expect(logged()).toEqual([]);
    become({ role: 'leads' });
    review(10);
    expect(logged()).toEqual(['warn quorumAtRisk', 'warn voterUnreachable']);
  });
});

describe('the metrics', () => {
  it('report the fault tolerance, the voters and the warnings', async () => {
    const { become, registry } = setUp();
    become({ alive: 'ab' });
    const text = await registry.metrics();
    expect(text).toMatch(/^quorate_cluster_fault_tolerance 0$/m);
    expect(text).toMatch(/^quorate_cluster_voters\{health="unreachable"\} 1$/m);
    expect(text).toMatch(/^quorate_cluster_warnings\{code="quorumAtRisk"\} 1$/m);
    expect(text).toMatch(/^quorate_cluster_warnings\{code="quorumLost"\} 0$/m);
  });
});
