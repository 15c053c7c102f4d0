import { describe, expect, it, vi } from 'vitest';
import type { Command } from '../../../../src/state/proposal.ts';
import { cancel, ended, ending, jobId } from '../../../src/builders.ts';
import { RUNNER_TOKEN, serveRunners } from './serve-runners.ts';

async function running() {
  const served = await serveRunners();
  const n = served.submit();
  const job = (await served.requestJob()) ?? expect.fail('there is a job');
  return { ...served, n, job };
}

describe('a runner', () => {
  it('is refused without its token, even with a token that has other scopes', async () => {
    const { ask } = await serveRunners();
    for (const token of ['admin', 'glrt-unknown', RUNNER_TOKEN.replace('glrt-', 'qt_'), '']) {
      const answer = await ask('POST', '/api/v4/jobs/request', { json: { token } });
      expect(answer.status, `for ${token}`).toBe(403);
    }
  });

  it('does not get a job that does not select it', async () => {
    const { submit, requestJob, core } = await serveRunners();
    const n = submit({ constraints: [] });
    expect(await requestJob()).toBeNull();
    expect(core.replica.job(n).state).toBe('queued');
  });

  it('gets the next job when it cannot run one, and the skipped job reports why', async () => {
    const { submit, requestJob, core } = await serveRunners();
    core.replica.local({ kind: 'setSecret', project: 'default', name: 'GONE', sealed: 'of another cluster' });
    const first = submit({ idleTimeout: '9s' });
    const second = submit({ secrets: ['GONE'] });
    const third = submit();
    expect(await requestJob()).toMatchObject({ id: core.replica.job(third).sequence });
    expect(core.replica.job(first)).toMatchObject({
      state: 'failed',
      reason: expect.stringContaining('idleTimeout') as string,
    });
    expect(core.replica.job(second)).toMatchObject({
      state: 'failed',
      reason: expect.stringContaining('secret') as string,
    });
  });

  it('cannot report on a job that it does not hold, and is instructed to stop it', async () => {
    const { core, n, job, report, send } = await running();
    expect((await report({ ...job, id: job.id + 1 }, { state: 'success' })).status).toBe(403);
    expect((await report({ ...job, token: `${job.token.slice(0, -1)}!` }, { state: 'success' })).status).toBe(403);
    const runner = [...core.replica.state.runners.values()][0] ?? expect.fail('it is registered');
    core.replica.system({ kind: 'loseRunner', runner: runner.id, incarnation: runner.incarnation });
    expect((await report(job, { state: 'success' })).status).toBe(403);
    expect((await send(job, 0, 'late')).status).toBe(403);
    expect(core.replica.job(n).state).toBe('queued');
  });

  it('sends each part of a log once: other parts are refused with the offset to resume from', async () => {
    const { n, job, send, log, logged } = await running();
    expect((await send(job, 0, 'one\ntwo\n')).status).toBe(202);
    for (const from of [0, 4, 20]) {
      const answer = await send(job, from, 'two\n');
      expect(answer.status).toBe(416);
      expect(answer.headers['range']).toBe('0-8');
    }
    const both = await Promise.all([send(job, 8, 'three\n'), send(job, 8, 'three\n')]);
    expect(both.map(({ status }) => status).toSorted((a, b) => a - b)).toEqual([202, 416]);
    expect(log(n)).toBe('one\ntwo\nthree\n');
    expect(logged()).not.toContain('request failed');
  });

  it('resends the whole log when it returns to an earlier node', async () => {
    const { core, n, job, send, log, report } = await running();
    await send(job, 0, 'one\n');
    // What a node does when another one has the log.
    core.hostedLogs.clear();
    const answer = await send(job, 4, 'two\n');
    expect(answer.status).toBe(416);
    expect(answer.headers['range']).toBe('0-0');
    await send(job, 0, 'one\ntwo\n');
    expect(log(n)).toBe('one\ntwo\n');
    core.hostedLogs.clear();
    expect((await report(job, { state: 'success' })).status).toBe(412);
  });

  it('cannot send a piece without a range, or one that is larger than the limit', async () => {
    const { job, ask, send } = await running();
    const headers = { 'job-token': job.token };
    const unranged = await ask('PATCH', `/api/v4/jobs/${job.id}/trace`, { headers, body: 'x' });
    expect(unranged.status).toBe(400);
    expect((await send(job, 0, 'x'.repeat(2 * 1024 * 1024 + 1))).status).toBe(413);
  });

  it('is registered once per executor, and all registrations are removed with their system', async () => {
    const { core, submit, ask, requestJob } = await serveRunners();
    const shell = { info: { executor: 'shell', features: {} } };
    const docker = { info: { executor: 'docker+machine', features: { image: true } } };
    expect(await requestJob(shell)).toBeNull();
    expect(await requestJob(docker)).toBeNull();
    const { index } = core.replica;
    expect(await requestJob(shell)).toBeNull();
    expect(await requestJob(docker)).toBeNull();
    expect(core.replica.index).toEqual(index);
    const n = submit({ image: 'alpine' });
    expect(await requestJob(shell)).toBeNull();
    expect(await requestJob(docker)).toMatchObject({ id: core.replica.job(n).sequence });
    await requestJob({ ...shell, system_id: 's_1-x' });
    const leaving = { json: { token: RUNNER_TOKEN, system_id: 's_1' } };
    expect((await ask('DELETE', '/api/v4/runners/managers', leaving)).status).toBe(204);
    expect([...core.replica.state.runners.keys()]).toEqual([expect.stringContaining('s_1-x-shell')]);
    expect(core.replica.job(n).state).toBe('queued');
  });

  it('is registered with a name and a version that are too long together', async () => {
    const { submit, requestJob } = await serveRunners();
    submit();
    expect(await requestJob({ info: { name: 'n'.repeat(256), version: '17.0.0' } })).not.toBeNull();
  });

  it('starts an at-most-once job on receipt', async () => {
    const { core, submit, requestJob } = await serveRunners();
    const once = submit({ retry: 'never' });
    const again = submit();
    await requestJob();
    await requestJob();
    expect(core.replica.job(once).state).toBe('running');
    expect(core.replica.job(again).state).toBe('assigned');
  });

  it('gets the next job when the first one is cancelled before it is sent', async () => {
    const { core, submit, requestJob } = await serveRunners();
    submit({ retry: 'never' });
    submit({ idleTimeout: '9s' });
    const third = submit();
    const nextJob = core.hosted.nextJob.bind(core.hosted);
    vi.spyOn(core.hosted, 'nextJob').mockImplementation(async (...request) => {
      const job = await nextJob(...request);
      if (job === null || job.id === jobId(third)) return job;
      core.replica.system({ ...ended(1, 1, ending(), job.current.incarnation), job: job.id } as Command);
      return job;
    });
    expect(await requestJob()).toMatchObject({ id: core.replica.job(third).sequence });
  });

  it('is instructed to stop a job whose node is cut off, but may report its end', async () => {
    const { core, n, job, send, report } = await running();
    vi.spyOn(core.hosted, 'isEnding').mockReturnValue(true);
    expect((await send(job, 0, 'one')).status).toBe(403);
    expect((await report(job, { state: 'running' })).status).toBe(403);
    expect((await report(job, { state: 'success' })).status).toBe(200);
    expect(core.replica.job(n).state).toBe('succeeded');
  });

  it('loses no attempt of a job when it is stopped as planned', async () => {
    const { core, n, job, send, report } = await running();
    await send(job, 0, 'ERROR: Job failed (system failure): aborted: terminated\n');
    const output = { bytesize: 56 };
    expect((await report(job, { state: 'failed', failure_reason: 'runner_system_failure', output })).status).toBe(200);
    expect(core.replica.job(n)).toMatchObject({ state: 'queued', past: [{ causedBy: 'stoppedRunner' }] });
  });

  it('is instructed to kill a cancelled job that keeps running, which ends the attempt', async () => {
    const { core, n, job, report } = await running();
    expect((await report(job, { state: 'running' })).headers['job-status']).toBe('running');
    core.replica.at = Date.now() - 61_000;
    core.replica.state.cluster = { ...core.replica.state.cluster!, clock: core.replica.at };
    core.replica.local(cancel(n));
    expect((await report(job, { state: 'running' })).headers['job-status']).toBe('canceled');
    expect(core.replica.job(n).state).toBe('cancelled');
  });

  it('is not instructed to kill a cancelled job during its cancelGracePeriod', async () => {
    const { core, submit, requestJob, report } = await serveRunners();
    core.replica.system({ kind: 'raiseLevel', level: 3 });
    const n = submit({ cancelGracePeriod: '1h' });
    const job = (await requestJob()) ?? expect.fail('there is a job');
    await report(job, { state: 'running' });
    core.replica.at = Date.now() - 61_000;
    core.replica.state.cluster = { ...core.replica.state.cluster!, clock: core.replica.at };
    core.replica.local(cancel(n));
    expect((await report(job, { state: 'running' })).headers['job-status']).toBe('canceling');
    expect(core.replica.job(n).state).toBe('running');
  });
});
