import type { Registry } from 'prom-client';
import {
  addMember,
  getCluster,
  removeMember,
  rotateClusterKey,
  setVoterPolicy,
  transferLeadership,
  upgradeCluster,
} from '../../../../src/api/endpoints/cluster.ts';
import { checkHealth, checkReadiness, getOpenApi, readMetrics } from '../../../../src/api/endpoints/health.ts';
import { getLoadHistory } from '../../../../src/api/endpoints/load.ts';
import { checkPool } from '../../../../src/api/endpoints/pools.ts';
import type { ChangeMode } from '../../service/cluster/member-service.ts';
import type { CoreServices } from '../../service/core.ts';
import { handle, json, type HttpRoute } from '../requests/route.ts';

export interface HealthDependencies {
  readonly core: CoreServices;
  readonly registry: Registry;
  readonly openApi: () => { readonly openapi: string };
}

export function clusterRoutes(core: CoreServices): readonly HttpRoute[] {
  return [
    handle(getCluster, async ({ query }) => json(await core.cluster.view(query.consistency))),
    handle(addMember, async ({ body, identity }) => {
      if ('id' in body) return json(await core.cluster.setRole(identity, body.id, body.role, changeMode(body.force)));
      const created = await core.tokens.createJoinToken(identity, { uses: 1, ttlMs: body.ttl });
      return { kind: 'json', status: 201, body: { ...created, command: `quorate up --join ${created.token}` } };
    }),
    handle(removeMember, async ({ params, query, identity }) =>
      json(await core.cluster.remove(identity, params.id, changeMode(query.force))),
    ),
    handle(transferLeadership, async ({ body, identity }) => json(await core.cluster.transfer(identity, body.to))),
    handle(upgradeCluster, async ({ identity }) => json(await core.cluster.upgrade(identity))),
    handle(rotateClusterKey, async ({ identity }) => json(await core.cluster.rotateKey(identity))),
    handle(setVoterPolicy, async ({ body, identity }) => {
      const { voters = null, replaceDeadAfter = null, upgradeAfter, issuerUrl } = body;
      // The issuer and the upgrade policy are set first, because only they can be refused.
      if (issuerUrl !== undefined) {
        const issuer = issuerUrl === null ? null : { url: issuerUrl, key: core.identities.createKey() };
        await core.state.propose(identity, { kind: 'setIssuerUrl', issuer }, () => undefined);
      }
      if (upgradeAfter !== undefined) {
        await core.state.propose(identity, { kind: 'setUpgradePolicy', after: upgradeAfter }, () => undefined);
      }
      const command = { kind: 'setVoterPolicy', voters, replaceDead: replaceDeadAfter } as const;
      await core.state.propose(identity, command, () => undefined);
      return json(await core.cluster.view('linearizable'));
    }),
    handle(getLoadHistory, async ({ identity, query }) => json(await core.load.read(identity, query))),
    handle(checkPool, async ({ params, body }) => json(await core.pools.check(params.name, body))),
  ];
}

function changeMode(forced: boolean): ChangeMode {
  return forced ? 'force' : 'safely';
}

/** Returns the routes with which monitoring systems and other tools query one node. */
export function healthRoutes({ core, registry, openApi }: HealthDependencies): readonly HttpRoute[] {
  return [
    handle(checkHealth, async () => ({
      kind: 'text',
      status: 200,
      text: 'ok\n',
      mediaType: 'text/plain; charset=utf-8',
    })),
    handle(checkReadiness, async () => {
      const own = core.readiness();
      // A learner that is cut off still knows a leader, so check the contact with the quorum too.
      const loss = own.ready ? core.quorum.loss() : null;
      const readiness = loss === null ? own : { ready: false, missing: [loss.message] };
      return { kind: 'json', status: readiness.ready ? 200 : 503, body: readiness };
    }),
    handle(readMetrics, async () => ({
      kind: 'text',
      status: 200,
      text: await registry.metrics(),
      mediaType: registry.contentType,
    })),
    handle(getOpenApi, async () => json(openApi())),
  ];
}
