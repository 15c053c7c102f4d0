import type { Command } from 'commander';
import { createHash } from 'node:crypto';
import { PassThrough } from 'node:stream';
import { describe, expect, it } from 'vitest';
import { PROGRAM } from '../../../node/program.ts';
import { NO_AUDIT, ofEachChain } from '../../../src/access/audit/entry.ts';
import { EMPTY_BLOB, formatName } from '../../../src/content/cas/digest.ts';
import { JOB_STATES } from '../../../src/jobs/job.ts';
import { ProgramOutput } from '../../../node/cli/terminal/program-output.ts';
import { buildProgram } from '../../../node/cli/run-program.ts';
import { listedCommands } from '../../support/command-line/listed-commands.ts';
import {
  answerJson,
  answerProblem,
  END_EVENT,
  type FakeHandler,
  JOB_ID,
  jobView,
  logEvent,
} from '../../support/command-line/fake-api.ts';
import { useCommandLine } from './use-command-line.ts';
import { clusterView, memberView, queueView, runnerView, statsView } from './commands/top/builders.ts';

const cli = useCommandLine();
const output = new ProgramOutput(new PassThrough());
const program = buildProgram(
  {
    env: {},
    stdin: new PassThrough(),
    stdout: output,
    stderr: output,
    onSignal: () => () => undefined,
    onExit: () => () => undefined,
    program: PROGRAM,
  },
  () => undefined,
);

function leavesOf(command: Command, path: readonly string[] = []): readonly string[] {
  return listedCommands(command).flatMap((child) => {
    const own = [...path, child.name()];
    return child.commands.length === 0 ? [own.join(' ')] : leavesOf(child, own);
  });
}

const HASH = createHash('sha256').update('content').digest('hex');
const PEER_ID = '12D3KooW'.padEnd(52, 'a');
const MEMBERS = clusterView([memberView('n1')]);
const NONE = Object.fromEntries(JOB_STATES.map((state) => [state, 0]));
const SECRET = { name: 'TOKEN', project: 'default', state: 'set', createdAt: 'then', changedAt: 'now' };
/** An empty folder. */
const CACHE = { name: 'deps', bytes: 0, digest: formatName(EMPTY_BLOB) };
const PROJECT = {
  name: 'team-a',
  weight: 2,
  limits: { queued: 10, running: null, cpu: null, memory: null },
  queued: 1,
  running: 0,
  used: { cpu: 0, memory: 0, gpu: 0, disk: 0, custom: {} },
  share: 0,
  index: 7,
};
const VERIFIED = {
  objects: 1,
  blobs: 2,
  blobsOnDisks: 0,
  lostBlobs: 0,
  unlistedObjects: 0,
  affected: [],
  affectedCount: 0,
};
const NAMED = { name: 'x', id: 'x' };
const POOL = { name: 'x', state: 'active' };

const always =
  (value: unknown): FakeHandler =>
  (_request, response) =>
    answerJson(response, value);
const page = (...items: readonly unknown[]): FakeHandler => always({ items, nextCursor: null });

interface Case {
  /** Behind the command's own words and `--json`. */
  readonly args?: readonly string[];
  readonly stdin?: string;
  readonly answer: FakeHandler;
  /** The documents that come out, one a line. */
  readonly printed: readonly unknown[];
}

const job = (args: readonly string[] = [JOB_ID]): Case => ({ args, answer: always(jobView()), printed: [jobView()] });
const changed = (answer: unknown, ...args: readonly string[]): Case => ({
  args,
  answer: always(answer),
  printed: [answer],
});
const listed = (...items: readonly unknown[]): Case => ({ answer: page(...items), printed: items });

const OUTPUT = { path: 'dist/a', kind: 'file', size: 3 };

const top: FakeHandler = ({ path }, response) => {
  if (path === '/v1/stats') return answerJson(response, statsView());
  if (path === '/v1/cluster') return answerJson(response, MEMBERS);
  return answerJson(response, {
    items: [path === '/v1/queues' ? queueView('q') : runnerView('r', 0)],
    nextCursor: null,
  });
};

