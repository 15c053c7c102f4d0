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

/** PROPFIND belongs to WebDAV, and is only for the protocols of other systems. */
export type Method = 'GET' | 'HEAD' | 'POST' | 'PUT' | 'PATCH' | 'DELETE' | 'PROPFIND';

/** What the client may send as a body, and who reads it. */
export type BodyRule<Body extends z.ZodType = z.ZodType> =
  | {
      readonly kind: 'json';
      readonly schema: Body;
      /** Replaces the schema's own check. @throws Rejection */
      readonly check?: (value: unknown) => z.output<Body>;
      readonly maxBytes: { readonly name: string; readonly value: number };
      /**
       * `orUntyped` accepts JSON too when the client named no type or the one that curl puts on `-d` by default. A
       * browser can send those across sites without asking; the guard's Origin check prevents that.
       */
      readonly types: 'json' | 'orUntyped';
    }
  /** The handler reads it as it arrives. `types` is null where any type is accepted, and `content` for plain bytes. */
  | { readonly kind: 'stream'; readonly types: readonly string[] | null; readonly content: z.ZodType | null };

export interface ResponseDoc {
  readonly description: string;
  /** JSON when left out. */
  readonly mediaType?: string;
  readonly schema?: z.ZodType;
  /** The type of the bytes that a parameter of the request asks for instead. */
  readonly otherMediaType?: string;
}
export type Responses = Readonly<Record<number, ResponseDoc>>;

/** A request that was checked. A part without a schema is undefined. */
export interface EndpointInput<Params, Query, Body> {
  readonly params: Params;
  readonly query: Query;
  readonly body: Body;
}

/** What a command needs besides the request. */
export interface CommandContext {
  readonly clusterHas: (feature: Feature) => boolean;
  /** A new UUID, which sorts by its creation time. */
  readonly newId: () => string;
  /**
   * Null unless the client sent an Idempotency-Key. `request` distinguishes a repetition from another request with that key.
   */
  readonly idempotencyOf: (request: unknown) => Idempotency | null;
  /** Encrypts the value of a secret, so that the log does not contain it. */
  readonly seal: (secret: Pick<Secret, 'project' | 'name'>, value: string) => string;
}

/** What an answer may show besides the replicated records. */
export interface StateMoment {
  /** The log index of the state. */
  readonly index: number;
  /** What a machine itself last reported by gossip; null when there is no recent report. */
  readonly loadOf: (runner: NodeId) => RunnerView['load'];
  /** What apply decided about the command; there is none for an endpoint that only reads. */
  readonly result: Extract<CommandResult, { readonly ok: true }>;
  /** Whether the caller has the scope of the endpoint in a project. */
  readonly sees: (project: string) => boolean;
  /** Whether the caller has the scope `admin`. */
  readonly isAdmin?: boolean;
  readonly rights?: Rights & Pick<Identity, 'isUnprotectedJob'>;
  /** By the clock of this node. */
  readonly now?: Timestamp;
}

/**
 * One endpoint of the HTTP API. The server's route, the types of the client and the OpenAPI document are derived from
 * it.
 *
 * Where `command` or `answer` is given, the server needs no handler for it: it proposes the command, throws the reason
 * if apply refused it, and answers with what `answer` reads from the state, or with 204 when there is no `answer`. An
 * endpoint without a command reads the newest state, unless its query has `consistency=stale`.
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
  /** With `:name` for parameters, and `*` at the end for the rest of the path. */
  readonly path: Path;
  /** `public`: no token is needed. `anyToken`: every authenticated caller. */
  readonly scope: Scope | 'public' | 'anyToken';
  /**
   * What a job may use it for with its token: to create something, or for the job or group of its own that `:id` names.
   * Left out: for nothing. `handler`: the handler itself checks that. `project`: only a job with access to its project
   * may use it, and then as a token that is limited to that project. Its command needs a `permitJob` too.
   */
  readonly own?: 'new' | 'job' | 'group' | 'handler' | 'project';
  /**
   * How to find the project in which a token that is limited to projects needs the scope. Default: that of the job or
   * group that `own` names; otherwise the scope is needed in the whole cluster. `each`: the scope in any project admits
   * the request, because the command, the answer or the handler is limited to the projects of the token.
   */
  readonly project?: 'job' | 'group' | 'each';
  readonly summary: string;
  readonly params?: Params;
  readonly query?: Query;
  /** Request headers that it reads. */
  readonly headers?: z.ZodObject;
  readonly body?: BodyRule<Body>;
  /** By status; errors are the same for every endpoint. With both 200 and 201, 201 means that something was created. */
  readonly responses: Answers;
  command?(input: CheckedInput<Params, Query, Body>, context: CommandContext): Command;
  /** @throws Rejection if the object does not exist */
  answer?(state: ClusterState, input: CheckedInput<Params, Query, Body>, moment: StateMoment): AnswerBody<Answers>;
  /** The path of the created object. */
  location?(answer: AnswerBody<Answers>): string;
}

type CheckedInput<Params extends z.ZodType, Query extends z.ZodType, Body extends z.ZodType> = EndpointInput<
  z.output<Params>,
  z.output<Query>,
  z.output<Body>
>;

/** JSON by the schemas of its responses; undefined where there is no content. */
export type AnswerBody<Answers extends Responses> = Responses extends Answers
  ? unknown
  : {
      [Status in keyof Answers]: Answers[Status] extends { readonly schema: infer Schema extends z.ZodType }
        ? Wire<Schema>
        : undefined;
    }[keyof Answers];

/** Keeps the types of all its parts. */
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

/** A body of JSON, of at most `bodyBytes` unless another limit is named. */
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
