import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import type { BlobClient } from '../../../../node/server/blobs/blob-client.ts';
import { Fault } from '../../../../src/base/errors.ts';
import { formatName } from '../../../../src/content/cas/digest.ts';
import { digestOf } from '../../../support/digest-of.ts';
import { memoryFolder } from '../../server/storage/temp-folder.ts';
import { serveFiles } from './serve-files.ts';

const FAULT = new Fault('bucketUnavailable', 'the bucket has failed');
const ROOT = digestOf(Buffer.from('a folder'));

async function serveWithoutBucket() {
  const fail = () => Promise.reject(FAULT);
  const member = await serveFiles({ workers: { readProven: fail, putForWorker: fail } } as unknown as BlobClient);
  return { member, job: member.assign(1, { inputs: { rootDigest: formatName(ROOT) } }) };
}

describe('while the bucket fails', () => {
  it('a worker learns at once why it gets no inputs and cannot store outputs, and does not blame its machine', async () => {
    const { member, job } = await serveWithoutBucket();
    const transfers = await member.transfers();
    const work = await memoryFolder();
    const expected = { code: FAULT.code, message: FAULT.message, causedBy: null };
    const { signal } = new AbortController();
    const fetching = transfers.materialise([{ root: ROOT, at: '' }], join(work, 'inputs'), signal, 'shared');
    await expect(fetching).rejects.toMatchObject(expected);

    await writeFile(join(work, 'file'), 'text');
    const terms = { keepUntil: 0, project: 'team', acknowledge: 'durable' } as const;
    const owner = { job: job.id, kind: 'outputs' } as const;
    await expect(transfers.keep({ work, outputs: work, patterns: [], owner, ...terms })).rejects.toMatchObject(
      expected,
    );
  });

  it('a worker of version 0.4 gets a code after which its outputs wait', async () => {
    const { member, job } = await serveWithoutBucket();
    const answer = await fetch(`${member.url}/v1/workers/files/write?job=${job.id}&kind=outputs`, {
      method: 'POST',
      headers: { authorization: 'Bearer one', 'user-agent': 'quorate/0.4.0' },
      body: new Uint8Array(),
    });
    expect(await answer.json()).toMatchObject({ code: 'peerUnreachable', detail: FAULT.message });
  });
});
