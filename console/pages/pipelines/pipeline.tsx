import type { VNode } from 'preact';
import { useEffect, useMemo } from 'preact/hooks';
import type { EventView } from '../../../src/api/views/event-view.ts';
import type { PipelineJobView, PipelineView, TestRunView } from '../../../src/api/views/generated-layer-types.ts';
import type { Page as ListPage } from '../../../src/api/views/views.ts';
import { describeSaving } from '../../../src/api/wording/describe-reuse.ts';
import { formatNumber } from '../../../src/api/wording/format.ts';
import { shortId } from '../../../src/base/object-names.ts';
import { client } from '../../api/client.ts';
import { type Query, useQuery } from '../../api/use-query.ts';
import { can } from '../../api/user.ts';
import type { Bar, BarSpan } from '../../pictures/bar.ts';
import { Graph } from '../../pictures/graph.tsx';
import { Timeline } from '../../pictures/timeline.tsx';
import { navigate, pathTo, useParameters } from '../../routing/location.ts';
import { Author, Commit } from '../../shared/commit.tsx';
import { JobTree } from '../../shared/job-tree.tsx';
import { JobsTimeline } from '../../shared/jobs-timeline.tsx';
import { StateCounts } from '../../shared/state-counts.tsx';
import { useJobBars } from '../../shared/use-job-bars.ts';
import { Facts, Page, Section, Tabs } from '../../ui/page.tsx';
import { Loaded, Problem } from '../../ui/problem.tsx';
import { State } from '../../ui/state.tsx';
import { type Column, Table } from '../../ui/table.tsx';
import { Ago, Span } from '../../ui/time.tsx';
import { FailedTests } from './failed-tests.tsx';
import { PipelineActions } from './pipeline-actions.tsx';
import { describeRefOfPipeline, PipelineCounts, PipelineState, pipelinePageTitle } from './pipeline-state.tsx';
import { failedJobs, needsOf, type ShownPlan, shownStatus, shownJobState } from './plan.ts';
import { Stages } from './stages.tsx';

const PAGE_JOBS = 1000;
const NAMED_FAILURES = 3;

const MOST_TEST_RUNS = 100;

const TEST_RUN_COLUMNS: readonly Column<TestRunView>[] = [
  { title: 'State', cell: ({ state }) => <State state={state} /> },
  { title: 'Suite', kind: 'main', cell: ({ id, suite }) => <a href={pathTo(['tests', id])}>{suite}</a> },
  {
    title: 'Cases',
    isOptional: true,
    cell: ({ counts: { passed, ...others } }) => <StateCounts counts={{ passed, ...others }} />,
  },
];

interface Props {
  readonly pipeline: PipelineView;
}

export function PipelinePage({ id }: { readonly id: string }): VNode {
  const query = useQuery([id], (signal) => client.pipelines.get(id, { signal }), {
    on: ({ subject }) => subject === id,
  });
  const pipeline = query.value;
  return (
    <Page
      title={pipeline === undefined ? 'Pipeline' : pipelinePageTitle(pipeline)}
      trail={[['Pipelines', pathTo(['pipelines'])]]}
      status={pipeline && <PipelineState pipeline={pipeline} />}
      actions={pipeline && <PipelineActions pipeline={pipeline} />}
    >
      <Loaded query={query}>{(value) => <Details pipeline={value} />}</Loaded>
    </Page>
  );
}

function Details({ pipeline }: Props): VNode {
  const { id, project, problem } = pipeline;
  const concerns = (event: EventView): boolean =>
    event.subject === id || (event.kind === 'job' && event.job?.group === id);
  const query = useQuery([id], async (signal) => (can('blobs:read', project) ? await readPlan(id, signal) : null), {
    on: concerns,
  });
  // `CI_JOB_URL` names the job, because a job has no id yet when its variables are written.
  const { job: linked } = useParameters();
  const linkedId = query.value?.items.find(({ name }) => name === linked)?.job ?? null;
  useEffect(() => {
    if (linkedId !== null) navigate(pathTo(['jobs', linkedId]), 'replace');
  }, [linkedId]);
  return (
    <>
      <PipelineFacts pipeline={pipeline} plan={query.value ?? null} />
      {problem !== null && <p class="notice warn">The pipeline cannot advance: {problem}</p>}
      <Loaded query={query}>
        {(plan) =>
          plan === null ? (
            <>
              <p class="muted">Its stages are shown only to tokens with the scope blobs:read.</p>
              <JobsTimeline filter={{ group: id }} />
            </>
          ) : (
            <Views pipeline={pipeline} plan={plan} />
          )
        }
      </Loaded>
    </>
  );
}

function PipelineFacts({ pipeline, plan }: Props & { readonly plan: ShownPlan | null }): VNode {
  const { author, url } = plan?.commit ?? {};
  const { id, project, name, title, repository, ref, commit, localChanges, source, job, createdAt, finishedAt } =
    pipeline;
  return (
    <Facts
      facts={{
        Jobs: <PipelineCounts pipeline={pipeline} />,
        Project: project,
        Name: title !== undefined && name !== title && name,
        Repository: repository !== undefined && <a href={pathTo(['pipelines'], { repository })}>{repository}</a>,
        Ref: ref !== null && (
          <a href={pathTo(['pipelines'], { project, repository, ref })}>{describeRefOfPipeline(pipeline)}</a>
        ),
        Commit: commit !== null && <Commit sha={commit} url={url} hasLocalChanges={localChanges} />,
        Author: author && <Author author={author} />,
        Source: source,
        Started: <Ago time={createdAt} />,
        Duration: <Span from={createdAt} to={finishedAt} />,
        Reuse: describeSaving(plan?.items.map(({ reuse }) => reuse) ?? []),
        'Started by job': job !== null && <a href={pathTo(['jobs', job])}>{shortId(job)}</a>,
        Group: <a href={pathTo(['groups', id])}>{shortId(id)}</a>,
      }}
    />
  );
}

