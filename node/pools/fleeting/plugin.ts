import {
  create,
  type DescMessage,
  type DescMethod,
  fromBinary,
  type MessageInitShape,
  type MessageShape,
  toBinary,
} from '@bufbuild/protobuf';
import { Client, credentials, type ServiceError, status } from '@grpc/grpc-js';
import { EngineError } from '../driver.ts';
import { hideSecrets } from '../engine-output.ts';
import { type PluginLaunch, type PluginProcess, startPluginProcess } from './plugin-process.ts';
import { type Group, InstanceGroup, type SetupSchema } from './protocol/gen/instance_group_pb.js';

/**
 * The time limit of a call. It is long because some plugins answer only when the instance runs, and only their process
 * has the instance's key.
 */
export const PLUGIN_CALL_MS: number = 10 * 60_000;
const MAX_ANSWERS = 100_000;
const MESSAGE_LENGTH = 2000;

type Method<Input, Output> = DescMethod & { readonly input: Input; readonly output: Output };

/**
 * A running plugin. It is killed if a call exceeds `PLUGIN_CALL_MS`, and its `FleetingGroup` then starts a new process.
 */
export class Plugin {
  readonly process: PluginProcess;
  readonly #client: Client;
  readonly #secrets: readonly string[];
  #isKilled = false;

  private constructor(process: PluginProcess, secrets: readonly string[]) {
    this.process = process;
    this.#secrets = secrets;
    this.#client = new Client(`unix:${process.socket}`, credentials.createInsecure(), { 'grpc.enable_http_proxy': 0 });
  }

  /**
   * Starts and initialises a plugin.
   * @throws EngineError `refused`, because nothing was asked of the group yet
   */
  static async start(
    launch: PluginLaunch,
    setup: MessageInitShape<typeof SetupSchema>,
    signal: AbortSignal,
  ): Promise<{ readonly plugin: Plugin; readonly group: Group }> {
    const plugin = new Plugin(await startPluginProcess(launch, signal), launch.secrets);
    try {
      return { plugin, group: await plugin.call(InstanceGroup.method.init, setup, signal) };
    } catch (error) {
      await plugin.kill();
      throw error instanceof EngineError ? new EngineError('refused', error.message) : error;
    }
  }

  get isUsable(): boolean {
    return !this.#isKilled && !this.process.hasEnded();
  }

  /**
   * Calls a unary method of the plugin.
   * @throws EngineError `unreachable`, because a plugin does not say whether a failed call had an effect
   */
  async call<Input extends DescMessage, Output extends DescMessage>(
    method: Method<Input, Output>,
    request: MessageInitShape<Input>,
    signal: AbortSignal,
  ): Promise<MessageShape<Output>> {
    const [answer] = await this.stream(method, request, signal);
    if (answer === undefined) throw new EngineError('unreachable', `the plugin gave no answer to ${method.name}`);
    return answer;
  }

  /**
   * Calls a method, and returns all of its answers or throws. On the wire, a unary call is a stream with one answer.
   */
  async stream<Input extends DescMessage, Output extends DescMessage>(
    method: Method<Input, Output>,
    request: MessageInitShape<Input>,
    signal: AbortSignal,
  ): Promise<MessageShape<Output>[]> {
    const { input, output }: { input: Input; output: Output } = method;
    if (signal.aborted || this.#isKilled) throw new EngineError('unreachable', `${method.name} was not called`);
    const call = this.#client.makeServerStreamRequest(
      `/${method.parent.typeName}/${method.name}`,
      (message: MessageShape<Input>) => Buffer.from(toBinary(input, message)),
      (bytes) => fromBinary(output, bytes),
      create(input, request),
      { deadline: Date.now() + PLUGIN_CALL_MS },
    );
    // Cancelling an abandoned call emits another error event, which must not go unhandled.
    call.on('error', () => undefined);
    const cancel = (): void => call.cancel();
    signal.addEventListener('abort', cancel);
    try {
      const answers: MessageShape<Output>[] = [];
      for await (const answer of call) {
        answers.push(answer as MessageShape<Output>);
        if (answers.length > MAX_ANSWERS) cancel();
      }
      return answers;
    } catch (error) {
      const { code, details, message } = error as Partial<ServiceError>;
      const isSilent = code === status.CANCELLED || code === status.DEADLINE_EXCEEDED;
      if ((isSilent && !signal.aborted) || code === status.UNAVAILABLE) await this.kill();
      const what = isSilent ? 'no answer in time' : hideSecrets(details ?? message ?? '', this.#secrets);
      throw new EngineError('unreachable', `${method.name} of the plugin failed: ${what.slice(0, MESSAGE_LENGTH)}`);
    } finally {
      signal.removeEventListener('abort', cancel);
    }
  }

  /**
   * Kills the plugin without calling `Shutdown`. That method can delete the group's key, which the plugin of another
   * member may use by then.
   */
  async kill(): Promise<void> {
    this.#isKilled = true;
    this.#client.close();
    await this.process.kill();
  }
}
