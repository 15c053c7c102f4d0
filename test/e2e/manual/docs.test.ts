import { readFile } from 'node:fs/promises';
import { expect, it } from 'vitest';
import { startHere } from '../../support/command-line/command-here.ts';
import { GitlabServer } from '../../support/gitlab-server.ts';
import { type Reader, testCommands } from '../../support/manual/page-commands.ts';
import { useDesk } from '../../support/manual/use-desk.ts';
import { commandsOf, fencedBlocks, PAGES } from '../../support/shell-blocks.ts';
import { expectShownOutput } from '../../support/shown-output.ts';

const READERS: Readonly<Record<string, Reader>> = {
  'README.md': {
    before: `
      echo 'test: {script: echo tested}' > .gitlab-ci.yml
      for name in cart login search total; do echo "require('node:test')('$name', () => {})" > $name.test.js; done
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

/** These pages run in `fan-out-page.test.ts`, `packages.test.ts` and `forges/guide.test.ts`. */
const ELSEWHERE = ['docs/guides/fan-out.md', 'docs/tutorial.md', 'docs/guides/repositories.md'];

const pages = PAGES.filter((name) => !ELSEWHERE.includes(name))
  .map((name) => ({ name, blocks: fencedBlocks(name), reader: READERS[name] ?? {} }))
  .filter(({ blocks }) => commandsOf(blocks) !== '');
const desk = useDesk();

testCommands(pages, desk);

it('quorate dev prints the address of the console as console.md shows', async () => {
  const readLog = () => readFile(desk().node.logPath, 'utf8');
  await expect.poll(readLog).toContain('Open the console');
  expectShownOutput('docs/guides/console.md', 'The web console', await readLog());
});

it('connects a GitLab server as gitlab-server.md shows', async () => {
  const gitlab = await GitlabServer.start();
  const env = { QUORATE_URL: (await desk().node.requireFile()).http };
  const server = ['--name', 'gitlab.example', '--url', gitlab.url, '--token', gitlab.token];
  const connected = await startHere(['gitlab', 'connect', ...server, '--project', 'ci', '--max-jobs', '20'], env).ended;
  const listed = await startHere(['gitlab', 'list'], env).ended;
  await startHere(['gitlab', 'disconnect', 'gitlab.example'], env).ended;
  const output = connected.stdout + listed.stdout.replace(gitlab.url, 'https://gitlab.example');
  expectShownOutput('docs/guides/gitlab-server.md', 'Connect a server', output);
});
