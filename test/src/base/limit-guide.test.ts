import { expect, it } from 'vitest';
import { refuse, refuseOver, toRejection } from '../../../src/base/refusal.ts';

it.each([
  [refuseOver('storageFull', { name: 'blobSpaceBytes', value: 1 }, 'too much'), '--image-ttl DURATION'],
  [refuseOver('queueFull', { name: 'liveJobs', value: 1 }, 'too many'), 'quorate job cancel ID'],
  [refuse('tooManyRequests', 'the cluster has 256 pools (pools)'), 'quorate pool delete NAME'],
  [refuse('tooManyRequests', '1000 for one token (tokenRunners), 4000 in all (hostedRunners)'), 'cluster remove ID'],
])('the refusal $message names the command that makes room', (refusal, command) => {
  const { message } = toRejection(refusal);
  expect(message).toContain(`${refusal.message}; to make room, `);
  expect(message).toContain(command);
});

it.each([
  refuse('notFound', 'no job has the name (pools)'),
  refuse('tooManyRequests', 'too many (constructor)'),
  refuseOver('tooManyRequests', { name: 'requests', value: 1 }, 'the project (pools) sends too many'),
])('the refusal $message gets no remedy of another limit', (refusal) => {
  expect(toRejection(refusal).message).toBe(refusal.message);
});
