import {
  ApiError,
  type AttemptView,
  type BatchJobSpec,
  type BatchLine,
  type BatchOptions,
  type CallOptions,
  type ClientError,
  type ClientOptions,
  type ClusterView,
  type EndedJob,
  type EventGap,
  type EventKind,
  type EventOptions,
  type EventView,
  type ExplanationView,
  type FailedAddress,
  type FiringView,
  type GroupRequest,
  type GroupView,
  type InvocationView,
  isClientError,
  type JobDependency,
  type JobEventView,
  type JobInputs,
  type JobQuery,
  type JobResources,
  type JobRetry,
  type JobSpec,
  type JobState,
  type JobView,
  type LogChunk,
  type LogOptions,
  type MapOptions,
  type MappedJob,
  type NamedJob,
  OutcomeUnknownError,
  type OutputItem,
  type OutputQuery,
  type OutputsView,
  type Page,
  type PageQuery,
  type Problem,
  ProtocolError,
  type QueueRequest,
  type QueueView,
  QuorateClient,
  type RanJob,
  type ReadOptions,
  type RunnerView,
  type RunOptions,
  type ScheduleChange,
  type ScheduleRequest,
  type ScheduleView,
  type SecretReference,
  type SecretView,
  type StatsView,
  type SubmitOptions,
  type TokenView,
  UnreachableError,
  type WaitOptions,
} from '../../../src/client/index.ts';

/**
 * A program as users have written them against the types of the client: it must compile against its sources and against
 * its package, and is never run. What is in here may be added to, and not changed.
 */

const options: ClientOptions = { urls: ['http://127.0.0.1:8750'], token: null, reconnectMs: 1000, silentMs: 1000 };
const client = new QuorateClient(options);

const resources: JobResources = { cpu: 0.5, memory: '512MiB', gpu: 0, disk: 1024, custom: { licence: 1 } };
const retry: JobRetry = { max: 2, on: ['failed'], exitCodes: [1], backoff: { initial: '1s', factor: 2 }, lostMax: 1 };
const dependencies: readonly JobDependency[] = [{ job: 'id', on: 'finished' }];
const inputs: JobInputs = { rootDigest: 'sha256:0', outputsOf: [{ job: 'id', at: 'a' }], folders: ['b'] };
const command: readonly string[] = ['make', 'test'];
export const spec: JobSpec = {
  command,
  resources,
  retry,
  dependsOn: dependencies,
  inputs,
  priority: 1,
  name: undefined,
};
const named: NamedJob = { ref: 'first' };
export const line: BatchJobSpec = { command, ref: 'second', dependsOn: [{ ...named, on: 'succeeded' }] };

export async function useJobs(signal: AbortSignal): Promise<void> {
  const submitted: SubmitOptions = { idempotencyKey: 'a', signal };
  const job: JobView = await client.jobs.submit(spec, submitted);
  const state: JobState = job.state;
  const last: AttemptView | undefined = job.attempts.at(-1);
  const again: JobSpec = { ...job.spec, env: { STATE: state, RUNNER: last?.runner ?? '' } };
  const run: RunOptions = { maxOutputBytes: 1, ...submitted };
  const ran: RanJob = await client.jobs.run(again, run);
  if (ran.job.waitsFor?.why === 'dependencies') console.log(ran.job.waitsFor.missing.length, ran.stdout.length);

  const query: JobQuery = { state: 'failed', labels: { a: 'b' }, limit: 5 };
  const page: Page<JobView> = await client.jobs.list(query, { signal });
  for await (const one of client.jobs.all(query)) console.log(one.attempts[0]?.usage?.maxRssBytes ?? page.nextCursor);
  const wait: WaitOptions = { timeoutMs: 5, signal };
  console.log((await client.jobs.wait(job.id, wait)).finalAt, (await client.jobs.retry(job.id)).index);
  await client.jobs.cancel(job.id, { mode: 'queued', signal });

  const why: ExplanationView = await client.jobs.explain(job.id);
  if (why.state === 'queued')
    console.log(
      why.ahead,
      why.reasons.map(({ kind }) => kind),
      why.claim?.stopping,
    );
  if (why.state === 'waiting') console.log(why.inside, why.why);
  if (why.state === 'running') console.log(why.makesRoomFor?.priority);

  const wanted: OutputQuery = { attempt: 1, path: 'a' };
  const outputs: OutputsView = await client.jobs.outputs(job.id, wanted);
  const sizes = outputs.items.map(({ size = 0, kind }: OutputItem) => (kind === 'file' ? size : 0));
  for await (const piece of await client.jobs.output(job.id, 'a/b', { attempt: 1 })) console.log(piece.length, sizes);
  const logs: LogOptions = { follow: true, stream: 'both', tail: 1 };
  for await (const chunk of client.jobs.logs(job.id, logs)) console.log((chunk satisfies LogChunk).data.byteLength);

  const batch: BatchOptions = { idempotencyKey: 'b', from: 1, signal };
  for await (const answer of client.jobs.submitAll(lines(), batch)) console.log(idOf(answer));
}

