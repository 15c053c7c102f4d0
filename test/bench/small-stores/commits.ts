import { execFile } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { mkdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { runQuorate } from '../../support/command-line/command-line.ts';
import { KIB, MIB, PATIENCE_MS, sha256Of, type Team, type Work } from './team.ts';

const STABLE_BYTES = 2 * MIB;
const CHANGED_BYTES = 512 * KIB;
const ARTIFACT_BYTES = 4 * MIB;
const CACHE_BYTES = MIB;
const BRANCHES = 2;
/** The artifacts of the first stage wait at least this long for the last one, while other work fills the stores. */
const WAIT_SECONDS = 20;
const IDENTITY = ['-c', 'user.name=bench', '-c', 'user.email=bench@example.com'];
/** The script has it in two parts, so that only its output contains this text. */
const CACHE_HIT = 'cache-restored';

const PIPELINE = {
  stages: ['build', 'package', 'test'],
  build: {
    stage: 'build',
    script: [
      'sha256sum -c sources.sums',
      "if test -d packages; then sha256sum -c packages/sums; printf '%s-%s\\n' cache restored; fi",
      `mkdir -p packages; head -c ${CACHE_BYTES} /dev/urandom > packages/all; sha256sum packages/all > packages/sums`,
      `head -c ${ARTIFACT_BYTES} /dev/urandom > program; sha256sum program > program.sums`,
    ],
    cache: { key: '$CI_COMMIT_REF_SLUG', paths: ['packages'] },
    artifacts: { paths: ['program', 'program.sums'], expire_in: '2 min' },
  },
  package: {
    stage: 'package',
    dependencies: [],
    script: [
      `sleep ${WAIT_SECONDS}`,
      `head -c ${ARTIFACT_BYTES} /dev/urandom > bundle; sha256sum bundle > bundle.sums`,
    ],
    artifacts: { paths: ['bundle', 'bundle.sums'] },
  },
  test: { stage: 'test', script: 'sha256sum -c sources.sums program.sums bundle.sums' },
};

/** Each round commits a change, and runs a pipeline whose last stage verifies the sources and all artifacts. */
export async function commits({ folder, urls, token, project }: Team): Promise<Work> {
  const cwd = join(folder, 'repository');
  const git = (...args: readonly string[]) => promisify(execFile)('git', [...IDENTITY, ...args], { cwd });
  const stable = randomBytes(STABLE_BYTES);
  await mkdir(cwd, { recursive: true });
  await writeFile(join(cwd, '.gitlab-ci.yml'), JSON.stringify(PIPELINE));
  await writeFile(join(cwd, 'stable'), stable);
  await git('init');
  return async (round) => {
    const changed = randomBytes(CHANGED_BYTES);
    await writeFile(join(cwd, 'changed'), changed);
    await writeFile(join(cwd, 'sources.sums'), `${sha256Of(stable)}  stable\n${sha256Of(changed)}  changed\n`);
    await git('checkout', '-B', `branch-${round % BRANCHES}`);
    await git('add', '--all');
    await git('commit', '--message', `Change ${round}`);
    const options = { env: { QUORATE_URL: urls.join(','), QUORATE_TOKEN: token }, timeoutMs: PATIENCE_MS };
    const { code, stdout, stderr } = await runQuorate(['pipeline', 'run', '-C', cwd, '--project', project], options);
    if (code !== 0) throw new Error(stdout + stderr);
    return {
      newBytes: CHANGED_BYTES + 2 * ARTIFACT_BYTES + CACHE_BYTES,
      lookups: round < BRANCHES ? 0 : 1,
      hits: (stdout + stderr).includes(CACHE_HIT) ? 1 : 0,
    };
  };
}
