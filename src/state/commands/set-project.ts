import { LIMITS } from '../../base/limits.ts';
import { changeProject, type ProjectChange, type ProjectLimits } from '../../projects/project-settings.ts';
import { refuse } from '../../base/refusal.ts';
import { type ChecksOf, isCount, isName, isPositive, orNull, partialShape, positiveUpTo } from '../checks/checks.ts';
import { DONE } from '../checks/command-result.ts';
import { refuseSimilarProjects } from '../access/similar-projects.ts';
import { projectSettingsOf } from '../tables/state.ts';
import { type CommandDefinition, fieldsOf } from './definition.ts';

/** Changes what a project may use; what is left out stays as it is. */
export interface SetProjectCommand {
  readonly kind: 'setProject';
  readonly name: string;
  readonly change: ProjectChange;
}

const isProjectChange = partialShape({
  weight: positiveUpTo(LIMITS.projectWeightMax),
  limits: partialShape({
    queued: orNull(isCount),
    running: orNull(isCount),
    cpuMilli: orNull(isCount),
    memoryBytes: orNull(isCount),
    storageBytes: orNull(isCount),
    logBytes: orNull(isCount),
    requests: orNull(isPositive),
  } satisfies ChecksOf<ProjectLimits>),
} satisfies ChecksOf<ProjectChange>);

export const setProject: CommandDefinition<SetProjectCommand> = {
  kind: 'setProject',
  feature: 'projectSettings',
  isValid: fieldsOf<SetProjectCommand>({ name: isName, change: isProjectChange }),
  scope: 'cluster:write',
  system: 'mayNot',
  audit: ({ name }) => ({ action: 'setProject', kind: 'project', objects: [name] }),
  apply(changes, { name, change }, caller) {
    const { state, now } = changes;
    if (name.split('/').length > LIMITS.projectLevels) {
      const message = `a project with settings can have at most ${LIMITS.projectLevels} levels (projectLevels)`;
      return refuse('invalidRequest', message, 'name');
    }
    const similar = refuseSimilarProjects(state, caller, [name]);
    if (similar !== null) return similar;
    if (!state.projects.has(name) && state.projects.size >= LIMITS.projects) {
      return refuse(
        'tooManyRequests',
        `the cluster has reached its limit of ${LIMITS.projects} projects with settings (projects)`,
      );
    }
    changes.putProject(name, { ...changeProject(projectSettingsOf(state, name), change), index: now.index });
    return DONE;
  },
};
