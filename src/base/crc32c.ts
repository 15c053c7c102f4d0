const CASTAGNOLI = 0x82f63b78;
/** Eight bytes are processed in one step, with one table each. That is several times as fast as single bytes. */
const STEP_BYTES = 8;
const TABLES = makeTables();

function makeTables(): Int32Array {
  const tables = new Int32Array(STEP_BYTES * 256);
  for (let byte = 0; byte < 256; byte += 1) {
    let crc = byte;
    for (let table = 0; table < STEP_BYTES; table += 1) {
      for (let bit = 0; bit < 8; bit += 1) crc = crc & 1 ? (crc >>> 1) ^ CASTAGNOLI : crc >>> 1;
      tables[table * 256 + byte] = crc;
    }
  }
  return tables;
}

function lookUp(table: number, byte: number): number {
  return TABLES[table * 256 + (byte & 0xff)] ?? 0;
}

/** Returns the CRC-32C of RFC 3720 as an unsigned number. */
export function crc32c(bytes: Uint8Array): number {
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  const { length } = bytes;
  let crc = -1;
  let offset = 0;
  for (; offset + STEP_BYTES <= length; offset += STEP_BYTES) {
    const low = crc ^ view.getInt32(offset, true);
    const high = view.getInt32(offset + 4, true);
    crc = lookUp(7, low) ^ lookUp(6, low >>> 8) ^ lookUp(5, low >>> 16) ^ lookUp(4, low >>> 24);
    crc ^= lookUp(3, high) ^ lookUp(2, high >>> 8) ^ lookUp(1, high >>> 16) ^ lookUp(0, high >>> 24);
  }
  for (; offset < length; offset += 1) crc = lookUp(0, crc ^ view.getUint8(offset)) ^ (crc >>> 8);
  return ~crc >>> 0;
}
