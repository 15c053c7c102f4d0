import { type NetworkInterfaceInfo, networkInterfaces } from 'node:os';

/** The addresses of this machine, including those of loopback. Empty if they are unknown. */
export function interfaceAddresses(): readonly NetworkInterfaceInfo[] {
  try {
    return Object.values(networkInterfaces()).flatMap((addresses = []) => addresses);
  } catch {
    // Some sandboxes deny the list of interfaces.
    return [];
  }
}
