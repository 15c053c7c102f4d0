import { globSync } from 'node:fs';
import { join } from 'node:path';
import { readJunit } from '../../layers/test-runs/run/results/read-junit.ts';
import type { PlantedSuite } from './compare-with-framework.ts';

/** Maven's local repository is kept between runs, so that the plugins are downloaded only once. */
const REPOSITORY = join(import.meta.dirname, '../../node_modules/.cache/maven');
const MAVEN = ['mvn', '-q', `-Dmaven.repo.local=${REPOSITORY}`];
/** Each JVM lives for seconds, so the optimizing compiler and parallel collectors would double its processor time. */
const env = { JAVA_TOOL_OPTIONS: '-XX:TieredStopAtLevel=1 -XX:+UseSerialGC' };
/** Without a batch size, such a short suite would run as one batch. */
const flags = ['--batch-size', '3', '--retries', '0'];
const POM = `<project>
  <modelVersion>4.0.0</modelVersion><groupId>g</groupId><artifactId>a</artifactId><version>1</version>
  <properties><maven.compiler.source>8</maven.compiler.source><maven.compiler.target>8</maven.compiler.target></properties>
  <dependencies><dependency>
    <groupId>org.junit.jupiter</groupId><artifactId>junit-jupiter</artifactId><version>5.11.4</version>
  </dependency></dependencies>
  <build><plugins><plugin><artifactId>maven-surefire-plugin</artifactId><version>3.5.2</version><configuration>
    <rerunFailingTestsCount>1</rerunFailingTestsCount>
    <systemPropertyVariables><database>db\${surefire.forkNumber}</database></systemPropertyVariables>
  </configuration></plugin></plugins></build>
</project>`;
const BUILD_GRADLE = `plugins { id 'java' }
repositories { mavenCentral() }
dependencies {
  testImplementation 'org.junit.jupiter:junit-jupiter:5.11.4'
  testRuntimeOnly 'org.junit.platform:junit-platform-launcher:1.11.4'
}
test { useJUnitPlatform() }`;

function classOf(folder: string, name: string, body: string): Readonly<Record<string, string>> {
  const source = `package ${folder}; import org.junit.jupiter.api.*; class ${name} { ${body} }`;
  return { [`src/test/java/${folder}/${name}.java`]: source };
}

const NUMBERED = `@Test void numbered() {
  String worker = System.getenv().getOrDefault("QUORATE_TEST_WORKER", "1");
  Assertions.assertEquals("db" + worker, System.getProperty("database"));
}`;
const CLASSES = {
  ...classOf('p', 'ATest', `${NUMBERED} static int runs; @Test void second() { Assertions.assertTrue(runs++ > 0); }`),
  ...classOf('p', 'BTest', '@Nested class In { @Test void nested() { throw new Error("wrong"); } }'),
  ...classOf('p', 'Helper', '} class UnlistedTest { @Test void unlisted() {}'),
  ...classOf('q', 'ATest', `${NUMBERED} @Disabled @Test void off() {}`),
};

function reportsIn(pattern: string) {
  return async (cwd: string): Promise<readonly string[]> => {
    const reports = await Array.fromAsync(globSync(pattern, { cwd }), (file) => readJunit(join(cwd, file)));
    return reports.flatMap(({ cases }) => cases.map(({ name, status }) => `${name} ${status}`));
  };
}

export const MAVEN_SUITE: PlantedSuite = {
  files: { 'pom.xml': POM, ...CLASSES },
  command: [...MAVEN, 'test'],
  flags,
  env,
  reference: { read: reportsIn('target/surefire-reports/TEST-*.xml') },
  ends: 'failed',
};

/** A suite that runs undivided, in a folder that contains the report of an earlier run. */
export const MAVEN_DEFAULT_GOAL: PlantedSuite = {
  files: {
    'pom.xml': POM.replace('<build>', '<build><defaultGoal>test</defaultGoal>').replace(
      '<rerun',
      '<reportsDirectory>reports</reportsDirectory><rerun',
    ),
    'reports/TEST-old.xml': '<testsuite><testcase classname="old" name="removed"/></testsuite>',
    ...CLASSES,
  },
  command: MAVEN,
  flags: ['--retries', '0', '--workers', '1'],
  env,
  reference: { read: reportsIn('reports/TEST-[pq].*.xml') },
  nameOf: ({ name, test }) => (name === test ? null : name),
  ends: 'failed',
};

/** The class fails in all executions. Its second one must run although the first is quarantined. */
export const MAVEN_EXECUTIONS = {
  files: {
    'pom.xml': POM.replace(
      '</plugin>',
      `<executions>
        <execution><id>again</id><goals><goal>test</goal></goals></execution>
        <execution><id>crash</id><goals><goal>test</goal></goals><configuration><argLine>-wrong</argLine></configuration></execution>
      </executions></plugin>`,
    ),
    quarantine: 'p.ATest (a@default-test)',
    ...classOf('p', 'ATest', '@Test void fails() { throw new Error("wrong"); }'),
  },
  command: [...MAVEN, 'test'],
  env,
};

const TWO_FAILURES = classOf(
  'p',
  'ATest',
  '@Test void known() { throw new Error(); } @Test void other() { throw new Error(); }',
);

/** Builds whose tests fail, and whose second part writes the file `later`. `folder` has the failed tests. */
export const TWO_PARTS = {
  maven: {
    files: {
      'pom.xml': POM.replace(
        '<properties>',
        '<packaging>pom</packaging><modules><module>b</module><module>c</module></modules><properties>',
      ),
      ...Object.fromEntries(
        ['b', 'c'].map((name) => [
          `${name}/pom.xml`,
          `<project><modelVersion>4.0.0</modelVersion><artifactId>${name}</artifactId>
            <parent><groupId>g</groupId><artifactId>a</artifactId><version>1</version></parent></project>`,
        ]),
      ),
      'b/src/test/java/p/ATest.java': Object.values(TWO_FAILURES).join(),
      'c/src/test/java/p/LaterTest.java': `package p; class LaterTest { @org.junit.jupiter.api.Test void later() throws Exception {
        new java.io.File(System.getenv("SHARED"), "later").createNewFile(); } }`,
    },
    command: [...MAVEN, 'test'],
    env,
    folder: 'b',
  },
  gradle: {
    files: {
      'build.gradle': `${BUILD_GRADLE}\ntest.doLast { new File(System.getenv('SHARED'), 'later').createNewFile() }`,
      ...TWO_FAILURES,
    },
    command: ['gradle', '--no-daemon', 'test'],
    env,
    folder: '.',
  },
};

export const GRADLE_SUITE: PlantedSuite = {
  files: { 'build.gradle': BUILD_GRADLE, ...CLASSES },
  command: ['gradle', '--no-daemon', 'test'],
  flags,
  env,
  reference: { read: reportsIn('build/test-results/test/TEST-*.xml') },
  ends: 'failed',
};
