import { describe, expect, it } from 'vitest';
import packageJson from '../../../../package.json' with { type: 'json' };
import type { NodeId, TokenId } from '../../../../src/base/ids.ts';
import { LATEST_LEVEL, levelOf, levelOfVersion } from '../../../../src/state/tables/cluster-level.ts';
import type { Command } from '../../../../src/state/proposal.ts';
import { loadRecord } from '../../../../src/state/loading.ts';
import { ClusterState } from '../../../../src/state/tables/state.ts';
import RELEASES from '../../../releases/releases.json' with { type: 'json' };
import { STATE_LAYERS } from '../../../support/state-layers.ts';
import { assign, ended, ending, LOCAL, submit, TestReplica } from '../../builders.ts';

const old = { kind: 'announceNode', node: 'old' as NodeId, addresses: [], http: null, version: '0.1.0' } as const;

describe('the level of a version', () => {
  it.each([
    ['0.1.0', 1],
    ['0.1.9', 1],
    ['0.2.0', 2],
    ['0.2.0-rc.1', 2],
    ['0.2.9', 2],
    ['0.3.0', 3],
    ['0.4.0', 4],
    ['0.5.0', 5],
    ['0.6.0', 6],
    ['0.10.0', LATEST_LEVEL],
    ['12.0', LATEST_LEVEL],
    ['unknown', 1],
    ['', 1],
  ])('%j is %i', (version, level) => {
    expect(levelOfVersion(version)).toBe(level);
  });

  it('is the latest for this program', () => {
    expect(levelOfVersion(packageJson.version)).toBe(LATEST_LEVEL);
  });

  it.each(RELEASES)('stays $level for release $version', ({ version, level }) => {
    expect(levelOfVersion(version)).toBe(level);
  });
});

describe('the level of a cluster', () => {
  it('is 1 until it is raised, and never goes back', () => {
    const replica = TestReplica.founded();
    expect(levelOf(replica.state)).toBe(1);
    expect(replica.system({ kind: 'raiseLevel', level: 2 })).toEqual([{ ok: true }]);
    expect(replica.system({ kind: 'raiseLevel', level: 1 })).toEqual([{ ok: true }]);
    expect(levelOf(replica.state)).toBe(2);
  });

  it('refuses commands that need a higher one, and names the members that are too old', () => {
    const replica = TestReplica.founded();
    const set = { kind: 'setUpgradePolicy', after: 'never' } as const;
    const refused = { ok: false, code: 'needsUpgrade' };
    expect(replica.propose(LOCAL, [set])).toMatchObject([
      { ...refused, message: expect.stringMatching(/quorate cluster upgrade$/) },
    ]);
    replica.system(old);
    expect(replica.propose(LOCAL, [set])).toMatchObject([
      { ...refused, message: expect.stringContaining('too old for it: old (0.1.0)') },
    ]);
    const raise = { kind: 'raiseLevel', level: 2 } as const;
    expect(replica.system(raise)).toMatchObject([
      { code: 'needsUpgrade', message: 'these members do not support the level: old' },
    ]);
    replica.system({ ...old, version: '0.2.0' });
    expect(replica.system(raise)).toEqual([{ ok: true }]);
    expect(replica.propose(LOCAL, [set])).toEqual([{ ok: true }]);
  });

  it.each([
    [1, {}],
    [2, { memoryPeakBytes: 4, readBytes: 5 }],
  ])('decides which fields of the usage are stored: %i', (level, more) => {
    const known = { cpuUserMs: 1, cpuSystemMs: 2, maxRssBytes: 3 };
    const replica = TestReplica.withRunner();
    replica.system({ kind: 'raiseLevel', level });
    replica.local(submit(1));
    replica.system(assign(1, 1));
    replica.system(ended(1, 1, ending({ usage: { ...known, memoryPeakBytes: 4, readBytes: 5 } })));
    expect(replica.job(1).past[0]?.usage).toEqual({ ...known, ...more });
  });

  it('does not admit a node that is too old', () => {
    const replica = TestReplica.founded();
    const join = { kind: 'useJoinToken', id: 't' as TokenId, hash: 'h', node: 'n' as NodeId, addresses: [] } as const;
    expect(replica.system({ ...join, version: '0.1.0' })).toMatchObject([{ code: 'joinRefused' }]);
    replica.system({ kind: 'raiseLevel', level: 2 });
    expect(replica.system({ ...join, version: '0.1.0' })).toMatchObject([{ code: 'wrongVersion' }]);
    expect(replica.system({ ...join, version: '0.2.0' })).toMatchObject([{ code: 'joinRefused' }]);
  });

  it('stops a replica that does not know it, or a command of it', () => {
    const replica = TestReplica.founded();
    const unknown = { kind: 'fromTheFuture' } as unknown as Command;
    expect(replica.system(unknown)).toMatchObject([{ code: 'invalidRequest' }]);
    const tooNew = expect.objectContaining({ code: 'wrongVersion' }) as Error;
    expect(() => replica.system({ kind: 'raiseLevel', level: LATEST_LEVEL + 1 })).toThrow(tooNew);
    replica.system({ kind: 'raiseLevel', level: 2 });
    expect(() => replica.system(unknown)).toThrow(tooNew);
  });

  it('is checked when a state is loaded', () => {
    const value = { clusterId: 'c', auth: 'required', clock: 0, submissions: 0, level: LATEST_LEVEL + 1 } as const;
    expect(() => loadRecord(new ClusterState(STATE_LAYERS), { table: 'cluster', key: '', value })).toThrow(
      /install the version/,
    );
  });
});
