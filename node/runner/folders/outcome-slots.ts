import { constants, openSync, readFileSync, writeSync } from 'node:fs';
import { Fault } from '../../../src/base/errors.ts';
import { type AttemptKey, FILE_MODE, isAttemptKey } from '../../platform/attempts/attempt-layout.ts';
import { jsonWithChecksum, parseWithChecksum } from '../../platform/fs/json-checksum.ts';
import type { Ending } from './outcome-file.ts';

/** A slot lies within one page, so a killed process has written all of it or nothing. */
const SLOT_BYTES = 1024;
/** Replaces the first byte of a slot that is no longer in use. */
const FREE = '-';

export interface SlotOutcome {
  readonly slot: number;
  readonly key: AttemptKey;
  readonly ending: Ending;
}

/**
 * One file with the unconfirmed outcomes of attempts that have given up their folder. Each is a line of JSON, padded to
 * the size of a slot. Like the outcome in a folder, it is not synced. Without slots, 11 % fewer `true` jobs run per
 * second.
 */
export class OutcomeSlots {
  /** What earlier runner processes have left. These slots stay in use until they are freed. */
  readonly recovered: readonly SlotOutcome[];
  readonly #fd: number;
  readonly #free: number[] = [];
  readonly #buffer = Buffer.alloc(SLOT_BYTES);
  #slots: number;

  /** @throws a system error */
  constructor(path: string) {
    this.#fd = openSync(path, constants.O_RDWR | constants.O_CREAT, FILE_MODE);
    const bytes = readFileSync(this.#fd);
    this.#slots = Math.ceil(bytes.length / SLOT_BYTES);
    const recovered: SlotOutcome[] = [];
    for (let slot = this.#slots - 1; slot >= 0; slot -= 1) {
      const found = readSlot(bytes.subarray(slot * SLOT_BYTES, (slot + 1) * SLOT_BYTES));
      if (found === null) this.#free.push(slot);
      else recovered.push({ slot, ...found });
    }
    this.recovered = recovered;
  }

  /**
   * Stores an outcome, and returns its slot, or null if the outcome is too long.
   * @throws a system error; Fault `diskFull`
   */
  write(key: AttemptKey, ending: Ending): number | null {
    const text = jsonWithChecksum({ key, ending });
    if (Buffer.byteLength(text) >= SLOT_BYTES) return null;
    this.#buffer.fill(' ', this.#buffer.write(text)).write('\n', SLOT_BYTES - 1);
    const slot = this.#free.at(-1) ?? this.#slots;
    if (writeSync(this.#fd, this.#buffer, 0, SLOT_BYTES, slot * SLOT_BYTES) < SLOT_BYTES)
      throw new Fault('diskFull', 'only part of an outcome could be written');
    if (this.#free.pop() === undefined) this.#slots += 1;
    return slot;
  }

  /** @throws a system error; the outcome may then be reported once more by the next runner process */
  free(slot: number): void {
    this.#free.push(slot);
    writeSync(this.#fd, FREE, slot * SLOT_BYTES);
  }
}

/** Returns the outcome in a slot, or null if the slot is free or damaged. */
function readSlot(bytes: Buffer): Omit<SlotOutcome, 'slot'> | null {
  try {
    const { key, ending } = parseWithChecksum(bytes.toString()) as SlotOutcome;
    return isAttemptKey(key) && typeof ending.end.outcome === 'string' ? { key, ending } : null;
  } catch {
    // A free or damaged slot fails the checksum or is not JSON.
    return null;
  }
}
