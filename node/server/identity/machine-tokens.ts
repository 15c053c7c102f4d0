import { createHmac, hkdfSync, timingSafeEqual } from 'node:crypto';

/** `qm_` MACHINE `_` MAC. */
const TOKEN = /^qm_([a-z0-9-]{1,63})_([0-9a-f]{64})$/;
const KEY_BYTES = 32;

/**
 * The tokens with which the machines of pools register their workers. None is stored, so every member can repeat a
 * request to an engine. The record of the machine decides whether its token is still valid.
 */
export class MachineTokens {
  readonly #key: Uint8Array;

  constructor({ clusterKey, clusterId }: { readonly clusterKey: Uint8Array; readonly clusterId: string }) {
    this.#key = new Uint8Array(hkdfSync('sha256', clusterKey, clusterId, 'quorate machine token 1', KEY_BYTES));
  }

  format(machine: string): string {
    return `qm_${machine}_${this.#mac(machine).toString('hex')}`;
  }

  /** The name of the machine that a token was made for; null: this cluster has not made it. */
  parse(text: string): string | null {
    const [, machine, mac = ''] = TOKEN.exec(text) ?? [];
    return machine !== undefined && timingSafeEqual(Buffer.from(mac, 'hex'), this.#mac(machine)) ? machine : null;
  }

  #mac(machine: string): Buffer {
    return createHmac('sha256', this.#key).update(machine).digest();
  }
}
