import { expect, it } from 'vitest';
import { parseMirroredRegistry } from '../../../../node/blobs/api/registry-mirror.ts';

it.each([
  ['docker.io', 'docker.io', 'https://registry-1.docker.io'],
  ['quay.example', 'quay.example', 'https://quay.example'],
  ['registry.example:5000', 'registry.example:5000', 'https://registry.example:5000'],
  ['http://registry:5000', 'registry:5000', 'http://registry:5000'],
  ['127.0.0.1:5000', '127.0.0.1:5000', 'http://127.0.0.1:5000'],
  ['https://localhost:5000', 'localhost:5000', 'https://localhost:5000'],
])('%s is the registry %s at %s', (text, name, origin) => {
  expect(parseMirroredRegistry(text)).toEqual({ name, origin });
});

it.each([
  '',
  'registry',
  'docker.io/library',
  'https://',
  'ftp://a.example',
  'a.example:port',
  'A.example',
  'a..b@c.d',
])('%j is not a registry', (text) => expect(parseMirroredRegistry(text)).toBeNull());
