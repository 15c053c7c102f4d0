/**
 * Every log command of the core, by subject. Some are stored under older names: see `stored-names.ts`.
 */
export { submit } from './submit.ts';
export { addWaiter, removeWaiter } from './shared-jobs.ts';
export { admitMachine, admitWorker, moveWorker, registerWorker } from './workers.ts';
export { cancel, retry } from './cancel-and-retry.ts';
export { assign, ended, handBack, started } from './attempts.ts';
export { endDeadlock, lendPermit, preempt } from './blocked-jobs.ts';
export { archiveLogs, keepLog } from './logs.ts';
export { deleteJob, purge } from './purge.ts';
export { clock, restartWaits, setClock } from './clock.ts';
export { cancelGroup, closeGroup, createGroup, expireGroupLease } from './groups.ts';
export { createSchedule, deleteSchedule, setSchedule } from './schedules.ts';
export { fireSchedule, planSchedule, triggerSchedule } from './schedule-firings.ts';
export { deleteSecret, setSecret } from './secrets.ts';
export { changeNames, deleteManifest, deleteUnusedImage, sizeName, useName } from './names.ts';
export { deleteProject, resetQueue, setProject, setQueue } from './queues-and-projects.ts';
export { awaitEqualJob, missResult, reuseResult, taintResult } from './reuse.ts';
export { discardBuildCache } from './cache-discards.ts';
export { drainRunner, leaveRunner, loseRunner, registerRunner, stopRunner } from './runners.ts';
export { deletePool, pausePool, setPool, setPoolManager } from './pools.ts';
export { changeMachines } from './machines.ts';
export { announceNode, createJoinToken, forgetNode, setDesiredRole, useJoinToken } from './members.ts';
export { compareState, createCluster, forkCluster, raiseLevel, setUpgradePolicy, setVoterPolicy } from './cluster.ts';
export { createToken, recoverToken, revokeToken, rotateToken } from './tokens.ts';
export { deleteIdentityProvider, exchangeToken, setIdentityProvider, setIssuerUrl } from './identities.ts';
export { deleteBackupSchedule, endBackup, noteBackup, setBackupSchedule, startBackup } from './backups.ts';
export {
  acceptBucketGaps,
  appendBucketSegment,
  beginBucketRelease,
  beginBucketRound,
  endBucketMove,
  endBucketRelease,
  moveBucket,
  setBucket,
  setBucketHold,
  storeBucketCheckpoint,
} from './bucket.ts';
export { noteAccess } from './audit.ts';
export { advanceKeyRotation, reseal, rotateKey } from './key-rotation.ts';
