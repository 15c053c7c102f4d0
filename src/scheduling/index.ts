// The decisions of the leader about queued jobs, and their explanations.
export { DeadlockWatch } from './deadlock-watch.ts';
export { POOL_OUTLOOKS, type PoolExplanation } from './explain-pools.ts';
export { explainJobState } from './explain.ts';
export { followOn, type FollowOnOptions } from './follow-on.ts';
export { jobsForHosted } from './jobs-for-hosted.ts';
export { loadBeyondJobs, type LoadOf } from './measured-load.ts';
export { PLAIN_OBSTACLES } from './obstacles.ts';
export { isAllBlockedByParents } from './parents.ts';
export { placeOne, scheduleRound } from './place.ts';
export { buildPoolInput, waitingClassKey } from './pool-demand.ts';
export { PoolHistory } from './pool-history.ts';
export { loadOfPools } from './pool-load.ts';
