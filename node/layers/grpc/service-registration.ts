import type { MessageShape } from '@bufbuild/protobuf';
import type { GenService, GenServiceMethods } from '@bufbuild/protobuf/codegenv2';
import type { Scope } from '../../../src/access/auth.ts';
import type { Logger } from 'pino';
import type { BlobHost } from '../../blobs/blob-host.ts';
import type { LayerSettings } from '../../blobs/blob-thread.ts';
import type { CoreCalls } from './core-calls.ts';
import type { ProjectRule } from './projects.ts';
import type { Handlers } from './service.ts';

/** A gRPC service with the required scope and the handler of each method. */
export interface ServiceRegistration<Methods extends GenServiceMethods = GenServiceMethods> {
  readonly service: GenService<Methods>;
  readonly scopes: { readonly [Name in keyof Methods]: Scope };
  /** How the project of a request is found. Methods without a rule need their scope in the whole cluster. */
  readonly projects?: { readonly [Name in keyof Methods]?: ProjectRule<MessageShape<Methods[Name]['input']>> };
  readonly handlers: Handlers<Methods>;
}

/** Checks the types of scopes and handlers against the service; a list of registrations no longer has these types. */
export function registration<Methods extends GenServiceMethods>(
  definition: ServiceRegistration<Methods>,
): ServiceRegistration {
  return definition as unknown as ServiceRegistration;
}

/** The context of a layer's gRPC services, which run in the blob thread, next to the bytes. */
export interface GrpcContext {
  readonly host: BlobHost;
  readonly core: CoreCalls;
  readonly logger: Logger;
  readonly settings: LayerSettings;
}
