/**
 * The options that every method tolerates, because programs pass one object to several methods, such as `submit` and
 * `wait`. These options only say how a call is made, so ignoring one does not change what a method does.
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
 * The options that a method without a query or body may ignore. They change nothing for a method that is given an id or
 * concerns the whole cluster.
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
 * Removes the `SHARED` options, except `consistency`, from a query. All other fields are sent, so that the node can
 * refuse unknown fields.
 */
export function withoutSharedOptions<Query extends object>(query: Query): Query {
  const fields = Object.entries(query).filter(([name]) => name === 'consistency' || !SHARED.has(name));
  return Object.fromEntries(fields) as Query;
}
