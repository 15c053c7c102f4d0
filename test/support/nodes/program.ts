import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import { buildOnce } from '../packages/build-once.ts';

const bundle = buildOnce('program', (folder) => {
  const script = join(import.meta.dirname, '../../../scripts/bundle-program.ts');
  execFileSync(process.execPath, [script, folder], { stdio: 'pipe' });
});

/**
 * The command that tests start: a bundle of the current sources, which needs less than half of their processor time to
 * start.
 */
export const QUORATE: string = join(bundle, 'scripts/quorate');

if (import.meta.main) console.log(QUORATE);