async function* lines(): AsyncGenerator<BatchJobSpec, void> {
  yield line;
}

function idOf(answer: BatchLine): string {
  if ('id' in answer) return answer.id;
  const { code, field, limit }: Problem = answer.error;
  return `${code} ${field ?? ''} ${limit?.value ?? 0}`;
}

export async function useGroups(): Promise<void> {
  const request: GroupRequest = { name: 'a', labels: { a: 'b' }, maxRunning: 2, failFast: true };
  const group: GroupView = await client.groups.create(request);
  const running: number = group.counts.running + group.counts.timedOut;
  const mapping: MapOptions = { ...request, ahead: 5, order: 'items' };
  for await (const mapped of client.groups.map([1, 2], (item) => ({ command: ['echo', String(item)] }), mapping)) {
    const { item, job }: MappedJob<number> = mapped;
    console.log(item + 1, (job satisfies EndedJob).exitCode, running);
  }
  const followed: EventOptions = { kinds: ['job'], states: ['failed'], group: group.id, after: String(group.index) };
  for await (const item of client.events.follow(followed))
    console.log(item.kind === 'gap' ? gap(item.gap) : event(item.event));
}

function gap({ after, resumed }: EventGap): string {
  return after + resumed;
}

function event(item: EventView): string {
  const kind: EventKind = item.kind;
  if (item.kind === 'job') return (item.job satisfies JobEventView | null)?.state ?? kind;
  return item.kind === 'queue' ? String(item.queue?.weight) : item.subject;
}

export async function useOthers({ signal }: { readonly signal: AbortSignal }): Promise<void> {
  const call: CallOptions = { signal };
  const read: ReadOptions = { ...call, consistency: 'stale' };
  const pages: PageQuery = { limit: 1 };
  const settings: QueueRequest = { weight: 2, limits: { running: null, memory: '1GiB' }, preemption: 'requeue' };
  const queue: QueueView = await client.queues.set('a', settings, call);
  console.log(queue.limits.memory, queue.projects[0]?.used.cpu, (await client.queues.list(pages, read)).items.length);

  const change: ScheduleChange = { cron: '@daily', overlap: 'skip', catchUp: '1h', paused: false };
  const request: ScheduleRequest = { ...change, name: 'a', cron: '@daily', spec };
  const schedule: ScheduleView = await client.schedules.create(request, call);
  const firing: FiringView = await client.schedules.trigger(schedule.name, { idempotencyKey: 'a' });
  console.log(firing.error?.code, schedule.buffered?.job, (await client.schedules.set('a', change)).next[0]);
  await client.schedules.delete('a').then((nothing: void) => nothing);

  const runners: readonly RunnerView[] = await client.runners.list(read);
  console.log(runners[0]?.load?.load1, runners[0]?.total.custom['licence']);
  const cluster: ClusterView = await client.cluster.set({ voters: 3, replaceDeadAfter: 'never' });
  console.log(
    cluster.members[0]?.wish,
    cluster.warnings[0]?.code,
    (await client.cluster.invite({ ttl: '1h' })).command,
  );
  await client.cluster.setRole({ id: 'a', role: 'voter', force: false });
  const stats: StatsView = await client.cluster.stats();
  console.log(stats.totals.ended.failed, stats.oldestQueued?.submittedAt);
  const tokens: readonly TokenView[] = await client.tokens.list();
  console.log((await client.tokens.create({ name: 'a', scopes: ['jobs:read'], ttl: '1h' })).token, tokens[0]?.scopes);
  const reference: SecretReference = { name: 'A', project: undefined };
  const secret: SecretView = await client.secrets.set(reference, 'value of it');
  const build: InvocationView = await client.invocations.get('a');
  console.log(secret.state, build.events.blobs[0]?.hash, (await client.blobs.stat('0')).size);
}

export function describe(error: ClientError | Error): string {
  if (error instanceof UnreachableError) return error.failed.map(({ url }: FailedAddress) => url).join();
  if (error instanceof OutcomeUnknownError || error instanceof ProtocolError) return error.code;
  if (error instanceof ApiError) return error.retryable ? error.code : error.problem.detail;
  return isClientError(error) ? error.name : error.message;
}
