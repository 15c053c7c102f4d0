import { Socket } from 'node:net';
import type { Duplex } from 'node:stream';
import { ByteReader } from '../streams/byte-reader.ts';

/** Reports the answer `FAIL` with its text, or a peer that does not keep to the protocol. */
export class AdbFailure extends Error {}

/** Returns a text preceded by its length in four hexadecimal digits. Each character stands for one byte. */
export function adbMessage(text: string): string {
  return text.length.toString(16).padStart(4, '0') + text;
}

/** Either end of a connection between an adb client and its server. Methods throw AdbFailure or a system error. */
export class AdbConnection<Stream extends Duplex = Socket> {
  readonly socket: Stream;
  readonly bytes: ByteReader;

  constructor(socket: Stream) {
    if (socket instanceof Socket) socket.setNoDelay();
    // An error of the socket is reported by the next read or write.
    this.socket = socket.on('error', () => {});
    this.bytes = new ByteReader(socket.iterator({ destroyOnReturn: false }));
  }

  async read(count: number): Promise<string> {
    const bytes = await this.bytes.readExactly(count);
    if (bytes === null) throw new AdbFailure('closed');
    return bytes.toString('latin1');
  }

  async readMessage(): Promise<string> {
    const length = await this.read(4);
    if (!/^[\da-f]{4}$/i.test(length)) throw new AdbFailure('protocol fault (invalid length)');
    return await this.read(Number.parseInt(length, 16));
  }

  write(data: string | Uint8Array): Promise<void> {
    return new Promise((resolve, reject) => {
      this.socket.write(data, 'latin1', (error) => (error ? reject(error) : resolve()));
    });
  }

  /** Returns once the server has accepted the request. */
  async request(text: string): Promise<void> {
    await this.write(adbMessage(text));
    if ((await this.read(4)) !== 'OKAY') throw new AdbFailure(await this.readMessage());
  }
}
