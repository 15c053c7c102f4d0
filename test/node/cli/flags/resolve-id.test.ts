import { describe, expect, it } from 'vitest';
import { startHere } from '../../../support/command-line/command-here.ts';
import {
  answerJson,
  answerProblem,
  type FakeHandler,
  JOB_ID,
  jobView,
} from '../../../support/command-line/fake-api.ts';
import { useCommandLine } from '../use-command-line.ts';

const cli = useCommandLine();

const job = (id: string, name: string) => jobView({ id, spec: { command: ['true'], name } });
const BUILD = job('019b2222-0000-7000-8000-000000000001', 'build');
const TEST_2 = job('019b1111-0000-7000-8000-000000000002', 'test');
const TEST_1 = job('019b1111-0000-7000-8000-000000000001', 'test');
const JOBS = [BUILD, TEST_2, TEST_1];
const GROUPS = [
  { id: '019b3333-0000-7000-8000-000000000001', state: 'open', name: 'nightly', counts: {} },
  { id: '019b3333-0000-7000-8000-000000000002', state: 'open', name: 'twice', counts: {} },
  { id: '019b4444-0000-7000-8000-000000000003', state: 'open', name: 'twice', counts: {} },
];

/** Lists as a node does: newest first, below the cursor, by name. */
function answerLists(): FakeHandler {
  const handler: FakeHandler = ({ path, query }, response) => {
    const cursor = query.get('cursor') ?? 'g';
    const name = query.get('name');
    const id = path.split('/')[3];
    const all: readonly { readonly id: string }[] = path.startsWith('/v1/groups')
      ? GROUPS.toReversed()
      : JOBS.filter(({ spec }) => name === null || spec.name === name);
    if (id === undefined)
      return answerJson(response, { items: all.filter((one) => one.id < cursor), nextCursor: null });
    const found = all.find((one) => one.id === id);
    return found === undefined ? answerProblem(response, 404, 'notFound') : answerJson(response, found);
  };
  cli.api.handler = handler;
  return handler;
}

describe('a job on the command line', () => {
  it.each(['build', BUILD.id.slice(4), '019b2', BUILD.id.slice(0, -1)])('may be named as %s', async (text) => {
    answerLists();
    const { stdout, code } = await cli.quorate(['status', '--json', text]);
    expect(code).toBe(0);
    expect(JSON.parse(stdout)).toEqual(BUILD);
  });

  it.each(['test', '019b1111', '019b'])('is never guessed: %s matches several, which are listed', async (text) => {
    answerLists();
    const { code, stderr } = await cli.quorate(['cancel', text]);
    expect(code).toBe(2);
    expect(stderr).toContain(`${TEST_1.id} (succeeded, test)`);
    expect(stderr).toContain(`${TEST_2.id} (succeeded, test)`);
    expect(stderr).toContain('(ambiguous)');
    expect(cli.api.requests.every(({ method }) => method === 'GET')).toBe(true);
  });

  it('costs no further request when the whole id is given', async () => {
    cli.api.handler = (_request, response) => answerJson(response, jobView());
    await cli.quorate(['status', JOB_ID]);
    expect(cli.api.requests.map(({ path }) => path)).toEqual([`/v1/jobs/${JOB_ID}`]);
  });

  it.each(['019', 'nothing', '019bffff'])('that does not exist is reported: %s', async (text) => {
    answerLists();
    const stderr = `quorate: no job has the ID or name ${text} (notFound)\n  next: list the existing ones: quorate job list`;
    expect(await cli.quorate(['explain', text])).toEqual({ code: 4, stdout: '', stderr: `${stderr}\n` });
    const tree = 'for a pipeline, group, test run or build, add --tree';
    expect(await cli.quorate(['status', text])).toEqual({ code: 4, stdout: '', stderr: `${stderr}; ${tree}\n` });
  });
});

describe('a group on the command line', () => {
  it.each(['nightly', GROUPS[0]?.id ?? ''])('may be named as %s', async (text) => {
    answerLists();
    const { stdout, stderr } = await cli.quorate(['group', 'status', '--json', text]);
    expect(stderr).toBe('');
    expect(JSON.parse(stdout)).toEqual(GROUPS[0]);
    await cli.quorate(['submit', '--group', text, '--after', 'build:finished', '--', 'true']);
    const sent = cli.api.requests.find(({ method }) => method === 'POST');
    expect(JSON.parse(sent?.body ?? '')).toMatchObject({
      group: GROUPS[0]?.id,
      dependsOn: [{ job: BUILD.id, on: 'finished' }],
    });
  });

  it('that does not exist is reported', async () => {
    answerLists();
    const { code, stderr } = await cli.quorate(['group', 'status', '--json', 'nothing']);
    const detail = 'no group has the ID or name nothing';
    expect(code).toBe(4);
    expect(JSON.parse(stderr)).toMatchObject({ status: 404, code: 'unknownGroup', detail });
  });

  it.each(['twice', '019b3333'])('is never guessed: %s matches several', async (text) => {
    answerLists();
    const { code, stderr } = await cli.quorate(['group', 'cancel', text]);
    expect(code).toBe(2);
    expect(stderr).toContain('several groups match');
  });
});

