import type { VNode } from 'preact';
import { AUDIT_KINDS } from '../../../src/access/audit/entry.ts';
import { normalizeTime } from '../../../src/base/normalize-time.ts';
import type { AuditEntryView } from '../../../src/api/views/audit-view.ts';
import type { Page as ListPage } from '../../../src/api/views/views.ts';
import { formatNumber, formatQuantity, inWords } from '../../../src/api/wording/format.ts';
import { parseDuration } from '../../../src/base/units.ts';
import { client } from '../../api/client.ts';
import { useQuery } from '../../api/use-query.ts';
import { pathWith, useParameters } from '../../routing/location.ts';
import { fillPage } from '../../shared/fill-page.ts';
import { Action } from '../../ui/action.tsx';
import { Command, commandLine } from '../../ui/command.tsx';
import { type Filter, Filters } from '../../ui/filters.tsx';
import { Empty, Page } from '../../ui/page.tsx';
import { Loaded } from '../../ui/problem.tsx';
import { State } from '../../ui/state.tsx';
import { Pager, Table } from '../../ui/table.tsx';
import { Ago } from '../../ui/time.tsx';
import { PAGE_ROWS, POLLING_REFRESH } from './paging.ts';
import type { GivenSettings } from './setting.ts';

/** The names of the filters are also those of the command's flags and of the API's parameters. */
const FILTERS: readonly Filter[] = [
  { name: 'principal', title: 'Who' },
  { name: 'object', title: 'Object' },
  { name: 'kind', title: 'Kind', choices: AUDIT_KINDS },
  { name: 'outcome', title: 'Outcome', choices: ['allowed', 'refused'] },
];
const FURTHER: readonly Filter[] = [
  { name: 'action', title: 'Action, e.g. setQueue' },
  { name: 'project', title: 'Project' },
  { name: 'since', title: 'Since, e.g. 24h' },
  { name: 'until', title: 'Until, e.g. 1h' },
];

export function AuditPage(): VNode {
  const { after, ...parameters } = useParameters();
  const chosen = Object.entries(parameters).filter(([name]) =>
    [...FILTERS, ...FURTHER].some((one) => one.name === name),
  );
  const query = useQuery(
    [chosen, after],
    (signal) => readPage(Object.fromEntries(chosen), after, signal),
    after === undefined ? POLLING_REFRESH : {},
  );
  return (
    <Page
      title="Audit log"
      actions={
        <Action label="Verify" title="Verify audit log" command="quorate audit verify" run={verify}>
          <p>Reads all entries and checks by their hashes that none was altered or removed.</p>
        </Action>
      }
    >
      <Filters filters={FILTERS} further={FURTHER} />
      <Loaded query={query}>
        {({ items, nextCursor }) => (
          <>
            <Table
              label="Entries"
              rows={items}
              keyOf={({ hash }) => hash}
              columns={[
                { title: 'Time', cell: ({ at }) => <Ago time={at} /> },
                { title: 'Action', cell: actionOf },
                {
                  title: 'Who',
                  cell: ({ principal, token }) => (
                    <a href={pathWith({ principal, after: null })} title={`${principal} ${token ?? ''}`}>
                      {principal}
                    </a>
                  ),
                },

                { title: 'Object', kind: 'main', cell: objectOf },
                { title: 'Project', cell: ({ project }) => project },
                { title: 'Address', isOptional: true, cell: ({ address }) => address },
                { title: 'Outcome', cell: outcomeOf },
              ]}
              empty={
                <Empty
                  title={
                    nextCursor === null
                      ? 'No entry matches.'
                      : 'No entry in this part of the log matches. The next page has older ones.'
                  }
                />
              }
            />
            <Pager next={nextCursor} />
          </>
        )}
      </Loaded>
      <Command text={commandLine(['audit', 'list', ...chosen.flatMap(([name, value = '']) => [`--${name}`, value])])} />
    </Page>
  );
}

function readPage(
  { since, until, ...filter }: GivenSettings,
  after: string | undefined,
  signal: AbortSignal,
): Promise<ListPage<AuditEntryView>> {
  const query = { ...filter, since: timeOf(since), until: timeOf(until) };
  return fillPage(after, PAGE_ROWS, (part) => client.audit.list({ ...query, ...part }, { signal }));
}

/** Converts a time, or a duration before now, to the ISO format. */
function timeOf(text: string | undefined): string | undefined {
  if (text === undefined) return undefined;
  const at = /^\d{4}-/.test(text) ? Date.parse(normalizeTime(text)) : Date.now() - parseDuration(text);
  if (Number.isNaN(at)) throw new Error(`"${text}" is not a time such as 2030-01-31T08:00:00Z.`);
  return new Date(at).toISOString();
}

function actionOf({ action, refused }: AuditEntryView): VNode {
  return (
    <>
      {refused !== null && <State state="refused" isCompact />} {action}
    </>
  );
}

function outcomeOf({ refused }: AuditEntryView): VNode {
  if (refused === null) return <span class="muted">allowed</span>;
  return <State state={`refused: ${refused}`} tone="bad" />;
}

function objectOf({ kind, objects, through, count }: AuditEntryView): VNode {
  const text = `${objects.join(' ')}${through === null ? '' : ` to ${through}`}`;
  return (
    <span title={text}>
      <span class="muted">
        {inWords(kind)}
        {count > 1 && ` (${formatNumber(count)})`}
      </span>{' '}
      {text}
    </span>
  );
}

async function verify(): Promise<VNode> {
  const { verifyAudit } = await import('../../../src/client/resources/verify-audit.ts');
  const { checked, faults } = await verifyAudit(client.audit);
  if (faults.length > 0)
    throw new Error(
      faults.map(({ chain, number, fault }) => `Entry ${number} of the chain ${chain} is ${fault}.`).join(' '),
    );
  const total = Object.values(checked).reduce((sum, count) => sum + count, 0);
  return (
    <p class="notice good" role="status">
      {formatQuantity(total, 'entry', 'entries')} checked. None was altered or removed.
    </p>
  );
}
