import { execFileSync, spawnSync } from 'node:child_process';
import { mkdtempSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import { userData } from '../../../../node/pools/ec2/user-data.ts';
import { removeFolder } from '../../../support/temp-folder.ts';

const request = { name: 'm1', token: "it's-secret", workerArguments: ['--name', 'm 1'] };
const region = 'eu-west-1';

/** The PATH has one folder, so the real `poweroff` cannot be found. */
function boot(setup: string, { sleep = 'exit 1', systemdRun = 'exit 1' } = {}): string[] {
  const folder = mkdtempSync(join(tmpdir(), 'user-data-'));
  onTestFinished(() => removeFolder(folder));
  const script = (name: string, text: string): void => writeFileSync(join(folder, name), text, { mode: 0o700 });
  for (const name of ['mktemp', 'rm']) {
    symlinkSync(execFileSync('sh', ['-c', `command -v ${name}`], { encoding: 'utf8' }).trim(), join(folder, name));
  }
  script('sleep', `#!/bin/sh\n${sleep}\n`);
  script('id', '#!/bin/sh\necho 0\n');
  script('systemd-run', `#!/bin/sh\n${systemdRun}\n`);
  script('poweroff', '#!/bin/sh\necho off\nrm "$TMPDIR/user-data"\n');
  script('quorate', '#!/bin/sh\nread -r token; echo "$token $*"; exit 3\n');
  script('user-data', userData(request, { region, setup }, 600_000));
  const env = { PATH: folder, TMPDIR: folder };
  return spawnSync('/bin/sh', [join(folder, 'user-data')], {
    env,
    encoding: 'utf8',
    timeout: 10_000,
    killSignal: 'SIGKILL',
  })
    .stdout.trim()
    .split('\n');
}

describe('the user data of an instance', () => {
  it('runs the set-up and the worker, and then powers off', () => {
    expect(boot("echo 'set up'")).toEqual([
      'set up',
      expect.stringMatching(/^it's-secret worker --name m 1 --spot aws /),
      'off',
    ]);
  });

  it('runs them in a scope that ends before the network does', () => {
    const systemdRun = 'echo "$*"; for last; do :; done; "$last"';
    expect(boot('while read -r line; do :; done', { systemdRun })).toEqual([
      expect.stringMatching(/^--scope .* After=network-online.target \/bin\/sh$/),
      expect.stringMatching(/^it's-secret worker /),
      'off',
    ]);
  });

  it.for(['false', 'exit 0', 'if (', 'echo "', 'trap - EXIT; PATH=; exec missing'])('powers off after %j', (setup) => {
    expect(boot(setup)).toEqual(['off']);
  });

  it('powers off if the set-up outlasts the start timeout', () => {
    expect(
      boot('trap "" TERM; while [ -e "$TMPDIR/user-data" ]; do :; done; exit', { sleep: '[ "$1" = 600 ]' }),
    ).toEqual(['off']);
  });

  it('is refused if EC2 would not accept its size', () => {
    expect(() => userData({ ...request, ca: 'x'.repeat(16_384) }, { region }, 1)).toThrow('shorten setup or ca');
  });
});
