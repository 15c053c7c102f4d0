import { randomUUID } from 'node:crypto';
import { connect } from 'node:net';
import type { Duplex } from 'node:stream';
import { fileURLToPath } from 'node:url';
import { Fault } from '../../../src/base/errors.ts';
import { shorten } from '../../../src/base/text.ts';
import type { OwnNetwork } from '../launch/enclosure.ts';
import type { ExecConnection, PortRequest } from '../protocol/exec-messages.ts';
import { encodeFrame } from '../protocol/frames.ts';

const PROGRAM = fileURLToPath(new URL('./port-helper.ts', import.meta.url));
/** SIGUSR1 would otherwise open Node's debugger in the network of the job. */
const NODE_FLAGS = ['--disable-sigusr1', '--max-semi-space-size=1', '--disable-warning=ExperimentalWarning'];

type Helper =
  | { readonly kind: 'none' }
  | { readonly kind: 'starting' }
  | { readonly kind: 'ready'; readonly socket: string }
  | { readonly kind: 'failed'; readonly problem: string };

/**
 * The ports of an attempt that has a network of its own. Without root, only a process with one thread can enter that
 * network. So the first connection starts a helper there, which serves all connections until the attempt ends. The
 * helper is in no other namespace of the job: it needs nothing from the job's image, and the job cannot see it.
 */
export class IsolatedPorts {
  readonly #network: OwnNetwork;
  readonly #request: Omit<PortRequest, 'port'>;
  readonly #folder: string;
  #helper: Helper = { kind: 'none' };
  #closeHelperInput: (() => void) | null = null;

  /** `folder` is that of the attempt, which the job cannot change. */
  constructor(network: OwnNetwork, { key, folder }: Pick<PortRequest, 'key'> & { readonly folder: string }) {
    this.#network = network;
    this.#request = { kind: 'exec', key };
    this.#folder = folder;
  }

  /** Null: the network or the helper is not ready yet. @throws Fault or a system error */
  open(port: number, client: Duplex): ExecConnection | null {
    const helper = this.#helper;
    if (helper.kind === 'ready') return relay(client, helper.socket, { ...this.#request, port });
    if (helper.kind === 'failed') {
      // The next client tries it again.
      this.#helper = { kind: 'none' };
      throw new Fault('runnerUnavailable', `the network of the job cannot be entered: ${shorten(helper.problem)}`);
    }
    if (helper.kind === 'none') this.#startHelper();
    return null;
  }

  jobEnded(): void {
    this.#stopHelper();
  }

  #startHelper(): void {
    const socketName = `ports-${randomUUID()}.sock`;
    this.#closeHelperInput = this.#network.startInside(
      [process.execPath, ...NODE_FLAGS, PROGRAM, this.#folder, socketName],
      {
        ready: (pid) => (this.#helper = { kind: 'ready', socket: `/proc/${pid}/cwd/${socketName}` }),
        ended: (problem) => {
          this.#helper = this.#helper.kind === 'starting' ? { kind: 'failed', problem } : { kind: 'none' };
          this.#stopHelper();
        },
      },
    );
    if (this.#closeHelperInput !== null) this.#helper = { kind: 'starting' };
  }

  #stopHelper(): void {
    this.#closeHelperInput?.();
    this.#closeHelperInput = null;
  }
}

/** Passes the messages of a client to the helper, and its answers back. */
function relay(client: Duplex, socket: string, request: PortRequest): ExecConnection {
  const helper = connect(socket);
  helper.write(encodeFrame(request));
  helper.pipe(client);
  helper.on('error', () => client.destroy());
  helper.on('drain', () => client.resume());
  helper.once('close', () => client.resume());
  return {
    receive(message) {
      if (helper.writable && !helper.write(encodeFrame(message))) client.pause();
    },
    closed: () => helper.destroy(),
  };
}
