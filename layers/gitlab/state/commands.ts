// This file exports every log command of the layer.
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
export { cancelPipeline, createPipeline, notePipeline, resumePipeline } from './pipeline-commands.ts';
export { deletePipelineSettings, setPipelineSettings } from './settings-commands.ts';
