import { isUtf8 } from 'node:buffer';
import type { IncomingMessage, ServerResponse } from 'node:http';
import type { Identity, Principal } from '../../../../src/access/auth.ts';
import { allows, allowsSomewhere } from '../../../../src/access/grants.ts';
import { expectNotReusable, expectProjectAccess } from '../../../../src/access/job-access.ts';
import { fillProjectField, groupId, jobId } from '../../../../src/api/fields/fields.ts';
import { checkInput } from '../../../../src/base/check-input.ts';
import { Fault, Rejection, unreachable } from '../../../../src/base/errors.ts';
import { LIMITS } from '../../../../src/base/limits.ts';
import { omitNullLists } from '../../../../src/base/omit-null-lists.ts';
import { parseJson } from '../../../../src/base/parse-json.ts';
import { plainAddress } from '../../../platform/net/address.ts';
import { watchAccess } from '../../identity/watch-access.ts';
import type { RequestObject } from '../../service/access/job-token-access.ts';
import type { ProjectObject } from '../../service/access/project-access.ts';
import type { CoreServices } from '../../service/core.ts';
import { RequestAdmission } from './admission.ts';
import { discardAnswer, sendAnswer, sendJsonText } from './answer.ts';
import { checkMediaType, hasBody, readText } from './body.ts';
import type { HttpGuard } from './guard.ts';
import type { HttpMetrics } from './http-metrics.ts';
import { isInternal, problemHeaders, problemOf } from './problem.ts';
import { refusedRequest } from './refused-request.ts';
import { needsQuorum, readBearerToken, type HttpRoute, type RouteProtocol } from './route.ts';
import { isSessionKey, tokenOfSession } from './session-cookie.ts';
import { isUpgrade, tokenOfWebSocket } from './web-socket.ts';

/** What the HTTP edge logs to; pino's Logger is one. */
export interface HttpLogger {
  error(fields: object, message: string): void;
  warn(fields: object, message: string): void;
  info(fields: object, message: string): void;
  debug(fields: object, message: string): void;
}

/** One request and its answer as they came from the router. */
export interface HttpExchange {
  readonly raw: IncomingMessage;
  readonly response: ServerResponse;
  readonly params: unknown;
  readonly query: unknown;
  readonly requestId: string;
}

/** The route of a refused request. For an unknown path only the protocol is known. */
type RefusedRoute = Partial<Pick<HttpRoute, 'method' | 'path'>> & { readonly protocol?: RouteProtocol | undefined };

export interface ServeDependencies {
  readonly core: CoreServices;
  readonly metrics: HttpMetrics;
  readonly logger: HttpLogger;
  /** Returns the guard, which is created once the bound port is known. */
  readonly guard: () => HttpGuard;
  /** How requests without a token are treated: the cluster may accept them only on loopback. */
  readonly anonymous: 'asConfigured' | 'refused';
}

/** After a refusal the rest of the body is discarded for this long, so that the client can read the answer. */
const LINGER_MS = 5_000;

/** How long a handler may take to report by itself that its token or the quorum is gone. Then it is cut off. */
export const DENIED_GRACE_MS = 2_000;

const INTERRUPTED = 'this node lost contact with a majority of the voters; the request may or may not take effect';

/**
 * Serves every request in the same steps: guard, quorum, token, input, handler, answer. A request is ended when its
 * token expires or is revoked, and when this member loses the quorum.
 */
export class Serving {
  readonly #dependencies: ServeDependencies;
  readonly #open = new Set<AbortController>();
  readonly #admission = new RequestAdmission();
  #stopping: Fault | null = null;

  constructor(dependencies: ServeDependencies) {
    this.#dependencies = dependencies;
  }

  get inFlight(): number {
    return this.#admission.inFlight;
  }

