import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { Ajv2020 } from 'ajv/dist/2020.js';
import { expect, it } from 'vitest';
import { VERSION } from '../../node/platform/version.ts';
import { readManifest, readStatefulSet } from '../support/packages/kubernetes-manifest.ts';

const SCHEMA = join(import.meta.dirname, '../support/packages/kubernetes-schema.json');
const NAMES: Readonly<Record<string, string>> = {
  Service: 'io.k8s.api.core.v1.Service',
  PodDisruptionBudget: 'io.k8s.api.policy.v1.PodDisruptionBudget',
  PersistentVolumeClaim: 'io.k8s.api.core.v1.PersistentVolumeClaim',
  StatefulSet: 'io.k8s.api.apps.v1.StatefulSet',
};

it('has only objects that are valid in the API of Kubernetes', () => {
  const ajv = new Ajv2020({ allErrors: true, validateFormats: false, allowUnionTypes: true });
  ajv.addSchema(JSON.parse(readFileSync(SCHEMA, 'utf8')) as object, 'kubernetes');
  const objects = [...readManifest(), ...readManifest('restore.yaml')];
  expect(objects).toHaveLength(6);
  for (const object of objects) {
    const valid =
      object.kind === 'Pod' && 'spec' in object
        ? ajv.validate('kubernetes#/$defs/io.k8s.api.core.v1.PodSpec', object.spec)
        : ajv.validate(`kubernetes#/$defs/${NAMES[object.kind]}`, object);
    expect(valid, `${object.kind}: ${ajv.errorsText()}`).toBe(true);
  }
});

it('leaves the number of nodes to `kubectl scale`, so that another apply does not change it', () => {
  expect(readStatefulSet().spec).not.toHaveProperty('replicas');
});

it('is in a chart that has the version of the program', () => {
  const chart = readFileSync(join(import.meta.dirname, '../../deploy/helm/quorate/Chart.yaml'), 'utf8');
  expect(chart).toContain(`\nversion: ${VERSION}\nappVersion: ${VERSION}\n`);
});
