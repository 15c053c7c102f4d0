import { duplexPair } from 'node:stream';
import { expect, test } from 'vitest';
import { encodeFrame } from '../../../../node/runner/protocol/frames.ts';
import { refusal } from '../../../../node/runner/exec/refusal.ts';
import { processChannel } from '../../../../node/worker/exec/process-channel.ts';
import { Rejection } from '../../../../src/base/errors.ts';

test('the refusal of a command names the limit that was reached', async () => {
  const [here, there] = duplexPair();
  const details = { limit: { name: 'execProcesses', value: 256 } };
  there.end(encodeFrame(refusal(new Rejection('tooManyRequests', 'too many', details))));
  await expect(processChannel(here).messages().next()).rejects.toMatchObject({ code: 'tooManyRequests', details });
});
