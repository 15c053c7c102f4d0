import { fullName, type LocatedJob, locateJobs, type PipelineState } from './pipeline-state.ts';

// The `problem` of a pipeline is a text. The leader writes it, and a watching command reacts to these two kinds.

const NO_ROOM = 'it waits until its project has room: ';
const NEEDS_USER = ': the child pipeline needs ';

/** The leader keeps trying. */
export function noRoomProblem(reason: string): string {
  return NO_ROOM + reason;
}

export function waitsForRoom(problem: string): boolean {
  return problem.startsWith(NO_ROOM);
}

/** Only a command can start this trigger job. @param what such as "the project group/templates" */
export function needsUserProblem(pipeline: string, trigger: string, what: string): string {
  const next = `run quorate pipeline resume ${pipeline} with the flags that provide it`;
  return `${trigger}${NEEDS_USER}${what}, which was not uploaded with the pipeline; ${next}`;
}

/** The trigger job that a problem asks a command to start. */
export function triggerNeedingUser(problem: string, state: PipelineState): LocatedJob | undefined {
  return locateJobs(state).find(({ job }) => problem.startsWith(fullName(job) + NEEDS_USER));
}
