/**
 * Returns the values of a map in the order of their keys. Lists for clients need this: a table of the state is in the
 * order of insertion until its node restarts, so the table's order differs between members.
 */
export function valuesByKey<Value>(map: ReadonlyMap<string, Value>): Value[] {
  return [...map].toSorted(byKey).map(([, value]) => value);
}

/** Orders the entries of a map by their keys. */
export function byKey([one]: readonly [string, unknown], [other]: readonly [string, unknown]): number {
  return one < other ? -1 : 1;
}
