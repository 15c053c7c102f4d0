import {
  type DescMessage,
  type DescMethod,
  fromBinary,
  type Message,
  type MessageInitShape,
  type MessageShape,
} from '@bufbuild/protobuf';
import type { GenService, GenServiceMethods } from '@bufbuild/protobuf/codegenv2';
import type { CallStream } from './call-stream.ts';
import type { AuthenticatedCall, PublicCall, ServedCall } from './call.ts';
import { messageWriter } from './message-frames.ts';
import { CallStatus, status, callStatusOf } from './status.ts';

type Requests<Method extends GenServiceMethods[string]> = Method['methodKind'] extends
  | 'client_streaming'
  | 'bidi_streaming'
  ? AsyncIterable<MessageShape<Method['input']>>
  : MessageShape<Method['input']>;

type Answers<Method extends GenServiceMethods[string]> = Method['methodKind'] extends
  | 'server_streaming'
  | 'bidi_streaming'
  ? AsyncIterable<MessageInitShape<Method['output']>>
  : Promise<MessageInitShape<Method['output']>>;

/**
 * The implementation of a service's methods. Each receives a message, or a stream of messages, and returns one message
 * or yields several. Errors are translated by `status.ts`.
 */
export type GrpcHandlers<Methods extends GenServiceMethods, Context extends PublicCall = AuthenticatedCall> = {
  readonly [Name in keyof Methods]: (request: Requests<Methods[Name]>, call: Context) => Answers<Methods[Name]>;
};

/**
 * Returns the context that the handler receives, or refuses the call.
 * @param address the address of the client, or null if it is unknown
 */
export type Admit<Context> = (method: DescMethod, call: CallStream, address: string | null) => Promise<Context>;

/** Serves one call to its end. Never rejects. */
export type GrpcRoute = (call: CallStream, address: string | null) => Promise<void>;

type AnyMethod = (request: unknown, call: ServedCall) => Promise<object> | AsyncIterable<object>;

/** Returns the path of the method in a gRPC request. */
export function methodPath({ parent, name }: DescMethod): string {
  return `/${parent.typeName}/${name}`;
}

/** Returns the route of each method of a service, with its path. */
export function createRoutes<Methods extends GenServiceMethods, Context extends ServedCall>(
  service: GenService<Methods>,
  handlers: GrpcHandlers<Methods, Context>,
  admit: Admit<Context>,
): readonly (readonly [string, GrpcRoute])[] {
  return service.methods.map((method) => {
    const handler = handlers[method.localName] as unknown as AnyMethod;
    return [methodPath(method), createRoute(method, handler, admit)];
  });
}

function createRoute(method: DescMethod, handler: AnyMethod, admit: Admit<ServedCall>): GrpcRoute {
  const { input, output, methodKind } = method;
  const write = messageWriter(output);
  const hasOneRequest = methodKind === 'unary' || methodKind === 'server_streaming';
  const hasOneAnswer = methodKind === 'unary' || methodKind === 'client_streaming';
  return async (call, address) => {
    try {
      const served = await admit(method, call, address);
      served.signal.throwIfAborted();
      const request = hasOneRequest ? await onlyRequest(call, input) : requests(call, input);
      if (hasOneAnswer) {
        try {
          call.send(write(await (handler(request, served) as Promise<object>)));
        } finally {
          served.answered();
        }
      } else {
        for await (const message of handler(request, served) as AsyncIterable<object>) {
          // Wait before a send instead of after it, so that the handler prepares a message while the previous one is
          // sent.
          await call.waitForDrain();
          served.signal.throwIfAborted();
          call.send(write(message));
        }
        served.answered();
      }
      call.end(null);
    } catch (error) {
      call.end(callStatusOf(error));
    }
  };
}

async function onlyRequest(call: CallStream, type: DescMessage): Promise<Message> {
  const bytes = await call.receive();
  if (bytes !== null && (await call.receive()) === null) return readRequest(bytes, type);
  throw new CallStatus(status.UNIMPLEMENTED, 'this method needs exactly one request message');
}

/**
 * Yields the messages of a request stream. A message that cannot be read ends the call, whatever the handler does with
 * the error.
 */
async function* requests(call: CallStream, type: DescMessage): AsyncGenerator<Message, void> {
  try {
    for (let bytes = await call.receive(); bytes !== null; bytes = await call.receive()) yield readRequest(bytes, type);
  } catch (error) {
    call.end(callStatusOf(error));
    throw error;
  }
}

function readRequest(bytes: Uint8Array, type: DescMessage): Message {
  try {
    return fromBinary(type, bytes);
  } catch {
    throw new CallStatus(status.INTERNAL, `the request is not a valid ${type.typeName}`);
  }
}
