// src/client/http/client-error.ts
/** A node refused the request. */
var ApiError = class extends Error {
	name = "ApiError";
	code;
	status;
	problem;
	/** The address of the node that answered. For a refused line of a batch, this is the path of the request. */
	url;
	constructor(problem, url) {
		super(problem.detail);
		this.code = problem.code;
		this.status = problem.status;
		this.problem = problem;
		this.url = url;
	}
	/** Whether the same request may succeed later, or at another node. */
	get retryable() {
		return [
			408,
			429,
			502,
			503,
			504
		].includes(this.status);
	}
};
const PROXY_CAUSES = {
	401: "it requires a login of its own",
	403: "its rules forbid the request",
	407: "it requires a user and a password",
	413: "raise its limit for the size of requests",
	414: "raise its limit for the length of URLs",
	431: "raise its limit for the size of headers",
	502: "it cannot reach a node",
	503: "it has no node that is ready",
	504: "no node has answered it in time"
};
/**
* Describes an answer that did not come from a node. Its body is left out, because a page may repeat the request's
* token.
*/
function describeProxyAnswer(host, status) {
	return `a proxy or another server at ${host} answered with ${status} instead of a node: ${PROXY_CAUSES[status] ?? "check the URL, and that it forwards requests without a login or a redirect"}`;
}
/** Returns whether a proxy has answered with 403 or 404, as an ingress does while its routes are being replaced. */
function isMisrouted(error) {
	return error instanceof ApiError && error.code === "badAnswer" && [403, 404].includes(error.status);
}
/** Returns whether a member has refused a request because it has no quorum. Such a request has had no effect. */
function isQuorumLoss(error) {
	return error instanceof ApiError && error.problem.limit?.name === "quorumLossMs";
}
/** No address answered. */
var UnreachableError = class extends Error {
	name = "UnreachableError";
	code = "noNodeReachable";
	failed;
	constructor(failed, options) {
		super(`no node is reachable: ${failed.map(({ url, reason }) => `${url} (${reason})`).join(", ")}`, options);
		this.failed = failed;
	}
};
/**
* The connection was lost after a request was sent that must not be sent twice. The request may or may not have taken
* effect.
*/
var OutcomeUnknownError = class extends Error {
	name = "OutcomeUnknownError";
	code = "outcomeUnknown";
	url;
	constructor(url, reason, options) {
		super(`lost the connection to ${url} before it responded (${reason}); the request may or may not have taken effect`, options);
		this.url = url;
	}
};
/** The response does not come from a Quorate node. */
var ProtocolError = class extends Error {
	name = "ProtocolError";
	code = "badAnswer";
};
/** Returns whether an error is an ApiError, UnreachableError, OutcomeUnknownError or ProtocolError. */
function isClientError(error) {
	return error instanceof ApiError || error instanceof UnreachableError || error instanceof OutcomeUnknownError || error instanceof ProtocolError;
}
// src/client/http/network-failure.ts
/** The codes with which Node's fetch fails before it writes a byte of the request. */
const UNSENT = {
	ECONNREFUSED: "connection refused",
	ENOTFOUND: "host not found",
	EAI_AGAIN: "temporary failure in name resolution",
	EHOSTUNREACH: "no route to host",
	ENETUNREACH: "network is unreachable",
	EADDRNOTAVAIL: "no local address to connect from",
	UND_ERR_CONNECT_TIMEOUT: "connection timed out"
};
const UNKNOWN_AUTHORITY = {
	reason: "its certificate is signed by an authority that this machine does not trust",
	next: "set NODE_EXTRA_CA_CERTS to a file with the certificate of that authority, or NODE_USE_SYSTEM_CA=1 if the system trusts it"
};
const NO_HTTPS = {
	reason: "it does not serve HTTPS",
	next: "use http:// instead of https:// in its address"
};
/** The codes with which Node's fetch fails during the TLS handshake, also before it writes a byte of the request. */
const HANDSHAKE = {
	DEPTH_ZERO_SELF_SIGNED_CERT: UNKNOWN_AUTHORITY,
	SELF_SIGNED_CERT_IN_CHAIN: UNKNOWN_AUTHORITY,
	UNABLE_TO_GET_ISSUER_CERT: UNKNOWN_AUTHORITY,
	UNABLE_TO_GET_ISSUER_CERT_LOCALLY: UNKNOWN_AUTHORITY,
	UNABLE_TO_VERIFY_LEAF_SIGNATURE: UNKNOWN_AUTHORITY,
	CERT_HAS_EXPIRED: {
		reason: "its certificate has expired",
		next: "renew the certificate in the files of the node, which needs no restart"
	},
	CERT_NOT_YET_VALID: {
		reason: "its certificate is not valid yet",
		next: "compare the clocks of both machines"
	},
	ERR_TLS_CERT_ALTNAME_INVALID: {
		reason: "its certificate is not valid for this host name",
		next: "use a name that is in the certificate, or add this one to the certificate"
	},
	ERR_SSL_WRONG_VERSION_NUMBER: NO_HTTPS,
	ERR_SSL_PACKET_LENGTH_TOO_LONG: NO_HTTPS
};
/** The `reason` of a request that has timed out. */
const TIMED_OUT$1 = "timed out waiting for a response";
const LOST = {
	ECONNRESET: "the connection was closed",
	EPIPE: "the connection was closed",
	UND_ERR_SOCKET: "the connection was closed",
	UND_ERR_HEADERS_TIMEOUT: TIMED_OUT$1,
	UND_ERR_BODY_TIMEOUT: "the response stalled"
};
/** Classifies an error of `fetch`. Browsers do not say why a fetch failed, so their failures count as `lost`. */
function failureOf(error) {
	if (error instanceof Error && error.name === "TimeoutError") return {
		kind: "lost",
		reason: TIMED_OUT$1,
		cause: error
	};
	const code = codeOf(error);
	const unsent = UNSENT[code];
	if (unsent !== void 0) return {
		kind: "unsent",
		reason: unsent,
		cause: error
	};
	const handshake = HANDSHAKE[code];
	if (handshake !== void 0) return {
		kind: "unsent",
		...handshake,
		cause: error
	};
	return {
		kind: "lost",
		reason: LOST[code] ?? messageOf(error),
		cause: error
	};
}
/**
* Returns the code of an error, or an empty string. Node's fetch hides the code behind one or two causes, and behind an
* AggregateError if the host has several addresses.
*/
function codeOf(error) {
	for (let cause = error, depth = 0; cause instanceof Error && depth < 4; cause = cause.cause, depth += 1) {
		if ("code" in cause && typeof cause.code === "string") return cause.code;
		if (cause instanceof AggregateError) return codeOf(cause.errors[0]);
	}
	return "";
}
function messageOf(error) {
	if (!(error instanceof Error)) return "no response";
	return error.cause instanceof Error && error.cause.message !== "" ? error.cause.message : error.message;
}
// src/client/http/read-body.ts
/**
* Reads the body of a response as JSON.
* @throws ProtocolError if it is not JSON
*/
async function readJson(response) {
	const text = await response.text();
	try {
		return JSON.parse(text);
	} catch (error) {
		throw new ProtocolError(`the response of ${response.url} is not JSON`, { cause: error });
	}
}
/** Reads and drops an answer without content, so that its connection can be used again. */
async function readNothing(response) {
	await response.arrayBuffer();
}
/** Yields the bytes of a response as they arrive. Leaving the loop ends the request. */
async function* readChunks(response) {
	if (response.body === null) return;
	const reader = response.body.getReader();
	let ended = false;
	try {
		for (;;) {
			const { done, value } = await reader.read();
			if (done) {
				ended = true;
				return;
			}
			yield value;
		}
	} finally {
		if (!ended) await reader.cancel().catch(() => void 0);
	}
}
// src/client/http/unknown-options.ts
/**
* The options that every method tolerates, because programs pass one object to several methods, such as `submit` and
* `wait`. These options only say how a call is made, so ignoring one does not change what a method does.
*/
const SHARED = /* @__PURE__ */ new Set([
	"signal",
	"consistency",
	"idempotencyKey",
	"keyScope",
	"timeoutMs",
	"maxOutputBytes",
	"transferMs",
	"onSent",
	"follow"
]);
/**
* The options that a method without a query or body may ignore. They change nothing for a method that is given an id or
* concerns the whole cluster.
*/
const SELECTING = /* @__PURE__ */ new Set(["project", "attempt"]);
/**
* Refuses options that a method would otherwise ignore, such as misspelled ones.
* @param others the options that the method does not read
* @param request the query or body of the call, if it has one. An option that repeats one of its fields is accepted
* @throws TypeError
*/
function refuseUnknownOptions(others, request) {
	for (const [name, value] of Object.entries(others)) {
		if (value === void 0 || SHARED.has(name)) continue;
		if (!(request === void 0 ? SELECTING.has(name) : Reflect.get(request, name) === value)) throw new TypeError(`there is no option ${name} here`);
	}
}
/**
* Removes the `SHARED` options, except `consistency`, from a query. All other fields are sent, so that the node can
* refuse unknown fields.
*/
function withoutSharedOptions(query) {
	const fields = Object.entries(query).filter(([name]) => name === "consistency" || !SHARED.has(name));
	return Object.fromEntries(fields);
}
// src/client/http/calls.ts
/** The length of one long poll. Some proxies end requests that are silent for a minute. */
const POLL_MS = 3e4;
/**
* The length of a poll that repeats a failed one. It is short, because a proxy that cuts connections early would
* otherwise let no poll be answered.
*/
const REPEATED_POLL_MS = 500;
/** How long the error of a broken download may be delayed to find its cause. */
const TOKEN_CHECK_MS = 2e3;
/** Calls endpoints by their `METHOD PATH`. All methods throw the errors of client-error.ts. */
var Calls = class {
	transport;
	reconnectMs;
	warn;
	constructor(transport, { reconnectMs, warn }) {
		this.warn = warn;
		this.transport = transport;
		this.reconnectMs = reconnectMs;
	}
	call(name, ...request) {
		return this.transport.send(toRequest(name, ...request), readAnswer);
	}
	/** Repeats a long poll until `isOver` accepts its answer or the time has passed. */
	async poll(name, id, isOver, { timeoutMs, signal, ...others }) {
		refuseUnknownOptions(others);
		const endsAt = timeoutMs === void 0 ? Infinity : performance.now() + timeoutMs;
		const nextPoll = (longestMs) => {
			const waitsMs = Math.round(Math.min(longestMs, Math.max(0, endsAt - performance.now())));
			return toRequest(name, {
				params: { id },
				query: { timeout: `${waitsMs}ms` },
				waitsMs,
				signal
			});
		};
		try {
			for (;;) {
				let tries = 0;
				const request = {
					...nextPoll(POLL_MS),
					get path() {
						tries += 1;
						return nextPoll(tries === 1 ? POLL_MS : REPEATED_POLL_MS).path;
					},
					unreachableMs: this.reconnectMs,
					awaitsQuorumUntil: endsAt
				};
				const value = await this.transport.send(request, readJson);
				if (isOver(value) || performance.now() >= endsAt) return value;
			}
		} catch (error) {
			if (!isQuorumLoss(error)) throw error;
			const stale = toRequest(name === "GET /v1/jobs/:id/wait" ? "GET /v1/jobs/:id" : "GET /v1/groups/:id", {
				params: { id },
				query: { consistency: "stale" },
				signal
			});
			const value = await this.transport.send(stale, readJson).catch(() => null);
			signal?.throwIfAborted();
			if (value === null || isOver(value)) throw error;
			return value;
		}
	}
	/** Returns the bytes of a response as they arrive. Reading them throws UnreachableError if the connection breaks. */
	bytes(name, ...request) {
		return this.bytesFrom(0, name, ...request);
	}
	/** Works like `bytes`, but skips the bytes before the offset. */
	async bytesFrom(offset, name, ...request) {
		const sent = toRequest(name, ...request);
		const range = offset > 0 && { range: `bytes=${offset - 1}-` };
		const headers = {
			...sent.headers,
			accept: "application/octet-stream",
			...range
		};
		const response = await this.transport.send({
			...sent,
			headers
		}, (answer) => answer);
		return this.#read(response, response.status === 206 ? 1 : offset, sent.signal);
	}
	async *#read(response, skippedBytes, signal) {
		try {
			let skip = skippedBytes;
			for await (const chunk of readChunks(response)) {
				if (chunk.length > skip) yield chunk.subarray(skip);
				skip = Math.max(0, skip - chunk.length);
			}
		} catch (error) {
			signal?.throwIfAborted();
			this.transport.leave(response.url);
			await this.#expectValidToken(signal);
			throw new UnreachableError([{
				url: response.url,
				reason: failureOf(error).reason
			}], { cause: error });
		}
	}
	/**
	* Finds out whether a download broke because of its token. When a token expires or is revoked, the node just closes
	* the connection, because a stream of bytes cannot carry an error.
	* @throws ApiError if the token is no longer valid
	*/
	async #expectValidToken(signal) {
		if (this.transport.address.token === null) return;
		const request = toRequest("GET /v1/tokens/can-i", {
			query: { scope: "blobs:read" },
			signal: AbortSignal.any([AbortSignal.timeout(TOKEN_CHECK_MS), ...signal === void 0 ? [] : [signal]])
		});
		await this.transport.send({
			...request,
			unreachableMs: 0
		}, readNothing).catch((error) => {
			if (error instanceof ApiError && error.status === 401) throw error;
		});
	}
};
/**
* Builds the HTTP request for an endpoint.
* @param name the endpoint, as `METHOD PATH`
*/
function toRequest(name, ...[request]) {
	const { params, query, body, idempotencyKey, waitsMs, repeat, signal, ...others } = request ?? {};
	refuseUnknownOptions(others, query ?? {});
	const [method, path] = name.split(" ");
	const isSafe = method === "GET" || method === "HEAD" || method === "PUT" || idempotencyKey !== void 0;
	const text = body === void 0 ? void 0 : JSON.stringify(body);
	return {
		method,
		path: fillPath(path, params) + formatQuery(query),
		headers: {
			...text === void 0 ? {} : { "content-type": "application/json" },
			...idempotencyKey === void 0 ? {} : { "idempotency-key": idempotencyKey }
		},
		...text === void 0 ? {} : { body: () => text },
		...waitsMs === void 0 ? {} : { waitsMs },
		repeat: repeat ?? (isSafe ? "always" : "unsent"),
		signal
	};
}
function fillPath(path, params = {}) {
	return path.replaceAll(/:(\w+)|\*/g, (part, name) => {
		if (name !== void 0) return encodeURIComponent(checkedForUrl(name, String(params[name])));
		return checkedForUrl("path", params[part] ?? "").split("/").map(encodeURIComponent).join("/");
	});
}
/** Returns the query string with its `?`, or an empty string if no field is given. */
function formatQuery(fields = {}) {
	const query = new URLSearchParams();
	for (const [name, value] of Object.entries(fields)) {
		if (value === void 0 || value === null) continue;
		const items = typeof value === "object" ? value : [value];
		for (const item of items) query.append(name, checkedForUrl(name, String(item)));
	}
	const text = query.toString();
	return text === "" ? "" : `?${text}`;
}
/**
* Returns the value unchanged if it can be encoded in a URL.
* @throws TypeError for an unpaired surrogate, which a URL would turn into another character before the node could
* refuse it
*/
function checkedForUrl(name, value) {
	if (/\p{Cs}/u.test(value)) throw new TypeError(`${name} must not contain an unpaired surrogate`);
	return value;
}
/**
* Returns the values of the query parameter `label`.
* @throws TypeError for a `Map`, which would look like no filter at all
*/
function labelsIn(labels = {}, label = []) {
	if (labels instanceof Map) throw new TypeError("labels must be a plain object, not a Map");
	return [label ?? [], Object.entries(labels).map(([name, value]) => `${name}=${value}`)].flat();
}
async function readAnswer(response) {
	if (response.status !== 204) return await readJson(response);
	await readNothing(response);
}
// src/base/plain-value.ts
/**
* Strips what environment files add to a value: a carriage return if they were written on Windows, and quotation marks
* if they are read without a shell.
*/
function plainValue(text) {
	const line = text.replace(/[\r\n]+$/, "");
	return /^(["'])(.*)\1$/.exec(line)?.[2] ?? line;
}
// src/client/http/find-cluster.ts
const DEFAULT_URL = "http://127.0.0.1:8750";
/**
* Returns the addresses and the token for a client that was given none. They come from QUORATE_URL and QUORATE_TOKEN,
* which every job has in its environment. Without that address, a web page uses its origin, and a program the default
* port of this machine.
*/
function findCluster({ process, location } = globalThis) {
	const urls = splitAddresses(plainValue(process?.env?.["QUORATE_URL"] ?? ""));
	const token = plainValue(process?.env?.["QUORATE_TOKEN"] ?? "");
	if (urls.length === 0) urls.push(location?.origin.startsWith("http") === true ? location.origin : DEFAULT_URL);
	return {
		urls,
		token: token === "" ? null : token
	};
}
/** Splits a list of addresses that are separated by commas. */
function splitAddresses(text) {
	return text.split(",").map((url) => url.trim()).filter((url) => url !== "");
}
// src/async/sleep.ts
/**
* Waits for this time.
* @throws the reason of the signal, as soon as it aborts
*/
async function sleep(ms, options = {}) {
	await sleepOrAbort(ms, options);
	options.signal?.throwIfAborted();
}
/** Waits for this time, or until the signal aborts. It never throws. */
function sleepOrAbort(ms, { signal, ref = true }) {
	return new Promise((resolve) => {
		if (signal?.aborted === true) return resolve();
		const wake = () => {
			clearTimeout(timer);
			signal?.removeEventListener("abort", wake);
			resolve();
		};
		const timer = setTimeout(wake, ms);
		if (!ref) timer.unref?.();
		signal?.addEventListener("abort", wake);
	});
}
// src/base/backoff.ts
/**
* The limit on the exponent. Without it, the power would overflow to Infinity, and a delay of zero would become NaN.
*/
const MAX_DOUBLINGS = 52;
/**
* Returns a delay that doubles with each retry, up to a maximum. `apply` uses it, so its results must not change.
* @param retries the number of earlier retries, which is 0 for the first delay
*/
function backoffMs(retries, { minMs, maxMs }) {
	return Math.min(maxMs, minMs * 2 ** Math.min(retries, MAX_DOUBLINGS));
}
/** Reduces a delay by a random amount of up to half, so that clients that fail together do not retry together. */
function withJitter(ms, random) {
	return ms * (.5 + random() / 2);
}
// src/base/errors.ts
/** A bug: an invariant of the program does not hold. */
var AssertionError = class extends Error {
	name = "AssertionError";
};
/** Marks a branch that the types rule out, such as the default of an exhaustive `switch`. */
function unreachable(value) {
	throw new AssertionError(`unexpected ${JSON.stringify(value)}`);
}
// src/client/http/transport.ts
/**
* The default timeouts. A node reports after 30 s that it found no leader. That error is more helpful than a timeout,
* so `answerTimeoutMs` is longer.
*/
const DEFAULTS = {
	answerTimeoutMs: 4e4,
	busyMs: 15e3,
	unreachableMs: 2e3
};
/**
* The minimum number of tries, because behind a load balancer several tries may hang at the same dead member. It does
* not apply if a node has answered that it is busy, or if the caller shortens `unreachableMs`.
*/
const TRIES_MIN = 5;
/**
* The shortest timeout of a further try at an address that has timed out. It is short, so that a frozen node is
* reported soon.
*/
const SHORT_TRY_MS = 1500;
/** The factor by which `sendsMs` grows after each timeout. */
const SENDS_GROWTH = 4;
const FIRST_PAUSE_MS = 50;
const LAST_PAUSE_MS = 1e3;
/** The longest body of an error that is read. */
const PROBLEM_MAX_CHARACTERS = 65536;
/** Sends requests to the node that answered last, and to the next one while that is unreachable. */
var Transport = class {
	#urls;
	#token;
	#fetch;
	#options;
	#current = 0;
	#wasServed = false;
	#onQuorumWait;
	/** @throws TypeError when there is no address, one is not a URL, or an option is unknown */
	constructor(options) {
		const { urls, token, fetch, onQuorumWait, answerTimeoutMs, busyMs, unreachableMs, ...others } = options;
		refuseUnknownOptions(others);
		if (urls.length === 0) throw new TypeError("a client needs the address of a node");
		this.#urls = urls.map(baseUrl);
		this.#token = token ?? null;
		this.#fetch = fetch ?? globalThis.fetch.bind(globalThis);
		this.#onQuorumWait = onQuorumWait;
		this.#options = {
			answerTimeoutMs: answerTimeoutMs ?? DEFAULTS.answerTimeoutMs,
			busyMs: busyMs ?? DEFAULTS.busyMs,
			unreachableMs: unreachableMs ?? DEFAULTS.unreachableMs
		};
	}
	/** The URL at which the next request starts, and the token, for callers that open a WebSocket themselves. */
	get address() {
		return {
			url: this.#urls[this.#current] ?? "",
			token: this.#token
		};
	}
	/**
	* The `awaitsQuorumUntil` of a followed stream. Such a stream waits for a quorum indefinitely, but only once the
	* cluster has served this client. Before that it fails like other requests.
	*/
	get followsUntil() {
		return this.#wasServed ? Infinity : void 0;
	}
	/**
	* Sends a request, and returns what `read` makes of the first answer with status 2xx. A connection that breaks while
	* `read` runs counts as lost.
	* @throws ApiError, UnreachableError, OutcomeUnknownError, ProtocolError, or the signal's reason
	*/
	async send(request, read) {
		const failed = /* @__PURE__ */ new Map();
		const { unreachableMs = this.#options.unreachableMs, busyMs = this.#options.busyMs, awaitsQuorumUntil } = request;
		const timeouts = /* @__PURE__ */ new Map();
		let givesUpAt;
		let busy = null;
		let outage = null;
		const first = this.#current;
		for (let tries = 1;; tries += 1) {
			const position = (first + tries - 1) % this.#urls.length;
			const url = this.#urls[position] ?? "";
			const missed = timeouts.get(url) ?? 0;
			const result = await this.#try(url, request, read, this.#timeFor(request, missed, givesUpAt));
			if (result.kind === "answered") {
				if (tries > 1) this.#current = position;
				this.#wasServed = true;
				return result.value;
			}
			this.leave(url);
			timeouts.set(url, result.kind === "lost" && result.reason === "timed out waiting for a response" ? missed + 1 : 0);
			givesUpAt ??= performance.now() + unreachableMs;
			if (request.repeat !== "always") refuseRepetition(result, url);
			if (result.kind === "busy" && awaitsQuorumUntil !== void 0 && isQuorumLoss(result.error)) {
				outage = {
					error: result.error,
					tries,
					until: awaitsQuorumUntil
				};
				givesUpAt = performance.now() + unreachableMs;
			} else if (result.kind === "busy") {
				if (busy === null) givesUpAt = Math.max(givesUpAt, performance.now() + busyMs);
				busy = result.error;
			} else failed.set(url, failedAddress(url, result));
			if (tries < this.#urls.length) continue;
			if (outage !== null && tries - outage.tries < this.#urls.length) {
				this.#onQuorumWait?.();
				this.#onQuorumWait = void 0;
				if (performance.now() >= outage.until) throw outage.error;
			} else if (performance.now() >= givesUpAt) {
				if (busy !== null && busy.code !== "badAnswer" || tries >= TRIES_MIN || unreachableMs < DEFAULTS.unreachableMs) throw busy ?? new UnreachableError([...failed.values()]);
			}
			if (tries % this.#urls.length === 0) await sleepBeforeRetry(tries / this.#urls.length, request.signal);
		}
	}
	/**
	* Makes further requests start at another node.
	* @param url the address of a node that has failed, or the URL of its response
	*/
	leave(url) {
		if (`${url}/`.startsWith(`${this.address.url}/`)) this.#current = (this.#current + 1) % this.#urls.length;
	}
	/**
	* Returns the timeout of one try, in milliseconds.
	* @param timeouts how many times in a row this request has timed out at the address
	*/
	#timeFor({ waitsMs = 0, sendsMs = 0 }, timeouts, givesUpAt = Infinity) {
		const leftMs = timeouts === 0 ? Infinity : Math.max(SHORT_TRY_MS, givesUpAt - performance.now());
		return waitsMs + sendsMs * SENDS_GROWTH ** timeouts + Math.min(leftMs, this.#options.answerTimeoutMs);
	}
	async #try(url, request, read, timeoutMs) {
		request.signal?.throwIfAborted();
		const deadline = new AbortController();
		const expire = () => deadline.abort(new DOMException(TIMED_OUT$1, "TimeoutError"));
		let timer = setTimeout(expire, timeoutMs);
		let isOver = false;
		const progressed = () => {
			clearTimeout(timer);
			if (!isOver) timer = setTimeout(expire, Math.max(timeoutMs, this.#options.answerTimeoutMs));
		};
		const signals = request.signal === void 0 ? [deadline.signal] : [deadline.signal, request.signal];
		try {
			const response = await this.#fetch(url + request.path, {
				method: request.method,
				headers: this.#headers(request),
				signal: AbortSignal.any(signals),
				redirect: "error",
				...request.body === void 0 ? {} : {
					body: request.body(progressed),
					duplex: "half"
				}
			});
			if (timeoutMs < this.#options.answerTimeoutMs) progressed();
			if (response.ok && isPage(response) && request.headers?.["accept"] !== "application/octet-stream") {
				await response.body?.getReader().cancel();
				throw new ProtocolError(describeProxyAnswer(new URL(url).host, response.status));
			}
			if (response.ok) return {
				kind: "answered",
				value: await read(response)
			};
			const error = new ApiError(await readProblem(response, request.method, url), url);
			if (error.retryable || this.#wasServed && isMisrouted(error)) return {
				kind: "busy",
				error
			};
			throw error;
		} catch (error) {
			request.signal?.throwIfAborted();
			if (error instanceof ApiError || error instanceof ProtocolError) throw error;
			return failureOf(error);
		} finally {
			isOver = true;
			clearTimeout(timer);
		}
	}
	#headers(request) {
		return {
			accept: "application/json",
			...this.#token === null ? {} : { authorization: `Bearer ${this.#token}` },
			...request.headers
		};
	}
};
/**
* Checks that a request that is not safe to repeat has had no effect.
* @throws OutcomeUnknownError or ApiError unless that is certain
*/
function refuseRepetition(result, url) {
	switch (result.kind) {
		case "busy":
			if (isQuorumLoss(result.error)) return;
			throw result.error;
		case "lost": throw new OutcomeUnknownError(url, result.reason, { cause: result.cause });
		case "unsent": return;
		default: unreachable(result);
	}
}
/**
* Normalises the address of a node. `HOST:PORT` means `http://HOST:PORT`.
* @throws TypeError if it is not a plain http or https URL
*/
function baseUrl(text) {
	const url = new URL(/^[a-z][a-z0-9+.-]*:\/\//i.test(text) ? text : `http://${text}`);
	const shown = shownAddress(text);
	if (url.protocol !== "http:" && url.protocol !== "https:") throw new TypeError(`${shown} is not an http or https URL`);
	if (url.username !== "" || url.search !== "" || url.hash !== "") throw new TypeError(`${shown} must consist only of scheme, host, port and path`);
	return `${url.origin}${url.pathname.replace(/\/+$/, "")}`;
}
/** Masks what may be a password or a token in an invalid address, because the message may end up in a log. */
function shownAddress(text) {
	return text.replace(/^([a-z][a-z0-9+.-]*:\/\/)?.*@/is, "$1***@").replace(/([?#]).*/s, "$1***");
}
/** Codes for answers to HEAD, which have no body. */
const CODES_BY_STATUS = {
	401: "unauthenticated",
	403: "forbidden",
	404: "notFound",
	429: "tooManyRequests",
	503: "overloaded"
};
/** Returns whether the response is HTML. A node's API sends HTML only as the content of a downloaded file. */
function isPage({ headers }) {
	return headers.get("content-type")?.startsWith("text/html") === true;
}
/** Reads the problem that a node reports. A proxy may answer with anything. */
async function readProblem(response, method, url) {
	const { status } = response;
	const problem = parseProblem((await response.text().catch(() => "")).slice(0, PROBLEM_MAX_CHARACTERS));
	const fallback = response.statusText === "" ? `status ${status}` : response.statusText;
	const code = problem?.code ?? (method === "HEAD" && !isPage(response) ? CODES_BY_STATUS[status] : void 0);
	return {
		...problem,
		type: problem?.type ?? "about:blank",
		title: problem?.title ?? fallback,
		status,
		code: code ?? "badAnswer",
		detail: problem?.detail ?? (code === void 0 ? describeProxyAnswer(new URL(url).host, status) : fallback)
	};
}
function parseProblem(text) {
	try {
		const value = JSON.parse(text);
		return typeof value === "object" && value !== null && "code" in value && typeof value.code === "string" ? value : null;
	} catch {
		return null;
	}
}
function failedAddress(url, { reason, next }) {
	return {
		url,
		reason,
		...next === void 0 ? {} : { next }
	};
}
/**
* Waits before the next round of tries. The delay grows with each round and has jitter, so that not all clients return
* to a restarted node at once.
*/
async function sleepBeforeRetry(round, signal) {
	await sleep(withJitter(backoffMs(round - 1, {
		minMs: FIRST_PAUSE_MS,
		maxMs: LAST_PAUSE_MS
	}), Math.random), { signal });
}
// src/client/http/unencrypted-token.ts
/**
* Returns a warning about the first address to which the token would cross a network unencrypted, or null.
* @throws TypeError if an address is not a URL
*/
function unencryptedToken({ urls, token = null }, { process } = globalThis) {
	if (token === null) return null;
	const url = urls.map(baseUrl).find((each) => each.startsWith("http:") && !isThisMachine(new URL(each).hostname));
	if (url === void 0 || ownNodes(process?.env ?? {}).includes(url)) return null;
	return `the token is sent to ${url} unencrypted, so others on the network can read it: use https://, which a node serves with --http-tls-cert and --http-tls-key`;
}
/**
* Prints the warning about an unencrypted token. It does nothing in browsers, which already mark a page as insecure.
*/
function printWarning(message) {
	if (printed) return;
	printed = true;
	const { process } = globalThis;
	process?.emitWarning?.(message, {
		type: "QuorateWarning",
		code: "QUORATE_UNENCRYPTED_TOKEN"
	});
}
/** A process prints the warning once, however many clients it creates. */
let printed = false;
/** Returns whether a host is this machine. That includes the unspecified address, whose requests reach this machine. */
function isThisMachine(hostname) {
	return /^(127(\.\d+){3}|(.*\.)?localhost|\[::1\]|0\.0\.0\.0|\[::\])$/.test(hostname);
}
/** Returns the addresses that a job was given, which are those of the node that started it on the same machine. */
function ownNodes(env) {
	return env["QUORATE_JOB_ID"] === void 0 ? [] : splitAddresses(env["QUORATE_URL"] ?? "").map(baseUrl);
}
// src/async/semaphore.ts
/** Limits concurrency; waiting callers run in the order of their calls. */
var Semaphore = class {
	#places;
	#waiting = /* @__PURE__ */ new Set();
	#taken = 0;
	constructor(places) {
		this.#places = places;
	}
	/**
	* Runs the work once enough places are free.
	* @param weight the number of places that the work needs; work that needs more than there are runs alone
	*/
	async run(work, weight = 1) {
		if (!this.#tryTake(weight)) await this.#wait(weight);
		try {
			return await work();
		} finally {
			this.#release(weight);
		}
	}
	/**
	* Waits for one place, for work that is not a single function.
	* @returns a function that frees the place; further calls of it do nothing
	* @throws the reason of the signal
	*/
	async acquire(signal) {
		signal?.throwIfAborted();
		if (!this.#tryTake(1)) await this.#wait(1, signal);
		let isHeld = true;
		return () => {
			if (isHeld) this.#release(1);
			isHeld = false;
		};
	}
	#tryTake(weight) {
		if (this.#waiting.size > 0 || !this.#hasRoom(weight)) return false;
		this.#taken += weight;
		return true;
	}
	#wait(weight, signal) {
		return new Promise((resolve, reject) => {
			const admit = () => {
				signal?.removeEventListener("abort", leave);
				resolve();
			};
			const leave = () => {
				this.#waiting.delete(waiter);
				reject(signal?.reason);
			};
			const waiter = {
				weight,
				admit
			};
			this.#waiting.add(waiter);
			signal?.addEventListener("abort", leave, { once: true });
		});
	}
	#release(weight) {
		this.#taken -= weight;
		for (const waiter of this.#waiting) {
			if (!this.#hasRoom(waiter.weight)) break;
			this.#waiting.delete(waiter);
			this.#taken += waiter.weight;
			waiter.admit();
		}
	}
	#hasRoom(weight) {
		return this.#taken === 0 || this.#taken + weight <= this.#places;
	}
};
// src/base/ids.ts
const UUID = /^[0-9a-f]{8}-[0-9a-f]{4}-[0-9a-f]{4}-[0-9a-f]{4}-[0-9a-f]{12}$/;
function isJobId(text) {
	return UUID.test(text);
}
/** The ids that build tools may choose for their builds. They occur in paths and labels. */
const INVOCATION_ID = /^[A-Za-z0-9][A-Za-z0-9._-]{0,127}$/;
// src/api/views/attempt-times.ts
/**
* Returns the times of the last attempt that has started, or null if none has. Wherever the duration of a job is shown,
* it is the duration of this attempt.
*/
function lastAttemptTimes(attempts) {
	const { startedAt = null, endedAt = null } = attempts.findLast((attempt) => attempt.startedAt !== null) ?? {};
	return startedAt === null ? null : {
		startedAt,
		endedAt
	};
}
// src/api/wording/pipeline-number.ts
/**
* Returns a name such as `shop#12`, or null if the pipeline has no number. The project is always included: a shell
* would drop a bare `#12` as a comment, and the command would act on the last pipeline.
*/
function pipelineName({ project, number }) {
	return number === void 0 ? null : `${project}#${number}`;
}
/** Returns a label such as `shop#12 Add gift cards`. It is empty if only the id of the pipeline is known. */
function pipelineLabel(pipeline) {
	return `${pipelineName(pipeline) ?? ""} ${pipeline.title ?? pipeline.name ?? pipeline.ref ?? ""}`.trim();
}
// src/client/job-tree/tree-node.ts
const NO_CHILDREN = {
	nodes: [],
	folded: null
};
/** The defaults of the fields that only some kinds of nodes have. */
const TREE_NODE_DEFAULTS = {
	detail: null,
	startedAt: null,
	finishedAt: null,
	counts: {},
	group: null,
	children: null
};
/** The number of characters of the command that serve as the name of a job without one. */
const COMMAND_LENGTH = 60;
const JOB_TREE_LIMITS = {
	/** A level with more nodes is folded, and then shows at most this many. */
	levelNodes: 30,
	/** How many items of one list are read to count them. */
	countedItems: 1e3,
	/** The number of nodes whose children are loaded for a whole tree. A job takes five requests. */
	expandedNodes: 500,
	/** The number of nodes whose children are loaded at the same time. */
	expandedAtOnce: 4
};
const FAILED_JOB_STATES = [
	"failed",
	"timedOut",
	"lost",
	"expired"
];
const RUNNING_JOB_STATES = ["assigned", "running"];
const FAILED = [...FAILED_JOB_STATES, "incomplete"];
const RUNNING = RUNNING_JOB_STATES;
function jobNode(job) {
	const { id, project, spec, state, attempts, exitCode, signal, reason, group, finalAt } = job;
	const end = finalAt === null ? [] : [signal ?? describeExit(exitCode), reason];
	const lastAttempt = lastAttemptTimes(attempts);
	return {
		...TREE_NODE_DEFAULTS,
		kind: "job",
		id,
		project,
		state,
		group,
		name: spec.name ?? spec.command.join(" ").slice(0, COMMAND_LENGTH),
		detail: joinDetails([...end, describeAttempts(attempts.length)]),
		startedAt: lastAttempt?.startedAt ?? null,
		finishedAt: finalAt,
		...lastAttempt && { lastAttempt }
	};
}
function groupNode({ id, project, name, state, counts, cancelledBy, createdAt, finishedAt }) {
	return {
		...TREE_NODE_DEFAULTS,
		kind: "group",
		id,
		project,
		name,
		state,
		finishedAt,
		detail: cancelledBy === null ? null : `cancelled by ${cancelledBy}`,
		startedAt: createdAt,
		counts: withoutZeros(counts)
	};
}
function pipelineNode(pipeline) {
	const { id, project, name, ref, status, problem, counts, createdAt, finishedAt } = pipeline;
	return {
		...TREE_NODE_DEFAULTS,
		kind: "pipeline",
		id,
		project,
		finishedAt,
		name: name ?? ref,
		...pipeline.number !== void 0 && { label: pipelineLabel(pipeline) },
		state: status,
		detail: problem,
		startedAt: createdAt,
		counts: withoutZeros(counts)
	};
}
function testRunNode(run) {
	const { id, project, suite, state, problem, counts, openTests, group, startedAt, finishedAt } = run;
	return {
		...TREE_NODE_DEFAULTS,
		kind: "testRun",
		id,
		project,
		state,
		group,
		startedAt,
		finishedAt,
		name: suite,
		detail: problem,
		counts: withoutZeros({
			...counts,
			open: openTests ?? 0
		})
	};
}
function buildNode(build) {
	const { id, project, command, state, exitCode, actions, cacheHits, startedAt, finishedAt } = build;
	return {
		...TREE_NODE_DEFAULTS,
		kind: "build",
		id,
		project,
		state,
		startedAt,
		finishedAt,
		name: command,
		detail: describeExit(exitCode),
		counts: withoutZeros({
			actions: actions ?? 0,
			cached: cacheHits ?? 0
		})
	};
}
function describeExit(exitCode) {
	return exitCode === null || exitCode === 0 ? null : `exit code ${exitCode}`;
}
function describeAttempts(attempts) {
	return attempts > 1 ? `attempt ${attempts}` : null;
}
function joinDetails(details) {
	return details.filter((detail) => detail !== null).join(", ") || null;
}
function withoutZeros(counts) {
	return Object.fromEntries(Object.entries(counts).filter(([, count]) => count > 0));
}
/**
* Folds a level that is too large. It keeps the nodes that have failed, then those that are running, then those that
* are not jobs, and shows them in their given order.
*/
function foldLevel(all, unread = "none") {
	const { levelNodes } = JOB_TREE_LIMITS;
	if (all.length <= levelNodes && unread === "none") return {
		nodes: all,
		folded: null
	};
	const wanted = [
		all.filter(hasFailed),
		all.filter(isRunning),
		all.filter(({ kind }) => kind !== "job")
	];
	const shown = new Set([...new Set(wanted.flat())].slice(0, levelNodes));
	const counts = typeof unread === "string" ? countStates(all) : { ...unread };
	for (const { state } of shown) counts[state] = (counts[state] ?? 0) - 1;
	return {
		nodes: all.filter((node) => shown.has(node)),
		folded: {
			counts: withoutZeros(counts),
			more: unread === "some"
		}
	};
}
function hasFailed({ kind, state, counts }) {
	return kind === "group" ? FAILED.some((failed) => failed in counts) : FAILED.includes(state);
}
function isRunning({ kind, state }) {
	return kind === "group" ? state !== "finished" : RUNNING.includes(state);
}
function countStates(nodes) {
	const counts = {};
	for (const { state } of nodes) counts[state] = (counts[state] ?? 0) + 1;
	return counts;
}
// src/client/job-tree/job-tree-client.ts
const { countedItems, levelNodes, expandedNodes, expandedAtOnce } = JOB_TREE_LIMITS;
const NOTHING = {
	items: [],
	nextCursor: null
};
const STATUS_ORDER = [
	"running",
	"ready",
	"failed",
	"canceled",
	"manual",
	"blocked",
	"success"
];
/**
* Reads the job tree: pipelines with their stages and jobs, and what these have started. The tree is read with several
* requests, so it is not a consistent snapshot.
*/
var JobTreeClient = class {
	#clients;
	constructor(clients) {
		this.#clients = clients;
	}
	/** Returns the pipeline, job, group, test run or build with this whole id, without its children, or null. */
	async find(id, { project, ...call } = {}) {
		const { jobs, groups, pipelines, testRuns, invocations } = this.#clients;
		const withUuid = [
			() => jobs.get(id, call).then(jobNode),
			() => pipelines.get(id, call).then(pipelineNode),
			() => groups.get(id, call).then(groupNode),
			() => testRuns.get(id, call).then(testRunNode)
		];
		const build = () => invocations.get(id, {
			project,
			...call
		}).then(buildNode);
		for (const read of [...isJobId(id) ? withUuid : [], ...INVOCATION_ID.test(id) ? [build] : []]) {
			const node = await ifKnown(read());
			if (node !== null) return node;
		}
		return null;
	}
	/** Loads the level below a node. For a pipeline, the level includes the jobs of all its stages. */
	async children(node, call = {}) {
		const { id, project, group } = node;
		if (id === null) return node.children ?? NO_CHILDREN;
		switch (node.kind) {
			case "pipeline": return this.#ofPipeline(id, project, call);
			case "job": return this.#ofJob(id, node, call);
			case "group": return this.#ofGroup(id, call);
			case "testRun": return group === null ? NO_CHILDREN : this.#ofGroup(group, call);
			case "build": {
				const { items, nextCursor } = await this.#listJobs({
					labels: { invocation: id },
					project
				}, call);
				return foldLevel(items.map(jobNode), nextCursor === null ? "none" : "some");
			}
			case "stage":
			case "trigger": return node.children ?? NO_CHILDREN;
		}
	}
	/**
	* Returns the node with all levels below it. The children of at most 500 nodes are loaded, upper levels first, and
	* the other nodes have no `children`. A node that belongs below several others appears only below the highest.
	*/
	async load(root, call = {}) {
		const loaded = /* @__PURE__ */ new Map();
		const seen = /* @__PURE__ */ new Set([nodeKey(root)]);
		const isNew = (node) => {
			if (node.id === null) return true;
			const key = nodeKey(node);
			if (seen.has(key)) return false;
			seen.add(key);
			return true;
		};
		const requests = new Semaphore(expandedAtOnce);
		let room = expandedNodes;
		const read = async (node) => {
			if (node.children) return node.children;
			room -= 1;
			return room < 0 ? null : await requests.run(() => this.children(node, call));
		};
		for (let nodes = [root]; nodes.length > 0;) {
			const levels = await Promise.all(nodes.map(read));
			nodes = nodes.flatMap((node, index) => {
				const level = levels[index] ?? null;
				if (level === null) return [];
				const below = level.nodes.filter(isNew);
				loaded.set(node, {
					...level,
					nodes: below
				});
				return below;
			});
		}
		const assemble = (node) => {
			const level = loaded.get(node);
			return level === void 0 ? node : {
				...node,
				children: {
					...level,
					nodes: level.nodes.map(assemble)
				}
			};
		};
		return assemble(root);
	}
	async #ofPipeline(id, project, call) {
		const { pipelines } = this.#clients;
		let page = await pipelines.jobs(id, { limit: countedItems }, call);
		const items = [...page.items];
		while (page.nextCursor !== null) {
			page = await pipelines.jobs(id, {
				limit: countedItems,
				cursor: page.nextCursor
			}, call);
			items.push(...page.items);
		}
		return pipelineLevel(project, {
			stages: page.stages,
			items
		});
	}
	async #ofGroup(id, call) {
		const group = await ifKnown(this.#clients.groups.get(id, call));
		if (group === null) return NO_CHILDREN;
		const { items, nextCursor } = await this.#listJobs({ group: id }, call, levelNodes);
		return foldLevel(items.map(jobNode), nextCursor === null ? "none" : group.counts);
	}
	async #ofJob(id, { group: ownGroup }, call) {
		const { pipelines, testRuns, invocations } = this.#clients;
		const query = {
			job: id,
			limit: countedItems
		};
		const pages = await Promise.all([
			this.#listJobs({ parent: id }, call),
			listIfKnown(this.#listJobs({ awaitedBy: id }, call)),
			listIfKnown(pipelines.list(query, call)),
			listIfKnown(testRuns.list(query, call)),
			listIfKnown(invocations.list(query, call))
		]);
		const [children, awaited, started, runs, builds] = pages;
		const shownGroups = /* @__PURE__ */ new Set([...started.items.map(({ id }) => id), ...runs.items.flatMap(({ group }) => group ?? [])]);
		const shownBuilds = new Set(builds.items.map(({ id }) => id));
		const jobs = uniqueJobs([...children.items, ...awaited.items]).filter(({ group, spec }) => !shownGroups.has(group ?? "") && !shownBuilds.has(spec.labels?.["invocation"] ?? ""));
		return foldLevel([
			...started.items.map(pipelineNode).toReversed(),
			...runs.items.map(testRunNode).toReversed(),
			...builds.items.map(buildNode).toReversed(),
			...await this.#inGroups(jobs, ownGroup, call)
		], pages.every(({ nextCursor }) => nextCursor === null) ? "none" : "some");
	}
	/**
	* Returns the nodes for jobs. A job is replaced by its group if its submitter created that group, because the group
	* then holds only this work.
	*/
	async #inGroups(jobs, ownGroup, call) {
		const ids = [...new Set(jobs.flatMap(({ group }) => group === null || group === ownGroup ? [] : group))];
		const read = (id) => ifKnown(this.#clients.groups.get(id, call));
		const groups = await Promise.all(ids.slice(0, levelNodes).map(read));
		const groupOf = ({ group, submittedBy }) => groups.find((candidate) => candidate?.id === group && candidate.createdBy === submittedBy);
		return [...new Set(jobs.map((job) => groupOf(job) ?? job))].map((item) => "spec" in item ? jobNode(item) : groupNode(item));
	}
	/**
	* Lists the newest jobs, oldest first. If there are more than `limit`, it adds older jobs that have failed or are
	* running.
	*/
	async #listJobs(filter, call, limit = countedItems) {
		const { jobs } = this.#clients;
		const newest = await jobs.list({
			...filter,
			limit
		}, call);
		const states = newest.nextCursor === null ? [] : [...FAILED_JOB_STATES, ...RUNNING_JOB_STATES];
		return {
			items: uniqueJobs([newest, ...await Promise.all(states.map((state) => jobs.list({
				...filter,
				state,
				limit: levelNodes
			}, call)))].flatMap(({ items }) => items)),
			nextCursor: newest.nextCursor
		};
	}
};
function uniqueJobs(jobs) {
	return [...new Map(jobs.map((job) => [job.id, job])).values()].toSorted((a, b) => a.id < b.id ? -1 : 1);
}
function nodeKey({ kind, id }) {
	return `${kind} ${id}`;
}
/**
* Returns the answer, or null if the server does not know the object. It also returns null for the endpoints and
* filters that version 0.2 lacks.
*/
async function ifKnown(answer) {
	try {
		return await answer;
	} catch (error) {
		if (error instanceof ApiError && (error.problem.status === 404 || error.code === "invalidRequest")) return null;
		throw error;
	}
}
async function listIfKnown(page) {
	return await ifKnown(page) ?? NOTHING;
}
/** Returns the stages of a pipeline with their jobs. Below each trigger job are the stages of its child pipeline. */
function pipelineLevel(project, { stages, items }) {
	const byStage = /* @__PURE__ */ new Map();
	for (const job of items) {
		const key = stageKey(job.path.slice(0, -1), job.stage);
		const jobs = byStage.get(key) ?? [];
		byStage.set(key, jobs);
		jobs.push(job);
	}
	function stagesBelow(path, names) {
		return {
			nodes: names.flatMap((name) => {
				const jobs = byStage.get(stageKey(path, name));
				if (jobs === void 0) return [];
				const state = (path.length === 0 ? stages.find((stage) => stage.name === name) : void 0)?.status ?? statusOf(jobs);
				const children = foldLevel(jobs.map(nodeOf));
				return [{
					...TREE_NODE_DEFAULTS,
					kind: "stage",
					id: null,
					project,
					name,
					state,
					...timesOf(jobs),
					children
				}];
			}),
			folded: null
		};
	}
	function nodeOf(job) {
		const { kind, path, status, allowFailure, child, startedAt, finishedAt, lastAttempt } = job;
		const allowed = status === "failed" && allowFailure ? "allowed to fail" : null;
		const below = kind === "script" && job.job !== null ? null : NO_CHILDREN;
		return {
			...TREE_NODE_DEFAULTS,
			id: job.job,
			project,
			startedAt,
			finishedAt,
			...kind === "script" && lastAttempt && { lastAttempt },
			kind: kind === "script" ? "job" : "trigger",
			name: path.at(-1) ?? job.name,
			state: kind === "script" && status === "running" && startedAt === null ? "pending" : status,
			detail: joinDetails([
				describeExit(job.exitCode),
				allowed,
				describeAttempts(job.attempts)
			]),
			children: child === null ? below : stagesBelow(path, child.stages)
		};
	}
	return stagesBelow([], stages.map(({ name }) => name));
}
function stageKey(triggers, stage) {
	return JSON.stringify([triggers, stage]);
}
/**
* Derives the status of a stage from its jobs. The API reports it only for the stages of the pipeline itself, not for
* those of child pipelines.
*/
function statusOf(jobs) {
	const statuses = jobs.map(({ status, allowFailure }) => status === "failed" && allowFailure ? "success" : status);
	return STATUS_ORDER.find((status) => statuses.includes(status)) ?? "skipped";
}
function timesOf(jobs) {
	const starts = jobs.flatMap(({ startedAt }) => startedAt ?? []).toSorted();
	const ends = jobs.flatMap(({ finishedAt }) => finishedAt ?? []).toSorted();
	const isRunning = jobs.some(({ status }) => status === "running" || status === "ready");
	return {
		startedAt: starts[0] ?? null,
		finishedAt: isRunning ? null : ends.at(-1) ?? null
	};
}
// src/base/line-splitter.ts
/**
* Splits UTF-8 into lines without their endings, in linear time. Chunks may be cut anywhere. Invalid bytes become
* U+FFFD, and a leading byte-order mark is dropped.
*/
var LineSplitter = class {
	#options;
	#decoder = new TextDecoder("utf-8", { ignoreBOM: true });
	#unfinished = "";
	/** The character to drop if the next text begins with it: the byte-order mark, or the LF of a CRLF that was split. */
	#skipped = "﻿";
	constructor(options) {
		this.#options = options;
	}
	/** Yields the lines that this chunk completes. Consume all of them before the next call. */
	*push(chunk) {
		const { endings, maxLength, onOverflow } = this.#options;
		const text = this.#decoder.decode(chunk, { stream: true });
		if (text === "") return;
		const lines = text.slice(text[0] === this.#skipped ? 1 : 0).split(endings === "any" ? /\r\n?|\n/ : "\n");
		this.#skipped = endings === "any" && text.endsWith("\r") ? "\n" : null;
		lines[0] = this.#unfinished + (lines[0] ?? "");
		this.#unfinished = lines.pop() ?? "";
		for (const line of lines) yield endings === "crlf" && line.endsWith("\r") ? line.slice(0, -1) : line;
		if (this.#unfinished.length <= maxLength) return;
		if (onOverflow === void 0) yield this.#unfinished;
		this.#unfinished = onOverflow?.(this.#unfinished) ?? "";
	}
	/** Yields the last line if it has no ending. */
	*end() {
		const last = this.#unfinished + this.#decoder.decode();
		if (last !== "") yield last;
	}
};
/** Yields the lines of a stream of UTF-8, including a last line without an ending. */
async function* splitLines(chunks, options) {
	const splitter = new LineSplitter(options);
	for await (const chunk of chunks) for (const line of splitter.push(chunk)) yield line;
	yield* splitter.end();
}
// src/client/streams/event-stream.ts
/** The maximum length of one event. No node sends larger ones. */
const EVENT_MAX_CHARACTERS = 16777216;
/**
* Reads server-sent events (WHATWG HTML, 9.2.6) from bytes that may be cut anywhere. An unfinished event at the end is
* dropped, as the standard says.
* @throws ProtocolError when an event is larger than a node would send
*/
async function* readEvents(bytes) {
	let event = "";
	let data = [];
	let id = "";
	for await (const line of readLines(bytes, EVENT_MAX_CHARACTERS, "sse")) {
		if (line === "") {
			if (data.length > 0) yield {
				event: event === "" ? "message" : event,
				data: data.join("\n"),
				id
			};
			event = "";
			data = [];
			continue;
		}
		const colon = line.indexOf(":");
		if (colon === 0) continue;
		const field = colon === -1 ? line : line.slice(0, colon);
		const value = colon === -1 ? "" : line.slice(line[colon + 1] === " " ? colon + 2 : colon + 1);
		if (field === "data") data.push(value);
		else if (field === "event") event = value;
		else if (field === "id" && !value.includes("\0")) id = value;
	}
}
/**
* Splits bytes into lines of text without their line ends. `sse` accepts CR, LF and CRLF, `ndjson` only LF.
* @throws ProtocolError when a line is longer than `maxCharacters`
*/
function readLines(bytes, maxCharacters, format) {
	const onOverflow = () => {
		throw new ProtocolError(`a line is longer than ${maxCharacters} characters`);
	};
	return splitLines(bytes, {
		endings: format === "sse" ? "any" : "lf",
		maxLength: maxCharacters,
		onOverflow
	});
}
// src/client/streams/event-connection.ts
/**
* A connection that is cut after this time does not count as failed: proxies cut connections, and a stream may be quiet
* for hours.
*/
const STABLE_MS = 1e3;
/** The connection broke, or its node cannot continue the stream. Another node may be able to. */
var LostConnection = class extends Error {
	name = "LostConnection";
	/** Whether the connection had been working for `STABLE_MS` when it was cut. */
	wasStable = false;
};
/**
* Opens one connection, and yields its events.
* @throws LostConnection when the connection ends; ApiError for an `error` event that is permanent
*/
async function* readConnection(source, { path, headers, accept, follow, signal }) {
	const stalled = new AbortController();
	const response = await source.transport.send({
		method: "GET",
		path,
		headers: {
			accept,
			...headers
		},
		repeat: "always",
		unreachableMs: source.reconnectMs,
		awaitsQuorumUntil: follow === true ? source.transport.followsUntil : void 0,
		signal: signal === void 0 ? stalled.signal : AbortSignal.any([signal, stalled.signal])
	}, (answer) => answer);
	const openedAt = performance.now();
	const events = readEvents(withIdleTimeout(readChunks(response), source.silentMs, stalled));
	try {
		for (;;) {
			const next = await events.next().catch((error) => {
				signal?.throwIfAborted();
				if (error instanceof ProtocolError) throw error;
				throw new LostConnection(failureOf(error).reason, { cause: error });
			});
			if (next.done === true) throw new LostConnection("the stream ended early");
			if (next.value.event === "error") throwProblem(next.value, response.url);
			yield next.value;
		}
	} catch (error) {
		if (!(error instanceof LostConnection)) throw error;
		error.wasStable = !stalled.signal.aborted && !(error.cause instanceof ApiError) && performance.now() - openedAt >= STABLE_MS;
		source.transport.leave(response.url);
		throw error;
	} finally {
		await events.return();
	}
}
/**
* Parses the data of an event.
* @throws ProtocolError if it is not a JSON object
*/
function parseObject(text) {
	try {
		const value = JSON.parse(text);
		if (typeof value === "object" && value !== null) return value;
	} catch {
		throw new ProtocolError("an event is malformed");
	}
	throw new ProtocolError("an event is malformed");
}
function throwProblem(event, url) {
	const error = new ApiError(parseObject(event.data), url);
	if (error.retryable) throw new LostConnection(error.message, { cause: error });
	throw error;
}
async function* withIdleTimeout(chunks, silentMs, stalled) {
	const giveUp = () => stalled.abort(new DOMException("the stream stalled", "TimeoutError"));
	let timer = setTimeout(giveUp, silentMs);
	try {
		for await (const chunk of chunks) {
			clearTimeout(timer);
			yield chunk;
			timer = setTimeout(giveUp, silentMs);
		}
	} finally {
		clearTimeout(timer);
	}
}
// src/client/streams/follow-events.ts
/**
* Yields each change once, over as many connections to any nodes as needed. A `gap` means that some are lost, so that
* the current state has to be read again. Ends with the signal.
* @throws OutcomeUnknownError when the connections keep breaking
*/
async function* followEvents(source, options) {
	const { after = "", signal } = options;
	const stream = {
		path: eventsPath(options),
		name: "the events",
		after,
		signal
	};
	for await (const { event, data } of followStream(source, stream)) {
		if (event === "event") yield {
			kind: "event",
			event: parseObject(data)
		};
		if (event === "gap") yield {
			kind: "gap",
			gap: parseObject(data)
		};
	}
}
function eventsPath(options) {
	const { kinds, kind, states, state, labels, label, after: _after, signal: _signal, ...single } = options;
	return toRequest("GET /v1/events", { query: {
		...single,
		kind: [kinds ?? [], kind ?? []].flat(),
		state: [states ?? [], state ?? []].flat(),
		label: labelsIn(labels, label)
	} }).path;
}
/**
* Yields each event once, over as many connections to any nodes as needed.
* @throws OutcomeUnknownError when the connections keep breaking
*/
async function* followStream(source, { path, name, after, signal }) {
	let last = after;
	let idleTries = 0;
	for (;;) {
		const request = {
			path,
			accept: "text/event-stream",
			headers: last === "" ? {} : { "last-event-id": last },
			follow: true,
			signal
		};
		try {
			for await (const event of readConnection(source, request)) {
				last = event.id;
				idleTries = 0;
				yield event;
			}
		} catch (error) {
			if (!(error instanceof LostConnection)) throw error;
			signal?.throwIfAborted();
			idleTries = error.wasStable ? 1 : idleTries + 1;
			if (idleTries > 20) throw new OutcomeUnknownError(name, error.message, { cause: error });
			await sleepBeforeRetry(idleTries, signal);
		}
	}
}
// src/client/resources/access-clients.ts
/** Manages the tokens that authorize requests. */
var TokensClient = class {
	#calls;
	constructor(calls) {
		this.#calls = calls;
	}
	/** Lists all tokens. Their secrets are not included, because they are shown only once. */
	async list({ signal, ...others } = {}) {
		refuseUnknownOptions(others);
		return (await this.#calls.call("GET /v1/tokens", { signal })).items;
	}
	/**
	* Creates a token. Its secret is returned only this once.
	* @param request `ttl` is a duration such as `12h`; by default the token does not expire
	*/
	create(request, { signal, ...others } = {}) {
		refuseUnknownOptions(others, request);
		return this.#calls.call("POST /v1/tokens", {
			body: request,
			signal
		});
	}
	/** Returns whether the token of this client has a scope in a project, or in the whole cluster if none is given. */
	async can(scope, { project, signal, ...others } = {}) {
		refuseUnknownOptions(others);
		return (await this.#calls.call("GET /v1/tokens/can-i", {
			query: {
				scope,
				project
			},
			signal
		})).allowed;
	}
	/** Creates a token with which nodes join the cluster. */
	createForJoining(request = {}, { signal, ...others } = {}) {
		refuseUnknownOptions(others, request);
		return this.#calls.call("POST /v1/tokens/join", {
			body: request,
			signal
		});
	}
	/**
	* Replaces a token by one with the same name and rights, which takes over its schedules and connections.
	* @param request `grace` is how long the old token stays valid; by default it is revoked
	*/
	rotate(id, request = {}, { signal, ...others } = {}) {
		refuseUnknownOptions(others, request);
		return this.#calls.call("POST /v1/tokens/:id/rotate", {
			params: { id },
			body: request,
			signal
		});
	}
	/** Returns what would stop working if the token were revoked with the same options. */
	uses(id, { created, signal, ...others } = {}) {
		refuseUnknownOptions(others);
		return this.#calls.call("GET /v1/tokens/:id/uses", {
			params: { id },
			query: { created },
			signal
		});
	}
	/**
	* Revokes a token, so that requests with it are refused from now on.
	* @param options `created: 'revoke'` also revokes the tokens that were created with it
	*/
	async revoke(id, { created, signal, ...others } = {}) {
		refuseUnknownOptions(others);
		await this.#calls.call("DELETE /v1/tokens/:id", {
			params: { id },
			query: { created },
			signal
		});
	}
};
/** Manages secrets. Their values are only sent to the cluster: no answer contains one. */
var SecretsClient = class {
	#calls;
	constructor(calls) {
		this.#calls = calls;
	}
	/** Lists the secrets of a project, or of all projects if none is named. */
	async list(query = {}, { consistency, signal, ...others } = {}) {
		refuseUnknownOptions(others, query);
		return (await this.#calls.call("GET /v1/secrets", {
			query: {
				consistency,
				...query
			},
			signal
		})).items;
	}
	/** Creates a secret, or replaces the one with the same name. */
	set({ name, project }, value, { signal, ...others } = {}) {
		refuseUnknownOptions(others, {
			name,
			project
		});
		return this.#calls.call("POST /v1/secrets", {
			body: {
				name,
				project,
				value
			},
			repeat: "always",
			signal
		});
	}
	/** Deletes a secret. Jobs that name it and have not started will fail. */
	async delete({ name, project }, { signal, ...others } = {}) {
		refuseUnknownOptions(others, {
			name,
			project
		});
		await this.#calls.call("DELETE /v1/secrets/:name", {
			params: { name },
			query: { project },
			signal
		});
	}
};
/** The audit log: who did what, from where, and whether it was allowed. */
var AuditClient = class {
	#calls;
	#silentMs;
	constructor(calls, { silentMs }) {
		this.#calls = calls;
		this.#silentMs = silentMs;
	}
	/** Returns one page of entries, newest first. */
	list(query = {}, { consistency, signal, ...others } = {}) {
		refuseUnknownOptions(others, query);
		return this.#calls.call("GET /v1/audit", {
			query: {
				consistency,
				...query
			},
			signal
		});
	}
	/** Yields new entries as they are written, each once. It ends when the signal aborts or the loop is left. */
	async *follow(filter = {}, { signal, ...others } = {}) {
		refuseUnknownOptions(others, filter);
		const { transport, reconnectMs } = this.#calls;
		const { path } = toRequest("GET /v1/audit/stream", { query: filter });
		const stream = {
			path,
			name: "the audit log",
			after: "",
			signal
		};
		for await (const { event, data } of followStream({
			transport,
			reconnectMs,
			silentMs: this.#silentMs
		}, stream)) if (event === "entry") yield parseObject(data);
	}
};
// src/async/retry.ts
/**
* The largest fraction of the time budget of `retryBudget` that one try uses up. A try that hangs must not exhaust the
* budget, because the next try may reach another member.
*/
const TRY_PART = 1 / 8;
/**
* Creates a time budget for the retries of a step, counted from its first failure. Each try is charged at most
* `TRY_PART` of the budget, so slow tries can take longer than `ms` in total.
* @returns a function to call after each failure, which returns false once the time is over
*/
function retryBudget(ms, clock) {
	let leftMs = ms;
	let failedAt = Infinity;
	return () => {
		leftMs -= Math.min(Math.max(0, clock() - failedAt), ms * TRY_PART);
		failedAt = clock();
		return leftMs > 0;
	};
}
// src/client/http/upload-in-parts.ts
const PART_BYTES = {
	min: 65536,
	first: 1048576,
	max: 67108864
};
/** If a part takes less than this time, the next part is twice as large. */
const QUICK_PART_MS = 2e3;
const RESTARTS_MAX = 3;
/**
* Sends a blob in parts that take a few seconds each, because a proxy may discard all of an interrupted request.
* After the last byte, it polls with empty parts until the cluster has replicated the blob.
* @param begun the answer to the empty part that began the upload
* @returns the answer that says `stored`
*/
async function uploadInParts(begun, { size, send, retries, failure }) {
	let position = begun;
	let lastFailure = failure;
	let pauseOrThrow = retries();
	let partBytes = PART_BYTES.first;
	for (let restarts = 0; !position.stored;) {
		if (restarts > RESTARTS_MAX) throw lastFailure;
		const before = position;
		const sentAt = performance.now();
		try {
			position = await send(before, Math.min(size, before.offset + partBytes));
			if (position.offset <= before.offset && position.offset < size) restarts += 1;
			if (performance.now() - sentAt < QUICK_PART_MS) partBytes = Math.min(partBytes * 2, PART_BYTES.max);
			pauseOrThrow = retries();
		} catch (error) {
			partBytes = Math.max(partBytes / 2, PART_BYTES.min);
			lastFailure = error;
			await pauseOrThrow(error);
		}
	}
	return position;
}
// src/client/resources/blobs-client.ts
const TRANSFER_MS = 36e5;
/**
* The timeouts of an upload that is small or reports its progress. Together with the default `answerTimeoutMs`, they
* retry a stalled upload after a minute.
*/
const WATCHED = {
	waitsMs: 0,
	sendsMs: 2e4
};
const BYTES = { "content-type": "application/octet-stream" };
/** Uploads and downloads blobs, which are bytes that are stored under their SHA-256 hash. */
var BlobsClient = class {
	#calls;
	constructor(calls) {
		this.#calls = calls;
	}
	/**
	* Uploads a blob under its hash.
	* @param body a `Blob`, which is sent in parts if its request is cut, or a function that creates the body for each
	* try
	*/
	async put(hash, body, options = {}) {
		const { transferMs: waitsMs = TRANSFER_MS, signal, onSent, ...others } = options;
		refuseUnknownOptions(others);
		const { transport } = this.#calls;
		const request = {
			...toRequest("PUT /v1/blobs/sha256/:hash", {
				params: { hash },
				waitsMs,
				signal
			}),
			headers: BYTES
		};
		const times = onSent && options.transferMs === void 0 && WATCHED;
		if (typeof body === "function") return await transport.send({
			...request,
			...times,
			body
		}, readNothing);
		const whole = {
			...request,
			headers: {
				...BYTES,
				...onSent && { "content-length": String(body.size) }
			},
			body: (progressed) => counted(body, 0, onSent, progressed)
		};
		const watched = {
			...whole,
			...times
		};
		if (body.size === 0) return await transport.send(watched, readNothing);
		try {
			await transport.send({
				...watched,
				unreachableMs: 0
			}, readNothing);
		} catch (failure) {
			if (!isCut(failure) || !await isReadable(body)) throw failure;
			if (await this.#putInParts(hash, body, failure, options) === null) await transport.send(whole, readNothing);
		}
	}
	/** Uploads a blob in parts. Returns null if the node's version does not accept parts. */
	async #putInParts(hash, blob, failure, { signal, onSent }) {
		const { transport, reconnectMs } = this.#calls;
		const { size } = blob;
		const post = (from, more) => {
			const request = toRequest("POST /v1/blobs/sha256/:hash/parts", {
				params: { hash },
				query: {
					size,
					...from
				},
				repeat: "always",
				signal
			});
			return transport.send({
				...request,
				headers: BYTES,
				...more
			}, readJson);
		};
		const send = ({ upload, offset }, end) => post({
			upload,
			offset
		}, {
			body: (progressed) => counted(blob.slice(offset, end), offset, onSent, progressed),
			unreachableMs: 0,
			busyMs: 0
		});
		const retries = () => {
			const hasTime = retryBudget(reconnectMs, () => performance.now());
			let round = 0;
			return async (error) => {
				if (!(isCut(error) || isMisrouted(error) || lacksParts(error) || error instanceof ApiError && error.retryable) || !hasTime()) throw error;
				round += 1;
				await sleepBeforeRetry(round, signal);
			};
		};
		const begun = await post({}, {}).catch((error) => {
			if (lacksParts(error)) return null;
			throw error;
		});
		return begun && await uploadInParts(begun, {
			size,
			send,
			retries,
			failure
		});
	}
	/**
	* Uploads several blobs with one request. None may be empty or larger than 256 KiB.
	* @returns their names, as `sha256:…`, which the caller must compare with the expected ones
	*/
	async putAll(blobs, { signal, ...others } = {}) {
		refuseUnknownOptions(others);
		const body = framedAlready(blobs) ?? framed(blobs);
		const sent = {
			...toRequest("POST /v1/blobs", {
				repeat: "always",
				signal
			}),
			...WATCHED,
			body: () => body,
			headers: BYTES
		};
		return (await this.#calls.transport.send(sent, readJson)).names;
	}
	/**
	* Returns the size of a blob.
	* @throws ApiError `notFound` if no node has it
	*/
	async stat(hash, { signal, ...others } = {}) {
		refuseUnknownOptions(others);
		try {
			const request = toRequest("HEAD /v1/blobs/sha256/:hash", {
				params: { hash },
				signal
			});
			return await this.#calls.transport.send(request, ({ headers }) => ({ size: Number(headers.get("content-length")) }));
		} catch (error) {
			if (error instanceof ApiError && error.status === 503) {
				const once = {
					...toRequest("GET /v1/blobs/sha256/:hash", {
						params: { hash },
						signal
					}),
					unreachableMs: 0,
					busyMs: 0
				};
				await this.#calls.transport.send(once, ({ body }) => body?.getReader().cancel());
			}
			if (!(error instanceof ApiError) || error.code !== "notFound") throw error;
			throw new ApiError({
				...error.problem,
				detail: "there is no such blob"
			}, error.url);
		}
	}
	/** Returns those of the names, given as `sha256:…`, whose blobs no node has. */
	async missing(names, { signal, ...others } = {}) {
		refuseUnknownOptions(others);
		return (await this.#calls.call("POST /v1/blobs/missing", {
			body: { names },
			repeat: "always",
			signal
		})).missing;
	}
	/**
	* Downloads a blob, and returns its bytes as they arrive. The caller must check their hash.
	* @throws UnreachableError if the connection breaks
	*/
	get(hash, { signal, offset = 0, ...others } = {}) {
		refuseUnknownOptions(others);
		return this.#calls.bytesFrom(offset, "GET /v1/blobs/sha256/:hash", {
			params: { hash },
			signal
		});
	}
};
/** Returns whether the network or a proxy has interrupted a request. */
function isCut(error) {
	return error instanceof UnreachableError || error instanceof ApiError && error.retryable && error.code === "badAnswer";
}
function lacksParts(error) {
	return error instanceof ApiError && error.code === "notFound";
}
/** Returns whether a blob can still be read. `fetch` reports a file that has changed like a failure of the network. */
function isReadable(blob) {
	return blob.slice(0, 1).arrayBuffer().then(() => true, () => false);
}
/**
* Returns a body that reports its progress to `onSent`. Without that callback it returns the blob itself, because not
* every browser can send a stream.
*/
function counted(blob, offset, onSent, progressed) {
	if (onSent === void 0) return blob;
	let sent = offset;
	const counter = new TransformStream({ transform(chunk, controller) {
		progressed();
		sent += chunk.length;
		onSent(sent);
		controller.enqueue(chunk);
	} });
	return blob.stream().pipeThrough(counter);
}
/** Concatenates blobs, each preceded by its length as a big-endian unsigned 32-bit integer. */
function framed(blobs) {
	const bytes = new Uint8Array(blobs.reduce((sum, { length }) => sum + 4 + length, 0));
	const view = new DataView(bytes.buffer);
	let offset = 0;
	for (const blob of blobs) {
		view.setUint32(offset, blob.length);
		bytes.set(blob, offset + 4);
		offset += 4 + blob.length;
	}
	return bytes;
}
/**
* Returns the memory of the blobs without copying if they already lie in it as `framed` would write them, or else null.
*/
function framedAlready(blobs) {
	const { buffer, byteOffset = 0 } = blobs[0] ?? {};
	if (!(buffer instanceof ArrayBuffer) || byteOffset < 4) return null;
	const view = new DataView(buffer);
	const start = byteOffset - 4;
	let offset = start;
	for (const blob of blobs) {
		if (blob.buffer !== buffer || blob.byteOffset !== offset + 4 || view.getUint32(offset) !== blob.length) return null;
		offset += 4 + blob.length;
	}
	return new Uint8Array(buffer, start, offset - start);
}
// src/client/resources/events-client.ts
/** Follows the changes in the cluster. */
var EventsClient = class {
	#calls;
	#silentMs;
	constructor(calls, { silentMs }) {
		this.#calls = calls;
		this.#silentMs = silentMs;
	}
	/**
	* Yields changes as they happen, each `event` once. A `gap` means that some events were lost, so the current state
	* must be read again. It ends when the signal aborts or the loop is left.
	*/
	follow(options = {}) {
		const { transport, reconnectMs } = this.#calls;
		return followEvents({
			transport,
			reconnectMs,
			silentMs: this.#silentMs
		}, options);
	}
};
// src/client/http/portable.ts
/** Replacements for functions that Node 20 and 22, or pages without TLS, do not have. */
/**
* Decodes base64.
* @throws SyntaxError if the text is not base64
*/
function decodeBase64(text) {
	const { fromBase64 } = Uint8Array;
	if (fromBase64 !== void 0) return fromBase64.call(Uint8Array, text);
	return Uint8Array.from(atob(text), (character) => character.charCodeAt(0));
}
/**
* Returns 128 random bits in hex. `crypto.randomUUID` exists only in pages that came over TLS or from the same machine.
*/
function randomKey() {
	const bytes = crypto.getRandomValues(/* @__PURE__ */ new Uint8Array(16));
	return Array.from(bytes, (byte) => byte.toString(16).padStart(2, "0")).join("");
}
// src/client/resources/group-lease.ts
/**
* The lease of a group if the program does not choose one. The lease is long, because a program cannot renew it while
* the program is suspended or blocks its thread.
*/
const DEFAULT_LEASE = "5m";
/** If one renewal hangs at a node, this frequency leaves time for two more tries before the lease expires. */
const RENEWALS_PER_LEASE = 4;
const RETRY_MS = 1e3;
/** Creates a group with the default lease, or without a lease in a cluster that is too old for one. */
async function createWithDefaultLease(create, request) {
	try {
		return await create({
			...request,
			lease: DEFAULT_LEASE
		});
	} catch (error) {
		if (!(error instanceof ApiError) || !["unknownField", "needsUpgrade"].includes(error.code)) throw error;
		return await create(request);
	}
}
/** Implements `GroupsClient.keepLease`. */
async function keepLease(calls, { id, lease }, stop) {
	if (lease === void 0) return;
	const intervalMs = Math.ceil(lease.durationMs / RENEWALS_PER_LEASE);
	while (!stop.aborted) {
		const { url } = calls.transport.address;
		const timeout = AbortSignal.timeout(intervalMs);
		try {
			const request = {
				params: { id },
				repeat: "always",
				signal: AbortSignal.any([stop, timeout])
			};
			if ((await calls.call("POST /v1/groups/:id/renew", request)).lease?.state !== "held") return;
			await sleepOrAbort(intervalMs, { signal: stop });
		} catch (error) {
			if (isRefusal(error)) throw error;
			if (timeout.aborted) calls.transport.leave(url);
			await sleepOrAbort(RETRY_MS, { signal: stop });
		}
	}
}
/**
* Returns whether a node has refused the renewal for good. The code `badAnswer` comes from a proxy, not from a node.
*/
function isRefusal(error) {
	return error instanceof ApiError && error.status < 500 && !error.retryable && error.code !== "badAnswer";
}
// src/jobs/job.ts
const FINAL_STATES = [
	"succeeded",
	"failed",
	"timedOut",
	"cancelled",
	"lost",
	"expired"
];
[...FINAL_STATES];
new Set(FINAL_STATES);
// src/api/views/views.ts
/**
* Returns whether a job is in a final state. This function is not beside the schemas, because the client uses it and
* the client's bundle must not contain the schemas.
*/
function isFinalView(job) {
	return job.finalAt !== null;
}
// src/client/resources/map-group.ts
/**
* Returns the group that receives the jobs of a map. An exception in the caller's loop looks like a `break`, and so
* cancels the group. A later start with the same key then continues in a new group.
*/
async function openMapGroup({ groups, jobs }, request, firstKey, call) {
	const interrupted = [];
	for (let key = firstKey;;) {
		const group = await groups.create(request, {
			idempotencyKey: key,
			...call
		});
		if (!wasInterrupted(group)) return {
			group,
			key,
			interrupted
		};
		await groups.wait(group.id, call);
		const results = /* @__PURE__ */ new Map();
		for await (const job of endedJobsOf(jobs, group.id, call)) if (job.state !== "cancelled") results.set(job.id, job);
		interrupted.push({
			group,
			key,
			results
		});
		key = `${group.id}.next`;
	}
}
/**
* Creates the group of a map that no later start can continue, and whose jobs should therefore end with the program.
*/
async function openLeasedMapGroup({ groups }, request, key, call) {
	return {
		group: await createWithDefaultLease((body) => groups.create(body, {
			idempotencyKey: key,
			...call
		}), request),
		key,
		interrupted: []
	};
}
async function* endedJobsOf(jobs, group, call) {
	for await (const job of jobs.all({
		group,
		limit: 500
	}, call)) {
		if (!isFinalView(job)) continue;
		const { id, state, exitCode, signal, reason, attempts } = job;
		const runner = attempts.at(-1)?.runner ?? null;
		yield {
			id,
			state,
			exitCode,
			signal,
			reason,
			attempt: attempts.length,
			runner
		};
	}
}
/**
* Returns whether a group was cancelled before its map was complete. A cancellation by `failFast` completes the map.
*/
function wasInterrupted({ cancelledBy, failFast, counts }) {
	const hasFailed = counts.failed + counts.timedOut + counts.lost + counts.expired > 0;
	return cancelledBy !== null && !(failFast && hasFailed);
}
// src/async/wait.ts
/**
* A condition variable: wakes all callers that wait for a change of some state. A notification is not remembered, so
* check the state before waiting. If that check is asynchronous, call `next` before it and await the promise after it.
*/
var ConditionVariable = class {
	#next = null;
	#resolve = () => {};
	/** Resolves at the next notification. */
	next() {
		this.#next ??= new Promise((resolve) => this.#resolve = resolve);
		return this.#next;
	}
	notify() {
		if (this.#next !== null) this.#resolve();
		this.#next = null;
	}
};
// src/client/resources/mapping.ts
/**
* The state of one call of `GroupsClient.map`. It is shared by the tasks that read items, submit jobs, follow the jobs
* until they end, and consume results.
*/
var Mapping = class {
	#options;
	#unsent = [];
	#running = /* @__PURE__ */ new Map();
	/** Jobs whose end was received before the answer to their submission. */
	#endedEarly = /* @__PURE__ */ new Map();
	/** The results that were not consumed yet, by the index of their item. */
	#results = /* @__PURE__ */ new Map();
	#pending = 0;
	#yielded = 0;
	#state = "reading";
	#failure = null;
	#changed = new ConditionVariable();
	constructor(options) {
		this.#options = options;
	}
	get isClosed() {
		return this.#state !== "reading";
	}
	/** Queues a line for submission, and resolves once another item may be read. */
	async add(line) {
		this.#unsent.push(line);
		this.#pending += 1;
		this.#changed.notify();
		while (this.#pending >= this.#options.ahead && !this.isClosed) await this.#changed.next();
	}
	endItems() {
		if (this.#state === "reading") this.#state = "submitting";
		this.#changed.notify();
	}
	/**
	* Waits for lines that are ready to be submitted, and removes them. Returns none if there will be no more.
	* @param most returns the maximum number of lines, given the index of the first
	*/
	async takeLines(most) {
		while (this.#unsent.length === 0 && this.#state === "reading") await this.#changed.next();
		const [first] = this.#unsent;
		return first === void 0 || this.#state === "stopped" ? [] : this.#unsent.splice(0, most(first.index));
	}
	submitted(id, line) {
		this.#running.set(id, line);
		const job = this.#endedEarly.get(id);
		this.#endedEarly.delete(id);
		if (job !== void 0) this.ended(job);
	}
	endSubmissions() {
		if (this.#state !== "stopped") this.#state = "submitted";
		this.#changed.notify();
	}
	/**
	* Records the end of a job. A job that was already reported, or that another client put into the group, is ignored.
	*/
	ended(job) {
		const line = this.#running.get(job.id);
		if (line === void 0) {
			if (this.#state !== "submitted") this.#endedEarly.set(job.id, job);
			return;
		}
		this.#running.delete(job.id);
		this.#results.set(line.index, {
			item: line.item,
			index: line.index,
			job
		});
		this.#changed.notify();
	}
	fail(error) {
		this.#failure ??= { error };
		this.#changed.notify();
	}
	stop() {
		this.#state = "stopped";
		this.#changed.notify();
	}
	/**
	* Yields the results until all jobs have ended.
	* @throws the first error that was passed to `fail`
	*/
	async *results() {
		for (;;) {
			if (this.#failure !== null) throw this.#failure.error;
			const result = this.#takeResult();
			if (result !== void 0) {
				yield result;
				continue;
			}
			if (this.#state === "submitted" && this.#running.size === 0) return;
			await this.#changed.next();
		}
	}
	#takeResult() {
		const [first] = this.#results.values();
		const result = this.#options.order === "items" ? this.#results.get(this.#yielded) : first;
		if (result === void 0) return void 0;
		this.#results.delete(result.index);
		this.#yielded += 1;
		this.#pending -= 1;
		this.#changed.notify();
		return result;
	}
};
// src/client/resources/batch-names.ts
/**
* Resolves the `ref` names of a batch that is sent in several requests. A node knows only the refs of one request, so a
* ref to a line of an earlier request is replaced by the id of that line's job. A line that depends on a refused line
* is not sent.
*/
var BatchNames = class {
	#known = /* @__PURE__ */ new Map();
	prepare(text) {
		const line = text.includes("\"ref\"") ? parse(text) : null;
		if (line === null) return {
			kind: "send",
			text,
			ref: null
		};
		const ref = typeof line.ref === "string" ? line.ref : null;
		if (ref !== null && this.#known.has(ref)) return {
			kind: "refused",
			error: refusal("conflict", 409, "ref", `ref: an earlier line of the batch has the ref ${JSON.stringify(ref)}`)
		};
		const error = this.#replaceNames(line);
		if (error === null) return {
			kind: "send",
			text: JSON.stringify(line),
			ref
		};
		if (ref !== null) this.#known.set(ref, {
			kind: "refused",
			code: error.code
		});
		return {
			kind: "refused",
			error
		};
	}
	/** Prepares a line whose answer was lost, for a node that knows no earlier line. */
	prepareAgain(line) {
		const fields = line.kind === "send" && line.text.includes("\"ref\"") ? parse(line.text) : null;
		if (line.kind === "refused" || fields === null) return line;
		const error = this.#replaceNames(fields);
		if (error === null) return {
			...line,
			text: JSON.stringify(fields)
		};
		if (line.ref !== null) this.#known.set(line.ref, {
			kind: "refused",
			code: error.code
		});
		return {
			kind: "refused",
			error
		};
	}
	/** Records the node's answer to the line with this `ref`. */
	note(ref, answer) {
		this.#known.set(ref, "id" in answer ? {
			kind: "accepted",
			id: answer.id
		} : {
			kind: "refused",
			code: answer.error.code
		});
	}
	/**
	* Replaces the refs of answered lines by job ids, and returns the problem if the line depends on a refused one. Refs
	* of the same request stay, because the node knows them.
	*/
	#replaceNames(line) {
		if (!Array.isArray(line.dependsOn)) return null;
		for (const [index, dependency] of line.dependsOn.entries()) {
			if (!isObject(dependency) || typeof dependency.ref !== "string") continue;
			const known = this.#known.get(dependency.ref);
			if (known?.kind === "refused") return dependencyRefused(dependency.ref, index, known.code);
			line.dependsOn[index] = this.#withId(dependency);
		}
		const { inputs } = line;
		if (isObject(inputs) && Array.isArray(inputs.outputsOf)) inputs.outputsOf = inputs.outputsOf.map(this.#withId);
		return null;
	}
	#withId = (named) => {
		if (!isObject(named) || typeof named.ref !== "string") return named;
		const known = this.#known.get(named.ref);
		if (known?.kind !== "accepted") return named;
		const { ref: _, ...rest } = named;
		return {
			job: known.id,
			...rest
		};
	};
};
function dependencyRefused(ref, index, code) {
	const field = `dependsOn[${index}].ref`;
	return refusal("dependencyRefused", 422, field, `${`${field}: the line with the ref ${JSON.stringify(ref)} was not accepted (${code})`}, so this line is refused too; submit both again`);
}
function refusal(code, status, field, detail) {
	return {
		type: "about:blank",
		title: "Refused",
		status,
		code,
		detail,
		field
	};
}
function parse(text) {
	try {
		const value = JSON.parse(text);
		return isObject(value) ? value : null;
	} catch {
		return null;
	}
}
function isObject(value) {
	return typeof value === "object" && value !== null && !Array.isArray(value);
}
// src/client/resources/submit-batch.ts
/**
* The maximum number of jobs in one request. Only one request is in progress at a time, which keeps the jobs in order.
*/
const REQUEST_JOBS = 8192;
const REQUEST_CHARACTERS = 8388608;
const ANSWER_LINE_CHARACTERS = 65536;
/**
* Submits lines of JSON, one job each, in requests of bounded size, and yields one answer for each in order. Lines are
* sent as soon as no request is in progress, so the jobs of a slow source do not wait for more.
*
* Lines whose answers were lost with the connection are sent again under the same key. If that does not help, the
* remaining lines of the request are answered with the code `outcomeUnknown`, because they may have been accepted. A
* line that depends by `ref` on such a line is refused.
* @param stop ends the generator while it waits for the source
* @throws ApiError if a node refuses a whole request, UnreachableError, or the signal's reason; earlier answers stay
* valid
*/
async function* submitLines(transport, lines, { idempotencyKey: key = randomKey(), from: first = 1, signal } = {}, stop) {
	const queue = new LineQueue(lines);
	stop?.addEventListener("abort", () => queue.stop());
	const names = new BatchNames();
	try {
		for (let from = first;;) {
			const taken = await queue.take();
			if (taken.length === 0) return;
			yield* submitNamed(transport, taken, {
				from,
				key,
				signal
			}, names);
			from += taken.length;
		}
	} finally {
		queue.stop();
	}
}
/** A placeholder that nodes refuse. It replaces a line that must not become a job, to keep the line numbers. */
const NO_JOB = "null";
async function* submitNamed(transport, texts, request, names) {
	let prepared = texts.map((text) => names.prepare(text));
	const linesAfter = (answered) => {
		if (answered > 0) prepared = prepared.map((line, i) => i < answered ? line : names.prepareAgain(line));
		return prepared.slice(answered).map((line) => line.kind === "send" ? line.text : NO_JOB);
	};
	let index = 0;
	for await (const answer of submitRequest(transport, request, {
		count: texts.length,
		linesAfter
	})) {
		const line = prepared[index];
		index += 1;
		if (line?.kind === "send" && line.ref !== null) names.note(line.ref, answer);
		yield line?.kind === "refused" ? { error: line.error } : answer;
	}
}
/** How often the rest of a request is sent again without getting a further answer. */
const STALLED_RETRIES_MAX = 3;
/** The errors of a line that concern its node, so that another node may accept the line. */
const NODE_FAILURES = [
	"noLeader",
	"timedOut",
	"stopping"
];
async function* submitRequest(transport, { from, key, signal }, { count, linesAfter }) {
	let answered = 0;
	let lost = null;
	for (let stalledRetries = 0; answered < count && stalledRetries <= STALLED_RETRIES_MAX;) {
		if (stalledRetries > 0) await sleepBeforeRetry(stalledRetries, signal);
		const before = answered;
		try {
			const left = {
				from: from + answered,
				key,
				signal
			};
			for await (const answer of sendLines(transport, linesAfter(answered), left)) {
				if (isNodeFailure(answer) && stalledRetries < STALLED_RETRIES_MAX) break;
				yield answer;
				answered += 1;
			}
			if (answered < count) lost = outcomeUnknown("the response ended early");
		} catch (error) {
			signal?.throwIfAborted();
			if (error instanceof ProtocolError || error instanceof ApiError && !error.retryable) throw error;
			if ((error instanceof UnreachableError || error instanceof ApiError) && lost === null) throw error;
			lost = outcomeUnknown(isClientError(error) ? error.message : failureOf(error).reason);
		}
		stalledRetries = answered > before ? 0 : stalledRetries + 1;
	}
	for (; answered < count; answered += 1) yield { error: lost ?? outcomeUnknown("no response was received") };
}
async function* sendLines(transport, lines, { from, key, signal }) {
	const response = await transport.send({
		...toRequest("POST /v1/jobs/batch", {
			query: { from },
			repeat: "unsent",
			signal
		}),
		body: () => `${lines.join("\n")}\n`,
		headers: {
			"content-type": "application/x-ndjson",
			accept: "application/x-ndjson",
			"idempotency-key": key
		}
	}, (answer) => answer);
	let answered = 0;
	for await (const line of readLines(readChunks(response), ANSWER_LINE_CHARACTERS, "ndjson")) {
		if (answered === lines.length) throw new ProtocolError("the response to a batch has more lines than the batch has jobs");
		const answer = parseAnswer(line);
		if (isNodeFailure(answer)) transport.leave(response.url);
		yield answer;
		answered += 1;
	}
}
function isNodeFailure(answer) {
	return "error" in answer && NODE_FAILURES.includes(answer.error.code);
}
function outcomeUnknown(why) {
	return {
		type: "about:blank",
		title: "Outcome unknown",
		status: 0,
		code: "outcomeUnknown",
		detail: `${why}; the job may or may not have been accepted`
	};
}
function parseAnswer(text) {
	try {
		const value = JSON.parse(text);
		if (typeof value === "object" && value !== null && ("id" in value || "error" in value)) return value;
	} catch (error) {
		if (isClientError(error)) throw error;
	}
	throw new ProtocolError("a line of the response to a batch is malformed");
}
/** Reads ahead, up to the size of one request, and skips empty lines. */
var LineQueue = class {
	#source;
	#reading;
	#lines = [];
	#characters = 0;
	#state = "reading";
	#failure = null;
	#changed = new ConditionVariable();
	constructor(source) {
		this.#source = source[Symbol.asyncIterator]();
		this.#reading = this.#read();
	}
	/**
	* Waits for a line, and then removes and returns all that are ready. Returns none once the source has ended.
	* @throws whatever the source threw, once its earlier lines have been returned
	*/
	async take() {
		while (this.#lines.length === 0 && this.#state === "reading") await this.#changed.next();
		if (this.#state === "stopped") return [];
		if (this.#lines.length === 0) {
			await this.#reading;
			if (this.#failure !== null) throw this.#failure.error;
		}
		const lines = this.#lines;
		this.#lines = [];
		this.#characters = 0;
		this.#changed.notify();
		return lines;
	}
	stop() {
		if (this.#state === "stopped") return;
		this.#state = "stopped";
		this.#changed.notify();
		this.#source.return?.().catch(() => void 0);
	}
	async #read() {
		try {
			while (this.#state === "reading") {
				const next = await this.#source.next();
				if (next.done === true) break;
				if (next.value.trim() === "") continue;
				this.#lines.push(next.value.replaceAll("\n", " "));
				this.#characters += next.value.length + 1;
				this.#changed.notify();
				while (this.#isFull() && this.#state === "reading") await this.#changed.next();
			}
		} catch (error) {
			this.#failure = { error };
		} finally {
			if (this.#state === "reading") this.#state = "ended";
			this.#changed.notify();
		}
	}
	#isFull() {
		return this.#lines.length >= REQUEST_JOBS || this.#characters >= REQUEST_CHARACTERS;
	}
};
// src/client/resources/map-jobs.ts
/** The maximum number of jobs in one request. */
const CHUNK_JOBS = 500;
/** The maximum number of lines under one idempotency key of a batch. It equals `LIMITS.batchJobs`. */
const KEY_LINES = 1e6;
const DEFAULT_AHEAD = 1e3;
const OPTION_NAMES = {
	name: true,
	project: true,
	labels: true,
	maxRunning: true,
	failFast: true,
	lease: true,
	ahead: true,
	order: true,
	idempotencyKey: true,
	signal: true
};
/**
* Returns the options without those that are meant for other methods.
* @throws TypeError for an unknown option
*/
function ownMapOptions(options) {
	const entries = Object.entries(options);
	const own = Object.fromEntries(entries.filter(([name]) => Object.hasOwn(OPTION_NAMES, name)));
	refuseUnknownOptions(options, own);
	return own;
}
/** Implements `GroupsClient.map`. */
async function* mapJobs(dependencies, items, toSpec, { idempotencyKey, lease, signal, ahead = DEFAULT_AHEAD, order = "finished", ...request }) {
	const { groups } = dependencies;
	const opened = await (idempotencyKey === void 0 && lease === void 0 ? openLeasedMapGroup : openMapGroup)(dependencies, typeof lease === "string" ? {
		...request,
		lease
	} : request, idempotencyKey ?? randomKey(), { ...signal && { signal } });
	const { group } = opened;
	const stop = new AbortController();
	const mapping = new Mapping({
		ahead: Math.max(1, ahead),
		order
	});
	const run = new MapRun(dependencies, mapping, {
		...opened,
		signal: signal === void 0 ? stop.signal : AbortSignal.any([signal, stop.signal])
	});
	let done = false;
	try {
		const renewing = groups.keepLease(group, { signal: stop.signal });
		for (const work of [
			run.read(items, toSpec),
			run.submit(),
			run.follow(),
			renewing
		]) work.catch((error) => mapping.fail(error));
		let hasCancelledJobs = false;
		for await (const result of mapping.results()) {
			hasCancelledJobs ||= result.job.state === "cancelled";
			yield result;
		}
		done = true;
		if (hasCancelledJobs && group.lease !== void 0) await groups.renew(group.id, { ...signal && { signal } });
	} finally {
		mapping.stop();
		stop.abort();
		if (!done) await groups.cancel(group.id).catch(() => void 0);
	}
}
/** Reads items, submits jobs and follows their ends, all at the same time. */
var MapRun = class {
	#dependencies;
	#mapping;
	#options;
	constructor(dependencies, mapping, options) {
		this.#dependencies = dependencies;
		this.#mapping = mapping;
		this.#options = options;
	}
	async read(items, toSpec) {
		const group = this.#options.group.id;
		let index = 0;
		for await (const item of items) {
			if (this.#mapping.isClosed) return;
			const line = JSON.stringify({
				...await toSpec(item, index),
				group
			});
			await this.#mapping.add({
				item,
				index,
				line
			});
			index += 1;
		}
		this.#mapping.endItems();
	}
	async submit() {
		const { groups } = this.#dependencies;
		const { group, key, signal } = this.#options;
		for (;;) {
			const lines = await this.#mapping.takeLines((first) => Math.min(CHUNK_JOBS, KEY_LINES - first % KEY_LINES));
			const [first] = lines;
			if (first === void 0) break;
			const open = await this.#takeEarlierResults(lines, first.index);
			if (open.size === 0) continue;
			const texts = lines.map((line) => open.has(line) ? line.line : NO_JOB);
			const answers = await this.#submitChunk(texts, first.index, key);
			for (const [position, answer] of answers.entries()) {
				const line = lines[position];
				if (line === void 0 || !open.has(line)) continue;
				if ("id" in answer) this.#mapping.submitted(answer.id, line);
				else this.#refused(answer.error);
			}
		}
		await groups.close(group.id, { signal });
		this.#mapping.endSubmissions();
	}
	async follow() {
		const { events } = this.#dependencies;
		const { group, signal } = this.#options;
		if (Object.values(group.counts).some((count) => count > 0)) await this.#readAgain();
		const wanted = {
			group: group.id,
			kinds: ["job"],
			states: FINAL_STATES,
			after: String(group.index),
			signal
		};
		for await (const change of events.follow(wanted)) if (change.kind === "gap") await this.#readAgain();
		else if (change.event.kind === "job" && change.event.job !== null) {
			const { id, state, exitCode, signal: by, reason, attempt, runner } = change.event.job;
			this.#mapping.ended({
				id,
				state,
				exitCode,
				signal: by,
				reason,
				attempt,
				runner
			});
		}
	}
	async #readAgain() {
		const { group, signal } = this.#options;
		for await (const job of endedJobsOf(this.#dependencies.jobs, group.id, { signal })) this.#mapping.ended(job);
	}
	/**
	* Reuses the results of interrupted groups, and returns the lines that still have to run. An interrupted group is
	* closed, so resending a line to it creates no job, but returns the id of the line's earlier job.
	*/
	async #takeEarlierResults(lines, first) {
		const open = new Set(lines);
		for (const { group, key, results } of this.#options.interrupted) {
			if (results.size === 0 || open.size === 0) continue;
			const texts = lines.map((line) => open.has(line) ? inGroup(line.line, group.id) : NO_JOB);
			for (const [position, answer] of (await this.#submitChunk(texts, first, key)).entries()) {
				const line = lines[position];
				if (line === void 0 || !open.has(line)) continue;
				if ("error" in answer && !["groupClosed", "leaseExpired"].includes(answer.error.code)) throw new ApiError(answer.error, "/v1/jobs/batch");
				const job = "id" in answer ? results.get(answer.id) : void 0;
				if (job === void 0) continue;
				open.delete(line);
				this.#mapping.submitted(job.id, line);
				this.#mapping.ended(job);
			}
		}
		return open;
	}
	/**
	* Submits lines, and sends all of them again while any has a temporary error. That is safe, because a line is
	* accepted only once under its key and number.
	*/
	async #submitChunk(lines, first, key) {
		const { signal } = this.#options;
		const part = {
			idempotencyKey: `${key}.${Math.floor(first / KEY_LINES)}`,
			from: first % KEY_LINES + 1,
			signal
		};
		const startedAt = performance.now();
		for (let tries = 1;; tries += 1) {
			const isLast = performance.now() - startedAt > this.#dependencies.retryForMs;
			const answers = [];
			try {
				for await (const answer of this.#dependencies.jobs.submitLines(toAsync(lines), part)) answers.push(answer);
				if (isLast || !answers.some(isRetryable)) return answers;
			} catch (error) {
				const isPermanent = !isClientError(error) || error instanceof ApiError && !error.retryable;
				if (isLast || isPermanent) throw error;
			}
			await sleepBeforeRetry(tries, signal);
		}
	}
	/**
	* Handles a refused line. A refusal is expected only with `failFast`, where the first failed job closes the group.
	* @throws ApiError for any other refusal
	*/
	#refused(problem) {
		if (problem.code !== "groupClosed" || !this.#options.group.failFast) throw new ApiError(problem, "/v1/jobs/batch");
		this.#mapping.endItems();
	}
};
function inGroup(line, group) {
	return JSON.stringify({
		...JSON.parse(line),
		group
	});
}
/** Returns whether a line should be sent again. Status 0 means that it is unknown whether the job was accepted. */
function isRetryable(answer) {
	return "error" in answer && [
		0,
		429,
		502,
		503,
		504
	].includes(answer.error.status);
}
async function* toAsync(lines) {
	yield* lines;
}
// src/base/limits.ts
/**
* Every limit that a user can reach, under the name that errors report. docs/reference/limits.md is generated from the
* comments, and its units from the suffixes of the names: `Bytes`, `Ms`, `Length` and `Characters`. Each also needs an
* entry in test/tooling/shared-limits/sharing.ts, which says why no project can use it up for the others.
*
* A limit that `apply` enforces can change only with the level of the cluster: see src/state/tables/limit-of.ts.
*/
const LIMITS = {
	/** A job spec as JSON. */
	specBytes: 262144,
	/** One line of a batch. */
	batchLineBytes: 262144,
	/** A file of YAML for `quorate batch`, which is read whole. Lines of JSON have no such limit. */
	batchYamlBytes: 8388608,
	/** Jobs in one batch. */
	batchJobs: 1e6,
	/** Unread responses of all batches on one node, beyond 2 MiB for each batch. */
	batchUnreadBytes: 67108864,
	/** Jobs of a batch that are proposed to the log together. */
	batchChunkJobs: 512,
	/** `ref` names that all running batches of one node hold together. */
	batchRefs: 2e6,
	/** One `ref` of a batch line. */
	batchRefLength: 128,
	/** Any other JSON request body. */
	bodyBytes: 1048576,
	/** The body of a request without a token. */
	publicBodyBytes: 20480,
	/** One blob. */
	blobBytes: 17179869184,
	/** Different blobs in all backups of one target. A backup or restore needs about 100 bytes of memory for each. */
	backupBlobs: 8e6,
	/** Reused content that a backup reads back from its target and checks, or a thirtieth of all if that is more. */
	backupCheckBytes: 1073741824,
	/** A blob that nothing needs stays in the bucket this long after its last use, or after the end of its retention. */
	bucketIdleMs: 6048e5,
	/** How long a blob stays readable after `bucketIdleMs` or after it has given way, as for a running backup. */
	bucketGraceMs: 864e5,
	/** An upload to the bucket must end within this time, and no object is deleted before it is that old. */
	bucketUploadMs: 864e5,
	/** A worker can use the signed address of a blob in the bucket for this long. */
	bucketAddressMs: 3e5,
	/** How long a worker avoids a bucket after a failure, and how often it asks whether the cluster has one. */
	bucketPauseMs: 3e5,
	/** Segments in the journal of the bucket since its last checkpoint. Uploads wait while it is full. */
	bucketSegments: 65536,
	/** Objects in one checkpoint of the bucket's journal. Each lists about 50,000 blobs. */
	bucketCheckpointParts: 4096,
	/** How long `quorate storage set` waits for the bucket. */
	bucketClaimMs: 2e4,
	/** While the bucket fails, a job waits this long for its inputs or its image, or for room for its outputs. */
	bucketWaitMs: 36e5,
	/** Blobs that one request names or uploads. */
	blobNames: 1e4,
	/** Each blob of a request that uploads several. */
	batchedBlobBytes: 262144,
	/** Unfinished uploads of blobs on one node whose hash is not known yet. */
	blobUploads: 1e3,
	/** How long an unfinished upload of a blob without a known hash is kept without new data. */
	blobUploadIdleMs: 36e5,
	/** Unfinished uploads of blobs over gRPC on one node. */
	grpcUploads: 4096,
	/** All blobs of one node, unless `--blob-space` is set. One project may keep half of it from eviction. */
	blobSpaceBytes: 68719476736,
	/** Nodes that store each blob (`--blob-copies`). */
	blobCopies: 7,
	/** Input files that one machine caches to link them into the work folders of jobs. */
	inputFilesBytes: 10737418240,
	/** Files, folders and symbolic links in one tree. */
	treeEntries: 5e5,
	/** Nested folders in one tree. */
	treeDepth: 128,
	/** One file name in a tree; file systems have the same limit. */
	treeNameBytes: 255,
	/** One path in a tree; file systems have the same limit. */
	treePathBytes: 4096,
	/** The target of a symbolic link; file systems have the same limit. */
	treeTargetBytes: 4095,
	/** A tar archive that is uploaded as a tree, uncompressed. */
	archiveBytes: 17179869184,
	/** One extended header in an uploaded tar archive. */
	archiveHeaderBytes: 1048576,
	/** All headers of an uploaded tar archive together, including the extended ones. */
	archiveHeadersTotalBytes: 1073741824,
	/** Entries of all archives that one node is receiving. An entry with a long path counts several times. */
	archiveEntries: 1e6,
	/** Elements of `command`, the program included. */
	commandArguments: 4096,
	/** Environment variables of a job (`env`). */
	envVariables: 1024,
	/** Each of `/tmp` and `/dev/shm` in a sandbox. They are kept in memory. */
	sandboxTmpBytes: 1073741824,
	/** Files, folders and links in `/etc` and similar folders that a node without root copies for its sandboxes. */
	sandboxSettingsEntries: 2e4,
	/** One file that a node without root copies for its sandboxes. Sandboxes do not see larger ones. */
	sandboxSettingsFileBytes: 16777216,
	/** The path in `workdir`. */
	workdirBytes: 1024,
	/** One component of the path in `workdir`; file systems have the same limit. */
	workdirPartBytes: 255,
	/** The largest `limits.processes`. */
	jobProcessesMax: 1e6,
	/** The smallest `limits.memory`: no program starts with less. */
	memoryLimitMinBytes: 6291456,
	/** Paths and patterns in `outputs`. */
	outputPatterns: 256,
	/** Patterns that the braces of one output pattern expand to. */
	patternAlternatives: 64,
	/** Labels of a job or runner. */
	labels: 64,
	/** Constraints of a job. */
	constraints: 32,
	/** Kinds of custom resources that one job requests, or that one node declares with `--resource`. */
	customResources: 32,
	/** Devices of one machine. */
	devices: 64,
	/** One `--device` of a node, with its labels and variables. */
	deviceLength: 1024,
	/** The serial number of a device of `--adb-server`. */
	androidSerialLength: 64,
	/** Each label of a device of `--adb-server`, other than its serial number. A longer one is cut. */
	androidLabelLength: 28,
	/** Open connections of a job to adb, for each of its devices. */
	adbConnections: 64,
	/** The ports of `adb forward` in one job, and the sockets of `adb reverse` on each of its devices. */
	adbForwards: 32,
	/** Open connections to one port of `adb forward`, and those through all reverses of an isolated job. */
	adbForwardConnections: 256,
	/** Open connections to the adb port of `quorate hold`. */
	holdConnections: 1024,
	/** The ports of `adb forward` in one `quorate hold`. */
	holdForwards: 256,
	/** How long the devices of a `quorate hold` that was killed or cut off stay held. */
	holdLeaseMs: 6e4,
	/** A name, a queue, a project, or the value of a label. */
	nameLength: 256,
	/** An idempotency key. */
	idempotencyKeyLength: 256,
	/** How long an idempotency key is remembered. */
	idempotencyTtlMs: 864e5,
	/** Idempotency keys that the cluster remembers. */
	idempotencyKeys: 1e6,
	/** Jobs of the cluster that are not final. */
	liveJobs: 2e6,
	/** Jobs that one job depends on (`dependsOn`). */
	dependencies: 256,
	/** Ancestors of a job: its parent, the parent of that job, and so on. */
	childDepth: 16,
	/** Children of one job that are not final. */
	liveChildren: 1e5,
	/** Groups that the cluster remembers, finished ones included. */
	groups: 25e4,
	/** How long a finished group is remembered. */
	groupTtlMs: 6048e5,
	/** How long a group that is never closed is remembered after its last job ended. */
	idleGroupTtlMs: 7776e6,
	/** How long a final job is kept when its spec has no `retention`. */
	retentionMs: 6048e5,
	/** The largest `retention`. */
	retentionMaxMs: 31536e6,
	/** Final jobs that are kept, approximately. Above it, the largest projects lose the jobs that expire first. */
	finalJobs: 5e6,
	/** The largest `maxRunning` of a group. */
	groupRunningMax: 1e6,
	/** The shortest `lease` of a group. */
	groupLeaseMinMs: 5e3,
	/** The longest `lease` of a group. */
	groupLeaseMaxMs: 864e5,
	/** The time that a new leader adds to the lease of each group, so that its owner can reconnect. */
	groupLeaseGraceMs: 15e3,
	/** Schedules of the cluster. */
	schedules: 1e4,
	/** A cron expression. */
	cronLength: 256,
	/** The largest `catchUp` of a schedule. */
	catchUpMaxMs: 31536e6,
	/** Builds that the cluster remembers. Above it, the project with the most loses its least recently updated one. */
	invocations: 1e5,
	/** How long a build is remembered. */
	invocationTtlMs: 6048e5,
	/** The events of one build. */
	invocationBytes: 1073741824,
	/** Connected GitLab servers. */
	gitlabConnections: 20,
	/** A GitLab runner token or job token. */
	gitlabTokenLength: 1024,
	/** Concurrent jobs of one GitLab server. */
	gitlabJobs: 200,
	/** The description of a job that a GitLab server sends. */
	gitlabJobBytes: 524288,
	/** A private variable of a GitLab job, unless it is a file. */
	gitlabVariablesBytes: 98304,
	/** All artifacts of a GitLab job, uncompressed. */
	gitlabArtifactBytes: 4 * 1024 ** 3,
	/** The list with the paths, modes and times of the artifacts of a GitLab job. */
	gitlabAttributesBytes: 100663296,
	/** One configuration file or variables file of a pipeline. */
	pipelineFileBytes: 2097152,
	/** The file with the event of a workflow of GitHub, Gitea or Forgejo. */
	pipelineEventBytes: 26214400,
	/** `CI_COMMIT_TAG_MESSAGE` in a pipeline. A longer message is cut. */
	pipelineTagMessageLength: 16e3,
	/** Values in the configuration of a pipeline, with anchors, `extends` and `!reference` expanded. */
	pipelineValues: 1e6,
	/** Nested maps and lists in the configuration of a pipeline. */
	pipelineNesting: 100,
	/** Files that the configuration of a pipeline includes. */
	pipelineIncludes: 150,
	/** How long fetching one included file or project may take. */
	pipelineFetchMs: 6e4,
	/** Jobs of one pipeline, without those of its children. */
	pipelineJobs: 5e3,
	/** Levels of child pipelines. */
	pipelineChildDepth: 2,
	/** The value of a variable of a pipeline, once it is expanded. */
	pipelineVariableLength: 1e5,
	/** One dotenv report of a job of a pipeline. */
	pipelineDotenvBytes: 65536,
	/** The stored plan of a pipeline, with what its children include from elsewhere. */
	pipelineRecordBytes: 67108864,
	/** The heap and buffers of the thread in which a node evaluates all pipelines. */
	pipelineMemoryBytes: 1073741824,
	/** How long one pipeline may keep the thread that evaluates pipelines busy without a pause. */
	pipelineStallMs: 3e4,
	/** How long a command watches a pipeline that runs no job because its project is over a quota. */
	pipelineRoomWaitMs: 3e5,
	/** How long `pipeline check` and a dry run wait for the stored settings of the project. */
	pipelineSettingsWaitMs: 5e3,
	/** How long a pipeline can be continued, and how long its jobs are kept. */
	pipelineTtlMs: 2592e6,
	/** Pipelines that the cluster keeps. The oldest that do not run give way, in the projects that have most. */
	pipelines: 2e5,
	/** Projects that have ever numbered a pipeline. The pipelines of further projects have only ids. */
	pipelineCounters: 1e5,
	/** Pipelines that run at the same time. */
	runningPipelines: 1e3,
	/** The private variables of all kept pipelines, encrypted. The oldest pipelines that do not run give way. */
	pipelineSecretBytes: 268435456,
	/** Pipelines that one job or pipeline starts, directly or through other pipelines. */
	startedPipelines: 200,
	/** Levels of pipelines that jobs start through the API. */
	pipelineDepth: 4,
	/** The reason why a pipeline cannot advance. A longer one is shortened. */
	pipelineProblemLength: 1e3,
	/** Stored variables of the pipelines of one project. */
	pipelineVariables: 500,
	/** Private stored variables that apply to one environment. Each is one of the secrets of a job. */
	pipelinePrivateVariables: 28,
	/** The pipeline settings of one project, without private values. */
	pipelineSettingsLength: 131072,
	/** The pipeline settings of all projects together, without private values. */
	allPipelineSettingsLength: 16777216,
	/** Tests of one run of `quorate test`. */
	tests: 5e5,
	/** Retries or repetitions of one test in a test run. */
	testRuns: 1e4,
	/** Workers in one pool of a test run. */
	testWorkers: 256,
	/** Starts of test frameworks whose tests are divided, in one script. Further starts run their tests undivided. */
	testStarts: 1e3,
	/** The shortest time for which a test run starts batches on a device that others wait for. */
	testDeviceTurnMs: 3e4,
	/** How long a test run waits for Poetry, Pipenv or PDM to name its virtual environment. */
	testLauncherAnswerMs: 6e4,
	/** How long a batch of tests may print nothing, unless `--output-timeout` is set. */
	testSilenceMs: 6e5,
	/** The output of one test case that is kept. */
	testOutputLength: 32768,
	/** The output of passed tests and the warnings that one test run shows. */
	testRemarksLength: 4194304,
	/** The files with the results and the coverage of one batch of tests. */
	testResultBytes: 2147483648,
	/** The data, such as coverage, that a test run's batches leave for its final check, and separately for reports. */
	testFinalCheckBytes: 268435456,
	/** Attachments and updated files that one test run brings back from its workers. */
	testReturnedFiles: 1e4,
	/** The total size of the attachments and updated files that one test run brings back. */
	testReturnedBytes: 1073741824,
	/** One text file that a test run brings back and in which secrets are masked. */
	testMaskedFileBytes: 67108864,
	/** The files that one test run pulls from Android devices. */
	testPulledFiles: 2e5,
	/** The total size of the files that one test run pulls from Android devices. */
	testPulledBytes: 8589934592,
	/** One folder that is pulled from an Android device after one batch, as an archive. */
	testPulledFolderBytes: 536870912,
	/** The path of a file in a folder that is pulled from an Android device. */
	testPulledPathBytes: 1024,
	/** How long pulling all folders of one batch may take, and also pulling its video. */
	testPullMs: 3e5,
	/** The video of one batch of Android tests. */
	testVideoBytes: 268435456,
	/** The files of the video of one batch, each of which lasts at most three minutes. */
	testVideoParts: 20,
	/** A file or folder that git ignores, and that test workers get without `--include`. */
	testIgnoredBytes: 134217728,
	/** The entries of a folder that git ignores, and that test workers get without `--include`. */
	testIgnoredFiles: 5e3,
	/** All files and folders of a project that git ignores, and that test workers get without `--include`. */
	testAllIgnoredBytes: 536870912,
	/** A git repository whose history test workers on a cluster get without `--include`. */
	testGitBytes: 1073741824,
	/** A git repository whose history test workers get together with the earlier contents of its files. */
	testGitContentBytes: 33554432,
	/** How long the copy of a project's dependencies or git history for test workers is kept without a run. */
	testDependenciesTtlMs: 6048e5,
	/**
	* Projects in each of the user's caches of dependencies and of git packs. Those used in the last hour always stay.
	*/
	testCachedProjects: 16,
	/** A Marathonfile, or a file with names of tests. */
	testFileBytes: 8388608,
	/** The manifest or one dex file of an APK. */
	testApkEntryBytes: 268435456,
	/** A test script that is read to find out whether it runs CTest. */
	testScannedBytes: 16777216,
	/** Test runs that the cluster remembers. Above it, the project with the most loses its oldest one. */
	recordedTestRuns: 4e5,
	/** How long a test run is kept with its cases, reports and attachments. A pipeline's runs last as long as it. */
	testRunTtlMs: 6048e5,
	/** How long a test run may record nothing before it counts as lost. */
	testRunSilenceMs: 12e4,
	/** The command or the problem in the record of a test run. */
	testRunTextLength: 1e3,
	/** The reports that the record of a test run names. */
	testRunReports: 16,
	/** One file of recorded test cases. This also limits one case with all its attempts. */
	testRunChunkBytes: 262144,
	/** The JUnit reports of one job of a pipeline that are read for its test run. */
	testJunitBytes: 134217728,
	/** The test cases that are read from the JUnit reports of one job of a pipeline. */
	testJunitCases: 25e4,
	/** The attempts and attachments of one recorded case. */
	testRunCaseEntries: 1e3,
	/** The history of the tests of one branch, compressed. The oldest results are removed first. */
	testHistoryBytes: 16777216,
	/** Results of one test in the history of a branch. */
	testHistorySamples: 50,
	/** Branches of one test suite that have a history. */
	testHistoryBranches: 100,
	/** How long the history of a branch is kept without a run. */
	testHistoryTtlMs: 7776e6,
	/** Secrets of the cluster. */
	secrets: 1e4,
	/** The name of a secret. */
	secretNameLength: 128,
	/** The value of a secret. */
	secretBytes: 16384,
	/** Secrets that one job names. */
	jobSecrets: 32,
	/** Names for content in the cluster, such as caches and tags of images. */
	contentNames: 1e6,
	/** A name for content. */
	contentNameLength: 512,
	/** Names that one request sets or deletes. */
	namesAtOnce: 1e3,
	/** Blobs that one name lists besides its digest, such as the layers of an image. */
	contentParts: 1e3,
	/** The longest `ttl` of a name for content: how long it is kept after its last use. */
	nameTtlMaxMs: 31536e6,
	/** Prefixes (`fallback`) that one search for a name tries. */
	nameFallbacks: 16,
	/** Blobs that all names list together. */
	allContentParts: 3e6,
	/** The caches of one project. Above it, the least recently used ones are removed. */
	cacheBytes: 53687091200,
	/** One folder of a cache that stays on its machine. A larger one is discarded. */
	residentCacheBytes: 10737418240,
	/** The caches that stay on one machine, which also use at most a tenth of its disk. */
	machineCacheBytes: 53687091200,
	/** The folders of caches on one machine. */
	machineCaches: 1024,
	/** Files with several hard links in the folder of a cache. With more, it does not stay on its machine. */
	cacheHardLinks: 256,
	/** How long a machine keeps an unused cache, and after how long the stored copy of a resident one is replaced. */
	residentCacheTtlMs: 6048e5,
	/** A manifest in the image registry. */
	manifestBytes: 4194304,
	/** Caches that one job names. */
	jobCaches: 16,
	/** Manifests and layers that one node fetches from other registries at the same time. */
	mirrorFetches: 64,
	/** How long the cluster remembers a tag of another registry after its last use. */
	mirroredTagTtlMs: 2592e6,
	/** The name of an image. */
	imageNameLength: 512,
	/** Services of one job. */
	services: 16,
	/** The `aliases` of one service. */
	serviceAliases: 16,
	/** Queues that have settings. */
	queues: 1e4,
	/** The largest `weight` of a queue. */
	queueWeightMax: 1e3,
	/** Projects that have settings. */
	projects: 1e4,
	/** Levels in the name of a project that has settings, as in `team/group/app`. */
	projectLevels: 8,
	/** The largest `weight` of a project. */
	projectWeightMax: 1e3,
	/** The minimum that a running job counts as in limits and shares, in thousandths of a processor. */
	countedCpuMilli: 100,
	/** The minimum memory that a running job counts as in limits. */
	countedMemoryBytes: 67108864,
	/** The largest `priority`. */
	priorityMax: 100,
	/** The largest `retry.max` and `retry.lostMax`. */
	retryMax: 100,
	/** Preemptions of one job; after that it runs to completion. */
	preemptions: 3,
	/** Lost runners that ran one job and did not return. Then the job ends as `lost`, because it may be the cause. */
	runnersLost: 4,
	/**
	* How many started attempts of one job may be stopped by planned ends. If the last one was in a pool or at a
	* deadline, the job is `lost`, unless `retry.lostMax` allows more.
	*/
	plannedEnds: 4,
	/** Like `plannedEnds`, but for attempts that had not started yet. */
	plannedEndsUnstarted: 10,
	/** Attempts of one job that end with their machines, after which it runs apart from other projects in pools. */
	suspectAfter: 2,
	/** How long a `suspectAfter` job waits for a suitable machine, or a job that outlasted its machine for a new one. */
	precautionMs: 36e5,
	/** The approximate total backoff of one job after attempts that could not be started. Then it ends as `lost`. */
	startPausesMs: 36e5,
	/** Attempts of one job, including those that clients requested. */
	attempts: 1e3,
	/** The largest `timeout`, `idleTimeout`, `queueTimeout` and retry backoff. */
	timeoutMaxMs: 2592e6,
	/** The largest `cancelGracePeriod`. */
	cancelGraceMaxMs: 36e5,
	/** How long one `wait` request waits. */
	waitMaxMs: 6e5,
	/** Items on one page of a list. */
	listMax: 1e3,
	/** Records that one list request examines before it returns its results and a cursor. */
	listScanMax: 2e4,
	/** The jobs on one page of a list, as JSON. The job that exceeds the limit is the last one on the page. */
	listCharacters: 4194304,
	/** API tokens of the cluster, and also its join tokens. */
	tokens: 1e4,
	/** How often the token of an open request is checked again. The request ends within 15 s after its token does. */
	tokenCheckMs: 5e3,
	/** How long a member serves clients without contact with a majority, or five election timeouts if that is longer. */
	quorumLossMs: 5e3,
	/** How long a token may stay valid after it was rotated. */
	tokenGraceMaxMs: 2592e6,
	/** Grants of one token. */
	grants: 32,
	/** Projects, or queues, that one grant names. */
	grantNames: 64,
	/** Identity providers of the cluster. */
	identityProviders: 100,
	/** Rules of one identity provider. */
	identityRules: 1e3,
	/** Claims that one rule names. */
	identityClaims: 32,
	/** The keys of an identity provider, and its certificates. */
	identityKeysLength: 262144,
	/** How long the known keys of an identity provider are used while it cannot be reached. */
	identityKeysKeptMs: 864e5,
	/** An identity token. */
	identityTokenLength: 16384,
	/** How long `quorate login` waits for the user, unless the code of the provider expires earlier. */
	loginWaitMs: 18e5,
	/** One request of `quorate login` to an identity provider. */
	loginRequestMs: 3e4,
	/** One response of an identity provider to `quorate login`. */
	loginResponseBytes: 1048576,
	/** The allowed clock skew between an identity provider and the cluster. */
	clockDifferenceMs: 6e4,
	/** How long an identity token of a job is valid. It also ends with the timeout of the job. */
	identityTtlMs: 6e5,
	/** Keys for identity tokens of jobs: the current one, and earlier ones for 20 minutes. */
	signingKeys: 10,
	/** Identity tokens that were exchanged for tokens of the cluster, until they expire. */
	exchangedTokens: 1e5,
	/** Exchanged tokens of one user, or of the pipelines of one branch. */
	exchangedTokensEach: 5e3,
	/** The longest lifetime of a token that an identity token is exchanged for. */
	exchangedTokenTtlMaxMs: 864e5,
	/** Entries of the audit log about settings, such as tokens, members and queues. The oldest are removed first. */
	auditSettings: 1e5,
	/** Entries of the audit log about access, such as commands in running jobs, logins and backups. */
	auditAccess: 1e5,
	/** Entries of the audit log about changes of secrets and the jobs that received them. */
	auditSecrets: 1e5,
	/** Entries of the audit log about changes of jobs, groups, schedules and names. */
	auditActivity: 25e4,
	/** Entries of the audit log about refused requests. */
	auditRefused: 1e5,
	/** Entries of each chain of the audit log that are kept beyond its limit: the newest of each project. */
	auditReserve: 1e4,
	/** Nodes that can join with one join token. */
	joinTokenUses: 1e3,
	/** The longest lifetime of a join token. */
	joinTokenTtlMaxMs: 2592e6,
	/** How long a request to rotate the cluster key waits for the end of the rotation. */
	keyRotationWaitMs: 3e4,
	/** Earlier cluster keys that are kept for the jobs and machines from before their rotation. The oldest is dropped. */
	retiredKeys: 16,
	/** The minimum time for which an earlier cluster key is kept. */
	retiredKeyKeptMs: 6e5,
	/** Members of the cluster, and also its runners. */
	members: 1e3,
	/** Workers, including those that were lost a short time ago. */
	workers: 1e4,
	/** How long the record and the credential of a lost worker are kept, and those of one that never connected. */
	lostWorkerKeptMs: 6e5,
	/** How long a worker has to report an end after a timeout, a preemption or the grace period of a cancellation. */
	workerOverdueMs: 72e5,
	/** The processors that one worker offers, and also its GPUs. */
	workerUnits: 4096,
	/** The memory that one worker offers. */
	workerMemoryBytes: 64 * 1024 ** 4,
	/** The disk space that one worker offers. */
	workerDiskBytes: 1024 ** 5,
	/** The memory that a worker keeps for itself, and to end a job before its container has none left. */
	workerReservedMemoryBytes: 402653184,
	/** The disk space that a worker keeps for itself, not counting its cache. */
	workerReservedDiskBytes: 536870912,
	/** The amount of each custom resource that one worker offers. */
	workerCustomUnits: 1e6,
	/** The labels of one worker and the names of its custom resources, together. */
	workerOfferLength: 16384,
	/** Pools whose machines the cluster starts. */
	pools: 256,
	/** The settings of one pool, as JSON. */
	poolSettingsLength: 65536,
	/** The periods of a pool with their own number of spare machines. */
	poolPeriods: 32,
	/** The machines of all pools, including those that are stopping. */
	machines: 2e4,
	/** Changes of machines in one command. */
	machineChanges: 1e3,
	/** The addresses by which the worker of a machine is recognised. */
	machineAddresses: 32,
	/** An engine's message about a machine or a pool. The rest is cut off. */
	engineMessageLength: 1e3,
	/** Pairs of a pool and a project whose machine hours are counted. Further projects are counted together. */
	poolUseRecords: 1e4,
	/** Hosted runners of the cluster, such as instances of gitlab-runner. */
	hostedRunners: 4e3,
	/** Hosted runners that use one token. */
	tokenRunners: 1e3,
	/** Concurrent jobs of one hosted runner. */
	hostedRunnerJobs: 1e3,
	/** How long a request of a hosted runner may wait for a job. */
	hostedWaitMaxMs: 5e3,
	/** Requests of hosted runners that one node processes at the same time. */
	hostedRequests: 4096,
	/** Transfers of files between one node and all workers at the same time. Further ones wait. */
	workerTransfers: 512,
	/** One chunk of a log that a hosted runner sends. */
	hostedLogPieceBytes: 2097152,
	/** The outputs of a job on a hosted runner, compressed or uncompressed. */
	hostedArtifactBytes: 8589934592,
	/** HTTP requests that one node processes at the same time. */
	httpInflight: 4096,
	/** HTTP requests without a token, such as logins, that one node processes at the same time. */
	httpPublicInflight: 256,
	/** Open HTTP connections of one node. */
	httpConnections: 16384,
	/** The request line and headers of an HTTP request. */
	httpHeaderBytes: 16384,
	/** Batches that one node reads at the same time. */
	batchesInFlight: 64,
	/** Requests that follow logs at one node. */
	logFollowers: 2048,
	/** Requests that follow events at one node. */
	eventFollowers: 1024,
	/** Requests that follow the audit log at one node. */
	auditFollowers: 64,
	/** The stdout or stderr of one attempt. Output above it is discarded, and the attempt reports the truncation. */
	logBytes: 1073741824,
	/** Attempts of one machine that run, or whose end the cluster has not recorded yet. */
	runnerAttempts: 2e4,
	/** How long a node that has ended its jobs waits until the cluster has recorded that. Then it exits. */
	stopReportMs: 1e4,
	/** How long `quorate runner drain --wait` waits for the jobs of a runner without `--timeout`. */
	drainWaitMs: 36e5,
	/** Commands, shells and connections to ports that clients have in the jobs of one machine at the same time. */
	execProcesses: 256,
	/** How long the client of a command in a job may ignore pings, as when it is suspended. Then the command ends. */
	execSilentMs: 18e5,
	/** How long a command in a job waits for its client to resume a lost connection. Then the command ends. */
	execResumeMs: 9e4,
	/** The unacknowledged output that a machine keeps for a command in a job, and likewise its input. */
	execBufferBytes: 1048576,
	/** How long a port of a job may take to accept a client's connection. */
	portConnectMs: 1e4,
	/** How long a client may still read a connection to a port after the job has ended. Then it is reset. */
	portDrainMs: 3e4,
	/** How long equal connections of one caller to a port share one entry of the audit log. */
	portAuditMs: 6e4,
	/** Ended attempts whose output one machine keeps; the oldest are removed first. */
	keptAttempts: 2e4,
	/** How long a machine keeps the output of an ended attempt. That of a last attempt usually goes with its job. */
	keptAttemptsMs: 6048e5,
	/** How long a machine keeps the output of an ended attempt even if the job's `retention` is shorter. */
	keptAttemptsMinMs: 6e5,
	/** Output of ended attempts that one machine keeps; the oldest is removed first. */
	keptLogBytes: 21474836480
};
// src/client/resources/started-work.ts
/** The work pauses when this many results wait for a reader, which is enough for a whole batch. */
const UNREAD_RESULTS_MAX = LIMITS.batchJobs;
/**
* Eagerly runs a generator that submits jobs, because a generator by itself does nothing until it is iterated. Its
* results are buffered until a reader arrives. From then on, the reader sets the pace.
*/
var StartedWork = class {
	/** The generator for the reader. */
	results;
	#next;
	#reports;
	#timer;
	#stop = new AbortController();
	#steps = [];
	#readSteps = 0;
	#hasReader = false;
	#hasWarned = false;
	#isAwaited = false;
	#advancing = null;
	/**
	* @param work creates the generator. It must stop waiting when `stop` aborts, because a generator cannot be ended
	* during a step
	*/
	constructor(work, reports) {
		const generator = work(this.#stop.signal);
		const end = generator.return.bind(generator);
		const fail = generator.throw.bind(generator);
		this.#next = generator.next.bind(generator);
		this.#reports = reports;
		this.#timer = setTimeout(() => void this.#finish().catch((error) => this.#warn(String(error))), 0);
		this.results = Object.assign(generator, {
			next: () => this.#read(),
			return: (value) => {
				this.#abandon();
				return end(value);
			},
			throw: (error) => {
				this.#abandon();
				return fail(error);
			}
		});
	}
	/** Returns `results` in a form that can also be awaited. Awaiting it gives `results` once the work has ended. */
	awaitable() {
		const then = (resolve, reject) => {
			this.#isAwaited = true;
			Reflect.deleteProperty(this.results, "then");
			return this.#finish().then(() => this.results).then(resolve, reject);
		};
		return Object.assign(this.results, { then });
	}
	/**
	* Resolves when the work has ended or a reader has arrived.
	* @throws whatever the work throws
	*/
	#finish() {
		clearTimeout(this.#timer);
		this.#advancing ??= this.#advance();
		return this.#advancing;
	}
	async #advance() {
		while (!this.#hasReader) {
			if (this.#steps.length > UNREAD_RESULTS_MAX) return this.#warn(`it pauses after ${UNREAD_RESULTS_MAX} results`);
			const step = this.#next();
			this.#steps.push(step);
			const { done, value } = await step;
			if (done === true) return;
			const failure = this.#reports.failureOf?.(value) ?? null;
			if (failure !== null) this.#warn(failure);
		}
	}
	#read() {
		this.#hasReader = true;
		clearTimeout(this.#timer);
		const step = this.#steps[this.#readSteps];
		if (step === void 0) return this.#next();
		this.#readSteps += 1;
		if (this.#readSteps === this.#steps.length) this.#steps = [];
		return step;
	}
	#abandon() {
		this.#hasReader = true;
		clearTimeout(this.#timer);
		this.#steps = [];
		if (this.#advancing !== null) this.#stop.abort();
	}
	/**
	* Warns once about a problem, unless a reader arrives. An error becomes a warning and not an unhandled rejection,
	* because a reader may still arrive and handle it.
	*/
	#warn(problem) {
		if (this.#hasWarned) return;
		this.#hasWarned = true;
		const warnUnlessRead = () => {
			if (!this.#hasReader) this.#reports.warn(`nothing reads the results of ${this.#reports.name}: ${problem}`);
		};
		(this.#isAwaited ? this.#finish() : Promise.resolve()).catch(() => void 0).then(() => setTimeout(warnUnlessRead, 0));
	}
};
// src/client/resources/groups-client.ts
/** Manages groups, which are sets of jobs that accept more until they are closed. */
var GroupsClient = class {
	#calls;
	#others;
	constructor(calls, others) {
		this.#calls = calls;
		this.#others = others;
	}
	/**
	* Creates a group, and resolves once a majority of the cluster has it. A job joins it by naming it as `group` in its
	* spec.
	*/
	create(request = {}, { idempotencyKey, signal, ...others } = {}) {
		refuseUnknownOptions(others, request);
		return this.#calls.call("POST /v1/groups", {
			body: request,
			idempotencyKey: idempotencyKey ?? randomKey(),
			signal
		});
	}
	/** Returns the group with the number of its jobs in each state. */
	get(id, { signal, ...others } = {}) {
		refuseUnknownOptions(others);
		return this.#calls.call("GET /v1/groups/:id", {
			params: { id },
			signal
		});
	}
	/** Returns one page of groups, newest first. */
	list(query = {}, { signal, ...others } = {}) {
		refuseUnknownOptions(others, query);
		return this.#calls.call("GET /v1/groups", {
			query,
			signal
		});
	}
	/** Closes the group, so that it accepts no more jobs. */
	close(id, { signal, ...others } = {}) {
		refuseUnknownOptions(others);
		return this.#calls.call("POST /v1/groups/:id/close", {
			params: { id },
			repeat: "always",
			signal
		});
	}
	/** Closes the group and cancels its jobs. */
	cancel(id, { signal, ...others } = {}) {
		refuseUnknownOptions(others);
		return this.#calls.call("POST /v1/groups/:id/cancel", {
			params: { id },
			repeat: "always",
			signal
		});
	}
	/**
	* Renews the lease of the group.
	* @throws ApiError `leaseExpired` if it is too late
	*/
	renew(id, { signal, ...others } = {}) {
		refuseUnknownOptions(others);
		return this.#calls.call("POST /v1/groups/:id/renew", {
			params: { id },
			repeat: "always",
			signal
		});
	}
	/**
	* Keeps renewing the lease of the group, even through outages. It resolves when the signal aborts, or when the group
	* has no lease to renew, as after it has finished.
	* @throws ApiError if the cluster refuses a renewal, for example with `leaseExpired`
	*/
	keepLease(group, { signal = new AbortController().signal, ...others } = {}) {
		refuseUnknownOptions(others);
		return keepLease(this.#calls, group, signal);
	}
	/**
	* Waits until the group is closed and all its jobs are final, and returns it. At the timeout, returns it as it is.
	*/
	wait(id, options = {}) {
		return this.#calls.poll("GET /v1/groups/:id/wait", id, ({ state }) => state === "finished", options);
	}
	/**
	* Runs a job for each item, in a new group, and yields each item with the result of its job. A failed job is a result
	* too.
	*
	* Items are read while jobs run, but at most `ahead` beyond the results that were consumed, so the source may be
	* endless. That limit does not apply until a loop over the results begins. Leaving the loop early, an error or the
	* signal cancels the jobs that are not final.
	* @param toSpec called once for each item, in order
	* @throws ApiError if a job is refused; whatever `items` or `toSpec` threw; the other errors of this client if no
	* node was reachable for `reconnectMs`
	*/
	map(items, toSpec, options = {}) {
		const own = ownMapOptions(options);
		const dependencies = {
			...this.#others,
			groups: this,
			retryForMs: this.#calls.reconnectMs
		};
		const work = (stop) => {
			const signal = options.signal === void 0 ? stop : AbortSignal.any([options.signal, stop]);
			return mapJobs(dependencies, items, toSpec, {
				...own,
				signal
			});
		};
		return new StartedWork(work, {
			name: "groups.map",
			warn: this.#calls.warn
		}).results;
	}
};
// src/async/with-resolvers.ts
/** Replaces `Promise.withResolvers` in code that is part of the client, because Node 20 lacks it. */
function withResolvers() {
	let resolve;
	let reject;
	return {
		promise: new Promise((onValue, onError) => {
			resolve = onValue;
			reject = onError;
		}),
		resolve,
		reject
	};
}
// src/base/replay.ts
/**
* The two ends of a stream of bytes that outlives its connections. On each new connection, the sender repeats
* everything that is not acknowledged, and the receiver drops what it already has.
*/
/** The limit on unacknowledged pieces, which is needed because a small piece takes much more memory than its bytes. */
const PIECES_MAX = 1024;
var ReplaySender = class {
	#windowBytes;
	#pieces = [];
	#sent = 0;
	#acknowledged = 0;
	constructor(windowBytes) {
		this.#windowBytes = windowBytes;
	}
	/** The number of bytes that the receiver has acknowledged since the start of the stream. */
	get acknowledged() {
		return this.#acknowledged;
	}
	get unacknowledged() {
		return this.#pieces;
	}
	get isFull() {
		return this.#sent - this.#acknowledged >= this.#windowBytes || this.#pieces.length >= PIECES_MAX;
	}
	/** Records a piece as sent. The data is copied, because it may change or be part of a large buffer. */
	add(piece) {
		this.#pieces.push({
			...piece,
			data: new Uint8Array(piece.data)
		});
		this.#sent += piece.data.length;
	}
	/** Drops this many bytes from the unacknowledged ones. Any excess over the bytes that were sent is ignored. */
	acknowledge(bytes) {
		for (let left = bytes; left > 0;) {
			const piece = this.#pieces.shift();
			if (piece === void 0) return;
			if (piece.data.length > left) this.#pieces.unshift({
				...piece,
				data: piece.data.subarray(left)
			});
			this.#acknowledged += Math.min(left, piece.data.length);
			left -= piece.data.length;
		}
	}
};
var ReplayReceiver = class {
	#received = 0;
	#position = 0;
	/**
	* Prepares for a new connection.
	* @param position the offset in the stream of the bytes that arrive next
	*/
	rewind(position) {
		this.#position = position;
	}
	/** Returns the part of the data that has not arrived before. */
	accept(data) {
		const fresh = data.subarray(this.#received - this.#position);
		this.#position += data.length;
		this.#received += fresh.length;
		return fresh;
	}
};
// src/async/with-timeout.ts
/** The result of `withTimeout` if the time has run out. */
const TIMED_OUT = Symbol("timed out");
/**
* Waits for a promise for at most this time. The work behind the promise is not cancelled, and a later rejection is
* ignored.
* @param signal makes the call return `TIMED_OUT` as soon as it aborts
* @throws what the promise rejects with in time
*/
async function withTimeout(promise, ms, signal) {
	const timeout = withResolvers();
	const expire = () => timeout.resolve(TIMED_OUT);
	const timer = setTimeout(expire, ms);
	if (signal?.aborted === true) expire();
	signal?.addEventListener("abort", expire);
	try {
		return await Promise.race([promise, timeout.promise]);
	} finally {
		clearTimeout(timer);
		signal?.removeEventListener("abort", expire);
	}
}
// src/client/streams/exec-socket.ts
/** These constants repeat those of src/api/views/exec-messages.ts, so that a web page need not load that file. */
const PROTOCOL = "quorate.exec.v1";
const TOKEN_PREFIX = "quorate.token.";
const STDIN = 0;
const STREAMS = {
	1: "stdout",
	2: "stderr"
};
/** The node sends something at this interval. A connection counts as lost after three intervals without a message. */
const ALIVE_MS = 15e3;
const SILENT_TIMES_MAX = 3;
const HANDSHAKE_MS = 15e3;
/**
* The close code of RFC 6455 for a message that is too large. Input is sent in small parts, so only the message with
* the command can be too large.
*/
const TOO_LARGE = 1009;
const TOO_LONG = {
	type: "about:blank",
	title: "Content Too Large",
	status: 413,
	code: "tooLarge",
	detail: "the command is too long: pass long text through standard input"
};
/** One connection of a command in a job. */
var ExecSocket = class ExecSocket {
	/** The address of the node, as the transport knows it. */
	node;
	#socket;
	constructor(socket, node) {
		this.#socket = socket;
		this.node = node;
	}
	/**
	* Opens a WebSocket, and tries the next address if one is unreachable. A WebSocket does not say why it was refused,
	* so an ordinary request to the same path finds the reason.
	*/
	static async open(transport, path, signal) {
		if (typeof WebSocket === "undefined") throw new TypeError("this needs WebSocket: start Node 20 with --experimental-websocket, or use Node 22");
		for (;;) {
			const { url, token } = transport.address;
			const protocols = token === null ? [PROTOCOL] : [PROTOCOL, TOKEN_PREFIX + token];
			const socket = new WebSocket(`${url.replace(/^http/, "ws")}${path}`, protocols);
			socket.binaryType = "arraybuffer";
			await withTimeout(new Promise((resolve) => {
				for (const event of [
					"open",
					"close",
					"error"
				]) socket.addEventListener(event, resolve);
			}), HANDSHAKE_MS, signal);
			if (socket.readyState === socket.OPEN && !signal.aborted) return new ExecSocket(socket, url);
			socket.close();
			await transport.send({
				method: "GET",
				path,
				repeat: "always",
				signal
			}, () => null).catch((error) => {
				if (!(error instanceof ApiError) || error.code !== "invalidRequest") throw error;
			});
			if (transport.address.url === url) throw new ProtocolError(`${url} did not accept the WebSocket: check that proxies in front of it allow WebSockets`);
		}
	}
	/** Sends `start`, and passes the node's messages to `receive`. Resolves with the reason why the connection ended. */
	run(start, receive, signal) {
		const socket = this.#socket;
		const { promise, resolve } = withResolvers();
		const end = (reason) => {
			clearInterval(silenceCheck);
			signal.removeEventListener("abort", onClosed);
			socket.removeEventListener("message", onMessage);
			socket.close();
			resolve(reason);
		};
		const lost = (what) => end(new UnreachableError([{
			url: socket.url,
			reason: `${what}, which ends the command`
		}]));
		const onClosed = () => lost("the connection was closed");
		let silentTimes = 0;
		const silenceCheck = setInterval(() => {
			silentTimes += 1;
			if (silentTimes > SILENT_TIMES_MAX) lost("the node stopped responding");
		}, ALIVE_MS);
		const onMessage = (event) => {
			silentTimes = 0;
			const message = decode(event.data);
			if (message.type === "error") end(new ApiError({
				...message,
				type: "about:blank",
				title: "Error"
			}, socket.url));
			else if (message.type !== "alive") receive(message);
		};
		socket.addEventListener("message", onMessage);
		socket.addEventListener("close", ({ code }) => code === TOO_LARGE ? end(new ApiError(TOO_LONG, socket.url)) : onClosed());
		signal.addEventListener("abort", onClosed);
		if (signal.aborted || socket.readyState !== socket.OPEN) onClosed();
		this.send(start);
		return promise;
	}
	send(message) {
		if (this.#socket.readyState === this.#socket.OPEN) this.#socket.send(JSON.stringify(message));
	}
	sendInput(data) {
		const message = new Uint8Array(data.length + 1);
		message[0] = STDIN;
		message.set(data, 1);
		if (this.#socket.readyState === this.#socket.OPEN) this.#socket.send(message);
	}
};
function decode(data) {
	if (typeof data === "string") return JSON.parse(data);
	const bytes = new Uint8Array(data);
	return {
		type: "output",
		stream: STREAMS[bytes[0]],
		data: bytes.subarray(1)
	};
}
// src/client/streams/remote-command.ts
/** The limit on unacknowledged output. */
const WINDOW_BYTES = 1048576;
/** The limit on input that the command has not accepted yet. */
const UNREAD_BYTES_MAX = 262144;
const MESSAGE_BYTES = 65536;
/** How many connections may be lost before the machine of the job has answered for the first time. */
const START_TRIES = 5;
/** How long `close` tries to reach the machine. If it fails, the command ends after `execResumeMs`. */
const CLOSE_MS = 5e3;
/** The errors of a member that has lost its route to the machine, as opposed to errors of the machine itself. */
const CUT_CODES = [
	"peerUnreachable",
	"stopping",
	"noLeader"
];
/** The codes with which members refuse `resumable` if they or the machine are too old for it. */
const TOO_OLD_CODES = ["unknownField", "needsUpgrade"];
/**
* Resolves when the command has started, or the port has accepted the connection.
* @throws the errors of the client
*/
async function startRemoteCommand(transport, id, start, signal) {
	signal?.throwIfAborted();
	const command = new RemoteCommand(transport, `/v1/jobs/${encodeURIComponent(id)}/exec`, start, signal);
	try {
		await command.started;
	} catch (error) {
		signal?.throwIfAborted();
		throw error;
	}
	return command;
}
/** The client's end of a command or a port in a job, over as many connections to any nodes as needed. */
var RemoteCommand = class {
	#transport;
	#start = withResolvers();
	started = this.#start.promise;
	#outcome = withResolvers();
	ended = this.#outcome.promise;
	#over = new AbortController();
	#input = new ReplaySender(UNREAD_BYTES_MAX);
	#output = new ReplayReceiver();
	#received = [];
	/** The last control message of each type. They are safe to repeat, so each new connection sends them again. */
	#controls = /* @__PURE__ */ new Map();
	/**
	* The field `resumable` of the message that opens the next connection. It has no `id` until the command has started,
	* and is undefined if the command cannot be resumed.
	*/
	#resumable = {};
	/** The current connection, or null until the machine has answered on it. */
	#socket = null;
	#usedBytes = 0;
	#hasOutputEnded = false;
	#end = null;
	/** Resolves when everything that was written before is sent. */
	#written = Promise.resolve();
	#closeTimer;
	#readable = new ConditionVariable();
	#writable = new ConditionVariable();
	constructor(transport, path, start, signal) {
		this.#transport = transport;
		this.ended.catch(() => {});
		signal?.addEventListener("abort", () => this.close(), { signal: this.#over.signal });
		this.#stayConnected(path, start).catch((error) => this.#finish(this.#controls.has("close") ? this.#closed() : error));
	}
	get hasEnded() {
		return this.#end !== null;
	}
	write(data) {
		this.#written = this.#written.then(() => this.#writeParts(data));
		return this.#written;
	}
	async #writeParts(data) {
		for (let offset = 0; offset < data.length && this.#end === null; offset += MESSAGE_BYTES) {
			if (this.#controls.has("endOfInput")) return;
			const part = data.subarray(offset, offset + MESSAGE_BYTES);
			this.#input.add({ data: part });
			this.#socket?.sendInput(part);
			while (this.#input.isFull && this.#end === null) await this.#writable.next();
		}
	}
	endInput() {
		this.#written.then(() => this.control({ type: "endOfInput" }));
	}
	control(message) {
		this.#controls.set(message.type, message);
		this.#socket?.send(message);
	}
	/** Ends the command. The machine confirms that with an error. */
	close() {
		if (this.#end !== null || this.#controls.has("close")) return;
		if (this.#resumable?.id === void 0) return this.#finish(this.#closed());
		this.control({ type: "close" });
		this.#closeTimer = setTimeout(() => this.#finish(this.#closed()), CLOSE_MS);
	}
	/** Yields the output until the command ends, or until a port closes its direction. */
	async *output() {
		for (;;) {
			const received = this.#received.shift();
			if (received !== void 0) {
				const bytes = received.data.length;
				yield received;
				this.#usedBytes += bytes;
				this.#socket?.send({
					type: "read",
					bytes
				});
			} else if (this.#hasOutputEnded) return;
			else if (this.#end instanceof Error) throw this.#end;
			else if (this.#end !== null) return;
			else await this.#readable.next();
		}
	}
	async #stayConnected(path, wanted) {
		const { signal } = this.#over;
		let lostAt = performance.now();
		for (let tries = 1;; tries += 1) {
			const start = {
				...wanted,
				window: WINDOW_BYTES,
				resumable: this.#resumable
			};
			let url = this.#transport.address.url;
			let error;
			try {
				const socket = await ExecSocket.open(this.#transport, path, signal);
				url = socket.node;
				error = await socket.run(start, (message) => this.#receive(socket, message), signal);
			} catch (refusal) {
				if (this.#resumable?.id === void 0 && !(refusal instanceof ProtocolError)) throw refusal;
				error = refusal;
			}
			signal.throwIfAborted();
			const next = this.#nextAfter(error, tries, wanted);
			if (this.#socket !== null) {
				this.#socket = null;
				lostAt = performance.now();
				tries = 1;
			}
			if (next === "fail" || performance.now() - lostAt > LIMITS.execResumeMs) throw error;
			if (next === "fallBack") this.#resumable = void 0;
			else {
				this.#transport.leave(url);
				await sleepBeforeRetry(tries, signal);
			}
		}
	}
	#nextAfter(error, tries, { type }) {
		if (this.#resumable === void 0) return "fail";
		const isNew = this.#resumable.id === void 0;
		if (!(error instanceof ApiError) || CUT_CODES.includes(error.code)) return isNew && tries >= START_TRIES ? "fail" : "reconnect";
		if (isNew) return type === "start" && TOO_OLD_CODES.includes(error.code) ? "fallBack" : "fail";
		return (error.retryable || isMisrouted(error)) && this.#socket === null ? "reconnect" : "fail";
	}
	#receive(socket, message) {
		switch (message.type) {
			case "attached": return this.#attach(socket, message);
			case "started":
				if (this.#socket === null) {
					this.#socket = socket;
					this.#resumable = void 0;
				}
				return this.#start.resolve();
			case "output": {
				const data = this.#output.accept(message.data);
				if (data.length > 0) this.#received.push({
					stream: message.stream,
					data
				});
				return this.#readable.notify();
			}
			case "endOfOutput":
				this.#hasOutputEnded = true;
				return this.#readable.notify();
			case "read":
				this.#input.acknowledge(message.bytes);
				return this.#writable.notify();
			case "exit": {
				const { type: _, ...end } = message;
				if (this.#resumable !== void 0) socket.send({ type: "close" });
				return this.#finish(end);
			}
		}
	}
	#attach(socket, { id, input, output }) {
		this.#socket = socket;
		this.#resumable = { id };
		if (this.#controls.has("close")) return socket.send({ type: "close" });
		this.#output.rewind(output);
		this.#input.acknowledge(input - this.#input.acknowledged);
		socket.send({
			type: "read",
			bytes: this.#usedBytes - output
		});
		for (const { data } of this.#input.unacknowledged) socket.sendInput(data);
		for (const control of this.#controls.values()) socket.send(control);
		this.#writable.notify();
	}
	#closed() {
		return new UnreachableError([{
			url: this.#transport.address.url,
			reason: "the connection was closed, which ends the command"
		}]);
	}
	/** Records how the command has ended. Only the first call decides that. */
	#finish(end) {
		this.#end ??= end;
		clearTimeout(this.#closeTimer);
		this.#over.abort();
		if (this.#end instanceof Error) {
			this.#start.reject(this.#end);
			this.#outcome.reject(this.#end);
		} else this.#outcome.resolve(this.#end);
		this.#readable.notify();
		this.#writable.notify();
	}
};
// src/client/streams/connect-to-job.ts
/**
* Implements `JobsClient.connect`.
* @throws the errors of the client, including ApiError `wrongState` if the job has not started or nothing listens
*/
async function connectToJob(transport, id, { port, signal }) {
	const command = await startRemoteCommand(transport, id, {
		type: "connect",
		port
	}, signal).catch(explainOldNode);
	const closed = command.ended.then(() => {});
	closed.catch(() => {});
	return {
		readable: outputOf$1(command),
		writable: inputOf(command),
		closed,
		close: () => command.close()
	};
}
function outputOf$1(command) {
	const output = command.output();
	return new ReadableStream({
		async pull(controller) {
			const { done, value } = await output.next();
			if (done === true) controller.close();
			else controller.enqueue(value.data);
		},
		cancel: () => command.close()
	});
}
function inputOf(command) {
	return new WritableStream({
		async write(data) {
			await command.write(data);
			if (!command.hasEnded) return;
			await command.ended;
			throw new Error("the job has ended, so it receives no more data");
		},
		close: () => command.endInput(),
		abort: () => command.close()
	});
}
/**
* Rethrows an error, and explains it if it comes from a node before version 0.5, which knows only one `type` of first
* message.
*/
function explainOldNode(error) {
	if (!(error instanceof ApiError) || error.problem.field !== "type") throw error;
	throw new ApiError({
		type: "about:blank",
		title: "Conflict",
		status: 409,
		code: "needsUpgrade",
		detail: "the node is too old to connect to the port of a job: this needs version 0.5"
	}, error.url);
}
// src/client/streams/exec-in-job.ts
/**
* Implements `JobsClient.exec`.
* @throws the errors of the client, including ApiError `wrongState` if the job has not started
*/
async function execInJob(transport, id, options) {
	const command = await startRemoteCommand(transport, id, {
		type: "start",
		command: options.command,
		terminal: options.terminal,
		role: options.role
	}, options.signal);
	return {
		output: outputOf(command),
		write: (data) => command.write(data),
		endInput: () => command.endInput(),
		resize: ({ columns, rows }) => command.control({
			type: "resize",
			columns,
			rows
		}),
		close: () => command.close()
	};
}
async function* outputOf(command) {
	try {
		yield* command.output();
		return await command.ended;
	} finally {
		command.close();
	}
}
// src/client/streams/follow-logs.ts
/**
* Reads the output of a job, each byte once, over as many connections as needed. When the log of an attempt was lost
* with its machine and the job has a later attempt, reading continues there. It fails only if the last log is lost.
*/
async function* followLogs(source, id, options) {
	const first = options.attempt ?? options.fromAttempt ?? Math.max(1, (await source.job()).attempts.length);
	const followsRetries = options.follow === true && options.attempt === void 0;
	let missing = null;
	for (let attempt = first;; attempt += 1) {
		const tail = attempt === first ? options.tail : void 0;
		try {
			yield* followAttempt(source, id, attempt, {
				...options,
				tail
			});
		} catch (error) {
			if (!(error instanceof ApiError)) throw error;
			const isOver = attempt > first && error.code === "notFound";
			if (isOver && missing?.attempt === attempt - 1) throw missing.error;
			if (isOver) return;
			if (error.code !== "logUnavailable" || !followsRetries) throw error;
			missing = {
				attempt,
				error
			};
		}
		if (!followsRetries) return;
		const job = await source.job();
		if (!isFinalView(job) || job.attempts.length > attempt) continue;
		if (missing?.attempt === job.attempts.length) throw missing.error;
		options.onFinal?.(job);
		return;
	}
}
async function* followAttempt(source, id, attempt, options) {
	const seen = {
		stdout: 0,
		stderr: 0
	};
	let lastId = "";
	let idleTries = 0;
	for (;;) {
		const skip = lastId === "" ? { ...seen } : {
			stdout: 0,
			stderr: 0
		};
		let progressed = false;
		try {
			for await (const { event, id: eventId } of readAttempt(source, {
				id,
				attempt,
				lastId
			}, options)) {
				lastId = eventId;
				const { stream } = event;
				const data = event.data.subarray(Math.min(skip[stream], event.data.length));
				skip[stream] -= event.data.length - data.length;
				if (data.length === 0 && event.truncated !== true) continue;
				progressed = true;
				seen[stream] += data.length;
				yield {
					...event,
					data,
					attempt
				};
			}
			return;
		} catch (error) {
			if (!(error instanceof LostConnection)) throw error;
			options.signal?.throwIfAborted();
			const resumable = lastId !== "" || options.tail === void 0 || seen.stdout + seen.stderr === 0;
			idleTries = progressed || error.wasStable ? 0 : idleTries + 1;
			if (!resumable || idleTries > 20) throw new OutcomeUnknownError("the log", error.message, { cause: error });
			await sleepBeforeRetry(Math.max(1, idleTries), options.signal);
		}
	}
}
async function* readAttempt(source, { id, attempt, lastId }, { stream, follow, tail, signal }) {
	const { path } = toRequest("GET /v1/jobs/:id/logs", {
		params: { id },
		query: {
			stream: stream ?? "both",
			attempt,
			follow: follow === true ? "true" : void 0,
			tail
		}
	});
	const accept = "text/event-stream; encoding=base64";
	const headers = lastId === "" ? {} : { "last-event-id": lastId };
	for await (const { event, data, id: eventId } of readConnection(source, {
		path,
		accept,
		headers,
		follow,
		signal
	})) {
		if (event === "end") return;
		if (event === "log") yield {
			event: parseLogEvent(data),
			id: eventId
		};
		if (event === "truncated") yield {
			event: parseTruncation(data),
			id: eventId
		};
	}
}
function parseLogEvent(text) {
	const { stream, at, data, base64 } = parseObject(text);
	if (stream !== "stdout" && stream !== "stderr" || typeof at !== "string") throw badEvent();
	if (typeof base64 === "string") return {
		stream,
		at,
		data: decodeBase64(base64)
	};
	if (typeof data === "string") return {
		stream,
		at,
		data: new TextEncoder().encode(data)
	};
	throw badEvent();
}
function parseTruncation(text) {
	const { stream, at } = parseObject(text);
	if (stream !== "stdout" && stream !== "stderr" || typeof at !== "string") throw badEvent();
	return {
		stream,
		at,
		data: /* @__PURE__ */ new Uint8Array(0),
		truncated: true
	};
}
function badEvent() {
	return new ProtocolError("a log event is malformed");
}
// src/client/resources/jobs-client.ts
/** The default `limit` of a search in a log. */
const LOG_MATCHES = 1e3;
/** How long a node may take to cancel a long queue. */
const CANCEL_ALL_MS = 6e5;
/** The default of `maxOutputBytes`. */
const MAX_OUTPUT_BYTES = 16777216;
/** Submits and manages jobs. Each job is a command that runs on a machine with enough free resources. */
var JobsClient = class {
	#calls;
	#silentMs;
	constructor(calls, { silentMs }) {
		this.#calls = calls;
		this.#silentMs = silentMs;
	}
	/**
	* Submits a job, and resolves once a majority of the cluster has it.
	* @throws ApiError `invalidRequest`, whose problem names the `field` at fault
	*/
	submit(spec, { idempotencyKey, keyScope, signal, ...others } = {}) {
		refuseUnknownOptions(others, spec);
		const key = keyScope === "group" ? {
			query: { keyScope },
			idempotencyKey
		} : { idempotencyKey: idempotencyKey ?? randomKey() };
		return this.#calls.call("POST /v1/jobs", {
			body: spec,
			...key,
			signal
		});
	}
	/**
	* Submits a job, waits until it ends, and returns it with its output. A failed job is a result too. An error or the
	* signal cancels the job.
	* @throws RangeError if the job writes more than `maxOutputBytes`
	*/
	async run(spec, { maxOutputBytes = MAX_OUTPUT_BYTES, ...options } = {}) {
		if ("timeoutMs" in options) this.#calls.warn("jobs.run ignores timeoutMs: give the job a timeout, or pass a signal");
		const { id } = await this.submit(spec, options);
		const follow = options.signal === void 0 ? {} : { signal: options.signal };
		try {
			let output = {
				stdout: new BoundedText(maxOutputBytes),
				stderr: new BoundedText(maxOutputBytes)
			};
			let last = 0;
			for await (const { stream, data, attempt } of this.logs(id, {
				follow: true,
				...follow
			})) {
				if (attempt !== last) output = {
					stdout: new BoundedText(maxOutputBytes),
					stderr: new BoundedText(maxOutputBytes)
				};
				last = attempt;
				output[stream].add(data);
			}
			return {
				job: await this.wait(id, follow),
				stdout: output.stdout.end(),
				stderr: output.stderr.end()
			};
		} catch (error) {
			await this.cancel(id).catch(() => void 0);
			throw error;
		}
	}
	submitAll(specs, options = {}) {
		const work = this.#startBatch(toLines(specs), options);
		return Array.isArray(specs) ? work.awaitable() : work.results;
	}
	/** Works like `submitAll` for specs that are already JSON, one per line. The node validates them. */
	submitLines(lines, options = {}) {
		return this.#startBatch(lines, options).results;
	}
	#startBatch(lines, options) {
		const { from: _from, ...others } = options;
		refuseUnknownOptions(others, {});
		return new StartedWork((stop) => submitLines(this.#calls.transport, lines, options, stop), {
			name: "a batch",
			failureOf: (answer) => "error" in answer ? `a job was refused: ${answer.error.detail}` : null,
			warn: this.#calls.warn
		});
	}
	/**
	* Returns a job. Final jobs are kept for their `retention`.
	* @throws ApiError `notFound` if there is no such job
	*/
	get(id, { signal, ...others } = {}) {
		refuseUnknownOptions(others);
		return this.#calls.call("GET /v1/jobs/:id", {
			params: { id },
			signal
		});
	}
	/** Returns one page of jobs, newest first. */
	list(query = {}, { signal, ...others } = {}) {
		refuseUnknownOptions(others, query);
		const { labels, label, ...filter } = query;
		if (Array.isArray(filter.state) && filter.state.length === 0) throw new TypeError("state must name at least one state");
		return this.#calls.call("GET /v1/jobs", {
			query: {
				...filter,
				label: labelsIn(labels, label)
			},
			signal
		});
	}
	/** Yields the jobs of all pages, newest first. `limit` is the size of each page. */
	async *all(query = {}, options = {}) {
		let cursor = query.cursor ?? null;
		do {
			const page = await this.list({
				...query,
				...cursor === null ? {} : { cursor }
			}, options);
			yield* page.items;
			cursor = page.nextCursor;
		} while (cursor !== null);
	}
	/** Waits until the job is final, and returns it. At the timeout, returns it as it is. */
	wait(id, options = {}) {
		return this.#calls.poll("GET /v1/jobs/:id/wait", id, isFinalView, options);
	}
	/**
	* Cancels a job. A running job becomes final some time after the answer. With `mode: 'queued'`, the job is cancelled
	* only if it is still waiting or queued.
	* @throws ApiError `alreadyFinal` if the job has ended
	*/
	cancel(id, { mode = "any", signal, ...others } = {}) {
		refuseUnknownOptions(others);
		return this.#calls.call("POST /v1/jobs/:id/cancel", {
			params: { id },
			query: { mode },
			repeat: "always",
			signal
		});
	}
	/**
	* Cancels the unfinished jobs that have all the `labels`, and returns their number. At least one label is required.
	*/
	async cancelAll(filter, { signal, ...others } = {}) {
		refuseUnknownOptions(others, filter);
		const [unset] = Object.entries(filter.labels ?? {}).find(([, value]) => typeof value !== "string") ?? [];
		if (unset !== void 0) throw new TypeError(`the value of the label ${unset} must be a string`);
		const request = {
			body: filter,
			repeat: "always",
			waitsMs: CANCEL_ALL_MS,
			signal
		};
		return (await this.#calls.call("POST /v1/jobs/cancel", request)).cancelled;
	}
	/** Gives a job that ended without success another attempt. */
	retry(id, { signal, ...others } = {}) {
		refuseUnknownOptions(others);
		return this.#calls.call("POST /v1/jobs/:id/retry", {
			params: { id },
			signal
		});
	}
	/** Deletes a final job, so that its outputs and logs no longer count for its project. */
	async delete(id, { signal, ...others } = {}) {
		refuseUnknownOptions(others);
		await this.#calls.call("DELETE /v1/jobs/:id", {
			params: { id },
			signal
		});
	}
	/** Explains why a job is in its current state. */
	explain(id, { signal, ...others } = {}) {
		refuseUnknownOptions(others);
		return this.#calls.call("GET /v1/jobs/:id/explain", {
			params: { id },
			signal
		});
	}
	/** Returns one page of the output files of a job. */
	outputs(id, query = {}, { signal, ...others } = {}) {
		refuseUnknownOptions(others, query);
		return this.#calls.call("GET /v1/jobs/:id/outputs", {
			params: { id },
			query,
			signal
		});
	}
	/** Yields all output files of a job, each folder before its contents. */
	async *allOutputs(id, { attempt, ...filter } = {}, options = {}) {
		let cursor = null;
		do {
			const query = {
				...withoutSharedOptions(filter),
				...attempt && { attempt },
				...cursor === null ? {} : { cursor }
			};
			const page = await this.outputs(id, query, options);
			yield* page.items;
			cursor = page.nextCursor;
		} while (cursor !== null);
	}
	/**
	* Downloads one output file, and returns its bytes as they arrive.
	* @throws UnreachableError if the connection breaks
	*/
	output(id, path, { attempt, path: _path, limit: _limit, cursor: _cursor, ...otherFields } = {}, { signal, offset = 0, ...others } = {}) {
		refuseUnknownOptions(otherFields);
		refuseUnknownOptions(others, { attempt });
		return this.#calls.bytesFrom(offset, "GET /v1/jobs/:id/outputs/*", {
			params: {
				id,
				"*": path
			},
			query: { attempt },
			signal
		});
	}
	/**
	* Starts a command in a running job. The command ends with the job, or when the connection is closed. This needs a
	* runtime with WebSocket: a browser, Node 22, or Node 20 with `--experimental-websocket`.
	*/
	exec(id, options) {
		const { command: _command, terminal: _terminal, role: _role, ...others } = options;
		refuseUnknownOptions(others);
		return execInJob(this.#calls.transport, id, options);
	}
	/**
	* Opens a TCP connection to a port on the loopback interface of a running job. This needs the same rights and runtime
	* as `exec`.
	* @throws ApiError `wrongState` if the job has not started, or nothing listens on the port
	*/
	connect(id, options) {
		const { port: _port, ...others } = options;
		refuseUnknownOptions(others);
		return connectToJob(this.#calls.transport, id, options);
	}
	/** Yields the log of a job: each byte once, in order within its stream, over as many connections as needed. */
	logs(id, options = {}) {
		const { stream: _stream, tail: _tail, fromAttempt: _fromAttempt, onFinal: _onFinal, ...others } = options;
		refuseUnknownOptions(others);
		const { transport, reconnectMs } = this.#calls;
		const request = toRequest("GET /v1/jobs/:id", {
			params: { id },
			signal: options.signal
		});
		const job = () => {
			const awaitsQuorumUntil = options.follow === true ? transport.followsUntil : void 0;
			return transport.send({
				...request,
				unreachableMs: reconnectMs,
				awaitsQuorumUntil
			}, readJson);
		};
		return followLogs({
			transport,
			job,
			reconnectMs,
			silentMs: this.#silentMs
		}, id, options);
	}
	/** Returns lines of the log by their numbers. A negative `from` counts from the end. */
	logLines(id, query = {}, { signal, ...others } = {}) {
		refuseUnknownOptions(others, query);
		return this.#calls.call("GET /v1/jobs/:id/logs/lines", {
			params: { id },
			query,
			signal
		});
	}
	/** Returns the number of lines, the sections and the first error of the log. */
	logOutline(id, query = {}, { signal, ...others } = {}) {
		refuseUnknownOptions(others, query);
		return this.#calls.call("GET /v1/jobs/:id/logs/outline", {
			params: { id },
			query,
			signal
		});
	}
	/** Returns the numbers of the lines that contain a text. It searches until it has `limit` lines or the log ends. */
	async searchLog(id, query, { signal, ...others } = {}) {
		refuseUnknownOptions(others, query);
		const search = (part) => this.#calls.call("GET /v1/jobs/:id/logs/search", {
			params: { id },
			query: part,
			signal
		});
		const limit = Number(query.limit ?? LOG_MATCHES);
		let found = await search({
			...query,
			limit
		});
		while (found.next !== null && found.lines.length < limit) {
			const more = await search({
				...query,
				attempt: found.attempt,
				from: found.next,
				limit: limit - found.lines.length
			});
			found = {
				...more,
				lines: [...found.lines, ...more.lines]
			};
		}
		return found;
	}
};
async function* toLines(specs) {
	for await (const spec of specs) yield JSON.stringify(spec);
}
/** Collects UTF-8 as text, up to a number of bytes. */
var BoundedText = class {
	#decoder = new TextDecoder();
	#maxBytes;
	#bytes = 0;
	#text = "";
	constructor(maxBytes) {
		this.#maxBytes = maxBytes;
	}
	/** @throws RangeError if the text exceeds its limit */
	add(data) {
		this.#bytes += data.length;
		if (this.#bytes > this.#maxBytes) throw new RangeError(`the job wrote more than ${this.#maxBytes} bytes: raise maxOutputBytes, or follow its logs`);
		this.#text += this.#decoder.decode(data, { stream: true });
	}
	end() {
		return this.#text + this.#decoder.decode();
	}
};
// src/client/resources/machine-clients.ts
/** A node may wait this long for a change of the membership before it answers. */
const MEMBERSHIP_MS = 4e4;
/** Manages the cluster: its members, who votes and who leads. */
var ClusterClient = class {
	#calls;
	constructor(calls) {
		this.#calls = calls;
	}
	/**
	* Returns the members, leader and warnings of the cluster. With `stale`, a node answers even if there is no leader.
	*/
	get({ consistency, signal, ...others } = {}) {
		refuseUnknownOptions(others);
		return this.#calls.call("GET /v1/cluster", {
			query: { consistency },
			signal
		});
	}
	/** Returns the number of jobs by state, and totals since the cluster was created. */
	stats({ consistency, signal, ...others } = {}) {
		refuseUnknownOptions(others);
		return this.#calls.call("GET /v1/stats", {
			query: { consistency },
			signal
		});
	}
	/** Changes the role of a member, and resolves once the member has it. */
	setRole(request, { signal, ...others } = {}) {
		refuseUnknownOptions(others, request);
		const options = {
			repeat: "always",
			waitsMs: MEMBERSHIP_MS,
			signal
		};
		return this.#calls.call("POST /v1/cluster/members", {
			body: request,
			...options
		});
	}
	/** Creates a join token for one machine, with the command to run there. `ttl` is a duration, by default one hour. */
	invite(request = {}, { signal, ...others } = {}) {
		refuseUnknownOptions(others, request);
		return this.#calls.call("POST /v1/cluster/members", {
			body: request,
			signal
		});
	}
	/** Removes a member permanently. With `force`, it does so even if no majority of the voters would be alive. */
	remove(id, { force = false, signal, ...others } = {}) {
		refuseUnknownOptions(others);
		return this.#calls.call("DELETE /v1/cluster/members/:id", {
			params: { id },
			query: force ? { force: "true" } : {},
			repeat: "always",
			waitsMs: MEMBERSHIP_MS,
			signal
		});
	}
	/** Transfers leadership to a voter, and resolves once that member leads. */
	transferLeadership(to, { signal, ...others } = {}) {
		refuseUnknownOptions(others);
		const options = {
			repeat: "always",
			waitsMs: MEMBERSHIP_MS,
			signal
		};
		return this.#calls.call("POST /v1/cluster/transfer", {
			body: { to },
			...options
		});
	}
	/** Raises the cluster to the highest level that all members support. After that, no member can be downgraded. */
	upgrade({ signal, ...others } = {}) {
		refuseUnknownOptions(others);
		return this.#calls.call("POST /v1/cluster/upgrade", {
			repeat: "always",
			waitsMs: MEMBERSHIP_MS,
			signal
		});
	}
	/** Replaces the cluster key and revokes all join tokens. Resolves once every member refuses the old key. */
	rotateKey({ signal, ...others } = {}) {
		refuseUnknownOptions(others);
		return this.#calls.call("POST /v1/cluster/rotate-key", {
			repeat: "always",
			waitsMs: MEMBERSHIP_MS,
			signal
		});
	}
	/**
	* Changes settings of the cluster. Omitted fields are unchanged.
	* @param settings `replaceDeadAfter` is a duration, `automatic` or `never`; `upgradeAfter` is a duration or `never`
	*/
	set(settings, { signal, ...others } = {}) {
		refuseUnknownOptions(others);
		const body = settings;
		return this.#calls.call("PUT /v1/cluster/settings", {
			body,
			signal
		});
	}
	/**
	* Downloads a consistent backup of the replicated state. The caller must verify it.
	* @throws UnreachableError if the connection breaks
	*/
	backup({ signal, ...others } = {}) {
		refuseUnknownOptions(others);
		return this.#calls.bytes("GET /v1/cluster/backup", { signal });
	}
	/**
	* Downloads many blobs for a full backup, in the format of `POST /v1/cluster/backup/blobs`. The caller must verify
	* them.
	*/
	backupBlobs(blobs, { signal, ...others } = {}) {
		refuseUnknownOptions(others);
		return this.#calls.bytes("POST /v1/cluster/backup/blobs", {
			body: { blobs },
			repeat: "always",
			signal
		});
	}
};
/** Manages runners, the machines that run jobs. */
var RunnersClient = class {
	#calls;
	constructor(calls) {
		this.#calls = calls;
	}
	/** Lists all runners with their total and free resources. */
	async list({ pool, id, consistency, signal, ...others } = {}) {
		refuseUnknownOptions(others);
		return (await this.#calls.call("GET /v1/runners", {
			query: {
				pool,
				id,
				consistency
			},
			signal
		})).items;
	}
	/** Returns one page of runners, sorted by id. With nodes before version 0.3, use `list` instead. */
	page(query = {}, { consistency, signal, ...others } = {}) {
		refuseUnknownOptions(others, query);
		return this.#calls.call("GET /v1/runners", {
			query: {
				limit: LIMITS.listMax,
				consistency,
				...query
			},
			signal
		});
	}
	/** Stops assigning new jobs to the runner. */
	drain(id, { signal, ...others } = {}) {
		refuseUnknownOptions(others);
		return this.#calls.call("POST /v1/runners/:id/drain", {
			params: { id },
			repeat: "always",
			signal
		});
	}
	/** Resumes assigning jobs to the runner. */
	undrain(id, { signal, ...others } = {}) {
		refuseUnknownOptions(others);
		return this.#calls.call("POST /v1/runners/:id/undrain", {
			params: { id },
			repeat: "always",
			signal
		});
	}
};
/** Manages pools, whose machines the cluster starts when jobs wait and removes when they are idle. */
var PoolsClient = class {
	#calls;
	constructor(calls) {
		this.#calls = calls;
	}
	/** Returns one page of pools, sorted by name. */
	list(query = {}, { consistency, signal, ...others } = {}) {
		refuseUnknownOptions(others, query);
		return this.#calls.call("GET /v1/pools", {
			query: {
				consistency,
				...query
			},
			signal
		});
	}
	/** Returns a pool with its settings, its problem and its machine hours. */
	get(name, { consistency, signal, ...others } = {}) {
		refuseUnknownOptions(others);
		return this.#calls.call("GET /v1/pools/:name", {
			params: { name },
			query: { consistency },
			signal
		});
	}
	/** Returns one page of the machines of a pool, sorted by name. */
	machines(name, query = {}, { consistency, signal, ...others } = {}) {
		refuseUnknownOptions(others, query);
		return this.#calls.call("GET /v1/pools/:name/machines", {
			params: { name },
			query: {
				consistency,
				...query
			},
			signal
		});
	}
	/** Creates the pool, or replaces all its settings. */
	set(name, body, { signal, ...others } = {}) {
		refuseUnknownOptions(others);
		return this.#calls.call("PUT /v1/pools/:name", {
			params: { name },
			body,
			signal
		});
	}
	/**
	* Asks the engine whether it would accept a machine with these settings. Nothing is changed or started.
	* @throws ApiError with the engine's message if it would not
	*/
	check(name, body, { signal, ...others } = {}) {
		refuseUnknownOptions(others);
		return this.#calls.call("POST /v1/pools/:name/check", {
			params: { name },
			body,
			repeat: "always",
			signal
		});
	}
	/** Pauses a pool, so that it starts no machines. */
	pause(name, { signal, ...others } = {}) {
		refuseUnknownOptions(others);
		return this.#calls.call("POST /v1/pools/:name/pause", {
			params: { name },
			repeat: "always",
			signal
		});
	}
	/** Lets a pool start machines again after a pause, or at once after a problem. */
	resume(name, { signal, ...others } = {}) {
		refuseUnknownOptions(others);
		return this.#calls.call("POST /v1/pools/:name/resume", {
			params: { name },
			repeat: "always",
			signal
		});
	}
	/**
	* Deletes a pool, which stays until its machines are gone. With `force`, the machines are forgotten at once without
	* being stopped.
	*/
	delete(name, { force, signal, ...others } = {}) {
		refuseUnknownOptions(others);
		return this.#calls.call("DELETE /v1/pools/:name", {
			params: { name },
			query: { force },
			signal
		});
	}
};
// src/client/resources/names-client.ts
/** How long a node may take to set a name. It first reads all folders of the tree, which may be many. */
const CHECK_MS = 6e5;
/**
* Manages names for content. Blobs and trees are not evicted while they have a name. The `project` is `default` when it
* is left out.
*/
var NamesClient = class {
	#calls;
	constructor(calls) {
		this.#calls = calls;
	}
	/** Yields all names of one space and project, sorted by name. */
	async *list(query, { consistency, signal, ...others } = {}) {
		refuseUnknownOptions(others, query);
		let rest = null;
		do {
			const page = await this.#calls.call("GET /v1/names", {
				query: {
					consistency,
					...query,
					...rest
				},
				signal
			});
			yield* page.items;
			rest = page.nextCursor === null ? null : { cursor: page.nextCursor };
		} while (rest !== null);
	}
	/**
	* Finds the exact name, or else the newest one with the first fallback prefix that matches.
	* @throws ApiError `notFound` if nothing matches
	*/
	find(search, { consistency, signal, ...others } = {}) {
		refuseUnknownOptions(others, search);
		return this.#calls.call("GET /v1/names/find", {
			query: {
				consistency,
				...search
			},
			signal
		});
	}
	/**
	* Creates a name, or replaces the existing one.
	* @throws ApiError `notFound` if the cluster lacks some of its blobs
	*/
	set(request, { signal, ...others } = {}) {
		refuseUnknownOptions(others, request);
		return this.#calls.call("POST /v1/names", {
			body: request,
			repeat: "always",
			waitsMs: CHECK_MS,
			signal
		});
	}
	/** Deletes a name. Its blobs are evicted when space is needed. */
	async delete(name, { signal, ...others } = {}) {
		refuseUnknownOptions(others, name);
		await this.#calls.call("DELETE /v1/names", {
			query: name,
			signal
		});
	}
};
// src/client/resources/pipelines-client.ts
/**
* Pipelines, which the cluster advances. The id of a pipeline is that of its group, so
* `events.follow({ group: id, kinds: ['pipeline', 'job'] })` yields the changes of the pipeline and of its jobs.
*/
var PipelinesClient = class {
	#calls;
	constructor(calls) {
		this.#calls = calls;
	}
	/** Starts a pipeline whose plan and sources were uploaded. Resolves once a majority of the cluster has it. */
	create(request, { idempotencyKey = randomKey(), signal, ...others } = {}) {
		refuseUnknownOptions(others, request);
		return this.#calls.call("POST /v1/pipelines", {
			body: request,
			idempotencyKey,
			signal
		});
	}
	/** Returns one page of pipelines, newest first. */
	list(query = {}, { signal, ...others } = {}) {
		refuseUnknownOptions(others, query);
		return this.#calls.call("GET /v1/pipelines", {
			query,
			signal
		});
	}
	/**
	* Returns a pipeline.
	* @throws ApiError with the status 404 if there is none, or if it is from version 0.2 and was not resumed yet
	*/
	get(id, { signal, ...others } = {}) {
		refuseUnknownOptions(others);
		return this.#calls.call("GET /v1/pipelines/:id", {
			params: { id },
			signal
		});
	}
	/** Returns all stages and one page of the jobs, including jobs that have not started. */
	jobs(id, query = {}, { signal, ...others } = {}) {
		refuseUnknownOptions(others, query);
		return this.#calls.call("GET /v1/pipelines/:id/jobs", {
			params: { id },
			query,
			signal
		});
	}
	/**
	* Returns the script and variables of a job as its author wrote them.
	* @param job the id of the job in the cluster
	*/
	jobDefinition(id, job, { signal, ...others } = {}) {
		refuseUnknownOptions(others);
		return this.#calls.call("GET /v1/pipelines/:id/jobs/:job", {
			params: {
				id,
				job
			},
			signal
		});
	}
	/** Starts a manual job. The pipeline continues with the rights of the caller. */
	play(id, body, { signal, ...others } = {}) {
		refuseUnknownOptions(others);
		return this.#calls.call("POST /v1/pipelines/:id/play", {
			params: { id },
			body,
			signal
		});
	}
	/** Runs jobs again, by default all that failed or were cancelled, and then the later stages. */
	retry(id, body = {}, { signal, ...others } = {}) {
		refuseUnknownOptions(others);
		return this.#calls.call("POST /v1/pipelines/:id/retry", {
			params: { id },
			body,
			signal
		});
	}
	/**
	* Continues a pipeline with the rights of the caller. A pipeline that has ended stays as it is, unless `reopen` is
	* set.
	*/
	resume(id, body = {}, { signal, ...others } = {}) {
		refuseUnknownOptions(others);
		return this.#calls.call("POST /v1/pipelines/:id/resume", {
			params: { id },
			body,
			repeat: "always",
			signal
		});
	}
	/**
	* Cancels a pipeline. Its status is `canceled` at once, and `groups.wait(id)` resolves when its jobs have stopped.
	*/
	cancel(id, { signal, ...others } = {}) {
		refuseUnknownOptions(others);
		return this.#calls.call("POST /v1/pipelines/:id/cancel", {
			params: { id },
			repeat: "always",
			signal
		});
	}
	/** Returns the settings that apply to all pipelines of a project. They are empty if the project has none. */
	settings({ project, signal, ...others } = {}) {
		refuseUnknownOptions(others);
		return this.#calls.call("GET /v1/pipeline-settings", {
			query: { project },
			signal
		});
	}
	/** Changes the pipeline settings of a project. Omitted fields are unchanged. */
	changeSettings(body, { signal, ...others } = {}) {
		refuseUnknownOptions(others, body);
		return this.#calls.call("PATCH /v1/pipeline-settings", {
			body,
			signal
		});
	}
	/** Deletes the pipeline settings of a project. */
	deleteSettings({ project, signal, ...others } = {}) {
		refuseUnknownOptions(others);
		return this.#calls.call("DELETE /v1/pipeline-settings", {
			query: { project },
			repeat: "always",
			signal
		});
	}
};
// src/client/resources/result-clients.ts
/**
* Reads and writes the records of test runs, with their cases and reports. The cluster must be at level 3 or higher.
*/
var TestRunsClient = class {
	#calls;
	constructor(calls) {
		this.#calls = calls;
	}
	/** Returns one page of test runs, newest first. */
	list(query = {}, { signal, ...others } = {}) {
		refuseUnknownOptions(others, query);
		return this.#calls.call("GET /v1/test-runs", {
			query,
			signal
		});
	}
	get(id, { consistency, signal, ...others } = {}) {
		refuseUnknownOptions(others);
		return this.#calls.call("GET /v1/test-runs/:id", {
			params: { id },
			query: { consistency },
			signal
		});
	}
	/** Returns one page of the cases of a run, failed ones first. More may follow unless `nextCursor` is null. */
	cases(id, query = {}, { signal, ...others } = {}) {
		refuseUnknownOptions(others, query);
		return this.#calls.call("GET /v1/test-runs/:id/cases", {
			params: { id },
			query,
			signal
		});
	}
	/** Returns one page of the results of a case in the runs of a suite, newest first. */
	history(query, { signal, ...others } = {}) {
		refuseUnknownOptions(others, query);
		return this.#calls.call("GET /v1/test-runs/history", {
			query,
			signal
		});
	}
	/**
	* Downloads a file of a test run.
	* @param path one of the `reports` of the run, or the path of an attachment
	*/
	file(id, path, { signal, ...others } = {}) {
		refuseUnknownOptions(others);
		return this.#calls.bytes("GET /v1/test-runs/:id/files/*", {
			params: {
				id,
				"*": path
			},
			signal
		});
	}
	/**
	* Cancels a test run and its workers.
	* @throws ApiError `alreadyFinal` if the run has ended in another way
	*/
	cancel(id, { signal, ...others } = {}) {
		refuseUnknownOptions(others);
		return this.#calls.call("POST /v1/test-runs/:id/cancel", {
			params: { id },
			repeat: "always",
			signal
		});
	}
	/** Creates the record of a test run, or returns the existing one if the project has a run with this `key`. */
	create(body, { signal, ...others } = {}) {
		refuseUnknownOptions(others, body);
		return this.#calls.call("POST /v1/test-runs", {
			body,
			repeat: "always",
			signal
		});
	}
	/**
	* Records the progress of a test run.
	* @param sequence a number that is higher than in the previous update
	*/
	update(id, sequence, body, { signal, ...others } = {}) {
		refuseUnknownOptions(others);
		return this.#calls.call("PUT /v1/test-runs/:id/progress", {
			params: { id },
			query: { sequence },
			body,
			signal
		});
	}
};
/** Reads builds, as reported by the tools that run them. Their actions are the jobs with the label `invocation`. */
var InvocationsClient = class {
	#calls;
	constructor(calls) {
		this.#calls = calls;
	}
	/** Returns one page of builds, newest first. */
	list(query = {}, { signal, ...others } = {}) {
		refuseUnknownOptions(others, query);
		return this.#calls.call("GET /v1/invocations", {
			query,
			signal
		});
	}
	get(id, { project, signal, ...others } = {}) {
		refuseUnknownOptions(others);
		return this.#calls.call("GET /v1/invocations/:id", {
			params: { id },
			query: { project },
			signal
		});
	}
	/**
	* Downloads the events of a build so far, in the format of Bazel's binary event file.
	* @throws UnreachableError if the connection breaks
	*/
	events(id, { project, signal, ...others } = {}) {
		refuseUnknownOptions(others);
		return this.#calls.bytes("GET /v1/invocations/:id/events", {
			params: { id },
			query: { project },
			signal
		});
	}
};
// src/client/resources/scheduling-clients.ts
/** Manages the settings of projects, which decide how teams share the cluster and how much of it each may use. */
var ProjectsClient = class {
	#calls;
	constructor(calls) {
		this.#calls = calls;
	}
	/** Returns one page of the projects that have settings or jobs that are not final, sorted by name. */
	list(query = {}, { consistency, signal, ...others } = {}) {
		refuseUnknownOptions(others, query);
		return this.#calls.call("GET /v1/projects", {
			query: {
				consistency,
				...query
			},
			signal
		});
	}
	/** Returns the settings and the usage of a project. A project that was never configured has the default settings. */
	get(name, { signal, ...others } = {}) {
		refuseUnknownOptions(others);
		return this.#calls.call("GET /v1/projects/:name", {
			params: { name },
			signal
		});
	}
	/** Changes the settings of a project, and returns the changed project. */
	set(name, request, { signal, ...others } = {}) {
		refuseUnknownOptions(others, request);
		return this.#calls.call("PUT /v1/projects/:name", {
			params: { name },
			body: request,
			signal
		});
	}
	/** Deletes the settings of a project. Its jobs are kept. */
	delete(name, { signal, ...others } = {}) {
		refuseUnknownOptions(others);
		return this.#calls.call("DELETE /v1/projects/:name", {
			params: { name },
			repeat: "always",
			signal
		});
	}
};
/** Manages queues, which decide how jobs of one kind share the cluster and how much of it they may use. */
var QueuesClient = class {
	#calls;
	constructor(calls) {
		this.#calls = calls;
	}
	/** Returns one page of the queues that have settings, or queued or running jobs, sorted by name. */
	list(query = {}, { consistency, signal, ...others } = {}) {
		refuseUnknownOptions(others, query);
		return this.#calls.call("GET /v1/queues", {
			query: {
				consistency,
				...query
			},
			signal
		});
	}
	/** Returns the settings and the usage of a queue. A queue that was never configured has the default settings. */
	get(name, { signal, ...others } = {}) {
		refuseUnknownOptions(others);
		return this.#calls.call("GET /v1/queues/:name", {
			params: { name },
			signal
		});
	}
	/** Changes the settings of a queue, and returns the changed queue. */
	set(name, request, { signal, ...others } = {}) {
		refuseUnknownOptions(others, request);
		return this.#calls.call("PUT /v1/queues/:name", {
			params: { name },
			body: request,
			signal
		});
	}
	/** Restores the default settings of a queue. Its jobs are kept. */
	reset(name, { signal, ...others } = {}) {
		refuseUnknownOptions(others);
		return this.#calls.call("DELETE /v1/queues/:name", {
			params: { name },
			repeat: "always",
			signal
		});
	}
};
/** Manages schedules, which submit a job at the times of a cron expression. */
var SchedulesClient = class {
	#calls;
	constructor(calls) {
		this.#calls = calls;
	}
	/**
	* Creates a schedule. Creating an equal schedule again changes nothing, but a different one with the same name in the
	* same project is refused.
	*/
	create(request, { signal, ...others } = {}) {
		refuseUnknownOptions(others, request);
		return this.#calls.call("POST /v1/schedules", {
			body: request,
			repeat: "always",
			signal
		});
	}
	/** Returns one page of schedules, sorted by name. */
	list(query = {}, { signal, ...others } = {}) {
		refuseUnknownOptions(others, query);
		return this.#calls.call("GET /v1/schedules", {
			query,
			signal
		});
	}
	/** Returns a schedule with its next times and its last firings. */
	get(name, { project, signal, ...others } = {}) {
		refuseUnknownOptions(others);
		return this.#calls.call("GET /v1/schedules/:name", {
			params: { name },
			query: { project },
			signal
		});
	}
	/** Changes, pauses or resumes a schedule, and returns the changed schedule. */
	set(name, change, { project, signal, ...others } = {}) {
		refuseUnknownOptions(others);
		return this.#calls.call("PUT /v1/schedules/:name", {
			params: { name },
			query: { project },
			body: change,
			signal
		});
	}
	/** Fires the schedule immediately. */
	trigger(name, { project, idempotencyKey, signal, ...others } = {}) {
		refuseUnknownOptions(others);
		return this.#calls.call("POST /v1/schedules/:name/trigger", {
			params: { name },
			query: { project },
			idempotencyKey: idempotencyKey ?? randomKey(),
			signal
		});
	}
	/** Deletes the schedule; its jobs are kept. */
	async delete(name, { project, signal, ...others } = {}) {
		refuseUnknownOptions(others);
		await this.#calls.call("DELETE /v1/schedules/:name", {
			params: { name },
			query: { project },
			signal
		});
	}
};
// src/client/resources/storage-client.ts
/** Reports the use of the space for blobs, and of the limits that fill up as the cluster ages. */
var StorageClient = class {
	#calls;
	constructor(calls) {
		this.#calls = calls;
	}
	/**
	* Returns what the projects of the token store, by kind, and how full the limits are. A `project` in the query
	* includes the projects below it.
	*/
	get(query = {}, { consistency, signal, ...others } = {}) {
		refuseUnknownOptions(others, query);
		return this.#calls.call("GET /v1/storage", {
			query: {
				consistency,
				...withoutSharedOptions(query)
			},
			signal
		});
	}
};
// src/client/client.ts
const DEFAULT_RECONNECT_MS = 6e4;
/** Three times the interval at which a node sends something to keep a followed stream alive. */
const DEFAULT_SILENT_MS = 45e3;
/**
* A client of the HTTP API for Node and browsers. Any node answers for the whole cluster. When one is unreachable,
* calls that are safe to repeat are sent to the next address.
*
* Every method can reject with:
* - `ApiError`, if a node refuses the request;
* - `UnreachableError`, if no node answers;
* - `OutcomeUnknownError`, if the connection was lost after a request that must not be sent twice;
* - `ProtocolError`, if the response does not come from a node;
* - the reason of the given signal, if that aborts.
*/
var QuorateClient = class {
	jobs;
	groups;
	queues;
	projects;
	events;
	schedules;
	runners;
	pools;
	cluster;
	tokens;
	secrets;
	pipelines;
	invocations;
	testRuns;
	blobs;
	names;
	storage;
	audit;
	jobTree;
	#calls;
	/** @throws TypeError when there is no address or one is not a URL */
	constructor({ urls, reconnectMs = DEFAULT_RECONNECT_MS, silentMs = DEFAULT_SILENT_MS, onWarning, ...options } = {}) {
		const connection = {
			...urls === void 0 ? findCluster() : { urls },
			...options
		};
		const calls = new Calls(new Transport(connection), {
			reconnectMs,
			warn: onWarning ?? console.warn
		});
		const warning = unencryptedToken(connection);
		if (warning !== null) (onWarning ?? printWarning)(warning);
		this.#calls = calls;
		this.jobs = new JobsClient(calls, { silentMs });
		this.queues = new QueuesClient(calls);
		this.projects = new ProjectsClient(calls);
		this.events = new EventsClient(calls, { silentMs });
		this.groups = new GroupsClient(calls, {
			jobs: this.jobs,
			events: this.events
		});
		this.schedules = new SchedulesClient(calls);
		this.runners = new RunnersClient(calls);
		this.pools = new PoolsClient(calls);
		this.cluster = new ClusterClient(calls);
		this.tokens = new TokensClient(calls);
		this.secrets = new SecretsClient(calls);
		this.pipelines = new PipelinesClient(calls);
		this.invocations = new InvocationsClient(calls);
		this.testRuns = new TestRunsClient(calls);
		this.blobs = new BlobsClient(calls);
		this.names = new NamesClient(calls);
		this.storage = new StorageClient(calls);
		this.audit = new AuditClient(calls, { silentMs });
		this.jobTree = new JobTreeClient(this);
	}
	/** The address of the node that answered last. */
	get url() {
		return this.#calls.transport.address.url;
	}
	/**
	* Calls any endpoint that answers with JSON or with nothing, including those that have no method in this client.
	* @param name the method and path of the endpoint, such as `POST /v1/groups/:id/close`
	*/
	call(name, ...request) {
		return this.#calls.call(name, ...request);
	}
};
export { ApiError, OutcomeUnknownError, ProtocolError, QuorateClient, UnreachableError, isClientError };
