import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { Ajv2020 } from 'ajv/dist/2020.js';
import { parseAllDocuments } from 'yaml';

const ROOT = join(import.meta.dirname, '../../..');
const DEFINITIONS: Readonly<Record<string, string>> = {
  Service: 'core.v1.Service',
  PodDisruptionBudget: 'policy.v1.PodDisruptionBudget',
  PersistentVolumeClaim: 'core.v1.PersistentVolumeClaim',
  StatefulSet: 'apps.v1.StatefulSet',
};

const ajv = new Ajv2020({ allErrors: true, validateFormats: false, allowUnionTypes: true });
ajv.addSchema(JSON.parse(readFileSync(join(import.meta.dirname, 'kubernetes-schema.json'), 'utf8')) as object, 'api');

/** The fields of the manifest that tests use; the whole is checked against the schema of Kubernetes. */
export interface StatefulSet {
  readonly spec: {
    readonly replicas?: number;
    readonly podManagementPolicy: 'OrderedReady' | 'Parallel';
    readonly template: { readonly spec: { readonly containers: readonly [Container] } };
  };
}

export interface Container {
  readonly command: readonly string[];
  readonly args: readonly string[];
  readonly env: readonly Variable[];
  readonly resources: { readonly limits: { readonly cpu: string; readonly memory: string } };
}

interface Variable {
  readonly name: string;
  readonly value?: string;
  readonly valueFrom?: {
    readonly fieldRef?: { readonly fieldPath: string };
    readonly secretKeyRef?: { readonly name: string; readonly key: string };
  };
}

export function readManifest(file = 'members.yaml'): readonly { readonly kind: string }[] {
  const text = readFileSync(join(ROOT, 'deploy/helm/quorate', file), 'utf8');
  return parseAllDocuments(text).map((document) => document.toJS({}) as { readonly kind: string });
}

/** By the schema of Kubernetes. Of kinds that our part of it lacks, only the metadata and the Pod are checked. */
export function schemaErrors(object: {
  readonly kind: string;
  metadata?: object;
  spec?: { template?: object };
}): string[] {
  const { kind, metadata, spec } = object;
  const value = kind in DEFINITIONS ? object : (spec?.template ?? { metadata, spec });
  const isValid = ajv.validate(`api#/$defs/io.k8s.api.${DEFINITIONS[kind] ?? 'core.v1.PodTemplateSpec'}`, value);
  return isValid ? [] : [`${kind}: ${ajv.errorsText()}`];
}

export function readStatefulSet(): StatefulSet {
  return readManifest().find(({ kind }) => kind === 'StatefulSet') as unknown as StatefulSet;
}

/** The variables of the image, replaced and completed by those of the container as the kubelet does it. */
export function environmentOf(
  container: Container,
  fields: Readonly<Record<string, string>>,
  secrets: Readonly<Record<string, string>>,
): Readonly<Record<string, string>> {
  const env: Record<string, string> = { ...environmentOfImage() };
  for (const { name, value, valueFrom } of container.env) {
    const { fieldRef, secretKeyRef } = valueFrom ?? {};
    const given = fieldRef ? fields[fieldRef.fieldPath] : secretKeyRef ? secrets[secretKeyRef.name] : value;
    if (given !== undefined) env[name] = given.replace(/\$\((\w+)\)/g, (whole, other: string) => env[other] ?? whole);
  }
  return env;
}

export function environmentOfImage(): Readonly<Record<string, string>> {
  const text = readFileSync(join(ROOT, 'Dockerfile'), 'utf8');
  const words = [...text.matchAll(/^ENV (.*)$/gm)].flatMap(([, line = '']) => line.split(' '));
  return Object.fromEntries(words.map((word) => word.split('=')));
}
