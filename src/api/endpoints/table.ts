import type { z } from 'zod';
import type { Wire } from '../fields/wire.ts';
import * as audit from './audit.ts';
import * as backups from './backups.ts';
import * as blobs from './blobs.ts';
import * as cluster from './cluster.ts';
import type { AnswerBody, Endpoint, Responses } from './endpoint.ts';
import * as events from './events.ts';
import * as exec from './exec.ts';
import * as groups from './groups.ts';
import * as health from './health.ts';
import * as identityProviders from './identity-providers.ts';
import * as identityTokens from './identity-tokens.ts';
import * as jobs from './jobs.ts';
import * as load from './load.ts';
import * as logs from './logs.ts';
import { namedEndpoints } from './named-endpoints.ts';
import * as names from './names.ts';
import * as outputs from './outputs.ts';
import * as pools from './pools.ts';
import * as projects from './projects.ts';
import * as queues from './queues.ts';
import * as runners from './runners.ts';
import * as schedules from './schedules.ts';
import * as secrets from './secrets.ts';
import * as sessions from './sessions.ts';
import * as storage from './storage.ts';
import * as tokens from './tokens.ts';

/** Every endpoint of the core is an export of one of these files. */
const FILES = [
  jobs,
  groups,
  queues,
  projects,
  cluster,
  backups,
  logs,
  exec,
  events,
  audit,
  schedules,
  runners,
  pools,
  load,
  tokens,
  sessions,
  identityProviders,
  identityTokens,
  secrets,
  outputs,
  blobs,
  names,
  storage,
  health,
] as const;
type ExportsOf<File> = File extends unknown ? File[keyof File] : never;
type Exported = ExportsOf<(typeof FILES)[number]>;

export const CORE_ENDPOINTS = namedEndpoints(FILES);

/** A stream of bytes. */
export type Bytes = AsyncGenerator<Uint8Array, void>;

/** One part of a request: its params, query or body. The part is optional if all its fields are. */
type RequestPart<Name extends string, Schema extends z.ZodType> = Schema extends z.ZodUndefined
  ? unknown
  : Record<never, never> extends Wire<Schema>
    ? { readonly [Key in Name]?: Wire<Schema> }
    : { readonly [Key in Name]: Wire<Schema> };

type Answer<Answers extends Responses> = Answers extends { readonly 200: { readonly mediaType: string } }
  ? Bytes
  : AnswerBody<Answers>;

/** An object with one field, named `METHOD PATH`. */
type Entry<Definition> =
  Definition extends Endpoint<infer Verb, infer Path, infer Params, infer Query, infer Body, infer Answers>
    ? {
        readonly [Name in `${Verb} ${Path}`]: RequestPart<'params', Params> &
          RequestPart<'query', Query> &
          RequestPart<'body', Body> & { readonly answer: Answer<Answers> };
      }
    : never;

/** Turns a union of objects into one object with the fields of all. */
type Merge<Union> = (Union extends unknown ? (one: Union) => void : never) extends (all: infer All) => void
  ? All
  : never;

/** What each endpoint of the core accepts and answers, by `METHOD PATH`. */
export type CoreEndpoints = Merge<Entry<Exported>>;
