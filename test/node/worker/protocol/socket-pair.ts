import { once } from 'node:events';
import type { AddressInfo } from 'node:net';
import { onTestFinished } from 'vitest';
import { WebSocket, WebSocketServer } from 'ws';
import { MESSAGE_BYTES_MAX } from '../../../../node/worker/protocol/connection.ts';

/** Both ends of an open WebSocket on loopback. */
export async function socketPair(): Promise<{ readonly member: WebSocket; readonly worker: WebSocket }> {
  const server = new WebSocketServer({ host: '127.0.0.1', port: 0, maxPayload: MESSAGE_BYTES_MAX.member });
  await once(server, 'listening');
  const worker = new WebSocket(`ws://127.0.0.1:${(server.address() as AddressInfo).port}`);
  const [[member]] = (await Promise.all([once(server, 'connection'), once(worker, 'open')])) as [[WebSocket], unknown];
  server.close();
  onTestFinished(() => {
    worker.terminate();
    member.terminate();
  });
  return { member, worker };
}
