/** Matches a line in the output of `Framework.findPorts`. */
const PORT_LINE = /^quorate-port (free|served) (\S+) (.+)$/gm;

/** Whether a worker may use the ports of its servers. Disposing a granted reservation releases them. */
export type PortReservation =
  | ({ readonly kind: 'granted' } & Disposable)
  /** Another worker of the run starts its server on that port. */
  | { readonly kind: 'refused'; readonly port: string };

/**
 * The ports on which the workers of a run start servers. Plain processes share the network of their machine, where a
 * second server would fail to start, or the tests would silently use that of another worker.
 */
export class ReservedPorts {
  readonly #reserved = new Set<string>();

  /**
   * Reserves the free ports that a worker needs, unless another worker has reserved any of its ports.
   * @param found the output of `Framework.findPorts` on that worker
   */
  reserve(found: string): PortReservation {
    const ports = Array.from(found.matchAll(PORT_LINE), ([, state, network, port = '']) => ({
      state,
      port,
      key: `${network} ${port}`,
    }));
    const taken = ports.find(({ key }) => this.#reserved.has(key));
    if (taken !== undefined) return { kind: 'refused', port: taken.port };
    // Only free ports are reserved. A server on an unreserved port is the user's own, and all workers may share it.
    const own = ports.filter(({ state }) => state === 'free').map(({ key }) => key);
    for (const key of own) this.#reserved.add(key);
    return { kind: 'granted', [Symbol.dispose]: () => own.forEach((key) => this.#reserved.delete(key)) };
  }
}
