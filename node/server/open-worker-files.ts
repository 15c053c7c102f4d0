import type { Route } from './http/requests/route.ts';
import { findWorker } from './identity/worker-credentials.ts';
import { issuingKeys } from './open-keys.ts';
import { assignmentsOf, cacheNamesIn, imageNamesIn } from './replica-control.ts';
import { workerFileRoutes } from './worker-file-routes.ts';
import type { MemberParts } from './worker-subjects.ts';
import { FileMacs } from './workers/files/file-rights.ts';
import { WorkerFiles } from './workers/files/worker-files.ts';
import type { WorkerPort } from './workers/worker-session.ts';

/** Makes this member serve the files and images of workers, and check the outputs that they report. */
export function openWorkerFiles(
  port: Pick<WorkerPort, 'checkOutputs'>,
  { foundation: { founding, config, logger }, replica, services }: MemberParts,
): readonly Route[] {
  const { core, blobs, mirror, jobs } = services;
  const macs = new FileMacs(issuingKeys({ founding }, replica));
  port.checkOutputs((job, { rootDigest: root, bytes }, seal) => macs.isSealed(job, 'outputs', { root, bytes, seal }));
  const files = new WorkerFiles(
    {
      jobsOf: (worker) => assignmentsOf(replica, worker).list(),
      catchUp: async () => void (await core.workerCredentials.catchUp()),
      reachesLeader: () => replica.consensus.hasActiveLeader,
      findJob: (id) => jobs.find(id),
      caches: cacheNamesIn(core.state, logger),
      images: imageNamesIn(replica),
      mirror,
      blobs,
      macs,
    },
    { treeBytes: config.blobs.spaceBytes },
  );
  return workerFileRoutes({
    files,
    authenticate: (bearer) => core.workerCredentials.authenticate(bearer),
    findWorker: (bearer) => findWorker(replica.state, bearer),
  });
}
