import { constants } from 'node:fs';
import type { Socket } from 'node:net';
import { readBytes } from './socket-reader.ts';

const DATA_MAX = 64 * 1024;

/** The service behind `adb push` and `adb pull`, as SYNC.TXT describes it. A path that ends in a slash is a folder. */
export async function serveFileSync(socket: Socket, files: Map<string, Buffer>): Promise<void> {
  const send = (id: string, ...numbers: number[]) =>
    socket.write(Buffer.concat([Buffer.from(id), new Uint8Array(Uint32Array.from(numbers).buffer)]));
  socket.write('OKAY');
  for (;;) {
    const { id, data } = await readPacket(socket);
    const path = String(data);
    const file = files.get(path);
    if (id === 'STAT') {
      const mode = file === undefined ? 0 : constants.S_IFREG | 0o644;
      send('STAT', path.endsWith('/') ? constants.S_IFDIR | 0o755 : mode, file?.length ?? 0, 0);
    } else if (id === 'SEND') {
      const parts: Buffer[] = [];
      for (let part = await readPacket(socket); part.id === 'DATA'; part = await readPacket(socket))
        parts.push(part.data);
      files.set(path.replace(/,\d+$/, ''), Buffer.concat(parts));
      send('OKAY', 0);
    } else if (id === 'RECV' && file !== undefined) {
      for (let start = 0; start < file.length; start += DATA_MAX) {
        const part = file.subarray(start, start + DATA_MAX);
        send('DATA', part.length);
        socket.write(part);
      }
      send('DONE', 0);
    } else return void socket.end();
  }
}

async function readPacket(socket: Socket): Promise<{ readonly id: string; readonly data: Buffer }> {
  const header = await readBytes(socket, 8);
  const id = header.toString('latin1', 0, 4);
  // The number after DONE is a time.
  return { id, data: await readBytes(socket, id === 'DONE' ? 0 : header.readUInt32LE(4)) };
}
