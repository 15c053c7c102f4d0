// The doctor diagnoses a machine or a cluster, and suggests repairs.
export type { ClusterAccess } from './cluster/reach-cluster.ts';
export { diagnoseService } from './diagnose-service.ts';
export { diagnoseCluster, diagnoseNode, diagnoseWorker, type Diagnosis } from './diagnose.ts';
export { chooseServices, type InstalledService, serviceDataDir, serviceVariables } from './installed-service.ts';
export { processUsing } from './machine/data-folder.ts';
export { settingsFailure } from './machine/settings-failure.ts';
export { makeBundle } from './make-bundle.ts';
export { knownSecrets, type SecretSources } from './redact.ts';
export type { Finding, SuggestedRepair } from './report/finding.ts';
export { localAddressOf } from './report/reach.ts';
