import type { Duplex } from 'node:stream';
import type { AdbConnection } from '../../platform/net/adb-connection.ts';
import { resetSocket } from '../../platform/reset-socket.ts';

/**
 * Copies bytes in both directions until the device ends its side, which in adb ends the whole stream. A failure resets
 * the local connection, so that partial data is not mistaken for complete data.
 */
export async function joinConnections(local: AdbConnection, device: AdbConnection<Duplex>): Promise<void> {
  void copyInput(local, device);
  try {
    for await (const bytes of device.bytes.rest()) await local.write(bytes);
    local.socket.end();
  } catch {
    resetSocket(local.socket);
  }
}

/**
 * Copies the client's input to the device. It reads all input even if no device accepts it, because closing a socket
 * with unread input discards its last output.
 */
export async function copyInput(local: AdbConnection, device: AdbConnection<Duplex> | null): Promise<void> {
  try {
    // A failed write is ignored, so that the rest of the input is still read.
    for await (const bytes of local.bytes.rest()) await device?.write(bytes).catch(() => {});
    device?.socket.end();
  } catch {
    local.socket.destroy();
  }
}
