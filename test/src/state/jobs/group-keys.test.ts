import { describe, expect, it } from 'vitest';
import { jobPrincipal } from '../../../../src/access/auth.ts';
import type { SubmitCommand } from '../../../../src/state/commands/submit.ts';
import type { Command } from '../../../../src/state/proposal.ts';
import { assign, bearer, createGroup, createToken, groupId, jobId, submit, TestReplica } from '../../builders.ts';

const spec = { command: ['true'], project: 'web', group: groupId(1) };
const idempotency = { key: 'build', bodyHash: 'one' };
const FIRST_JOB = { ok: true, job: jobId(1), existed: true };

function keyed(n: number, some: Partial<SubmitCommand> = {}): Command {
  return { kind: 'submit', id: jobId(n), spec, placement: null, idempotency, keyScope: 'group', ...some };
}

function tokenFor(project: string): Command {
  return { ...createToken(project, []), grants: [{ projects: [project], scopes: ['jobs:write'] }] } as Command;
}

/** The groups 1 and 2 of the project web, and the job 1 under a key of the first. */
function setUp(): TestReplica {
  const replica = TestReplica.withRunner();
  replica.system({ kind: 'raiseLevel', level: 2 });
  replica.local(tokenFor('web'), tokenFor('other'));
  replica.local(createGroup(1, { project: 'web' }), createGroup(2, { project: 'web' }), keyed(1));
  return replica;
}

describe('an idempotency key of a group', () => {
  it('gives all clients the same job, also after a restart and when the group is closed', () => {
    const replica = setUp();
    expect(replica.propose(bearer('web'), [keyed(2)])).toEqual([FIRST_JOB]);
    replica.local({ kind: 'closeGroup', id: groupId(1) });
    expect(replica.group(1).state).toBe('closed');
    replica.reload();
    expect(replica.propose(bearer('web'), [keyed(3)])).toEqual([FIRST_JOB]);
    expect(replica.state.jobs.size).toBe(1);
  });

  it('gives the same answer to a proposal that is in the log twice', () => {
    const proposal = { principal: bearer('web'), origin: 'node', sequence: 1, commands: [keyed(2)] };
    expect(setUp().apply([proposal, proposal])).toEqual([[FIRST_JOB], [FIRST_JOB]]);
  });

  it('is refused for another body', () => {
    const other = keyed(2, { idempotency: { ...idempotency, bodyHash: 'two' } });
    expect(setUp().propose(bearer('web'), [other])).toMatchObject([{ code: 'idempotencyConflict' }]);
  });

  it('is separate from the keys of other groups and of clients', () => {
    const results = setUp().local(keyed(2, { spec: { ...spec, group: groupId(2) } }), submit(3, { spec, idempotency }));
    expect(results).toEqual([2, 3].map((n) => ({ ok: true, job: jobId(n) })));
  });

  it('needs a key and a group that exists', () => {
    const specs = [{ command: ['true'] }, { ...spec, group: groupId(3) }];
    expect(
      setUp().local(keyed(2, { idempotency: null }), ...specs.map((one) => keyed(2, { spec: one }))),
    ).toMatchObject([
      { code: 'invalidRequest', field: 'Idempotency-Key' },
      { code: 'invalidRequest', field: 'group' },
      { code: 'unknownGroup' },
    ]);
  });

  it.each([
    ['other', 'unknownGroup'],
    ['web', 'forbidden'],
  ])('is hidden from an outsider who names the project %s', (project, code) => {
    const replica = setUp();
    const commands = ['build', 'unused'].map((key) =>
      keyed(2, { spec: { ...spec, project }, idempotency: { key, bodyHash: 'two' } }),
    );
    const [used, unused] = replica.propose(bearer('other'), commands);
    expect(used).toMatchObject({ code });
    expect(unused).toEqual(used);
    expect(replica.state.idempotency.size).toBe(1);
  });

  it('is refused for a job, even one of the group', () => {
    const replica = setUp();
    replica.system(assign(1, 1));
    const child = keyed(2, { spec: { ...spec, parent: jobId(1) } });
    expect(replica.propose(jobPrincipal({ id: jobId(1), attempt: 1 }), [child])).toMatchObject([
      { code: 'forbidden', field: 'keyScope' },
    ]);
  });

  it('needs level 2', () => {
    const [, result] = TestReplica.founded().local(createGroup(1, { project: 'web' }), keyed(1));
    expect(result).toMatchObject({ code: 'needsUpgrade' });
  });
});
