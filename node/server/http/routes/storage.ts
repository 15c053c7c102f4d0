import { getStorage, getStorageWarnings, setBucket, verifyBucket } from '../../../../src/api/endpoints/storage.ts';
import type { VerificationLine, VerificationView } from '../../../../src/api/views/verification-view.ts';
import { TIMED_OUT, withTimeout } from '../../../../src/async/with-timeout.ts';
import { Rejection } from '../../../../src/base/errors.ts';
import { parseSize } from '../../../../src/base/units.ts';
import { LEAST_BUCKET_SPACE_BYTES, TOO_LITTLE_BUCKET_SPACE } from '../../../../src/space/bucket.ts';
import type { CoreServices } from '../../service/core.ts';
import { problemOf } from '../requests/problem.ts';
import { handle, json, type HttpRoute } from '../requests/route.ts';

const RUNNING_EVERY_MS = 5000;

export function storageRoutes(core: Pick<CoreServices, 'storageUse' | 'bucket'>): readonly HttpRoute[] {
  return [
    handle(getStorage, async ({ identity, query }) => json(await core.storageUse.view(identity, query))),
    handle(getStorageWarnings, async ({ identity }) => json(core.storageUse.warnings(identity))),
    handle(setBucket, async ({ identity, body: { address, credentials, space, move = false } }) => {
      const spaceBytes = space === undefined ? null : parseSize(space);
      if (spaceBytes !== null && spaceBytes < LEAST_BUCKET_SPACE_BYTES)
        throw new Rejection('invalidRequest', `space: ${TOO_LITTLE_BUCKET_SPACE}`, { field: 'space' });
      return json(await core.bucket.set(identity, { address, credentials, spaceBytes, move }));
    }),
    handle(verifyBucket, async ({ body, requestId, signal }) => {
      const { read: readsAll = false, takeOver: takesOver = false, acceptLoss: acceptsLoss = false } = body;
      await core.bucket.expectBucket();
      return {
        kind: 'stream',
        status: 200,
        headers: { 'content-type': 'application/x-ndjson', 'x-accel-buffering': 'no' },
        pieces: linesUntil(() => core.bucket.verify({ readsAll, takesOver, acceptsLoss }, signal())),
        onError: (error) => toLine({ error: problemOf(error, requestId) }),
      };
    }),
  ];
}

/** Yields lines while a verification runs, which can take hours, so that no proxy closes the connection. */
async function* linesUntil(verify: () => Promise<VerificationView>): AsyncGenerator<string, void> {
  const verifying = verify();
  // The error is thrown below, unless the client has gone by then.
  verifying.catch(() => {});
  for (;;) {
    yield toLine({ running: true });
    const result = await withTimeout(verifying, RUNNING_EVERY_MS);
    if (result !== TIMED_OUT) return yield toLine({ result });
  }
}

function toLine(line: VerificationLine): string {
  return `${JSON.stringify(line)}\n`;
}
