import type { Readers } from '../manual.ts';

export const READERS: Readers = {
  'README.md': {
    before: 'echo "ID=$(quorate submit -- echo from curl)"; echo "TOKEN=@$PWD/q1/join.token"',
    replace: {
      // These two commands are for the checkout.
      'scripts/dev': '',
      'scripts/test': '',
      '/tmp/q': './q',
      '127.0.0.1:8760': '127.0.0.1:0',
      '127.0.0.1:8761': '127.0.0.1:0',
      '127.0.0.1:8770': '127.0.0.1:0',
      '127.0.0.1:8771': '127.0.0.1:0',
    },
    fails: ["scripts/quorate run -- sh -c 'uname -a; exit 3'"],
    prints: ['Linux', '"command":["echo","hi"]', 'from curl\n'],
  },
  'docs/api.md': { prints: ['from a child\n'] },
  'docs/blobs.md': { before: 'echo bytes > FILE; echo "HASH=$(quorate blob put FILE)"' },
  'docs/command-line.md': {
    // schedules.md has a schedule with the same name.
    replace: { nightly: 'weekly' },
  },
  'docs/fan-out.md': { runsInJobs: true, prints: ['not all succeeded\n', '"succeeded":19'] },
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
  'docs/logs.md': {
    before: 'ID=$(quorate submit -- echo hello); quorate wait "$ID" > waited; echo "ID=$ID"',
    prints: ['hello\nhello\n'],
  },
  'docs/secrets.md': {
    before: 'echo "the private key" > id_ed25519',
    replace: { 'npm publish': `sh -c 'test "$NPM_TOKEN" = "typed by a user"'` },
  },
  'docs/bazel.md': { notRun: 'needs a project of Bazel' },
  'docs/running-a-cluster.md': { notRun: 'needs several machines' },
  'docs/client.md': { notRun: 'needs the checkout' },
  'docs/fault-tests.md': { notRun: 'needs the checkout' },
  'docs/PERFORMANCE.md': { notRun: 'needs the checkout' },
  'docs/scheduling.md': { notRun: 'needs the checkout' },
  'docs/simulation.md': { notRun: 'needs the checkout' },
};