const logs: FakeHandler = ({ path }, response) =>
  path.endsWith('/logs') ? response.end(logEvent('stderr', 'hi') + END_EVENT) : answerJson(response, jobView());

const cached: FakeHandler = ({ path }, response) => {
  if (path.startsWith('/v1/names')) return answerJson(response, CACHE);
  return path === '/v1/blobs/missing' ? answerJson(response, { missing: [] }) : response.end();
};

/** What each command prints with --json: shapes of the API, or those of docs/reference/command-line.md. */
const CASES: Readonly<Record<string, Case>> = {
  run: job(['--', 'true']),
  submit: job(['--', 'true']),
  batch: {
    args: ['-'],
    stdin: '{}\n',
    answer: (_request, response) => response.end('{"id":"x"}\n'),
    printed: [{ id: 'x' }],
  },
  'job list': listed(jobView({ id: 'a' }), jobView({ id: 'b' })),
  'build list': listed({ id: 'a' }, { id: 'b' }),
  status: job(),
  explain: changed({ state: 'running', runner: 'r', attempt: 1 }, JOB_ID),
  wait: job(),
  logs: {
    args: [JOB_ID],
    answer: logs,
    printed: [{ stream: 'stderr', at: expect.any(String), base64: btoa('hi'), attempt: 1 }],
  },
  'job cancel': job(),
  'job retry': job(),
  'job delete': {
    args: [JOB_ID],
    answer: (_request, response) => response.writeHead(204).end(),
    printed: [{ id: JOB_ID, deleted: true }],
  },
  'group create': changed({ id: 'g' }),
  'group list': listed({ id: 'g' }, { id: 'h' }),
  'group show': changed({ id: 'g' }, JOB_ID),
  'group close': changed({ id: 'g' }, JOB_ID),
  'group cancel': changed({ id: 'g' }, JOB_ID),
  'group wait': changed({ id: 'g', state: 'finished', counts: { ...NONE, succeeded: 1 } }, JOB_ID),
  'schedule create': changed({ ...NAMED, spec: {} }, 'x', '--cron', '@daily', '--', 'true'),
  'schedule list': listed(NAMED, { name: 'y' }),
  'schedule show': changed(NAMED, 'x'),
  'schedule set': changed({ ...NAMED, spec: {} }, 'x', '--cron', '@daily'),
  'schedule pause': changed(NAMED, 'x'),
  'schedule resume': changed(NAMED, 'x'),
  'schedule trigger': changed({ outcome: 'buffered', job: null }, 'x'),
  'schedule delete': {
    args: ['x'],
    answer: (_request, response) => response.writeHead(204).end(),
    printed: [{ name: 'x', deleted: true }],
  },
  'pool set': { args: ['x', '-'], stdin: 'max: 4', answer: always(POOL), printed: [POOL] },
  'pool list': listed(POOL),
  'pool show': {
    args: ['x'],
    answer: ({ path }, response) =>
      answerJson(response, path.includes('/machines') ? { items: [NAMED], nextCursor: null } : POOL),
    printed: [{ ...POOL, machineList: [NAMED] }],
  },
  'pool pause': changed(POOL, 'x'),
  'pool resume': changed(POOL, 'x'),
  'pool delete': {
    args: ['x'],
    answer: (_request, response) => response.writeHead(204).end(),
    printed: [{ name: 'x', deleted: true }],
  },
  'queue list': listed(queueView('a'), queueView('b')),
  'queue show': changed(queueView('a'), 'a'),
  'queue set': changed(queueView('a'), 'a', '--weight', '2'),
  'queue pause': changed(queueView('a'), 'a'),
  'queue resume': changed(queueView('a'), 'a'),
  'queue delete': changed(queueView('a'), 'a'),
  'project list': listed(PROJECT, { ...PROJECT, name: 'team-b' }),
  'project show': changed(PROJECT, 'team-a'),
  'project set': changed(PROJECT, 'team-a', '--weight', '2'),
  'project delete': changed(PROJECT, 'team-a'),
  'project discard-build-cache': {
    args: ['team-a'],
    answer: (_request, response) => response.writeHead(204).end(),
    printed: [{ project: 'team-a' }],
  },
  top: {
    args: ['--once', '--interval', '100ms'],
    answer: top,
    printed: [
      {
        at: expect.any(String),
        stats: statsView(),
        rates: { submitted: 0, started: 0, ended: 0 },
        cluster: MEMBERS,
        runners: [runnerView('r', 0)],
        queues: [queueView('q')],
      },
    ],
  },
  'runner list': listed(runnerView('r1', 1), runnerView('r2', 0)),
  'runner drain': changed(runnerView('r', 1), PEER_ID),
  'runner undrain': changed(runnerView('r', 1), PEER_ID),
  'cluster status': changed(MEMBERS),
  'cluster add': changed({ token: 'qj1_x', uses: 1, expiresAt: 'then', command: 'quorate up' }),
  'cluster demote': changed(MEMBERS, PEER_ID),
  'cluster release': changed(MEMBERS, PEER_ID),
  'cluster remove': changed(MEMBERS, PEER_ID),
  'cluster transfer': changed(MEMBERS, PEER_ID),
  'cluster rotate-key': changed({ keyId: 'k', members: ['n1'] }),
  'cluster upgrade': changed(MEMBERS),
  'cluster set': changed(MEMBERS, '--voters', '3'),
  'secret set': { ...changed(SECRET, 'TOKEN'), stdin: 'long enough' },
  'secret list': listed(SECRET),
  'secret delete': {
    args: ['TOKEN'],
    answer: (_request, response) => response.writeHead(204).end(),
    printed: [{ name: 'TOKEN', removed: true }],
  },
  'cache put': { args: ['deps', 'FOLDER'], answer: cached, printed: [CACHE] },
  'cache get': { args: ['deps', '-o', 'FOLDER/out'], answer: cached, printed: [CACHE] },
  'cache list': listed(CACHE),
  'storage show': changed({ bytes: 0, keptBytes: 0, projects: [], uncountedMembers: 0, members: [], limits: [] }),
  'storage set': changed({ address: 's3://b/p', spaceBytes: 1 }, 's3://b/p', '--member-credentials'),
  'storage verify': { answer: always({ result: VERIFIED }), printed: [VERIFIED] },
  'cache delete': {
    args: ['deps'],
    answer: (_request, response) => response.writeHead(204).end(),
    printed: [{ name: 'deps', removed: true }],
  },
  'auth can-i': {
    args: ['submit'],
    answer: always({ allowed: true }),
    printed: [{ scope: 'jobs:write', project: null, allowed: true }],
  },
  'identity-provider set': {
    args: ['gitlab', '-'],
    stdin: '{}',
    answer: always({ name: 'gitlab', rules: [] }),
    printed: [{ name: 'gitlab', rules: [] }],
  },
  'identity-provider list': listed({ name: 'gitlab', issuer: 'https://gitlab.example', audience: 'x', rules: [] }),
  'identity-provider delete': {
    args: ['gitlab'],
    answer: (_request, response) => response.writeHead(204).end(),
    printed: [{ name: 'gitlab', removed: true }],
  },
  'gitlab connect': {
    args: ['--url', 'https://gitlab.example', '--token', '-'],
    stdin: 'glrt-x',
    answer: always({ name: 'gitlab.example' }),
    printed: [{ name: 'gitlab.example' }],
  },
  'gitlab list': listed({ name: 'gitlab.example', job: {} }),
  'gitlab disconnect': {
    args: ['gitlab.example'],
    answer: (_request, response) => response.writeHead(204).end(),
    printed: [{ name: 'gitlab.example', disconnected: true }],
  },
  'identity-token': changed({ token: 'x.y.z', expiresAt: 'then' }, '--audience', 'vault'),
  'token create': changed({ id: 't', token: 'qt_x' }, '--scope', 'jobs:read'),
  'token list': listed({ id: 't', name: 'ci', scopes: [], expiresAt: null }),
  'audit list': listed({ chain: 'settings', number: 1 }),
  'audit verify': {
    answer: always({ items: [], nextCursor: null, ends: NO_AUDIT }),
    printed: [{ checked: ofEachChain(() => 0), faults: [] }],
  },
  'token rotate': changed({ id: 'u', token: 'qt_x' }, '0123456789abcdef'),
  'token revoke': {
    args: ['t'],
    answer: ({ method }, response) => response.writeHead(method === 'GET' ? 404 : 204).end(),
    printed: [{ id: 't', revoked: true }],
  },
  get: {
    args: [JOB_ID],
    answer: (request, response) =>
      (request.path.endsWith('/outputs') ? page(OUTPUT) : always(jobView()))(request, response),
    printed: [OUTPUT],
  },
  'blob put': { args: ['-'], stdin: 'content', answer: always({}), printed: [{ hash: HASH, size: 7 }] },
  'blob get': {
    args: [HASH, '--output', 'FOLDER/out'],
    answer: (_request, response) => response.end('content'),
    printed: [{ hash: HASH, size: 7, file: expect.stringMatching(/out$/) }],
  },
  'blob show': {
    args: [HASH],
    answer: (_request, response) => response.writeHead(200, { 'content-length': 7 }).end(),
    printed: [{ hash: HASH, size: 7 }],
  },
  version: {
    answer: always({}),
    printed: [{ version: expect.any(String), node: process.versions.node, platform: expect.any(String) }],
  },
};

