// A program that uses what version 0.2.0 added to `quorate/client`.
import { setTimeout } from 'node:timers/promises';
import { expect, library, run } from '../harness/library-program.mjs';

const { QuorateClient } = library;
const client = new QuorateClient({ onWarning: () => {} });
const { signal } = new AbortController();
const project = `client-${run}`;
const namesOf = (items) => items.map(({ name }) => name);

// Projects and tokens
expect('projects.set', 2, (await client.projects.set(project, { weight: 2, limits: { running: 5 } })).weight);
expect('projects.get', 5, (await client.projects.get(project, { signal })).limits.running);
const projects = await client.projects.list({ limit: 100 }, { consistency: 'stale' });
expect('projects.list', true, namesOf(projects.items).includes(project));
expect('projects.delete', 1, (await client.projects.delete(project)).weight);
const grants = [{ projects: [project], scopes: ['jobs:read', 'jobs:write'], isolation: ['process'] }];
const token = await client.tokens.create({ name: project, grants });
const team = new QuorateClient({ token: token.token });
expect('tokens.can', [true, false], [await team.tokens.can('jobs:write', { project }), await team.tokens.can('admin')]);

// Keys of groups, and the audit log
const group = await team.groups.create({ project });
const spec = { command: ['sleep', '3600'], project, group: group.id, isolation: 'process' };
const key = { idempotencyKey: 'first', keyScope: 'group' };
const job = await team.jobs.submit(spec, key);
expect('a key of a group, with another token', job.id, (await client.jobs.submit(spec, key)).id);
const filter = { principal: project, action: 'submitJob', kind: 'job', object: job.id, project, outcome: 'allowed' };
expect('audit.list', [{ token: token.id }], (await client.audit.list({ ...filter, limit: 5 })).items);
const entries = client.audit.follow({ ...filter, object: undefined }, { signal });
const first = entries.next();
// The stream has only new entries, and does not report when it is connected.
do await team.jobs.submit({ ...spec, notBefore: '2090-01-01T00:00:00Z' });
while ((await Promise.race([first, setTimeout(500)])) === undefined);
expect('audit.follow', { action: 'submitJob', project }, (await first).value);
await entries.return();

// Commands in a running job
while ((await client.jobs.get(job.id)).state !== 'running') await setTimeout(50);
const session = await client.jobs.exec(job.id, { command: ['sh', '-c', 'cat; exit 3'], signal });
await session.write(Buffer.from('typed'));
session.endInput();
const output = await session.output.next();
expect('jobs.exec', ['stdout', 'typed'], [output.value.stream, Buffer.from(output.value.data).toString()]);
expect('the end of jobs.exec', { done: true, value: { exitCode: 3, signal: null } }, await session.output.next());
await client.groups.cancel(group.id);
await client.tokens.revoke(token.id, { created: 'revoke' });

// Names and the cluster
const [digest] = await client.blobs.putAll([Buffer.from(run)]);
const name = { space: 'notes', project, name: 'v1' };
expect('names.set', { digest }, await client.names.set({ ...name, digest, content: 'blob', ttl: '1d' }));
expect('names.find', name, await client.names.find({ ...name, name: 'v2', fallback: ['v'] }));
await client.names.set({ ...name, name: 'v2', digest, content: 'blob' });
await client.names.delete(name);
expect('names.list', ['v2'], namesOf(await Array.fromAsync(client.names.list({ space: 'notes', project }))));
expect('cluster.upgrade', { upgrade: null }, await client.cluster.upgrade({ signal }));
