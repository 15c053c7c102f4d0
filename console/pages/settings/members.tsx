import type { VNode } from 'preact';
import type { ClusterView, MemberView } from '../../../src/api/views/cluster-view.ts';
import { formatNumber, formatQuantity } from '../../../src/api/wording/format.ts';
import { shortenIds, shortId } from '../../../src/base/object-names.ts';
import { readMachineNames } from '../../../src/client/find-objects.ts';
import { client } from '../../api/client.ts';
import { useQuery } from '../../api/use-query.ts';
import { can } from '../../api/user.ts';
import { Command } from '../../ui/command.tsx';
import { WithManualLinks } from '../../ui/manual-links.tsx';
import { Facts, Page, Section } from '../../ui/page.tsx';
import { Loaded } from '../../ui/problem.tsx';
import { State } from '../../ui/state.tsx';
import { Pager, Table } from '../../ui/table.tsx';
import { Ago } from '../../ui/time.tsx';
import { ClusterActions, MemberActions, RaiseLevel } from './member-actions.tsx';
import { pageOf, POLLING_REFRESH, usePageQuery } from './paging.ts';

const DESIRED_ROLE_TEXTS = { voter: 'pinned as voter', learner: 'pinned as learner', leave: 'leaving' };
const SEVERE_WARNINGS = new Set(['quorumLost', 'stateDiffers']);

export function MembersPage(): VNode {
  const query = useQuery([], readCluster, { ...POLLING_REFRESH, on: ({ kind }) => kind === 'member' });
  const { value } = query;
  return (
    <Page title="Members" actions={value && can('cluster:write') && <ClusterActions cluster={value} />}>
      <Loaded query={query}>{(cluster) => <Cluster cluster={cluster} />}</Loaded>
    </Page>
  );
}

/**
 * Reads the cluster's status, and falls back to the node's own view. The page matters most when there is no leader, and
 * then only that view can be read.
 */
async function readCluster(signal: AbortSignal): Promise<ClusterView> {
  const own = await client.cluster.get({ consistency: 'stale', signal });
  return own.leader === null ? own : client.cluster.get({ signal }).catch(() => own);
}

function Cluster({ cluster }: { readonly cluster: ClusterView }): VNode {
  const { members, leader, settings, faultTolerance, warnings, nodeWarnings = [], advice = [] } = cluster;
  const { items, nextCursor } = pageOf(members, ({ id }) => id, usePageQuery().cursor);
  const { value: names } = useQuery(
    members.map(({ id }) => id),
    async (signal) => (can('runners:read') ? readMachineNames(client, { consistency: 'stale', signal }) : undefined),
  );
  const notes = [...warnings, ...nodeWarnings, ...advice];
  return (
    <>
      {warnings.map(({ code, detail }) => (
        <p class={SEVERE_WARNINGS.has(code) ? 'notice bad' : 'notice warn'}>
          <WithManualLinks text={shortenIds(detail)} />
        </p>
      ))}
      <Upgrade cluster={cluster} />
      <Facts
        facts={{
          'Fault tolerance':
            leader === null ? (
              <State state="no leader" tone="bad" />
            ) : (
              <State
                state={
                  faultTolerance > 0
                    ? `survives the loss of ${formatQuantity(faultTolerance, 'voter')}`
                    : 'no voter may fail'
                }
                tone={faultTolerance > 0 ? 'good' : 'warn'}
              />
            ),
          Voters: `${members.filter(({ role }) => role === 'voter').length} of ${settings.voters} desired`,
          Level: cluster.level,
          Term: cluster.term,
          'Committed entries': formatNumber(cluster.commitIndex),
          Cluster: <code>{cluster.clusterId}</code>,
        }}
      />
      <Table
        label="Members"
        rows={items}
        keyOf={({ id }) => id}
        columns={[
          { title: 'Member', cell: ({ id }) => <code title={id}>{shortId(id)}</code> },
          { title: 'Name', isOptional: true, cell: ({ id }) => names?.get(id) },
          { title: 'Health', cell: ({ health }) => <State state={health} /> },
          { title: 'Role', kind: 'main', cell: (member) => roleOf(member, cluster) },
          {
            title: 'Address',
            isOptional: true,
            cell: ({ http, addresses }) => <span title={addresses.join('\n')}>{http}</span>,
          },
          {
            title: 'Lag',
            isOptional: true,
            kind: 'number',
            cell: ({ lag }) => (lag === null ? 'unknown' : formatQuantity(lag, 'entry', 'entries')),
          },
          {
            title: 'Seen',
            isOptional: true,
            cell: ({ lastSeen }) => (lastSeen === null ? 'unknown' : <Ago time={lastSeen} />),
          },
          { title: 'Version', cell: ({ version }) => version },
          can('cluster:write') && {
            title: 'Actions',
            kind: 'actions',
            cell: (member) => <MemberActions member={member} cluster={cluster} />,
          },
        ]}
      />
      <Pager next={nextCursor} />
      {notes.length > warnings.length && (
        <Section title="Configuration warnings">
          <div class="panel stack wrapped">
            {[...Map.groupBy(notes.slice(warnings.length), ({ detail }) => detail)].map(([detail, same]) => (
              <p>
                <WithManualLinks text={shortenIds(detail)} />{' '}
                <small>{same.flatMap(({ member }) => (member === null ? [] : shortId(member))).join(', ')}</small>
              </p>
            ))}
          </div>
        </Section>
      )}
      {can('admin') && (
        <Section title="Backup">
          <p class="muted">
            This writes the state and the content of the cluster to a folder. Secrets are included only with a
            passphrase.
          </p>
          <Command text="quorate backup --full backups" />
        </Section>
      )}
    </>
  );
}

function Upgrade({ cluster: { upgrade = null } }: { readonly cluster: ClusterView }): VNode | null {
  if (upgrade === null) return null;
  const { level, tooOld, at } = upgrade;
  if (tooOld.length > 0)
    return (
      <p class="notice warn">
        Level {level} needs a newer version on {tooOld.map(shortId).join(', ')}.
      </p>
    );
  return (
    <div class="notice active">
      <p>
        All members support level {level}.{' '}
        {at !== null && (
          <>
            It is enabled automatically <Ago time={at} />.
          </>
        )}
      </p>
      <div>{can('cluster:write') && <RaiseLevel level={level} />}</div>
    </div>
  );
}

function roleOf({ id, role, wish }: MemberView, { leader, node }: ClusterView): VNode {
  return (
    <>
      {id === leader ? <span class="strong">leader</span> : role}{' '}
      {wish !== null && <span class="tag">{DESIRED_ROLE_TEXTS[wish]}</span>}{' '}
      {id === node && <span class="tag">serves this page</span>}
    </>
  );
}
