import { describe, expect, it } from 'vitest';
import { jobPrincipal } from '../../../../src/access/auth.ts';
import type { NodeId } from '../../../../src/base/ids.ts';
import { LIMITS } from '../../../../src/base/limits.ts';
import type { Command } from '../../../../src/state/proposal.ts';
import { limitOf } from '../../../../src/state/tables/limit-of.ts';
import { assign, jobId, submit, TestReplica } from '../../builders.ts';

const refused = (code: string) => expect.objectContaining({ ok: false, code });
const setSecret = (name: string, sealed = 'sealed', project = 'web'): Command => {
  return { kind: 'setSecret', project, name, sealed };
};
const deleteSecret = (name: string): Command => ({ kind: 'deleteSecret', project: 'web', name });

describe('a secret', () => {
  it('is identified by project and name, has the value that was set last, and can be deleted', () => {
    const replica = TestReplica.founded();
    replica.local(setSecret('TOKEN', 'first'), setSecret('TOKEN', 'elsewhere', 'mail'));
    expect(replica.local(setSecret('TOKEN', 'second'))).toEqual([{ ok: true, existed: true }]);
    replica.reload();
    expect(replica.state.secrets.get('mail TOKEN')).toMatchObject({ sealed: 'elsewhere' });
    expect(replica.state.secrets.get('web TOKEN')).toMatchObject({ sealed: 'second' });
    expect(replica.local(deleteSecret('TOKEN'), deleteSecret('TOKEN'))).toEqual([{ ok: true }, refused('notFound')]);
    replica.reload();
    expect([...replica.state.secrets.keys()]).toEqual(['mail TOKEN']);
  });

  it('is refused when its name would be that of another, or when there is no room', () => {
    const replica = TestReplica.founded();
    expect(replica.local(setSecret('A B'))).toEqual([refused('invalidRequest')]);
    expect(replica.local(setSecret('BIG', 'x'.repeat(2 * LIMITS.secretBytes + 1)))).toEqual([
      refused('invalidRequest'),
    ]);
    replica.local(...Array.from({ length: limitOf(replica.state, 'secrets') }, (_, i) => setSecret(`S${i}`)));
    expect(replica.local(setSecret('MORE'), setSecret('S1'))).toEqual([
      refused('tooManyRequests'),
      { ok: true, existed: true },
    ]);
  });

  it('keeps its value if the cluster continues with another id, but not with another key', () => {
    const replica = TestReplica.founded();
    replica.local(setSecret('TOKEN'));
    const fork = { kind: 'forkCluster', clusterId: 'next', keep: 'n' as NodeId } as const;
    replica.system(fork);
    expect(replica.state.secrets.get('web TOKEN')).toMatchObject({ sealed: 'sealed' });
    replica.system({ ...fork, secrets: 'forget' });
    replica.reload();
    expect(replica.state.secrets.get('web TOKEN')).toMatchObject({ name: 'TOKEN', sealed: null });
  });
});

describe('a job that names secrets', () => {
  const web = (n: number, secrets: string[], rest = {}) => submit(n, { spec: { project: 'web', secrets, ...rest } });

  it('is refused unless its project has them, with the place of the first that is missing', () => {
    const replica = TestReplica.founded();
    replica.local(setSecret('TOKEN'), setSecret('OTHER', 'x', 'mail'));
    expect(replica.local(web(1, ['TOKEN']))).toEqual([{ ok: true, job: jobId(1) }]);
    expect(replica.local(web(2, ['TOKEN', 'OTHER']))).toEqual([
      expect.objectContaining({ ok: false, code: 'unknownSecret', field: 'secrets[1]' }),
    ]);
    replica.system({ kind: 'raiseLevel', level: 2 });
    expect(replica.local(web(5, [], { image: { name: 'debian:12', credentials: 'OTHER' } }))).toEqual([
      expect.objectContaining({ ok: false, code: 'unknownSecret', field: 'image.credentials' }),
    ]);
    replica.system({ kind: 'forkCluster', clusterId: 'next', keep: 'n' as NodeId, secrets: 'forget' });
    expect(replica.local(web(3, ['TOKEN']))).toEqual([refused('unknownSecret')]);
    expect(replica.local(web(4, 'TOKEN' as never))).toEqual([refused('invalidRequest')]);
  });

  it('passes its own secrets to its children, and cannot get other secrets through them', () => {
    const replica = TestReplica.withRunner();
    replica.local(setSecret('TOKEN'), setSecret('DEPLOY_KEY'), setSecret('TOKEN', 'x', 'mail'));
    replica.local(web(1, ['TOKEN']));
    replica.system(assign(1, 1));
    const parent = jobId(1);
    const asJob = jobPrincipal({ id: parent, attempt: 1 });
    const ask = (n: number, secrets: string[], rest = {}) =>
      replica.propose(asJob, [web(n, secrets, { parent, ...rest })]);
    expect(ask(2, ['TOKEN'])).toEqual([{ ok: true, job: jobId(2) }]);
    const forbidden = [expect.objectContaining({ ok: false, code: 'forbidden', field: 'secrets' })];
    expect(ask(3, ['TOKEN', 'DEPLOY_KEY'])).toEqual(forbidden);
    expect(ask(4, ['TOKEN'], { project: 'mail' })).toEqual(forbidden);
    replica.system({ kind: 'raiseLevel', level: 2 });
    const image = (credentials: string) => ({ image: { name: 'debian:12', credentials } });
    expect(ask(5, [], image('DEPLOY_KEY'))).toEqual(forbidden);
    expect(ask(6, [], { image: 'debian:12', services: [{ image: 'x', credentials: 'DEPLOY_KEY' }] })).toEqual(
      forbidden,
    );
    expect(ask(7, [], image('TOKEN'))).toEqual([{ ok: true, job: jobId(7) }]);
    expect(replica.propose(asJob, [setSecret('TOKEN', 'mine')])).toEqual([refused('forbidden')]);
  });
});