/**
 * The commands that are not tested here. A command that no fake node can answer maps to the file that tests it, and a
 * command without --json maps to the reason.
 */
const ELSEWHERE: Readonly<Record<string, string>> = {
  'build show': 'test/layers/bazel/cli/builds.test.ts',
  'pipeline check': 'test/layers/gitlab/cli/pipeline.test.ts',
  'pipeline run': 'test/e2e/clients/pipelines.test.ts',
  'pipeline play': 'test/e2e/clients/pipelines.test.ts',
  'pipeline resume': 'test/e2e/clients/pipelines.test.ts',
  'pipeline retry': 'test/e2e/clients/pipelines.test.ts',
  'pipeline list': 'test/e2e/clients/pipelines.test.ts',
  'pipeline settings': 'test/e2e/clients/pipelines.test.ts',
  'pipeline show': 'test/e2e/clients/pipelines.test.ts',
  'pipeline cancel': 'test/e2e/clients/pipelines.test.ts',
  test: 'test/layers/test-runs/cli/test.test.ts',
  'tests list': 'test/e2e/clients/test-history.test.ts',
  'tests show': 'test/e2e/clients/test-history.test.ts',
  'tests cancel': 'test/e2e/clients/test-history.test.ts',
  'tests flaky': 'test/layers/test-runs/cli/tests.test.ts',
  'tests slowest': 'test/layers/test-runs/cli/tests.test.ts',
  'tests history': 'test/layers/test-runs/cli/tests.test.ts',
  'tests import': 'test/layers/test-runs/cli/tests.test.ts',
  dev: 'test/node/cli/nodes.test.ts',
  up: 'test/node/cli/nodes.test.ts',
  worker: 'test/e2e/cluster/worker-process.test.ts',
  'doctor up': 'test/node/cli/commands/doctor/doctor.test.ts',
  'doctor worker': 'test/e2e/cluster/doctor.test.ts',
  'doctor cluster': 'test/node/cli/commands/doctor/doctor.test.ts',
  login: 'test/node/cli/commands/access/login.test.ts',
  logout: 'test/node/cli/commands/access/login.test.ts',
  'token recover': 'test/e2e/cluster/auth.test.ts',
  events: 'test/node/cli/commands/jobs/events.test.ts',
  exec: 'test/e2e/cluster/three-nodes.test.ts',
  shell: 'test/e2e/cluster/three-nodes.test.ts',
  debug: 'test/e2e/clients/debug.test.ts',
  'port-forward': 'test/e2e/jobs/port-forward.test.ts',
  hold: 'test/e2e/jobs/hold.test.ts',
  'backup create': 'test/e2e/cluster/backup.test.ts',
  'backup list': 'test/e2e/cluster/full-backup.test.ts',
  'backup prune': 'test/e2e/cluster/backup-schedule.test.ts',
  'backup schedule': 'test/e2e/cluster/backup-schedule.test.ts',
  'backup verify': 'test/e2e/cluster/full-backup.test.ts',
  'repo approve': 'test/e2e/forges/gitea.test.ts',
  'repo connect': 'test/e2e/forges/gitea.test.ts',
  'repo disconnect': 'test/e2e/forges/gitea.test.ts',
  'repo list': 'test/e2e/forges/gitea.test.ts',
  'repo retry': 'test/e2e/forges/gitea.test.ts',
  'repo run': 'test/e2e/forges/gitea.test.ts',
  'repo show': 'test/e2e/forges/gitea.test.ts',
  restore: 'test/e2e/cluster/backup.test.ts',
  recover: 'test/e2e/cluster/recover.test.ts',
  rejoin: 'test/e2e/cluster/damaged-log.test.ts',
};
const WITHOUT: Readonly<Record<string, string>> = {
  completion: 'prints a script, which is no data',
  'repo prepare': 'is run only by the cluster',
};

