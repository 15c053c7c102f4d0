import type { EventRules } from '../../../src/api/layer.ts';
import { toTestRunView } from './test-run-view.ts';

export const testRunEvents: EventRules<'testRun'> = {
  view: ({ run }) => run && toTestRunView(run),

  /** The filter `job` matches the job that started the run. `group` matches its group of workers or its pipeline. */
  matches({ id, run }, { kinds: _, sees, ...wanted }) {
    if (sees !== undefined && (run === null || !sees(run.project))) return false;
    const { project, job, group, pipeline } = run ?? {};
    const facts: Readonly<Record<string, unknown>> = {
      testRun: id,
      project,
      job: job?.id,
      group: wanted.group === pipeline ? pipeline : group,
    };
    return Object.entries(wanted).every(([name, value]) => value === undefined || value === facts[name]);
  },
};
