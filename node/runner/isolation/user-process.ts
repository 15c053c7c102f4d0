import { jobEnvironment } from '../launch/job-environment.ts';
import { machineUnable } from '../launch/launch-failure.ts';
import type { Enclose, EnteringProcess, Entry } from '../launch/enclosure.ts';
import { giveFolders, giveInputs } from './users/give-folders.ts';
import { accountVariables, findJobAccount, type JobAccount } from './users/job-account.ts';
import { closeAttempt, giveStreams, openAttempt, openPathTo, PASSAGE_MODE } from './users/job-folders.ts';
import { becomeUser, withVariables } from './users/switch-user.ts';

/** Starts the command as another user, for a node that runs as root. The job sees the machine as that user does. */
export function userProcess(user: string): Enclose {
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
    const enter = (wanted: EnteringProcess): Exclude<Entry, { kind: 'notReady' }> => {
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
      request: { ...entry.request, executable: argv[0] ?? '', argv, stdin },
      enter,
      release: () => closeAttempt(layout),
    };
  };
}
