import { create, createFileRegistry, fromBinary, type MessageInitShape } from '@bufbuild/protobuf';
import {
  FieldDescriptorProto_Label as Label,
  FieldDescriptorProto_Type as Type,
  FileDescriptorProtoSchema,
  FileDescriptorSetSchema,
} from '@bufbuild/protobuf/wkt';
import { status } from '@grpc/grpc-js';
import { expect, it } from 'vitest';
import {
  type ServerReflectionRequest,
  ServerReflectionRequestSchema,
} from '../../../../node/server/grpc/protocol/gen/grpc/reflection/v1/reflection_pb.js';
import { Reflection } from '../../../../node/server/grpc/reflection.ts';

/** `base.proto` ← `extended.proto` ← `service.proto`, which declares `shop.Orders`. */
const file: MessageInitShape<typeof FileDescriptorProtoSchema>[] = [
  {
    name: 'base.proto',
    package: 'base',
    messageType: [
      {
        name: 'Item',
        extensionRange: [{ start: 100, end: 200 }],
        field: [{ name: 'size', number: 1, type: Type.ENUM, typeName: '.base.Item.Size', label: Label.OPTIONAL }],
        enumType: [{ name: 'Size', value: [{ name: 'SMALL', number: 0 }] }],
      },
    ],
  },
  {
    name: 'extended.proto',
    package: 'extended',
    dependency: ['base.proto'],
    extension: [100, 101].map((number) => {
      return { name: `note${number}`, number, extendee: '.base.Item', type: Type.STRING, label: Label.OPTIONAL };
    }),
  },
  {
    name: 'service.proto',
    package: 'shop',
    dependency: ['extended.proto', 'base.proto'],
    service: [{ name: 'Orders', method: [{ name: 'Add', inputType: '.base.Item', outputType: '.base.Item' }] }],
  },
];
const registry = createFileRegistry(create(FileDescriptorSetSchema, { file }));
const reflection = new Reflection([registry.getService('shop.Orders')!]);

/** Returns the names of described files, and other responses as they are. */
async function ask(messageRequest: MessageInitShape<typeof ServerReflectionRequestSchema>['messageRequest']) {
  async function* requests(): AsyncGenerator<ServerReflectionRequest> {
    yield create(ServerReflectionRequestSchema, { messageRequest: messageRequest! });
  }
  const [answer] = await Array.fromAsync(reflection.answer(requests()));
  const response = answer!.messageResponse;
  if (response.case !== 'fileDescriptorResponse') return response.value;
  return response.value.fileDescriptorProto.map((bytes) => fromBinary(FileDescriptorProtoSchema, bytes).name);
}

const notFound = (errorMessage: string) => ({ errorCode: status.NOT_FOUND, errorMessage });

it('a file is returned with all its imports', async () => {
  expect(await ask({ case: 'fileByFilename', value: 'base.proto' })).toEqual(['base.proto']);
  const all = ['service.proto', 'extended.proto', 'base.proto'];
  expect(await ask({ case: 'fileByFilename', value: 'service.proto' })).toEqual(all);
  expect(await ask({ case: 'fileByFilename', value: 'service' })).toEqual(notFound('Proto file not found: service'));
});

it('a file is found by the names of everything that it declares', async () => {
  const declared = {
    'service.proto': ['shop.Orders', 'shop.Orders.Add'],
    'extended.proto': ['extended.note100'],
    'base.proto': ['base.Item', 'base.Item.size', 'base.Item.Size', 'base.Item.SMALL', 'base.Item.Size.SMALL'],
  };
  for (const [name, symbols] of Object.entries(declared)) {
    for (const value of symbols)
      expect(await ask({ case: 'fileContainingSymbol', value }), `for ${value}`).toMatchObject({ 0: name });
  }
  for (const value of ['', 'shop', 'shop.Orders.Remove', 'Orders']) {
    expect(await ask({ case: 'fileContainingSymbol', value })).toEqual(notFound(`Symbol not found: ${value}`));
  }
});

it('extensions are found by the type that they extend', async () => {
  const containingType = 'base.Item';
  expect(await ask({ case: 'allExtensionNumbersOfType', value: containingType })).toEqual({
    baseTypeName: containingType,
    extensionNumber: [100, 101],
  });
  expect(await ask({ case: 'fileContainingExtension', value: { containingType, extensionNumber: 101 } })).toEqual([
    'extended.proto',
    'base.proto',
  ]);
  expect(await ask({ case: 'fileContainingExtension', value: { containingType, extensionNumber: 102 } })).toEqual(
    notFound('Extension not found for symbol base.Item at field 102'),
  );
  expect(await ask({ case: 'allExtensionNumbersOfType', value: 'shop.Orders' })).toEqual(
    notFound('Extensions not found for symbol shop.Orders'),
  );
});

it('an empty request is answered with an error', async () => {
  expect(await ask({ case: undefined })).toMatchObject({ errorCode: status.UNIMPLEMENTED });
});
