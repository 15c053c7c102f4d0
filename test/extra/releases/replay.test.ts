import { describe } from 'vitest';
import { OLDER_RELEASES } from '../../releases/releases.ts';
import { testReplay } from '../../releases/replay.ts';

describe.each(OLDER_RELEASES)('the log of release $version', (release) => testReplay(release));
