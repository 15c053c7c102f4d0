/**
 * Programs pass one object of options to several methods, for example to `submit` and then to `wait`. These options say
 * only how a call is made, so a method that has no use for one still does what it is asked to do.
 */
const SHARED: ReadonlySet<string> = new Set([
  'signal',
  'consistency',
  'idempotencyKey',
  'keyScope',
  'timeoutMs',
  'maxOutputBytes',
  'transferMs',
  'onSent',
  'follow',
]);

/**
 * These options change nothing for a method that is given an id or concerns the whole cluster, so it may ignore them.
 */
const SELECTING: ReadonlySet<string> = new Set(['project', 'attempt']);

/**
 * Refuses options that a method would otherwise ignore, such as misspelled ones.
 * @param others the options that the method does not read
 * @param request the query or body of the call, if it has one. An option that repeats one of its fields is accepted
 * @throws TypeError
 */
export function refuseUnknownOptions(others: object, request?: object): void {
  for (const [name, value] of Object.entries(others)) {
    if (value === undefined || SHARED.has(name)) continue;
    const isHarmless = request === undefined ? SELECTING.has(name) : Reflect.get(request, name) === value;
    if (!isHarmless) throw new TypeError(`there is no option ${name} here`);
  }
}

/**
 * Removes the shared options from a query whose remaining fields are all sent, so that the node refuses unknown ones.
 */
export function withoutSharedOptions<Query extends object>(query: Query): Query {
  const fields = Object.entries(query).filter(([name]) => name === 'consistency' || !SHARED.has(name));
  return Object.fromEntries(fields) as Query;
}
