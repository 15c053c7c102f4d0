import type { JobAccount } from '../users/job-account.ts';
import { becomeUser, withVariables } from '../users/switch-user.ts';

const SHELL = '/bin/sh';
/** Capabilities that `setpriv` needs to become the user of the job. It keeps none. */
export const CAPABILITIES_TO_SWITCH = ['CAP_SETUID', 'CAP_SETGID', 'CAP_SETPCAP'].flatMap((name) => [
  '--cap-add',
  name,
]);

/** The user of the job; null for that of this process, which is not root. */
export type SandboxAccount = JobAccount | null;

export function capabilityOptions(account: SandboxAccount): readonly string[] {
  if (account !== null) return ['--cap-drop', 'ALL', ...CAPABILITIES_TO_SWITCH];
  // In the network of a job the user of this process is called root.
  return ['--unshare-user', '--uid', String(process.getuid?.()), '--gid', String(process.getgid?.())];
}

interface JobProgram {
  readonly command: readonly string[];
  readonly env: Readonly<Record<string, string>>;
  /** The descriptors that become its standard streams. */
  readonly outputs: { readonly stdout: number; readonly stderr: number };
}

/** What bwrap starts: it becomes the user of the job and starts its program, with `signals: 'blocked'` undone. */
export function startCommand(
  account: SandboxAccount,
  { command, env, outputs: { stdout, stderr } }: JobProgram,
): { readonly options: readonly string[]; readonly argv: readonly string[] } {
  const { variables, argv } = withVariables(command, env, 'reset');
  const options = Object.entries(variables).flatMap(([name, value]) => ['--setenv', name, value]);
  const redirect = [SHELL, '-c', `exec "$@" >&${stdout} 2>&${stderr} ${stdout}>&- ${stderr}>&-`, SHELL];
  return { options, argv: [...(account === null ? [] : becomeUser(account, 'none')), ...redirect, ...argv] };
}
