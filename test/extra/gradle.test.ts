import { describe } from 'vitest';
import { compareWithFramework } from '../differential/compare-with-framework.ts';
import { continuesOnlyWhenExcused } from '../differential/continues-only-when-excused.ts';
import { GRADLE_SUITE, TWO_PARTS } from '../differential/java-suites.ts';
import { needs } from '../support/needs/needs.ts';

describe('with Gradle', needs('gradle'), () => {
  compareWithFramework('gradle test with planted failures', GRADLE_SUITE);
  continuesOnlyWhenExcused(TWO_PARTS.gradle);
});
