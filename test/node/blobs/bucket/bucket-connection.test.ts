import { expect, test, vi } from 'vitest';
import { BucketConnection } from '../../../../node/blobs/bucket/bucket-connection.ts';
import { MemoryLog } from '../../../support/bucket/memory-log.ts';
import { MemoryBucket } from '../../../support/bucket/memory-target.ts';

test('a member learns the round of a move only once it writes to the new bucket', async () => {
  const settings = { address: 's3://old', env: {}, origin: 'one', clusterId: 'one', spaceBytes: 1, position: 0 };
  const connection = new BucketConnection(async () => new MemoryBucket().target(), settings);
  const log = new MemoryLog(() => 1);
  log.beginMove();
  const onRead = vi.fn();
  const reading = connection.guard(log.of('a'), new AbortController().signal).read(0).then(onRead);
  await new Promise(setImmediate);
  expect(onRead).not.toHaveBeenCalled();
  connection.update({ ...settings, address: 's3://new', movedIn: log.view.round });
  await reading;
  expect(onRead).toHaveBeenCalledOnce();
});
