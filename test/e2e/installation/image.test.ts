import { execFile, spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { expect, it, onTestFinished } from 'vitest';
import { cleanEnvironment } from '../../support/nodes/node-process.ts';
import { makeTempFolder } from '../../support/temp-folder.ts';

const run = promisify(execFile);
const ROOT = join(import.meta.dirname, '../../..');
const [, base = ''] = /^FROM (\S+)$/m.exec(readFileSync(join(ROOT, 'Dockerfile'), 'utf8')) ?? [];
const ISOLATED = ['--mount', '--pid', '--net', '--fork', '--kill-child'];

function lacksImages(): string | null {
  if (process.getuid?.() !== 0) return 'needs root';
  if (spawnSync('buildah', ['--version']).status !== 0) return "Debian's package buildah is not installed";
  if (spawnSync('buildah', ['images', base]).status !== 0) return `needs the image ${base}: buildah pull ${base}`;
  return null;
}

const reason = lacksImages();
if (reason !== null) console.log(`skipped: the image: ${reason}`);

interface ImageConfig {
  readonly User: string;
  readonly Env: readonly string[];
  readonly Entrypoint: readonly string[];
  readonly Cmd: readonly string[];
}

it.skipIf(reason !== null)('the image starts a node that runs jobs as an unprivileged user', async () => {
  const temp = await makeTempFolder('image');
  onTestFinished(() => temp.remove());
  const env = cleanEnvironment({ BUILDAH_ISOLATION: 'chroot' });
  await run(join(ROOT, 'scripts/package'), ['image', temp.path], { env });
  const { version } = JSON.parse(readFileSync(join(ROOT, 'package.json'), 'utf8')) as { version: string };
  const image = `quorate:${version}`;
  const { stdout: text } = await run('buildah', ['inspect', '--type', 'image', image]);
  const { config } = (JSON.parse(text) as { readonly Docker: { readonly config: ImageConfig } }).Docker;
  const container = (await run('buildah', ['from', '--pull-never', image])).stdout.trim();
  try {
    const folder = (await run('buildah', ['mount', container])).stdout.trim();
    const script = join(ROOT, 'test/support/images/run-image.sh');
    const args = [folder, config.User, ...config.Env, '--', ...config.Entrypoint, ...config.Cmd];
    expect((await run('unshare', [...ISOLATED, 'sh', script, ...args], { env })).stdout).toBe('10001\n');
  } finally {
    await run('buildah', ['rm', container]);
  }
});
