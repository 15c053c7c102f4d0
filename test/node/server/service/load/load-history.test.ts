import { appendFile, readdir } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { DAY_MS, LoadFiles, MINUTE_MS } from '../../../../../node/server/service/load/load-files.ts';
import { LoadHistory, PROJECTS_PER_MINUTE } from '../../../../../node/server/service/load/load-history.ts';
import type { Rights } from '../../../../../src/access/grants.ts';
import type { PoolMachine } from '../../../../../src/pools/machine.ts';
import { LATEST_LEVEL } from '../../../../../src/state/tables/cluster-level.ts';
import { assign, cancel, ended, FAILED, R1, submit, TestReplica } from '../../../../src/builders.ts';
import { announceEngines, setPool } from '../../../../src/machine-builders.ts';
import { makeTempFolder } from '../../../../support/temp-folder.ts';
import { testMember } from '../../../../support/test-member.ts';

const ADMIN: Rights = { scopes: ['admin'] };
const HOUR = { period: 'hour' } as const;
const teamOf = (...projects: string[]): Rights => ({ scopes: [], grants: [{ projects, scopes: ['jobs:read'] }] });
const submitTo = (project: string, n: number) => submit(n, { spec: { project, resources: { cpu: 1 } } });

async function setUp(path = 'load') {
  const temp = await makeTempFolder('load');
  onTestFinished(() => temp.remove());
  const folder = join(temp.path, path);
  const replica = TestReplica.withRunner();
  const node = { state: replica.state, leader: R1 as typeof R1 | null };
  const start = (): LoadHistory => {
    const history = new LoadHistory(testMember({ replica: node, now: () => replica.at }), new LoadFiles(folder));
    history.start();
    onTestFinished(() => history.stop());
    return history;
  };
  return { replica, node, folder, start };
}

it('gives means and counts for the cluster, and to a team only those of its projects and pools', async () => {
  const { replica, start } = await setUp();
  const history = start();
  replica.local(submitTo('shop', 1), submitTo('shop', 2), submitTo('bank', 3), submitTo('bank', 4));
  replica.system({ kind: 'raiseLevel', level: LATEST_LEVEL }, announceEngines(R1));
  replica.local(setPool({ projects: ['shop'] }, 'ours'), setPool({ projects: ['bank'] }, 'theirs'));
  replica.system(assign(1, 1), assign(3, 1));
  const machines = new Map(['ours', 'theirs'].map((pool) => [pool, { pool } as PoolMachine]));
  const before = replica.state.machines;
  Object.assign(replica.state, { machines });
  history.sample();
  Object.assign(replica.state, { machines: before });
  replica.system(ended(1, 1, FAILED), ended(3, 1));
  history.changed(replica.last.events);
  replica.local(cancel(4));
  history.changed(replica.last.events);
  history.sample();

  const lastOf = async (rights: Rights, query = {}) => {
    const view = await history.read(rights, { ...HOUR, ...query });
    const figures = [view.running, view.queued, view.cpu, view.finished, view.failed, view.cpuTotal];
    return [
      ...figures.map((values) => values?.at(-1)),
      view.pools.map((one) => [one.name, one.machines.at(-1)].join()),
    ];
  };
  expect(await lastOf(ADMIN)).toEqual([1, 1.5, 1, 3, 1, 4, ['ours,0.5', 'theirs,0.5']]);
  expect(await lastOf(ADMIN, { project: 'bank', pool: 'theirs' })).toEqual([0.5, 0.5, 0.5, 2, 0, 4, ['theirs,0.5']]);
  expect(await lastOf(teamOf('shop'))).toEqual([0.5, 1, 0.5, 1, 1, undefined, ['ours,0.5']]);
  expect(await lastOf(teamOf('shop'), { pool: 'theirs' })).toContainEqual([]);
  await expect(lastOf(teamOf('shop'), { project: 'bank' })).rejects.toMatchObject({ code: 'forbidden' });
});

it('survives a restart and a cut line, with a gap in between, and does not count replayed jobs again', async () => {
  const { replica, folder, start } = await setUp();
  const first = start();
  replica.local(submitTo('shop', 1), submitTo('shop', 2), cancel(2));
  const { events } = replica.last;
  first.changed(events);
  first.sample();
  await first.stop();
  await appendFile(join(folder, (await readdir(folder))[0] ?? ''), '\n{"at":18');

  replica.at += 2 * MINUTE_MS;
  const second = start();
  second.changed(events);
  second.sample();
  await second.stop();
  replica.at += MINUTE_MS;
  const { queued, finished } = await start().read(ADMIN, HOUR);
  expect(queued.slice(-5)).toEqual([null, 1, null, 1, 1]);
  expect(finished.slice(-4)).toEqual([1, null, 0, 0]);
});

it('leaves a gap while the node has no leader', async () => {
  const { replica, node, start } = await setUp();
  const history = start();
  history.sample();
  replica.at += MINUTE_MS;
  node.leader = null;
  history.sample();
  expect((await history.read(ADMIN, HOUR)).running.slice(-2)).toEqual([0, null]);
});

it('keeps a day, in memory and on disk', async () => {
  const { replica, folder, start } = await setUp();
  const history = start();
  for (const end = replica.at + 2 * DAY_MS; replica.at < end; replica.at += 60 * MINUTE_MS) history.sample();
  const { running } = await history.read(ADMIN, { period: 'day' });
  await history.stop();
  expect(running.length).toBe(144);
  expect(running.filter((value) => value !== null).length).toBe(24);
  expect(await readdir(folder)).toHaveLength(25);
});

it('reports no figures, rather than too small ones, for projects that a minute may have left out', async () => {
  const { replica, start } = await setUp();
  const names = Array.from({ length: PROJECTS_PER_MINUTE }, (_, n) => `many/${n}`);
  replica.local(...[...names, ...names, 'many/small'].map(submitTo));
  const history = start();
  const rights = [ADMIN, teamOf('many/0', 'many/1'), teamOf('many/0', 'many/small'), teamOf('many/*')];
  const views = await Promise.all(rights.map((one) => history.read(one, HOUR)));
  expect(views.map(({ queued }) => queued.at(-1))).toEqual([2 * PROJECTS_PER_MINUTE + 1, 4, null, null]);
});

it('continues in memory when its files cannot be written', async () => {
  const { replica, start } = await setUp('missing/load');
  const history = start();
  history.sample();
  replica.at += MINUTE_MS;
  history.sample();
  expect((await history.read(ADMIN, HOUR)).running.slice(-3)).toEqual([null, 0, 0]);
});