  /** Refuses new requests and ends those that wait. */
  stop(): void {
    this.#stopping = new Fault('stopping', 'this node is stopping');
    for (const controller of this.#open) controller.abort(this.#stopping);
  }

  /** Serves one request, and resolves when the answer is written. Never rejects. */
  async serve(route: HttpRoute, exchange: HttpExchange): Promise<void> {
    const startedAt = performance.now();
    const { raw, response } = exchange;
    const admitted = this.#admission.enter(route, raw.headers);
    const abort = new LazyAbort(this.#open);
    let principal: Principal | null = null;
    let access: Identity['access'];
    const noteRefusal = (error: unknown): void => {
      const refused = refusedRequest(error, route, { raw, params: exchange.params, principal });
      if (refused !== null) this.#dependencies.core.accessNotes.refused(refused);
    };
    const stopWatching = watchAccess(
      () => this.#authorizeAgain(route, exchange, access),
      (cause) => {
        const reason = cause instanceof Fault && route.method !== 'GET' ? new Fault('timedOut', INTERRUPTED) : cause;
        noteRefusal(reason);
        abort.end(reason);
        setTimeout(() => this.#cutOff(reason, route, exchange), DENIED_GRACE_MS).unref();
      },
    );
    response.once('close', () => {
      admitted.leave();
      stopWatching();
      abort.end(CLIENT_GONE);
      if (!raw.complete) linger(raw);
      const seconds = (performance.now() - startedAt) / 1000;
      this.#dependencies.metrics.answered(route.method, route.path, response.statusCode, seconds);
    });
    try {
      this.#admission.check(admitted.group, this.#stopping);
      this.#dependencies.guard().check(raw);
      this.#expectQuorum(route, exchange.query);
      const identity = await this.#authenticate(route, raw);
      ({ principal, access } = identity);
      admitted.chargeTo(identity);
      expectScope(route, identity);
      if (route.scope !== 'public') this.#dependencies.core.rates.count(identity);
      const acting = principal.job === undefined ? identity : await this.#checkOwn(route, identity, exchange.params);
      const checking = this.#checkProject(route, acting, exchange.params);
      if (checking !== null) await checking;
      const answer = await route.handle({
        params: route.params === undefined ? undefined : checkInput(route.params, exchange.params),
        query: checkQuery(route, exchange, acting),
        body: await bodyOf(route, raw, acting),
        identity: acting,
        headers: raw.headers,
        requestId: exchange.requestId,
        raw,
        signal: () => abort.signal(),
      });
      if (isOver(response)) return await discardAnswer(answer);
      // An aborted wait returns the current state as if it had timed out, so report the abort instead.
      if (abort.reason !== null && route.method === 'GET' && answer.kind === 'json') throw abort.reason;
      await sendAnswer(response, answer, {
        index: this.#dependencies.core.appliedIndex(),
        onLateError: (error) => this.#logError(error, route, exchange.requestId),
      });
    } catch (error) {
      if (error !== abort.reason) noteRefusal(error);
      this.refuse(error, route, exchange);
    }
  }

  /** Answers with a problem, or what the route's protocol has instead, also for paths that are not in the table. */
  refuse(error: unknown, route: RefusedRoute, exchange: HttpExchange): void {
    const { response, requestId } = exchange;
    if (isOver(response)) return;
    this.#logError(error, route, requestId);
    if (response.headersSent) {
      response.destroy();
      return;
    }
    const problem = problemOf(error, requestId);
    const { status, headers, body } = route.protocol?.errorAnswer(error, problem) ?? {
      status: problem.status,
      headers: {},
      body: problem,
    };
    const all = { ...problemHeaders(error, problem), ...headers };
    sendJsonText(response, status, all, this.#dependencies.core.appliedIndex(), body);
  }

  /**
   * Refuses a request for a path that is not in the table: with the guard's error if it has one, or else with `error`.
   */
  refuseUnknown(error: Error, exchange: HttpExchange, protocol: RouteProtocol | undefined): void {
    const { raw, response } = exchange;
    response.once('close', () => {
      if (!raw.complete) linger(raw);
      this.#dependencies.metrics.answered('other', 'unknown', response.statusCode, 0);
    });
    try {
      this.#dependencies.guard().check(raw);
      this.refuse(error, { protocol }, exchange);
    } catch (forbidden) {
      this.refuse(forbidden, { protocol }, exchange);
    }
  }

  #expectQuorum(route: HttpRoute, query: unknown): void {
    const loss = this.#dependencies.core.quorum.loss();
    if (loss !== null && needsQuorum(route, query)) throw loss;
  }

  /**
   * Repeats the checks of an open request.
   * @param before the access of the calling job when the request began
   */
  async #authorizeAgain(
    route: HttpRoute,
    { raw, response, query }: HttpExchange,
    before: Identity['access'],
  ): Promise<void> {
    this.#expectQuorum(route, query);
    await route.protocol?.checkTokens?.(raw.headers);
    const identity = await this.#authenticate(route, raw);
    expectScope(route, identity);
    // The job has lost its access to the project, but may still be allowed to read this. So close the connection: the
    // client reconnects, and its new request is checked in full.
    if (route.method === 'GET' && before?.state === 'granted' && identity.access?.state === 'ended') response.destroy();
  }

  /** Ends a request whose handler ignores the signal, as transfers do, or whose client does not read. */
  #cutOff(reason: Rejection | Fault, route: HttpRoute, exchange: HttpExchange): void {
    const { raw, response } = exchange;
    if (response.writableFinished) return;
    if (response.headersSent || isUpgrade(raw)) response.destroy();
    else this.refuse(reason, route, exchange);
  }

  async #authenticate(route: HttpRoute, raw: IncomingMessage): Promise<Identity> {
    const identity = route.scope === 'public' ? NOBODY : await this.#authenticateToken(route, raw);
    const address = plainAddress(raw.socket.remoteAddress);
    return address === null ? identity : { ...identity, principal: { ...identity.principal, address } };
  }

