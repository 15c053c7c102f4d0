// The protocol of the runner process, and what its parent shares with it. The process begins in `main.ts`.
export { adbServerOf, hasRemoteServer, isRemoteDevice } from './adb/adb-variables.ts';
export { recordFileOf, suspectLeftovers, wouldRefuse } from './adb/device-handover.ts';
export { findExposure, VIRTUAL_HARDWARE } from './adb/find-exposure.ts';
export { disownCopiedRunner } from './attempts/copied-runner-folder.ts';
export { STOPPED_RUNNER } from './attempts/job-process.ts';
export { killLeftBehind, removeInterrupted } from './attempts/recover.ts';
export { type ProcessLimits, readProcessLimits } from './cgroups/process-limits.ts';
export { leaseRenewalMessage } from './connection/lease.ts';
export { execRefusalMessage } from './exec/refusal.ts';
export { removeReadOnly } from './folders/remove-read-only.ts';
export { readRunnerFile, type RunnerFile } from './folders/runner-file.ts';
export { isInSilentList } from './folders/silent-list.ts';
export { type EngineProgram, findEngine } from './isolation/container/container-programs.ts';
export { howShown, shownFolders } from './isolation/sandbox/shown-folders.ts';
export { becomeUser, findJobAccount, findSandboxAccount } from './isolation/users/job-account.ts';
export { type StartNamespaceHolder, openUserNamespace } from './isolation/users/user-namespace.ts';
export { DEFAULT_PATH } from './launch/job-environment.ts';
export { jobFaultEnd, machineFailed, machineUnable, preparationFailed } from './launch/launch-failure.ts';
export { identifyProcess, isAlive, type ProcessIdentity } from './processes/process-identity.ts';
export type {
  ExecError,
  ExecRequest,
  ExecRole,
  FromProcess,
  PortRequest,
  Terminal,
  ToProcess,
} from './protocol/exec-messages.ts';
export { createFrameDecoder, encodeFrame } from './protocol/frames.ts';
export type { AttemptEvent, FromRunner, ToRunner } from './protocol/messages.ts';
export type {
  Assignment,
  ContainerImage,
  ContainerImages,
  LogOffsets,
  LogPiece,
  AttemptLogQuery,
  LogReader,
  OfferedIsolations,
  RunnerEvent,
  RunnerSupervisor,
} from './protocol/ports.ts';
export { ALREADY_RUNNING_EXIT_CODE, DEFAULT_RUNNER_OPTIONS, type RunnerOptions } from './runner-options.ts';
export { findCommand } from './system/find-command.ts';
export { createAllocator, loadLibrary } from './system/libc.ts';
