// This file exports what a member needs to run jobs on its own machine, and the checks of a machine.
export type { RunnerHost } from './attempts/runner-host.ts';
export {
  type Assignments,
  type CacheNames,
  type Control,
  type EndedEvent,
  type ImageNames,
  type LeaseClient,
  type ReportResult,
  type ReportSink,
  type RevealedSecret,
  type RevealedSecrets,
  revealSecrets,
} from './control/control.ts';
export { EXEC, ExecHere, execRequest, type MemberExec, relayExec } from './exec/exec-here.ts';
export { type FromMachine, type ProcessChannel, processChannel } from './exec/process-channel.ts';
export { inputParts } from './files/input-parts.ts';
export { InputWaits } from './files/input-waits.ts';
export { fullImageName, imagesFolder, readImageMetadata } from './images/image-engine.ts';
export { IMAGES_MIN_FREE } from './images/image-eviction.ts';
export { imagesWantedBy } from './images/image-sources.ts';
export { removeTemporaryImages, tryImageEngine } from './images/open-image-engine.ts';
export { createLogReader, findTail } from './logs/log-reader.ts';
export { checkSettings } from './machine/check-settings.ts';
export { defaultIsolationOf } from './machine/isolation-here.ts';
export { hasRootJobs, platformLabels, type RunnerConfig } from './machine/machine.ts';
export { openWorker, whyJobsCannotStay } from './open-worker.ts';
export { createRunnerSupervisor } from './supervisor/supervisor.ts';
