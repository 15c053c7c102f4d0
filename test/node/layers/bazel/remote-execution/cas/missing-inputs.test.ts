import { anyUnpack } from '@bufbuild/protobuf/wkt';
import { expect, it } from 'vitest';
import {
  missingDetails,
  MissingInputs,
} from '../../../../../../node/layers/bazel/remote-execution/cas/missing-inputs.ts';
import { PreconditionFailureSchema } from '../../../../../../node/layers/bazel/protocol/gen/google/rpc/error_details_pb.js';

it('names missing blobs with the digest function that the client uses', () => {
  const hash = 'ab'.repeat(32);
  const missing = (['sha256', 'blake3'] as const).map((by) => ({ function: by, hash, size: 7 }));
  const [detail] = missingDetails(new MissingInputs(missing));
  expect(anyUnpack(detail!, PreconditionFailureSchema)?.violations.map(({ subject }) => subject)).toEqual([
    `blobs/${hash}/7`,
    `blobs/blake3/${hash}/7`,
  ]);
});
