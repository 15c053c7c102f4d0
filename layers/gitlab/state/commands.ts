// This file exports every log command of the layer.
export { noteNotification } from './alerts.ts';
export {
  deleteGitlabConnection,
  endGitlabJob,
  noteGitlabLog,
  noteGitlabProblem,
  receiveGitlabJob,
  replaceGitlabToken,
  setGitlabConnection,
  submitGitlabJob,
} from './connection-commands.ts';
export {
  noteEventsReported,
  noteRefProtection,
  receiveRepositoryEvent,
  approveRepositoryEvent,
  cancelRepositoryEvent,
  retryRepositoryEvent,
  runRepository,
} from './event-commands.ts';
export { advanceRepositoryEvent } from './advance-event.ts';
export {
  connectRepository,
  disconnectRepository,
  noteRepositoryProblem,
  noteRepositoryRefs,
} from './repository-commands.ts';
export { cancelPipeline, createPipeline, notePipeline, resumePipeline, supersedeJobs } from './pipeline-commands.ts';
export { deletePipelineSettings, setPipelineSettings } from './settings-commands.ts';
