import { duplexPair } from 'node:stream';
import { expect, test } from 'vitest';
import { execRefusalMessage } from '../../../../node/runner/exec/refusal.ts';
import { encodeFrame } from '../../../../node/runner/protocol/frames.ts';
import { processChannel } from '../../../../node/worker/exec/process-channel.ts';
import { Rejection } from '../../../../src/base/errors.ts';

test('the refusal of a command names the limit that was reached', async () => {
  const [here, there] = duplexPair();
  const details = { limit: { name: 'execProcesses', value: 256 } };
  there.end(encodeFrame(execRefusalMessage(new Rejection('tooManyRequests', 'too many', details))));
  await expect(processChannel(here).messages().next()).rejects.toMatchObject({ code: 'tooManyRequests', details });
});

const EXITED = { kind: 'exited', exitCode: 0, signal: null };

test.each([
  ['ends without an exit', [{ kind: 'started' }], 'peerUnreachable'],
  ['sends an exit without a code', [{ kind: 'exited' }], 'peerUnreachable'],
  ['sends output that is not bytes', [{ kind: 'output', stream: 'stdout', data: 1 }, EXITED], 'peerUnreachable'],
  [
    'refuses with a code about the client',
    [execRefusalMessage(new Rejection('unauthenticated', 'no'))],
    'runnerUnavailable',
  ],
  ['does not allow commands', [execRefusalMessage(new Rejection('notSupported', 'no'))], 'notSupported'],
])('a command fails if its worker %s', async (_what, messages, code) => {
  const [here, there] = duplexPair();
  there.end(Buffer.concat(messages.map(encodeFrame)));
  await expect(Array.fromAsync(processChannel(here, 'worker').messages())).rejects.toMatchObject({ code });
});
