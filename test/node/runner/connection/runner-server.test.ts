import { setImmediate as turn } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { createMessageQueue } from '../../../../node/runner/connection/runner-server.ts';
import type { ToRunner } from '../../../../node/runner/protocol/messages.ts';
import { randomJob } from '../support.ts';

const start = (): ToRunner => {
  const assignment = {
    job: randomJob(),
    attempt: 1,
    spec: { command: ['true'] },
    timeoutMs: null,
    idleTimeoutMs: null,
    env: {},
  };
  return { kind: 'start', assignment };
};
const forget = (): ToRunner => ({ kind: 'forget', key: { job: randomJob(), attempt: 1 } });

test('messages keep their order, and the event loop continues after each start', async () => {
  const done: ToRunner[] = [];
  const turns = createMessageQueue((message) => done.push(message));
  const messages = [forget(), start(), forget(), start(), start(), forget()];
  for (const message of messages) turns.add(message);
  expect(done).toEqual(messages.slice(0, 2));
  await turn();
  expect(done).toEqual(messages.slice(0, 4));
  turns.add(messages[0] as ToRunner);
  expect(done).toEqual(messages.slice(0, 4));
  await turn();
  await turn();
  expect(done).toEqual([...messages, messages[0]]);
  turns.add(messages[1] as ToRunner);
  expect(done.at(-1)).toBe(messages[1]);
});

test('a message that is added while another is processed waits for its turn', async () => {
  const done: string[] = [];
  const turns = createMessageQueue((message) => {
    if (message.kind === 'start') turns.add(forget());
    done.push(message.kind);
  });
  turns.add(start());
  await turn();
  expect(done).toEqual(['start', 'forget']);
});

test('messages that concern no attempt do not wait', () => {
  const done: string[] = [];
  const turns = createMessageQueue((message) => done.push(message.kind));
  turns.add(start());
  turns.add(start());
  turns.add({ kind: 'renew', ms: 1 });
  turns.add({ kind: 'hello' });
  turns.add({ kind: 'shutdown' });
  expect(done).toEqual(['start', 'renew', 'hello', 'shutdown']);
});

test('waiting messages are discarded with the node that sent them', async () => {
  const done: string[] = [];
  const turns = createMessageQueue((message) => done.push(message.kind));
  turns.add(start());
  turns.add(start());
  turns.clear();
  turns.add(forget());
  expect(done).toEqual(['start']);
  await turn();
  expect(done).toEqual(['start', 'forget']);
  turns.add(start());
  expect(done).toEqual(['start', 'forget', 'start']);
});
