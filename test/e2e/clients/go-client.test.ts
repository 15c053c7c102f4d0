import { cp, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { prepareWorkplace, TOUR_OUTPUT } from '../../support/generated-clients/tour.ts';
import { needs } from '../../support/needs/needs.ts';
import { useSharedCluster } from '../../support/nodes/use-cluster.ts';

const GENERATOR_VERSION = '7.27.0';
const TOUR = join(import.meta.dirname, '../../support/generated-clients/tour.go');

const cluster = useSharedCluster({ size: 1 });

it('a Go client that is generated with default options runs a job of a team', needs('go', 'maven'), async () => {
  const { folder, archive, run } = await prepareWorkplace(cluster());
  await writeFile(join(folder, 'openapi.json'), (await cluster().node(0).api.http.get('/openapi.json')).text);
  const artifact = `org.openapitools:openapi-generator-cli:${GENERATOR_VERSION}`;
  await run('mvn', ['-B', '-q', 'dependency:copy', `-Dartifact=${artifact}`, '-DoutputDirectory=.']);
  // The generator ends too soon to gain from the optimising compiler.
  const generator = ['-XX:TieredStopAtLevel=1', '-jar', `openapi-generator-cli-${GENERATOR_VERSION}.jar`];
  await run('java', [...generator, 'generate', '-g', 'go', '-i', 'openapi.json', '-o', 'client']);

  await cp(TOUR, join(folder, 'client/tour/main.go'));
  expect(await run('go', ['run', './tour', archive], join(folder, 'client'))).toBe(TOUR_OUTPUT);
});
