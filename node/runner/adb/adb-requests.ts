/**
 * Classifies the requests that a job may send, following `smart_socket_enqueue`, `handle_host_request` and
 * `daemon_service_to_fd` in adb's source. The server reads a serial number as a pattern, such as `model:Pixel`, and
 * reuses transport ids after a restart. So a job's `AdbDeviceSelector` only chooses among the job's own devices, and
 * is never passed to the server.
 */

/** How a request names its device. */
export type AdbDeviceSelector =
  | { readonly by: 'serial'; readonly serial: string }
  | { readonly by: 'id'; readonly id: string }
  | { readonly by: 'type'; readonly type: string };

export interface AddMapping {
  readonly action: 'add';
  /** The socket that listens: in the job for a forward, and on the device for a reverse. */
  readonly from: string;
  readonly to: string;
  readonly rebind: 'allow' | 'refuse';
}

/** What `adb forward` or `adb reverse` asks for. The job's side is always a TCP port, never a file or another host. */
export type MappingCommand =
  | AddMapping
  | { readonly action: 'remove'; readonly from: string }
  | { readonly action: 'removeAll' | 'list' };

export type AdbRequest =
  | { readonly kind: 'aboutServer' | 'list' | 'track'; readonly command: string }
  | { readonly kind: 'aboutDevice'; readonly command: string; readonly selector: AdbDeviceSelector }
  /** Selects the device for the next request. `tport` answers with the device's transport id. */
  | { readonly kind: 'switch'; readonly command: 'transport' | 'tport:serial'; readonly selector: AdbDeviceSelector }
  /** The rest of the connection belongs to this service of the device. */
  | { readonly kind: 'service'; readonly command: string }
  | { readonly kind: 'forward'; readonly mapping: MappingCommand; readonly selector: AdbDeviceSelector }
  | { readonly kind: 'reverse'; readonly mapping: MappingCommand }
  | { readonly kind: 'refused' };

const ABOUT_DEVICE = /features|get-(?:state|serialno|devpath)|reconnect|wait-for-[a-z-]{1,99}/;
const MAPPING = /list-forward|killforward-all|killforward:[!-~]+|forward:[!-~]+/;
const JOB_SOCKET = /^tcp:\d{1,5}$/;
const LAST_PORT = 65_535;
const DEVICE_SOCKET = /^(?:tcp|vsock|jdwp|dev|dev-raw|local(?:abstract|reserved|filesystem)?):[^;]{1,255}$/;
const SERVICE_TARGET_LENGTH = 255;
const TO_DEVICE = new RegExp(
  `^host(?:-serial:(.{1,255}?)|-transport-id:(\\d{1,20})|-(usb|local))?:(${ABOUT_DEVICE.source}|(${MAPPING.source}))$`,
);
const SWITCH =
  /^host:(?:(?:transport|tport:serial):(.{1,255})|transport-id:(\d{1,20})|(?:transport-|tport:)(any|usb|local))$/;
/** Matches only the known `reverse:` commands, because the server aborts on any other. */
const REVERSE = new RegExp(`^reverse:(${MAPPING.source})$`);
/**
 * The device services that a job may use. `tcp` and `local…` are sockets of the device. `tcpip` is left out, because it
 * opens a way around the relay.
 */
const SERVICES = new Set(
  `shell exec abb abb_exec sync framebuffer log jdwp track-jdwp track-app backup restore sideload sideload-host
  root unroot remount reboot reconnect enable-verity disable-verity
  tcp vsock dev dev-raw local localabstract localreserved localfilesystem`.split(/\s+/),
);

export function classifyRequest(text: string): AdbRequest {
  const [, general = ''] = /^host:(.+)$/.exec(text) ?? [];
  if (/^(?:version|host-features)$/.test(general)) return { kind: 'aboutServer', command: general };
  if (/^devices(?:-l)?$/.test(general)) return { kind: 'list', command: general };
  if (/^track-devices(?:-l)?$/.test(general)) return { kind: 'track', command: general };
  const switched = SWITCH.exec(text);
  if (switched !== null) {
    const command = general.startsWith('tport') ? 'tport:serial' : 'transport';
    return { kind: 'switch', command, selector: selectorOf(switched) };
  }
  const toDevice = TO_DEVICE.exec(text);
  if (toDevice !== null) {
    const selector = selectorOf(toDevice);
    const { 4: command = '', 5: forward } = toDevice;
    if (forward === undefined) return { kind: 'aboutDevice', command, selector };
    const mapping = parseMapping(forward, isJobSocket, isForwardTarget);
    return mapping === null ? { kind: 'refused' } : { kind: 'forward', mapping, selector };
  }
  const [, reverse] = REVERSE.exec(text) ?? [];
  if (reverse !== undefined) {
    const mapping = parseMapping(reverse, isDeviceSocket, isJobSocket);
    return mapping === null ? { kind: 'refused' } : { kind: 'reverse', mapping };
  }
  return isService(text) ? { kind: 'service', command: text } : { kind: 'refused' };
}

function isService(request: string): boolean {
  const [service = ''] = request.split(/[:,]/, 1);
  return SERVICES.has(service);
}

type SocketCheck = (socket: string) => boolean;

function parseMapping(command: string, isSource: SocketCheck, isTarget: SocketCheck): MappingCommand | null {
  if (command === 'list-forward') return { action: 'list' };
  if (command === 'killforward-all') return { action: 'removeAll' };
  const [, removed] = /^killforward:(.+)$/.exec(command) ?? [];
  if (removed !== undefined) return isSource(removed) ? { action: 'remove', from: removed } : null;
  const [, noRebind, from = '', to = ''] = /^forward:(norebind:)?([^;]+);(.+)$/.exec(command) ?? [];
  if (!isSource(from) || !isTarget(to)) return null;
  return { action: 'add', from, to, rebind: noRebind === undefined ? 'allow' : 'refuse' };
}

function isJobSocket(socket: string): boolean {
  return JOB_SOCKET.test(socket) && portOf(socket) <= LAST_PORT;
}

/** A forward can lead to any service that the job could request directly. */
function isForwardTarget(target: string): boolean {
  return isDeviceSocket(target) || (isService(target) && target.length <= SERVICE_TARGET_LENGTH);
}

function isDeviceSocket(socket: string): boolean {
  return DEVICE_SOCKET.test(socket);
}

/**
 * Returns the port of a TCP socket in adb's notation, such as `tcp:8080`.
 */
export function portOf(socket: string): number {
  return Number(socket.slice('tcp:'.length));
}

function selectorOf([, serial, id, type = 'any']: RegExpExecArray): AdbDeviceSelector {
  if (serial !== undefined) return { by: 'serial', serial };
  return id === undefined ? { by: 'type', type } : { by: 'id', id };
}
