import { randomBytes } from 'node:crypto';
import type { z } from 'zod';
import { newId } from '../../../node/platform/new-id.ts';
import { handle, type HttpRoute, json } from '../../../node/server/index.ts';
import type { Identity } from '../../../src/access/auth.ts';
import { allows, allowsIn } from '../../../src/access/grants.ts';
import { Fault, Rejection } from '../../../src/base/errors.ts';
import { FEATURES } from '../../../src/base/features.ts';
import { toRejection } from '../../../src/base/refusal.ts';
import { shorten } from '../../../src/base/text.ts';
import type { ClusterState } from '../../../src/state/index.ts';
import { refuseBelowLevel } from '../../../src/state/tables/cluster-level.ts';
import { connectRepository, disconnectRepository, readRepository } from '../api/repository-endpoints.ts';
import { type ConnectedRepositoryView, type repositoryRequest, toRepositoryView } from '../api/repository-view.ts';
import {
  forgeSecretsName,
  nameOfRepository,
  type Repository,
  type RepositoryAddress,
  serverOfRepository,
} from '../rules/forges/repository.ts';
import { allowsHost, hostNotAllowed } from '../rules/pipelines/pipeline-settings.ts';
import { GitlabTables } from '../state/tables.ts';
import { BRANCHES_AND_TAGS, recordRefs, type Refs, withoutGreenRequests, withPullRequests } from './compare-refs.ts';
import { describeFailure } from './forge-access.ts';
import { ForgeClient, type RepositoryFacts } from './forge-client.ts';
import type { ForgeContext } from './forge-context.ts';
import { OutsideFailure } from './outside-requests.ts';
import { webhookPath } from './webhook-route.ts';

type ConnectRequest = z.output<typeof repositoryRequest>;

/** Returns the routes that connect and disconnect a repository, both of which also change its webhook at the forge. */
export function connectRoutes(context: ForgeContext): readonly HttpRoute[] {
  return [
    handle(connectRepository, async ({ identity, body, signal }) =>
      json(await connect(context, identity, body, signal())),
    ),
    handle(disconnectRepository, async ({ identity, params: { id }, query: { force }, signal }) => {
      const sees = (project: string): boolean => allowsIn(identity, 'secrets:write', project);
      const repository = await context.core.state.read('linearizable', (state) => readRepository(state, id, sees));
      await context.core.state.propose(
        identity,
        { kind: 'disconnectRepository', id, force: force === 'true' },
        () => null,
      );
      const remove = (): Promise<void> => context.forges.clientOf(repository).deleteWebhooks(webhookPath(id), signal());
      return json({ webhookProblem: await problemOf(remove) });
    }),
  ];
}

async function connect(
  context: ForgeContext,
  identity: Identity,
  request: ConnectRequest,
  signal: AbortSignal,
): Promise<ConnectedRepositoryView> {
  const { core, sealer, forges } = context;
  const { project, url, token, forge: givenForge, ca: givenCa, clusterUrl: givenUrl, settings } = request;
  const neighbours = await core.state.read('linearizable', (state) => connectionsToForge(state, identity, request));
  const named = neighbours.find((one) => one.url.toLowerCase() === url.toLowerCase());
  const clusterUrl = givenUrl ?? named?.clusterUrl;
  if (clusterUrl === undefined) throw new Rejection('invalidRequest', 'clusterUrl: is needed', { field: 'clusterUrl' });
  const { host } = new URL(url);
  const [similar] = named === undefined ? neighbours : [named];
  const ca = givenCa ?? similar?.ca;
  const forge = givenForge ?? similar?.forge ?? (host === 'github.com' ? 'github' : 'gitea');
  const address: RepositoryAddress = { forge, url: named?.url ?? url, ...(ca !== undefined && { ca }) };
  const client = new ForgeClient(address, token);
  const { id: ownId, default_branch: defaultBranch, html_url: ownUrl } = await checkToken(client, signal);
  // A renamed repository continues its connection, so that its pending statuses end.
  const known = named ?? neighbours.find((one) => one.ownId === String(ownId));
  const { commits } = await client.listRefs(BRANCHES_AND_TAGS, signal).catch(refuseToken);
  const present = await withPullRequests(client, commits, signal).catch(refuseToken);
  const refs = known?.knowsRefs ? null : await withoutGreenRequests(client, present, signal).catch(refuseToken);
  const isDefaultBranchProtected = await client.isProtected(defaultBranch, signal).catch(refuseToken);

  const id = known?.id ?? newId();
  const webhookSecret = (known && forges.secretsOf(known))?.webhookSecret ?? randomBytes(32).toString('hex');
  const sealed = sealer.seal(forgeSecretsName(id), JSON.stringify({ token, webhookSecret }));
  const resources = { ...known?.settings.job?.resources, ...settings.job?.resources };
  const job = { ...known?.settings.job, ...settings.job, resources };
  const forkPool = settings.forkPool === null ? undefined : (settings.forkPool ?? known?.settings.forkPool);
  const merged = JSON.parse(
    JSON.stringify({ ...known?.settings, ...settings, job, forkPool }),
  ) as Repository['settings'];
  const command = {
    kind: 'connectRepository',
    id,
    project,
    ...address,
    // Rules compare `CI_PROJECT_PATH`, so it must be spelled as at the forge.
    url: `${serverOfRepository(address)}/${nameOfRepository({ url: ownUrl })}`,
    ownUrl: shorten(ownUrl),
    ownId: String(ownId),
    host,
    sealed,
    clusterUrl,
    settings: merged,
  } as const;
  const repository = await core.state.propose(identity, command, (state) =>
    toRepositoryView(
      state,
      readRepository(state, id, () => true),
    ),
  );
  // Every push after the answer must count as new, even if its delivery is lost. If there are too many refs to record,
  // the leader's first comparison reports that.
  if (refs !== null) {
    const recorded = isDefaultBranchProtected ? withProtection(refs, `refs/heads/${defaultBranch}`) : refs;
    await problemOf(() => recordRefs(context, id, recorded));
  }

  const webhookUrl = clusterUrl + webhookPath(id);
  const problem = await problemOf(async () => {
    await client.deleteWebhooks(webhookPath(id), signal);
    await client.createWebhook(webhookUrl, webhookSecret, signal);
  });
  const webhook = { url: webhookUrl, ...(problem !== null && { problem, secret: webhookSecret }) };
  return { repository, webhook, defaultBranch, isDefaultBranchProtected };
}

