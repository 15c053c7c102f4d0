import { createServer, type IncomingMessage } from 'node:http';
import { pino } from 'pino';
import { expect, it } from 'vitest';
import { awaitSpotNotice, type SpotSource } from '../../../../node/worker/remote/spot-notice.ts';
import { listen } from './listen.ts';

const event = (type: string, machine: string) =>
  JSON.stringify({ Events: [{ EventType: type, Resources: [machine] }] });

interface Service {
  /** The answer to a request that is not the question itself; a number is a status. */
  readonly other: (request: IncomingMessage) => string | number | null;
  /** Only the last is a notice. */
  readonly answers: readonly (string | number)[];
}

const SERVICES: Readonly<Record<SpotSource['provider'], Service>> = {
  aws: {
    other: ({ method, headers }) =>
      method === 'PUT' ? 'key' : headers['x-aws-ec2-metadata-token'] === 'key' ? null : 401,
    answers: [404, 500, '<html>', '{"action":"terminate","time":"2030-01-31T08:00:00Z"}'],
  },
  gcp: {
    other: ({ headers }) => (headers['metadata-flavor'] === 'Google' ? null : 403),
    answers: ['FALSE', 503, '<html>', 'TRUE'],
  },
  azure: {
    other: ({ url, headers }) => (headers['metadata'] !== 'true' ? 400 : url?.includes('compute/name') ? 'me' : null),
    answers: ['{"Events":[]}', event('Freeze', 'me'), event('Preempt', 'other'), event('Preempt', 'me')],
  },
};

it.each(['aws', 'gcp', 'azure'] as const)('only the notice of %s ends a spot machine', async (provider) => {
  const { other, answers } = SERVICES[provider];
  const left = [...answers];
  const { url } = await listen(
    createServer((request, response) => {
      const answer = other(request) ?? left.shift() ?? 500;
      if (typeof answer === 'number') response.writeHead(answer).end();
      else response.end(answer);
    }),
  );
  const options = { logger: pino({ level: 'silent' }), signal: AbortSignal.timeout(20_000), pollMs: 1 };
  expect(await awaitSpotNotice({ provider, url }, options)).toBe(true);
  expect(left).toEqual([]);
});
