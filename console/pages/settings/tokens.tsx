import type { VNode } from 'preact';
import { useEffect, useRef, useState } from 'preact/hooks';
import { CLUSTER_ROLES, ROLES } from '../../../src/access/grants.ts';
import type { CreatedToken, TokenUsesView, TokenView } from '../../../src/api/views/token-view.ts';
import { formatQuantity } from '../../../src/api/wording/format.ts';
import { client } from '../../api/client.ts';
import { useQuery } from '../../api/use-query.ts';
import { currentUser } from '../../api/user.ts';
import { useParameters } from '../../routing/location.ts';
import { Action } from '../../ui/action.tsx';
import { Command, commandLine } from '../../ui/command.tsx';
import { Filters } from '../../ui/filters.tsx';
import { Empty, Page } from '../../ui/page.tsx';
import { Loaded } from '../../ui/problem.tsx';
import { State } from '../../ui/state.tsx';
import { Pager, Table } from '../../ui/table.tsx';
import { Ago } from '../../ui/time.tsx';
import { CreateTokens, NewToken } from './create-token.tsx';
import { FormAction } from './form-action.tsx';
import { pageOf, POLLING_REFRESH, usePageQuery } from './paging.ts';
import { defined } from './setting.ts';

const NAMED_USES = 10;

export function TokensPage(): VNode {
  const search = useParameters()['search']?.toLowerCase() ?? '';
  const { cursor } = usePageQuery();
  const query = useQuery([], (signal) => client.tokens.list({ signal }), POLLING_REFRESH);
  const own = currentUser().id;
  // New tokens are shown by the page itself, because the row of a rotated token disappears together with its dialog.
  const [rotated, setRotated] = useState<readonly CreatedToken[]>([]);
  const matches = (token: TokenView): boolean =>
    `${sortKey(token)} ${describeRights(token)}`.toLowerCase().includes(search);
  return (
    <Page title="Tokens" actions={<CreateTokens />}>
      {rotated.map((created) => (
        <Rotated
          key={created.id}
          created={created}
          onDone={() => setRotated(rotated.filter((one) => one !== created))}
        />
      ))}
      <Filters filters={[{ name: 'search', title: 'Name, ID or rights' }]} />
      <Loaded query={query}>
        {(tokens) => {
          const { items, nextCursor } = pageOf(tokens.filter(matches), sortKey, cursor);
          return (
            <>
              <Table
                label="Tokens"
                rows={items}
                keyOf={sortKey}
                columns={[
                  {
                    title: 'Name',
                    cell: ({ id, name }) => (
                      <>
                        <span title={name}>{name}</span> {id === own && <span class="tag">yours</span>}
                      </>
                    ),
                  },
                  {
                    title: 'Rights',
                    kind: 'main',
                    cell: (token) => <span class="wrapped">{describeRights(token)}</span>,
                  },
                  { title: 'ID', isOptional: true, cell: ({ id }) => <code>{id}</code> },
                  { title: 'Expires', cell: expiryCell },
                  {
                    title: 'Actions',
                    kind: 'actions',
                    cell: (token) => (
                      <>
                        <RotateToken
                          token={token}
                          isOwn={token.id === own}
                          onRotated={(created) => setRotated((before) => [...before, created])}
                        />
                        <RevokeToken token={token} isOwn={token.id === own} />
                      </>
                    ),
                  },
                ]}
                empty={
                  <Empty title="No tokens here.">
                    <Command text="quorate token create --name ci --project NAME --role submitter" />
                  </Empty>
                }
              />
              <Pager next={nextCursor} />
            </>
          );
        }}
      </Loaded>
    </Page>
  );
}

interface RotateProps {
  readonly token: TokenView;
  readonly isOwn: boolean;
  readonly onRotated: (created: CreatedToken) => void;
}

function RotateToken({ token: { id, name }, isOwn, onRotated }: RotateProps): VNode {
  // The user's own token needs a grace period, or the login would end before the user has seen the new token.
  const grace = isOwn
    ? { value: '1h', isRequired: true, hint: 'Your login ends after this time.' }
    : { placeholder: 'revoked at once' };
  return (
    <FormAction
      label="Rotate"
      title="Rotate token"
      settings={[
        { flag: 'ttl', title: 'New token is valid for', placeholder: 'as long as the old one' },
        { flag: 'grace', title: 'Old token stays valid for', ...grace },
      ]}
      words={(flags) => ['token', 'rotate', id, ...flags]}
      run={async ({ ttl, grace: period }) => onRotated(await client.tokens.rotate(id, defined({ ttl, grace: period })))}
    >
      <p>A new token with the same rights replaces {name}. Its schedules, connections and machines continue.</p>
    </FormAction>
  );
}

