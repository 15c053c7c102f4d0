import { describe } from 'vitest';
import { compareWithFramework } from '../differential/compare-with-framework.ts';
import { GRADLE_SUITE } from '../differential/java-suites.ts';
import { needs } from '../support/needs/needs.ts';

describe('with Gradle', needs('gradle'), () => compareWithFramework('gradle test with planted failures', GRADLE_SUITE));
