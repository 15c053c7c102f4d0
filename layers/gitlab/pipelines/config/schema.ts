import type { SchemaObject } from 'ajv';
import published from './gitlab-schema.json' with { type: 'json' };

const STRING = { type: 'string' };
const STRINGS = { type: 'array', items: STRING };
const STRING_OR_STRINGS = { anyOf: [STRING, STRINGS] };
const JOB = 'definitions/job_template/properties';
const REPORTS = 'definitions/artifacts/properties/reports/properties';
const INPUT_RULES = 'definitions/configInputs/patternProperties/.*/oneOf/0/allOf/1/properties/rules';
const RULE = published.definitions.rules.items.anyOf[0];
const WORKFLOW_RULE = published.properties.workflow.properties.rules.items;
const DOCUMENTED_FAILURES = published.definitions.retry_errors.oneOf.map((failure) => failure.const);
/** The undocumented values of `retry:when`, which accepts every reason for which the server can fail a job. */
const OTHER_FAILURES = `
  bridge_pipeline_is_child_pipeline builds_disabled ci_quota_exceeded deployment_rejected
  downstream_bridge_project_not_found downstream_pipeline_creation_failed downstream_project_trigger_resolved_to_empty
  duo_workflow_connection_failure duo_workflow_not_allowed environment_creation_failure failed_outdated_deployment_job
  forward_deployment_failure id_token_burned_project_path insufficient_bridge_permissions
  insufficient_upstream_permissions invalid_bridge_trigger ip_restriction_failure job_execution_server_timeout
  job_router_failure job_token_expired missing_dependency_failure no_matching_runner pipeline_loop_detected
  pipeline_variables_file_missing project_deleted protected_environment_failure
  reached_downstream_pipeline_trigger_rate_limit reached_max_descendant_pipelines_depth
  reached_max_pipeline_hierarchy_size secrets_manager_access_denied secrets_provider_not_found trace_size_exceeded
  upstream_bridge_project_not_found user_blocked`
  .trim()
  .split(/\s+/);

/**
 * Replacements for parts of the published schema, by path. That schema is meant for editors, and these make it agree
 * with the server.
 */
const CORRECTIONS: Readonly<Record<string, unknown>> = {
  // The schema allows lists and text where a `!reference` or an input may stand. Both are resolved before validation.
  'properties/stages': STRINGS,
  'definitions/tags': STRINGS,
  'definitions/script': STRING_OR_STRINGS,
  'definitions/optional_script': STRING_OR_STRINGS,
  'definitions/rules/items': { ...RULE, properties: { ...WORKFLOW_RULE.properties, ...RULE?.properties } },
  'definitions/includeRules/items': published.definitions.includeRules.items.anyOf[0],
  [`${JOB}/stage`]: STRING,
  [`${JOB}/needs/items/oneOf/4`]: STRING,

  // The server is stricter.
  'properties/workflow/additionalProperties': false,
  'definitions/baseInput/additionalProperties': false,
  'definitions/baseInput/properties/rules': { $ref: `#/${INPUT_RULES}` },
  'definitions/cache_item/additionalProperties': false,
  'definitions/cache_item/properties/key/oneOf/1/additionalProperties': false,
  'definitions/cache_item/properties/policy/pattern': '^(pull-push|pull|push)$|\\$',
  'definitions/filter_refs': STRINGS,
  'definitions/image/oneOf/1/properties/entrypoint': STRINGS,
  'definitions/services/items/oneOf/1/properties/command': STRINGS,
  'definitions/parallel/oneOf/1/properties/matrix/items/additionalProperties': STRING_OR_STRINGS,
  'definitions/parallel_matrix': { $ref: '#/definitions/parallel/oneOf/1' },

  // The server accepts more. Messages list only the `usual` values of an `enum`.
  'properties/workflow/properties/rules/items': {
    ...RULE,
    properties: { ...RULE?.properties, ...WORKFLOW_RULE.properties },
  },
  'definitions/cache_item/properties/key/oneOf/0/pattern': '^(?!\\.\\.?$)[^/]*$',
  'definitions/inputs': { type: 'object' },
  'definitions/retry_errors': {
    ...STRING,
    enum: [...DOCUMENTED_FAILURES, ...OTHER_FAILURES],
    usual: DOCUMENTED_FAILURES,
  },
  'definitions/rulesNeeds': { $ref: `#/${JOB}/needs` },
  [`${JOB}/needs/items/oneOf/2/required`]: ['pipeline'],
  [`${JOB}/coverage/pattern`]: '^/[^]+/\\s*$',
  [`${JOB}/environment/oneOf/1/properties/url`]: STRING,
  [`${JOB}/release/properties/released_at`]: STRING,
  [`${JOB}/release/properties/milestones`]: STRING_OR_STRINGS,
  [`${JOB}/inherit/properties/default/oneOf/1/items/enum`]: Object.keys(published.properties.default.properties).filter(
    (key) => key !== '!reference',
  ),
  [`${JOB}/trigger/oneOf/0/properties/project`]: { ...STRING, minLength: 1 },
  [`${JOB}/trigger/oneOf/2`]: { ...STRING, minLength: 1 },
  [`${JOB}/trigger/oneOf/1/properties/include`]: { type: ['string', 'object', 'array'], maxItems: 3 },
  [`${JOB}/trigger/oneOf/1/required`]: ['include'],
  [`${REPORTS}/accessibility`]: STRING_OR_STRINGS,
  [`${REPORTS}/annotations`]: STRING_OR_STRINGS,
  [`${REPORTS}/browser_performance`]: STRING_OR_STRINGS,
  [`${REPORTS}/cluster_image_scanning`]: STRING_OR_STRINGS,
  [`${REPORTS}/performance`]: STRING_OR_STRINGS,
  [`${REPORTS}/requirements_v2`]: STRING_OR_STRINGS,

  // Only Quorate accepts this.
  'definitions/retry/oneOf/2': { ...STRING, enum: ['never'] },

  // The remaining corrections only improve messages. A `reason` explains the `pattern` next to it.
  'definitions/cache_item/properties/key/oneOf/0/reason': 'cannot contain the "/" character and cannot be "." or ".."',
  'definitions/cache_item/properties/policy/reason': 'should be a variable or one of: pull-push, push, pull',
  [`${JOB}/coverage/reason`]: 'must be a regular expression between slashes',
};

const SCHEMA = correct(structuredClone(published));

/** Returns the part of the corrected schema at a pointer such as `#/definitions/rules`. */
export function schemaAt(pointer: string): SchemaObject {
  return descend(SCHEMA, pointer.split('/').slice(1));
}

function correct(schema: SchemaObject): SchemaObject {
  for (const [path, value] of Object.entries(CORRECTIONS)) {
    const keys = path.split('/');
    descend(schema, keys.slice(0, -1))[keys.at(-1) ?? ''] = value;
  }
  return schema;
}

function descend(schema: SchemaObject, keys: readonly string[]): SchemaObject {
  return keys.reduce((parent, key) => parent[key] as SchemaObject, schema);
}
