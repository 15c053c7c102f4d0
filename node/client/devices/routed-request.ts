/** How an adb client names the device of a request. */
export type AdbRouteSelector =
  | { readonly by: 'serial'; readonly serial: string }
  | { readonly by: 'id'; readonly id: number }
  /** The type is `any`, `usb` or `local`. */
  | { readonly by: 'type'; readonly type: string };

export type RoutedRequest =
  /** The next request is for the selected device. `tport` is also answered with the device's transport id. */
  | { readonly kind: 'transport' | 'tport'; readonly selector: AdbRouteSelector }
  | { readonly kind: 'host'; readonly selector: AdbRouteSelector; readonly command: string }
  /** A service of a device, such as `shell:ls`. */
  | { readonly kind: 'service' };

const SWITCH =
  /^host:(?:(?:transport|tport:serial):(?<serial>.+)|transport-id:(?<id>\d{1,15})|(?:transport-|tport:)(?<type>any|usb|local))$/;
/** Matches a request to the server. Its serial number may end in a port, or be an IPv6 address in brackets. */
const TO_HOST =
  /^host(?:-serial:(?<serial>[^:[]*(?:\[[^\]]*\])?(?::\d+)?)|-transport-id:(?<id>\d{1,15})|-(?<type>usb|local))?:(?<command>.*)$/s;

/**
 * Parses only as much of a request as is needed to choose a device. The adb port of its job decides what is allowed.
 */
export function parseRoutedRequest(text: string): RoutedRequest {
  const switched = SWITCH.exec(text)?.groups;
  if (switched !== undefined)
    return { kind: text.startsWith('host:tport:') ? 'tport' : 'transport', selector: selectorOf(switched) };
  const toHost = TO_HOST.exec(text)?.groups;
  if (toHost === undefined) return { kind: 'service' };
  return { kind: 'host', selector: selectorOf(toHost), command: toHost['command'] ?? '' };
}

function selectorOf({ serial, id, type = 'any' }: Partial<Record<string, string>>): AdbRouteSelector {
  if (serial !== undefined) return { by: 'serial', serial };
  return id === undefined ? { by: 'type', type } : { by: 'id', id: Number(id) };
}
