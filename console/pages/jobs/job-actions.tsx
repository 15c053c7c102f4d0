import type { VNode } from 'preact';
import type { JobView } from '../../../src/api/views/job-view.ts';
import { client } from '../../api/client.ts';
import { can } from '../../api/rights.ts';
import { navigate, pathTo } from '../../routing/location.ts';
import { RunAgain } from '../../shared/submit-job.tsx';
import { Action } from '../../ui/action.tsx';
import { commandLine } from '../../ui/command.tsx';

export function JobActions({ job }: { readonly job: JobView }): VNode | null {
  if (!can('jobs:write', job.project)) return null;
  const { id, state, finalAt } = job;
  const retry = async (): Promise<void> => {
    await client.jobs.retry(id);
    navigate(pathTo(['jobs', id]), 'replace');
  };
  const cancel = async (): Promise<void> => void (await client.jobs.cancel(id));
  const remove = async (): Promise<void> => {
    await client.jobs.delete(id);
    navigate(pathTo(['jobs']), 'replace');
  };
  return (
    <>
      {finalAt !== null && state !== 'succeeded' && (
        <Action label="Retry" kind="primary" command={commandLine(['retry', id])} run={retry}>
          <p>Starts another attempt of this job. The earlier attempts and their logs are kept.</p>
        </Action>
      )}
      <RunAgain job={job} />
      {finalAt === null && (
        <Action label="Cancel" title="Cancel job" kind="danger" command={commandLine(['cancel', id])} run={cancel}>
          <p>Stops this job and its children.</p>
        </Action>
      )}
      {finalAt !== null && (
        <Action label="Delete" title="Delete job" kind="danger" command={commandLine(['delete', id])} run={remove}>
          <p>Deletes this job with its logs and artifacts. This cannot be undone.</p>
        </Action>
      )}
    </>
  );
}
