// Reads the settings of a node from flags, variables and files.
export { defaultDataDir } from './default-data-dir.ts';
export { type NodeConfigRequest, loadNodeConfig } from './load-config.ts';
export { runnerConfigOf } from './runner-settings.ts';
export { type RawSettings, SETTING_NAMES, type SettingName, type NodeSettings, variableOf } from './settings.ts';
export { checkEnvironment, checkFlags, mergeSources, readJoinToken, readSmallFile, splitLabels } from './sources.ts';
