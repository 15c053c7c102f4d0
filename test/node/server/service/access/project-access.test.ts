import { describe, expect, it } from 'vitest';
import { ProjectAccess } from '../../../../../node/server/service/access/project-access.ts';
import type { ProjectObject } from '../../../../../node/server/service/access/project-access.ts';
import type { Identity } from '../../../../../src/access/auth.ts';
import { Rejection } from '../../../../../src/base/errors.ts';
import type { Grant } from '../../../../../src/access/grants.ts';
import { createGroup, groupId, jobId, submit, TestReplica } from '../../../../src/builders.ts';

function setUp() {
  const replica = TestReplica.founded();
  const project = 'team';
  replica.local(submit(1, { spec: { project } }), createGroup(1, { project }));
  const get = async (id: string) => {
    const job = replica.state.jobs.get(id as never);
    if (job === undefined) throw new Rejection('notFound', `no job has the id ${id}`);
    return job;
  };
  const access = new ProjectAccess({ replica: { state: replica.state, barrier: async () => {} }, jobs: { get } });
  return { access };
}

const THINGS: readonly ProjectObject[] = [
  { kind: 'job', id: jobId(1) },
  { kind: 'group', id: groupId(1) },
];
const UNKNOWN: readonly ProjectObject[] = [
  { kind: 'job', id: jobId(2) },
  { kind: 'group', id: groupId(2) },
];

const limited = (project: string, ...scopes: Grant['scopes']): Identity => ({
  principal: { id: 'token:t', token: 't' as never, kind: 'token' },
  scopes: [],
  grants: [{ projects: [project], scopes }],
});

describe('a token that is limited to projects', () => {
  it('has access to their contents within its scopes', async () => {
    const { access } = setUp();
    for (const thing of THINGS) {
      await access.check(limited('team', 'jobs:read'), 'jobs:read', thing);
      await expect(access.check(limited('team', 'jobs:read'), 'jobs:write', thing)).rejects.toMatchObject({
        code: 'forbidden',
        message: 'this needs the scope jobs:write in the project team',
      });
    }
  });

  it('gets not-found errors for other projects', async () => {
    const { access } = setUp();
    const other = limited('other', 'jobs:read', 'jobs:write');
    for (const [at, thing] of THINGS.entries()) {
      const hidden = await access.check(other, 'jobs:read', thing).catch((error: unknown) => error as Rejection);
      const unknown = await access
        .check(other, 'jobs:read', UNKNOWN[at]!)
        .catch((error: unknown) => error as Rejection);
      expect(hidden).toMatchObject({ code: unknown!.code });
      expect(hidden!.message.replace(thing.id, 'X')).toBe(unknown!.message.replace(UNKNOWN[at]!.id, 'X'));
    }
  });
});
