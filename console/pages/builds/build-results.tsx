import type { VNode } from 'preact';
import type { BuildResultView, InvocationView } from '../../../src/api/views/generated-layer-types.ts';
import type { Page } from '../../../src/api/views/views.ts';
import { formatShortDuration } from '../../../src/api/wording/format.ts';
import { client } from '../../api/client.ts';
import { type Query, useQuery } from '../../api/use-query.ts';
import { useParameters } from '../../routing/location.ts';
import { fillPage } from '../../shared/fill-page.ts';
import { Filters } from '../../ui/filters.tsx';
import { Empty } from '../../ui/page.tsx';
import { Loaded } from '../../ui/problem.tsx';
import { State } from '../../ui/state.tsx';
import { Pager, Table } from '../../ui/table.tsx';
import { type BuildProps, POLL_MS } from './build-facts.tsx';

const PAGE_SIZE = 50;
/** The number of pieces of output on a page. Most pieces have one line. */
const OUTPUT_PAGE_SIZE = 200;

type ResultState = NonNullable<BuildResultView['state']>;

const STATES: readonly ResultState[] = ['failed', 'timedOut', 'incomplete', 'flaky', 'succeeded', 'skipped'];

interface ResultFilter {
  readonly kind?: readonly BuildResultView['kind'][];
  readonly state?: readonly ResultState[];
  readonly search?: string | undefined;
}

function useResults(build: InvocationView, filter: ResultFilter, limit = PAGE_SIZE): Query<Page<BuildResultView>> {
  const { id, project, state, events } = build;
  const { after } = useParameters();
  const isRunning = state === 'running';
  return useQuery(
    // A few events follow the one that ends the build, so an ended build is read again when its event count changes.
    [id, project, filter, after, isRunning || events.count],
    (signal) =>
      fillPage(after, limit, (part) =>
        client.call('GET /v1/invocations/:id/results', {
          params: { id },
          query: { project, ...filter, ...part },
          signal,
        }),
      ),
    isRunning ? { everyMs: POLL_MS } : {},
  );
}

/** Lists what has failed in a build, without the targets that were only given up because of those failures. */
export function Failures({ build }: BuildProps): VNode {
  const results = useResults(build, { state: ['failed', 'timedOut', 'flaky'] });
  return (
    <ResultTable results={results} label="Failures" none="Bazel named no target that failed. See its own output." />
  );
}

export function Results({ build, kind }: BuildProps & { readonly kind: 'target' | 'test' }): VNode {
  const { search, result } = useParameters();
  const state = STATES.filter((one) => one === result);
  const results = useResults(build, { kind: [kind], search, ...(state.length > 0 && { state }) });
  const none =
    (search ?? result) === undefined ? `Bazel has reported no ${kind}.` : `No ${kind} matches these filters.`;
  return (
    <>
      <Filters
        filters={[
          { name: 'search', title: 'Search by label' },
          { name: 'result', title: 'Result', choices: STATES },
        ]}
      />
      <ResultTable results={results} label={kind === 'test' ? 'Tests' : 'Targets'} none={none} />
    </>
  );
}

interface ResultTableProps {
  readonly results: Query<Page<BuildResultView>>;
  readonly label: string;
  readonly none: string;
}

function ResultTable({ results, label, none }: ResultTableProps): VNode {
  return (
    <Loaded query={results}>
      {({ items, nextCursor }) => (
        <>
          <Table
            label={label}
            rows={items}
            keyOf={(one) => String(items.indexOf(one))}
            empty={<Empty title={nextCursor === null ? none : 'None in this part of the build.'} />}
            columns={[
              { title: 'Result', cell: (one) => <ResultState result={one} /> },
              label === 'Failures' && { title: 'Kind', isOptional: true, cell: ({ kind }) => kind },
              {
                title: 'Label',
                kind: 'main',
                cell: (one) => (
                  <div class="build-result">
                    <code>{one.label}</code> <span class="muted">{detailsOf(one)}</span>
                  </div>
                ),
              },
              items.some(({ kind }) => kind === 'test') && {
                title: 'Duration',
                kind: 'number',
                isOptional: true,
                cell: ({ durationMs = 0 }) => durationMs > 0 && formatShortDuration(durationMs),
              },
            ]}
          />
          <Pager next={nextCursor} />
        </>
      )}
    </Loaded>
  );
}

/** Shows the state of a result. A successful target is called "built", because its test may still have failed. */
function ResultState({ result: { kind, state = 'incomplete' } }: { readonly result: BuildResultView }): VNode {
  return kind === 'target' && state === 'succeeded' ? <State state="built" tone="good" /> : <State state={state} />;
}

function detailsOf({ text, runs = 0, cachedRuns = 0 }: BuildResultView): string {
  const cached = cachedRuns >= runs ? 'cached' : `${cachedRuns} cached`;
  return [text, runs > 1 && `${runs} runs`, cachedRuns > 0 && cached].filter(Boolean).join(', ');
}

export function Output({ build }: BuildProps): VNode {
  return (
    <>
      <p class="muted">
        The cluster keeps only Bazel's summary lines, because other lines can contain credentials. What an action
        printed is in the log of its job.
      </p>
      <Loaded query={useResults(build, { kind: ['output'] }, OUTPUT_PAGE_SIZE)}>
        {({ items, nextCursor }) => (
          <>
            {items.length === 0 ? (
              <Empty title="No summary lines." />
            ) : (
              <pre>{items.map(({ text }) => text).join('')}</pre>
            )}
            <Pager next={nextCursor} />
          </>
        )}
      </Loaded>
    </>
  );
}
