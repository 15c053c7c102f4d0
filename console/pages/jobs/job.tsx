import type { VNode } from 'preact';
import { useEffect, useState } from 'preact/hooks';
import type { JobView } from '../../../src/api/views/job-view.ts';
import { isDebugCopy } from '../../../src/jobs/debug-copy.ts';
import { onChange } from '../../api/changes.ts';
import { client } from '../../api/client.ts';
import { useQuery } from '../../api/use-query.ts';
import { can } from '../../api/user.ts';
import { LogView } from '../../logs/log-view.tsx';
import { navigate, pathTo, useLocation } from '../../routing/location.ts';
import { jobTitle } from '../../shared/job-table.tsx';
import { RunAgain } from '../../shared/submit-job.tsx';
import { WhyWaiting } from '../../shared/why-waiting.tsx';
import { Action } from '../../ui/action.tsx';
import { commandLine } from '../../ui/command.tsx';
import { Empty, Page, Tabs } from '../../ui/page.tsx';
import { Loaded } from '../../ui/problem.tsx';
import { State } from '../../ui/state.tsx';
import { Artifacts } from './artifacts.tsx';
import { Definition, useDefinition } from './definition.tsx';
import { Attempts, JobFacts } from './job-facts.tsx';
import { originOf } from './job-origin.ts';

const TRAIL = [['Jobs', pathTo(['jobs'])]] as const;

export function JobPage({ id }: { readonly id: string }): VNode {
  const query = useQuery(['job', id], (signal) => client.jobs.get(id, { signal }), {
    on: (event) => event.kind === 'job' && event.job?.id === id,
  });
  const { value: job } = query;
  const [isDeleted, setDeleted] = useState(false);
  useEffect(
    () =>
      onChange((event) => {
        if (event?.kind === 'job' && event.subject === id && event.job === null) setDeleted(true);
      }),
    [id],
  );
  if (isDeleted) {
    return (
      <Page title="Job" trail={TRAIL}>
        <Empty title="This job was deleted" />
      </Page>
    );
  }
  return (
    <Page
      title={job === undefined ? 'Job' : jobTitle(job)}
      trail={TRAIL}
      status={job && <State state={job.state} />}
      actions={job && <JobActions job={job} />}
    >
      <Loaded query={query}>{(loaded) => <Details job={loaded} />}</Loaded>
    </Page>
  );
}

function Details({ job }: { readonly job: JobView }): VNode {
  const { id, state, reason, attempts } = job;
  const definition = useDefinition(job);
  const wanted = Number(useLocation().searchParams.get('attempt'));
  const attempt = attempts.find((one) => one.attempt === wanted)?.attempt;
  const earlier = attempt !== undefined && attempt !== attempts.at(-1)?.attempt && (
    <p>
      This is attempt {attempt} of {attempts.length}. <a href={pathTo(['jobs', id])}>Show the latest</a>
    </p>
  );
  return (
    <>
      <JobFacts job={job} definition={definition.value ?? null} />
      <WhyWaiting job={job} />
      {reason !== null && state !== 'succeeded' && (
        <p class={state === 'cancelled' ? 'notice off' : 'notice bad'}>{reason}</p>
      )}
      {earlier}
      <Tabs
        tabs={[
          { id: 'log', title: 'Log', content: () => <LogView job={job} attempt={attempt} /> },
          attempts.length > 0 && {
            id: 'attempts',
            title: `Attempts (${attempts.length})`,
            content: () => <Attempts job={job} />,
          },
          { id: 'artifacts', title: 'Artifacts', content: () => <Artifacts job={job} attempt={attempt} /> },
          { id: 'children', title: 'Children', content: () => <Lazy load={() => children(id)} /> },
          { id: 'definition', title: 'Definition', content: () => <Definition job={job} definition={definition} /> },
          state === 'running' &&
            can('jobs:write', job.project) && {
              id: 'terminal',
              title: 'Terminal',
              content: () => <Lazy load={() => terminal(job)} />,
            },
          job.finalAt !== null &&
            !isDebugCopy(job.spec) &&
            can('jobs:write', job.project) && {
              id: 'debug',
              title: 'Debug',
              content: () => <Lazy load={() => debug(job)} />,
            },
        ]}
      />
    </>
  );
}

/** Shows the content of a tab whose code is loaded only when it is opened. */
function Lazy({ load }: { readonly load: () => Promise<VNode> }): VNode {
  return <Loaded query={useQuery([], load)}>{(content) => content}</Loaded>;
}

async function children(id: string): Promise<VNode> {
  const { Children } = await import('./children.tsx');
  return <Children id={id} />;
}

async function terminal(job: JobView): Promise<VNode> {
  const { Terminal } = await import('../../logs/terminal.tsx');
  return <Terminal job={job} />;
}

async function debug(job: JobView): Promise<VNode> {
  const { Debugger } = await import('../../logs/terminal.tsx');
  return <Debugger job={job} />;
}

function JobActions({ job }: { readonly job: JobView }): VNode | null {
  if (!can('jobs:write', job.project)) return null;
  const { id, state, finalAt } = job;
  const retry = async (): Promise<void> => {
    await client.jobs.retry(id);
    navigate(pathTo(['jobs', id]), 'replace');
  };
  const cancel = async (): Promise<void> => {
    await client.jobs.cancel(id);
  };
  const remove = async (): Promise<void> => {
    await client.jobs.delete(id);
    navigate(pathTo(['jobs']), 'replace');
  };
  return (
    <>
      {finalAt !== null && state !== 'succeeded' && (
        <Action label="Retry" kind="primary" command={commandLine(['job', 'retry', id])} run={retry}>
          <p>Starts another attempt of this job. The earlier attempts and their logs are kept.</p>
        </Action>
      )}
      {/* A copy would lose the limits of the ref, such as those of a fork, and the order of deployments. */}
      {originOf(job).kind === 'submitted' && <RunAgain job={job} />}
      {finalAt === null && (
        <Action
          label="Cancel"
          title="Cancel job"
          kind="danger"
          command={commandLine(['job', 'cancel', id])}
          run={cancel}
        >
          <p>Stops this job and its children.</p>
        </Action>
      )}
      {finalAt !== null && (
        <Action
          label="Delete"
          title="Delete job"
          kind="danger"
          command={commandLine(['job', 'delete', id])}
          run={remove}
        >
          <p>Deletes this job with its logs and artifacts. This cannot be undone.</p>
        </Action>
      )}
    </>
  );
}
