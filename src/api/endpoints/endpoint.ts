import type { z } from 'zod';
import type { Identity } from '../../access/auth.ts';
import type { Rights, Scope } from '../../access/grants.ts';
import type { Secret } from '../../access/secret.ts';
import type { Feature } from '../../base/features.ts';
import type { NodeId } from '../../base/ids.ts';
import { LIMITS } from '../../base/limits.ts';
import type { Timestamp } from '../../base/time.ts';
import type { ClusterState, Command, CommandResult, Idempotency } from '../../state/index.ts';
import type { Wire } from '../fields/wire.ts';
import type { RunnerView } from '../views/runner-view.ts';

/** An HTTP method. PROPFIND belongs to WebDAV, and is used only for the protocols of other systems. */
export type Method = 'GET' | 'HEAD' | 'POST' | 'PUT' | 'PATCH' | 'DELETE' | 'PROPFIND';

/** What the client may send as a body, and who reads it. */
export type BodyRule<Body extends z.ZodType = z.ZodType> =
  | {
      readonly kind: 'json';
      readonly schema: Body;
      /**
       * Validates the body in place of the schema.
       * @throws Rejection if the body is invalid
       */
      readonly check?: (value: unknown) => z.output<Body>;
      readonly maxBytes: { readonly name: string; readonly value: number };
      /**
       * The accepted content types. `orUntyped` also accepts JSON if the client named no type, or the one that curl
       * uses for `-d` by default. A browser can send such requests across sites without a preflight request, so the
       * guard checks their Origin.
       */
      readonly types: 'json' | 'orUntyped';
    }
  /**
   * A body that the handler reads as it arrives. `types` is null if any content type is accepted, and `content` is null
   * for plain bytes. With `encoding`, the handler also deals with the header `Content-Encoding`.
   */
  | {
      readonly kind: 'stream';
      readonly types: readonly string[] | null;
      readonly content: z.ZodType | null;
      readonly encoding?: 'any';
    };

/** The description of one response in the OpenAPI document. */
export interface ResponseDoc {
  readonly description: string;
  /** The media type of the response. Default: JSON. */
  readonly mediaType?: string;
  readonly schema?: z.ZodType;
  /** The media type of another form of the response, which a parameter of the request selects. */
  readonly otherMediaType?: string;
}
export type Responses = Readonly<Record<number, ResponseDoc>>;

/** The validated parts of a request. A part without a schema is undefined. */
export interface EndpointInput<Params, Query, Body> {
  readonly params: Params;
  readonly query: Query;
  readonly body: Body;
}

/** What a command needs besides the request. */
export interface EndpointCommandContext {
  readonly clusterHas: (feature: Feature) => boolean;
  /** A new UUID, which sorts by its creation time. */
  readonly newId: () => string;
  /**
   * Returns null unless the client sent an Idempotency-Key. `request` distinguishes a retry from a different request
   * with the same key.
   */
  readonly idempotencyOf: (request: unknown) => Idempotency | null;
  /** Encrypts the value of a secret, so that the log does not contain it. */
  readonly seal: (secret: Pick<Secret, 'project' | 'name'>, value: string) => string;
}

/** The context in which an endpoint's `answer` reads the state: the log index, the command's result and the caller. */
export interface StateMoment {
  /** The log index of the state. */
  readonly index: number;
  /** Returns the load that a machine last reported by gossip, or null if there is no recent report. */
  readonly loadOf: (runner: NodeId) => RunnerView['load'];
  /** The result of applying the command. An endpoint that only reads has none. */
  readonly result: Extract<CommandResult, { readonly ok: true }>;
  /** Whether the caller has the scope of the endpoint in a project. */
  readonly sees: (project: string) => boolean;
  /** Whether the caller has the scope `admin`. */
  readonly isAdmin?: boolean;
  readonly rights?: Rights & Partial<Pick<Identity, 'principal' | 'isUnprotectedJob' | 'isWithinReusableJob'>>;
  /** The current time by the clock of this node. */
  readonly now?: Timestamp;
}

/**
 * One endpoint of the HTTP API. The server's route, the types of the client and the OpenAPI document are derived from
 * it.
 *
 * If an endpoint has `command` or `answer`, the server needs no handler for it. The server proposes the command, and
 * throws the reason if apply refused it. It then responds with what `answer` reads from the state, or with 204 if there
 * is no `answer`. An endpoint without a command reads the newest state, unless its query has `consistency=stale`.
 */
