import { randomUUID } from 'node:crypto';
import type { Action, OptionsOf } from '../../../node/cli/flags/define-command.ts';
import {
  type ActionContext,
  connect,
  EXIT,
  formatFields,
  pageResult,
  plain,
  type Result,
  table,
  undoneByInterrupt,
} from '../../../node/cli/index.ts';
import { nullOn, retryRequest } from '../../../node/client/retry-request.ts';
import { UsageError } from '../../../node/client/usage-error.ts';
import type { QuorateClient } from '../../../src/client/client.ts';
import type { RepositoryEventView, RepositoryView } from '../api/repository-view.ts';
import { JobStarter } from '../pipelines/run/job-starter.ts';
import { recordedSourcesOf } from '../pipelines/run/recorded-sources.ts';
import { StoredRun } from '../pipelines/run/stored-run.ts';
import { describeEventState, describeEventSubject } from '../../../src/api/wording/describe-repository-event.ts';
import { hasFailedJob } from '../rules/pipelines/pipeline.ts';
import { awaitEvent, awaitPipeline } from './await-event.ts';
import { connectRepository } from './connect-repository.ts';
import { follow, ignoringHangups } from './follow.ts';
import { prepareEvent } from './prepare-event.ts';
import { parseVariables } from './read-settings.ts';
import type { REPO } from './repo-commands.ts';

const CANCELLING = 'quorate: cancelling the run; if you press Ctrl-C again, its pipeline can still start';

export const repo: Action<typeof REPO> = {
  connect: (context, { address }, options) => connectRepository(context, address, options),
  async list(context, _, { project, ...options }) {
    const page = await connect(context, options).call('GET /v1/repositories', { query: { project } });
    const rowOf = ({ name, url, problem, ...repository }: RepositoryView): readonly string[] => [
      name,
      repository.project,
      url,
      problem ?? '',
    ];
    return pageResult(page, { heading: ['NAME', 'PROJECT', 'URL', 'PROBLEM'], rowOf });
  },
  async show(context, { name }, options) {
    const client = connect(context, options);
    const repository = await findRepository(client, name, options.project);
    const request = { params: { id: repository.id }, query: { limit: options.limit } };
    const { items: events } = await client.call('GET /v1/repositories/:id/events', request);
    return { value: { repository, events }, text: (columns) => formatRepository(repository, events, columns) };
  },
  async run(given, { name, ref }, options) {
    using context = ignoringHangups(given);
    return await runRef(context, name, ref, options);
  },
  async approve(context, { event: id }, options) {
    const event = await connect(context, options).call('POST /v1/repository-events/:id/approve', { params: { id } });
    return { value: event, text: plain(`approved ${describeEventSubject(event)}`) };
  },
  async retry(context, { event: id }, options) {
    const event = await connect(context, options).call('POST /v1/repository-events/:id/retry', { params: { id } });
    return { value: event, text: plain(`retrying ${describeEventSubject(event)}`) };
  },
  async disconnect(context, { name }, options) {
    const client = connect(context, options);
    const repository = await findRepository(client, name, options.project);
    const request = { params: { id: repository.id }, query: options.force ? ({ force: 'true' } as const) : {} };
    const { webhookProblem } = await client.call('DELETE /v1/repositories/:id', request);
    return {
      value: { repository, webhookProblem },
      text: `${repository.name} disconnected`,
      ...(webhookProblem !== null && { note: plain(`delete its webhook at the forge: ${webhookProblem}`) }),
    };
  },
  prepare: (context, _, options) => prepareEvent(context, connect(context, options)),
};

/** @throws UsageError unless exactly one repository has this name, URL or id */
async function findRepository(
  client: QuorateClient,
  text: string,
  project: string | undefined,
): Promise<RepositoryView> {
  const { items } = await client.call('GET /v1/repositories', { query: { project } });
  const wanted = text.replace(/(?:\.git)?\/?$/, '').toLowerCase();
  const [found, ...others] = items.filter(({ id, name, url }) =>
    [id, name, url].some((one) => one.toLowerCase() === wanted),
  );
  if (found === undefined) throw new UsageError(`no connected repository is named ${text}`, 'quorate repo list');
  if (others.length > 0)
    throw new UsageError(`several repositories are named ${text}`, 'add --project, or use the URL', 'ambiguous');
  return found;
}

