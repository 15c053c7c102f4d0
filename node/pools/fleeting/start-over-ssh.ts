import { readFileSync } from 'node:fs';
import { rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { shellCode } from '../../../src/base/shell-code.ts';
import { quote } from '../../../src/base/text.ts';
import { EngineError, type MachineRequest } from '../driver.ts';
import { hideSecrets } from '../engine-output.ts';
import type { FleetingEngine } from '../engines.ts';
import { runProgram } from '../run-program.ts';
import { SCOPE_FUNCTION, workerScript } from '../worker-script.ts';
import type { Access } from './protocol/gen/instance_group_pb.js';

/** The options of `ssh`. Host keys are not checked, because a plugin does not know them and addresses are reused. */
const SSH_OPTIONS = [
  'BatchMode=yes',
  'IdentitiesOnly=yes',
  'ForwardAgent=no',
  'StrictHostKeyChecking=no',
  'UserKnownHostsFile=/dev/null',
  'ConnectTimeout=10',
  'LogLevel=ERROR',
].flatMap((option) => ['-o', option]);

const START_IN_BACKGROUND = shellCode(readFileSync(new URL('./start-in-background.sh', import.meta.url), 'utf8'));

export interface SshTarget {
  readonly access: Access;
  readonly ssh: FleetingEngine['ssh'];
  /** A private folder for the key. */
  readonly folder: string;
}

/** Splits an address into its host and the port that some plugins append. */
export function splitAddress(address: string): { readonly host: string; readonly port: string | undefined } {
  const [, bracketed, plain, port] = /^(?:\[([^\]]+)\]|([^:]+))(?::(\d+))?$/.exec(address) ?? [];
  return { host: bracketed ?? plain ?? address, port };
}

/** Starts the worker in the background. It does nothing on a machine where it has succeeded before. */
export async function startOverSsh(target: SshTarget, request: MachineRequest, signal: AbortSignal): Promise<void> {
  const { access, ssh, folder } = target;
  const { login } = access;
  const { host, port } = splitAddress(ssh.address === 'internal' ? access.internalAddress : access.externalAddress);
  if (!/^[\w:][\w.:-]*$/.test(host)) {
    throw new EngineError('refused', `the plugin reports no valid ${ssh.address} address; check ssh.address`);
  }
  if (login === undefined || login.privateKey.length === 0 || !['', 'ssh'].includes(login.protocol)) {
    throw new EngineError('refused', 'the plugin provides no SSH key; passwords and WinRM are not supported');
  }
  const user = login.user || (ssh.user ?? '');
  if (!/^\w[\w.@-]*$/.test(user)) throw new EngineError('refused', 'the plugin reports no valid user; set ssh.user');

  const keyFile = join(folder, `${request.name}.key`);
  const destination = ['-i', keyFile, '-l', user, '-p', port ?? String(Number(login.port) || (ssh.port ?? 22))];
  try {
    await writeFile(keyFile, login.privateKey, { mode: 0o600 });
    const command = [...ssh.command, ...SSH_OPTIONS, '-T', ...destination, '--', host, 'sh -s'];
    const { exitCode, stdout, stderr } = await runProgram(command, { signal, input: scriptOf(request, ssh.quorate) });
    // Some images answer the wrong user with a hint and the exit code 0, so the output is checked too.
    if (exitCode === 0 && stdout.includes(`started ${request.name}`)) return;
    const said = hideSecrets(stderr || stdout.trim().slice(-200), [request.token]);
    throw new EngineError('unreachable', `ssh to ${host} started no worker (exit code ${exitCode}): ${said}`);
  } finally {
    await rm(keyFile, { force: true });
  }
}

/** Returns the script that starts the worker. Its braces keep a truncated copy from running. */
function scriptOf(request: MachineRequest, program: readonly string[]): string {
  const worker = workerScript(request, { program, variables: { others: 'image' }, dataFolder: 'data' });
  const call = `quorate_start_in_background ${[request.name, program[0] ?? '', worker].map(quote).join(' ')}`;
  return ['{', 'set -e', SCOPE_FUNCTION, START_IN_BACKGROUND, call, '}', ''].join('\n');
}
