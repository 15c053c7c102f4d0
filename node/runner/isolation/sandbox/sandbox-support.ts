import type { Enclose, TryEnclosure } from '../../launch/enclosure.ts';
import { tryPromises } from '../../launch/isolation-promises.ts';
import { DEFAULT_PATH } from '../../launch/job-environment.ts';
import { findCommand } from '../../system/find-command.ts';
import { createMakeMemoryFile } from '../../system/memory-file.ts';
import { type JobNetworks, usedOnce } from '../network/job-networks.ts';
import { ENV, SETPRIV } from '../users/job-account.ts';
import { createOpenOwner } from './sandbox-commands.ts';
import { seccompProgram } from './sandbox-seccomp.ts';
import { openSandboxSystem } from './sandbox-system.ts';
import { createSandboxes } from './sandbox.ts';

export interface SandboxSupportDependencies {
  readonly tryEnclosure: TryEnclosure;
  /** The networks for jobs, or a string that describes what is missing. */
  readonly networks: JobNetworks | string;
}

/**
 * Finds out whether jobs can run in sandboxes here, by starting one.
 * @param dataDir the data folder of the node
 * @returns the isolation, or a string that describes what is missing
 */
export async function detectSandboxes(
  { tryEnclosure, networks }: SandboxSupportDependencies,
  { dataDir }: { readonly dataDir: string },
): Promise<Enclose | string> {
  if (typeof networks === 'string') return networks;
  const path = `${process.env['PATH'] ?? ''}:${DEFAULT_PATH}`;
  const bwrap = findCommand('bwrap', { path, cwd: '/' });
  if (bwrap.kind !== 'found') return 'install bubblewrap';
  for (const program of [ENV, SETPRIV]) {
    if (findCommand(program, { path, cwd: '/' }).kind !== 'found') return `there is no ${program}`;
  }
  const makeMemoryFile = await createMakeMemoryFile();
  const dependencies = {
    executable: bwrap.executable,
    system: await openSandboxSystem(process.getuid?.() === 0 ? 'other' : 'node', dataDir),
    seccomp: makeMemoryFile(seccompProgram(process.arch)),
    makeMemoryFile,
    openOwner: await createOpenOwner(),
    networks,
  };
  const enclose = createSandboxes({ ...dependencies, networks: usedOnce(networks) });
  const problem = await tryPromises(tryEnclosure, { isolation: 'sandbox', enclose, capabilities: 0n });
  return problem === null ? createSandboxes(dependencies) : explain(problem);
}

/** Turns the message of a failed trial into advice. */
function explain(message: string): string {
  const text = message.split('\n').at(-1) ?? '';
  if (text.includes('Unknown option')) return `install bubblewrap 0.8 or newer (${text})`;
  const network = message.split('could not create its network: ')[1];
  if (network !== undefined) return `pasta could not create a network (${network.split('\n').at(-1)})`;
  const what = text.includes('bwrap') ? 'this machine does not let the node create namespaces' : 'a trial failed';
  return `${what}, see docs/operations/isolation-setup.md (${text})`;
}