function formatRepository(
  { url, project, owner, settings, problem }: RepositoryView,
  events: readonly RepositoryEventView[],
  columns: number | null,
): string {
  const head = formatFields([
    ['repository', url],
    ['project', project],
    ['runs as', owner],
    ['protected tags', settings.protectedTags?.join(' ') || null],
    ['constraints', settings.job?.constraints?.join(', ') || null],
    ['pool of forks', settings.forkPool ?? null],
    ['network of forks', settings.forkNetwork ?? null],
    ['problem', problem],
  ]);
  const rows = events.map((event) => [
    event.createdAt,
    event.cause,
    describeEventSubject(event),
    describeEventState(event),
  ]);
  const next = events.flatMap((event, at) => {
    const isLatest = events.findIndex(({ ref, state }) => ref === event.ref && state !== 'ignored') === at;
    const verb = isLatest
      ? ({ needsApproval: 'approve', failed: 'retry' } as Record<string, string>)[event.state]
      : undefined;
    return verb === undefined ? [] : plain(`  for ${describeEventSubject(event)}: quorate repo ${verb} ${event.id}`);
  });
  const list = rows.length === 0 ? 'no events' : table(['TIME', 'CAUSE', 'REF', 'RESULT'], rows, columns);
  return [head, '', list, ...next].join('\n');
}

async function runRef(
  context: ActionContext,
  name: string,
  ref: string,
  options: OptionsOf<typeof REPO.subcommands.run>,
): Promise<Result | number> {
  const client = connect(context, options);
  const variables = Object.fromEntries(parseVariables(options.variable).map(({ key, value }) => [key, value]));
  const repository = await findRepository(client, name, options.project);
  const body = { id: randomUUID(), ref: ref.startsWith('refs/') ? ref : `refs/heads/${ref}`, variables };
  const params = { id: repository.id };
  if (repository.problem !== null) await context.print({ note: plain(`quorate: warning: ${repository.problem}`) });
  // A token may lack the right to cancel, so the message promises nothing.
  const interrupted = `the run was interrupted; to see its result: quorate repo show ${repository.name}`;
  const event = await undoneByInterrupt(context, interrupted, async (signal) => {
    // A write error can be ignored here, because the stream throws it again at the next write.
    signal.addEventListener('abort', () => void context.print({ note: CANCELLING }).catch(() => undefined));
    const received = await client.call('POST /v1/repositories/:id/events', { params, body, repeat: 'always' });
    return await awaitEvent(client, received, signal);
  });
  if (event.state === 'received') {
    const note = 'quorate: the run still waits for the forge or for pushes (repositoryRunWaitMs), and starts later';
    return { value: { pipeline: null, event }, note, exitCode: EXIT.failed };
  }
  const { pipeline } = event;
  if (pipeline === null)
    return { value: { pipeline, event }, note: plain(`quorate: ${describeEventState(event)}`), exitCode: EXIT.failed };
  const run = await retryRequest(() => StoredRun.open(client, pipeline)).catch(nullOn('forbidden'));
  if (run === null) return await awaitSummary(client, pipeline);
  const starter = new JobStarter(run, recordedSourcesOf(run.record));
  // The command has started the pipeline, so it also shows the jobs that have ended already.
  const state = run.state();
  const before = { ...state, jobs: state.jobs.map((job) => ({ ...job, view: null, child: null })) };
  const followed = { run, starter, controller: 'cluster', before, required: [], warnings: [] } as const;
  return await follow(context, followed, options);
}

/** Waits for a pipeline by polling its status. The token of a job may read that, but not the pipeline's jobs. */
async function awaitSummary(client: QuorateClient, id: string): Promise<Result> {
  const pipeline = await awaitPipeline(client, id);
  const { status, problem } = pipeline;
  const note = plain(`pipeline ${id}: ${status === 'running' ? `stuck: ${problem}` : status}`);
  return {
    value: { pipeline },
    note,
    exitCode:
      status === 'success' ||
      status === 'skipped' ||
      (status === 'manual' && !hasFailedJob(pipeline) && pipeline.counts.blocked === 0)
        ? EXIT.done
        : EXIT.failed,
  };
}
