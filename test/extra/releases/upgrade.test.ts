import { describe } from 'vitest';
import { testUpgradeFrom } from '../../e2e/releases/upgrade-from-release.ts';
import { OLDER_RELEASES } from '../../releases/releases.ts';

describe.each(OLDER_RELEASES)('a cluster of version $version', (release) => testUpgradeFrom(release));
