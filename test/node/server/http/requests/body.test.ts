import { once } from 'node:events';
import { createServer, request } from 'node:http';
import type { IncomingMessage, ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { readChunks } from '../../../../../node/server/http/requests/body.ts';

async function receive(): Promise<{
  readonly raw: IncomingMessage;
  readonly response: ServerResponse;
  send(text: string): void;
  end(): void;
  readonly answered: Promise<unknown>;
}> {
  const server = createServer().listen(0, '127.0.0.1');
  await once(server, 'listening');
  const { port } = server.address() as AddressInfo;
  const call = request({ host: '127.0.0.1', port, method: 'POST', agent: false });
  call.on('error', () => undefined);
  const answered = once(call, 'response').catch(() => undefined);
  call.flushHeaders();
  const [raw, response] = (await once(server, 'request')) as [IncomingMessage, ServerResponse];
  onTestFinished(() => {
    call.destroy();
    server.closeAllConnections();
    server.close();
  });
  return { raw, response, answered, send: (text) => call.write(text), end: () => call.end('last') };
}

function useFakeTimeouts(): void {
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
  onTestFinished(() => void vi.useRealTimers());
}

describe('streaming a body', () => {
  it('times out when a client stops sending', async () => {
    const { raw, send } = await receive();
    useFakeTimeouts();
    const chunks = readChunks(raw, 50);
    send('a');
    expect(String((await chunks.next()).value)).toBe('a');
    await Promise.all([
      expect(chunks.next()).rejects.toMatchObject({ code: 'timedOut' }),
      vi.advanceTimersByTimeAsync(50),
    ]);
  });

  it('does not count the time in which it is not reading', async () => {
    const { raw, send } = await receive();
    useFakeTimeouts();
    const chunks = readChunks(raw, 200);
    send('a');
    await chunks.next();
    await vi.advanceTimersByTimeAsync(500);
    send('b');
    expect(String((await chunks.next()).value)).toBe('b');
  });

  it('keeps the request open for a response when reading stops early', async () => {
    const { raw, response, send, answered } = await receive();
    send('a');
    for await (const _ of readChunks(raw)) break;
    response.end('answer');
    expect(await answered).toBeDefined();
  });

  it('discards the rest when reading stops early, because a client may read only after it has sent everything', async () => {
    const { raw, send, end } = await receive();
    send('a');
    for await (const _ of readChunks(raw)) break;
    const ended = once(raw, 'end');
    end();
    await ended;
  });
});