export interface Endpoint<
  Verb extends Method = Method,
  Path extends string = string,
  Params extends z.ZodType = z.ZodType,
  Query extends z.ZodType = z.ZodType,
  Body extends z.ZodType = z.ZodType,
  Answers extends Responses = Responses,
> {
  readonly method: Verb;
  /** The path, with `:name` for parameters, and `*` at the end for the rest of the path. */
  readonly path: Path;
  /** The scope that the caller needs. `public` needs no token, and `anyToken` admits every authenticated caller. */
  readonly scope: Scope | 'public' | 'anyToken';
  /**
   * How a job may use the endpoint with its job token. If this is absent, it may not use the endpoint at all.
   * - `new`: to create something.
   * - `job`, `group`: for its own job or group, which `:id` names.
   * - `handler`: as far as the handler allows, which checks this itself.
   * - `project`: only if the job has access to its project, and then like a token that is limited to that project.
   *
   * The command of the endpoint also needs a `permitJob`.
   */
  readonly own?: 'new' | 'job' | 'group' | 'handler' | 'project';
  /**
   * Opens an endpoint with `own: 'project'` to jobs that ask for reuse. It must give them no secret, and no file except
   * by its digest or from a cache.
   */
  readonly forReusableJobs?: true;
  /**
   * How to find the project in which a token that is limited to projects needs the scope. Default: that of the job or
   * group that `own` names; otherwise the scope is needed in the whole cluster. `each`: the scope in any project admits
   * the request, because the command, the answer or the handler is limited to the projects of the token.
   */
  readonly project?: 'job' | 'group' | 'each';
  readonly summary: string;
  readonly params?: Params;
  readonly query?: Query;
  /** The request headers that the endpoint reads. */
  readonly headers?: z.ZodObject;
  readonly body?: BodyRule<Body>;
  /**
   * The responses by status, without the errors, which are the same for every endpoint. If there are both 200 and 201,
   * 201 means that something was created.
   */
  readonly responses: Answers;
  /** Returns the log command that the server proposes for the request. */
  command?(input: CheckedInput<Params, Query, Body>, context: EndpointCommandContext): Command;
  /**
   * Reads the body of the response from the state.
   * @throws Rejection if the object does not exist
   */
  answer?(state: ClusterState, input: CheckedInput<Params, Query, Body>, moment: StateMoment): AnswerBody<Answers>;
  /** Returns the path of the created object. */
  location?(answer: AnswerBody<Answers>): string;
}

type CheckedInput<Params extends z.ZodType, Query extends z.ZodType, Body extends z.ZodType> = EndpointInput<
  z.output<Params>,
  z.output<Query>,
  z.output<Body>
>;

/** The JSON body that the schemas of the responses describe, or undefined for a response without content. */
export type AnswerBody<Answers extends Responses> = Responses extends Answers
  ? unknown
  : {
      [Status in keyof Answers]: Answers[Status] extends { readonly schema: infer Schema extends z.ZodType }
        ? Wire<Schema>
        : undefined;
    }[keyof Answers];

/** Defines an endpoint. It returns its argument, and exists so that the exact types of all parts are inferred. */
export function endpoint<
  const Verb extends Method,
  const Path extends string,
  Answers extends Responses,
  Params extends z.ZodType = z.ZodUndefined,
  Query extends z.ZodType = z.ZodUndefined,
  Body extends z.ZodType = z.ZodUndefined,
>(definition: Endpoint<Verb, Path, Params, Query, Body, Answers>): Endpoint<Verb, Path, Params, Query, Body, Answers> {
  return definition;
}

/** Describes a JSON body of at most `bodyBytes`, unless another limit is named. */
export function jsonBody<Schema extends z.ZodType>(
  schema: Schema,
  {
    types = 'json',
    limit = 'bodyBytes',
    check,
  }: {
    readonly types?: 'json' | 'orUntyped';
    readonly limit?: 'bodyBytes' | 'publicBodyBytes' | 'specBytes';
    readonly check?: (value: unknown) => z.output<Schema>;
  } = {},
): BodyRule<Schema> {
  return {
    kind: 'json',
    schema,
    maxBytes: { name: limit, value: LIMITS[limit] },
    types,
    ...(check === undefined ? {} : { check }),
  };
}
