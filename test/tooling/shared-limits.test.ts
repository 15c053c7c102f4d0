import { connect } from 'node:net';
import { describe, expect, it } from 'vitest';
import { LIMITS, type LimitName } from '../../src/base/limits.ts';
import type { JobSpec } from '../../src/jobs/spec.ts';
import type { Command } from '../../src/state/proposal.ts';
import { addressesOfLocalhost, serve } from '../node/server/http/serving.ts';
import { createSchedule } from '../src/builders.ts';
import { type Contest, LIMIT, lower } from './shared-limits/contest.ts';
import { NODE_CONTESTS } from './shared-limits/node-contests.ts';
import { FLOODS } from './shared-limits/removal-contests.ts';
import { REFUSING, REMOVING, SHARING } from './shared-limits/sharing.ts';
import { STATE_CONTESTS, stateContest, type StateContestName, Teams } from './shared-limits/state-contests.ts';

/** Who takes all it can, by the number of its request, and who comes afterwards. */
const RIVALS = [
  ['a project', () => 'team-a', 'team-b'],
  ['a token that invents projects', (n: number) => `team-a/p${n}`, 'team-b'],
  ['a project beside it', () => 'acme/team-a', 'acme/team-b'],
] as const;

/** The type checker asks for a contest for each limit that the table calls shared. */
async function contestFor(name: (typeof REFUSING)[number]): Promise<Contest> {
  lower(name);
  return isOfState(name) ? stateContest(name) : await NODE_CONTESTS[name]();
}

function isOfState(name: LimitName): name is StateContestName {
  return (STATE_CONTESTS as readonly LimitName[]).includes(name);
}

/** @returns how many it got before the limit refused one */
async function exhaust(name: LimitName, contest: Contest, projectOf: (n: number) => string): Promise<number> {
  for (let n = 0; n < 2 * LIMIT; n += 1) {
    const refusal = await contest.take(projectOf(n));
    if (refusal === null) continue;
    expect(refusal).toContain(name);
    return n;
  }
  return expect.unreachable(`${name} has refused nothing`);
}

it('every limit is shared out, or has a reason why that is not needed', () => {
  expect(Object.keys(SHARING).toSorted()).toEqual(Object.keys(LIMITS).toSorted());
});

describe.each(REFUSING)('%s', (name) => {
  it.each(RIVALS)('cannot be used up by %s', async (_, projectOf, other) => {
    const contest = await contestFor(name);
    const taken = await exhaust(name, contest, projectOf);
    if (projectOf(0) === projectOf(1)) expect(taken).toBe(LIMIT);
    else expect(taken).toBeGreaterThanOrEqual(LIMIT);
    contest.restart?.();
    expect(await contest.take(projectOf(taken))).toContain(name);
    expect(await contest.take(other)).toBeNull();
  });
});

/** The lower levels have no pipelines and no repositories. */
const OF_LEVEL_2 = STATE_CONTESTS.filter(
  (name) => !['runningPipelines', 'repositories', 'allRepositoryRefs'].includes(name),
);

describe.each(OF_LEVEL_2)('%s, used up at level 2,', (name) => {
  it('has no reserve until the level is raised', async () => {
    lower(name);
    const teams = new Teams(2);
    const contest = stateContest(name, teams);
    expect(await exhaust(name, contest, () => 'team-a')).toBe(LIMIT);
    expect(await contest.take('team-b')).toContain(name);
    teams.raiseTo(3);
    contest.restart?.();
    await exhaust(name, contest, () => 'team-a');
    expect(await contest.take('team-b')).toBeNull();
  });
});

describe.each(REMOVING)('%s', (name) => {
  it.each(RIVALS)('keeps the records of others while %s floods it', async (_, projectOf, other) => {
    lower(name);
    const flood = await FLOODS[name]();
    for (let n = 0; n < 3; n += 1) await flood.add(other);
    for (let n = 0; n < 3 * LIMIT; n += 1) await flood.add(projectOf(n));
    expect(await flood.kept(other)).toBe(3);
    const own = await flood.kept(projectOf(0).replace('p0', ''));
    expect(own).toBeGreaterThanOrEqual(LIMIT / 2);
    expect(own).toBeLessThan(2 * LIMIT);
  });
});

it('schedules: one cannot be moved into a project that has its share', async () => {
  lower('schedules');
  const teams = new Teams();
  await exhaust('schedules', stateContest('schedules', teams), () => 'team-a');
  const specOf = (project: string): JobSpec => ({ command: ['true'], project });
  teams.replica.local(createSchedule('moved', { spec: specOf('team-b') }));
  const moves = ['team-a', 'team-b', 'team-c'].map((project): Command => ({
    kind: 'setSchedule',
    name: 'moved',
    change: { spec: specOf(project) },
  }));
  expect(teams.replica.local(...moves)).toMatchObject([{ limit: { name: 'schedules' } }, { ok: true }, { ok: true }]);
});

it('httpConnections: idle connections make room for others, at each address of the server', async () => {
  lower('httpConnections', 2);
  const { port } = await serve(undefined, { address: { host: 'localhost', port: 0 } });
  for (const host of await addressesOfLocalhost()) {
    const ask = async () => {
      const socket = connect(port, host);
      socket.write(`GET /healthz HTTP/1.1\r\nhost: localhost:${port}\r\n\r\n`);
      const closed = new Promise<null>((resolve) => socket.on('error', () => {}).on('close', () => resolve(null)));
      const answer = new Promise<string>((resolve) => socket.once('data', (bytes) => resolve(String(bytes))));
      return { answer: await Promise.race([answer, closed]), closed };
    };
    const idle = await Promise.all([ask(), ask()]);
    expect((await ask()).answer).toBeNull();
    await Promise.all(idle.map(({ closed }) => closed));
    expect((await ask()).answer).toMatch(/^HTTP\/1.1 200/);
  }
});
