import type { VNode } from 'preact';
import type { InvocationView } from '../../../src/api/views/generated-layer-types.ts';
import { client } from '../../api/client.ts';
import { useQuery } from '../../api/use-query.ts';
import { pathTo, useParameters } from '../../routing/location.ts';
import { Filters } from '../../ui/filters.tsx';
import { Empty, Page } from '../../ui/page.tsx';
import { Loaded } from '../../ui/problem.tsx';
import { Pager, Table } from '../../ui/table.tsx';
import { Ago, Duration } from '../../ui/time.tsx';
import { BazelCommand, BuildState, CacheHits, POLL_MS, buildPageTitle } from './build-facts.tsx';

const PAGE_SIZE = 50;
const STATES: readonly InvocationView['state'][] = ['running', 'succeeded', 'failed', 'ended'];

export function BuildsPage(): VNode {
  const { id, project, job, after, ...others } = useParameters();
  const filter = { id, project, job, state: STATES.find((one) => one === others['state']) };
  const builds = useQuery(
    [filter, after],
    (signal) => client.invocations.list({ ...filter, cursor: after, limit: PAGE_SIZE }, { signal }),
    { everyMs: POLL_MS },
  );
  const empty = Object.values(filter).some(Boolean) ? (
    <Empty title="No build matches these filters." />
  ) : (
    <Empty title="No builds yet">
      <BazelCommand />
    </Empty>
  );
  return (
    <Page title="Builds">
      <Filters
        filters={[
          { name: 'id', title: 'Invocation id' },
          { name: 'project', title: 'Project' },
          { name: 'state', title: 'State', choices: STATES },
        ]}
      />
      <Loaded query={builds}>
        {({ items, nextCursor }) => (
          <>
            <BuildTable builds={items} empty={empty} />
            <Pager next={nextCursor} />
          </>
        )}
      </Loaded>
    </Page>
  );
}

export function BuildTable({
  builds,
  empty,
}: {
  readonly builds: readonly InvocationView[];
  readonly empty?: VNode;
}): VNode {
  return (
    <Table
      label="Builds"
      rows={builds}
      keyOf={({ id, project }) => `${id} ${project}`}
      empty={empty}
      columns={[
        { title: 'State', cell: (build) => <BuildState build={build} /> },
        {
          title: 'Command',
          kind: 'main',
          cell: (build) => (
            <a href={pathTo(['builds', build.id], { project: build.project })}>{buildPageTitle(build)}</a>
          ),
        },
        { title: 'Project', isOptional: true, cell: ({ project }) => project },
        { title: 'User', isOptional: true, cell: ({ user }) => user },
        { title: 'Cache hits', isOptional: true, cell: (build) => <CacheHits build={build} /> },
        { title: 'Duration', kind: 'number', isOptional: true, cell: (build) => <Duration of={build} /> },
        { title: 'Started', kind: 'number', cell: ({ startedAt }) => <Ago time={startedAt} /> },
      ]}
    />
  );
}
