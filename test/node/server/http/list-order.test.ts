import { expect, it } from 'vitest';
import { GitlabTables } from '../../../../layers/gitlab/state/tables.ts';
import { listGroups } from '../../../../src/api/endpoints/groups.ts';
import { listLogins } from '../../../../src/api/endpoints/identity-providers.ts';
import { listInvocations } from '../../../../layers/bazel/api/endpoints.ts';
import { listPipelines } from '../../../../layers/gitlab/api/pipeline-endpoints.ts';
import { listTestRuns } from '../../../../layers/test-runs/api/endpoints.ts';
import type { Command } from '../../../../src/state/proposal.ts';
import { Table } from '../../../../src/state/tables/table.ts';
import { bearer, changeNames, groupId, I2, jobId, R2, register, setQueue } from '../../../src/builders.ts';
import { ENDPOINTS } from '../../../support/api-layers.ts';
import { RoleCore } from './role-core.ts';
import { serve } from './serving.ts';

/** Jobs and the audit log are read in the order of the database, and schedules by their service. */
const LISTS = [
  ...ENDPOINTS.filter((one) => one.method === 'GET' && one.answer && !one.params),
  listLogins,
  listGroups,
  listInvocations,
  listPipelines,
  listTestRuns,
];

function objectsNamed(name: string): readonly Command[] {
  const url = `https://${name}.example`;
  const login = { clientId: 'quorate', scope: 'openid' };
  return [
    { kind: 'setIdentityProvider', name, issuer: url, audience: 'quorate', ttlMs: 1000, rules: [], login },
    { kind: 'setGitlabConnection', name, url, sealed: 'x', maxJobs: 1, template: {} },
    setQueue(name, { weight: 2 }),
    changeNames(['files', 'default', name]),
  ];
}

function reverse(collection: Map<unknown, unknown> | Set<unknown>): void {
  const entries = [...collection.entries()].toReversed();
  collection.clear();
  for (const [key, value] of entries) {
    if (collection instanceof Set) collection.add(value);
    else collection.set(key, value);
  }
}

it('no list depends on the order in which a member has loaded or received its records', async () => {
  const core = new RoleCore();
  const { state } = core.replica;
  core.replica.system(register(R2, I2));
  core.replica.propose(bearer('admin'), ['b', 'a'].flatMap(objectsNamed));
  const schedule = { cron: '@daily', timeZone: 'UTC', target: '/backups', keep: null, sealed: 'x' };
  core.replica.propose(bearer('admin'), [
    { kind: 'setBackupSchedule', ...schedule, hasPassphrase: false, hasCredentials: false },
  ]);
  for (const project of ['b', 'a']) {
    const deployment = { project, environment: 'production', ref: null, commit: null, endedAt: 1 };
    state.of(GitlabTables).deployments.set(project, { ...deployment, pipeline: groupId(1), job: jobId(1) });
  }
  const { ask } = await serve(core);
  const readAll = async (): Promise<Record<string, { readonly items?: readonly unknown[] }>> => {
    const answers = LISTS.map(async ({ path }) => {
      const answer = await ask('GET', path === '/v1/names' ? `${path}?space=files` : path);
      expect(answer.status, `for ${path}`).toBe(200);
      return [path, answer.json()] as const;
    });
    return Object.fromEntries(await Promise.all(answers)) as never;
  };
  const before = await readAll();
  const tooShort = Object.keys(before).filter((path) => (before[path]?.items?.length ?? Infinity) < 2);
  expect(tooShort, 'the state needs two items for each list').toEqual([]);
  const tables = [...Object.values(state), ...Object.values(state.of(GitlabTables))].filter(
    (part) => part instanceof Table,
  );
  for (const table of tables) reverse(table);
  for (const { jobs } of state.allocations.values()) reverse(jobs);
  expect(await readAll()).toEqual(before);
});
