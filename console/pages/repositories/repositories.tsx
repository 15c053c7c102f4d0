import type { VNode } from 'preact';
import type { RepositoryView } from '../../../src/api/views/generated-layer-types.ts';
import { client } from '../../api/client.ts';
import { useQuery } from '../../api/use-query.ts';
import { pathTo } from '../../routing/location.ts';
import { Command } from '../../ui/command.tsx';
import { Empty, Page } from '../../ui/page.tsx';
import { Loaded } from '../../ui/problem.tsx';
import { State } from '../../ui/state.tsx';
import { type Column, Table } from '../../ui/table.tsx';
import { Deployments } from './deployments.tsx';

/** Repositories and their events change without an event of the API. */
export const POLLED = { everyMs: 3000 };

const COLUMNS: readonly Column<RepositoryView>[] = [
  { title: 'State', cell: (repository) => <RepositoryState repository={repository} /> },
  { title: 'Repository', kind: 'main', cell: ({ id, name }) => <a href={pathTo(['repositories', id])}>{name}</a> },
  { title: 'Project', cell: ({ project }) => project },
  { title: 'Problem', isOptional: true, cell: ({ problem }) => problem },
];

export function RepositoriesPage(): VNode {
  const repositories = useQuery([], (signal) => client.call('GET /v1/repositories', { signal }), POLLED);
  const empty = (
    <Empty title="No connected repositories">
      <p>Connect one of Gitea, Forgejo or GitHub, so that each push starts its pipeline:</p>
      <Command text="quorate repo connect https://git.example.org/shop/app" />
    </Empty>
  );
  return (
    <Page title="Repositories">
      <Loaded query={repositories}>
        {({ items }) => (
          <Table label="Repositories" rows={items} keyOf={({ id }) => id} columns={COLUMNS} empty={empty} />
        )}
      </Loaded>
      <Deployments filter={{}} />
    </Page>
  );
}

export function RepositoryState({ repository: { problem } }: { readonly repository: RepositoryView }): VNode {
  return problem === null ? <State state="connected" tone="good" /> : <State state="failing" tone="bad" />;
}
