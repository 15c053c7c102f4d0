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
 * Returns the names of the options that a method ignores although they may be meant for it, such as misspelled ones.
 * @param others the options that the method does not read
 * @param request the query or body of the call, if it has one. An option that repeats one of its fields is not unknown
 */
export function unknownOptions(others: object, request?: object): readonly string[] {
  const unknown = Object.entries(others).filter(([name, value]) => {
    if (value === undefined || SHARED.has(name)) return false;
    return request === undefined ? !SELECTING.has(name) : Reflect.get(request, name) !== value;
  });
  return unknown.map(([name]) => name);
}

/**
 * Refuses unknown options. Only methods that have never ignored them may do so, and the others use `ignoreOptions`.
 * @throws TypeError
 */
export function refuseUnknownOptions(others: object, request?: object): void {
  const [name] = unknownOptions(others, request);
  if (name !== undefined) throw new TypeError(`there is no option ${name} here`);
}

/** Returns only the options that have one of these names. */
export function pickOptions<Options extends object>(
  options: Options,
  names: Readonly<Record<string, true>>,
): Partial<Options> {
  return Object.fromEntries(Object.entries(options).filter(([name]) => Object.hasOwn(names, name))) as Partial<Options>;
}

/**
 * Removes the `SHARED` options, except `consistency`, from a query. All other fields are sent, so that the node can
 * refuse unknown fields.
 */
export function withoutSharedOptions<Query extends object>(query: Query): Query {
  const fields = Object.entries(query).filter(([name]) => name === 'consistency' || !SHARED.has(name));
  return Object.fromEntries(fields) as Query;
}
