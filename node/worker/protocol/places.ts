/**
 * A place is a data folder during one boot of a machine, written as a hash. Only one process can run in a place, so a
 * credential that turns up in a new place has been moved, has survived a reboot, or is a copy.
 */

/**
 * Lists the place that the cluster has last accepted and those that the worker has been in since, separated by commas.
 * The current one comes last.
 */
export const PLACES_HEADER = 'quorate-places';
export const PLACES_MAX = 8;
export const PLACE_DIGITS = 16;

const PLACE = new RegExp(`^[0-9a-f]{${PLACE_DIGITS}}$`);

/** Returns the places of a header. There are none for a worker before version 0.5, and for a malformed header. */
export function parsePlaces(header: unknown): readonly string[] {
  const places = typeof header === 'string' ? header.split(',') : [];
  return places.length <= PLACES_MAX && places.every((place) => PLACE.test(place)) ? places : [];
}

/**
 * Appends the current place to the list. The first place is never dropped, because a worker that lacks its accepted
 * place is refused as a copy.
 */
export function withPlace(earlier: readonly string[], current: string): readonly string[] {
  if (earlier.at(-1) === current) return earlier;
  const places = [...earlier, current];
  return places.length > PLACES_MAX ? places.toSpliced(1, places.length - PLACES_MAX) : places;
}
