// A program that uses what version 0.5.0 added to `quorate/client`.
import { text } from 'node:stream/consumers';
import { expect, library, run } from '../harness/library-program.mjs';

const client = new library.QuorateClient();

// A batch that is awaited before its loop, and jobs that are found and cancelled by their label
const labels = { javascript: run };
const later = { command: ['true'], labels, notBefore: '2090-01-01T00:00:00Z' };
const lines = await Array.fromAsync(await client.jobs.submitAll([later, later]));
const { items } = await client.jobs.list({ labels, state: ['waiting', 'failed'] });
const idsOf = (all) => all.map(({ id }) => id).toSorted((a, b) => a.localeCompare(b));
expect('jobs.list with several states', idsOf(lines), idsOf(items));
expect('jobs.cancelAll', 2, await client.jobs.cancelAll({ labels }));

// Leases
const group = await client.groups.create({ lease: '1h' });
expect('groups.renew', 'held', (await client.groups.renew(group.id)).lease.state);
const short = await client.groups.create({ lease: '10s' });
await Promise.all([client.groups.keepLease(short), client.groups.close(short.id)]);
expect('groups.keepLease ends with its group', 'finished', (await client.groups.get(short.id)).state);
for (const lease of ['1h', null]) {
  const [{ job }] = await Array.fromAsync(client.groups.map([1], () => ({ command: ['true'] }), { lease }));
  const { group: ofMap } = await client.jobs.get(job.id);
  const hasLease = Boolean((await client.groups.get(ofMap)).lease);
  expect(`groups.map with the lease ${lease}`, ['succeeded', lease !== null], [job.state, hasLease]);
}

// A map starts without a loop.
const started = Promise.withResolvers();
client.groups.map(['unread'], (item) => {
  started.resolve(item);
  return { command: ['true'] };
});
expect('groups.map without a loop', 'unread', await started.promise);

// The port of the job that programs.py has started
const connection = await client.jobs.connect(process.env.MIRROR_JOB, { port: Number(process.env.MIRROR_PORT) });
await new Blob(['drawer']).stream().pipeTo(connection.writable);
expect('jobs.connect', 'reward', await text(connection.readable));
await connection.closed;

// The pipeline that programs.py has run
const [pipeline] = (await client.pipelines.list({ project: 'current', number: 1 })).items;
const [inspect] = (await client.pipelines.jobs(pipeline.id)).items;
expect('pipelines.jobDefinition', { kind: 'script' }, await client.pipelines.jobDefinition(pipeline.id, inspect.job));

expect('storage.get', 1, (await client.storage.get()).members.length);
