import { execFileSync, spawn } from 'node:child_process';
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { networkInterfaces } from 'node:os';
import { join } from 'node:path';
import { assert } from '../../../src/base/errors.ts';
import { freeAddress } from '../../support/free-address.ts';
import { GiveUp, waitUntil } from '../../support/wait-until.ts';

/** The instance group of the plugin in `plugin/`. */
export class TestGroup {
  readonly folder: string;

  constructor(folder: string) {
    this.folder = folder;
  }

  instances(): readonly string[] {
    return readdirSync(join(this.folder, 'instances'));
  }

  /** Including those that were removed. */
  created(): readonly string[] {
    return readdirSync(join(this.folder, 'created'));
  }

  /** Returns the process id of the plugin that was started last. */
  pluginPid(): number {
    return Number(readFileSync(join(this.folder, 'plugin-pid'), 'utf8'));
  }

  /** The next `Increase` creates its instance, and then fails, exits, or creates a second one. */
  failNextIncrease(fault: 'error' | 'crash' | 'surplus'): void {
    writeFileSync(join(this.folder, `fault-${fault}`), '');
  }
}

/** @returns the path of the program */
export function buildPlugin(folder: string): string {
  const options = { cwd: join(import.meta.dirname, 'plugin'), encoding: 'utf8' } as const;
  assert(execFileSync('gofmt', ['-l', '.'], options) === '', 'the plugin is formatted with gofmt');
  execFileSync('go', ['vet', '.'], options);
  execFileSync('go', ['build', '-buildvcs=false', '-o', join(folder, 'plugin'), '.'], options);
  return join(folder, 'plugin');
}

/** The SSH server of all instances. It and its sessions end with `killAllOf(folder)`. */
export async function startSshd(folder: string): Promise<{ readonly port: number; readonly keyFile: string }> {
  const isAlone = Object.keys(networkInterfaces()).every((name) => name === 'lo');
  assert(isAlone, 'this test runs in a network namespace of its own: use scripts/test-engine');
  const hostKey = join(folder, 'host-key');
  const keyFile = join(folder, 'key');
  for (const key of [hostKey, keyFile]) execFileSync('ssh-keygen', ['-q', '-t', 'ed25519', '-N', '', '-f', key]);
  const address = await freeAddress();
  const options = [
    `ListenAddress=${address}`,
    `HostKey=${hostKey}`,
    `AuthorizedKeysFile=${keyFile}.pub`,
    `SetEnv=XDG_STATE_HOME=${folder} PATH=${process.env['PATH']}`,
    'PasswordAuthentication=no',
    'PidFile=none',
    'StrictModes=no',
  ].flatMap((option) => ['-o', option]);
  const script = 'mount -t tmpfs run /run && mkdir /run/sshd && exec "$(command -v sshd)" -D -e -f /dev/null "$@"';
  const sshd = spawn('unshare', ['--mount', 'sh', '-c', script, 'sshd', ...options], { cwd: folder });
  let log = '';
  sshd.stderr.on('data', (chunk: Buffer) => (log += chunk.toString()));
  process.once('exit', () => sshd.kill());
  await waitUntil('sshd', () => {
    if (sshd.exitCode !== null) throw new GiveUp(`sshd has ended: ${log}`);
    return log.includes('listening') || null;
  });
  return { port: Number(address.split(':').at(-1)), keyFile };
}
