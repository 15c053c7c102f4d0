import type { TestCaseView, TestRunView } from '../../../src/api/views/generated-layer-types.ts';
import type { Page } from '../../../src/api/views/views.ts';
import type { TestCaseQuery } from '../../../src/client/resources/result-clients.ts';
import { client } from '../../api/client.ts';
import { type Query, useQuery } from '../../api/use-query.ts';
import { fillPage } from '../../shared/fill-page.ts';
import { slowestCases } from './cases.ts';

/** Reads one full page of the cases of a run, and keeps it current. */
export function useCases({ id }: TestRunView, query: TestCaseQuery & { limit: number }): Query<Page<TestCaseView>> {
  return useQuery(
    [id, query],
    (signal) =>
      fillPage(query.cursor, query.limit, (part) => client.testRuns.cases(id, { ...query, ...part }, { signal })),
    { on: ({ subject }) => subject === id },
  );
}

/** Reads the slowest cases of a run. That examines all cases, so it is repeated only when the run ends. */
export function useSlowestCases({ id, state }: TestRunView, limit: number): Query<readonly TestCaseView[]> {
  return useQuery([id, state, limit], async (signal) => {
    let slowest: readonly TestCaseView[] = [];
    let cursor: string | undefined;
    do {
      const page = await client.testRuns.cases(id, { select: 'slowest', output: 'omit', limit, cursor }, { signal });
      slowest = slowestCases([...slowest, ...page.items], limit);
      cursor = page.nextCursor ?? undefined;
    } while (cursor !== undefined);
    return slowest;
  });
}
