import { execFile } from 'node:child_process';
import { chmodSync, chownSync, mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { ROLES } from '../../../src/access/grants.ts';
import { copyPrograms } from '../../support/host-system.ts';
import { makeCertificate } from '../../support/certificate.ts';
import { startHere } from '../../support/command-line/command-here.ts';
import { writeImageLayout } from '../../support/images/image-layout.ts';
import { needs } from '../../support/needs/needs.ts';
import { LONG_LEASE } from '../../support/nodes/cluster.ts';
import { useCluster } from '../../support/nodes/use-cluster.ts';
import { fencedBlocks } from '../../support/shell-blocks.ts';
import { expectShownOutput } from '../../support/shown-output.ts';
import { makeTempFolder } from '../../support/temp-folder.ts';
import { asUserWithoutRoot, USER } from '../../support/user-without-root.ts';
import { projectFolder } from '../../support/workloads/project-folder.ts';

const temp = await makeTempFolder('registry');
afterAll(() => temp.remove());

const REPOSITORY = 'project_2facme.2fweb/shop/app';
const TOOLS = [
  'sh',
  'cat',
  'chmod',
  'chown',
  'cp',
  'find',
  'mkdir',
  'mv',
  'rm',
  'rmdir',
  'sleep',
  'sort',
  'stat',
  'touch',
];
const GUIDE = fencedBlocks('docs/guides/docker.md').find(({ text }) => text.includes('buildah build'))!.text;
const BUILDAH = '$CI_REGISTRY_IMAGE/buildah';

describe(
  'the pipeline of a team, with HTTPS and a worker without root',
  needs('containers', 'buildah', 'skopeo'),
  () => {
    const { certificateFile, keyFile } = makeCertificate(temp.path);
    const tls = ['--http-tls-cert', certificateFile, '--http-tls-key', keyFile];
    const cluster = useCluster({ size: 1, flags: [...tls, ...LONG_LEASE, '--label', 'member=yes'] });
    let address = '';
    let token = '';

    async function pushImage(name: string, programs: readonly string[]): Promise<void> {
      const root = join(temp.path, name);
      copyPrograms(
        programs.map((program) => `/bin/${program}`),
        root,
      );
      for (const folder of ['etc/containers', 'tmp', 'var/tmp']) mkdirSync(join(root, folder), { recursive: true });
      writeFileSync(join(root, 'etc/passwd'), 'root:x:0:0::/root:/bin/sh\n');
      writeFileSync(join(root, 'etc/containers/policy.json'), '{"default":[{"type":"insecureAcceptAnything"}]}');
      writeImageLayout(`${root}.oci`, [root]);
      const flags = ['--dest-tls-verify=false', `--dest-creds=x:${token}`, '--preserve-digests'];
      await promisify(execFile)('skopeo', [
        'copy',
        ...flags,
        `oci:${root}.oci`,
        `docker://${address}/${REPOSITORY}/${name}`,
      ]);
    }

    beforeAll(async () => {
      const node = cluster().node(0);
      address = (await node.requireFile()).http;
      const grants = [{ projects: ['acme/web'], scopes: [...ROLES.submitter] }];
      ({ token } = await (await cluster().client(node)).tokens.create({ name: 'web', grants }));
      const place = join(temp.path, 'place');
      const folder = join(temp.path, 'w');
      for (const path of [place, folder]) mkdirSync(path);
      for (const path of [temp.path, cluster().folder]) chmodSync(path, 0o755);
      chownSync(folder, USER.uid, USER.uid);
      const worker = await cluster().launchWorker({
        folder,
        urls: [`https://${address}`],
        flags: ['--label', 'worker=yes'],
        place: { prefix: asUserWithoutRoot(place), env: { NODE_EXTRA_CA_CERTS: certificateFile }, socketPath: null },
      });
      await Promise.all([pushImage('base', TOOLS), pushImage('buildah', [...TOOLS, 'buildah'])]);
      await cluster().runnerOf(worker);
      await cluster().untilOffered('sandbox', 'image');
    });

    /** The image of the Dockerfile has a program that prints `version`. */
    async function run(config: object, version = '', ...flags: readonly string[]) {
      const { path } = await projectFolder({
        '.gitlab-ci.yml': JSON.stringify(config),
        'guide.yml': GUIDE,
        Dockerfile: `ARG CI_REGISTRY_IMAGE
FROM $CI_REGISTRY_IMAGE/base
RUN echo 'echo version ${version}' >/bin/app && chmod +x /bin/app && chown 100:100 /bin/app`,
      });
      const args = ['pipeline', 'run', '-C', path, '--variable', 'CI_PROJECT_PATH=Shop/App', ...flags];
      const { code, stdout, stderr } = await startHere(args, { QUORATE_URL: address, QUORATE_TOKEN: token }).ended;
      return { code, output: stdout + stderr };
    }

    it.each(['member', 'worker'])('builds on the %s as the guide says, and runs the newest image', async (machine) => {
      const config = { include: 'guide.yml', build: { image: BUILDAH, tags: [machine] }, test: { tags: ['worker'] } };
      const { code, output } = await run(config, `of the ${machine}`);
      expect(code, output).toBe(0);
      expect(output).toMatch(new RegExp(`version of the ${machine}$`, 'm'));
      expectShownOutput('docs/guides/docker.md', 'Build without privileges', output);
    });

    it('passes the name of an image to another machine', async () => {
      const use = (image: string) => ({ tags: ['worker'], image, script: `test ${image} = $CI_REGISTRY_IMAGE/base` });
      const child = JSON.stringify({
        written: use('%s'),
        forwarded: { ...use('$BASE'), before_script: 'test $PASS = $QUORATE_TOKEN' },
      });
      const { code, output } = await run({
        variables: { BASE: '$CI_REGISTRY_IMAGE/base', PASS: '$CI_REGISTRY_PASSWORD' },
        name: {
          stage: 'build',
          tags: ['member'],
          script: [
            'echo "REPORTED=$BASE" >env',
            `printf '${child}' $BASE $BASE >child.yml`,
            'echo $PASS',
            'test -z "$CI_JOB_TOKEN"',
          ],
          artifacts: { paths: ['child.yml'], reports: { dotenv: 'env' } },
        },
        reported: { ...use('$REPORTED'), services: [{ name: '$REPORTED', command: ['sleep', '600'] }] },
        child: { trigger: { include: [{ artifact: 'child.yml', job: 'name' }], strategy: 'depend' } },
      });
      expect(code, output).toBe(0);
      expect(output).not.toContain('qjob_');
    });

    it.each(['$CI_REGISTRY_IMAGE/missing', '$CI_REGISTRY/other/missing'])(
      'looks for %s nowhere else',
      async (image) => {
        const { code, output } = await run({ test: { image, tags: ['worker'], script: 'true' } });
        expect(code, output).toBe(1);
        expect(output).toContain('the registry of this cluster has no');
      },
    );

    it('cannot push to another project, or to a protected tag from a branch', async () => {
      const flags = '--storage-driver vfs --tls-verify=false';
      const script = [
        'buildah login --tls-verify=false -u gitlab-ci-token -p $CI_JOB_TOKEN $CI_REGISTRY',
        'buildah commit --storage-driver vfs $(buildah from --storage-driver vfs scratch) empty',
        `buildah push ${flags} empty $CI_REGISTRY_IMAGE/base:topic`,
        `for to in $CI_REGISTRY/acme/web $CI_REGISTRY_IMAGE/base; do if buildah push ${flags} empty $to; then exit 1; fi; done`,
      ];
      const push = { image: BUILDAH, script };
      const { code, output } = await run({ push }, '', '--variable', 'CI_COMMIT_BRANCH=topic');
      expect(code, output).toBe(0);
      expect(output).toContain('cannot replace or delete');
    });
  },
);
