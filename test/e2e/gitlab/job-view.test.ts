import { execFile } from 'node:child_process';
import { chmodSync, chownSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { ROLES } from '../../../src/access/grants.ts';
import { startHere } from '../../support/command-line/command-here.ts';
import { GitlabServer } from '../../support/gitlab-server.ts';
import { copyPrograms } from '../../support/host-system.ts';
import { writeImageLayout } from '../../support/images/image-layout.ts';
import { needs } from '../../support/needs/needs.ts';
import { LONG_LEASE } from '../../support/nodes/cluster.ts';
import { useCluster } from '../../support/nodes/use-cluster.ts';
import { makeTempFolder } from '../../support/temp-folder.ts';
import { asUserWithoutRoot, USER } from '../../support/user-without-root.ts';
import { projectFolder } from '../../support/workloads/project-folder.ts';

const temp = await makeTempFolder('job-view');
afterAll(() => temp.remove());

/** An image that contains a shell and no other program. */
const IMAGE = 'shop/shell:1';
const PROJECT = '/builds/acme/web/app';
const SECRET = 'a "secret" value';
/** Enough files to be mounted instead of copied. */
const MANY_FILES = Object.fromEntries(Array.from({ length: 300 }, (_, at) => [`src/${at}`, '']));

describe('what a job of a team finds', needs('containers', 'sandboxes', 'skopeo'), () => {
  const cluster = useCluster({ size: 1, flags: [...LONG_LEASE, '--label', 'member=yes'] });
  let env: Record<string, string>;

  beforeAll(async () => {
    const node = cluster().node(0);
    const address = (await node.requireFile()).http;
    const grants = [{ projects: ['shop'], scopes: [...ROLES.submitter] }];
    const { token } = await (await cluster().client(node)).tokens.create({ name: 'shop', grants });
    env = { QUORATE_URL: address, QUORATE_TOKEN: token };
    const place = join(temp.path, 'place');
    const folder = join(temp.path, 'w');
    for (const path of [place, folder]) mkdirSync(path);
    for (const path of [temp.path, cluster().folder]) chmodSync(path, 0o755);
    chownSync(folder, USER.uid, USER.uid);
    const worker = await cluster().launchWorker({
      folder,
      flags: ['--label', 'worker=yes'],
      place: { prefix: asUserWithoutRoot(place), env: {}, socketPath: null },
    });

    const root = join(temp.path, 'image');
    copyPrograms(['/bin/sh'], root);
    writeFileSync(
      join(root, 'entry'),
      '#!/bin/sh\necho "entry: $PLAIN $HIDDEN" >"$CI_PROJECT_DIR/entry"\nexec "$@"\n',
      {
        mode: 0o755,
      },
    );
    writeImageLayout(`${root}.oci`, [root]);
    const flags = ['--dest-tls-verify=false', `--dest-creds=x:${token}`];
    await promisify(execFile)('skopeo', ['copy', ...flags, `oci:${root}.oci`, `docker://${address}/${IMAGE}`]);
    await cluster().runnerOf(worker);
    await cluster().untilOffered('sandbox', 'image');
  });

  async function run(machine: string, config: object) {
    const project = await projectFolder({
      ...MANY_FILES,
      '.gitlab-ci.yml': JSON.stringify({ default: { tags: [machine] }, ...config }),
    });
    project.commit();
    project.git('remote', 'add', 'origin', 'https://gitlab.example/acme/web/app.git');
    const { path } = await projectFolder({
      'variables.json': JSON.stringify([{ key: 'PASSWORD', value: SECRET, masked: true }]),
    });
    const flags = ['--variables-file', join(path, 'variables.json'), '--artifacts', join(path, 'out')];
    const placement = ['--isolation', 'sandbox', '--cpu', '0.2', '--wait-for-runners'];
    const { code, stdout, stderr } = await startHere(
      ['pipeline', 'run', '-C', project.path, ...placement, ...flags],
      env,
    ).ended;
    expect(code, stdout + stderr).toBe(0);
    return { log: stdout, read: (file: string) => readFileSync(join(path, 'out', file), 'utf8') };
  }

  it.each([
    { machine: 'member', user: '0' },
    { machine: 'member', user: '1234' },
    { machine: 'worker', user: '0' },
    { machine: 'worker', user: '1234' },
  ])('on the $machine, in an image with only a shell and the user $user', async ({ machine, user }) => {
    const image = { name: IMAGE, entrypoint: ['/entry'], docker: { user } };
    const cache = { key: `${machine}-${user}`, paths: ['cached'] };
    const seen = 'echo "$PLAIN|$HIDDEN|$OWN|${PASSWORD-unset}|$(echo $CI_PROJECT_DIR/src/29*)" >/builds/service';
    const services = [{ name: IMAGE, variables: { OWN: 'own $PASSWORD' }, command: ['sh', '-c', seen] }];
    const { log, read } = await run(machine, {
      variables: { PLAIN: '$CI_PROJECT_DIR/plain', HIDDEN: 'with $PASSWORD' },
      first: {
        stage: 'build',
        image,
        services,
        cache,
        script: [
          'echo "$PWD $(pwd -P) $CI_BUILDS_DIR $RUNNER_TEMP_PROJECT_DIR" >paths',
          'until [ -s /builds/service ]; do :; done; read -r line </builds/service; echo "$line" >service',
          'echo from cache >cached',
        ],
        after_script: 'echo $CI_JOB_STATUS >status',
        artifacts: { untracked: true, exclude: ['cached'] },
      },
      second: {
        image,
        cache,
        script: ['read -r a <cached; read -r b <status; echo "$a, $b" >both', 'test -e /.dockerenv', 'exit 3'],
        allow_failure: { exit_codes: [3] },
        artifacts: { paths: ['$CI_PROJECT_DIR/both'], when: 'on_failure' },
      },
    });
    const files = ['29', ...Array.from({ length: 10 }, (_, at) => `29${at}`)].map((name) => `${PROJECT}/src/${name}`);
    expect(read('first/paths')).toBe(`${PROJECT} ${PROJECT} /builds ${PROJECT}.tmp\n`);
    expect(read('first/entry')).toBe(`entry: ${PROJECT}/plain with ${SECRET}\n`);
    expect(read('first/service')).toBe(`${PROJECT}/plain|with ${SECRET}|own ${SECRET}|unset|${files.join(' ')}\n`);
    expect(read('second/both')).toBe('from cache, success\n');
    expect(log).not.toMatch(/WARNING|not found/);
  });

  // Jobs cannot reach a server on the loopback interface, so the hook brings the repository.
  it('of a server, in an image without git', async () => {
    const repository = await projectFolder({ notes: 'the sources\n' });
    repository.commit();
    repository.git('bundle', 'create', 'app.bundle', '--all');
    const bundle = readFileSync(join(repository.path, 'app.bundle'), 'base64');
    const url = 'https://gitlab.invalid/acme/web/app.git';
    const hook = [
      `echo ${bundle} | base64 -d >/tmp/app.bundle`,
      `git config --global url./tmp/app.bundle.insteadOf ${url}`,
    ];
    const gitlab = await GitlabServer.start();
    const connect = ['gitlab', 'connect', '--url', gitlab.url, '--token', 'glrt-token', '--project', 'shop'];
    expect(await startHere(connect, { ...env, QUORATE_TOKEN: await cluster().adminToken() }).ended).toMatchObject({
      code: 0,
    });

    const job = gitlab.add(['read -r text <notes; echo "$PWD has $text"'], {
      image: { name: IMAGE },
      hooks: [{ name: 'pre_get_sources_script', script: hook }],
      git_info: { repo_url: url, ref: 'main', sha: repository.git('rev-parse', 'HEAD'), refspecs: ['HEAD'], depth: 0 },
    });
    await expect.poll(() => job.end, { timeout: 60_000 }).not.toBeNull();
    expect(job.log.toString()).toContain(`${PROJECT} has the sources`);
    expect(job.end).toMatchObject({ state: 'success' });
  });

  it.each(['member', 'worker'])('on the %s, in a sandbox', async (machine) => {
    const { read } = await run(machine, {
      job: {
        script: [
          'grep -q " /builds .* overlay " /proc/self/mountinfo',
          `perl -e 'rename "src", "renamed" or die $!'; test -e renamed/299`,
          'mkdir ../beside; test /quorate/work/build -ef .',
          'echo "$(pwd -P) $(git rev-parse --show-toplevel)" >paths',
        ],
        artifacts: { paths: ['$PWD/paths'] },
      },
    });
    expect(read('job/paths')).toBe(`${PROJECT} ${PROJECT}\n`);
  });
});
