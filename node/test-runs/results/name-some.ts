const NAMED = 10;

/** The first paths of a list, for a notice. */
export function nameSome(paths: Iterable<string>): string {
  const all = [...new Set(paths)].toSorted();
  const more = all.length > NAMED ? ` and ${all.length - NAMED} more` : '';
  return all.slice(0, NAMED).join(', ') + more;
}
