// This file exports what commands need to know of a worker that connects to a member. The worker itself begins in
// `start-worker.ts`.
export { type AddressOptions, MemberAddress } from './link/member-addresses.ts';
export type { SpotSource } from './spot-notice.ts';
export { readStoredWorker } from './worker-folder.ts';