  #authenticateToken(route: HttpRoute, raw: IncomingMessage): Promise<Identity> {
    const { authorization } = raw.headers;
    const bearer =
      route.protocol === undefined ? readBearerToken(authorization) : route.protocol.tokenOf(authorization);
    const given = bearer ?? tokenOfWebSocket(raw);
    const token = isSessionKey(given) ? tokenOfSession(given, raw.headers) : given;
    if (token === null && this.#dependencies.anonymous === 'refused') {
      throw new Rejection('unauthenticated', 'a token is needed: Authorization: Bearer TOKEN');
    }
    return this.#dependencies.core.tokens.authenticate(token);
  }

  /**
   * Checks that a job's token is used only for what belongs to that job, whatever its scopes allow. Returns the
   * identity under which the request acts.
   */
  async #checkOwn({ own, scope }: HttpRoute, identity: Identity, params: unknown): Promise<Identity> {
    if (own === 'handler' || own === 'project' || scope === 'anyToken') return identity;
    const { jobTokenAccess } = this.#dependencies.core;
    const named = own === undefined ? null : namedBy(own, params);
    await jobTokenAccess.check(identity, named);
    return await jobTokenAccess.identityFor(identity, named);
  }

  /**
   * Checks that a token that is limited to projects has the scope in the project of the object in the path. Returns
   * null if there is nothing to check.
   */
  #checkProject(route: HttpRoute, identity: Identity, params: unknown): Promise<void> | null {
    const { scope } = route;
    if (scope === 'public' || scope === 'anyToken' || allows(identity.scopes, scope)) return null;
    const target = targetOf(projectRuleOf(route), params);
    return target === null ? null : this.#dependencies.core.projectAccess.check(identity, scope, target);
  }

  #logError(error: unknown, route: RefusedRoute, requestId: string): void {
    const problem = problemOf(error, requestId);
    // A protocol has errors of its own, which are not faults although the job API does not know them.
    const { status } = route.protocol?.errorAnswer(error, problem) ?? problem;
    const fields = { requestId, method: route.method, route: route.path, code: problem.code, status };
    if (isInternal({ status })) this.#dependencies.logger.error({ ...fields, err: error }, 'request failed');
    else this.#dependencies.logger.debug(fields, 'request refused');
  }
}

function isOver({ destroyed, writableEnded }: ServerResponse): boolean {
  return destroyed || writableEnded;
}

/** @throws Rejection `forbidden` */
function expectScope(route: HttpRoute, identity: Identity): void {
  const { scope, own } = route;
  if (own === 'project') expectProjectAccess(identity);
  if (own === 'project' && !route.forReusableJobs) expectNotReusable(identity, `${route.method} ${route.path}`);
  if (scope === 'public' || scope === 'anyToken' || allows(identity.scopes, scope)) return;
  if (!allowsSomewhere(identity, scope)) throw new Rejection('forbidden', `this needs a token with the scope ${scope}`);
  if (projectRuleOf(route) !== null) return;
  throw new Rejection('forbidden', `this needs the scope ${scope} in the whole cluster`);
}

function namedBy(own: 'new' | 'job' | 'group', params: unknown): RequestObject {
  const { id = '' } = params as { readonly id?: string };
  switch (own) {
    case 'new':
      return { kind: 'new' };
    case 'job':
      return { kind: 'job', id: jobId(id) };
    case 'group':
      return { kind: 'group', id: groupId(id) };
    default:
      return unreachable(own);
  }
}

