import type { VNode } from 'preact';
import type { SecretView } from '../../../src/api/views/secret-view.ts';
import { client } from '../../api/client.ts';
import { useQuery } from '../../api/use-query.ts';
import { can, canSomewhere, defaultProject } from '../../api/user.ts';
import { useParameters } from '../../routing/location.ts';
import { Action, Field, type FormValues } from '../../ui/action.tsx';
import { Command, commandLine } from '../../ui/command.tsx';
import { Filters } from '../../ui/filters.tsx';
import { Empty, Page } from '../../ui/page.tsx';
import { Loaded } from '../../ui/problem.tsx';
import { State } from '../../ui/state.tsx';
import { Pager, Table } from '../../ui/table.tsx';
import { Ago } from '../../ui/time.tsx';
import { pageOf, POLLING_REFRESH, usePageQuery } from './paging.ts';

export function SecretsPage(): VNode {
  const { project } = useParameters();
  const { cursor } = usePageQuery();
  const query = useQuery([project], (signal) => client.secrets.list({ project }, { signal }), POLLING_REFRESH);
  const set = (
    <Action label="Set secret" kind="primary" command={(values) => commandOf('set', values)} run={store}>
      <div class="setting-fields">
        <Field title="Name" hint="The name of the environment variable. An existing secret with this name is replaced.">
          <input name="name" required autocomplete="off" spellcheck={false} />
        </Field>
        <Field title="Project">
          <input name="project" defaultValue={project ?? defaultProject()} required />
        </Field>
      </div>
      <ValueField />
    </Action>
  );
  return (
    <Page title="Secrets" actions={canSomewhere('secrets:write') && set}>
      <p class="muted">
        Jobs that name a secret of their project get it as an environment variable. Values are never shown.
      </p>
      <Filters filters={[{ name: 'project', title: 'Project' }]} />
      <Loaded query={query}>
        {(secrets) => {
          const { items, nextCursor } = pageOf(secrets, sortKey, cursor);
          return (
            <>
              <Table
                label="Secrets"
                rows={items}
                keyOf={sortKey}
                columns={[
                  {
                    title: 'Name',
                    kind: 'main',
                    cell: ({ name, state }) => (
                      <>
                        {state === 'lost' && <State state="lost" />} <code>{name}</code>
                      </>
                    ),
                  },
                  { title: 'Project', cell: (secret) => secret.project },
                  { title: 'Created', isOptional: true, cell: ({ createdAt }) => <Ago time={createdAt} /> },
                  { title: 'Changed', isOptional: true, cell: ({ changedAt }) => <Ago time={changedAt} /> },
                  {
                    title: 'Actions',
                    kind: 'actions',
                    cell: (secret) => can('secrets:write', secret.project) && <SecretActions secret={secret} />,
                  },
                ]}
                empty={
                  <Empty title="No secrets here.">
                    {canSomewhere('secrets:write') && <Command text="quorate secret set NPM_TOKEN" />}
                  </Empty>
                }
              />
              {secrets.some(({ state }) => state === 'lost') && (
                <p class="notice warn">Values were lost when the cluster was restored from a backup. Replace them.</p>
              )}
              <Pager next={nextCursor} />
            </>
          );
        }}
      </Loaded>
    </Page>
  );
}

function SecretActions({ secret: { name, project } }: { readonly secret: SecretView }): VNode {
  return (
    <>
      <Action
        label="Replace"
        title="Replace secret"
        command={commandOf('set', { name, project })}
        run={({ value }) => store({ name, project, value })}
      >
        <ValueField />
      </Action>
      <Action
        label="Delete"
        title="Delete secret"
        kind="danger"
        command={commandOf('delete', { name, project })}
        run={() => client.secrets.delete({ name, project })}
      >
        <p>
          Jobs of {project} that need {name} and have not started will fail.
        </p>
      </Action>
    </>
  );
}

/**
 * Shows the field for a secret's value. Spell checking is off, because some browsers send the text elsewhere for it.
 */
function ValueField(): VNode {
  return (
    <Field title="Value" hint="The value cannot be read again. The command below prompts for it.">
      <textarea name="value" rows={3} required autocomplete="off" autocapitalize="off" spellcheck={false} />
    </Field>
  );
}

function sortKey({ project, name }: SecretView): string {
  return `${project} ${name}`;
}

function commandOf(verb: string, { name = '', project = '' }: FormValues): string {
  return commandLine(['secret', verb, name.trim() || 'NAME', '--project', project.trim()]);
}

/** Stores a secret. As on the command line, a single line loses the newline that was copied with it. */
async function store({ name = '', project = '', value = '' }: FormValues): Promise<void> {
  await client.secrets.set({ name: name.trim(), project: project.trim() }, value.replace(/^([^\n]*)\n$/, '$1'));
}
