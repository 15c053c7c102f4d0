// What layers use in the main thread of a member, besides the context that `layer.ts` gives them.
export type { LayerNeeds, NeedsContext } from './blobs/layer-needs.ts';
export type { MirroredImages } from './blobs/mirrored-images.ts';
export { needsOfOutputs, needsOfSpec, needsOfTrees } from './blobs/storage-claims.ts';
export type { HostedAttempt, HostedRegistration } from './hosted/hosted-runners.ts';
export { hasBody, mediaType, readBytes, readChunks } from './http/requests/body.ts';
export { HttpError } from './http/requests/problem.ts';
export {
  type RouteAnswer,
  type ErrorAnswer,
  handle,
  type Headers,
  json,
  readTokenOrPassword,
  type HttpRoute,
  type RouteInput,
  type RouteProtocol,
} from './http/requests/route.ts';
export { delayLastChunk, serveBlob, type ServedBlobs, throwGone } from './http/routes/blobs.ts';
export { findRecords } from './http/routes/history-lists.ts';
export { expectContent } from './http/routes/names.ts';
export { stateRoute } from './http/routes/state-route.ts';
export { jobOfToken, plainRunnerToken, type TokenService } from './identity/token-service.ts';
export { CronLines } from './leader/cron-line.ts';
export type { Duty } from './member/duty.ts';
export { collectedMetrics } from './observability/collected-metrics.ts';
export { NameUses } from './replica/name-uses.ts';
export type { Replica } from './replica/replica.ts';
export { type StateAccess, throwIfRefused } from './replica/state-access.ts';
export { revealSecret, type SecretSealer } from './secrets/sealer.ts';
export type { CoreServices } from './service/core.ts';
export type { FollowedJob } from './service/jobs/job-service.ts';
export type { LayerTraces, TraceContext } from './traces/layer-traces.ts';
export type { TraceSpan } from './traces/span.ts';
