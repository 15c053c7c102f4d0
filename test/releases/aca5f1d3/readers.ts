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
  'docs/reference/api.md': { prints: ['from a child\n'] },
  'docs/operations/audit.md': {
    before: `
      echo 'a long value' | quorate secret set DEPLOY_KEY
      quorate run --secret DEPLOY_KEY -- true`,
    prints: ['setSecret', 'useSecrets', 'unaltered'],
  },
  'docs/guides/blobs.md': { before: 'echo bytes > FILE; echo "HASH=$(quorate blob put FILE)"' },
  'docs/reference/command-line.md': {
    needs: ['make'],
    before: `
      printf 'all test:\\n\\ttrue\\n' > Makefile
      echo '{"command":["true"]}' > jobs.ndjson
      mkdir -p ~/.config/fish/completions
      echo "ID=$(quorate submit -- sh -c 'echo hello; exit 1')"`,
    fails: ['quorate wait ID'],
    replace: {
      'quorate shell ID': `
        RUNNING=$(quorate submit -- sleep 600)
        until quorate status "$RUNNING" | grep -q running; do sleep 0.1; done
        quorate shell "$RUNNING" < /dev/null`,
      // The job was retried just before.
      'quorate delete ID': 'quorate wait ID || quorate delete ID',
      'cancel ID': 'cancel "$RUNNING"',
      '${fpath[1]}': '$HOME',
    },
  },
  'docs/guides/caches.md': {
    before: 'echo {} > package-lock.json',
    replace: {
      'npm install': 'mkdir -p node_modules && echo installed >> node_modules/log',
      'npm test': 'cat node_modules/log',
    },
    // There is none yet.
    fails: ['found=$(quorate cache get "$key" --fallback npm- -o node_modules)'],
    prints: ['installed\n', 'npm-'],
  },
  'docs/guides/files.md': {
    needs: ['make', 'gcc'],
    before: `
      git init --quiet
      printf 'all:\\n\\tmkdir dist && echo app > dist/app\\n' > Makefile
      echo 'int answer(void) { return 42; }' > answer.c
      echo 'int printf(const char *, ...); int answer(void); int main(void) { printf("%d", answer()); }' > main.c
      ID=$(quorate submit --input . --output dist -- make)
      quorate wait "$ID"
      echo "ID=$ID"`,
    prints: ['dist/app', '42'],
  },
  'docs/guides/pipelines.md': {
    before: `printf 'test: {script: echo tested}\\ndeploy: {script: echo deployed, when: manual}' > .gitlab-ci.yml`,
    prints: ['| tested\n', '| deployed\n'],
  },
  'docs/guides/tests.md': { before: 'mkdir t; echo true > t/a.sh', prints: ['passed: 1 passed'] },
  'docs/guides/logs.md': {
    before: 'ID=$(quorate submit -- echo hello); quorate wait "$ID" > waited; echo "ID=$ID"',
    prints: ['hello\nhello\n'],
  },
  'docs/operations/running-a-cluster.md': {
    before: `
      id_of() { sed -n 's/.*"nodeId": *"\\([^"]*\\)".*/\\1/p' "$1/node.json"; }
      echo "ID=$(id_of ../README.md/q2)"
      echo "OLD_ID=$(id_of ../README.md/q3)"`,
  },
  'docs/guides/secrets.md': {
    before: 'echo "the private key" > id_ed25519',
    replace: { 'npm publish': `sh -c 'test "$NPM_TOKEN" = "typed by a user"'` },
  },
  'docs/operations/tokens.md': {
    needs: ['sandboxes'],
    before: `
      quorate token create --name old --scope jobs:read > token
      echo "ID=$(quorate token list --json | sed -n 's/.*"id":"\\([^"]*\\)","name":"old".*/\\1/p')"`,
    prints: ['hello\n', 'team-a'],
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
