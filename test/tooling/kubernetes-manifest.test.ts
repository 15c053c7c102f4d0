import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { VERSION } from '../../node/platform/version.ts';
import { readManifest, readStatefulSet, schemaErrors } from '../support/packages/kubernetes-manifest.ts';

it('has only objects that are valid in the API of Kubernetes', () => {
  const objects = [...readManifest(), ...readManifest('restore.yaml')];
  expect(objects).toHaveLength(6);
  expect(objects.flatMap(schemaErrors)).toEqual([]);
});

it('leaves the number of nodes to `kubectl scale`, so that another apply does not change it', () => {
  expect(readStatefulSet().spec).not.toHaveProperty('replicas');
});

it('is in a chart that has the version of the program', () => {
  const chart = readFileSync(join(import.meta.dirname, '../../deploy/helm/quorate/Chart.yaml'), 'utf8');
  expect(chart).toContain(`\nversion: ${VERSION}\nappVersion: ${VERSION}\n`);
});
