import type { VNode } from 'preact';
import type { GroupView } from '../../../src/api/views/group-view.ts';
import { shortId } from '../../../src/base/object-names.ts';
import { client } from '../../api/client.ts';
import { useQuery } from '../../api/use-query.ts';
import { pathTo, useLocation } from '../../routing/location.ts';
import { StateCounts } from '../../shared/state-counts.tsx';
import { Command } from '../../ui/command.tsx';
import { Empty, Page } from '../../ui/page.tsx';
import { Loaded } from '../../ui/problem.tsx';
import { type Column, Pager, Table } from '../../ui/table.tsx';
import { Ago, Span } from '../../ui/time.tsx';
import { GroupState } from './group-state.tsx';

const PAGE_GROUPS = 50;

const COLUMNS: readonly Column<GroupView>[] = [
  { title: 'State', cell: (group) => <GroupState group={group} /> },
  { title: 'Group', kind: 'main', cell: ({ id, name }) => <a href={pathTo(['groups', id])}>{name ?? shortId(id)}</a> },
  { title: 'Jobs', isOptional: true, cell: ({ counts }) => <StateCounts counts={counts} /> },
  { title: 'Project', isOptional: true, cell: ({ project }) => project },
  {
    title: 'Duration',
    kind: 'number',
    isOptional: true,
    cell: (group) => <Span from={group.createdAt} to={group.finishedAt} />,
  },
  { title: 'Created', kind: 'number', cell: ({ createdAt }) => <Ago time={createdAt} /> },
];

export function GroupsPage(): VNode {
  const cursor = useLocation().searchParams.get('after');
  const query = { limit: PAGE_GROUPS, ...(cursor !== null && { cursor }) };
  const groups = useQuery([query], (signal) => client.groups.list(query, { signal }), {
    on: (event) => event.kind === 'group' || (event.kind === 'job' && (event.job?.group ?? null) !== null),
  });
  const empty = (
    <Empty title="No groups">
      <p>A group holds jobs that you wait for or cancel together.</p>
      <Command text={'quorate submit --group "$(quorate group create)" -- echo hello'} />
    </Empty>
  );
  return (
    <Page title="Groups">
      <Loaded query={groups}>
        {({ items, nextCursor }) => (
          <>
            <Table label="Groups" rows={items} keyOf={({ id }) => id} columns={COLUMNS} empty={empty} />
            <Pager next={nextCursor} />
          </>
        )}
      </Loaded>
    </Page>
  );
}
