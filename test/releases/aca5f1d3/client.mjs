// A program that uses what version 0.3.0 added to `quorate/client`.
import { expect, library, run } from '../harness/library-program.mjs';

const client = new library.QuorateClient();
const project = `client-${run}`;
const idsOf = ({ items }) => items.map(({ id }) => id);
const bytesOf = async (chunks) => Buffer.concat(await Array.fromAsync(await chunks)).toString();

// Logs, the tree of jobs and runners
const group = await client.groups.create({ project });
const { job } = await client.jobs.run({ command: ['seq', '20'], name: 'count', project, group: group.id });
expect('url', process.env.QUORATE_URL, client.url);
expect('jobs.logLines', [{ text: '5' }], (await client.jobs.logLines(job.id, { from: 5, limit: 1 })).items);
expect('jobs.logOutline', 20, (await client.jobs.logOutline(job.id)).lineCount);
expect('jobs.searchLog', [7, 17], (await client.jobs.searchLog(job.id, { text: '7' })).lines);
const root = await client.jobTree.find(group.id);
const level = { nodes: [{ kind: 'job', name: 'count', state: 'succeeded' }], folded: null };
expect('jobTree.children', level, await client.jobTree.children(root));
expect('jobTree.load', level, (await client.jobTree.load(root)).children);
await client.jobs.delete(job.id);
const { runner } = job.attempts[0];
expect('runners.page', [runner], idsOf(await client.runners.page({ id: runner })));

// Tokens, schedules of a project and the cluster
const token = await client.tokens.create({ name: project, scopes: ['jobs:read'] });
expect('tokens.uses', { schedules: [] }, await client.tokens.uses(token.id, { created: 'keep' }));
expect('tokens.rotate', { name: project }, await client.tokens.rotate(token.id, { grace: '1m' }));
await client.schedules.create({ name: 'nightly', cron: '0 0 29 2 *', spec: { command: ['true'], project } });
expect('schedules.get', { spec: { project } }, await client.schedules.get('nightly', { project }));
await client.schedules.delete('nightly', { project });
const [name] = await client.blobs.putAll([Buffer.from(project)]);
expect('cluster.backupBlobs', true, (await bytesOf(client.cluster.backupBlobs([{ name }]))).includes(project));
expect('cluster.rotateKey', [runner], (await client.cluster.rotateKey()).members);

// Pools
const { pools } = client;
const pool = { driver: { kind: 'local' }, machine: { cpu: 1, memory: '1GiB' }, max: 1, projects: ['unused'] };
expect('pools.check', { member: runner }, await pools.check(project, pool));
expect('pools.set', { settings: { max: 1 } }, await pools.set(project, pool));
expect('pools.pause', 'paused', (await pools.pause(project)).state);
expect('pools.resume', 'active', (await pools.resume(project)).state);
expect(
  'pools.list',
  true,
  (await pools.list()).items.some((one) => one.name === project),
);
expect('pools.get', { name: project }, await pools.get(project));
expect('pools.machines', [], (await pools.machines(project)).items);
await pools.delete(project, { force: true });

// Pipelines, with the plan of one that programs.py has run
const { pipelines } = client;
const settings = { project, defaultImage: 'team/app:1' };
expect('pipelines.changeSettings', settings, await pipelines.changeSettings(settings));
await pipelines.deleteSettings({ project });
expect('pipelines.settings', { defaultImage: null }, await pipelines.settings({ project }));
const [{ record }] = (await pipelines.list({ project: 'current', ref: 'main' })).items;
const { id, index } = await pipelines.create({ project: 'current', record });
for await (const { event } of client.events.follow({ group: id, kinds: ['pipeline'], after: String(index) }))
  if (event.pipeline.status !== 'running') break;
expect('pipelines.get', 'manual', (await pipelines.get(id)).status);
expect('pipelines.jobs', [{ status: 'success' }, { status: 'manual' }], (await pipelines.jobs(id)).items);
expect('pipelines.resume', { id }, await pipelines.resume(id));
expect('pipelines.play', [{ name: 'deploy' }], (await pipelines.play(id, { job: 'deploy' })).jobs);
expect('pipelines.retry', [{ name: 'build' }], (await pipelines.retry(id, { jobs: ['build'] })).jobs);
expect('pipelines.cancel', { id }, await pipelines.cancel(id));

// Test runs
const { testRuns } = client;
const [failed] = (await testRuns.list({ project: 'current', suite: 'app' })).items;
const { items: cases } = await testRuns.cases(failed.id);
expect('testRuns.cases', [{ verdict: 'failed' }, { verdict: 'passed' }], cases);
const query = { project: 'current', suite: 'app', case: `${cases[0].suite}#${cases[0].name}` };
expect('testRuns.history', [{ run: failed.id }], (await testRuns.history(query)).items);
expect('testRuns.file', true, (await bytesOf(testRuns.file(failed.id, failed.reports[0]))).includes('fails.sh'));
const own = await testRuns.create({ project, suite: 'own', key: 'first' });
await testRuns.update(own.id, 1, { counts: failed.counts });
expect('testRuns.get', { state: 'running', counts: failed.counts }, await testRuns.get(own.id));
expect('testRuns.cancel', 'interrupted', (await testRuns.cancel(own.id)).state);
