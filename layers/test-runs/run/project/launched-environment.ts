import { relative } from 'node:path';
import { LIMITS } from '../../../../src/base/limits.ts';
import { quote } from '../../../../src/base/text.ts';
import { runTool } from '../../../../node/platform/run-tool.ts';
import type { WorkerSettings } from '../settings/settings.ts';
import { frameworkMayUse } from './languages.ts';
import { isVirtualEnvironment } from './python-environments.ts';

/**
 * Poetry, Pipenv and PDM find their virtual environment by the path of the project. In a worker's copy they would
 * create an empty one, and start the machine's pytest. So the launcher is asked for its environment where that was
 * installed, and workers name it in VIRTUAL_ENV, which all three accept.
 *
 * Hatch ignores that variable, and fills a new environment from its configuration. A framework that was installed by
 * hand is missing there, so the programs of the original environment precede those of the machine in PATH.
 */

/** This file names the environment that `--prepare` has installed, by its path in the work folder. */
const PREPARED = '"$_work/outside/prepared-environment"';

/** A program that starts a command in a Python environment of its choice. */
export interface PythonLauncher {
  readonly name: string;
  /** The folder in which the launcher runs on this machine. */
  readonly folder: string;
  /** A shell command that prints the path of the launcher's virtual environment, or null if it has none. */
  readonly question: string | null;
  /** Set if the launcher does not accept an environment in VIRTUAL_ENV. */
  readonly createsItsOwn?: true;
}

interface LauncherRequest {
  /** The folder of the user's command. */
  readonly folder: string;
  readonly env: NodeJS.ProcessEnv;
  readonly site: 'local' | 'cluster';
  readonly framework: { readonly name: string; readonly launchers?: readonly PythonLauncher[] };
  readonly workers: WorkerSettings;
  readonly signal: AbortSignal;
}

/** How the workers of a run get the environment of its launcher. */
export type LaunchedEnvironment =
  | { readonly kind: 'none' }
  /** The environment is on this machine. `use` makes the line before each step, from the quoted path of its copy. */
  | { readonly kind: 'here'; readonly path: string; readonly use: (copy: string) => string }
  /** `--prepare` creates the environment. `note` follows its script, and `use` precedes each later step. */
  | { readonly kind: 'prepared'; readonly note: string; readonly use: string };

/** Asks the launcher of the command for its virtual environment, and returns how workers get that. */
export async function findLaunchedEnvironment(request: LauncherRequest): Promise<LaunchedEnvironment> {
  const { site, framework, workers, signal } = request;
  const [first, ...others] = framework.launchers ?? [];
  // One variable cannot name the environments of several projects.
  const isOnly = others.every(({ name, folder }) => name === first?.name && folder === first.folder);
  if (first === undefined || first.question === null || !isOnly || !frameworkMayUse(framework, 'python'))
    return { kind: 'none' };
  const question = `cd ./${quote(relative(request.folder, first.folder))} && ${first.question}`;
  const use = (copy: string): string =>
    first.createsItsOwn ? `export PATH=${copy}/bin:"$PATH"` : `export VIRTUAL_ENV=${copy}`;
  if (site === 'cluster') {
    if (workers.prepare !== undefined) return preparedEnvironment(question, use);
    // The image or the command may provide an environment, and workers may lack the interpreter of the user's.
    if (workers.image !== undefined || workers.setup?.includes(first.name)) return { kind: 'none' };
  }
  const env = { ...request.env, ...workers.env };
  const options = {
    cwd: request.folder,
    env,
    signal,
    timeoutMs: LIMITS.testLauncherAnswerMs,
    stop: 'killGroup',
  } as const;
  const { stdout } = await runTool(['/bin/sh', '-c', question], options);
  const path = stdout.toString().trimEnd().split('\n').at(-1) ?? '';
  return path.startsWith('/') && isVirtualEnvironment(path) ? { kind: 'here', path, use } : { kind: 'none' };
}

function preparedEnvironment(question: string, use: (copy: string) => string): LaunchedEnvironment {
  return {
    kind: 'prepared',
    note: `_found=$( (${question}) 2>/dev/null | tail -n 1)
case $_found in "$_work"/*) mkdir -p "$_work/outside" && printf '%s\\n' "\${_found#"$_work"/}" >${PREPARED} ;; esac`,
    use: `[ ! -f ${PREPARED} ] || ${use(`"$_work/$(cat ${PREPARED})"`)}`,
  };
}