function withProtection(refs: Refs, ref: string): Refs {
  const position = refs.get(ref);
  return position === undefined ? refs : new Map([...refs, [ref, { ...position, isProtected: true }]]);
}

/**
 * Returns the project's connections to the forge of a repository. It makes the checks that must precede the first
 * request to the forge. `apply` repeats them.
 * @throws Rejection `forbidden`, `needsUpgrade`
 */
function connectionsToForge(
  state: ClusterState,
  identity: Identity,
  { project, url }: ConnectRequest,
): readonly Repository[] {
  const tooOld = refuseBelowLevel(FEATURES.repositories, state);
  if (tooOld !== null) throw toRejection(tooOld);
  if (!allowsIn(identity, 'secrets:write', project))
    throw new Rejection('forbidden', `connecting a repository needs the role maintainer in the project ${project}`);
  const { pipelineSettings, repositories } = state.of(GitlabTables);
  const { host } = new URL(url);
  if (!allows(identity.scopes, 'admin') && !allowsHost(pipelineSettings.get(project), host))
    throw new Rejection('forbidden', hostNotAllowed(project, host), { field: 'url' });
  return repositories.by.project
    .of(project)
    .from()
    .filter((one) => serverOfRepository(one).toLowerCase() === serverOfRepository({ url }).toLowerCase())
    .toArray();
}

/**
 * Checks that a token can read the repository and post statuses.
 * @throws Rejection `invalidRequest`
 */
async function checkToken(client: ForgeClient, signal: AbortSignal): Promise<RepositoryFacts> {
  const facts = await client.describe(signal).catch(refuseToken);
  // Both forges check the permission first, and then find that this commit does not exist.
  const probe = { context: 'quorate', state: 'pending', description: '', page: '' } as const;
  const refusal = await client.postStatus('0'.repeat(40), probe, 'https://localhost', signal).then(
    () => null,
    (error: unknown) => (error instanceof OutsideFailure && error.status === 403 ? error : null),
  );
  if (refusal === null && facts.permissions?.push !== false) return facts;
  throw new Rejection('invalidRequest', 'the token may read the repository, but not post statuses', { field: 'token' });
}

function refuseToken(error: unknown): never {
  if (!(error instanceof OutsideFailure)) throw error;
  // Gitea answers with 500 while it is still recording the first push.
  if ((error.status ?? 0) >= 500) throw new Fault('peerUnreachable', describeFailure(error));
  throw new Rejection('invalidRequest', describeFailure(error));
}

/** Runs a step without which the connection still works, and returns why it has failed, or null. */
async function problemOf(step: () => Promise<void>): Promise<string | null> {
  try {
    await step();
    return null;
  } catch (error) {
    if (error instanceof OutsideFailure) return describeFailure(error);
    throw error;
  }
}
