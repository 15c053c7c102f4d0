import { spawn } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { gzipSync } from 'node:zlib';
import { packTar } from 'modern-tar';
import { describe, expect, it, onTestFinished } from 'vitest';
import { readProcessStat } from '../../../node/runner/processes/process-identity.ts';
import { QuorateClient } from '../../../src/client/client.ts';
import { runQuorate } from '../../support/command-line/command-line.ts';
import { QUORATE } from '../../support/nodes/program.ts';
import { startAtTerminal } from '../../support/command-line/terminal-session.ts';
import { useCluster } from '../../support/nodes/use-cluster.ts';
import { waitUntil } from '../../support/wait-until.ts';

describe('three nodes', () => {
  const cluster = useCluster({ size: 3 });

  it('accept a batch at a follower, run it, and show every log at the third node', async () => {
    const [follower, third] = await cluster().followers();
    const count = 60;
    const specs = Array.from({ length: count }, (_, index) => ({ command: ['sh', '-c', `echo job ${index}`] }));

    const lines = await follower!.api.submitBatch(specs);
    const ids = lines.map((line) => ('id' in line ? line.id : expect.fail(JSON.stringify(line.error))));
    expect(new Set(ids).size).toBe(count);

    for (const [index, id] of ids.entries()) {
      expect((await third!.api.waitFinal(id)).state).toBe('succeeded');
      expect(await third!.api.logs(id)).toBe(`job ${index}\n`);
    }
  });

  it('accept an archive from a team as the inputs of a job on another machine', async () => {
    const [first, second] = cluster().nodes;
    const token = await first!.api.teamToken('tools');
    const files = { 'in/large': Buffer.alloc(300_000), 'in/small': Buffer.alloc(7), 'in/empty': Buffer.alloc(0) };
    const entries = Object.entries(files).map(([name, body]) => ({ header: { name, size: body.length }, body }));
    const request = {
      method: 'POST',
      headers: { authorization: `Bearer ${token}` },
      body: gzipSync(await packTar(entries)),
    };
    const response = await fetch(`${first!.api.http.url}/v1/trees`, request);
    const inputs = (await response.json()) as { readonly rootDigest: string };
    const client = new QuorateClient({ urls: [first!.api.http.url], token });
    const command = ['sh', '-c', 'cat in/large in/small in/empty | wc -c'];
    const { stdout } = await client.jobs.run({ command, inputs, constraints: [`host == ${second!.name}`] });
    expect(stdout.trim()).toBe('300007');
  });

  it('renew the lease of a group at every node', async () => {
    const { id } = await (await cluster().client(cluster().node(0))).groups.create({ lease: '1h' });
    for (const node of cluster().nodes) {
      const { lease } = await (await cluster().client(node)).groups.renew(id);
      expect(lease).toEqual({ durationMs: 3_600_000, state: 'held' });
    }
  });

  it('cancel the jobs of a map whose program is killed', async () => {
    const client = await cluster().client(...cluster().nodes);
    const program = `
      import { QuorateClient } from '${import.meta.resolve('../../../src/client/client.ts')}';
      const { groups } = new QuorateClient({ urls: [process.env.URL], token: process.env.TOKEN });
      const toSpec = () => ({ command: ['sleep', '600'] });
      await groups.map([1, 2], toSpec, { name: 'orphans', lease: '5s', maxRunning: 1 }).next();`;
    const { api } = cluster().node(0);
    const env = { URL: api.http.url, TOKEN: await api.teamToken('owners') };
    const owner = spawn(process.execPath, ['--input-type=module', '--eval', program], { env, stdio: 'inherit' });
    onTestFinished(() => void owner.kill('SIGKILL'));
    const { id } = await waitUntil('a running job and a waiting one', async () => {
      const [group] = (await client.groups.list({ search: 'orphans' })).items;
      return group?.counts.running === 1 && group.counts.waiting === 1 ? group : null;
    });
    owner.kill('SIGKILL');
    expect(await client.groups.wait(id)).toMatchObject({ counts: { cancelled: 2 }, lease: { state: 'expired' } });
    await expect(client.groups.renew(id)).rejects.toMatchObject({ code: 'leaseExpired', status: 409 });
  });

  it('run jobs on every machine', async () => {
    const node = cluster().node(1);
    const lines = await node.api.submitBatch(Array.from({ length: 30 }, () => ({ command: ['sleep', '0.3'] })));
    const runners = new Set<string>();
    for (const line of lines) {
      if (!('id' in line)) expect.fail(JSON.stringify(line.error));
      const job = await node.api.waitFinal(line.id);
      for (const attempt of job.attempts) runners.add(attempt.runner);
    }
    expect(runners.size).toBe(3);
  });

  it('return the same linearizable read at every node as soon as the submission is acknowledged', async () => {
    for (let round = 0; round < 10; round += 1) {
      const { id } = await cluster()
        .node(round % 3)
        .api.submit({ command: ['true'] });
      for (const node of cluster().nodes) expect((await node.api.job(id)).id).toBe(id);
    }
  });

  it('follow the log of a job that runs elsewhere, as it is written', async () => {
    const [first, second] = cluster().nodes;
    const { id } = await first!.api.submit({
      command: ['sh', '-c', 'for i in 1 2 3; do echo line $i; sleep 0.2; done'],
      constraints: [`host == ${first!.name}`],
    });
    expect(await second!.api.logs(id, 'follow=true')).toBe('line 1\nline 2\nline 3\n');
    expect((await second!.api.waitFinal(id)).state).toBe('succeeded');
    expect(await second!.api.logs(id, 'follow=true&tail=2')).toBe('line 2\nline 3\n');
  });

  it('show a large output of a job that runs elsewhere, as a whole and as it is written', async () => {
    const [first, second] = cluster().nodes;
    const { id } = await first!.api.submit({
      command: ['sh', '-c', 'sleep 0.3; head -c 3000000 /dev/zero | tr "\\0" x; echo end'],
      constraints: [`host == ${first!.name}`],
    });
    const whole = `${'x'.repeat(3_000_000)}end\n`;
    expect((await second!.api.logs(id, 'follow=true')) === whole).toBe(true);
    expect((await second!.api.logs(id)) === whole).toBe(true);
    const lastLine = await second!.api.http.get(`/v1/jobs/${id}/logs/lines?from=-1`);
    expect(lastLine.json()).toMatchObject({ items: [{ line: 367, text: `${'x'.repeat(3_000_000 % 8192)}end` }] });
  });

  it('create one job per idempotency key, whichever node receives the request', async () => {
    const headers = { 'idempotency-key': 'once' };
    const spec = { command: ['true'], name: 'once' };
    const first = await cluster().node(0).api.http.post('/v1/jobs', spec, { headers });
    const again = await cluster().node(1).api.http.post('/v1/jobs', spec, { headers });
    const other = await cluster()
      .node(2)
      .api.http.post('/v1/jobs', { ...spec, name: 'other' }, { headers });
    expect(first.status).toBe(201);
    expect(again.status).toBe(200);
    expect(other.status).toBe(409);
    expect(again.json<{ id: string }>().id).toBe(first.json<{ id: string }>().id);
    expect(other.json<{ code: string }>().code).toBe('idempotencyConflict');
  });

  it('warn of a project near its limit, show what it stores on all of them, and say what frees it', async () => {
    const [follower] = await cluster().followers();
    const env = {
      QUORATE_URL: `http://${(await follower!.requireFile()).http}`,
      QUORATE_TOKEN: await cluster().adminToken(),
    };
    const quorate = (line: string) => runQuorate(line.split(' '), { env });
    const client = await cluster().client(follower!);
    const project = 'verbose';
    await client.projects.set(project, { limits: { logs: '10KiB' } });
    onTestFinished(async () => {
      await client.projects.delete(project);
    });
    const job = await client.jobs.submit({ project, command: ['sh', '-c', 'head -c 11000 /dev/urandom'] });
    await client.jobs.wait(job.id);

    await waitUntil('a count of every member', async () => {
      const { uncountedMembers, projects } = await client.storage.get({ project });
      return uncountedMembers === 0 && projects[0]?.kinds['logs'] !== undefined ? true : null;
    });
    expect((await quorate('storage show')).stdout).toMatch(/^logs +verbose +10\.7KiB +10KiB +107% /m);
    const { nodeWarnings = [] } = await client.cluster.get();
    expect(nodeWarnings.filter(({ code }) => code === 'projectNearlyFull')).toHaveLength(1);
    expect((await quorate(`submit --project ${project} -- true`)).stderr).toContain('`quorate job delete ID`');
    await quorate(`job delete ${job.id}`);
    expect(await quorate(`submit --project ${project} -- true`)).toMatchObject({ code: 0 });
  });

  describe('a command in a job on another machine', () => {
    async function runningJob() {
      const [first, second] = cluster().nodes;
      const { id } = await first!.api.submit({ command: ['sleep', '1000'], constraints: [`host == ${first!.name}`] });
      await waitUntil('the job to run', async () => ((await first!.api.job(id)).state === 'running' ? true : null));
      onTestFinished(async () => {
        await first!.api.cancel(id);
      });
      const { http } = await second!.requireFile();
      const token = await cluster().adminToken();
      return { id, url: `http://${http}`, token, env: { QUORATE_URL: `http://${http}`, QUORATE_TOKEN: token } };
    }

    it('uses the terminal of its user, and restores it afterwards', async () => {
      const { id, env } = await runningJob();
      const user = await startAtTerminal(`${QUORATE} shell ${id}; echo left with $?; stty -a`, env);
      await user.shows(/[$#] $/);
      user.resize(111, 33);
      user.type('stty size; echo job $QUORATE_JOB_ID\n');
      await user.shows(new RegExp(`job ${id}`));
      user.type('until [ "$(stty size)" = "33 111" ]; do sleep 0.05; done; bash -c "echo sleeps; exec sleep 1000"\n');
      await user.shows(/[\r\n]sleeps\r\n/);
      user.type('\x03');
      await user.shows(/\^C[^$#]*[$#] $/);
      user.type('exit 7\n');
      await user.shows(/left with 7\r\n[^]* icanon [^]* echo /);
    });

    it('passes 10 MB through unchanged', async () => {
      const { id, url, token } = await runningJob();
      const client = new QuorateClient({ urls: [url], token });
      const session = await client.jobs.exec(id, { command: ['cat'] });
      const sent = randomBytes(10_000_000);
      void session.write(sent).then(() => session.endInput());
      const received: Uint8Array[] = [];
      let step = await session.output.next();
      for (; step.done !== true; step = await session.output.next()) received.push(step.value.data);
      expect(step.value).toEqual({ exitCode: 0, signal: null });
      expect(Buffer.compare(Buffer.concat(received), sent)).toBe(0);
    });

    it('ends when its client is terminated', async () => {
      const { id, env } = await runningJob();
      const user = await startAtTerminal(`exec ${QUORATE} exec ${id} -- bash -c 'echo pid $$; exec sleep 1000'`, env);
      await user.shows(/pid \d+\r\n/);
      const pid = Number(/pid (\d+)/.exec(user.text())?.[1]);
      process.kill(user.pid, 'SIGTERM');
      await waitUntil('the command to end', () => (readProcessStat(pid) === null ? true : null));
    });

    it('exits with its exit code, and suggests the next step when it is refused', async () => {
      const { id, env } = await runningJob();
      const run = (...args: string[]) => runQuorate(args, { env, stdin: 'in' });
      expect(await run('exec', '-i', id, '--', 'sh', '-c', 'cat; echo err >&2; exit 9')).toEqual({
        code: 9,
        stdout: 'in',
        stderr: 'err\n',
      });
      const { id: waiting } = await cluster()
        .node(0)
        .api.submit({ command: ['true'], constraints: ['host == none'] });
      const refused = await run('exec', waiting, '--', 'true');
      expect(refused).toMatchObject({ code: 4, stderr: expect.stringMatching(/has not started yet.*\n {2}next: /) });
    });
  });

  describe('an interactive job', () => {
    async function start(command: string) {
      const token = await cluster().adminToken();
      const { http } = await cluster().node(1).requireFile();
      const name = `interactive ${randomBytes(4).toString('hex')}`;
      const script = `${QUORATE} run -it --name '${name}' --constraint 'host == ${cluster().node(0).name}' -- ${command}`;
      const user = await startAtTerminal(script, { QUORATE_URL: `http://${http}`, QUORATE_TOKEN: token });
      const api = cluster().node(2).api;
      const job = async () => (await api.jobs(`name=${encodeURIComponent(name)}`)).items[0]!;
      return { user, ended: async () => await api.waitFinal((await job()).id) };
    }

    it('is used at the terminal, and ends with the exit code of its command', async () => {
      const { user, ended } = await start('bash --norc');
      await user.shows(/[$#] $/);
      user.type('echo job $QUORATE_JOB_ID; exit 3\n');
      expect(await user.exit).toMatchObject({ exitCode: 3 });
      const job = await ended();
      expect(user.text()).toContain(`job ${job.id}`);
      expect(job).toMatchObject({ state: 'failed', exitCode: 3 });
      expect(await cluster().node(1).api.logs(job.id)).toContain(`job ${job.id}\r\n`);
    });

    it('ends when its terminal is closed', async () => {
      const { user, ended } = await start("bash -c 'echo ready; exec sleep 1000'");
      await user.shows(/ready/);
      process.kill(-user.pid, 'SIGHUP');
      expect((await ended()).state).toBeOneOf(['failed', 'cancelled']);
    });
  });
});
