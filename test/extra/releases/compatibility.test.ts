import { describe } from 'vitest';
import { testCompatibility } from '../../e2e/releases/compatibility.ts';
import { OLDER_RELEASES } from '../../releases/releases.ts';
import { needs } from '../../support/needs/needs.ts';

describe.each(OLDER_RELEASES)('version $version', needs('pythonTools'), (release) => testCompatibility(release));
