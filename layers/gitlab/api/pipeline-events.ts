import { narrowsToJobs } from '../../../src/api/event-filter.ts';
import type { EventRules } from '../../../src/api/layer.ts';
import { toPipelineView } from './pipeline-view.ts';

export const pipelineEvents: EventRules<'pipeline'> = {
  view: ({ pipeline }) => pipeline && toPipelineView(pipeline),

  /** The filter `group` selects a pipeline by its id. The other filters for jobs match no pipeline. */
  matches({ id, pipeline }, { group, project, ...filter }) {
    if ((group !== undefined && group !== id) || narrowsToJobs(filter)) return false;
    if (pipeline === null) return project === undefined && filter.sees === undefined;
    return filter.sees?.(pipeline.project) !== false && (project === undefined || project === pipeline.project);
  },
};
