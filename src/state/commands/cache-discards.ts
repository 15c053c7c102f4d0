import { isName } from '../../base/checks.ts';
import { refuseOverShare } from '../admission/quotas.ts';
import { DONE } from '../tables/change-set.ts';
import { defineLogCommand } from './definition.ts';

/**
 * Discards the results of a project's build tools and reusable jobs. The results are not in the state: the members stop
 * finding them, because the index of this command becomes a part of their keys.
 */
export const discardBuildCache = defineLogCommand({
  kind: 'discardBuildCache',
  fields: { project: isName },
  feature: 'cacheDiscards',
  // Only maintainers have this scope in their projects.
  scope: 'secrets:write',
  system: 'mayNot',
  projectsOf: (_, { project }) => [project],
  audit: ({ project }) => ({ action: 'discardBuildCache', kind: 'project', objects: [project], chain: 'activity' }),
  apply(changes, { project }) {
    const { state, now } = changes;
    const full = state.cacheDiscards.has(project) ? null : refuseOverShare(state, 'cacheDiscards', [project, 1]);
    if (full !== null) return full;
    changes.put(state.cacheDiscards, project, { project, index: now.index });
    return DONE;
  },
});
