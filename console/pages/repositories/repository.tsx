import type { VNode } from 'preact';
import type { RepositoryEventView, RepositoryView } from '../../../src/api/views/generated-layer-types.ts';
import { describeEventState, describeEventSubject } from '../../../src/api/wording/describe-repository-event.ts';
import { client } from '../../api/client.ts';
import { useQuery } from '../../api/use-query.ts';
import { can } from '../../api/user.ts';
import { pathTo, useParameters } from '../../routing/location.ts';
import { Action } from '../../ui/action.tsx';
import { commandLine } from '../../ui/command.tsx';
import { Empty, Facts, Page, Section } from '../../ui/page.tsx';
import { Loaded } from '../../ui/problem.tsx';
import { type Column, Table } from '../../ui/table.tsx';
import { Ago } from '../../ui/time.tsx';
import { WebLink } from '../../ui/web-link.tsx';
import { Deployments } from './deployments.tsx';
import { POLLED, RepositoryState } from './repositories.tsx';

const PAGE_EVENTS = 50;

const COLUMNS: readonly Column<RepositoryEventView>[] = [
  { title: 'Ref', cell: describeEventSubject },
  { title: 'Result', kind: 'main', cell: (event) => <EventResult event={event} /> },
  { title: 'Action', cell: (event) => <EventAction event={event} /> },
  { title: 'Cause', isOptional: true, cell: ({ cause }) => cause },
  { title: 'Received', kind: 'number', isOptional: true, cell: ({ createdAt }) => <Ago time={createdAt} /> },
];

interface EventProps {
  readonly event: RepositoryEventView;
}

export function RepositoryPage({ id }: { readonly id: string }): VNode {
  const query = useQuery([], (signal) => client.call('GET /v1/repositories', { signal }), POLLED);
  const repository = query.value?.items.find((one) => one.id === id);
  return (
    <Page
      title={repository?.name ?? 'Repository'}
      trail={[['Repositories', pathTo(['repositories'])]]}
      status={repository && <RepositoryState repository={repository} />}
    >
      <Loaded query={query}>
        {() =>
          repository === undefined ? (
            <Empty title="This repository is not connected" />
          ) : (
            <Details repository={repository} />
          )
        }
      </Loaded>
    </Page>
  );
}

function Details({
  repository: { id, name, url, project, owner, problem },
}: {
  readonly repository: RepositoryView;
}): VNode {
  const { event: linked } = useParameters();
  const request = { params: { id }, query: { limit: PAGE_EVENTS } };
  const events = useQuery(
    [id],
    (signal) => client.call('GET /v1/repositories/:id/events', { ...request, signal }),
    POLLED,
  );
  return (
    <>
      <Facts
        facts={{
          Forge: <WebLink url={url}>{url}</WebLink>,
          Project: project,
          'Runs as': owner,
          Pipelines: <a href={pathTo(['pipelines'], { project, repository: name })}>Show all</a>,
        }}
      />
      {problem !== null && <p class="notice bad">{problem}</p>}
      {linked !== undefined && <LinkedEvent id={linked} />}
      <Deployments filter={{ project, repository: name }} />
      <Section title="Last events">
        <Loaded query={events}>
          {({ items }) => (
            <Table
              label="Last events"
              rows={items}
              keyOf={(event) => event.id}
              columns={COLUMNS}
              empty={<Empty title="No events" />}
            />
          )}
        </Loaded>
      </Section>
    </>
  );
}

/** Shows the event to which a status at the forge links. */
function LinkedEvent({ id }: { readonly id: string }): VNode {
  const query = useQuery(
    [id],
    (signal) => client.call('GET /v1/repository-events/:id', { params: { id }, signal }),
    POLLED,
  );
  return (
    <Loaded query={query}>
      {(event) => (
        <Section title={describeEventSubject(event)} actions={<EventAction event={event} />}>
          <p>
            <EventResult event={event} />
          </p>
        </Section>
      )}
    </Loaded>
  );
}

function EventResult({ event }: EventProps): VNode {
  const { pipeline, job } = event;
  if (pipeline !== null) return <a href={pathTo(['pipelines', pipeline])}>{describeEventState(event)}</a>;
  return (
    <>
      {describeEventState(event)} {job !== null && <a href={pathTo(['jobs', job])}>Open the log</a>}
    </>
  );
}

function EventAction({ event }: EventProps): VNode | null {
  const { id, project, state, commit } = event;
  const params = { id };
  if (state === 'needsApproval' && can('secrets:write', project)) {
    return (
      <Action
        label="Approve"
        title="Approve commit"
        command={commandLine(['repo', 'approve', id])}
        run={async () => {
          await client.call('POST /v1/repository-events/:id/approve', { params });
        }}
      >
        <p>
          The code of the commit <code>{commit}</code> runs on the cluster{' '}
          {event.ref?.startsWith('refs/pull/')
            ? 'in isolation and without secrets'
            : 'as a protected ref, and may deploy'}
          . Review it first.
        </p>
      </Action>
    );
  }
  if (state !== 'failed' || !can('jobs:write', project)) return null;
  return (
    <Action
      label="Retry"
      title="Retry event"
      command={commandLine(['repo', 'retry', id])}
      run={async () => {
        await client.call('POST /v1/repository-events/:id/retry', { params });
      }}
    >
      <p>The cluster tries again to start the pipeline, unless the ref has moved on.</p>
    </Action>
  );
}
