import type { VNode } from 'preact';
import type { ClusterView, MemberView } from '../../../src/api/views/cluster-view.ts';
import { client } from '../../api/client.ts';
import { Action, Field, type FormValues } from '../../ui/action.tsx';
import { Command, commandLine } from '../../ui/command.tsx';
import { FormAction } from './form-action.tsx';
import { defined, parseNumberField, type FormSetting } from './setting.ts';

const ROLE_VERBS = { automatic: 'release', voter: 'add', learner: 'demote' } as const;

export function ClusterActions({ cluster }: { readonly cluster: ClusterView }): VNode {
  return (
    <>
      <FormAction
        label="Settings"
        title="Save settings"
        settings={settingsOf(cluster)}
        current={async () => ({ settings: settingsOf(await client.cluster.get()), index: null })}
        words={(flags) => ['cluster', 'set', ...flags]}
        run={async ({
          voters,
          'replace-dead-after': replaceDeadAfter,
          'upgrade-after': upgradeAfter,
          'issuer-url': url,
        }) => {
          const issuerUrl = url === 'none' ? null : url;
          await client.cluster.set(
            defined({ voters: parseNumberField(voters), replaceDeadAfter, upgradeAfter, issuerUrl }),
          );
        }}
      />
      <FormAction
        label="Add member"
        kind="primary"
        settings={[{ flag: 'ttl', title: 'Invitation is valid for', placeholder: '1h' }]}
        words={(flags) => ['cluster', 'add', ...flags]}
        run={async ({ ttl }) => {
          const { command, expiresAt } = await client.cluster.invite(defined({ ttl }));
          return (
            <>
              <p role="status">
                Run this on one new machine before {new Date(expiresAt).toLocaleString()}. It cannot be shown again.
              </p>
              <Command text={command} />
              <p>
                To make it reachable for the other nodes, add <code>--http ADDRESS:8750 --p2p ADDRESS:8751</code>.
              </p>
            </>
          );
        }}
      >
        <p>
          A new member starts as a learner, and votes once it has caught up and a voter is needed. A machine that should
          only run jobs needs a worker token instead.
        </p>
      </FormAction>
    </>
  );
}

export function RaiseLevel({ level }: { readonly level: number }): VNode {
  return (
    <Action
      label="Raise the level"
      command="quorate cluster upgrade"
      run={async () => {
        await client.cluster.upgrade();
      }}
    >
      <p>This enables the features of level {level}. After that, no member can be downgraded.</p>
    </Action>
  );
}

export function MemberActions({
  member,
  cluster,
}: {
  readonly member: MemberView;
  readonly cluster: ClusterView;
}): VNode {
  const { id, wish } = member;
  const roleIn = ({ role = 'automatic' }: FormValues): keyof typeof ROLE_VERBS => role as keyof typeof ROLE_VERBS;
  const isForced = (values: FormValues): boolean => values['force'] !== undefined && roleIn(values) === 'learner';
  return (
    <>
      {member.role === 'voter' && id !== cluster.leader && (
        <Action
          label="Make leader"
          command={commandLine(['cluster', 'transfer', id])}
          run={async () => {
            await client.cluster.transferLeadership(id);
          }}
        >
          <p>The leader hands over to {id}. Running jobs continue.</p>
        </Action>
      )}
      <Action
        label="Change role"
        command={(values) =>
          commandLine(['cluster', ROLE_VERBS[roleIn(values)], id, ...(isForced(values) ? ['--force'] : [])])
        }
        run={async (values) => {
          await client.cluster.setRole({ id, role: roleIn(values), force: isForced(values) });
        }}
      >
        <Field title="Role" hint="With automatic, the leader decides whether the member votes.">
          <select name="role">
            {Object.keys(ROLE_VERBS).map((role) => (
              <option selected={role === wish}>{role}</option>
            ))}
          </select>
        </Field>
        <Force text="Demote even without a live majority" />
      </Action>
      <Action
        label="Remove"
        title="Remove member"
        kind="danger"
        command={({ force }) => commandLine(['cluster', 'remove', id, ...(force === undefined ? [] : ['--force'])])}
        run={async ({ force }) => {
          await client.cluster.remove(id, { force: force !== undefined });
        }}
      >
        <p>The member {id} leaves the cluster permanently and stops.</p>
        {id === cluster.node && (
          <p class="notice warn">It serves this page. Afterwards, open the console at another member.</p>
        )}
        <Force text="Remove even without a live majority" />
      </Action>
    </>
  );
}

function Force({ text }: { readonly text: string }): VNode {
  return (
    <label class="row">
      <input type="checkbox" name="force" />
      {text}
    </label>
  );
}

function settingsOf({ settings }: ClusterView): FormSetting[] {
  return [
    { flag: 'voters', title: 'Desired voters', value: String(settings.voters), choices: ['1', '3', '5', '7'] },
    {
      flag: 'replace-dead-after',
      title: 'Replace a dead voter after',
      value: settings.replaceDeadAfter,
      isRequired: true,
      hint: 'A duration, automatic or never.',
    },
    {
      flag: 'upgrade-after',
      title: 'Raise the level after',
      value: settings.upgradeAfter ?? '',
      isRequired: true,
      hint: 'A duration after the last member is upgraded, or never.',
    },
    {
      flag: 'issuer-url',
      title: 'Issuer URL',
      value: settings.issuerUrl ?? '',
      placeholder: 'none',
      whenEmpty: 'none',
      hint: 'Enables identity tokens of jobs.',
    },
  ];
}