type ProjectRule = 'job' | 'group' | 'each';

/** Returns how the project of a request is found, or null if the scope is needed in the whole cluster. */
function projectRuleOf({ own, project }: Pick<HttpRoute, 'own' | 'project'>): ProjectRule | null {
  if (project !== undefined) return project;
  if (own === 'new' || own === 'project') return 'each';
  return own === 'job' || own === 'group' ? own : null;
}

function targetOf(rule: ProjectRule | null, params: unknown): ProjectObject | null {
  const { id = '' } = (params ?? {}) as { readonly id?: string };
  switch (rule) {
    case 'job':
      return { kind: rule, id: jobId(id) };
    case 'group':
      return { kind: rule, id: groupId(id) };
    default:
      return null;
  }
}

const NOBODY: Identity = { principal: { id: 'nobody', token: null, kind: 'local' }, scopes: [] };

function checkQuery(route: HttpRoute, { raw, query }: HttpExchange, identity: Identity): unknown {
  expectUtf8Query(raw.url ?? '');
  if (route.query !== undefined) return checkInput(route.query, fillProjectField(route.query, query, identity));
  const [unknownField] = Object.keys(query as object);
  if (unknownField === undefined) return undefined;
  throw new Rejection('unknownField', `there is no parameter ${unknownField}`, { field: unknownField });
}

/**
 * Refuses a query that is not UTF-8. The router leaves a value encoded if it cannot decode it, which would silently
 * make it another value.
 */
function expectUtf8Query(url: string): void {
  if (!url.includes('%')) return;
  for (const [escapes] of url.matchAll(/(?:%[0-9a-f]{2})+/gi)) {
    if (isUtf8(Buffer.from(escapes.replaceAll('%', ''), 'hex'))) continue;
    throw new Rejection('invalidRequest', `the query is not percent-encoded UTF-8: ${escapes}`);
  }
}

async function bodyOf(route: HttpRoute, raw: IncomingMessage, identity: Identity): Promise<unknown> {
  const rule = route.body;
  if (rule === undefined) {
    // An unauthenticated client must not make the node wait for a body that it does not need.
    if (route.scope !== 'public' && hasBody(raw)) await expectEmptyBody(raw);
    return undefined;
  }
  checkMediaType(rule, raw);
  if (rule.kind === 'stream') return undefined;
  const value = fillProjectField(rule.schema, parseJson(await readText(raw, rule.maxBytes)), identity);
  omitNullLists(rule.schema, value);
  return rule.check === undefined ? checkInput(rule.schema, value) : rule.check(value);
}

/** Refuses a body, except for the `{}` that some clients send with every POST. */
async function expectEmptyBody(raw: IncomingMessage): Promise<void> {
  const text = (await readText(raw, { name: 'bodyBytes', value: LIMITS.bodyBytes })).trim();
  if (text !== '' && text !== '{}') throw new Rejection('invalidRequest', 'this request must not have a body');
}

/** Creates a signal only for handlers that use one. */
class LazyAbort {
  readonly #open: Set<AbortController>;
  #controller: AbortController | null = null;
  #reason: Rejection | Fault | null = null;

  constructor(open: Set<AbortController>) {
    this.#open = open;
  }

  /** Why the request has ended, or null if it has not. */
  get reason(): Rejection | Fault | null {
    return this.#reason;
  }

  signal(): AbortSignal {
    if (this.#controller === null) {
      this.#controller = new AbortController();
      if (this.#reason !== null) this.#controller.abort(this.#reason);
      else this.#open.add(this.#controller);
    }
    return this.#controller.signal;
  }

  end(reason: Rejection | Fault): void {
    this.#reason ??= reason;
    if (this.#controller === null) return;
    this.#open.delete(this.#controller);
    this.#controller.abort(reason);
  }
}

const CLIENT_GONE = new Rejection('invalidRequest', 'the client has disconnected');

/** Closes the connection if the rest of the request's body does not arrive within `LINGER_MS`. */
function linger(raw: IncomingMessage): void {
  const timer = setTimeout(() => {
    if (!raw.complete) raw.destroy();
  }, LINGER_MS);
  timer.unref();
  raw.once('close', () => clearTimeout(timer));
}
