import { describe, expect, it } from 'vitest';
import { JobTokens } from '../../../../node/server/identity/job-tokens.ts';
import { SigningKeys } from '../../../../node/server/identity/signing-keys.ts';
import { MachineTokens } from '../../../../node/server/identity/worker-credentials.ts';
import { issuingKeys } from '../../../../node/server/open-keys.ts';
import { KeyRotator } from '../../../../node/server/rotation/key-rotator.ts';
import { MemberKeys } from '../../../../node/server/rotation/member-keys.ts';
import { requestRotation } from '../../../../node/server/rotation/rotation.ts';
import { addRestoredKeys, KeyRing } from '../../../../node/server/secrets/key-ring.ts';
import { SecretSealer } from '../../../../node/server/secrets/sealer.ts';
import { FileMacs } from '../../../../node/server/workers/file-rights.ts';
import type { Principal } from '../../../../src/access/auth.ts';
import { BACKUP_SECRETS_NAME } from '../../../../src/backups/backups.ts';
import type { NodeId, TokenId } from '../../../../src/base/ids.ts';
import { LIMITS } from '../../../../src/base/limits.ts';
import { runnerTokenName } from '../../../../layers/gitlab/rules/connection.ts';
import type { LiveJob } from '../../../../src/jobs/job.ts';
import type { PoolMachine } from '../../../../src/pools/machine.ts';
import { keysOf, sealedTexts, sealedTagOf } from '../../../../src/state/cluster/keys.ts';
import type { Command } from '../../../../src/state/proposal.ts';
import { assign, ended, jobId, LOCAL, R1, START, started, submit, TestReplica } from '../../../src/builders.ts';
import { testMember } from '../../../support/test-member.ts';

const OLD = { clusterKey: Buffer.alloc(32, 1), clusterId: 'cluster' };
const SECRET = { project: 'default', name: 'PASSWORD' };
const [A, B, C] = ['a', 'b', 'c'] as [NodeId, NodeId, NodeId];
const JOIN: Command = { kind: 'createJoinToken', id: 'j' as TokenId, hash: 'h', uses: 1, expiresAt: START + 1000 };

/** Two members with one state. After `effectsLeft` writes and proposals, all processes are dead. */
class Members {
  readonly log = TestReplica.withRunner();
  readonly proposed: Command[] = [];
  readonly down = new Set<NodeId>();
  readonly files = new Map(
    [A, B, C].map((id) => [id, new Map([['cluster.key', OLD.clusterKey.toString('base64url')]])]),
  );
  /** The phase in which B does not answer. */
  downIn: string | null = null;
  effectsLeft = Infinity;
  warning: string | null = null;
  readonly replica = {
    state: this.log.state,
    consensus: { configuration: { voters: [A, B], outgoing: [], learners: [], learnersNext: [] } },
    barrier: async () => undefined,
    propose: async (principal: Principal, commands: readonly Command[]) => {
      this.#effect();
      this.proposed.push(...commands);
      return this.log.propose(principal, commands);
    },
  } as never;

  constructor() {
    const sealer = new SecretSealer(OLD);
    const runner = { name: 'lab', url: 'https://lab.example', maxJobs: 1, template: {} };
    const schedule = {
      cron: '@daily',
      timeZone: 'UTC',
      target: '/backups',
      keep: null,
      hasPassphrase: true,
      hasCredentials: false,
    };
    this.log.system({ kind: 'raiseLevel', level: 3 });
    const results = this.log.local(
      JOIN,
      { kind: 'setSecret', ...SECRET, sealed: sealer.seal(SECRET, 'the value') },
      { kind: 'setIssuerUrl', issuer: { url: 'https://ci.example', key: new SigningKeys(OLD).create() } },
      { kind: 'setGitlabConnection', ...runner, sealed: sealer.seal(runnerTokenName('lab'), 'the token') },
      { kind: 'setBackupSchedule', ...schedule, sealed: sealer.seal(BACKUP_SECRETS_NAME, '{}') },
    );
    expect(results.filter(({ ok }) => !ok)).toEqual([]);
  }

