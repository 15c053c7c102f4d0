import type { Readers } from '../manual.ts';

export const READERS: Readers = {
  'README.md': {
    before: 'echo "ID=$(quorate submit -- echo from curl)"; echo "TOKEN=@$PWD/q1/join.token"',
    replace: {
      '/tmp/q': './q',
      '127.0.0.1:8760': '127.0.0.1:0',
      '127.0.0.1:8761': '127.0.0.1:0',
      '127.0.0.1:8762': '127.0.0.1:0',
      '127.0.0.1:8770': '127.0.0.1:0',
      '127.0.0.1:8771': '127.0.0.1:0',
      '127.0.0.1:8772': '127.0.0.1:0',
    },
    fails: ["scripts/quorate run -- sh -c 'uname -a; exit 3'"],
    prints: ['Linux', '"command":["echo","hi"]', 'from curl\n'],
  },
  'docs/api.md': { prints: ['from a child\n'] },
  'docs/audit.md': {
    before: `
      echo 'a long value' | quorate secret set DEPLOY_KEY
      quorate run --secret DEPLOY_KEY -- true`,
    prints: ['setSecret', 'useSecrets', 'unaltered'],
  },
  'docs/blobs.md': { before: 'echo bytes > FILE; echo "HASH=$(quorate blob put FILE)"' },
  'docs/command-line.md': {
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
      'cancel ID': 'cancel "$RUNNING"',
      '${fpath[1]}': '$HOME',
    },
  },
  'docs/caches.md': {
    before: 'echo {} > package-lock.json',
    replace: {
      'npm install': 'mkdir -p node_modules && echo installed >> node_modules/log',
      'npm test': 'cat node_modules/log',
    },
    // There is none yet.
    fails: ['found=$(quorate cache get "$key" --fallback npm- -o node_modules)'],
    prints: ['installed\n', 'npm-'],
  },
  'docs/files.md': {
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
  'docs/pipelines.md': {
    before: `printf 'test: {script: echo tested}\\ndeploy: {script: echo deployed, when: manual}' > .gitlab-ci.yml`,
    prints: ['| tested\n', '| deployed\n'],
  },
  'docs/tests.md': { before: 'mkdir t; echo true > t/a.sh', prints: ['passed: 1 passed'] },
  'docs/logs.md': {
    before: 'ID=$(quorate submit -- echo hello); quorate wait "$ID" > waited; echo "ID=$ID"',
    prints: ['hello\nhello\n'],
  },
  'docs/running-a-cluster.md': {
    before: `
      id_of() { sed -n 's/.*"nodeId": *"\\([^"]*\\)".*/\\1/p' "$1/node.json"; }
      echo "ID=$(id_of ../README.md/q2)"
      echo "OLD_ID=$(id_of ../README.md/q3)"`,
    replace: { '/var/lib/quorate': './restored' },
  },
  'docs/secrets.md': {
    before: 'echo "the private key" > id_ed25519',
    replace: { 'npm publish': `sh -c 'test "$NPM_TOKEN" = "typed by a user"'` },
  },
  'docs/security.md': {
    needs: ['sandboxes'],
    before: `
      quorate token create --name old --scope jobs:read > token
      echo "ID=$(quorate token list --json | sed -n 's/.*"id":"\\([^"]*\\)","name":"old".*/\\1/p')"`,
    prints: ['hello\n', 'team-a'],
  },
  'docs/fan-out.md': { runsInJobs: true, prints: ['not all succeeded\n', '"succeeded":19'] },
};