function Views({ pipeline, plan }: Props & { readonly plan: ShownPlan }): VNode {
  const { id } = pipeline;
  const runs = useQuery([id], (signal) => client.testRuns.list({ pipeline: id, limit: MOST_TEST_RUNS }, { signal }), {
    on: (event) => event.kind === 'testRun' && event.testRun?.pipeline === id,
  });
  const overview = (): VNode => (
    <>
      <Overview pipeline={pipeline} plan={plan} />
      <PipelineTests runs={runs} />
    </>
  );
  return (
    <>
      <Failures plan={plan} />
      <FailedTests plan={plan} runs={runs.value?.items ?? []} />
      <Tabs
        tabs={[
          { id: 'stages', title: 'Stages', content: overview },
          { id: 'graph', title: 'Graph', content: () => <PipelinePicture id={id} plan={plan} picture={Graph} /> },
          { id: 'tree', title: 'Tree', content: () => <JobTree id={id} kind="pipeline" /> },
        ]}
      />
    </>
  );
}

async function readPlan(id: string, signal: AbortSignal): Promise<ShownPlan> {
  let page = await client.pipelines.jobs(id, { limit: PAGE_JOBS }, { signal });
  const items = [...page.items];
  while (page.nextCursor !== null) {
    page = await client.pipelines.jobs(id, { limit: PAGE_JOBS, cursor: page.nextCursor }, { signal });
    items.push(...page.items);
  }
  return { ...page, items };
}

function Failures({ plan }: { readonly plan: ShownPlan }): VNode | null {
  const failed = failedJobs(plan);
  if (failed.length === 0) return null;
  return (
    <div class="notice bad">
      {failed.slice(0, NAMED_FAILURES).map(({ name, job, exitCode }) => (
        <p key={name}>
          <span class="strong">{name}</span> failed
          {exitCode !== null && exitCode !== 0 && ` with exit code ${exitCode}`}.{' '}
          {job !== null && <a href={pathTo(['jobs', job])}>Open its log</a>}
        </p>
      ))}
      {failed.length > NAMED_FAILURES && <p>{formatNumber(failed.length - NAMED_FAILURES)} more failed.</p>}
    </div>
  );
}

function Overview({ pipeline, plan }: Props & { readonly plan: ShownPlan }): VNode {
  return (
    <>
      <Stages pipeline={pipeline} plan={plan} />
      {plan.items.map(
        (trigger) =>
          trigger.child !== null && (
            <Section
              key={trigger.name}
              title={`Child pipeline of ${trigger.name}`}
              actions={<State state={shownStatus(trigger.child.status)} />}
            >
              <Stages pipeline={pipeline} plan={plan} trigger={trigger} />
            </Section>
          ),
      )}
      <PipelinePicture id={pipeline.id} plan={plan} picture={Timeline} />
    </>
  );
}

interface PipelinePictureProps {
  readonly id: string;
  readonly plan: ShownPlan;
  readonly picture: typeof Timeline;
}

/**
 * Draws a pipeline's jobs. The plan has all jobs with their needs, and the group has the attempts of those that were
 * submitted.
 */
function PipelinePicture({ id, plan, picture: Picture }: PipelinePictureProps): VNode {
  const submitted = useJobBars({ group: id });
  const bars = useMemo(() => {
    const spans = new Map(submitted.value?.map((bar) => [bar.id, bar.spans]));
    const needs = needsOf(plan);
    return plan.items.map((item): Bar => {
      const isAllowed = item.status === 'failed' && item.allowFailure;
      const attempts = spans.get(item.job ?? '') ?? ownSpans(item);
      return {
        id: item.name,
        label: item.name,
        state: isAllowed ? 'allowedToFail' : shownJobState(item),
        needs: needs.get(item.name) ?? [],
        spans: isAllowed ? attempts.map((span) => ({ ...span, state: 'allowedToFail' })) : attempts,
        ...(item.job !== null && { href: pathTo(['jobs', item.job]) }),
      };
    });
  }, [plan, submitted.value]);
  return <Loaded query={submitted}>{() => <Picture bars={bars} />}</Loaded>;
}

function ownSpans({ lastAttempt }: PipelineJobView): readonly BarSpan[] {
  if (lastAttempt === undefined) return [];
  const { startedAt, endedAt } = lastAttempt;
  return [{ kind: 'running', from: Date.parse(startedAt), to: endedAt === null ? null : Date.parse(endedAt) }];
}

/** Lists the test runs and JUnit reports of a pipeline's jobs, if there are any. */
function PipelineTests({ runs: { value, error } }: { readonly runs: Query<ListPage<TestRunView>> }): VNode | null {
  if (value === undefined || value.items.length === 0) return error === null ? null : <Problem error={error} />;
  return (
    <Section title={value.nextCursor === null ? 'Test runs' : `The newest ${MOST_TEST_RUNS} test runs`}>
      <Table label="Test runs" rows={value.items} keyOf={(run) => run.id} columns={TEST_RUN_COLUMNS} />
    </Section>
  );
}
