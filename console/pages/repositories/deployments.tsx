import type { VNode } from 'preact';
import type { DeploymentView } from '../../../src/api/views/generated-layer-types.ts';
import { client } from '../../api/client.ts';
import { useQuery } from '../../api/use-query.ts';
import { pathTo } from '../../routing/location.ts';
import { Commit } from '../../shared/commit.tsx';
import { Section } from '../../ui/page.tsx';
import { Problem } from '../../ui/problem.tsx';
import { type Column, Table } from '../../ui/table.tsx';
import { Ago } from '../../ui/time.tsx';

const MOST_DEPLOYMENTS = 200;

const COLUMNS: readonly Column<DeploymentView>[] = [
  {
    title: 'Environment',
    kind: 'main',
    cell: ({ pipeline, environment }) => <a href={pathTo(['pipelines', pipeline])}>{environment}</a>,
  },
  { title: 'Repository', cell: ({ repository }) => repository },
  { title: 'Ref', isOptional: true, cell: ({ ref }) => ref },
  {
    title: 'Commit',
    cell: ({ commit, localChanges }) => commit !== null && <Commit sha={commit} hasLocalChanges={localChanges} />,
  },
  { title: 'Project', isOptional: true, cell: ({ project }) => project },
  { title: 'Deployed', kind: 'number', cell: ({ endedAt }) => <Ago time={endedAt} /> },
];

interface Props {
  readonly filter: { readonly project?: string; readonly repository?: string };
}

/** Lists the last deployment of each environment, if there are any. */
export function Deployments({ filter }: Props): VNode | null {
  const query = { ...filter, limit: MOST_DEPLOYMENTS };
  const { value, error } = useQuery([query], (signal) => client.call('GET /v1/deployments', { query, signal }), {
    on: ({ kind }) => kind === 'pipeline',
  });
  if (value === undefined || value.items.length === 0) return error === null ? null : <Problem error={error} />;
  return (
    <Section title="Last deployments">
      <Table label="Last deployments" rows={value.items} keyOf={({ job }) => job} columns={COLUMNS} />
    </Section>
  );
}
