import { Rejection } from '../../../src/base/errors.ts';
import type { AttemptEnd } from '../../../src/jobs/job.ts';
import type { AttemptLayout } from '../../platform/attempts/attempt-layout.ts';
import { prepareFolder } from '../folders/attempt-folder.ts';
import type { Enclosures, Preparation, WantedProcess } from '../launch/enclosure.ts';
import { DEFAULT_PATH, jobEnvironment } from '../launch/job-environment.ts';
import { failed, machineFailed, machineUnable } from '../launch/launch-failure.ts';
import type { Assignment } from '../protocol/ports.ts';

/**
 * Prepares the folder of an attempt, and what the launcher starts.
 * @param path the PATH of jobs; null for `DEFAULT_PATH`
 * @param groups as in `JobProcesses`
 */
export function prepareLaunch(
  assignment: Assignment,
  layout: AttemptLayout,
  {
    path,
    enclosures,
    groups,
  }: { readonly path: string | null; readonly enclosures: Enclosures; readonly groups: WantedProcess['groups'] },
): Preparation {
  const isolation = assignment.isolation ?? 'process';
  const enclose = enclosures.get(isolation);
  if (enclose === undefined) return refused(machineUnable(`this machine does not offer the isolation "${isolation}"`));
  let folder: ReturnType<typeof prepareFolder>;
  try {
    folder = prepareFolder(layout, assignment);
  } catch (error) {
    if (error instanceof Rejection) return refused(failed(null, error.message));
    return refused(machineFailed('this machine could not fill its folder', error));
  }
  const env = jobEnvironment(assignment, layout, { path: path ?? DEFAULT_PATH });
  return enclose(assignment, layout, { command: assignment.spec.command, env, groups, ...folder });
}

function refused(end: AttemptEnd): Preparation {
  return { kind: 'refused', end };
}
