import { z } from 'zod';
import { parseName } from '../../content/cas/digest.ts';
import { identifier, readBy } from '../../base/fields.ts';
import { DEFAULT_NAME } from '../../jobs/plan.ts';
import { labelsSchema } from '../../jobs/spec.ts';
import { LIMITS } from '../../base/limits.ts';
import { contentName, nameSpace, REGISTRY_SPACES } from '../../content/names/content-name.ts';
import { contentNameView, toContentNameView } from '../views/content-name-view.ts';
import { endpoint, jsonBody } from './endpoint.ts';
import { consistency, durationMs, pageOf, pageQuery, several } from '../fields/fields.ts';

const space = nameSpace.meta({ description: 'What kind of name it is, such as `cache`.' });
const project = identifier.default(DEFAULT_NAME);
/** The names of images depend on each other. */
const ownSpace = space
  .refine(
    (text) => !REGISTRY_SPACES.includes(text),
    `is for images (${REGISTRY_SPACES.join(', ')}), which are pushed and deleted through the registry`,
  )
  .meta({ description: 'What kind of name it is. Changing a `cache` also needs the scope `jobs:write`.' });
/** The HTTP API reads no others. */
const blob = readBy(parseName, (name) => (name.function === 'sha256' ? null : 'must be sha256:…'));

/** Names are in the query and not in the path: they may contain any text, such as `..`, which clients would resolve. */
const nameQuery = z.strictObject({ space: ownSpace, project, name: contentName });

export const listNames = endpoint({
  method: 'GET',
  path: '/v1/names',
  scope: 'blobs:read',
  project: 'each',
  summary: 'List the names for content of one kind and project, by name',
  query: z.strictObject({
    ...pageQuery,
    cursor: contentName.optional(),
    space,
    project,
    prefix: contentName.optional().meta({ description: 'Only names that begin with it.' }),
    consistency,
  }),
  responses: { 200: { description: 'One page.', schema: pageOf(contentNameView) } },
  answer({ names }, { query: { limit, cursor = '', prefix = '', ...group } }, { sees }) {
    const wanted = names
      .in(group.space, group.project)
      .values()
      .filter(({ name }) => sees(group.project) && name > cursor && name.startsWith(prefix));
    const page = firstOf(wanted, limit + 1);
    const items = page.slice(0, limit).map(toContentNameView);
    return { items, nextCursor: page.length > limit ? (items.at(-1)?.name ?? null) : null };
  },
});

export const findName = endpoint({
  method: 'GET',
  path: '/v1/names/find',
  scope: 'blobs:read',
  project: 'each',
  summary: 'Find a name, or else the newest that begins with a fallback. It expires later because of that',
  query: z.strictObject({
    space,
    project,
    name: contentName,
    fallback: several(contentName)
      .refine(({ length }) => length <= LIMITS.nameFallbacks, `at most ${LIMITS.nameFallbacks}`)
      .optional()
      .meta({ description: 'May come several times: the first that any name begins with counts.' }),
    consistency,
  }),
  responses: { 200: { description: 'The name that was found.', schema: contentNameView } },
});

export const setName = endpoint({
  method: 'POST',
  path: '/v1/names',
  scope: 'blobs:write',
  project: 'each',
  summary: 'Give blobs a name, in place of what had it before. They are not evicted while it exists',
  body: jsonBody(
    z.strictObject({
      space: ownSpace,
      project,
      name: contentName,
      digest: blob.meta({ description: 'A blob, or the root of a tree, as `sha256:…`.' }),
      content: z.enum(['tree', 'blob']),
      parts: z
        .array(blob)
        .max(LIMITS.contentParts)
        .default([])
        .meta({ description: 'Further blobs that belong to it.' }),
      attributes: labelsSchema.default({}),
      ttl: durationMs
        .pipe(z.number().min(1, 'must be longer than 0').max(LIMITS.nameTtlMaxMs, 'must be at most 365d'))
        .optional()
        .meta({ description: 'How long it stays after its last use; for ever when left out.' }),
    }),
  ),
  responses: {
    200: { description: 'The name existed already and was replaced.', schema: contentNameView },
    201: { description: 'The name is new.', schema: contentNameView },
  },
});

export const deleteName = endpoint({
  method: 'DELETE',
  path: '/v1/names',
  scope: 'blobs:write',
  project: 'each',
  summary: 'Delete a name; its blobs are evicted when space is needed',
  query: nameQuery,
  responses: { 204: { description: 'It is deleted.' } },
});

/** Sorts only a part at a time, because there may be 100,000 names and many pages of them. */
function firstOf<Item extends { readonly name: string }>(items: Iterable<Item>, count: number): readonly Item[] {
  const byName = (a: Item, b: Item): number => (a.name < b.name ? -1 : 1);
  let first: Item[] = [];
  for (const item of items) {
    first.push(item);
    if (first.length >= 8 * count) first = first.sort(byName).slice(0, count);
  }
  return first.sort(byName).slice(0, count);
}
