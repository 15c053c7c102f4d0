import { execFile } from 'node:child_process';
import { chmodSync, chownSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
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
/** That image with a program `log-in`, and with an entrypoint that needs the sources and a variable of the hook. */
const TOOLS_IMAGE = 'shop/tools:1';
/** That image with accounts whose home folders belong to root, and with another folder as `HOME`. */
const ACCOUNTS_IMAGE = 'shop/accounts:1';
/** An image with a single program, which is no shell. */
const BARE_IMAGE = 'shop/bare:1';
/** An image with a shell, and with Perl to change the user. */
const USERS_IMAGE = 'shop/users:1';
const PROJECT = '/builds/acme/web/app';
const SECRET = 'a "secret" value';
const TOOLS = {
  'bin/log-in': '#!/bin/sh\necho "logged in to $REALM" >>/tmp/logins\n',
  'bin/check-start': `#!/bin/sh
[ -e "$CI_PROJECT_DIR/src/299" ] && [ "$FROM_HOOK" = set ] || { echo 'started too early'; exit 9; }
exec "$@"
`,
};
/** A hook that needs the programs of the image and of the machine, a home folder and an account. */
const HOOK = [
  'log-in',
  'words=(by hook) && git config --global user.name "${words[*]}" && id -un && quorate --version',
  // The applet of BusyBox lacks this option.
  'rm --force /tmp/nothing',
  'echo FROM_HOOK=set >>"$GITLAB_ENV"',
];
const HOOKED_SERVICE = { name: TOOLS_IMAGE, command: ['sh', '-c', 'echo "service started" >/builds/service'] };
const HOOKED_SCRIPT = [
  'until [ -s /builds/service ]; do :; done',
  'read -r login </tmp/logins; read -r service </builds/service; echo "found: $login, $service"',
];
const HOOKED_OUTPUT = 'found: logged in to shop, service started';
const PLACES = ['member', 'worker'].flatMap((machine) => ['0', '1234'].map((user) => ({ machine, user })));
/** Enough files to stay on the machine. */
const MANY_FILES = Object.fromEntries(Array.from({ length: 300 }, (_, at) => [`src/${at}`, '']));

describe('what a job of a team finds', needs('containers', 'sandboxes', 'skopeo'), () => {
  const cluster = useCluster({
    size: 1,
    flags: [...LONG_LEASE, '--label', 'member=yes', '--cpu', '3', '--memory', '2GiB'],
  });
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
      flags: ['--label', 'worker=yes', '--cpu', '2', '--memory', '3GiB'],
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
    const push = async (name: string, layer: string, config: object = {}) => {
      const layout = join(temp.path, name.replaceAll(/\W/g, '-'));
      writeImageLayout(layout, [layer], config);
      const flags = ['--dest-tls-verify=false', `--dest-creds=x:${token}`];
      await promisify(execFile)('skopeo', ['copy', ...flags, `oci:${layout}`, `docker://${address}/${name}`]);
    };
    await push(IMAGE, root);
    for (const [name, text] of Object.entries(TOOLS)) writeFileSync(join(root, name), text, { mode: 0o755 });
    await push(TOOLS_IMAGE, root, { Entrypoint: ['/bin/check-start'], Env: ['PATH=/bin', 'REALM=shop'] });
    for (const name of ['etc', 'root/.ssh', 'app']) mkdirSync(join(root, name), { recursive: true });
    writeFileSync(join(root, 'etc/passwd'), 'root:x:0:0::/root:/bin/sh\nnobody:x:65534:65534::/:/bin/false\n');
    await push(ACCOUNTS_IMAGE, root, { Env: ['PATH=/bin', 'HOME=/app'] });
    copyPrograms(['/bin/true'], join(temp.path, 'bare'));
    await push(BARE_IMAGE, join(temp.path, 'bare'));
    copyPrograms(['/bin/sh', '/usr/bin/perl'], join(temp.path, 'users'));
    await push(USERS_IMAGE, join(temp.path, 'users'));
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

  it.each(PLACES)('on the $machine, in an image with only a shell and the user $user', async ({ machine, user }) => {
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

  it.each(PLACES)('on the $machine, after a hook of the user $user', async ({ machine, user }) => {
    const common = { variables: { FROM_HOOK: 'unset' }, hooks: { pre_get_sources_script: HOOK } };
    const image = { name: TOOLS_IMAGE, docker: { user } };
    const { log } = await run(machine, {
      hooked: { ...common, image, services: [HOOKED_SERVICE], script: HOOKED_SCRIPT },
      'without script': {
        ...common,
        image: { ...image, entrypoint: ['check-start', 'sh', '-c', ':'] },
        script: 'exit 1',
      },
      'without shell': {
        image: { name: BARE_IMAGE, docker: { user }, entrypoint: ['/bin/true'] },
        hooks: { pre_get_sources_script: ['git --version'] },
        script: 'exit 1',
      },
    });
    expect(log).toContain(HOOKED_OUTPUT);
  });

  it.each(['member', 'worker'])('on the %s, where ssh looks for the settings of a hook', async (machine) => {
    const job = (user: string, hook: string[] = [], script: string[] = []) => ({
      image: { name: ACCOUNTS_IMAGE, docker: { user } },
      // Like ssh, bash takes the home folder from /etc/passwd if `HOME` is not set.
      hooks: {
        pre_get_sources_script: [
          'mkdir ~/.ssh; : >~/.ssh/config; env -u HOME bash -c "test -f ~/.ssh/config"',
          ...hook,
        ],
      },
      script: ['read -r account </etc/passwd', `echo "${user} has $account"`, ...script],
    });
    const addUser = 'cp /etc/passwd /etc/new; echo added:x:1:1::/: >>/etc/new; mv /etc/new /etc/passwd';
    const { log } = await run(machine, {
      root: job(
        'root',
        [addUser],
        ['test -f ~/.ssh/config', 'while read -r line; do last=$line; done </etc/passwd; test $last = added:x:1:1::/:'],
      ),
      nobody: job('nobody'),
      unknown: job('1234'),
    });
    for (const user of ['root', 'nobody', '1234']) expect(log).toContain(`${user} has root:x:0:0::/root:/bin/sh`);
  });

  it.each(['member', 'worker'])('on the %s, with a second user', async (machine) => {
    const build = `perl -e '$> = 1000; umask 077; mkdir "out" or die $!; open F, ">out/result"; print F "built"'`;
    const common = { image: USERS_IMAGE, artifacts: { untracked: true } };
    const { read } = await run(machine, {
      open: { ...common, variables: { FF_DISABLE_UMASK_FOR_DOCKER_EXECUTOR: 'false' }, script: [build] },
      given: { ...common, script: [`perl -e 'chown 1000, 1000, ".", ".git"'`, build] },
    });
    expect(read('open/out/result')).toBe('built');
    expect(read('given/out/result')).toBe('built');
  });

  it.each(['member', 'worker'])(
    'on the %s, with private files of a service and a user that is not root',
    async (machine) => {
      const write = `umask 077; chdir "${PROJECT}"; mkdir "e2e"; open F, ">e2e/b.xml"; print F "private"; close F;`;
      const { read } = await run(machine, {
        reports: {
          image: { name: USERS_IMAGE, docker: { user: '1234' } },
          services: [
            { name: USERS_IMAGE, command: ['perl', '-e', `until (-e "${PROJECT}/a.xml") {} ${write} mkdir "done"`] },
          ],
          script: [': >a.xml', 'until [ -e done ]; do :; done'],
          artifacts: { paths: ['**/*.xml'] },
          cache: { paths: ['e2e/*.xml'] },
        },
        later: {
          needs: [{ job: 'reports', artifacts: false }],
          image: USERS_IMAGE,
          cache: { paths: ['e2e/*.xml'] },
          script: ['test -s e2e/b.xml'],
        },
      });
      expect(read('reports/e2e/b.xml')).toBe('private');
    },
  );

  describe('of a server', () => {
    /** Jobs cannot reach a server on the loopback interface, so the hook brings the repository. */
    async function runFromServer(machine: string, script: string[], hook: string[], more: object) {
      const repository = await projectFolder({ notes: 'the sources\n', 'src/299': '' });
      repository.commit();
      repository.git('bundle', 'create', 'app.bundle', '--all');
      const bundle = readFileSync(join(repository.path, 'app.bundle'), 'base64');
      const url = 'https://gitlab.invalid/acme/web/app.git';
      const bringRepository = [
        `echo ${bundle} | base64 -d >/tmp/app.bundle`,
        `git config --global url./tmp/app.bundle.insteadOf ${url}`,
      ];
      const gitlab = await GitlabServer.start();
      const asAdmin = { ...env, QUORATE_TOKEN: await cluster().adminToken() };
      const connect = ['gitlab', 'connect', '--url', gitlab.url, '--token', 'glrt-token', '--project', 'shop'];
      // A connection has no constraints, so the job asks for more than the other machine has.
      const settings = ['--access', 'project', ...(machine === 'member' ? ['--cpu', '3'] : ['--memory', '3GiB'])];
      expect(await startHere([...connect, ...settings], asAdmin).ended).toMatchObject({ code: 0 });
      onTestFinished(async () => {
        await startHere(['gitlab', 'disconnect', new URL(gitlab.url).hostname], asAdmin).ended;
      });

      const sha = repository.git('rev-parse', 'HEAD');
      const job = gitlab.add(script, {
        ...more,
        hooks: [{ name: 'pre_get_sources_script', script: [...hook, ...bringRepository] }],
        git_info: { repo_url: url, ref: 'main', sha, refspecs: ['HEAD'], depth: 0 },
      });
      await expect.poll(() => job.end, { timeout: 60_000 }).not.toBeNull();
      expect(job.end, job.log.toString()).toMatchObject({ state: 'success' });
      return job.log.toString();
    }

    it('in an image without git', async () => {
      const script = ['read -r text <notes; echo "$PWD has $text"'];
      expect(await runFromServer('member', script, [], { image: { name: IMAGE } })).toContain(
        `${PROJECT} has the sources`,
      );
    });

    it.each(PLACES)('on the $machine, after a hook of the user $user', async ({ machine, user }) => {
      const log = await runFromServer(machine, HOOKED_SCRIPT, HOOK, {
        image: { name: TOOLS_IMAGE, executor_opts: { docker: { user } } },
        services: [HOOKED_SERVICE],
        variables: [{ key: 'FROM_HOOK', value: 'unset', public: true }],
      });
      expect(log).toContain(HOOKED_OUTPUT);
    });
  });

  it.each(['member', 'worker'])('on the %s, in a sandbox', async (machine) => {
    const { read } = await run(machine, {
      job: {
        script: [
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