function documentsOf(text: string): readonly unknown[] {
  return text
    .trimEnd()
    .split('\n')
    .map((line) => JSON.parse(line) as unknown);
}

describe('--json', () => {
  const all = leavesOf(program);

  it('is covered for every command', () => {
    const alsoAtTop = new Set(['job show', ...all.map((path) => `job ${path}`)]);
    expect(all.filter((path) => !alsoAtTop.has(path)).toSorted()).toEqual(
      [...Object.keys(CASES), ...Object.keys(ELSEWHERE), ...Object.keys(WITHOUT)].toSorted(),
    );
  });

  it.each(all.filter((path) => !(path in WITHOUT)))('%s accepts it', (path) => {
    const command = path
      .split(' ')
      .reduce<Command>((above, name) => above.commands.find((child) => child.name() === name) ?? above, program);
    expect(command.options.map(({ long }) => long)).toContain('--json');
  });

  it.each(Object.entries(CASES))(
    '%s answers in JSON alone, one document a line',
    async (path, { args = [], stdin = '', answer, printed }) => {
      cli.api.handler = answer;
      const own = args.map((arg) => arg.replace('FOLDER', cli.folder));
      const result = await cli.quorate([...path.split(' '), '--json', ...own], stdin);
      expect(result).toMatchObject({ code: 0, stderr: '' });
      expect(documentsOf(result.stdout)).toEqual(printed);
    },
  );

  it.each(['blob show', 'blob get'])('%s reports the code of a refusal that has no body', async (path) => {
    cli.api.handler = (_request, response) => answerProblem(response, 403, 'forbidden');
    const words = [...path.split(' '), '--json', HASH];
    const args = path === 'blob get' ? [...words, '--output', `${cli.folder}/out`] : words;
    const { code, stderr } = await cli.quorate(args);
    expect(code).toBe(4);
    expect(documentsOf(stderr)).toMatchObject([{ status: 403, code: 'forbidden', exitCode: 4 }]);
  });

  const sendNoRequest = ['version'];
  const sendHeadRequest = ['blob show', 'blob get'];
  it.each(Object.entries(CASES).filter(([path]) => ![...sendNoRequest, ...sendHeadRequest].includes(path)))(
    '%s reports a refusal as problem details on standard error',
    async (path, { args = [], stdin = '' }) => {
      cli.api.handler = (_request, response) => answerProblem(response, 403, 'forbidden', { detail: 'no\u001b[2J' });
      const own = args.map((arg) => arg.replace('FOLDER', cli.folder));
      const { code, stdout, stderr } = await cli.quorate([...path.split(' '), '--json', ...own], stdin);
      expect({ code, stdout }).toEqual({ code: 4, stdout: '' });
      expect(documentsOf(stderr)).toEqual([
        {
          type: 'about:blank',
          title: 'Error',
          status: 403,
          code: 'forbidden',
          detail: 'no\u001b[2J',
          next: expect.stringContaining('quorate token create'),
          exitCode: 4,
        },
      ]);
    },
  );

  it.each([
    ['an unknown flag', ['queues', 'set', 'q', '--frob'], /unknown option '--frob'/, 'quorate queues set --help'],
    ['no command behind a group of them', ['token'], /unknown option|no command/, 'quorate token --help'],
    ['what a command finds out itself', ['token', 'create'], /at least one scope/, /--scope is one of/],
    ['an invalid address', ['jobs', '--url', 'ftp://x'], /invalid node address/, /http:/],
    ['bytes where JSON is to be', ['blob', 'get', HASH], /not JSON/, /--output/],
  ])('reports %s as problem details too', async (_what, args, detail, next) => {
    const { code, stdout, stderr } = await cli.quorate([...args, '--json']);
    expect({ code, stdout }).toEqual({ code: 2, stdout: '' });
    expect(documentsOf(stderr)).toEqual([
      {
        type: 'about:blank',
        title: 'Wrong usage',
        code: 'usage',
        detail: expect.stringMatching(detail),
        next: typeof next === 'string' ? next : expect.stringMatching(next),
        exitCode: 2,
      },
    ]);
  });

  it('after -- is the flag of another command', async () => {
    const { stderr } = await cli.quorate(['jobs', '--frob', '--', '--json']);
    expect(stderr).toMatch(/^quorate: unknown option '--frob' \(usage\)/);
  });

  it('of batch prints each refusal in order, and a summary as problem details', async () => {
    const answers: Readonly<Record<string, string>> = {
      '1': '{"id":"a"}',
      '2': '{"error":{"code":"invalidRequest","detail":"no"}}',
    };
    cli.api.handler = ({ body }, response) => response.end(body.replaceAll(/\d/g, (line) => answers[line] ?? ''));
    const { code, stdout, stderr } = await cli.quorate(['batch', '--json', '-'], '1\n2\n');
    expect(code).toBe(4);
    expect(documentsOf(stdout)).toHaveLength(2);
    expect(documentsOf(stderr)).toMatchObject([
      { code: 'batchRefused', detail: expect.stringContaining('1 of 2 jobs') as string, exitCode: 4 },
    ]);
  });

  it('of batch --wait prints each job again once it has ended', async () => {
    cli.api.handler = ({ path }, response) =>
      path.endsWith('/batch')
        ? response.end('{"id":"a"}\n')
        : answerJson(response, jobView({ id: 'a', state: 'failed' }));
    const { code, stdout, stderr } = await cli.quorate(['batch', '--json', '--wait', '-'], '{}\n');
    expect(code).toBe(1);
    expect(documentsOf(stdout)).toEqual([{ id: 'a' }, jobView({ id: 'a', state: 'failed' })]);
    expect(documentsOf(stderr)).toMatchObject([{ code: 'jobsFailed', exitCode: 1 }]);
  });

  it('of a wait that timed out prints the current state of the job', async () => {
    cli.api.handler = always(jobView({ state: 'running' }));
    const { code, stdout, stderr } = await cli.quorate(['wait', '--json', '--timeout', '1ms', JOB_ID]);
    expect(code).toBe(1);
    expect(documentsOf(stdout)).toMatchObject([{ state: 'running' }]);
    expect(documentsOf(stderr)).toMatchObject([{ code: 'timedOut', exitCode: 1 }]);
  });
});
