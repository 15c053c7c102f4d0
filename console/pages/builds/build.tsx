import type { VNode } from 'preact';
import { formatNumber } from '../../../src/api/wording/format.ts';
import { shortId } from '../../../src/base/object-names.ts';
import { client } from '../../api/client.ts';
import { useQuery } from '../../api/use-query.ts';
import { pathTo, useParameters } from '../../routing/location.ts';
import { JobList } from '../../shared/job-table.tsx';
import { JobsTimeline } from '../../shared/jobs-timeline.tsx';
import { Empty, Facts, Page, Section, Tabs } from '../../ui/page.tsx';
import { Loaded } from '../../ui/problem.tsx';
import { Ago, Duration, useNow } from '../../ui/time.tsx';
import { BazelCommand, type BuildProps, BuildState, CacheHits, POLL_MS, buildPageTitle } from './build-facts.tsx';
import { Failures, Output, Results } from './build-results.tsx';
import { BuildTable } from './builds.tsx';

/** After this time without events, the page warns that Bazel may have been stopped. */
const SILENCE_MS = 10 * 60_000;

/** The meanings of Bazel's exit codes. */
const EXITS: Readonly<Record<number, string>> = {
  1: 'the build failed',
  2: 'wrong flags or command',
  3: 'tests failed',
  4: 'no tests were found',
  8: 'interrupted',
  34: 'remote execution failed',
};

export function BuildPage({ id }: { readonly id: string }): VNode {
  const { project } = useParameters();
  // Bazel prints the address of this page before it sends an event. The list is then empty, which is not an error.
  const query = useQuery([id, project], (signal) => client.invocations.list({ id, project }, { signal }), {
    everyMs: POLL_MS,
  });
  const build = query.value?.items.length === 1 ? query.value.items[0] : undefined;
  return (
    <Page
      title={build === undefined ? 'Build' : buildPageTitle(build)}
      trail={[['Builds', pathTo(['builds'])]]}
      status={build && <BuildState build={build} />}
    >
      <Loaded query={query}>
        {({ items }) =>
          build === undefined ? <BuildTable builds={items} empty={<Awaited id={id} />} /> : <Build build={build} />
        }
      </Loaded>
    </Page>
  );
}

function Awaited({ id }: { readonly id: string }): VNode {
  return (
    <Empty title="Waiting for the first event of this build">
      <p>
        The build <span class="tag">{id}</span> appears here as soon as Bazel reports it. If it does not, it may have
        expired, or belong to a project that your token cannot read.
      </p>
      <BazelCommand />
    </Empty>
  );
}

function NoJobs(): VNode {
  return (
    <Empty title="No action of this build has run on this cluster.">
      <p>
        Actions run here with <code>--remote_executor</code>, unless their results are cached.
      </p>
    </Empty>
  );
}

function Build({ build }: BuildProps): VNode {
  const { id, state, job, exitCode, actions, cacheHits, changedAt } = build;
  const filter = { label: [`invocation=${id}`] };
  const isSilent = useNow(false) - Date.parse(changedAt) > SILENCE_MS;
  return (
    <>
      {state === 'ended' && <p class="notice warn">Bazel exited without reporting a result. Run the build again.</p>}
      {state === 'running' && isSilent && (
        <p class="notice warn">
          <span>
            The last event arrived <Ago time={changedAt} />. Bazel may have been stopped.
          </span>
        </p>
      )}
      <Facts
        facts={{
          Started: <Ago time={build.startedAt} />,
          Duration: <Duration of={build} />,
          'Exit code': exitCode !== null && [exitCode, EXITS[exitCode]].filter((part) => part !== undefined).join(': '),
          'Cache hits': actions !== null && cacheHits !== null && <CacheHits build={build} />,
          Executed: actions !== null && cacheHits !== null && formatNumber(actions - cacheHits),
          Project: build.project,
          User: build.user,
          Tool: build.tool,
          Job: job !== null && (
            <a class="mono" href={pathTo(['jobs', job])}>
              {shortId(job)}
            </a>
          ),
          Invocation: <code>{id}</code>,
        }}
      />
      <Tabs
        tabs={[
          state === 'failed' && {
            id: 'failures',
            title: 'Failures',
            content: () => (
              <>
                <Failures build={build} />
                <Section title="Failed actions on this cluster">
                  <JobList
                    filter={{ ...filter, state: 'failed' }}
                    empty={<Empty title="No job of this build has failed." />}
                  />
                </Section>
              </>
            ),
          },
          { id: 'targets', title: 'Targets', content: () => <Results build={build} kind="target" /> },
          { id: 'tests', title: 'Tests', content: () => <Results build={build} kind="test" /> },
          { id: 'actions', title: 'Actions', content: () => <JobList filter={filter} empty={<NoJobs />} /> },
          { id: 'timeline', title: 'Timeline', content: () => <JobsTimeline filter={filter} /> },
          { id: 'output', title: 'Output', content: () => <Output build={build} /> },
        ]}
      />
    </>
  );
}
