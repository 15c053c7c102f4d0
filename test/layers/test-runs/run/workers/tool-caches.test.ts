import { spawnSync } from 'node:child_process';
import { hash } from 'node:crypto';
import { cpSync, mkdirSync, mkdtempSync, readdirSync, symlinkSync, utimesSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { expect, it } from 'vitest';
import { PREPARED_OUTPUTS, scriptInJob } from '../../../../../layers/test-runs/run/workers/job-layout.ts';
import type { JobSpec } from '../../../../../src/api/fields/job-spec.ts';
import { tempFolder } from '../../../../node/server/storage/temp-folder.ts';

const PRELUDE = `maven=\${MAVEN_OPTS#*=}; maven=\${maven% }
add() { for file; do mkdir -p "\${file%/*}" && touch -t 203701010000 "$file"; done; }
list() { (cd "$1" && find -L . -type f | sort); }`;

/** Creates a machine whose jobs share one cache and start with the same home folder. */
async function openMachine() {
  const root = await tempFolder();
  const cache = join(root, 'cache');
  const home = join(root, 'home');
  mkdirSync(cache);
  const startJob = (spec: Omit<JobSpec, 'command'> = {}) => {
    const work = mkdtempSync(join(root, 'job-'));
    mkdirSync(join(work, 'project'));
    symlinkSync(cache, join(work, 'cache'));
    const run = (script: string, exitCode = 0): readonly string[] => {
      const step = { script: `${PRELUDE}\n${script}` };
      const input = scriptInJob(step, 0, { ...spec, caches: [] }, { cwd: '', exports: '' });
      const env = { PATH: process.env['PATH'], HOME: home };
      const { status, stdout } = spawnSync('sh', ['-s'], { input, cwd: work, env, encoding: 'utf8' });
      expect({ status, stdout }).toMatchObject({ status: exitCode });
      return stdout.split('\n').filter(Boolean);
    };
    return { home: join(work, 'home'), run };
  };
  return { cache, home, startJob };
}

it('keeps what Maven has installed for later steps, and only its downloads for later jobs', async () => {
  const { startJob } = await openMachine();
  const { run } = startJob();
  run('cd "$maven"; add a/1/a.jar b/1/b.jar b/maven-metadata-local.xml c/1-SNAPSHOT/c.jar d/1/d.jar.lastUpdated');
  expect(run('list "$maven"')).toHaveLength(5);
  run('cd "$maven"; for name in a b; do echo "$name.jar>central=" >$name/1/_remote.repositories; done');
  // These installs were interrupted, the last one while it replaced a download.
  run('cd "$maven"; add e/1/e.jar f/1/f.jar g/1/g.jar; echo "e.jar>=" >e/1/_remote.repositories');
  run(`cd "$maven"; for name in a e g; do printf ${hash('sha1', '')} >$name/1/$name.jar.sha1; done`);
  run('cd "$maven"; echo "g.jar>central=" >g/1/_remote.repositories; echo installed >g/1/g.jar');
  expect(startJob().run('list "$maven" | grep -v -e sha1 -e _remote')).toEqual(['./a/1/a.jar']);
});

it('caches no settings, credentials or programs of Cargo and Gradle', async () => {
  const { startJob } = await openMachine();
  const files = startJob().run(`cd "\${CARGO_HOME:-$HOME/.cargo}"; add ./credentials.toml bin/tool registry/a
    cd "$GRADLE_USER_HOME"; add ./gradle.properties init.d/a.gradle daemon/log caches/a; list "$QUORATE_TEST_CACHE"`);
  expect(files).toEqual(['./cargo/registry/a', './go-build/testexpire.txt', './gradle/caches/a']);
});

it('uses the packages of an image, with what the preparation has added to them', async () => {
  const { home, startJob } = await openMachine();
  for (const path of ['.m2/repository/a', '.gradle/caches/a'].map((name) => join(home, name))) {
    mkdirSync(dirname(path), { recursive: true });
    writeFileSync(path, '');
    for (const one of [path, dirname(path)]) utimesSync(one, 0, 0);
  }
  expect(startJob().run('list "$maven"')).toEqual([]);
  const preparer = startJob({ image: 'java', outputs: PREPARED_OUTPUTS });
  const worker = startJob({ image: 'java' });
  preparer.run('add "$maven/b"');
  expect(readdirSync(join(preparer.home, '.gradle'))).toEqual([]);
  cpSync(preparer.home, worker.home, { recursive: true });
  expect(worker.run('[ ! -L "$maven" ] && list "$maven"; list "$GRADLE_USER_HOME"')).toEqual([
    './a',
    './b',
    './caches/a',
  ]);
  startJob({ image: 'java', outputs: PREPARED_OUTPUTS }).run('sh -c "exit 3"', 3);
});
