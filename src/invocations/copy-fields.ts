import { BinaryReader, BinaryWriter, WireType } from '@bufbuild/protobuf/wire';

/** Returns what is kept of the content of a field, or null to leave the field out. */
export type Copy = (content: Uint8Array) => Uint8Array | null;

/** By the number of the field. */
export type Fields = Readonly<Record<number, Copy>>;

const decoder = new TextDecoder('utf-8', { ignoreBOM: true });
const encoder = new TextEncoder();

export const whole: Copy = (content) => content;

/**
 * Copies a protobuf message with its numbers, and with only those texts, bytes and messages that are listed. The order
 * of the fields is unchanged. The returned function throws if the message is malformed.
 * @param others for the fields that are not listed
 */
export function message(fields: Fields, others: Copy = () => null): (content: Uint8Array) => Uint8Array {
  return (content) => {
    const reader = new BinaryReader(content);
    const writer = new BinaryWriter();
    while (reader.pos < reader.len) {
      const start = reader.pos;
      const [field, type] = reader.tag();
      if (type === WireType.LengthDelimited) {
        const kept = (fields[field] ?? others)(reader.bytes());
        if (kept !== null) writer.tag(field, type).bytes(kept);
      } else {
        if (type === WireType.StartGroup) throw new RangeError('a message of proto3 has no groups');
        reader.skip(type, field);
        writer.raw(content.subarray(start, reader.pos));
      }
    }
    return writer.finish();
  };
}

export function text(change: (text: string) => string | null): Copy {
  return (content) => {
    const changed = change(decoder.decode(content));
    return changed === null ? null : encoder.encode(changed);
  };
}

/** The value of a text field of a message; empty if it is not set. */
export function textIn(content: Uint8Array, field: number): string {
  let found = '';
  const note: Copy = (value) => {
    found = decoder.decode(value);
    return null;
  };
  message({ [field]: note })(content);
  return found;
}
