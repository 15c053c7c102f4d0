import { extname } from 'node:path';
import type { Identity } from '../../../../src/access/auth.ts';
import { allowsIn, type Sees } from '../../../../src/access/grants.ts';
import {
  findTestRun,
  getTestHistory,
  listTestCases,
  readTestRunFile,
  testRunsMatching,
} from '../../../../src/api/endpoints/test-runs.ts';
import type { Consistency } from '../../../../src/api/fields/fields.ts';
import type { PastTestCaseView } from '../../../../src/api/views/test-run-view.ts';
import { Rejection } from '../../../../src/base/errors.ts';
import { LIMITS } from '../../../../src/base/limits.ts';
import { inertTypeOf, RESULTS_TREE } from '../../../../src/test-runs/results-tree.ts';
import type { Core } from '../../service/core.ts';
import { handle, type Headers, json, type Route } from '../requests/route.ts';
import { serveBlob } from './blobs.ts';
import type { StoredCases } from './stored-cases.ts';

/**
 * Without `allow-same-origin`, a page has an origin of its own: its scripts can use neither the cookies nor the storage
 * of the API's origin. They cannot send requests or forms either.
 */
const PAGE_POLICY = [
  'sandbox allow-scripts allow-downloads',
  "default-src 'none'",
  "script-src 'unsafe-inline'",
  "style-src 'unsafe-inline'",
  "img-src 'self' data:",
  "media-src 'self'",
  "frame-ancestors 'self'",
].join('; ');

/** The cases, files and history of test runs. */
export function testRunReadRoutes({ state }: Pick<Core, 'state'>, stored: StoredCases): readonly Route[] {
  const rootOf = (identity: Identity, id: string, consistency: Consistency): Promise<string | undefined> =>
    state.read(consistency, (now) => findTestRun(now, id, readableBy(identity)).results?.digest);
  return [
    handle(listTestCases, async ({ params, query, identity }) => {
      const root = await rootOf(identity, params.id, query.consistency);
      return json(root === undefined ? { items: [], nextCursor: null } : await stored.page(root, query));
    }),
    handle(readTestRunFile, async ({ params: { id, '*': path }, query, identity, ...request }) => {
      const root = await rootOf(identity, id, query.consistency);
      const names = path.split('/');
      const folder = root === undefined ? null : await stored.folder(root, [RESULTS_TREE.files, ...names.slice(0, -1)]);
      const file = folder?.files.find(({ name }) => name === names.at(-1));
      if (file === undefined) throw new Rejection('notFound', `the test run has no file ${path}`);
      const answer = await serveBlob(stored, file.digest, request);
      return { ...answer, headers: { ...answer.headers, ...headersFor(path) } };
    }),
    handle(getTestHistory, async ({ query, identity }) => {
      const all = await state.read(query.consistency, (now) => testRunsMatching(now, query, readableBy(identity)));
      const items: PastTestCaseView[] = [];
      let characters = 0;
      for (const [at, { id: run, branch, createdAt, results }] of all.entries()) {
        for (const one of results === null ? [] : await stored.named(results.digest, query.case)) {
          items.push({ run, branch, startedAt: new Date(createdAt).toISOString(), case: one });
          characters += JSON.stringify(one).length;
        }
        const isFull = at + 1 === query.limit || characters >= LIMITS.listCharacters;
        if (isFull && at + 1 < all.length) return json({ items, nextCursor: run });
      }
      return json({ items, nextCursor: null });
    }),
  ];
}

export function readableBy(identity: Identity): Sees {
  return (project) => allowsIn(identity, 'jobs:read', project);
}

/** Other files stay downloads. */
function headersFor(path: string): Headers {
  const shown = { 'content-disposition': 'inline' };
  if (extname(path) === '.html') {
    return { ...shown, 'content-type': 'text/html; charset=utf-8', 'content-security-policy': PAGE_POLICY };
  }
  const type = inertTypeOf({ path });
  return type === null ? {} : { ...shown, 'content-type': type === 'text/plain' ? `${type}; charset=utf-8` : type };
}
