import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, describe, expect, it } from 'vitest';
import { ROLES } from '../../../src/access/grants.ts';
import { startHere } from '../../support/command-line/command-here.ts';
import { GitlabServer } from '../../support/gitlab-server.ts';
import { copyPrograms } from '../../support/host-system.ts';
import { importImage } from '../../support/images/import-image.ts';
import { needs } from '../../support/needs/needs.ts';
import { LONG_LEASE } from '../../support/nodes/cluster.ts';
import { useCluster } from '../../support/nodes/use-cluster.ts';
import { projectFolder } from '../../support/workloads/project-folder.ts';

const TOOLS = ['sh', 'cat', 'chmod', 'cp', 'dirname', 'find', 'mkdir', 'mv', 'readlink', 'rm', 'rmdir', 'sleep'];
const IMAGE = 'localhost/dind:1';
/** Stands in for the daemon. Only a privileged service shares this folder with its job. */
const services = [{ name: IMAGE, command: ['sh', '-c', ': >/certs/client/ready; exec sleep 600'] }];
const USE_SERVICE = 'cd /certs/client; until [ -e ready ]; do sleep 0.1; done';

describe('a job with the service dind', needs('containers', 'memoryLimits'), () => {
  const cluster = useCluster({ size: 1, flags: ['--privileged', ...LONG_LEASE] });

  beforeAll(async () => {
    const root = join(cluster().folder, 'image');
    copyPrograms([...TOOLS.map((tool) => `/bin/${tool}`), process.execPath], root);
    // The job gets Node from its machine, but needs the libraries.
    rmSync(join(root, 'bin/node'));
    await cluster().untilOffered('image');
    importImage(cluster().runnerDataOf(cluster().node(0)), { name: IMAGE, root });
  });

  async function quorate(token: string, ...args: readonly string[]) {
    const { http } = await cluster().node(0).requireFile();
    return await startHere(args, { QUORATE_URL: http, QUORATE_TOKEN: token }).ended;
  }

  it.each([
    { name: 'unused', flags: [], script: 'true', state: 'success', text: 'add --privileged to quorate gitlab connect' },
    { name: 'needed', flags: [], script: 'cd /certs/client', state: 'failed', text: 'had no privileges' },
    { name: 'allowed', flags: ['--privileged'], script: USE_SERVICE, state: 'success', text: 'ready' },
  ])('of a GitLab server ends as $state if privileges are $name', async ({ name, flags, script, state, text }) => {
    const gitlab = await GitlabServer.start();
    const connect = ['gitlab', 'connect', '--name', name, '--url', gitlab.url, '--token', 'glrt-token', ...flags];
    expect(await quorate(await cluster().adminToken(), ...connect)).toMatchObject({ code: 0 });
    const job = gitlab.add([script], { image: { name: IMAGE }, services });
    await expect.poll(() => job.end, { timeout: 60_000 }).not.toBeNull();
    expect(job.end, job.log.toString()).toMatchObject({ state });
    expect(job.log.toString()).toContain(text);
  });

  // Without the service, frameworks would skip the tests that need Docker.
  it('starts no test workers', async () => {
    const grants = [{ projects: ['shop'], scopes: [...ROLES.submitter], privileged: true as const }];
    const { token } = await (await cluster().client(cluster().node(0))).tokens.create({ name: 'shop', grants });
    const { path } = await projectFolder({
      '.gitlab-ci.yml': JSON.stringify({ test: { image: IMAGE, services, script: 'quorate test -- sh -c :' } }),
    });
    const { code, stdout } = await quorate(token, 'pipeline', 'run', '-C', path);
    expect(stdout).toContain('or use quorate test --local');
    expect(code).toBe(1);
  });
});
