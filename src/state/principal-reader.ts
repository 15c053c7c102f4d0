import { Unpackr } from 'msgpackr';
import type { Principal } from '../access/auth.ts';
import { isPrincipal } from './proposal.ts';
import { PROPOSAL_START } from './codec.ts';

/**
 * The offset in a proposal at which its principal has ended at the latest. A principal's longest part is the name of a
 * token.
 */
const PRINCIPAL_END = 2_048;
/** The number of principals that are cached. Most proposals come from a few clients, or from the cluster itself. */
const RECENT = 8;

interface DecodedPrincipal {
  readonly bytes: Uint8Array;
  readonly principal: Principal;
}

/** Reads who makes a proposal, without decoding its commands. */
export class PrincipalReader {
  readonly #unpackr = new Unpackr({ useRecords: false, int64AsType: 'number' });
  readonly #recent: DecodedPrincipal[] = [];
  #oldest = 0;

  /** Returns the principal of a proposal, or null unless the bytes begin as `encodeProposal` writes them. */
  read(proposal: Uint8Array): Principal | null {
    // The number of fields is checked, because a further field could be a second principal, which would count instead.
    if (!startsWith(proposal, PROPOSAL_START, 0)) return null;
    const known = this.#recent.find(({ bytes }) => startsWith(proposal, bytes, PROPOSAL_START.length));
    if (known !== undefined) return known.principal;
    const read = this.#decode(proposal.subarray(PROPOSAL_START.length, PRINCIPAL_END));
    if (read === null) return null;
    this.#recent[this.#oldest] = read;
    this.#oldest = (this.#oldest + 1) % RECENT;
    return read.principal;
  }

  /**
   * Decodes the first field of a proposal, and returns null unless it is a principal.
   * @param fields the names and values of the fields in turn
   */
  #decode(fields: Uint8Array): DecodedPrincipal | null {
    const read: unknown[] = [];
    let length = 0;
    try {
      this.#unpackr.unpackMultiple(fields, (value, _start, end) => {
        length = end ?? 0;
        return read.push(value) < 2;
      });
    } catch {
      // Bytes that are not MessagePack contain no principal.
      return null;
    }
    const [name, principal] = read;
    return name === 'principal' && isPrincipal(principal) ? { bytes: fields.slice(0, length), principal } : null;
  }
}

function startsWith(bytes: Uint8Array, start: ArrayLike<number>, at: number): boolean {
  for (let i = 0; i < start.length; i += 1) if (bytes[at + i] !== start[i]) return false;
  return true;
}
