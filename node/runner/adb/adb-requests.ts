/**
 * The requests that a job may send, after `smart_socket_enqueue`, `handle_host_request` and `daemon_service_to_fd` in
 * adb's source. The server reads a serial number as a pattern, such as `model:Pixel`, and reuses transport ids after a
 * restart. So a job's `Selector` only chooses among its own devices, and is never sent on.
 */

export type Selector =
  | { readonly by: 'serial'; readonly serial: string }
  | { readonly by: 'id'; readonly id: string }
  | { readonly by: 'type'; readonly type: string };

export type AdbRequest =
  | { readonly kind: 'aboutServer' | 'list' | 'track'; readonly command: string }
  | { readonly kind: 'aboutDevice'; readonly command: string; readonly selector: Selector }
  /** The next request is for that device. `tport` answers with its transport id. */
  | { readonly kind: 'switch'; readonly command: 'transport' | 'tport:serial'; readonly selector: Selector }
  /** The rest of the connection belongs to this service of the device. */
  | { readonly kind: 'service'; readonly command: string }
  | { readonly kind: 'refused' };

/** Whose network a job is in. `forward` and `reverse` always use that of the machine. */
export type NetworkOwner = 'machine' | 'job';

const ABOUT_DEVICE = /features|get-(?:state|serialno|devpath)|reconnect|list-forward|wait-for-[a-z-]{1,99}/;
const FORWARD = /forward:(?:norebind:)?tcp:\d{1,5};[!-~]{1,255}|killforward:tcp:\d{1,5}/;
const TO_DEVICE = new RegExp(
  `^host(?:-serial:(.{1,255}?)|-transport-id:(\\d{1,20})|-(usb|local))?:(${ABOUT_DEVICE.source}|(${FORWARD.source}))$`,
);
const SWITCH =
  /^host:(?:(?:transport|tport:serial):(.{1,255})|transport-id:(\d{1,20})|(?:transport-|tport:)(any|usb|local))$/;
/** The server aborts on a `reverse:` that it does not know. */
const REVERSE = /^reverse:(?:list-forward|killforward-all|killforward:[^;]+|(forward:[^;]+;tcp:\d{1,5}))$/;
/** `tcp` and `local…` are sockets of the device. `tcpip` is missing, because it opens a way around the relay. */
const SERVICES = new Set(
  `shell exec abb abb_exec sync framebuffer log jdwp track-jdwp track-app backup restore sideload sideload-host
  root unroot remount reboot reconnect enable-verity disable-verity
  tcp local localabstract localreserved localfilesystem`.split(/\s+/),
);

export function classifyRequest(text: string, network: NetworkOwner): AdbRequest {
  const [, general = ''] = /^host:(.+)$/.exec(text) ?? [];
  if (/^(?:version|host-features)$/.test(general)) return { kind: 'aboutServer', command: general };
  if (/^devices(?:-l)?$/.test(general)) return { kind: 'list', command: general };
  if (/^track-devices(?:-l)?$/.test(general)) return { kind: 'track', command: general };
  const switched = SWITCH.exec(text);
  if (switched !== null) {
    const command = general.startsWith('tport') ? 'tport:serial' : 'transport';
    return { kind: 'switch', command, selector: selectorOf(switched) };
  }
  const [toDevice, reverse] = [TO_DEVICE.exec(text), REVERSE.exec(text)];
  const usesPortOfMachine = (toDevice?.[5] ?? reverse?.[1]) !== undefined;
  if (usesPortOfMachine && network === 'job') return { kind: 'refused' };
  if (toDevice !== null) {
    const command = toDevice[4] ?? '';
    // The server lists those of all devices, whichever is selected.
    if (command === 'list-forward') return { kind: 'list', command };
    return { kind: 'aboutDevice', command, selector: selectorOf(toDevice) };
  }
  const [service = ''] = text.split(/[:,]/, 1);
  return reverse !== null || SERVICES.has(service) ? { kind: 'service', command: text } : { kind: 'refused' };
}

function selectorOf([, serial, id, type = 'any']: RegExpExecArray): Selector {
  if (serial !== undefined) return { by: 'serial', serial };
  return id === undefined ? { by: 'type', type } : { by: 'id', id };
}
