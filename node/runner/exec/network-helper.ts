import { randomUUID } from 'node:crypto';
import { Fault } from '../../../src/base/errors.ts';
import { shorten } from '../../../src/base/text.ts';
import type { OwnNetwork } from '../launch/enclosure.ts';

/** SIGUSR1 would otherwise open Node's debugger in the network of the job. */
const NODE_FLAGS = ['--disable-sigusr1', '--max-semi-space-size=1', '--disable-warning=ExperimentalWarning'];

type State =
  | { readonly kind: 'none' }
  | { readonly kind: 'starting' }
  | { readonly kind: 'ready'; readonly socket: string }
  | { readonly kind: 'failed'; readonly problem: string };

interface NetworkHelperOptions {
  /** The path of a module. Its arguments are the folder, and the name of the Unix socket on which it listens there. */
  readonly program: string;
  /** The folder of the attempt, which the job cannot change. */
  readonly folder: string;
}

/**
 * A program that serves this process in the network of an attempt, from its first use until the attempt ends. Without
 * root, only a process with one thread can enter that network. The helper is in no other namespace of the job: it needs
 * nothing from the job's image, and the job cannot see it.
 */
export class NetworkHelper {
  readonly #network: OwnNetwork;
  readonly #options: NetworkHelperOptions;
  #state: State = { kind: 'none' };
  #closeInput: (() => void) | null = null;

  constructor(network: OwnNetwork, options: NetworkHelperOptions) {
    this.#network = network;
    this.#options = options;
  }

  /**
   * Starts the helper unless it runs.
   * @returns the path of its socket; null while the network or the helper is not ready
   * @throws Fault or a system error
   */
  findSocket(): string | null {
    const state = this.#state;
    if (state.kind === 'ready') return state.socket;
    if (state.kind === 'failed') {
      // The next call tries to start the helper again.
      this.#state = { kind: 'none' };
      throw new Fault('runnerUnavailable', `the network of the job cannot be entered: ${shorten(state.problem)}`);
    }
    if (state.kind === 'none') this.#start();
    return null;
  }

  stop(): void {
    this.#closeInput?.();
    this.#closeInput = null;
  }

  #start(): void {
    const { program, folder } = this.#options;
    const socketName = `ports-${randomUUID()}.sock`;
    this.#closeInput = this.#network.startInside([process.execPath, ...NODE_FLAGS, program, folder, socketName], {
      ready: (pid) => (this.#state = { kind: 'ready', socket: `/proc/${pid}/cwd/${socketName}` }),
      ended: (problem) => {
        this.#state = this.#state.kind === 'starting' ? { kind: 'failed', problem } : { kind: 'none' };
        this.stop();
      },
    });
    if (this.#closeInput !== null) this.#state = { kind: 'starting' };
  }
}
