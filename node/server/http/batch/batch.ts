import { shareHolder } from '../../../../src/access/auth.ts';
import { submitBatch } from '../../../../src/api/endpoints/jobs.ts';
import { Semaphore } from '../../../../src/async/semaphore.ts';
import { Fault } from '../../../../src/base/errors.ts';
import { batchBase, type JobId, lineId } from '../../../../src/base/ids.ts';
import { LIMITS } from '../../../../src/base/limits.ts';
import { toRejection } from '../../../../src/base/refusal.ts';
import { withDefaultProject } from '../../../../src/projects/project-names.ts';
import { newId } from '../../../platform/new-id.ts';
import { SharedLimit } from '../../../platform/shared-limit.ts';
import type { CoreServices } from '../../service/core.ts';
import { readChunks } from '../requests/body.ts';
import type { HttpMetrics } from '../requests/http-metrics.ts';
import { readIdempotencyKey } from '../requests/idempotency-key.ts';
import { problemOf } from '../requests/problem.ts';
import { refusedPrivileges, refusedRequest } from '../requests/refused-request.ts';
import { type RouteAnswer, handle, type HttpRoute, type RouteInput } from '../requests/route.ts';
import type { HttpLogger } from '../requests/serve.ts';
import { LineNames } from './batch-chunk.ts';
import { type BatchDependencies, errorLine, runBatch } from './batch-run.ts';
import { AnswerMemory } from './unread-answers.ts';

/**
 * The number of jobs that all batches together submit at the same time. It is enough to keep the log busy, and few
 * enough not to delay other requests.
 */
const JOBS_IN_FLIGHT = 2 * LIMITS.batchChunkJobs;

export interface BatchRouteDependencies {
  readonly core: CoreServices;
  readonly logger: HttpLogger;
  readonly metrics: HttpMetrics;
}

/**
 * Returns the route for batches, which answers while it reads: one line for each job, accepted or refused, in order.
 */
export function batchRoutes(dependencies: BatchRouteDependencies): readonly HttpRoute[] {
  const batches = new SharedLimit('batchesInFlight');
  const refs = new SharedLimit('batchRefs');
  const answerMemory = new AnswerMemory();
  const window = new Semaphore(JOBS_IN_FLIGHT);
  return [
    handle(submitBatch, async (input) => {
      const project = shareHolder(input.identity);
      batches.acquireUntil(project, input.signal());
      const names = new LineNames(refs, project);
      const identify = await identifierOf(input, dependencies.core);
      return answerBatch(input, { identify, names, answerMemory, window, from: input.query.from }, dependencies);
    }),
  ];
}

interface BatchParts {
  readonly identify: BatchDependencies['identify'];
  readonly names: LineNames;
  readonly answerMemory: AnswerMemory;
  readonly window: Semaphore;
  readonly from: number;
}

/** How long line ids share one base. The base is renewed so that ids still sort by the time of submission. */
const BASE_MS = 1000;

/**
 * Returns the function that gives lines their ids. Under an idempotency key, each line has the same id however often it
 * is sent.
 */
async function identifierOf(
  { headers, identity }: Pick<RouteInput<unknown, unknown, unknown>, 'headers' | 'identity'>,
  core: CoreServices,
): Promise<BatchDependencies['identify']> {
  const key = readIdempotencyKey(headers);
  if (key === null) return countIds();
  const base = await core.submitter.batchBase(identity, key);
  return (line) => ({ id: lineId(base, line), batch: { key, line, base } });
}

/** Gives lines consecutive ids, so that an entry of the audit log can name many jobs by the first and the last. */
function countIds(): BatchDependencies['identify'] {
  let base = batchBase(newId() as JobId);
  let since = Date.now();
  let count = 0;
  return () => {
    if (Date.now() - since > BASE_MS) {
      base = batchBase(newId() as JobId);
      since = Date.now();
      count = 0;
    }
    count += 1;
    return { id: lineId(base, count) };
  };
}

function answerBatch(
  input: RouteInput<unknown, unknown, unknown>,
  { identify, names, answerMemory, window, from }: BatchParts,
  { core, logger, metrics }: BatchRouteDependencies,
): RouteAnswer<never> {
  const { requestId } = input;
  const pieces = runBatch(
    {
      identify,
      names,
      answerMemory,
      async submit(items) {
        const results = await window.run(
          () => core.submitter.submit(input.identity, items, input.headers['traceparent']),
          items.length,
        );
        for (const [at, { spec }] of items.entries()) {
          const result = results[at];
          if (result?.ok !== false) continue;
          const from = { raw: input.raw, params: null, principal: input.identity.principal };
          const refused = refusedRequest(toRejection(result), { ...submitBatch, name: 'submitBatch' }, from);
          const privileges = refusedPrivileges(result, withDefaultProject(input.identity, spec), from.principal);
          for (const entry of [refused, privileges]) if (entry !== null) core.accessNotes.refused(entry);
        }
        return results;
      },
      onAnswered(accepted, refused) {
        metrics.batchLine('accepted', accepted);
        metrics.batchLine('refused', refused);
      },
      onError(error) {
        const { code } = problemOf(error, requestId);
        if (error instanceof Fault) logger.debug({ requestId, code }, 'part of a batch failed');
        else logger.error({ requestId, code, err: error }, 'part of a batch failed');
      },
    },
    readChunks(input.raw),
    { requestId, from, signal: input.signal() },
  );
  return {
    kind: 'stream',
    status: 200,
    headers: { 'content-type': 'application/x-ndjson' },
    pieces,
    onError: (error) => errorLine(problemOf(error, requestId)),
  };
}
