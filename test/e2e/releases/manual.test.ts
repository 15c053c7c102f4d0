import { describe } from 'vitest';
import { LAST_RELEASE } from '../../releases/releases.ts';
import { testManual } from './released-manual.ts';

// The commands take longer, so they run in test/extra/releases.
describe(`the manual of version ${LAST_RELEASE.version}`, () => testManual(LAST_RELEASE, []));
