import { expect, it } from 'vitest';
import { GitlabTables } from '../../../../layers/gitlab/state/tables.ts';
import { bearer, createSchedule, createToken, fireSchedule, planSchedule, TestReplica } from '../../../src/builders.ts';

it('a schedule whose token has expired is reported as failed', () => {
  const replica = TestReplica.founded();
  replica.system({ kind: 'raiseLevel', level: 6 });
  const notify = { sealed: 'x', host: 'chat.example', clusterUrl: 'https://ci.example' };
  const settings = { kind: 'setPipelineSettings', project: 'default', set: [], remove: [], notify } as const;
  replica.local(settings, createToken('owner', ['jobs:write'], replica.at + 500));
  expect(replica.propose(bearer('owner'), [createSchedule('nightly')])).toEqual([{ ok: true }]);
  replica.system(planSchedule(replica.schedule('nightly'), replica.at + 1000));
  replica.at += 1000;
  replica.system(fireSchedule(replica.schedule('nightly'), 1));
  expect([...replica.state.of(GitlabTables).alerts.values()]).toMatchObject([
    { subject: 'nightly', unsent: [{ kind: 'failed', name: 'the start of schedule nightly of default' }] },
  ]);
});
