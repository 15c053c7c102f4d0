import { execFileSync } from 'node:child_process';
import { expect, it } from 'vitest';
import { needs } from '../../../../support/needs/needs.ts';

const MODULE = new URL('../../../../../node/runner/isolation/container/mount-namespace.ts', import.meta.url);
const TRIAL = `const { createMountPrivately } = await import(${JSON.stringify(MODULE)});
console.log(await createMountPrivately());`;

it('does not leave a mount namespace to which it could not return', needs('containers'), () => {
  const node = [process.execPath, '--no-warnings', '--input-type=module', '-e', TRIAL];
  const output = execFileSync('unshare', ['--user', '--map-root-user', ...node], { encoding: 'utf8' });
  expect(output).toContain('may not enter its own mount namespace');
});
