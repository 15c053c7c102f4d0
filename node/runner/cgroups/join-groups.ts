import type { EnteringRequest } from '../launch/enclosure.ts';
import { withVariables } from '../isolation/users/switch-user.ts';

const SHELL = '/bin/sh';
/** The files, `--`, then the program and its arguments. 126 is the exit code of shells for what cannot be started. */
const SCRIPT = `until [ "$1" = -- ]; do
  { echo 0 > "$1"; } 2> /dev/null || { echo 'quorate: the command cannot enter the control group of the job' >&2; exit 126; }
  shift
done
shift
exec "$@"`;

/**
 * Starts a process that moves itself into control groups before it becomes the wanted program. So this process does not
 * have to enter groups with limits, where the system could kill it for the memory that a job uses.
 * @param files the `cgroup.procs` of the groups
 */
export function joinGroups(files: readonly string[], request: EnteringRequest): EnteringRequest {
  const { executable, argv, env } = request;
  const program = [executable, ...argv.slice(1)];
  // Shells do not pass on variables with other names.
  const isPassedOn = Object.keys(env).every((name) => /^[A-Za-z_]\w*$/.test(name));
  const started = isPassedOn ? { variables: env, argv: program } : withVariables(program, env, 'asTheyAre');
  return {
    ...request,
    executable: SHELL,
    argv: [SHELL, '-c', SCRIPT, SHELL, ...files, '--', ...started.argv],
    env: started.variables,
  };
}
