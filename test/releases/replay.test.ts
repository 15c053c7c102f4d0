import { describe } from 'vitest';
import { LAST_RELEASE } from './releases.ts';
import { testReplay } from './replay.ts';

describe(`the log of release ${LAST_RELEASE.version}`, () => testReplay(LAST_RELEASE));
