// What layers use to write gRPC services, which run in the blob thread.
export type { Metadata } from './call-stream.ts';
export type { AuthenticatedCall } from './call.ts';
export type { CoreCalls, SharedJob } from './core-calls.ts';
export { GRPC_LIMITS } from './limits.ts';
export {
  type GrpcContext,
  registration,
  type ServiceRegistration,
  type RequestSubject,
} from './service-registration.ts';
export type { GrpcHandlers } from './service.ts';
export { CallStatus, status, type StatusCode, callStatusOf } from './status.ts';
