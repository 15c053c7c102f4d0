import { type HttpRoute, stateRoute } from '../../../node/server/index.ts';
import type { LayerContext } from '../../../node/server/layer.ts';
import type { Endpoint } from '../../../src/api/endpoints/endpoint.ts';
import { Rejection } from '../../../src/base/errors.ts';
import { clusterHas } from '../../../src/state/tables/cluster-level.ts';
import { connectionCommand, type ConnectionRequest, setGitlabConnection } from '../api/connection-endpoints.ts';
import { GitlabClient, GitlabUnavailable } from '../connector/gitlab-client.ts';
import { givenToken, openToken, refusesToken, sendToken } from '../connector/runner-token.ts';
import type { GitlabConnection } from '../rules/connection.ts';
import { GitlabTables } from '../state/tables.ts';

/** How long a request to connect a server waits for that server. */
const VERIFY_MS = 5_000;

interface RouteContext extends Pick<LayerContext, 'self' | 'sealer'> {
  readonly core: Parameters<typeof stateRoute>[0];
}

/**
 * Returns the route that connects a GitLab server unless it refuses the token. An unreachable server is accepted,
 * because it may be reachable later.
 */
export function connectionRoute({ core, sealer, self }: RouteContext): HttpRoute {
  const declared = setGitlabConnection as unknown as Endpoint;
  const connect: HttpRoute['handle'] = async (input) => {
    const { params, body } = input as ConnectionRequest;
    const known = await core.state.read('linearizable', (state) =>
      clusterHas(state, 'gitlabTokenRenewal') ? state.of(GitlabTables).gitlab.connections.get(params.name) : undefined,
    );
    // Users never see a renewed token. So if they send the original token again, the renewed token is kept.
    const stored = known === undefined ? null : openToken(sealer, known);
    const current = stored?.origin === givenToken(body.token).origin ? stored : null;
    const kept = known?.url === body.url ? current : null;
    if (kept === null && current !== null && current.value !== body.token) {
      // The URL has changed. The original token is invalid by now, and the renewed one must not go to another address.
      const message = `the cluster has renewed this token for ${known?.url}: use exactly that URL, or a new token`;
      throw new Rejection('invalidRequest', message, { field: 'url' });
    }
    if (await isRefused(body, kept?.value ?? body.token, self)) {
      const message = `${body.url} refuses the token of the runner: create a runner in GitLab, and use its token`;
      throw new Rejection('invalidRequest', message, { field: 'token' });
    }
    const endpoint: Endpoint = {
      ...declared,
      command: (_, context) => ({
        ...connectionCommand({ params, body }, context),
        ...(kept !== null && { keepsToken: true }),
      }),
    };
    return await stateRoute(core, endpoint).handle(input);
  };
  return { ...declared, handle: connect };
}

async function isRefused(server: Pick<GitlabConnection, 'url' | 'ca'>, token: string, self: string): Promise<boolean> {
  const signal = AbortSignal.timeout(VERIFY_MS);
  try {
    return refusesToken(await sendToken(new GitlabClient(server, VERIFY_MS), 'verify', { token, self, signal }));
  } catch (error) {
    if (error instanceof GitlabUnavailable || signal.aborted) return false;
    throw error;
  }
}
