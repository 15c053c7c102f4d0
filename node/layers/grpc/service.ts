import { once } from 'node:events';
import { callbackify } from 'node:util';
import type {
  handleBidiStreamingCall,
  handleClientStreamingCall,
  handleServerStreamingCall,
  handleUnaryCall,
  MethodDefinition,
  sendUnaryData,
  Server,
  ServerDuplexStream,
  ServerReadableStream,
  ServerUnaryCall,
  ServerWritableStream,
} from '@grpc/grpc-js';
import {
  create,
  type DescMessage,
  type DescMethod,
  fromBinary,
  type Message,
  type MessageInitShape,
  type MessageShape,
  toBinary,
} from '@bufbuild/protobuf';
import type { GenService, GenServiceMethods } from '@bufbuild/protobuf/codegenv2';
import { pathOf } from './admission.ts';
import type { Call, PublicCall } from './call.ts';
import type { CancellableCall, ServedCall } from './served-call.ts';
import { statusOf } from './status.ts';

type Requests<Method extends GenServiceMethods[string]> = Method['methodKind'] extends
  'client_streaming' | 'bidi_streaming'
  ? AsyncIterable<MessageShape<Method['input']>>
  : MessageShape<Method['input']>;

type Answers<Method extends GenServiceMethods[string]> = Method['methodKind'] extends
  'server_streaming' | 'bidi_streaming'
  ? AsyncIterable<MessageInitShape<Method['output']>>
  : Promise<MessageInitShape<Method['output']>>;

/**
 * The implementation of a service's methods. Each receives a message, or a stream of messages, and returns one message
 * or yields several. Errors are translated by `status.ts`.
 */
export type Handlers<Methods extends GenServiceMethods, Context extends PublicCall = Call> = {
  readonly [Name in keyof Methods]: (request: Requests<Methods[Name]>, call: Context) => Answers<Methods[Name]>;
};

/** @param contextOf returns the context that the handlers receive; refused calls do not reach them */
export function addService<Methods extends GenServiceMethods, Context extends ServedCall>(
  server: Pick<Server, 'addService'>,
  service: GenService<Methods>,
  handlers: Handlers<Methods, Context>,
  contextOf: (call: CancellableCall) => Context,
): void {
  const definition: Record<string, MethodDefinition<Message, Message>> = {};
  const implementation: Record<string, AnyHandler> = {};
  for (const method of service.methods) {
    definition[method.localName] = definitionOf(method);
    const handler = handlers[method.localName] as unknown as AnyMethod;
    implementation[method.localName] = implement(method, handler, contextOf);
  }
  server.addService(definition, implementation);
}

type ContextOf = (call: CancellableCall) => ServedCall;
type AnyMethod = (request: unknown, call: ServedCall) => Promise<object> | AsyncIterable<object>;
type AnyHandler =
  | handleUnaryCall<Message, Message>
  | handleClientStreamingCall<Message, Message>
  | handleServerStreamingCall<Message, Message>
  | handleBidiStreamingCall<Message, Message>;
type AnyCall =
  | ServerUnaryCall<Message, Message>
  | ServerReadableStream<Message, Message>
  | ServerWritableStream<Message, Message>
  | ServerDuplexStream<Message, Message>;

/** Contains the codecs for both directions, so that tests can build clients from it. */
export function definitionOf(method: DescMethod): MethodDefinition<Message, Message> {
  const { input, output, methodKind } = method;
  return {
    path: pathOf(method),
    requestStream: methodKind === 'client_streaming' || methodKind === 'bidi_streaming',
    responseStream: methodKind === 'server_streaming' || methodKind === 'bidi_streaming',
    requestSerialize: (message) => asBuffer(toBinary(input, message)),
    requestDeserialize: (bytes) => fromBinary(input, bytes),
    responseSerialize: (message) => asBuffer(toBinary(output, message)),
    responseDeserialize: (bytes) => fromBinary(output, bytes),
  };
}

function asBuffer(bytes: Uint8Array): Buffer {
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength);
}

function implement(method: DescMethod, handler: AnyMethod, contextOf: ContextOf): AnyHandler {
  const answer = (message: object): Message => create(method.output, message as MessageInitShape<DescMessage>);
  if (method.methodKind === 'unary' || method.methodKind === 'client_streaming') {
    type SingleRequestCall = ServerUnaryCall<Message, Message> | ServerReadableStream<Message, Message>;
    const run = callbackify(async (call: SingleRequestCall): Promise<Message> => {
      const served = contextOf(call);
      try {
        return answer(await (handler(requestOf(call), served) as Promise<object>));
      } finally {
        served.answered();
      }
    });
    return (call: SingleRequestCall, callback: sendUnaryData<Message>) =>
      run(call, (error, message) => callback(error === null ? null : statusOf(error), message));
  }
  return (call: ServerWritableStream<Message, Message> | ServerDuplexStream<Message, Message>) => {
    const run = async (): Promise<void> => {
      const served = contextOf(call);
      for await (const message of handler(requestOf(call), served) as AsyncIterable<object>) {
        served.expectClient();
        // Wait until the client has read enough, or has disconnected.
        if (!call.write(answer(message))) await once(call, 'drain', { signal: served.signal });
      }
      served.answered();
      call.end();
    };
    run().catch((error: unknown) => call.emit('error', statusOf(error)));
  };
}

/** A stream is read at the handler's pace. Its end does not end the response. */
function requestOf(call: AnyCall): unknown {
  if ('request' in call && call.request !== undefined) return call.request;
  return (call as ServerDuplexStream<Message, Message>).iterator({ destroyOnReturn: false });
}
