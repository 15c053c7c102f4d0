import { mkdir, symlink, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { runShell } from '../../support/command-line/run-shell.ts';
import { Gitea } from '../../support/forges/gitea.ts';
import { freePort } from '../../support/free-address.ts';
import { needs } from '../../support/needs/needs.ts';
import { QUORATE } from '../../support/nodes/program.ts';
import { useCluster } from '../../support/nodes/use-cluster.ts';
import { commandsOf, fencedBlocks } from '../../support/shell-blocks.ts';
import { expectOutputsOfPage } from '../../support/shown-output.ts';
import { waitUntil } from '../../support/wait-until.ts';
import { projectFolder } from '../../support/workloads/project-folder.ts';

const cluster = useCluster({ size: 1 });

it(
  'the commands of repositories.md lead to a green check',
  { ...needs('gitea', 'sandboxes'), timeout: 300_000 },
  async () => {
    const gitea = await Gitea.start();
    onTestFinished(() => gitea.close());
    await gitea.ask('POST /orgs', { username: 'shop' });
    await gitea.ask('POST /orgs/shop/repos', { name: 'app', private: true, auto_init: true, default_branch: 'main' });
    await cluster().untilOffered('sandbox');
    const { path: folder } = await projectFolder({ '.gitconfig': '[user]\nname = Ada\nemail = ada@example.org\n' });
    await writeFile(join(folder, 'forge.token'), await gitea.createToken('guide'));
    await mkdir(join(folder, 'scripts'));
    await symlink(QUORATE, join(folder, 'scripts/quorate'));

    const blocks = fencedBlocks('docs/guides/repositories.md');
    const script = commandsOf(blocks)
      .replace('https://git.example.org/shop/app.git', gitea.pushUrl('shop/app'))
      .replace('https://git.example.org', gitea.url)
      .replace('https://chat.example.org', `http://127.0.0.1:${await freePort()}`)
      .replace('git.example.org', '127.0.0.1');
    const env = { QUORATE_URL: (await cluster().urls()).join(), QUORATE_TOKEN: await cluster().adminToken() };
    const { stdout, stderr, failed } = await runShell(script, { folder, env });
    expect(failed, stdout + stderr).toEqual([]);
    expectOutputsOfPage(blocks, stdout);

    const { head } = await gitea.ask('POST /repos/shop/app/pulls', { head: 'add-ci', base: 'main', title: 'Add CI' });
    const client = await cluster().client(cluster().node(0));
    const [repository] = (await client.call('GET /v1/repositories', {})).items;
    await waitUntil('the green check', async () => {
      const { items } = await client.call('GET /v1/repositories/:id/events', { params: { id: repository!.id } });
      const isJudged = items.some(({ ref, state }) => ref === 'refs/pull/1/head' && state === 'noJobs');
      return (isJudged && (await gitea.statusesOf('shop/app', head.sha))['quorate'] === 'success') || null;
    });
  },
);
