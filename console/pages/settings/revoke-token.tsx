import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import type { TokenUsesView, TokenView } from '../../../src/api/views/token-view.ts';
import { client } from '../../api/client.ts';
import { useQuery } from '../../api/use-query.ts';
import { Action } from '../../ui/action.tsx';
import { commandLine } from '../../ui/command.tsx';
import { countOf } from '../../ui/format.ts';
import { Loaded } from '../../ui/problem.tsx';

const NAMED_USES = 10;

export function RevokeToken({
  token: { id, name },
  isOwn,
}: {
  readonly token: TokenView;
  readonly isOwn: boolean;
}): VNode {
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

function describeUses({ schedules, pipelines, gitlabConnections, runners }: TokenUsesView): string[] {
  const kinds = {
    schedule: schedules.map(({ name, project }) => `${name} (${project})`),
    pipeline: pipelines,
    'GitLab connection': gitlabConnections,
    machine: runners,
  };
  return Object.entries(kinds)
    .filter(([, names]) => names.length > 0)
    .map(
      ([noun, names]) =>
        `${countOf(names.length, noun)}: ${names.slice(0, NAMED_USES).join(', ')}${names.length > NAMED_USES ? ', …' : ''}`,
    );
}
