import { type Driver, EngineError, type EngineMachine, type MachineRequest } from '../../../../node/pools/driver.ts';
import type { NodeId } from '../../../../src/base/ids.ts';

export interface Instance {
  readonly id: string;
  readonly name: string;
  readonly member: NodeId;
  readonly startedAt: number;
  state: EngineMachine['state'];
  message?: string;
  problem?: EngineMachine['problem'];
  addresses?: readonly string[];
  worker?: NodeId;
}

type Verb = 'start' | 'list' | 'stop';
/** `lost`: the engine does the work, but its answer does not arrive. `dropped`: the request does not. */
export type EngineFault = 'hang' | 'lost' | 'dropped' | 'garbage' | EngineError;

/** An engine in memory. It accepts two machines of one name, so that tests see every repeated start. */
export class FakeEngine {
  readonly instances = new Set<Instance>();
  readonly calls: { readonly verb: Verb; readonly at: number; readonly member: NodeId }[] = [];
  /** The name of each machine that was ever created. */
  readonly created: string[] = [];
  readonly requests: MachineRequest[] = [];
  traits: Pick<Driver, 'isAnonymous' | 'isOnMember' | 'startWorker' | 'startCallMs'> = {};
  /** How long a new machine is missing from lists. */
  lagMs = 0;
  fault: (verb: Verb, id?: string) => EngineFault | null = () => null;
  delayMs: () => number = () => 5;
  onStop: (instance: Instance) => void = () => undefined;
  #ids = 0;

  add(name: string, member = 'a' as NodeId): Instance {
    const instance: Instance = { id: `i-${++this.#ids}`, name, member, startedAt: Date.now(), state: 'pending' };
    this.instances.add(instance);
    return instance;
  }

  count(verb: Verb): number {
    return this.calls.filter((call) => call.verb === verb).length;
  }

  driverOf(member: NodeId, before: () => Promise<unknown>): Driver {
    const { isAnonymous, isOnMember } = this.traits;
    const own = (): Instance[] => [...this.instances].filter((one) => isOnMember !== true || one.member === member);
    const call = async <Answer>(verb: Verb, work: () => Answer, id?: string): Promise<Answer> => {
      await before();
      return this.#call(verb, member, work, id);
    };
    return {
      ...this.traits,
      check: async () => 'It would.',
      start: (request) =>
        call('start', () => {
          this.requests.push(request);
          this.created.push(request.name);
          const { id } = this.add(request.name, member);
          return isAnonymous ? {} : { id };
        }),
      list: () =>
        call('list', () =>
          own()
            .filter(({ startedAt }) => Date.now() - startedAt >= this.lagMs)
            .map(({ id, name, state, message, problem, addresses }) => ({
              id,
              name: isAnonymous ? null : name,
              state,
              ...(message && { message }),
              ...(problem && { problem }),
              ...(addresses && { addresses }),
            })),
        ),
      stop: ({ id }) =>
        call(
          'stop',
          () => {
            for (const instance of own().filter((one) => one.id === id)) {
              this.instances.delete(instance);
              this.onStop(instance);
            }
          },
          id,
        ),
    };
  }

  async #call<Answer>(verb: Verb, member: NodeId, work: () => Answer, id?: string): Promise<Answer> {
    this.calls.push({ verb, at: Date.now(), member });
    const fault = this.fault(verb, id);
    await new Promise((resolve) => fault !== 'hang' && setTimeout(resolve, this.delayMs()));
    if (fault instanceof EngineError) throw fault;
    if (fault === 'dropped') throw new Error('connection refused');
    const answer = work();
    await new Promise((resolve) => setTimeout(resolve, this.delayMs()));
    if (fault === 'lost') throw new Error('connection reset');
    return fault === 'garbage' ? ([{ id: 7 }] as Answer) : answer;
  }
}
