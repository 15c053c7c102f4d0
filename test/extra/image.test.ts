import { execFile } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { expect, it, onTestFinished } from 'vitest';
import { cleanEnvironment } from '../support/nodes/node-process.ts';
import { makeTempFolder } from '../support/temp-folder.ts';
import { needs } from '../support/needs/needs.ts';

const run = promisify(execFile);
const ROOT = join(import.meta.dirname, '../..');
const ISOLATED = ['--mount', '--pid', '--net', '--fork', '--kill-child'];

interface ImageConfig {
  readonly User: string;
  readonly Env: readonly string[];
  readonly Entrypoint: readonly string[];
  readonly Cmd: readonly string[];
}

it('the image starts a node that runs jobs as an unprivileged user', needs('buildah', 'baseImage'), async () => {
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
