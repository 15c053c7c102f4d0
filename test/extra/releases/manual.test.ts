import { describe } from 'vitest';
import { testManual } from '../../e2e/releases/released-manual.ts';
import { pagesWithCommands } from '../../releases/manual.ts';
import { LAST_RELEASE, OLDER_RELEASES } from '../../releases/releases.ts';

for (const release of [...OLDER_RELEASES, LAST_RELEASE]) {
  const pages = await pagesWithCommands(release);
  describe(`the manual of version ${release.version}`, () => testManual(release, pages));
}
