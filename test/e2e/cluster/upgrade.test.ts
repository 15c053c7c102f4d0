import { describe } from 'vitest';
import { LAST_RELEASE } from '../../releases/releases.ts';
import { testUpgradeFrom } from '../releases/upgrade-from-release.ts';

describe(`a cluster of version ${LAST_RELEASE.version}`, () => testUpgradeFrom(LAST_RELEASE));
