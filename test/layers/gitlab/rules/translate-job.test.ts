import { execFileSync, execSync, spawnSync } from 'node:child_process';
import { existsSync, mkdirSync, readdirSync, readFileSync, readlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import { type Cache, type CiJob, FOLDERS, type KeptFiles } from '../../../../layers/gitlab/rules/job/ci-job.ts';
import { storedAt, UNMASKED_LINE } from '../../../../layers/gitlab/rules/job/stored-values.ts';
import { translateJob } from '../../../../layers/gitlab/rules/translate-job.ts';
import { makeTempFolder } from '../../../support/temp-folder.ts';
import { needs } from '../../../support/needs/needs.ts';
import { JOB } from './ci-job.ts';

/** A time limit whose only purpose is to end a script that hangs. */
const HANGS_MS = 20_000;
const SHELLS = ['bash', 'dash', 'busybox'];

function keeping(script: string, some: Partial<KeptFiles>): Partial<CiJob> {
  const files = { paths: [], exclude: [], untracked: false, when: 'always', ...some } as const;
  return { steps: [[script]], artifacts: new Map([['artifacts', files]]) };
}

describe.each(SHELLS)('the script of a job in %s', needs('busybox'), (shell) => {
  /** @param cp commands that run before each `cp` @param before commands that run before the script */
  async function run(some: Partial<CiJob>, { secret = '', cp = '', before = '', level = 4 } = {}) {
    const folder = await makeTempFolder('gitlab');
    onTestFinished(() => folder.remove());
    const cwd = folder.path;
    const own = join(cwd, 'own');
    const applets = join(cwd, 'applets');
    for (const path of [own, applets]) mkdirSync(path);
    if (shell === 'busybox') execFileSync(shell, ['--install', '-s', applets]);
    if (cp !== '') writeFileSync(join(own, 'cp'), `#!/bin/sh\n${cp}\nexec /bin/cp "$@"`, { mode: 0o755 });
    const { status, stdout } = spawnSync(shell === 'busybox' ? 'sh' : shell, ['-s'], {
      cwd,
      env: { PATH: `${own}:${applets}:${process.env['PATH']}`, LANG: 'C.UTF-8', SECRET: secret },
      input: `${before}\n${translateJob({ ...JOB, ...some }, {}, level).spec.stdin}`,
      encoding: 'utf8',
      timeout: HANGS_MS,
      killSignal: 'SIGKILL',
    });
    const kept = join(cwd, 'artifacts');
    const files = existsSync(kept) ? readdirSync(kept, { recursive: true, encoding: 'utf8' }).toSorted() : [];
    return { cwd, status, stdout, files, read: (path: string) => readFileSync(join(cwd, path), 'utf8') };
  }

  it('does not wait for the timers of its steps', async () => {
    const variables = ['RUNNER_SCRIPT_TIMEOUT', 'RUNNER_AFTER_SCRIPT_TIMEOUT'].map((key) => ({ key, value: '30s' }));
    const { status, read } = await run({ variables, afterScript: ['echo $CI_JOB_STATUS >status'] });
    expect(status).toBe(0);
    expect(read('builds/group/app/status')).toBe('success\n');
  });

  it('fails if git cannot list the untracked files of a repository', async () => {
    const { status, stdout } = await run(keeping('touch .git', { untracked: true }));
    expect(status).toBe(1);
    expect(stdout.includes('ERROR: untracked')).toBe(true);
    expect(await run(keeping('touch a', { untracked: true }))).toMatchObject({ status: 0, files: [] });
  });

  it('dates the checkout in an earlier second than its folder, so that Python notices an edit', async () => {
    const before = 'mkdir build; : >build/file; touch -d @1000000 build';
    const steps = [['date -r file +%s >time']];
    const { read } = await run({ sources: { kind: 'uploaded' }, steps }, { before });
    expect(read('builds/group/app/time')).toBe('999999\n');
  });

  it('ends a step at its timeout', async () => {
    const variables = [{ key: 'RUNNER_SCRIPT_TIMEOUT', value: '1s' }];
    expect(await run({ variables, steps: [['sleep 30']] })).toMatchObject({ status: 124 });
  });

  it('gets private values exactly, also long ones', async () => {
    const values = { A: `\n* é\\n \n\n'$(x)"\n`, SKIPPED: 'a\nb', B: 'x'.repeat(90_000), C: '.', D: '' };
    const lines: string[] = [];
    const stored = Object.entries(values).map(([key, value]) => {
      const own = value.split('\n').map((line) => (key === 'C' ? UNMASKED_LINE + line : line));
      const first = lines.push(...own) - own.length;
      return storedAt({ key, value: '' }, { secret: 'SECRET', lines: { first, count: own.length } });
    });
    const variables = stored.filter(({ key }) => key !== 'SKIPPED');
    const steps = [['printf "%s|" "$A" "$B" "$C" "$D" "${SECRET-unset}" $# /de[v] $(echo a b) >out']];
    const { read } = await run({ variables, steps }, { secret: lines.join('\n') });
    expect(read('builds/group/app/out')).toBe(`${values.A}|${values.B}|.||unset|0|/dev|a|b|`);
  });

  it.each(['real', '"$PWD/real"'])(
    'keeps a link to %s, and names the files that are selected through it',
    async (target) => {
      const job = keeping(`mkdir real; touch real/a; ln -s ${target} link`, { paths: ['link', 'link/*'] });
      const stdout = expect.stringContaining('WARNING: ./link/a: left out');
      expect(await run(job)).toMatchObject({ status: 0, files: ['link'], stdout });
    },
  );

  // Some of the links form cycles, so they must not be in the folder that `run` lists.
  it.each(['artifacts-with-links', 'caches/0'])(
    'makes the absolute links into the project relative in %s',
    async (folder) => {
      const targets = { up: '/a b', near: '/out/d/-f', aside: '/out/do/f', own: '/out/d', top: '', twice: '/out/d//f' };
      const links = [
        'mkdir -p out/d; ln -s "$PWD.tmp/a" out/beside; ln -s ../a out/relative',
        ...Object.entries(targets).map(([name, target]) => `ln -s "$PWD${target}" out/d/${name}`),
      ];
      const files = { paths: ['out'], exclude: [], untracked: false, when: 'always' } as const;
      const caches = [{ ...files, key: 'k', fallbackKeys: [], policy: '', unprotect: false }] as const;
      const { cwd } = await run({ steps: [links], artifacts: new Map([['artifacts-with-links', files]]), caches });
      const targetOf = (path: string) => readlinkSync(join(cwd, path)).replace(cwd, '');
      const kept = Object.fromEntries(Object.keys(targets).map((name) => [name, targetOf(`${folder}/out/d/${name}`)]));
      expect(kept).toEqual({ up: '../../a b', near: '-f', aside: '../do/f', own: '.', top: '../..', twice: './f' });
      expect(targetOf(`${folder}/out/beside`)).toBe('/builds/group/app.tmp/a');
      expect(targetOf(`${folder}/out/relative`)).toBe('../a');
      expect(targetOf('builds/group/app/out/d/up')).toBe('/builds/group/app/a b');
    },
  );

  it.each([
    ['Group/sub.group/my_app', 'Group/sub.group/my_app'],
    ['/../my {app} é', 'my--app---'],
    ['', 'project'],
  ])('has the project %j in the folder %s', async (projectPath, folder) => {
    const { cwd, stdout } = await run({ projectPath, steps: [['echo "$PWD $CI_PROJECT_DIR $CI_BUILDS_DIR"']] });
    expect(stdout).toContain(`${cwd}/builds/${folder} ${cwd}/builds/${folder} ${cwd}/builds\n`);
  });

  it('keeps untracked files with any name', async () => {
    const job = keeping(`git init -q; mkdir d; touch -- 'd/$(a) "b' d/c -e 'f\ng'`, { untracked: true });
    expect(await run(job)).toMatchObject({ status: 0, files: ['-e', 'd', 'd/$(a) "b', 'd/c', 'f\ng'] });
  });

  it.each([
    ['with find', ''],
    ['without find', 'command() { [ "$2" != find ]; }'],
  ])('passes on modes and times of files with any name, %s', async (_, before) => {
    const show = `stat -c '%Y %a %n' d d/.e d/.e/* d/[!l]* >seen`;
    const create = `mkdir -p d/.e; (cd d; touch -d @5 -- $(seq 250) '.e/* $(a) "é\\ ' -f "it's"; chmod 460 .e/* 1*; chmod 710 .e)`;
    const first = await run(
      keeping(`${create}; ln -s none d/link; touch -d @7 'd/\n1 777 x\n'; ${show}`, { paths: ['d'] }),
      {
        before,
      },
    );
    const second = await run(
      { dependencies: ['artifacts'], steps: [[show]] },
      { before: `${before}\ncp -RP ${first.cwd}/artifacts* .` },
    );
    expect(first.stdout + second.stdout).not.toContain('WARNING');
    expect(second.read('builds/group/app/seen')).toBe(first.read('builds/group/app/seen'));
  });

  it('applies only permission bits of a list, and only within the project', async () => {
    const paths = ['../out/f', 'file', 'folder/f', 'folder/', 'folder/.', '..', 'a//n'];
    const list = [...paths.map((path) => `5 777 ./${path}`), '6 4750 ./a', '7 04755 ./a', '8 u+s ./a', 'x'].join('\n');
    const before = `mkdir in out; touch in/a out/f; mkdir -p builds/group; mv out builds/group; (cd builds/group; chmod 700 . out out/f)
      ln -s ../out in/folder; ln -s ../out/f in/file; ln -s ../out/f 'in/a\n'; echo '${list}' >in.attributes`;
    const { read } = await run(
      { dependencies: ['in'], steps: [['stat -c %a a .. ../out ../out/f >seen']] },
      { before },
    );
    expect(read('builds/group/app/seen')).toBe('750\n700\n700\n700\n');
  });

  it.each(['stat', 'sort', 'touch', 'chmod'])(
    'passes on artifacts and caches without %s, and warns once',
    async (name) => {
      const files = { paths: ['cached'], exclude: [], untracked: false, when: 'always' } as const;
      const cache = `${FOLDERS.caches}/0`;
      const job = {
        ...keeping('cat cached received >made', { paths: ['made'] }),
        sources: { kind: 'uploaded' },
        dependencies: ['in'],
        caches: [{ ...files, key: 'k', fallbackKeys: [], policy: '', unprotect: false }],
      } as const;
      const before = `mkdir -p build in ${cache}; echo a >${cache}/cached; echo b >in/received
      echo '5 600 ./cached' >${cache}/.quorate-attributes; echo '5 600 ./received' >in.attributes
      command() { [ "$2" != ${name} ]; }`;
      const { cwd, status, stdout, read } = await run(job, { before });

      expect(status, stdout).toBe(0);
      expect(stdout.match(/WARNING.*/g)).toEqual([expect.stringContaining(`the program ${name} is missing`)]);
      expect(read('artifacts/made')).toBe('a\nb\n');
      expect(readdirSync(join(cwd, cache))).toEqual(['cached']);
      expect(existsSync(join(cwd, 'artifacts.attributes'))).toBe(false);
    },
  );

  it('does not let artifacts look older than the checkout if it cannot apply their list', async () => {
    const job = { sources: { kind: 'uploaded' }, dependencies: ['in'], steps: [['test ! a -nt b']] } as const;
    const before = 'mkdir build in; touch -d @5 build/a in/b; : >in.attributes; command() { [ "$2" != sort ]; }';
    expect(await run(job, { before })).toMatchObject({ status: 0 });
  });

  it('lists the times of a cache from level 4, also those of npm packages', async () => {
    const files = { paths: ['node_modules'], exclude: [], untracked: false, when: 'always' } as const;
    const caches = [{ ...files, key: 'k', fallbackKeys: [], policy: '', unprotect: false }];
    const job = { caches, steps: [['mkdir -p node_modules/a/b; : >node_modules/.stamp']] };
    const list = `${FOLDERS.caches}/0/.quorate-attributes`;
    expect(
      (await run(job))
        .read(list)
        .match(/node.*/g)
        ?.toSorted(),
    ).toEqual(['node_modules', 'node_modules/.stamp', 'node_modules/a', 'node_modules/a/b']);
    expect(existsSync(join((await run(job, { level: 3 })).cwd, list))).toBe(false);
  });

  it.each(['', 'command() { [ "$2" != find ]; }'])('lists the times of a compiled npm package: %s', async (before) => {
    const files = { paths: ['node_modules'], exclude: [], untracked: false, when: 'always' } as const;
    const caches = [{ ...files, key: 'k', fallbackKeys: [], policy: '', unprotect: false }];
    const build = `p='node_modules/@a/b c'; mkdir -p "$p/build"; cd "$p"; touch -d @5 build/Makefile; touch -d @6 a.c`;
    const { read } = await run({ caches, steps: [[build]] }, { before });
    expect(read(`${FOLDERS.caches}/0/.quorate-attributes`)).toMatch(
      /^5 .*Makefile\n6 \d+ .\/node_modules\/@a\/b c\/a.c$/m,
    );
  });

  describe('with caches that the machine keeps', () => {
    const cacheOf = (paths: string[], more: Partial<Cache> = {}): Cache => ({
      paths,
      exclude: [],
      untracked: false,
      when: 'on_success',
      key: 'k',
      fallbackKeys: [],
      policy: '',
      unprotect: false,
      ...more,
    });
    const listFiles = (folder: string) => readdirSync(folder, { recursive: true, encoding: 'utf8' }).toSorted();

    it.each([
      ['pull-push', ':'],
      ['pull', ':'],
      ['pull-push', 'false'],
    ])('returns the files untouched with the policy %s after `%s`', async (policy, command) => {
      const show = `stat -c '%i %h %y %z' "$d/a/deps/lib/file" && stat -c '%a %Y' "$d/a"`;
      const before = `d=caches/0; mkdir -p $d/a/deps/lib; : >$d/a/deps/lib/file; chmod 710 $d/a; touch -d @5 $d/a
        { ${show}; } >before`;
      const job = { caches: [cacheOf(['$CI_PROJECT_DIR/a/deps/'], { policy })], steps: [['ls a/deps/lib', command]] };
      const { cwd, stdout, read } = await run(job, { before, level: 5 });
      expect(stdout).toMatch(/^file$/m);
      expect(stdout).not.toContain('WARNING');
      expect(execSync(`d=caches/0; ${show}`, { cwd, encoding: 'utf8' })).toBe(read('before'));
    });

    it('gives a folder to every cache and artifact that selects it', async () => {
      const { cwd, files } = await run(
        {
          ...keeping('mkdir -p a/b c; touch a/b/f a/g c/h; mkfifo a/pipe', { paths: ['a/b'] }),
          caches: [cacheOf(['a', 'a/b', 'a']), cacheOf(['a/b', 'c']), cacheOf(['.'])],
        },
        { level: 5 },
      );
      expect(files).toEqual(['a', 'a/b', 'a/b/f']);
      expect([0, 1, 2].map((at) => listFiles(join(cwd, `caches/${at}`)))).toEqual([
        ['a', 'a/b', 'a/b/f', 'a/g'],
        ['a', 'a/b', 'a/b/f', 'c', 'c/h'],
        ['a', 'a/b', 'a/b/f', 'a/g', 'c', 'c/h'],
      ]);
    });

    it('moves nothing that is behind a link', async () => {
      const steps = [['mkdir -p ../outside/deps; touch ../outside/deps/a; ln -s ../outside link']];
      const { cwd } = await run({ caches: [cacheOf(['link/deps'])], steps }, { level: 5 });
      expect(listFiles(join(cwd, 'builds/group/outside'))).toEqual(['deps', 'deps/a']);
      expect(listFiles(join(cwd, 'caches/0'))).toEqual(['link', 'link/deps', 'link/deps/a']);
    });

    it('leaves no cache of a failed job that has got none', async () => {
      const { cwd } = await run({ caches: [cacheOf(['a'])], steps: [['mkdir a; touch a/f; false']] }, { level: 5 });
      expect(existsSync(join(cwd, 'caches/0'))).toBe(false);
    });
  });

  it('does not let artifacts without a list look older than the checkout', async () => {
    const job = { sources: { kind: 'uploaded' }, dependencies: ['old'], steps: [['test ! a -nt b']] } as const;
    expect(await run(job, { before: 'mkdir build old; touch -d @5 build/a old/b' })).toMatchObject({ status: 0 });
  });

  // BusyBox may be built to prefer its own cp.
  if (shell !== 'busybox') {
    describe('with another cp', () => {
      it('publishes no excluded file if copying fails', async () => {
        const job = keeping('mkdir out; touch out/key bad', { paths: ['out', 'bad'], exclude: ['out/key'] });
        expect(await run(job, { cp: 'case $2 in ./bad) exit 1 ;; esac' })).toMatchObject({ status: 1, files: [] });
      });

      it('copies many files with few processes, also without hard links', async () => {
        const job = keeping('mkdir d; cd d; touch $(seq 250)', { paths: ['**/[0-9]*'] });
        const { status, files, read } = await run(job, { cp: '[ "$1" = -RPp ] || exit 1; echo >>../calls' });
        expect(status).toBe(0);
        expect(files.length).toBe(251);
        expect(read('builds/group/calls').length).toBe(3);
      });
    });
  }
});
