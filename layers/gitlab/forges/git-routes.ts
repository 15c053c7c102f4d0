import { z } from 'zod';
import { handle, type HttpRoute, readBytes, type RouteAnswer, type RouteInput } from '../../../node/server/index.ts';
import type { Identity } from '../../../src/access/auth.ts';
import { endpoint } from '../../../src/api/endpoints/endpoint.ts';
import { Fault, Rejection } from '../../../src/base/errors.ts';
import { LIMITS } from '../../../src/base/limits.ts';
import type { ClusterState } from '../../../src/state/index.ts';
import { nameOfRepository, type Repository } from '../rules/forges/repository.ts';
import { GitlabTables } from '../state/tables.ts';
import { describeFailure } from './forge-access.ts';
import type { ForgeClient } from './forge-client.ts';
import type { ForgeContext } from './forge-context.ts';
import { failureOf, OutsideFailure } from './outside-requests.ts';

// The job that prepares an event fetches through these routes. So the forge's token never leaves the members, the job
// can only read, and its machine needs no way to the forge.

const params = z.object({ event: z.string(), owner: z.string(), name: z.string() });
const common = {
  scope: 'jobs:read',
  own: 'project',
  summary: 'Serve git to the job of an event',
  params,
  responses: {},
} as const;

const advertise = endpoint({
  ...common,
  method: 'GET',
  path: '/git/:event/:owner/:name/info/refs',
  query: z.strictObject({ service: z.literal('git-upload-pack') }),
});

const uploadPack = endpoint({
  ...common,
  method: 'POST',
  path: '/git/:event/:owner/:name/git-upload-pack',
  // Git compresses all but short requests.
  body: { kind: 'stream', types: null, content: null, encoding: 'any' },
});

/** The headers of a request that the forge gets. */
const FORWARDED = ['content-type', 'content-encoding', 'git-protocol'];

type Request = Pick<
  RouteInput<z.output<typeof params>, unknown, unknown>,
  'params' | 'identity' | 'headers' | 'signal'
>;

export function gitRoutes(context: ForgeContext): readonly HttpRoute[] {
  return [
    handle(advertise, (request) => forward(context, request, 'info/refs?service=git-upload-pack')),
    handle(uploadPack, async (request) => {
      const body = await readBytes(request.raw, { name: 'forgeAnswerBytes', value: LIMITS.forgeAnswerBytes });
      return await forward(context, request, 'git-upload-pack', body);
    }),
  ];
}

async function forward(
  { core, forges }: ForgeContext,
  request: Request,
  path: Parameters<ForgeClient['forwardFetch']>[0],
  body?: Buffer,
): Promise<RouteAnswer<never>> {
  const { repository, isOwn } = await core.state.read('stale', (state) =>
    findReadable(state, request.identity, request.params),
  );
  const headers = Object.fromEntries(
    FORWARDED.flatMap((name) => (name in request.headers ? [[name, String(request.headers[name])] as const] : [])),
  );
  try {
    const sent = { headers, signal: request.signal(), ...(body && { method: 'POST' as const, body }) };
    const client = forges.clientOf(repository);
    if (body === undefined) await client.expectSameRepository(sent.signal);
    const answer = await client.forwardFetch(path, sent);
    if (answer.status !== 200) throw failureOf(answer);
    const type =
      answer.headers['content-type']?.match(/^application\/x-git-[a-z-]+/)?.[0] ?? 'application/octet-stream';
    return {
      kind: 'stream',
      status: 200,
      headers: { 'content-type': type },
      pieces: answer.body(LIMITS.forgeFetchBytes),
    };
  } catch (error) {
    if (!(error instanceof OutsideFailure)) throw error;
    // The job waits for its own repository, whose token may be replaced, but not for another one that is gone.
    if (error.status === 404 && !isOwn) throw new Rejection('notFound', describeFailure(error));
    throw new Fault('peerUnreachable', describeFailure(error));
  }
}

/**
 * Returns the repository that a job may fetch: that of its event or, unless the event is of a fork, another one of the
 * project.
 * @throws Rejection `forbidden`
 */
function findReadable(
  state: ClusterState,
  { principal }: Identity,
  { event: id, owner, name }: Request['params'],
): { readonly repository: Repository; readonly isOwn: boolean } {
  const { repositoryEvents, repositories } = state.of(GitlabTables);
  const event = repositoryEvents.get(id);
  if (event?.stage.kind !== 'preparing' || principal.job === undefined || principal.job.id !== event.job)
    throw new Rejection('forbidden', 'only the job that prepares an event can fetch its repository');
  const isFork = event.stage.trust === 'fork';
  const found = repositories.by.project
    .of(event.project)
    .from()
    .find((one) => nameOfRepository(one) === `${owner}/${name}` && (!isFork || one.id === event.repository));
  if (found !== undefined) return { repository: found, isOwn: found.id === event.repository };
  throw new Rejection('forbidden', `${owner}/${name} is not a connected repository of the project`);
}