  folder(id: NodeId) {
    const files = this.files.get(id) ?? new Map<string, string>();
    return {
      readSecret: async (name: string) => files.get(name) ?? null,
      writeSecret: async (name: string, text: string) => void (this.#effect(), files.set(name, text)),
      removeSecret: async (name: string) => void (this.#effect(), files.delete(name)),
    };
  }

  /** Starts both from their files, and lets one of them lead for one review. @returns the keys of the leader */
  async review(leader: NodeId = A) {
    const rings = await this.rings([A, B, C]);
    const ringOf = (id: NodeId) => rings[[A, B, C].indexOf(id)] as KeyRing;
    const { replica } = this;
    const keys = issuingKeys({ founding: { kind: 'known', clusterId: 'cluster', keys: ringOf(leader) } }, replica);
    const member = testMember({
      replica,
      warnings: { set: (_code, detail) => void (this.warning = detail) },
      clock: { now: () => this.log.at },
    });
    await new KeyRotator(member, keys, async (id, request) => {
      if (this.down.has(id) || (id === B && request.phase === this.downIn)) throw new Error('not connected');
      const parts = { ring: ringOf(id), connectWithRing: async () => {}, dropStrangers: () => {} };
      await new MemberKeys(member, parts).answer(leader, request);
    }).review();
    return keys;
  }

  rotate() {
    this.log.local({ kind: 'rotateKey' });
    return this.review();
  }

  rings(ids = [A, B]): Promise<KeyRing[]> {
    return Promise.all(ids.map((id) => KeyRing.read(this.folder(id))));
  }

  run(n: number): LiveJob {
    this.log.pass(1);
    this.log.local(submit(n));
    this.log.system(assign(n, 1), started(n, 1));
    return this.log.job(n) as LiveJob;
  }

  /** The tables whose texts these keys can read. */
  readable(keys: { readonly clusterKey: Uint8Array }): string[] {
    const tables = sealedTexts(this.log.state).flatMap(({ table, key, name, sealed }) => {
      try {
        if (name === null) new SigningKeys(keys).open(this.log.state.signingKeys.get(key) as never);
        else new SecretSealer(keys).open(name, sealed);
        return [table];
      } catch {
        return [];
      }
    });
    return [...tables];
  }

  #effect(): void {
    if ((this.effectsLeft -= 1) < 0) throw new Error('dead');
  }
}

const ALL = ['secrets', 'backupSchedules', 'signingKeys', 'gitlab'];
const hex = (key: Uint8Array): string => Buffer.from(key).toString('hex');

async function expectRotated(members: Members): Promise<void> {
  const [one, other] = (await members.rings()) as [KeyRing, KeyRing];
  expect(keysOf(members.log.state).phase).toBe('done');
  expect([one, other].map((ring) => ring.networkKeys().map(hex))).toEqual([
    [hex(one.clusterKey)],
    [hex(one.clusterKey)],
  ]);
  expect(members.readable({ clusterKey: one.clusterKey })).toEqual(ALL);
  expect(members.readable(OLD)).toEqual([]);
}

describe('a rotation of the cluster key', () => {
  it('encrypts everything again, replaces the signing key and revokes join tokens, with no key in the log', async () => {
    const members = new Members();
    const { signingKeys, joinTokens } = members.log.state;
    const [signer = ''] = signingKeys.keys();
    const { clusterKey } = await members.rotate();
    await expectRotated(members);
    expect(signingKeys.has(signer)).toBe(false);
    expect(joinTokens.size).toBe(0);
    expect(JSON.stringify(members.proposed)).not.toContain(Buffer.from(clusterKey).toString('base64url'));
  });

  it('leaves members able to connect and decrypt when all die at any step, and is ended by another leader', async () => {
    for (let effects = 0, isCut = true; isCut; effects += 1) {
      const members = new Members();
      members.effectsLeft = effects;
      await members.rotate();
      isCut = members.effectsLeft < 0;
      const rings = await members.rings();
      for (const ring of rings) {
        for (const { clusterKey } of rings) expect(ring.networkKeys().map(hex)).toContain(hex(clusterKey));
        expect(members.readable(ring)).toEqual(ALL);
      }
      members.effectsLeft = Infinity;
      if (effects % 3 === 2) members.log.local({ kind: 'rotateKey' });
      await members.review(B);
      await expectRotated(members);
    }
  });

  it('waits for a member that is down, names it, and refuses join tokens meanwhile', async () => {
    const members = new Members();
    members.down.add(B);
    expect(hex((await members.rotate()).clusterKey)).toBe(hex(OLD.clusterKey));
    expect(members.warning).toContain('start or remove these members: b (not connected)');
    expect(members.log.local(JOIN)).toMatchObject([{ code: 'changeInProgress' }]);
    members.down.clear();
    await members.review();
    await expectRotated(members);
    expect(members.warning).toBeNull();
    expect(members.log.local(JOIN)).toEqual([{ ok: true }]);
  });

  it('begins again with another key when a member is removed, which may have received the first', async () => {
    const members = new Members();
    members.log.system({ kind: 'announceNode', node: C, addresses: [], http: null, version: '0.3.0' });
    members.downIn = 'switching';
    await members.rotate();
    const known = (await KeyRing.read(members.folder(C))).networkKeys().map(hex);
    expect(known).toHaveLength(2);
    members.downIn = null;
    members.log.system({ kind: 'forgetNode', node: C });
    const { clusterKey } = await members.review();
    await expectRotated(members);
    expect(known).not.toContain(hex(clusterKey));
    members.log.system({ kind: 'forgetNode', node: C });
    expect(keysOf(members.log.state)).toMatchObject({ rotations: 2, phase: 'done' });
  });

  it('makes a member whose key files are from its first phase use the new key, and not drop it', async () => {
    const members = new Members();
    members.downIn = 'switching';
    await members.rotate();
    const early = new Map(members.files.get(B));
    members.downIn = null;
    await members.review();
    members.files.set(B, early);
    await members.review();
    await expectRotated(members);
  });

  it('does not begin while a member is unreachable, and is not reported as done before it is', async () => {
    const { replica, log } = new Members();
    const request = (answering: NodeId[]) => {
      const positions = async () => new Map(answering.map((id) => [id, {} as never]));
      return requestRotation(testMember({ self: A, replica }), { positions }, LOCAL, 1);
    };
    await expect(request([])).rejects.toMatchObject({ code: 'memberUnreachable' });
    expect(log.state.joinTokens.size).toBe(1);
    await expect(request([B])).rejects.toMatchObject({ code: 'changeInProgress' });
  });

  it('does not overwrite a secret that was set meanwhile', () => {
    const { log } = new Members();
    const { key, sealed } = sealedTexts(log.state).next().value ?? { key: '', sealed: '' };
    const newer = new SecretSealer(OLD).seal(SECRET, 'a newer value');
    log.local({ kind: 'setSecret', ...SECRET, sealed: newer });
    log.system({ kind: 'reseal', table: 'secrets', key, tag: sealedTagOf(sealed), sealed });
    expect(log.state.secrets.get(key)?.sealed).toBe(newer);
  });
});

describe('the old key', () => {
  it('is valid only for the attempts and machines from before the rotation', async () => {
    const members = new Members();
    const before = members.run(1);
    const keys = await members.rotate();
    const after = members.run(2);
    const tokens = new JobTokens(keys);
    const forged = new JobTokens(OLD);
    const attempts = [1, 2].map((n) => ({ id: jobId(n), attempt: 1 }));
    expect(attempts.map((one) => tokens.parse(forged.format(one)))).toEqual([attempts[0], null]);
    expect(attempts.map((one) => tokens.parse(tokens.format(one)))).toEqual(attempts);

    const macs = new FileMacs(keys);
    const oldMacs = new FileMacs(OLD);
    const tree = { root: 'root', bytes: 1 };
    const isSealed = (job: LiveJob) =>
      macs.isSealed(job, 'outputs', { ...tree, seal: oldMacs.seal(job, 'outputs', tree) });
    expect([before, after].map(isSealed)).toEqual([true, false]);
    expect(macs.receiptKey(before, 'outputs')).toEqual(oldMacs.receiptKey(before, 'outputs'));
    const held = { name: 'blob', tickets: [oldMacs.ticket(R1, 'blob', { kind: 'blob', reason: 'inputs x' })] };
    expect([before, after].map((job) => macs.rightsIn(R1, held, [job]).length)).toEqual([1, 0]);

    members.log.state.machines.set('old', { requestedAt: before.current.assignedAt } as PoolMachine);
    members.log.state.machines.set('new', { requestedAt: after.current.assignedAt } as PoolMachine);
    const machines = new MachineTokens(keys);
    const oldMachines = new MachineTokens(OLD);
    expect(['old', 'new'].map((name) => machines.parse(oldMachines.format(name)))).toEqual(['old', null]);
    // An engine may refuse a repeated request that differs.
    expect(machines.format('old')).toBe(oldMachines.format('old'));
  });

  it('is kept for what a member encrypted late, also if the rotation waited long for that member', async () => {
    const members = new Members();
    members.downIn = 'switching';
    await members.rotate();
    expect(keysOf(members.log.state).phase).toBe('switching');
    members.log.pass(2 * LIMITS.retiredKeyKeptMs);
    members.downIn = null;
    await members.review();
    members.log.local({ kind: 'setSecret', ...SECRET, sealed: new SecretSealer(OLD).seal(SECRET, 'it came late') });
    for (const ring of await members.rings()) expect(members.readable(ring)).toEqual(ALL);
  });

  it('is removed from all members after the last such attempt, and after what it encrypted late', async () => {
    const members = new Members();
    members.run(1);
    await members.rotate();
    members.log.local({ kind: 'setSecret', ...SECRET, sealed: new SecretSealer(OLD).seal(SECRET, 'it came late') });
    const counts = async () => (await members.rings()).map(({ otherKeys }) => otherKeys.length);
    members.log.pass(LIMITS.retiredKeyKeptMs);
    await members.review();
    expect(await counts()).toEqual([1, 1]);
    members.log.system(ended(1, 1));
    await members.review();
    expect(await counts()).toEqual([0, 0]);
    await expectRotated(members);
  });
});

describe('the keys of a backup', () => {
  it('give no access to the network, and are removed once everything is encrypted again', async () => {
    const members = new Members();
    const clusterKey = Buffer.alloc(32, 2);
    for (const id of [A, B]) {
      await members.folder(id).writeSecret('cluster.key', clusterKey.toString('base64url'));
      await addRestoredKeys(members.folder(id), new SecretSealer(OLD).exportKeys());
    }
    expect((await members.rings())[0]?.networkKeys()).toEqual([clusterKey]);
    members.log.local({ kind: 'rotateKey' });
    members.log.system({
      kind: 'advanceKeyRotation',
      rotation: 1,
      step: { kind: 'switch', keyId: 'x', previousId: 'y' },
    });
    members.log.system({ kind: 'forkCluster', clusterId: 'restored', keep: R1 });
    await members.review();
    await expectRotated(members);
    expect((await members.rings()).flatMap(({ otherKeys }) => otherKeys.map(({ use }) => use))).not.toContain(
      'restored',
    );
  });

  it('are replaced without a rotation too', async () => {
    const members = new Members();
    await members.folder(A).writeSecret('cluster.key', Buffer.alloc(32, 2).toString('base64url'));
    await addRestoredKeys(members.folder(A), new SecretSealer(OLD).exportKeys());
    const keys = await members.review();
    expect(keys.otherKeys).toEqual([]);
    expect(members.readable(keys)).toEqual(ALL);
  });
});
