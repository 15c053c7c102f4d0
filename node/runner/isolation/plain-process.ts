import type { Enclose, EnteringProcess, ExecPreparation } from '../launch/enclosure.ts';
import { jobEnvironment } from '../launch/job-environment.ts';
import { commandNotFound, machineUnable, notExecutable } from '../launch/launch-failure.ts';
import { findCommand } from '../system/find-command.ts';
import { accountVariables, becomeUser, findJobAccount, type JobAccount, withVariables } from './users/job-account.ts';
import {
  closeAttempt,
  giveFolders,
  giveInputs,
  giveStreams,
  isAttemptOpen,
  openAttempt,
  openPathTo,
  PASSAGE_MODE,
} from './users/job-folders.ts';

/** Starts the command itself: the job sees the machine as any process of its user does. */
export const plainProcess: Enclose = (assignment, layout, wanted) => {
  const { command, env, cwd, stdin } = wanted;
  const found = find(command, env, cwd);
  if (found.kind === 'refused') return found;
  if (assignment.user !== undefined) return userProcess(assignment.user)(assignment, layout, wanted);
  return {
    kind: 'ready',
    request: { ...found.request, stdin },
    network: 'ofMachine',
    enter: (wanted) => find(wanted.command, { ...env, ...wanted.env }, cwd),
  };
};

function find(
  command: readonly string[],
  env: Readonly<Record<string, string>>,
  cwd: string,
): Exclude<ExecPreparation, { kind: 'notReady' }> {
  const [program = ''] = command;
  const found = findCommand(program, { path: env['PATH'] ?? '', cwd });
  if (found.kind === 'notFound') return { kind: 'refused', end: commandNotFound(program) };
  if (found.kind === 'notExecutable') return { kind: 'refused', end: notExecutable(program) };
  return { kind: 'ready', request: { executable: found.executable, argv: command, env, cwd } };
}

/** Starts the command as another user, for a node that runs as root. The job sees the machine as that user does. */
function userProcess(user: string): Enclose {
  return (assignment, layout, { command, env: { PATH: path = '' }, cwd, stdin }) => {
    let account: JobAccount;
    try {
      account = findJobAccount(user);
      openPathTo(layout);
      giveFolders(layout, cwd, account);
      giveStreams(layout, stdin, account);
      if (assignment.inputs === undefined) openAttempt(layout);
    } catch (error) {
      return { kind: 'refused', end: machineUnable(`this machine could not start it as the user ${user}`, error) };
    }
    const env = jobEnvironment(assignment, layout, { path, user: accountVariables(account) });
    const enter = (wanted: EnteringProcess): Exclude<ExecPreparation, { kind: 'notReady' }> => {
      const { variables, argv } = withVariables(wanted.command, { ...env, ...wanted.env }, 'asTheyAre');
      const whole = [...becomeUser(account, 'asItsPrograms'), ...argv];
      return { kind: 'ready', request: { executable: whole[0] ?? '', argv: whole, env: variables, cwd } };
    };
    const entry = enter({ command, env: {} });
    if (entry.kind === 'refused') return entry;
    const argv = [...giveInputs(layout, assignment, account, PASSAGE_MODE), ...entry.request.argv];
    return {
      kind: 'ready',
      owner: account,
      network: 'ofMachine',
      request: { ...entry.request, executable: argv[0] ?? '', argv, stdin },
      // `giveInputs` opens the attempt's folder once the inputs belong to the user. Further commands wait until then.
      enter: (wanted) => (isAttemptOpen(layout) ? enter(wanted) : { kind: 'notReady' }),
      release: () => closeAttempt(layout),
    };
  };
}
