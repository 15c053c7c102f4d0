import { chmod, mkdir, readFile, writeFile } from 'node:fs/promises';
import { basename, join } from 'node:path';
import { afterAll, beforeAll, expect, it, vi } from 'vitest';
import { startHere } from '../../support/command-line/command-here.ts';
import { runShell } from '../../support/command-line/run-shell.ts';
import { GitlabServer } from '../../support/gitlab-server.ts';
import { NodeProcess } from '../../support/nodes/node-process.ts';
import { killAllOf } from '../../support/processes.ts';
import { QUORATE } from '../../support/nodes/program.ts';
import { commandsOf, PAGES } from '../../support/shell-blocks.ts';
import { expectOutputsOfPage, expectShownOutput } from '../../support/shown-output.ts';
import { makeTempFolder, type TempFolder } from '../../support/temp-folder.ts';
import { needs } from '../../support/needs/needs.ts';
import type { Need } from '../../support/needs/requirements.ts';

/** A page runs up to forty commands, which takes minutes on a busy machine. */
vi.setConfig({ testTimeout: 600_000 });

/** What the commands of a page need and do. */
interface Reader {
  /** What the commands need of the machine, besides curl. */
  readonly needs?: readonly Need[];
  /** Creates what the page assumes. Each line that it prints, `WORD=TEXT`, gives a placeholder of the page its value. */
  readonly before?: string;
  /** Texts of the page that the test replaces with others, as a reader would. */
  readonly replace?: Readonly<Record<string, string>>;
  /** The commands that exit with another code than 0, as the page says. */
  readonly fails?: readonly string[];
  /** Texts that the commands must print, besides the output that the page shows. */
  readonly prints?: readonly string[];
}

const READERS: Readonly<Record<string, Reader>> = {
  'README.md': {
    before: `
      echo 'test: {script: echo tested}' > .gitlab-ci.yml
      echo "ID=$(quorate submit -- echo from curl)"
      echo "TOKEN=@$PWD/q1/join.token"`,
    replace: {
      '/tmp/q': './q',
      '127.0.0.1:8760': '127.0.0.1:0',
      '127.0.0.1:8761': '127.0.0.1:0',
      '127.0.0.1:8762': '127.0.0.1:0',
      '127.0.0.1:8770': '127.0.0.1:0',
      '127.0.0.1:8771': '127.0.0.1:0',
      '127.0.0.1:8772': '127.0.0.1:0',
    },
    fails: ["quorate run --cpu 1 --memory 256MiB -- sh -c 'uname -a; exit 3'"],
    prints: ['Linux', '"command":["echo","hi"]', 'from curl\n', '| tested\n'],
  },
  'docs/guides/jobs.md': {
    before: 'echo "the private key" > id_ed25519',
    replace: { 'npm publish': `sh -c 'test "$NPM_TOKEN" = "typed by a user"'` },
    prints: ['built\nbuilt\nbuilt\n'],
  },
  'docs/guides/files.md': {
    needs: ['make', 'gcc'],
    before: `
      git init --quiet
      printf 'all:\\n\\tmkdir dist && echo app > dist/app\\n' > Makefile
      echo 'int answer(void) { return 42; }' > answer.c
      echo 'int printf(const char *, ...); int answer(void); int main(void) { printf("%d", answer()); }' > main.c
      echo {} > package-lock.json
      echo bytes > FILE
      echo "HASH=$(quorate blob put FILE)"`,
    replace: {
      'npm install': 'mkdir -p node_modules && echo installed >> node_modules/log',
      'npm test': 'cat node_modules/log',
    },
    // There is no such cache yet.
    fails: ['found=$(quorate cache get "$key" --fallback npm- -o node_modules)'],
    prints: ['42', 'installed\n', 'npm-'],
  },
  'docs/guides/pipelines.md': {
    // The report must be where the page says.
    replace: { 'quorate tests list': 'quorate tests list; ls out/test/.quorate-test/report.html' },
  },
  'docs/guides/isolation.md': { needs: ['sandboxes'] },
  'docs/guides/tests.md': { fails: ["quorate test --list 'ls t/*.sh' -- sh {test}"] },
  'docs/operations/security.md': {
    before: `
      echo 'a long value' | quorate secret set DEPLOY_KEY
      quorate run --secret DEPLOY_KEY -- true`,
    prints: ['setSecret', 'useSecrets', 'unaltered'],
  },
  'docs/operations/running-a-cluster.md': {
    before: `
      id_of() { sed -n 's/.*"nodeId": *"\\([^"]*\\)".*/\\1/p' "$1/node.json"; }
      echo "ID=$(id_of ../README.md/q2)"
      echo "OLD_ID=$(id_of ../README.md/q3)"`,
  },
  'docs/operations/tokens.md': {
    needs: ['sandboxes'],
    before: `
      quorate token create --name old --scope jobs:read > token
      echo "ID=$(quorate token list --json | sed -n 's/.*"id":"\\([^"]*\\)","name":"old".*/\\1/p')"`,
    prints: ['hello\n', 'team-a'],
  },
  'docs/reference/api.md': { prints: ['from a child\n'] },
  'docs/reference/command-line.md': {
    before: 'mkdir -p ~/.config/fish/completions',
    replace: { '${fpath[1]}': '$HOME' },
  },
};

