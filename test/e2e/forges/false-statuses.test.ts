import { writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { text } from 'node:stream/consumers';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { Gitea } from '../../support/forges/gitea.ts';
import { freePort } from '../../support/free-address.ts';
import { needs } from '../../support/needs/needs.ts';
import { useCluster } from '../../support/nodes/use-cluster.ts';
import { waitUntil } from '../../support/wait-until.ts';
import { CHECK, connectNew, createTeam } from './connected.ts';

describe(
  'a commit at Gitea that could look better than it is',
  { ...needs('gitea', 'sandboxes'), timeout: 240_000 },
  () => {
    const cluster = useCluster({ size: 1 });
    let gitea: Gitea;
    beforeAll(async () => {
      gitea = await Gitea.start();
      await cluster().untilOffered('sandbox');
    }, 120_000);
    afterAll(() => gitea.close());

    it('is an error if its pipeline would leave out a file or a release, but not for a long message', async () => {
      const publish = { script: 'true', release: { tag_name: 'v1', description: 'First' }, only: ['release'] };
      const repo = await connectNew(cluster(), gitea, 'partial', { check: CHECK, publish });
      repo.copy.write({ message: 'x'.repeat(200_000) });
      repo.copy.git('commit', '--allow-empty', '--file', 'message');
      const long = repo.copy.git('rev-parse', 'HEAD');
      repo.copy.git('push', 'origin', 'HEAD:refs/heads/long');
      const released = repo.push('release', {});
      writeFileSync(Buffer.from(`${repo.copy.path}/gr\u00f6sse`, 'latin1'), '');
      const misnamed = repo.push('latin', {});

      expect(await repo.verdictOf(long)).toBe('success');
      for (const [commit, cause] of [
        [released, 'no release is created'],
        [misnamed, 'not UTF-8'],
      ] as const) {
        expect(await repo.verdictOf(commit)).toBe('error');
        expect((await repo.events()).find((event) => event.commit === commit)?.reason).toContain(cause);
      }
    });

    it('runs its pull request from before the connection once another branch gets it', async () => {
      const review = { script: 'false', only: ['merge_requests'] };
      const repo = await connectNew(cluster(), gitea, 'earlier', { build: { script: 'true' }, review });
      await repo.quorate(['repo', 'disconnect', repo.name, '--force', '--json']);
      const commit = repo.push('change', { other: '' });
      await waitUntil('the pull request', () =>
        gitea.ask(`POST /repos/${repo.name}/pulls`, { head: 'change', base: 'main', title: 'Change' }),
      );
      expect((await repo.connect(await gitea.createToken('again'))).code).toBe(0);
      repo.copy.git('push', 'origin', 'HEAD:refs/heads/copy');
      await waitUntil(
        'the failure',
        async () => (await gitea.statusesOf(repo.name, commit))['quorate'] === 'failure' || null,
        { timeoutMs: 120_000 },
      );
    });

    it('has only one connection, however its forge is named', async () => {
      const repo = await connectNew(cluster(), gitea, 'twice', { check: CHECK });
      const otherName = gitea.url.replace('127.0.0.1', 'localhost');
      const { quorate } = await createTeam(cluster(), 'second', otherName);
      const token = `${await gitea.createToken('second')}\n`;
      expect((await quorate(['repo', 'connect', `${otherName}/${repo.name}`, '--json'], token)).stderr).toContain(
        'already connected',
      );
    });

    it('is reported as failed beside a manual job, and a tag with the name of its branch is no recovery', async () => {
      const gate = { script: 'true', rules: [{ if: '$CI_COMMIT_BRANCH == "v1"', when: 'manual' }] };
      const check = { script: 'grep pass result || test "$CI_COMMIT_TAG"' };
      const repo = await connectNew(cluster(), gitea, 'blocked', { check, gate });
      const received: string[] = [];
      const chat = createServer((request, response) => {
        void text(request).then((body) => (received.push(body), response.end()));
      });
      const port = await freePort();
      chat.listen(port, '127.0.0.1');
      onTestFinished(() => void chat.close());
      await repo.quorate(['pipeline', 'settings', '--notify', '--json'], `http://127.0.0.1:${port}/\n`);

      const commit = repo.push('v1', { result: 'fail' });
      expect(await repo.verdictOf(commit)).toBe('failure');
      repo.copy.git('push', 'origin', 'HEAD:refs/tags/v1');
      expect(await repo.verdictOf(commit, 'quorate / check (tag)')).toBe('success');
      repo.push('last', {});
      await waitUntil('the last notification', () => received.find((body) => body.includes(' last ')) ?? null, {
        timeoutMs: 120_000,
      });
      expect(received.map((body) => /Failed|Recovered/.exec(body)?.[0])).toEqual(['Failed', 'Failed']);
    });
  },
);
