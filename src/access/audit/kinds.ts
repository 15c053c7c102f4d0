/** The kinds of objects that entries of the audit log concern. `service` is one of gRPC. */
export const AUDIT_KINDS = [
  'audience',
  'audit',
  'blob',
  'cluster',
  'event',
  'gitlabConnection',
  'group',
  'identityProvider',
  'invocation',
  'job',
  'joinToken',
  'member',
  'name',
  'pipeline',
  'pipelineSettings',
  'pool',
  'project',
  'queue',
  'runner',
  'schedule',
  'secret',
  'service',
  'testRun',
  'token',
] as const;
export type AuditKind = (typeof AUDIT_KINDS)[number];

/** The entry of a refused request has a word of its path as its kind. These words differ from the kind itself. */
const KINDS_OF_WORDS: ReadonlyMap<string, AuditKind> = new Map([
  ['*', 'name'],
  ['_catalog', 'name'],
  ['capacity', 'job'],
  ['gitlab-connection', 'gitlabConnection'],
  ['identity-provider', 'identityProvider'],
  ['identity-token', 'audience'],
  ['job-time', 'job'],
  ['load', 'cluster'],
  ['login', 'token'],
  ['pipeline-setting', 'pipelineSettings'],
  ['session', 'token'],
  ['sha256', 'blob'],
  ['stat', 'cluster'],
  ['test-run', 'testRun'],
  ['v4', 'runner'],
  ['worker', 'runner'],
]);

/** The same text for allowed and for refused requests that concern one kind of object. */
export function canonicalKind(kind: string): string {
  return KINDS_OF_WORDS.get(kind) ?? kind;
}
