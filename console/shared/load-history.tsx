import type { ComponentChildren, VNode } from 'preact';
import type { LoadHistoryView } from '../../src/api/views/load-view.ts';
import { client } from '../api/client.ts';
import { useQuery } from '../api/use-query.ts';
import { pathWith, useLocation } from '../routing/location.ts';
import { Section } from '../ui/page.tsx';
import { Loaded } from '../ui/problem.tsx';

const REFRESH_MS = { hour: 10_000, day: 60_000 };

interface LoadHistoryProps {
  /** The period to show unless the address names the other one. */
  readonly period: 'hour' | 'day';
  readonly pool?: string;
  readonly children: (history: LoadHistoryView) => ComponentChildren;
}

/** Shows a section with charts of the last hour or day. */
export function LoadHistory({ period: usual, pool, children }: LoadHistoryProps): VNode {
  const other = usual === 'hour' ? 'day' : 'hour';
  const isSwitched = useLocation().searchParams.get('period') === other;
  const period = isSwitched ? other : usual;
  const next = isSwitched ? usual : other;
  const query = useQuery(
    [period, pool],
    (signal) => client.call('GET /v1/load/history', { query: { period, pool }, signal }),
    { everyMs: REFRESH_MS[period] },
  );
  return (
    <Section title={`Last ${period}`} actions={<a href={pathWith({ period: next })}>Show the last {next}</a>}>
      <Loaded query={query}>{children}</Loaded>
    </Section>
  );
}
