import { Rejection } from '../../../../src/base/errors.ts';
import { BLOB_LIMITS } from '../../../blobs/bytes/limits.ts';
import { reserveOf } from '../../../blobs/bytes/space.ts';
import { roomNow } from '../../../platform/fs/disk-room.ts';
import { GitlabUnavailable } from './gitlab-client.ts';

/** Bytes between two checks of the free disk space, which other writers use too. */
const STEP_BYTES = 16 * 1024 * 1024;

/** Whether a file can be written there without taking the space that is reserved for the consensus log. */
export function hasRoom(folder: string): boolean {
  const room = roomNow(folder);
  return room.free - STEP_BYTES > reserveOf(room, BLOB_LIMITS);
}

/** What all artifacts that one job gets may have together. */
export class DownloadBudget {
  readonly #maxBytes: number;
  readonly #hasRoom: () => boolean;
  #packed = 0;
  #unpacked = 0;

  constructor(maxBytes: number, hasRoomNow: () => boolean) {
    this.#maxBytes = maxBytes;
    this.#hasRoom = hasRoomNow;
  }

  /** Passes on an archive while it arrives. @throws Rejection; GitlabUnavailable when the disk has no room now */
  async *archive(source: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array, void> {
    let unchecked = STEP_BYTES;
    for await (const bytes of source) {
      this.#packed += bytes.length;
      this.#expect(this.#packed);
      unchecked += bytes.length;
      if (unchecked >= STEP_BYTES) {
        if (!this.#hasRoom()) throw new GitlabUnavailable('the disk of this node has no room for the artifacts');
        unchecked = 0;
      }
      yield bytes;
    }
  }

  /** @param bytes of another file in an archive @throws Rejection */
  unpack(bytes: number): void {
    this.#unpacked += bytes;
    this.#expect(this.#unpacked);
  }

  #expect(bytes: number): void {
    if (bytes <= this.#maxBytes) return;
    throw new Rejection('tooLarge', `the artifacts of other jobs have more than ${this.#maxBytes} bytes`);
  }
}
