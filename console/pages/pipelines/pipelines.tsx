import type { VNode } from 'preact';
import type { PipelineView } from '../../../src/api/views/generated-layer-types.ts';
import { client } from '../../api/client.ts';
import { useQuery } from '../../api/use-query.ts';
import { pathTo, useLocation } from '../../routing/location.ts';
import { Commit } from '../../shared/commit.tsx';
import { Command } from '../../ui/command.tsx';
import { type Filter, Filters } from '../../ui/filters.tsx';
import { Empty, Page } from '../../ui/page.tsx';
import { Loaded } from '../../ui/problem.tsx';
import { type Column, Pager, Table } from '../../ui/table.tsx';
import { Ago, Span } from '../../ui/time.tsx';
import { describeRefOfPipeline, PipelineCounts, PipelineState, pipelinePageTitle } from './pipeline-state.tsx';

const PAGE_PIPELINES = 50;

const STATUSES: readonly PipelineView['status'][] = ['running', 'manual', 'success', 'failed', 'canceled', 'skipped'];

const FILTERS: readonly Filter[] = [
  { name: 'repository', title: 'Repository' },
  { name: 'ref', title: 'Branch or tag' },
  { name: 'commit', title: 'Commit' },
  { name: 'project', title: 'Project' },
  { name: 'status', title: 'Status', choices: STATUSES },
];

const COLUMNS: readonly Column<PipelineView>[] = [
  { title: 'Status', cell: (pipeline) => <PipelineState pipeline={pipeline} /> },
  {
    title: 'Pipeline',
    kind: 'main',
    cell: (one) => <a href={pathTo(['pipelines', one.id])}>{pipelinePageTitle(one)}</a>,
  },
  { title: 'Jobs', isOptional: true, cell: (pipeline) => <PipelineCounts pipeline={pipeline} /> },
  {
    title: 'Repository',
    isOptional: true,
    cell: ({ repository }) =>
      repository !== undefined && <a href={pathTo(['pipelines'], { repository })}>{repository}</a>,
  },
  { title: 'Ref', isOptional: true, cell: describeRefOfPipeline },
  {
    title: 'Commit',
    isOptional: true,
    cell: ({ commit, localChanges }) => commit !== null && <Commit sha={commit} hasLocalChanges={localChanges} />,
  },
  { title: 'Project', isOptional: true, cell: ({ project }) => project },
  {
    title: 'Duration',
    kind: 'number',
    isOptional: true,
    cell: (one) => <Span from={one.createdAt} to={one.finishedAt} />,
  },
  { title: 'Started', kind: 'number', cell: ({ createdAt }) => <Ago time={createdAt} /> },
];

export function PipelinesPage(): VNode {
  const { searchParams } = useLocation();
  const given = [...searchParams].filter(([key]) => FILTERS.some(({ name }) => name === key));
  const cursor = searchParams.get('after');
  const query = { ...Object.fromEntries(given), limit: PAGE_PIPELINES, ...(cursor !== null && { cursor }) };
  const pipelines = useQuery([query], (signal) => client.pipelines.list(query, { signal }), {
    on: ({ kind }) => kind === 'pipeline',
  });
  const empty =
    given.length > 0 ? (
      <Empty title="No pipeline matches these filters" />
    ) : (
      <Empty title="No pipelines">
        <p>Start one in a working copy that has a .gitlab-ci.yml:</p>
        <Command text="quorate pipeline run" />
      </Empty>
    );
  return (
    <Page title="Pipelines">
      <Filters filters={FILTERS} />
      <Loaded query={pipelines}>
        {({ items, nextCursor }) => (
          <>
            <Table label="Pipelines" rows={items} keyOf={({ id }) => id} columns={COLUMNS} empty={empty} />
            <Pager next={nextCursor} />
          </>
        )}
      </Loaded>
    </Page>
  );
}
