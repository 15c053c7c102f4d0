import { describe } from 'vitest';
import { LAST_RELEASE } from '../../releases/releases.ts';
import { needs } from '../../support/needs/needs.ts';
import { testCompatibility } from './compatibility.ts';

describe(`version ${LAST_RELEASE.version}`, needs('pythonTools'), () => testCompatibility(LAST_RELEASE));
