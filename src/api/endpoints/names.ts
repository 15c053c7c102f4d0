import { z } from 'zod';
import type { Identity } from '../../access/auth.ts';
import { expectNotReusable } from '../../access/job-access.ts';
import { stringParsedBy } from '../../base/fields.ts';
import { LIMITS } from '../../base/limits.ts';
import { parseName } from '../../content/cas/digest.ts';
import {
  CACHE_SPACE,
  type ContentName,
  contentName,
  isProtectedCache,
  nameKey,
  type NameReference,
  nameSpace,
  REGISTRY_SPACES,
  TEST_HISTORY_SPACE,
} from '../../content/content-name.ts';
import { labelsSchema } from '../../jobs/spec.ts';
import type { ClusterState } from '../../state/index.ts';
import { consistency, durationMs, pageSchema, pageQuery, projectField as project, several } from '../fields/fields.ts';
import { contentNameView, toContentNameView } from '../views/content-name-view.ts';
import { endpoint, jsonBody } from './endpoint.ts';
import { firstPage } from './first-page.ts';

const space = nameSpace.describe('The kind of name, such as `cache`.');
/**
 * A space whose names may be changed directly. The spaces of images are excluded, because their names depend on each
 * other.
 */
const ownSpace = space
  .refine(
    (text) => !REGISTRY_SPACES.includes(text),
    `is reserved for images (${REGISTRY_SPACES.join(', ')}), which are pushed and deleted through the registry`,
  )
  .describe(
    'The kind of name. Changing a `cache` also needs the scope `jobs:write`. In a full store, a `cache` can be deleted, and so can the names that pipelines give their sources in `pipeline`.',
  );
/** The HTTP API serves only SHA-256 blobs. */
const blob = stringParsedBy(parseName, (name) => (name.function === 'sha256' ? null : 'must be sha256:…'));

/** Names are in the query and not in the path: they may contain any text, such as `..`, which clients would resolve. */
const nameQuery = z.strictObject({ space: ownSpace, project, name: contentName });

/**
 * Keeps a job that asks for reuse from names that lead to the files of other work, such as the sources of pipelines.
 * @throws Rejection `forbidden`
 */
export function expectSpaceOpen(caller: Pick<Identity, 'isWithinReusableJob'>, named: string): void {
  if (named !== CACHE_SPACE && named !== TEST_HISTORY_SPACE) expectNotReusable(caller, `names of the space ${named}`);
}

export const listNames = endpoint({
  method: 'GET',
  path: '/v1/names',
  scope: 'blobs:read',
  own: 'project',
  forReusableJobs: true,
  summary: 'List the names for content of one kind and project, by name',
  query: z.strictObject({
    ...pageQuery,
    cursor: contentName.optional(),
    space,
    project,
    prefix: contentName.optional().describe('Only names with this prefix.'),
    consistency,
  }),
  responses: { 200: { description: 'One page of the list.', schema: pageSchema(contentNameView) } },
  answer({ names }, { query: { limit, cursor = '', prefix = '', ...group } }, { sees, rights }) {
    expectSpaceOpen(rights ?? {}, group.space);
    if (!sees(group.project)) return { items: [], nextCursor: null };
    const wanted = namesAfter(names, { ...group, name: prefix }, cursor).filter(
      (name) => !(rights?.isUnprotectedJob && isProtectedCache(name)),
    );
    return firstPage(wanted, limit, toContentNameView, ({ name }) => name);
  },
});

export const findName = endpoint({
  method: 'GET',
  path: '/v1/names/find',
  scope: 'blobs:read',
  own: 'project',
  forReusableJobs: true,
  summary: 'Find a name, or else the newest one with a fallback prefix; this renews its `ttl`',
  query: z.strictObject({
    space,
    project,
    name: contentName,
    fallback: several(contentName)
      .refine(({ length }) => length <= LIMITS.nameFallbacks, `at most ${LIMITS.nameFallbacks}`)
      .optional()
      .describe(
        'A prefix to try if the name does not exist; may be repeated. The first prefix that matches any name is used.',
      ),
    consistency,
  }),
  responses: { 200: { description: 'The name that was found.', schema: contentNameView } },
});

export const setName = endpoint({
  method: 'POST',
  path: '/v1/names',
  scope: 'blobs:write',
  own: 'project',
  forReusableJobs: true,
  summary: 'Create or replace a name; its blobs are not evicted while it exists',
  body: jsonBody(
    z.strictObject({
      space: ownSpace,
      project,
      name: contentName,
      digest: blob.describe(
        'The digest of the blob, or of the root of the tree, that the name refers to, as `sha256:…`.',
      ),
      content: z.enum(['tree', 'blob']),
      parts: z
        .array(blob)
        .max(LIMITS.contentParts)
        .default([])
        .describe('Further blobs that the name keeps from eviction.'),
      attributes: labelsSchema.default({}),
      ttl: durationMs
        .pipe(z.number().min(1, 'must be longer than 0').max(LIMITS.nameTtlMaxMs, 'must be at most 365d'))
        .optional()
        .describe('How long the name is kept after its last use. Default: no expiry.'),
    }),
  ),
  responses: {
    200: { description: 'The existing name was replaced.', schema: contentNameView },
    201: { description: 'The name was created.', schema: contentNameView },
  },
});

export const deleteName = endpoint({
  method: 'DELETE',
  path: '/v1/names',
  scope: 'blobs:write',
  own: 'project',
  forReusableJobs: true,
  summary: 'Delete a name; its blobs are evicted when space is needed',
  query: nameQuery,
  responses: { 204: { description: 'The name was deleted.' } },
});

/** Yields, in order, the names that begin with the name of `prefix` and come after `cursor`. */
function* namesAfter(
  { by }: ClusterState['names'],
  prefix: NameReference,
  cursor: string,
): Generator<ContentName, undefined> {
  const start = nameKey(prefix);
  const last = nameKey({ ...prefix, name: cursor });
  for (const name of by.project.of(prefix.project).from((other) => nameKey(other) < start || nameKey(other) <= last)) {
    if (!nameKey(name).startsWith(start)) return;
    yield name;
  }
}
