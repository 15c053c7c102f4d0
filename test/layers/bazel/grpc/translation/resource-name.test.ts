import { describe, expect, it } from 'vitest';
import {
  formatLogStream,
  parseBlobResource,
  parseLogStream,
  parseUploadResource,
} from '../../../../../layers/bazel/grpc/translation/resource-name.ts';
import { jobId } from '../../../../src/builders.ts';

const HASH = 'ab'.repeat(32);

describe('the name of a blob to read', () => {
  it('has an instance of any number of segments or none, and the function unless it is SHA-256', () => {
    const sha256 = { function: 'sha256', hash: HASH, size: 12 };
    expect(parseBlobResource(`blobs/${HASH}/12`)).toEqual({ instance: '', digest: sha256, compression: 'identity' });
    expect(parseBlobResource(`a/b/blobs/${HASH}/12`).instance).toBe('a/b');
    expect(parseBlobResource(`blobs/blake3/${HASH}/12`).digest.function).toBe('blake3');
    expect(parseBlobResource(`compressed-blobs/zstd/blake3/${HASH}/12`)).toMatchObject({
      digest: { function: 'blake3' },
      compression: 'zstd',
    });
  });

  it.each([
    '',
    'blobs',
    `blobs/${HASH}`,
    `blobs/${HASH}/x`,
    `blobs/${HASH}/-1`,
    `blobs/${HASH}/1/more`,
    `blobs/../1`,
    `blobs/sha512/${HASH}${HASH}/1`,
  ])('is refused as %j', (name) =>
    expect(() => parseBlobResource(name)).toThrow(expect.objectContaining({ code: 'invalidRequest' })),
  );

  it('is refused with an unknown compression', () => {
    const name = `compressed-blobs/brotli/${HASH}/1`;
    expect(() => parseBlobResource(name)).toThrow(expect.objectContaining({ code: 'notSupported' }));
  });
});

describe('the name of an upload', () => {
  it('includes the upload id and may end with additional segments', () => {
    const { upload, instance } = parseUploadResource(`main/uploads/U-1/blobs/${HASH}/12/some/path.txt`);
    expect(upload).toBe('U-1');
    expect(instance).toBe('main');
  });

  it('is refused without an upload id', () => {
    const name = `main/blobs/${HASH}/12`;
    expect(() => parseUploadResource(name)).toThrow(expect.objectContaining({ code: 'invalidRequest' }));
  });
});

it('the name of a log stream contains the job, the attempt and the output', () => {
  const name = { job: jobId(1), attempt: 12, stream: 'stderr' } as const;
  expect(formatLogStream(name)).toBe(`operations/${jobId(1)}/logstreams/stderr-12`);
  expect(parseLogStream(formatLogStream(name))).toEqual(name);
});

it.each([
  'blobs/x/1',
  'operations/x/logstreams/stdout-1',
  `operations/${jobId(1)}/logstreams/stdout-0`,
  `operations/${jobId(1)}/logstreams/stdin-1`,
  `operations/${jobId(1)}/logstreams/stdout-1/x`,
])('%j is not a log stream', (name) => expect(parseLogStream(name)).toBeNull());
