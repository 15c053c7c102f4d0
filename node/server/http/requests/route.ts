import type { IncomingHttpHeaders, IncomingMessage } from 'node:http';
import type { z } from 'zod';
import type { Identity } from '../../../../src/access/auth.ts';
import type { AnswerBody, Endpoint, EndpointInput, Method, Responses } from '../../../../src/api/endpoints/endpoint.ts';
import type { Problem } from '../../../../src/api/views/views.ts';
import { Rejection } from '../../../../src/base/errors.ts';

const AUTHORIZATION_LENGTH = 4096;

export interface RouteInput<Params, Query, Body> extends EndpointInput<Params, Query, Body> {
  readonly identity: Identity;
  readonly headers: IncomingHttpHeaders;
  readonly requestId: string;
  /** The request's bytes, for routes that read their body themselves. */
  readonly raw: IncomingMessage;
  /** Aborted when the client is gone, its access has ended or this server stops. Its reason is the error to report. */
  signal(): AbortSignal;
}

export type Headers = Readonly<Record<string, string>>;

export type RouteAnswer<Body = unknown> =
  | { readonly kind: 'json'; readonly status: 200 | 201 | 503; readonly body: Body; readonly headers?: Headers }
  | { readonly kind: 'text'; readonly status: 200 | 207; readonly text: string; readonly mediaType: string }
  | { readonly kind: 'bytes'; readonly status: 200; readonly bytes: Uint8Array }
  | { readonly kind: 'empty'; readonly status: 200 | 201 | 202 | 204 | 302 | 304; readonly headers?: Headers }
  /** The handler has used the connection itself. */
  | { readonly kind: 'webSocket' }
  /** `onError` makes the last piece of a stream that fails; without it the connection is cut. */
  | {
      readonly kind: 'stream';
      readonly status: 200 | 206;
      readonly headers: Headers;
      readonly pieces: AsyncIterable<Uint8Array | string>;
      readonly onError?: (error: unknown) => string;
      /** Called when the connection no longer uses a piece. */
      readonly onWritten?: (piece: Uint8Array | string) => void;
    };

/** An endpoint with its handler. */
export type HttpRoute = Endpoint & {
  handle(input: RouteInput<unknown, unknown, unknown>): Promise<RouteAnswer>;
  /** The name of the endpoint, as in `NamedEndpoint`. Routes of other protocols have none. */
  readonly name?: string;
  /** The protocol of another system to which the route belongs. Routes of the job API have none. */
  readonly protocol?: RouteProtocol;
  /** If set, a member that has lost the quorum serves the route too. `needsQuorum` has the rule for other routes. */
  readonly quorum?: 'optional';
};

/** How clients of another system send their token and read errors. */
export interface RouteProtocol {
  /**
   * Returns whose share of `hostedRequests` the token in the headers uses. Only the protocol of hosted runners, whose
   * requests have that limit of their own, defines this. Returns null if the headers have no valid token, and the
   * request then counts as one without a token.
   */
  hostedHolder?(headers: IncomingHttpHeaders): string | null;
  /**
   * Checks the tokens again while a request is open, for routes whose handlers find the tokens themselves.
   * @throws Rejection
   */
  checkTokens?(headers: IncomingHttpHeaders): Promise<void>;
  /**
   * Returns the token in the Authorization header, or null if there is none.
   * @throws Rejection `unauthenticated`
   */
  tokenOf(authorization: string | undefined): string | null;
  /**
   * Returns the answer that this protocol's clients expect for an error.
   * @param problem what a client of the job API gets for the error
   */
  errorAnswer(error: unknown, problem: Problem): ErrorAnswer;
}

export interface ErrorAnswer {
  readonly status: number;
  /** Headers that add to those of the job API, or replace them. */
  readonly headers: Headers;
  /** The body, which is sent as JSON. */
  readonly body: unknown;
}

/**
 * Returns whether a request is refused without a quorum. A member then serves only what is needed to diagnose the loss,
 * and reads that accept an old state.
 */
export function needsQuorum({ quorum, protocol, scope, method }: HttpRoute, query: unknown): boolean {
  if (quorum === 'optional') return false;
  if (protocol !== undefined) return true;
  if (scope === 'public' || scope === 'metrics:read') return false;
  // `consistency` can be read unvalidated, because an endpoint without this parameter refuses it later.
  const { consistency } = query as { readonly consistency?: unknown };
  return method !== 'GET' || (scope !== 'anyToken' && consistency !== 'stale');
}

/** Binds an endpoint to its handler. The types of the request and of the answer are those of its definition. */
export function handle<
  Params extends z.ZodType,
  Query extends z.ZodType,
  Body extends z.ZodType,
  Answers extends Responses,
>(
  endpoint: Endpoint<Method, string, Params, Query, Body, Answers>,
  handler: (
    input: RouteInput<z.output<Params>, z.output<Query>, z.output<Body>>,
  ) => Promise<RouteAnswer<AnswerBody<Answers>>>,
): HttpRoute {
  return { ...(endpoint as unknown as Endpoint), handle: handler };
}

export function json<Body>(body: Body): RouteAnswer<Body> {
  return { kind: 'json', status: 200, body };
}

/**
 * Returns the token in an Authorization header, or null if the client sent no credentials.
 * @throws Rejection `unauthenticated`
 */
export function readBearerToken(header: string | undefined): string | null {
  if (header === undefined) return null;
  const match = header.length <= AUTHORIZATION_LENGTH ? /^Bearer +(\S+)$/i.exec(header) : null;
  if (match?.[1] === undefined)
    throw new Rejection('unauthenticated', 'the Authorization header must be a Bearer token');
  return match[1];
}

/**
 * Returns the token as `readBearerToken` does, but also accepts basic authentication with any user name and the token
 * as the password.
 * @throws Rejection `unauthenticated`
 */
export function readTokenOrPassword(header: string | undefined): string | null {
  const isShort = header !== undefined && header.length <= AUTHORIZATION_LENGTH;
  const basic = isShort ? /^Basic +([A-Za-z0-9+/_-]+=*)$/i.exec(header)?.[1] : undefined;
  if (basic === undefined) return readBearerToken(header);
  const credentials = Buffer.from(basic, 'base64').toString('utf8');
  const password = credentials.slice(credentials.indexOf(':') + 1);
  if (password === '') throw new Rejection('unauthenticated', 'the password must be a token of the cluster');
  return password;
}
