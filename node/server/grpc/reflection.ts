import { type DescExtension, type DescFile, type DescService, toBinary } from '@bufbuild/protobuf';
import { nestedTypes } from '@bufbuild/protobuf/reflect';
import {
  type DescriptorProto,
  type EnumDescriptorProto,
  type EnumValueDescriptorProto,
  type FieldDescriptorProto,
  type FileDescriptorProto,
  FileDescriptorProtoSchema,
  type MethodDescriptorProto,
  type OneofDescriptorProto,
  type ServiceDescriptorProto,
} from '@bufbuild/protobuf/wkt';
import { status, type StatusCode } from './status.ts';
import type { ServerReflectionRequest } from './protocol/gen/grpc/reflection/v1/reflection_pb.js';
import type { ServerReflectionRequest as AlphaRequest } from './protocol/gen/grpc/reflection/v1alpha/reflection_pb.js';

type Request = ServerReflectionRequest | AlphaRequest;

/**
 * Describes services to clients, so that tools need no .proto files. Versions v1 and v1alpha of the protocol differ
 * only in their name.
 */
export class Reflection {
  readonly #services: readonly DescService[];
  /** The index is built at the first request, because most nodes never get one. */
  #index: Index | null = null;
  readonly #encoded = new Map<DescFile, Uint8Array>();

  constructor(services: readonly DescService[]) {
    this.#services = services;
  }

  async *answer<Version extends Request>(requests: AsyncIterable<Version>) {
    for await (const request of requests) {
      const messageResponse = this.#answer(request.messageRequest);
      yield { validHost: request.host, originalRequest: request, messageResponse };
    }
  }

  #answer(request: Request['messageRequest']) {
    this.#index ??= indexOf(this.#services);
    const { files, symbols, extensions } = this.#index;
    switch (request.case) {
      case 'listServices':
        return {
          case: 'listServicesResponse',
          value: { service: this.#services.map(({ typeName }) => ({ name: typeName })) },
        } as const;
      case 'fileByFilename':
        return this.#describe(files.get(request.value), `Proto file not found: ${request.value}`);
      case 'fileContainingSymbol':
        return this.#describe(symbols.get(request.value), `Symbol not found: ${request.value}`);
      case 'fileContainingExtension': {
        const { containingType, extensionNumber } = request.value;
        const extension = extensions.get(containingType)?.find(({ number }) => number === extensionNumber);
        const missing = `Extension not found for symbol ${containingType} at field ${extensionNumber}`;
        return this.#describe(extension?.file, missing);
      }
      case 'allExtensionNumbersOfType': {
        const found = extensions.get(request.value);
        if (found === undefined) return failure(status.NOT_FOUND, `Extensions not found for symbol ${request.value}`);
        const value = { baseTypeName: request.value, extensionNumber: found.map(({ number }) => number) };
        return { case: 'allExtensionNumbersResponse', value } as const;
      }
      case undefined:
        return failure(status.UNIMPLEMENTED, 'Unimplemented method for request: undefined');
    }
  }

  /** Returns the file, followed by all files that it imports. */
  #describe(file: DescFile | undefined, missing: string) {
    if (file === undefined) return failure(status.NOT_FOUND, missing);
    const fileDescriptorProto = [...withImports([file])].map((each) => this.#encode(each));
    return { case: 'fileDescriptorResponse', value: { fileDescriptorProto } } as const;
  }

  #encode(file: DescFile): Uint8Array {
    const encoded = this.#encoded.get(file) ?? toBinary(FileDescriptorProtoSchema, file.proto);
    this.#encoded.set(file, encoded);
    return encoded;
  }
}

interface Index {
  /** The files by their paths, such as `google/protobuf/any.proto`. */
  readonly files: ReadonlyMap<string, DescFile>;
  /** The file that declares each name. */
  readonly symbols: ReadonlyMap<string, DescFile>;
  /** The extensions by the name of the type that they extend. */
  readonly extensions: ReadonlyMap<string, readonly DescExtension[]>;
}

function indexOf(services: readonly DescService[]): Index {
  const files = [...withImports(services.map(({ file }) => file))];
  const extensions = files.flatMap((file) => [...nestedTypes(file)].filter((type) => type.kind === 'extension'));
  return {
    files: new Map(files.map((file) => [file.proto.name, file])),
    symbols: new Map(files.flatMap((file) => [...namesIn(file.proto, file.proto.package)].map((name) => [name, file]))),
    extensions: Map.groupBy(extensions, ({ extendee }) => extendee.typeName),
  };
}

function withImports(files: readonly DescFile[]): ReadonlySet<DescFile> {
  const found = new Set(files);
  // The loop also visits what it adds.
  for (const file of found) for (const needed of file.dependencies) found.add(needed);
  return found;
}

type Declaration = { readonly name: string } & (
  | FileDescriptorProto
  | DescriptorProto
  | EnumDescriptorProto
  | ServiceDescriptorProto
  | FieldDescriptorProto
  | OneofDescriptorProto
  | EnumValueDescriptorProto
  | MethodDescriptorProto
);

/** Yields the full names of everything that is declared in a file, a message, an enum or a service. */
function* namesIn(declaration: Declaration, scope: string): Generator<string, void> {
  for (const member of membersOf(declaration)) {
    const name = scope === '' ? member.name : `${scope}.${member.name}`;
    yield name;
    yield* namesIn(member, name);
    // The values of an enum belong to the enclosing scope, but some clients qualify them with the enum, so yield both.
    if (member.$typeName === 'google.protobuf.EnumDescriptorProto') yield* namesIn(member, scope);
  }
}

function membersOf(declaration: Declaration): readonly Declaration[] {
  switch (declaration.$typeName) {
    case 'google.protobuf.FileDescriptorProto': {
      const { messageType, enumType, service, extension } = declaration;
      return [...messageType, ...enumType, ...service, ...extension];
    }
    case 'google.protobuf.DescriptorProto': {
      const { nestedType, enumType, field, oneofDecl, extension } = declaration;
      return [...nestedType, ...enumType, ...field, ...oneofDecl, ...extension];
    }
    case 'google.protobuf.EnumDescriptorProto':
      return declaration.value;
    case 'google.protobuf.ServiceDescriptorProto':
      return declaration.method;
    default:
      return [];
  }
}

function failure(errorCode: StatusCode, errorMessage: string) {
  return { case: 'errorResponse', value: { errorCode, errorMessage } } as const;
}
