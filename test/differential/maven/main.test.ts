import { describe } from 'vitest';
import { needs } from '../../support/needs/needs.ts';
import { compareWithFramework } from '../compare-with-framework.ts';
import { MAVEN_SUITE } from '../java-suites.ts';

describe('with Maven', needs('maven'), () => {
  compareWithFramework('mvn test with planted failures', MAVEN_SUITE);
});
