import type { Readers } from '../manual.ts';

export const READERS: Readers = {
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
    prints: ['hello\n', 'built\nbuilt\nbuilt\n'],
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
    // There is none yet.
    fails: ['found=$(quorate cache get "$key" --fallback npm- -o node_modules)'],
    prints: ['dist/app', '42', 'installed\n', 'npm-'],
  },
  'docs/guides/pipelines.md': {
    // The report must be where the page says.
    replace: { 'quorate tests list': 'quorate tests list; ls out/test/.quorate-test/report.html' },
    prints: ['to run on the cluster', 'passed: 4 passed', '| deployed\n'],
  },
  'docs/guides/tests.md': { before: 'mkdir t; echo true > t/a.sh', prints: ['passed: 1 passed'] },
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
  'docs/guides/fan-out.md': { runsInJobs: true, prints: ['not all succeeded\n', '"succeeded":19'] },
  'docs/tutorial.md': {
    nodeFlags: ['--no-runner'],
    replace: { 'quorate dev --no-runner': '' },
    fails: ["quorate test --list 'ls tests/*.sh' -- sh {test}", 'quorate pipeline run'],
    prints: [
      'hello\n',
      '42\n',
      'got 9, expected 15',
      'failed: 2 passed, 1 failed',
      'passed: 3 passed',
      '"name":"small"',
    ],
  },
};
