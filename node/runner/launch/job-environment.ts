import { userInfo } from 'node:os';
import type { AttemptLayout } from '../../platform/attempts/attempt-layout.ts';
import type { Assignment } from '../protocol/ports.ts';

/** The PATH of jobs when neither the spec nor the configuration sets one. */
export const DEFAULT_PATH = '/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin';

type UserVariables = Readonly<Record<string, string>>;

const ownUser = userVariables();

/**
 * Returns the variables that name this process's user. There are none if the system does not know the user, as in
 * containers that run with an arbitrary uid.
 */
function userVariables(): UserVariables {
  try {
    const { username } = userInfo();
    return { USER: username, LOGNAME: username };
  } catch {
    return {};
  }
}

/** Builds the environment from scratch: except for PATH, no variable of the node or the runner process is inherited. */
export function jobEnvironment(
  assignment: Assignment,
  layout: AttemptLayout,
  { path, user = ownUser }: { readonly path: string; readonly user?: UserVariables },
): Record<string, string> {
  const { spec, commandLine } = assignment;
  if (spec.baseEnv === 'none') return withCommandLine({ PATH: path, ...ownVariables(assignment) }, commandLine);
  const env = {
    PATH: path,
    HOME: layout.work,
    TMPDIR: layout.tmp,
    LANG: 'C.UTF-8',
    // The shell is fixed, as in cron, because the account of a service may have one that refuses to run.
    SHELL: '/bin/sh',
    ...user,
    ...ownVariables(assignment),
    QUORATE_OUTPUTS: layout.outputs,
  };
  return withCommandLine(env, commandLine);
}

/**
 * Adds the `quorate` command to the end of PATH, unless it is there already.
 * @param folder where the job sees `Assignment.commandLine`
 */
export function withCommandLine(env: Record<string, string>, folder: string | undefined): Record<string, string> {
  if (folder === undefined) return env;
  const { PATH: path = '' } = env;
  const bin = `${folder}/bin`;
  if (path.split(':').includes(bin)) return env;
  return { ...env, PATH: path === '' ? bin : `${path}:${bin}` };
}

/** Returns the variables of a job that do not depend on where it runs. */
export function ownVariables(assignment: Assignment): Record<string, string> {
  const { spec, secrets, env, job, attempt } = assignment;
  if (spec.baseEnv === 'none') return { ...spec.env, ...secrets };
  return {
    ...spec.env,
    ...secrets,
    ...env,
    ...routeAddresses(assignment),
    QUORATE_JOB_ID: job,
    QUORATE_ATTEMPT: String(attempt),
  };
}

function routeAddresses({ env: { QUORATE_URL: url }, routePaths }: Assignment): Record<string, string> | null {
  if (url === undefined || routePaths === undefined) return null;
  return Object.fromEntries(Object.entries(routePaths).map(([name, path]) => [name, url + path]));
}