describe('a machine on the command line', () => {
  const WORKER = 'w-12345678901234567890';
  const LIVE = '12D3KooW'.padEnd(52, 'a');
  const DEAD = '12D3KooW'.padEnd(52, 'b');
  const HOSTED = 'gitlab-0123456789abcdef-s_1-kubernetes';
  const items = [
    { id: WORKER, labels: {}, worker: { name: 'twin', machine: 'spot-x7' } },
    { id: HOSTED, labels: {}, hosted: { name: 'twin' } },
    { id: LIVE, labels: { host: 'anvil' } },
  ];
  const members = [
    { id: LIVE, health: 'alive' },
    { id: DEAD, health: 'unreachable' },
  ];

  async function changesOf(...args: string[]) {
    cli.api.handler = ({ method }, response) =>
      method === 'GET' ? answerJson(response, { items, members }) : answerProblem(response, 404, 'notFound');
    const { stderr } = await cli.quorate(args);
    return { stderr, paths: cli.api.requests.flatMap(({ method, path }) => (method === 'GET' ? [] : path)) };
  }

  it.each([
    ['spot-x7', WORKER],
    ['cdef-s_1-kubernetes', HOSTED],
    ['kubernetes', 'kubernetes'],
    ['w-12', 'w-12'],
  ])('%s is sent as %s', async (text, id) => {
    expect((await changesOf('drain', text)).paths).toEqual([`/v1/runners/${id}/drain`]);
  });

  it('is never guessed, also if a dead member may have had the name', async () => {
    expect(await changesOf('drain', 'twin')).toEqual({ paths: [], stderr: expect.stringContaining(HOSTED) });
    expect(await changesOf('cluster', 'remove', 'anvil')).toEqual({ paths: [], stderr: expect.stringContaining(DEAD) });
  });

  it('is named by explain at a terminal, if the token may list it', async () => {
    const explain = async (mayList: boolean, typed?: string) => {
      cli.api.handler = ({ path }, response) => {
        if (path !== '/v1/runners')
          return answerJson(response, {
            state: 'running',
            attempt: 1,
            runner: LIVE,
            makesRoomFor: null,
            preempted: { times: 0 },
          });
        return mayList ? answerJson(response, { items }) : answerProblem(response, 403, 'forbidden');
      };
      const env = { QUORATE_URL: cli.api.url, QUORATE_TOKEN: 'qt_test' };
      return (await startHere(['explain', JOB_ID], env, typed).ended).stdout;
    };
    expect(await explain(true, '')).toContain('on runner aaaaaaaa (anvil)\n');
    expect(await explain(false, '')).toContain('on runner aaaaaaaa\n');
    expect(await explain(true)).toContain(`on runner ${LIVE}\n`);
  });

  it('is completed only with a name that means nothing to a shell', async () => {
    const named = ['$(id)', '--force', 'a b', '*', 'anvil'].map((host) => ({ id: LIVE, labels: { host } }));
    cli.api.handler = (_request, response) => answerJson(response, { items: named });
    expect((await cli.quorate(['completion', 'bash', '--ids', 'runner'])).stdout).toBe('aaaaaaaa\nanvil\n');
  });
});

it('does not take the id that a user gave a build for the beginning of another', async () => {
  cli.api.handler = ({ path }, response) =>
    path === '/v1/invocations'
      ? answerJson(response, { items: [{ id: 'nightly-12' }], nextCursor: null })
      : answerProblem(response, 404, 'notFound');
  await cli.quorate(['builds', 'nightly-1']);
  expect(cli.api.requests.at(-1)?.path).toBe('/v1/invocations/nightly-1');
});

describe('the root of a tree', () => {
  const LISTS: Readonly<Record<string, readonly object[]>> = {
    'test-runs': [
      { id: '019b5555-0000-7000-8000-000000000001', state: 'passed', suite: 'unit', counts: {}, group: null },
    ],
    invocations: [{ id: '019b5566-build', state: 'failed', project: 'p', command: 'build' }],
    pipelines: [],
  };

  async function statusOf(text: string) {
    const others = answerLists();
    cli.api.handler = (request, response) => {
      const [, , list = '', id] = request.path.split('/');
      const isBelow = ['job', 'parent', 'awaitedBy', 'group', 'label'].some((name) => request.query.has(name));
      const items = isBelow ? [] : LISTS[list];
      if (items === undefined) return others(request, response);
      if (id === undefined) return answerJson(response, { items, nextCursor: null });
      const found = items.find((item) => 'id' in item && item.id === id);
      return found === undefined ? answerProblem(response, 404, 'notFound') : answerJson(response, found);
    };
    return cli.quorate(['status', '--tree', '--json', text]);
  }

  it.each([
    ['019b2', 'job'],
    ['nightly', 'group'],
    ['019b5555', 'testRun'],
    ['019b5566', 'build'],
  ])('%s is a %s', async (text, kind) => {
    expect(JSON.parse((await statusOf(text)).stdout)).toMatchObject({ kind });
  });

  it('is never guessed among different kinds', async () => {
    expect(await statusOf('019b55')).toMatchObject({ code: 2, stderr: expect.stringContaining('several objects') });
    expect((await statusOf('ffff')).stderr).toContain('no pipeline, job, group, test run or build has');
  });
});
