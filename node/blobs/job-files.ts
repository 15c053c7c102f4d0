// Lays out the inputs of a job on a machine, and finds its outputs.
export { type FileKind, fileMode, mayShareInputs, modificationTime } from './trees/file-kinds.ts';
export { findOutputs } from './trees/find-outputs.ts';
export { descriptorPath, UserOutputs } from './trees/user-outputs.ts';
export type { BlobAhead } from './workers/read-ahead.ts';
