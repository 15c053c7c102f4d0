import type { MessageShape } from '@bufbuild/protobuf';
import type { GenService, GenServiceMethods } from '@bufbuild/protobuf/codegenv2';
import type { Logger } from 'pino';
import type { Scope } from '../../../src/access/grants.ts';
import type { JobId } from '../../../src/base/ids.ts';
import type { BlobHost } from '../../blobs/index.ts';
import type { LayerSettings } from '../../blobs/blob-thread.ts';
import type { CoreCalls } from './core-calls.ts';
import type { GrpcHandlers } from './service.ts';

/** A gRPC service with the required scope and the handler of each method. */
export interface ServiceRegistration<Methods extends GenServiceMethods = GenServiceMethods> {
  readonly service: GenService<Methods>;
  readonly scopes: { readonly [Name in keyof Methods]: Scope };
  /** How the project of a request is found. Methods without a rule need their scope in the whole cluster. */
  readonly projects?: { readonly [Name in keyof Methods]?: ProjectRule<MessageShape<Methods[Name]['input']>> };
  readonly handlers: GrpcHandlers<Methods>;
}

/** What a request is about. Clients call a project an instance. */
export type RequestSubject =
  | { readonly kind: 'instance'; readonly name: string }
  | { readonly kind: 'job'; readonly id: JobId };

/**
 * The field of a request that names the project, or a function that finds the request's subject. The function returns
 * null for a message of a stream that does not name the subject again.
 */
export type ProjectRule<Request> = TextField<Request> | ((request: Request) => RequestSubject | null);

type TextField<Request> = {
  [Name in keyof Request]: string extends Request[Name] ? Name : never;
}[keyof Request];

/** Type-checks the scopes and handlers against the service, then erases the types so that the result fits in a list. */
export function registration<Methods extends GenServiceMethods>(
  definition: ServiceRegistration<Methods>,
): ServiceRegistration {
  return definition as unknown as ServiceRegistration;
}

/** The context of a layer's gRPC services. They run in the blob thread, so blob data need not cross threads. */
export interface GrpcContext<Calls extends object = object> {
  readonly host: BlobHost;
  readonly core: CoreCalls;
  /** The `calls` that the same layer has opened in the main thread. */
  readonly calls: Calls;
  readonly logger: Logger;
  readonly settings: LayerSettings;
}
