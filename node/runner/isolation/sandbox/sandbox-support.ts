import { withTimeout } from '../../../../src/async/with-timeout.ts';
import type { Launcher } from '../../launch/launcher.ts';
import { findCommand } from '../../system/find-command.ts';
import { DEFAULT_PATH } from '../../launch/job-environment.ts';
import { createMakeMemoryFile } from '../../system/memory-file.ts';
import type { Enclose } from '../../launch/enclosure.ts';
import type { JobNetworks } from '../network/job-networks.ts';
import { findJobAccount } from '../users/job-account.ts';
import { createOpenOwner } from './namespace-owner.ts';
import { seccompProgram } from './sandbox-seccomp.ts';
import { keepCurrent, sandboxSystem } from './sandbox-system.ts';
import { ENV, SETPRIV } from '../users/switch-user.ts';
import { createSandboxes, prepare, type SandboxDependencies } from './sandbox.ts';

/** Jobs in a sandbox run as this user if the node runs as root. */
const UNPRIVILEGED = 'nobody';
const TRIAL_MS = 10_000;

/**
 * Finds out whether jobs can run in sandboxes here, by starting one.
 * @param dataDir the data folder of the node
 * @returns how, or what is missing
 */
export async function detectSandboxes(
  { launcher, networks }: { readonly launcher: Launcher; readonly networks: JobNetworks | string },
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
  const account = process.getuid?.() === 0 ? findJobAccount(UNPRIVILEGED) : null;
  const dependencies = {
    executable: bwrap.executable,
    system: keepCurrent(() => sandboxSystem({ dataDir, sharesUser: account === null })),
    seccomp: makeMemoryFile(seccompProgram(process.arch)),
    makeMemoryFile,
    openOwner: await createOpenOwner(),
    networks,
    account,
  };
  const problem = await tryOne(dependencies, launcher);
  return problem === null ? createSandboxes(dependencies) : problem;
}

/** Null if it works. */
async function tryOne(dependencies: SandboxDependencies, launcher: Launcher): Promise<string | null> {
  const network = dependencies.networks.take({ reach: 'outgoing', api: null });
  const wanted = {
    command: ['true'],
    env: { PATH: DEFAULT_PATH },
    cwd: '/',
    before: [],
    stdin: '/dev/null',
    network: { ...network, release: () => network.end() },
    options: [],
  };
  const { request, start = (launch) => launch(), failure, release } = prepare(dependencies, wanted, { outputs: '' });
  try {
    const succeeded = new Promise<boolean>((resolve) => {
      start(() =>
        launcher.launch(
          { ...request, stdout: '/dev/null', stderr: '/dev/null' },
          { failed: () => resolve(false), exited: ({ exitCode }) => resolve(exitCode === 0) },
        ),
      );
    });
    // The timer also keeps this process alive, which a child does not.
    const isWorking = (await withTimeout(succeeded, TRIAL_MS)) === true;
    const problem = failure?.() ?? '';
    return isWorking ? null : explain(typeof problem === 'string' ? problem : (problem.reason ?? ''));
  } finally {
    release?.();
  }
}

/** What to do about a message of bwrap. */
function explain(message: string): string {
  const text = message.split('\n').at(-1) ?? '';
  if (text.includes('Unknown option')) return `install bubblewrap 0.8 or newer (${text})`;
  if (text.includes('network')) return 'pasta could not create a network; see the previous log line';
  return `this machine does not let the node create namespaces, see docs/guides/isolation.md (${text})`;
}