/** `up` runs until it is stopped, in a terminal of its own. Here it continues in the background once it is ready. */
const QUORATE_OF_READER = `#!/bin/bash
[ "$1" = up ] || exec ${QUORATE} "$@"
# A busy test machine must not change the leader between two commands of a page.
export QUORATE_ELECTION=3s
log=$(mktemp ./up-XXXXXX)
${QUORATE} "$@" > "$log" 2>&1 &
until grep -q 'Quorate is up' "$log"; do
  kill -0 $! || { cat "$log" >&2; exit 1; }
  sleep 0.1
done
`;

let temp: TempFolder;
let node: NodeProcess;
let teamToken: string;

beforeAll(async () => {
  temp = await makeTempFolder('docs');
  const path = `${join(QUORATE, '..')}:${process.env['PATH'] ?? ''}`;
  node = new NodeProcess({
    name: 'node',
    folder: join(temp.path, 'node'),
    place: { prefix: [], env: { PATH: path }, socketPath: null },
  });
  await node.start('dev', ['--http', '127.0.0.1:0', '--p2p', '127.0.0.1:0', '--grpc', '127.0.0.1:0']);
  teamToken = await node.api.teamToken('web');
});

afterAll(async () => {
  killAllOf(temp.path);
  await temp.remove();
});

/** Runs the commands of a page in one shell in a folder of its own, as a reader would who has started a node. */
async function follow(page: string, env: Readonly<Record<string, string>> = {}): Promise<void> {
  const { before = '', replace = {}, fails = [], prints = [] } = READERS[page] ?? {};
  const { http } = await node.requireFile();
  const folder = join(temp.path, basename(page));
  await mkdir(join(folder, 'scripts'), { recursive: true });
  await writeFile(join(folder, 'scripts/quorate'), QUORATE_OF_READER);
  await chmod(join(folder, 'scripts/quorate'), 0o755);
  const token = env['QUORATE_TOKEN'];
  const header = token === undefined ? '' : `header = "Authorization: Bearer ${token}"\n`;
  await writeFile(join(folder, '.curlrc'), `fail-with-body\nsilent\nshow-error\n${header}`);
  const shell = { folder, env: { QUORATE_URL: `http://${http}`, ...env } };

  const prepared = await runShell(before, shell);
  expect(prepared.failed, prepared.stderr).toEqual([]);
  let script = commandsOf(page).replaceAll('127.0.0.1:8750', http);
  for (const [text, other] of Object.entries(replace)) script = script.replaceAll(text, other);
  const placeholders = new Map(
    [...prepared.stdout.matchAll(/^([A-Z_]+)=(.*)$/gm)].map(([, word = '', text = '']) => [word, text]),
  );
  const fill = (text: string) => text.replaceAll(/\b[A-Z_]+\b/g, (word) => placeholders.get(word) ?? word);

  const { stdout, stderr, failed } = await runShell(fill(script), shell);
  expect(failed, `${page}:\n${stdout}\n${stderr}`).toEqual(fails.map(fill));
  expectOutputsOfPage(page, stdout);
  for (const text of prints) expect(stdout).toContain(text);
}

const TOGETHER = ['README.md', 'docs/operations/running-a-cluster.md'];
/** `fan-out-page.test.ts` runs the first of these pages in jobs, and `packages.test.ts` the second with a package. */
const ELSEWHERE = ['docs/guides/fan-out.md', 'docs/tutorial.md'];
const others = PAGES.filter((page) => commandsOf(page) !== '' && ![...TOGETHER, ...ELSEWHERE].includes(page));

const needsOf = (page: string) =>
  needs(...(READERS[page]?.needs ?? []), ...(/\bcurl /.test(commandsOf(page)) ? (['curl'] as const) : []));

/** Pages for users need no administrator, and no `--project`. */
const isForUsers = (page: string): boolean => page.startsWith('docs/guides/') || page === 'docs/reference/api.md';

for (const page of others) {
  const title = `the commands of ${page} work${isForUsers(page) ? " with a team's token" : ''}`;
  it.concurrent(title, needsOf(page), () => follow(page, isForUsers(page) ? { QUORATE_TOKEN: teamToken } : {}));
}

it.concurrent(
  'the commands of README.md start three nodes, which those of running-a-cluster.md manage',
  needsOf('README.md'),
  async () => {
    await follow('README.md');
    const folder = join(temp.path, 'README.md/q1');
    const { http } = JSON.parse(await readFile(join(folder, 'node.json'), 'utf8')) as { readonly http: string };
    const token = (await readFile(join(folder, 'admin.token'), 'utf8')).trim();
    await follow('docs/operations/running-a-cluster.md', { QUORATE_URL: `http://${http}`, QUORATE_TOKEN: token });
  },
);

it('quorate dev prints the address of the console as console.md shows', async () => {
  const readLog = () => readFile(node.logPath, 'utf8');
  await expect.poll(readLog).toContain('Open the console');
  expectShownOutput('docs/guides/console.md', 'The web console', await readLog());
});

it('connects a GitLab server as gitlab-server.md shows', async () => {
  const gitlab = await GitlabServer.start();
  const env = { QUORATE_URL: (await node.requireFile()).http };
  const server = ['--name', 'gitlab.example', '--url', gitlab.url, '--token', gitlab.token];
  const connected = await startHere(['gitlab', 'connect', ...server, '--project', 'ci', '--max-jobs', '20'], env).ended;
  const listed = await startHere(['gitlab', 'list'], env).ended;
  await startHere(['gitlab', 'disconnect', 'gitlab.example'], env).ended;
  const output = connected.stdout + listed.stdout.replace(gitlab.url, 'https://gitlab.example');
  expectShownOutput('docs/guides/gitlab-server.md', 'Connect a server', output);
});