function Rotated({ created, onDone }: { readonly created: CreatedToken; readonly onDone: () => void }): VNode {
  const notice = useRef<HTMLDivElement>(null);
  useEffect(() => notice.current?.focus(), []);
  return (
    <div ref={notice} class="notice good" tabIndex={-1}>
      <h2>New token for {created.name}</h2>
      <NewToken created={created} />
      <div class="actions">
        <button type="button" onClick={onDone}>
          Done
        </button>
      </div>
    </div>
  );
}

function sortKey({ name, id }: TokenView): string {
  return `${name} ${id}`;
}

function expiryCell({ expiresAt }: TokenView): VNode {
  if (expiresAt === null) return <span class="muted">never</span>;
  return Date.parse(expiresAt) <= Date.now() ? <State state="expired" /> : <Ago time={expiresAt} />;
}

function describeRights({ scopes, grants = [], runners, workers }: TokenView): string {
  if (runners !== undefined) return 'gitlab-runner';
  if (workers !== undefined) {
    const left = workers.uses === undefined ? '' : `, ${formatQuantity(workers.uses - workers.used, 'use')} left`;
    return `workers of pool ${workers.pool} for ${workers.projects?.join(', ') ?? 'all projects'} (${workers.present} now${left})`;
  }
  const inProjects = grants.map(({ projects, scopes: granted, ...limits }) => {
    const limited = Object.entries(limits).map(([name, limit]) => `${name}: ${[limit].flat().join(', ')}`);
    return `${describeScopes(granted, ROLES)} in ${projects.join(', ')}${limited.length === 0 ? '' : ` (${limited.join('; ')})`}`;
  });
  return [...(scopes.length === 0 ? [] : [describeScopes(scopes, CLUSTER_ROLES)]), ...inProjects].join('; ');
}

/** Returns the role that has exactly these scopes, or else the scopes. */
function describeScopes(scopes: readonly string[], roles: Readonly<Record<string, readonly string[]>>): string {
  const text = scopes.toSorted().join(' ');
  return Object.entries(roles).find(([, own]) => own.toSorted().join(' ') === text)?.[0] ?? text;
}

function RevokeToken({ token: { id, name }, isOwn }: { readonly token: TokenView; readonly isOwn: boolean }): VNode {
  return (
    <Action
      label="Revoke"
      title="Revoke token"
      kind="danger"
      command={({ created }) =>
        commandLine(['token', 'revoke', id, ...(created === undefined ? [] : ['--with-created'])])
      }
      run={({ created }) => client.tokens.revoke(id, { created: created === undefined ? 'keep' : 'revoke' })}
    >
      <p>Requests with the token {name} are refused from now on.</p>
      {isOwn && <p class="notice bad">You are logged in with this token, and will be logged out.</p>}
      <Consequences id={id} />
    </Action>
  );
}

function Consequences({ id }: { readonly id: string }): VNode {
  const [created, setCreated] = useState<'keep' | 'revoke'>('keep');
  const query = useQuery([id, created], (signal) => client.tokens.uses(id, { created, signal }));
  return (
    <>
      <label class="row">
        <input
          type="checkbox"
          name="created"
          onChange={({ currentTarget }) => setCreated(currentTarget.checked ? 'revoke' : 'keep')}
        />
        Also revoke the tokens created with it
      </label>
      <Loaded query={query}>
        {(uses) => {
          const lines = describeUses(uses);
          if (lines.length === 0) return <p>No schedule, pipeline, connection or machine depends on it.</p>;
          return (
            <div class="notice warn">
              <p class="strong">This would stop:</p>
              {lines.map((line) => (
                <p>{line}</p>
              ))}
              <p>To keep them running, rotate the token instead.</p>
            </div>
          );
        }}
      </Loaded>
    </>
  );
}

function describeUses({ schedules, pipelines, gitlabConnections, repositories, runners }: TokenUsesView): string[] {
  const kinds = {
    schedule: schedules.map(({ name, project }) => `${name} (${project})`),
    pipeline: pipelines,
    'GitLab connection': gitlabConnections,
    'repository connection': repositories,
    machine: runners,
  };
  return Object.entries(kinds)
    .filter(([, names]) => names.length > 0)
    .map(
      ([noun, names]) =>
        `${formatQuantity(names.length, noun)}: ${names.slice(0, NAMED_USES).join(', ')}${names.length > NAMED_USES ? ', …' : ''}`,
    );
}
