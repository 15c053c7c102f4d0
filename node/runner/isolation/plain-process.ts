import { findCommand } from '../system/find-command.ts';
import { commandNotFound, notExecutable } from '../launch/launch-failure.ts';
import type { Enclose, Entry } from '../launch/enclosure.ts';
import { userProcess } from './user-process.ts';

/** Starts the command itself: the job sees the machine as any process of its user does. */
export const plainProcess: Enclose = (assignment, layout, wanted) => {
  const { command, env, cwd, stdin } = wanted;
  const found = find(command, env, cwd);
  if (found.kind === 'refused') return found;
  if (assignment.user !== undefined) return userProcess(assignment.user)(assignment, layout, wanted);
  return {
    kind: 'ready',
    request: { ...found.request, stdin },
    enter: (wanted) => find(wanted.command, { ...env, ...wanted.env }, cwd),
  };
};

function find(
  command: readonly string[],
  env: Readonly<Record<string, string>>,
  cwd: string,
): Exclude<Entry, { kind: 'notReady' }> {
  const [program = ''] = command;
  const found = findCommand(program, { path: env['PATH'] ?? '', cwd });
  if (found.kind === 'notFound') return { kind: 'refused', end: commandNotFound(program) };
  if (found.kind === 'notExecutable') return { kind: 'refused', end: notExecutable(program) };
  return { kind: 'ready', request: { executable: found.executable, argv: command, env, cwd } };
}
