// src/client/http/client-error.ts
/** A node refused the request. */
var ApiError = class extends Error {
	name = "ApiError";
	code;
	status;
	problem;
	/** The node that answered; for a refused line of a batch the path. */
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
/** Describes an answer that no node has sent. Its body is left out, because a page may repeat the request's token. */
function foreignAnswer(host, status) {
	return `a proxy or another server at ${host} answered with ${status} instead of a node: ${PROXY_CAUSES[status] ?? "check the URL, and that it forwards requests without a login or a redirect"}`;
}
/** Whether a proxy has answered as an ingress does while its routes are being replaced. */
function isMisrouted(error) {
	return error instanceof ApiError && error.code === "badAnswer" && [403, 404].includes(error.status);
}
/** Whether a member has refused a request because it has no quorum. The request has had no effect. */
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
* The connection was lost after the request was sent, and the request must not be sent twice. It may have been carried
* out or not.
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
/** Whether an error is one of these four. */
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
const TIMED_OUT$1 = "timed out waiting for a response";
const LOST = {
	ECONNRESET: "the connection was closed",
	EPIPE: "the connection was closed",
	UND_ERR_SOCKET: "the connection was closed",
	UND_ERR_HEADERS_TIMEOUT: TIMED_OUT$1,
	UND_ERR_BODY_TIMEOUT: "the response stalled"
};
/** Browsers do not say why a fetch failed; that counts as lost. */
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
/** Node's fetch hides the reason behind one or two causes; several addresses of one host make an AggregateError. */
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
/** @throws ProtocolError when it is not JSON */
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
/** The bytes as they arrive. Leaving the loop ends the request. */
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
// src/client/http/calls.ts
/** The length of one long poll. Some proxies end requests that are silent for a minute. */
const POLL_MS = 3e4;
/** After a failure. Otherwise no poll would be answered behind a proxy that cuts connections sooner. */
const REPEATED_POLL_MS = 500;
/** How long the error of a broken download may be delayed to find its cause. */
const TOKEN_CHECK_MS = 2e3;
/** Calls endpoints by their `METHOD PATH`. Everything throws the errors of client-error.ts. */
var Calls = class {
	transport;
	reconnectMs;
	constructor(transport, { reconnectMs }) {
		this.transport = transport;
		this.reconnectMs = reconnectMs;
	}
	call(name, ...request) {
		return this.transport.send(toRequest(name, ...request), readAnswer);
	}
	/** Repeats a long poll until `isOver` accepts its answer or the time has passed. */
	async poll(name, id, isOver, { timeoutMs, signal }) {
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
	/** The bytes as they arrive. UnreachableError when the connection breaks. */
	bytes(name, ...request) {
		return this.bytesFrom(0, name, ...request);
	}
	/** Like `bytes`, without those before the offset. */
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
	/** A node cuts a download whose token has ended, because bytes have no place for an error. @throws ApiError */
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
/** @param name `METHOD PATH` */
function toRequest(name, ...[request]) {
	const { params, query, body, idempotencyKey, waitsMs, repeat, signal } = request ?? {};
	const [method, path] = name.split(" ");
	const isSafe = method === "GET" || method === "HEAD" || method === "PUT" || idempotencyKey !== void 0;
	const text = body === void 0 ? void 0 : JSON.stringify(body);
	return {
		method,
		path: fillPath(path, params) + queryOf(query),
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
		if (name !== void 0) return encodeURIComponent(exactly(name, String(params[name])));
		return exactly("path", params[part] ?? "").split("/").map(encodeURIComponent).join("/");
	});
}
/** The query with its `?`, or an empty string when no field is given. */
function queryOf(fields = {}) {
	const query = new URLSearchParams();
	for (const [name, value] of Object.entries(fields)) {
		if (value === void 0 || value === null) continue;
		for (const one of typeof value === "object" ? value : [value]) query.append(name, exactly(name, String(one)));
	}
	const text = query.toString();
	return text === "" ? "" : `?${text}`;
}
/** In a URL, an unpaired surrogate would become another character before the node could refuse it. */
function exactly(name, value) {
	if (/\p{Cs}/u.test(value)) throw new TypeError(`${name} must not contain an unpaired surrogate`);
	return value;
}
/** As `NAME=VALUE`, the way that queries name labels. */
function labelsIn(labels = {}) {
	return Object.entries(labels).map(([name, value]) => `${name}=${value}`);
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
* The addresses for a client that was given none: those of QUORATE_URL, with QUORATE_TOKEN, which are in the
* environment of each job; in a web page its origin; else the default port of this machine.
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
/** Addresses of nodes, separated by commas. */
function splitAddresses(text) {
	return text.split(",").map((url) => url.trim()).filter((url) => url !== "");
}
// src/async/sleep.ts
/** Waits for this time. @throws the reason of the signal, as soon as it aborts */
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
/** With more doublings, a delay of zero would become NaN. */
const MAX_DOUBLINGS = 52;
/**
* A delay that doubles with each retry, up to a maximum. `apply` uses it, so its results must not change.
* @param retries how many retries came before: 0 for the first delay
*/
function backoffMs(retries, { minMs, maxMs }) {
	return Math.min(maxMs, minMs * 2 ** Math.min(retries, MAX_DOUBLINGS));
}
/** Reduces a delay by a random amount of up to half, so that clients that fail together do not retry together. */
function withJitter(ms, random) {
	return ms * (.5 + random() / 2);
}
// src/base/errors.ts
var AssertionError = class extends Error {
	name = "AssertionError";
};
function unreachable(value) {
	throw new AssertionError(`unexpected ${JSON.stringify(value)}`);
}
// src/client/http/transport.ts
/** A node may need 30 s to answer that it found no leader, which says more than a timeout of the client. */
const DEFAULTS = {
	answerTimeoutMs: 4e4,
	busyMs: 15e3,
	unreachableMs: 2e3
};
/** Behind a load balancer, each try may hang at the same dead member. A caller who shortens `unreachableMs` gets fewer. */
const TRIES_MIN = 5;
/** These further tries are short at an address that has timed out, so that a frozen node is reported soon. */
const SHORT_TRY_MS = 1500;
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
	/** @throws TypeError when there is no address or one is not a URL */
	constructor(options) {
		if (options.urls.length === 0) throw new TypeError("a client needs the address of a node");
		this.#urls = options.urls.map(baseUrl);
		this.#token = options.token ?? null;
		this.#fetch = options.fetch ?? globalThis.fetch.bind(globalThis);
		this.#onQuorumWait = options.onQuorumWait;
		this.#options = {
			answerTimeoutMs: options.answerTimeoutMs ?? DEFAULTS.answerTimeoutMs,
			busyMs: options.busyMs ?? DEFAULTS.busyMs,
			unreachableMs: options.unreachableMs ?? DEFAULTS.unreachableMs
		};
	}
	/** The node that answered last. A WebSocket needs its address. */
	get address() {
		return {
			url: this.#urls[this.#current] ?? "",
			token: this.#token
		};
	}
	/** `awaitsQuorumUntil` for a followed stream. It fails like other requests if the cluster never served this client. */
	get followsUntil() {
		return this.#wasServed ? Infinity : void 0;
	}
	/**
	* Returns what `read` makes of the first answer with status 2xx. A connection that breaks meanwhile counts as lost.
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
	/** Makes further requests start at another node. @param url of a node that has failed, or of its response */
	leave(url) {
		if (`${url}/`.startsWith(`${this.address.url}/`)) this.#current = (this.#current + 1) % this.#urls.length;
	}
	/** @param timeouts of this request at the address, in a row */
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
				throw new ProtocolError(foreignAnswer(new URL(url).host, response.status));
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
/** @throws OutcomeUnknownError or ApiError unless it is certain that the request has had no effect */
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
/** `HOST:PORT` means `http://HOST:PORT`. @throws TypeError */
function baseUrl(text) {
	const url = new URL(/^[a-z][a-z0-9+.-]*:\/\//i.test(text) ? text : `http://${text}`);
	const shown = shownAddress(text);
	if (url.protocol !== "http:" && url.protocol !== "https:") throw new TypeError(`${shown} is not an http or https URL`);
	if (url.username !== "" || url.search !== "" || url.hash !== "") throw new TypeError(`${shown} must consist only of scheme, host, port and path`);
	return `${url.origin}${url.pathname.replace(/\/+$/, "")}`;
}
/** An invalid address for a message, which may end up in a log: without what may be a password or a token. */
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
/** A node answers with HTML only when such a file is downloaded. */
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
		detail: problem?.detail ?? (code === void 0 ? foreignAnswer(new URL(url).host, status) : fallback)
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
/** The delay grows with each round and has jitter, so that not all clients return to a restarted node at once. */
async function sleepBeforeRetry(round, signal) {
	await sleep(withJitter(backoffMs(round - 1, {
		minMs: FIRST_PAUSE_MS,
		maxMs: LAST_PAUSE_MS
	}), Math.random), { signal });
}
// src/client/http/unencrypted-token.ts
/**
* Describes the first address to which the token would cross a network unencrypted; null if there is none.
* @throws TypeError when an address is not a URL
*/
function unencryptedToken({ urls, token = null }, { process } = globalThis) {
	if (token === null) return null;
	const url = urls.map(baseUrl).find((each) => each.startsWith("http:") && !isThisMachine(new URL(each).hostname));
	if (url === void 0 || ownNodes(process?.env ?? {}).includes(url)) return null;
	return `the token is sent to ${url} unencrypted, so others on the network can read it: use https://, which a node serves with --http-tls-cert and --http-tls-key`;
}
/** Not in browsers, which show that a page is insecure. */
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
/** Requests to the unspecified address reach this machine. */
function isThisMachine(hostname) {
	return /^(127(\.\d+){3}|(.*\.)?localhost|\[::1\]|0\.0\.0\.0|\[::\])$/.test(hostname);
}
/** A job finds the address of the node that started it, which is on the same machine. */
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
	/** @param weight how many places the work needs. If there are not that many, it runs alone */
	async run(work, weight = 1) {
		if (!this.#tryTake(weight)) await this.#wait(weight);
		try {
			return await work();
		} finally {
			this.#release(weight);
		}
	}
	/**
	* Takes a place for work that is not one function.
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
// src/invocations/invocation.ts
/** The valid ids: they occur in paths and labels. */
const INVOCATION_ID = /^[A-Za-z0-9][A-Za-z0-9._-]{0,127}$/;
// src/pipelines/pipeline-number.ts
/** As `shop#12`. A shell would drop a bare `#12` as a comment, and the command would act on the last pipeline. */
function pipelineName({ project, number }) {
	return number === void 0 ? null : `${project}#${number}`;
}
/** As `shop#12 Add gift cards`. Empty if nothing but its id is known. */
function pipelineLabel(pipeline) {
	return `${pipelineName(pipeline) ?? ""} ${pipeline.title ?? pipeline.name ?? pipeline.ref ?? ""}`.trim();
}
// src/client/job-tree/tree-node.ts
const NO_CHILDREN = {
	nodes: [],
	folded: null
};
/** The fields that only some kinds have. */
const BLANK = {
	detail: null,
	startedAt: null,
	finishedAt: null,
	counts: {},
	group: null,
	children: null
};
/** How much of its command names a job without a name. */
const COMMAND_LENGTH = 60;
const JOB_TREE_LIMITS = {
	/** A level with more nodes is folded, and then shows at most this many. */
	levelNodes: 30,
	/** How many items of one list are read to count them. */
	countedItems: 1e3,
	/** The number of nodes whose children are loaded for a whole tree. A job takes five requests. */
	expandedNodes: 500,
	/** How many of them are loaded at a time. */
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
	return {
		...BLANK,
		kind: "job",
		id,
		project,
		state,
		group,
		name: spec.name ?? spec.command.join(" ").slice(0, COMMAND_LENGTH),
		detail: joinDetails([...end, describeAttempts(attempts.length)]),
		startedAt: attempts.findLast(({ startedAt }) => startedAt !== null)?.startedAt ?? null,
		finishedAt: finalAt
	};
}
function groupNode({ id, project, name, state, counts, cancelledBy, createdAt, finishedAt }) {
	return {
		...BLANK,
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
		...BLANK,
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
		...BLANK,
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
		...BLANK,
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
/** Of a large level, keeps what has failed, then what runs, then what is not a job, in the given order. */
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
/** The job tree: pipelines with their stages and jobs, and what these have started. It is not one snapshot. */
var JobTreeClient = class {
	#clients;
	constructor(clients) {
		this.#clients = clients;
	}
	/** The pipeline, job, group, test run or build with this whole id, without its children; null if there is none. */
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
	/** Loads the level below a node. That of a pipeline comes with the jobs of all its stages. */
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
	* The node with all levels below it, the upper ones first, for at most 500 nodes; the others have no `children`. What
	* belongs below several nodes appears below the highest.
	*/
	async load(root, call = {}) {
		const loaded = /* @__PURE__ */ new Map();
		const seen = /* @__PURE__ */ new Set([nodeKey(root)]);
		const isNew = (node) => node.id === null || seen.size < seen.add(nodeKey(node)).size;
		const requests = new Semaphore(expandedAtOnce);
		let room = expandedNodes;
		const read = async (node) => node.children ?? ((room -= 1) < 0 ? null : await requests.run(() => this.children(node, call)));
		for (let nodes = [root]; nodes.length > 0;) {
			const levels = await Promise.all(nodes.map(read));
			nodes = nodes.flatMap((node, at) => {
				const level = levels[at] ?? null;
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
	/** Replaces jobs by their group if their submitter has created it, because it then holds their work and no other. */
	async #inGroups(jobs, ownGroup, call) {
		const ids = [...new Set(jobs.flatMap(({ group }) => group === null || group === ownGroup ? [] : group))];
		const read = (id) => ifKnown(this.#clients.groups.get(id, call));
		const groups = await Promise.all(ids.slice(0, levelNodes).map(read));
		const groupOf = ({ group, submittedBy }) => groups.find((one) => one?.id === group && one.createdBy === submittedBy);
		return [...new Set(jobs.map((job) => groupOf(job) ?? job))].map((one) => "spec" in one ? jobNode(one) : groupNode(one));
	}
	/** The newest jobs, and if there are more, also older ones that have failed or run. The oldest comes first. */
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
/** Null if the node does not know the object. One of version 0.2 also lacks some endpoints and filters. */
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
/** The stages of a pipeline with their jobs, and below each trigger job those of its child pipeline. */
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
					...BLANK,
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
		const { kind, path, status, allowFailure, child, startedAt, finishedAt } = job;
		const allowed = status === "failed" && allowFailure ? "allowed to fail" : null;
		const below = kind === "script" && job.job !== null ? null : NO_CHILDREN;
		return {
			...BLANK,
			id: job.job,
			project,
			startedAt,
			finishedAt,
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
/** The API has the status only for the stages of the pipeline itself, not for those of its children. */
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
* Splits UTF-8 into lines without their endings, in linear time. Chunks may be cut anywhere. Invalid bytes become U+FFFD,
* and a leading byte-order mark is dropped.
*/
var LineSplitter = class {
	#options;
	#decoder = new TextDecoder("utf-8", { ignoreBOM: true });
	#unfinished = "";
	/** Dropped if the next text begins with it: the byte-order mark, or the LF of a CRLF that was cut in two. */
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
/** Characters of one event. No node sends larger ones. */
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
/** A connection that is cut after this time has not failed: proxies do that, and a stream may be quiet for hours. */
const STABLE_MS = 1e3;
/** The connection broke, or its node cannot continue; another may. */
var LostConnection = class extends Error {
	name = "LostConnection";
	/** Whether it worked until it was cut. */
	wasStable = false;
};
/**
* The events of one connection.
* @throws LostConnection when it ends, ApiError for an `error` event that is permanent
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
/** @throws ProtocolError when the data of an event is not an object */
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
function eventsPath({ kinds, states, labels, after: _after, signal: _signal, ...single }) {
	return toRequest("GET /v1/events", { query: {
		...single,
		kind: kinds,
		state: states,
		label: labelsIn(labels)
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
/** Tokens: they authorize requests. */
var TokensClient = class {
	#calls;
	constructor(calls) {
		this.#calls = calls;
	}
	/** Lists them without their secrets, which are shown only once. */
	async list({ signal } = {}) {
		return (await this.#calls.call("GET /v1/tokens", { signal })).items;
	}
	/** @param request `ttl` is a duration such as `12h`; by default the token does not expire */
	create(request, { signal } = {}) {
		return this.#calls.call("POST /v1/tokens", {
			body: request,
			signal
		});
	}
	/** Whether the token of this client has a scope: in one project, or in the whole cluster when none is given. */
	async can(scope, { project, signal } = {}) {
		return (await this.#calls.call("GET /v1/tokens/can-i", {
			query: {
				scope,
				project
			},
			signal
		})).allowed;
	}
	/** Creates a token with which nodes join the cluster. */
	createForJoining(request = {}, { signal } = {}) {
		return this.#calls.call("POST /v1/tokens/join", {
			body: request,
			signal
		});
	}
	/**
	* Replaces a token by one with the same name and rights, which takes over its schedules and connections.
	* @param request `grace` is how long the old token stays valid; by default it is revoked
	*/
	rotate(id, request = {}, { signal } = {}) {
		return this.#calls.call("POST /v1/tokens/:id/rotate", {
			params: { id },
			body: request,
			signal
		});
	}
	/** What `revoke` with the same options would stop. */
	uses(id, { created, signal } = {}) {
		return this.#calls.call("GET /v1/tokens/:id/uses", {
			params: { id },
			query: { created },
			signal
		});
	}
	/** Requests with it are refused from now on. @param options `created`: also tokens that were created with it */
	async revoke(id, { created, signal } = {}) {
		await this.#calls.call("DELETE /v1/tokens/:id", {
			params: { id },
			query: { created },
			signal
		});
	}
};
/** Secrets. Values are only sent to the cluster: no answer contains one. */
var SecretsClient = class {
	#calls;
	constructor(calls) {
		this.#calls = calls;
	}
	/** Lists those of all projects when none is named. */
	async list(query = {}, { consistency, signal } = {}) {
		return (await this.#calls.call("GET /v1/secrets", {
			query: {
				...query,
				consistency
			},
			signal
		})).items;
	}
	/** Replaces one of the same name. */
	set({ name, project }, value, { signal } = {}) {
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
	async delete({ name, project }, { signal } = {}) {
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
	/** One page, newest first. */
	list(query = {}, { consistency, signal } = {}) {
		return this.#calls.call("GET /v1/audit", {
			query: {
				...query,
				consistency
			},
			signal
		});
	}
	/** New entries as they are written, each once. Ends with the signal, or when the loop is left. */
	async *follow(filter = {}, { signal } = {}) {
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
/** A try that hangs counts as at most this part of the time: the next one may reach another member. */
const TRY_PART = 1 / 8;
/**
* Limits for how long a step is repeated, from its first failure on.
* @returns a function to call after each failure, which is false once the time is over
*/
function patience(ms, clock) {
	let [leftMs, failedAt] = [ms, Infinity];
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
/** After a part that took less time, the next is twice as large. */
const QUICK_PART_MS = 2e3;
const RESTARTS_MAX = 3;
/**
* Sends a blob in parts that take a few seconds each, because a proxy may pass on nothing of a request that is cut. After
* the last byte, empty parts wait for the copies.
* @param begun the answer to an empty part without an upload
* @returns the answer that says `stored`
*/
async function uploadInParts(begun, { size, send, retries, failure }) {
	let [position, lastFailure, after] = [
		begun,
		failure,
		retries()
	];
	let partBytes = PART_BYTES.first;
	for (let restarts = 0; !position.stored;) {
		if (restarts > RESTARTS_MAX) throw lastFailure;
		const [before, sentAt] = [position, performance.now()];
		try {
			position = await send(before, Math.min(size, before.offset + partBytes));
			if (position.offset <= before.offset && position.offset < size) restarts += 1;
			if (performance.now() - sentAt < QUICK_PART_MS) partBytes = Math.min(partBytes * 2, PART_BYTES.max);
			after = retries();
		} catch (error) {
			partBytes = Math.max(partBytes / 2, PART_BYTES.min);
			await after(lastFailure = error);
		}
	}
	return position;
}
// src/client/resources/blobs-client.ts
const TRANSFER_MS = 36e5;
/** With the time for the answer, an upload that hangs is repeated after a minute. */
const WATCHED = {
	waitsMs: 0,
	sendsMs: 2e4
};
const BYTES = { "content-type": "application/octet-stream" };
/** Blobs: bytes that are stored under their SHA-256. */
var BlobsClient = class {
	#calls;
	constructor(calls) {
		this.#calls = calls;
	}
	/** @param body a function is called for each try. A `Blob` is sent in parts if its request is cut */
	async put(hash, body, options = {}) {
		const { transferMs: waitsMs = TRANSFER_MS, signal, onSent } = options;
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
	/** Null: the node is of a version that accepts no parts. */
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
			const hasTime = patience(reconnectMs, () => performance.now());
			let round = 0;
			return async (error) => {
				if (!(isCut(error) || isMisrouted(error) || lacksParts(error) || error instanceof ApiError && error.retryable) || !hasTime()) throw error;
				await sleepBeforeRetry(round += 1, signal);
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
	* Puts several blobs with one request. None may be empty or larger than 256 KiB.
	* @returns their names, as `sha256:…`; the caller has to compare them
	*/
	async putAll(blobs, { signal } = {}) {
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
	/** The size of a blob. ApiError `notFound` when no node has it. */
	async stat(hash, { signal } = {}) {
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
	/** Those of the names, as `sha256:…`, that no node has. */
	async missing(names, { signal } = {}) {
		return (await this.#calls.call("POST /v1/blobs/missing", {
			body: { names },
			repeat: "always",
			signal
		})).missing;
	}
	/** The bytes as they arrive. The caller has to check their hash. UnreachableError when the connection breaks. */
	get(hash, { signal, offset = 0 } = {}) {
		return this.#calls.bytesFrom(offset, "GET /v1/blobs/sha256/:hash", {
			params: { hash },
			signal
		});
	}
};
function isCut(error) {
	return error instanceof UnreachableError || error instanceof ApiError && error.retryable && error.code === "badAnswer";
}
function lacksParts(error) {
	return error instanceof ApiError && error.code === "notFound";
}
/** `fetch` reports a file that has changed like a failure of the network. */
function isReadable(blob) {
	return blob.slice(0, 1).arrayBuffer().then(() => true, () => false);
}
/** Only on request, because not every browser can send a stream. */
function counted(blob, offset, onSent, progressed) {
	if (onSent === void 0) return blob;
	let sent = offset;
	const counter = new TransformStream({ transform(chunk, controller) {
		progressed();
		onSent(sent += chunk.length);
		controller.enqueue(chunk);
	} });
	return blob.stream().pipeThrough(counter);
}
/** Puts the length of each blob before it, as an unsigned integer of 32 bits in big endian. */
function framed(blobs) {
	const bytes = new Uint8Array(blobs.reduce((sum, { length }) => sum + 4 + length, 0));
	const view = new DataView(bytes.buffer);
	let at = 0;
	for (const blob of blobs) {
		view.setUint32(at, blob.length);
		bytes.set(blob, at + 4);
		at += 4 + blob.length;
	}
	return bytes;
}
/** The memory of blobs that follow each other as `framed` would write them; otherwise null. */
function framedAlready(blobs) {
	const { buffer, byteOffset = 0 } = blobs[0] ?? {};
	if (!(buffer instanceof ArrayBuffer) || byteOffset < 4) return null;
	const view = new DataView(buffer);
	const start = byteOffset - 4;
	let at = start;
	for (const blob of blobs) {
		if (blob.buffer !== buffer || blob.byteOffset !== at + 4 || view.getUint32(at) !== blob.length) return null;
		at += 4 + blob.length;
	}
	return new Uint8Array(buffer, start, at - start);
}
// src/client/resources/events-client.ts
/** Events: what changes in the cluster. */
var EventsClient = class {
	#calls;
	#silentMs;
	constructor(calls, { silentMs }) {
		this.#calls = calls;
		this.#silentMs = silentMs;
	}
	/**
	* Changes as they happen, each `event` once. A `gap` means that some are lost, so that the current state has to be
	* read again. Ends with the signal, or when the loop is left.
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
/** @throws SyntaxError when it is not base64 */
function decodeBase64(text) {
	const { fromBase64 } = Uint8Array;
	if (fromBase64 !== void 0) return fromBase64.call(Uint8Array, text);
	return Uint8Array.from(atob(text), (character) => character.charCodeAt(0));
}
/** 128 random bits. `crypto.randomUUID` exists only in pages that came over TLS or from the same machine. */
function randomKey() {
	const bytes = crypto.getRandomValues(/* @__PURE__ */ new Uint8Array(16));
	return Array.from(bytes, (byte) => byte.toString(16).padStart(2, "0")).join("");
}
// src/api/views/views.ts
/** The client uses this function, and its bundle must not contain the schemas: so it is not beside them. */
function isFinalView(job) {
	return job.finalAt !== null;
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
// src/async/wait.ts
/**
* A condition variable: wakes all callers that wait for a change of some state. A notification is not remembered, so
* check the state before waiting. If that check is asynchronous, call `next` before it and await the promise after it.
*/
var Condition = class {
	#next = null;
	#resolve = () => {};
	/** Resolves at the next notification. */
	next() {
		return this.#next ??= new Promise((resolve) => this.#resolve = resolve);
	}
	notify() {
		if (this.#next !== null) this.#resolve();
		this.#next = null;
	}
};
// src/client/resources/mapping.ts
/** The state of a map, shared by what reads items, submits jobs, receives their ends and takes results. */
var Mapping = class {
	#options;
	#unsent = [];
	#running = /* @__PURE__ */ new Map();
	/** Jobs whose end was received before the answer to their submission. */
	#endedEarly = /* @__PURE__ */ new Map();
	/** By the index of the item. */
	#results = /* @__PURE__ */ new Map();
	#pending = 0;
	#yielded = 0;
	#state = "reading";
	#failure = null;
	#changed = new Condition();
	constructor(options) {
		this.#options = options;
	}
	get isClosed() {
		return this.#state !== "reading";
	}
	/** Resolves once another item may be read. */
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
	/** The lines that are ready, at most `most(index of the first)`; none when there will be no more. */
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
	/** Ignores a job that was already reported, or that another client put into the group. */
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
	/** @throws the first error of any of the others */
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
// src/client/resources/map-jobs.ts
/** Jobs of one request. */
const CHUNK_JOBS = 500;
/** The most lines under one key of a batch: LIMITS.batchJobs. */
const KEY_LINES = 1e6;
const DEFAULT_AHEAD = 1e3;
/** See `GroupsClient.map`. */
async function* mapJobs(dependencies, items, toSpec, { idempotencyKey: key = randomKey(), signal, ahead = DEFAULT_AHEAD, order = "finished", ...request }) {
	const { groups } = dependencies;
	const group = await groups.create(request, {
		idempotencyKey: key,
		...signal && { signal }
	});
	const stop = new AbortController();
	const mapping = new Mapping({
		ahead: Math.max(1, ahead),
		order
	});
	const run = new MapRun(dependencies, mapping, {
		group,
		key,
		signal: signal === void 0 ? stop.signal : AbortSignal.any([signal, stop.signal])
	});
	let done = false;
	try {
		for (const work of [
			run.read(items, toSpec),
			run.submit(),
			run.follow()
		]) work.catch((error) => mapping.fail(error));
		yield* mapping.results();
		done = true;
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
		const { group, signal } = this.#options;
		for (;;) {
			const lines = await this.#mapping.takeLines((first) => Math.min(CHUNK_JOBS, KEY_LINES - first % KEY_LINES));
			const [first] = lines;
			if (first === void 0) break;
			const answers = await this.#submitChunk(lines.map(({ line }) => line), first.index);
			for (const [at, answer] of answers.entries()) {
				const line = lines[at];
				if (line === void 0) continue;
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
		for await (const job of this.#dependencies.jobs.all({
			group: group.id,
			limit: 500
		}, { signal })) {
			if (!isFinalView(job)) continue;
			const { id, state, exitCode, signal: by, reason, attempts } = job;
			const runner = attempts.at(-1)?.runner ?? null;
			this.#mapping.ended({
				id,
				state,
				exitCode,
				signal: by,
				reason,
				attempt: attempts.length,
				runner
			});
		}
	}
	/** A line is accepted once under its key and number, so all of them may be sent again because of one. */
	async #submitChunk(lines, first) {
		const { key, signal } = this.#options;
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
	/** @throws ApiError unless the refusal is expected: with `failFast` the first failed job closes the group */
	#refused(problem) {
		if (problem.code !== "groupClosed" || !this.#options.group.failFast) throw new ApiError(problem, "/v1/jobs/batch");
		this.#mapping.endItems();
	}
};
/** Status 0: it is unknown whether the job was accepted. */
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
// src/client/resources/groups-client.ts
/** Groups: sets of jobs that accept more until they are closed. */
var GroupsClient = class {
	#calls;
	#others;
	constructor(calls, others) {
		this.#calls = calls;
		this.#others = others;
	}
	/** Resolves once a majority of the cluster has the group. The `group` of a job's spec puts the job into it. */
	create(request = {}, { idempotencyKey, signal } = {}) {
		return this.#calls.call("POST /v1/groups", {
			body: request,
			idempotencyKey: idempotencyKey ?? randomKey(),
			signal
		});
	}
	/** Returns the group with the number of its jobs in each state. */
	get(id, { signal } = {}) {
		return this.#calls.call("GET /v1/groups/:id", {
			params: { id },
			signal
		});
	}
	/** One page, newest first. */
	list(query = {}, { signal } = {}) {
		return this.#calls.call("GET /v1/groups", {
			query,
			signal
		});
	}
	/** Closes the group, so that it accepts no more jobs. */
	close(id, { signal } = {}) {
		return this.#calls.call("POST /v1/groups/:id/close", {
			params: { id },
			repeat: "always",
			signal
		});
	}
	/** Closes the group and cancels its jobs. */
	cancel(id, { signal } = {}) {
		return this.#calls.call("POST /v1/groups/:id/cancel", {
			params: { id },
			repeat: "always",
			signal
		});
	}
	/** The group once it is closed and all its jobs are final, or as it is at the timeout. */
	wait(id, options = {}) {
		return this.#calls.poll("GET /v1/groups/:id/wait", id, ({ state }) => state === "finished", options);
	}
	/**
	* Runs a job for each item, in a new group, and yields each item with how its job ended; a failed job is a result
	* too. Items are read while jobs run, at most `ahead` of the results that were taken, so the source may be endless.
	* Leaving the loop early, an error and the signal cancel the jobs that are not final.
	* @param toSpec called once for each item, in order
	* @throws ApiError when a job is refused; what `items` or `toSpec` threw; the other errors of this client when no
	* node was reachable for `reconnectMs`
	*/
	map(items, toSpec, options = {}) {
		return mapJobs({
			...this.#others,
			groups: this,
			retryForMs: this.#calls.reconnectMs
		}, items, toSpec, options);
	}
};
// src/base/limits.ts
/**
* Every limit that a user can reach, under the name that errors report. docs/reference/limits.md is generated from the
* comments, and its units from the suffixes of the names: `Bytes`, `Ms`, `Length` and `Characters`. Each also needs an
* entry in test/tooling/shared-limits/sharing.ts, which says why no project can use it up for the others.
*/
const LIMITS = {
	/** A job spec as JSON. */
	specBytes: 262144,
	/** One line of a batch. */
	batchLineBytes: 262144,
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
	/** Blobs that one request names or uploads. */
	blobNames: 1e4,
	/** Each blob of a request that uploads several. */
	batchedBlobBytes: 262144,
	/** Unfinished uploads of blobs on one node whose hash is not known yet. */
	blobUploads: 1e3,
	/** How long such an upload is kept without new data. */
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
	/** Elements of `command`, the program included. */
	commandArguments: 4096,
	/** Environment variables of a job (`env`). */
	envVariables: 1024,
	/** Each of `/tmp` and `/dev/shm` in a sandbox. They are kept in memory. */
	sandboxTmpBytes: 1073741824,
	/** Files, folders and links in `/etc` and similar folders that a node without root copies for its sandboxes. */
	sandboxSettingsEntries: 2e4,
	/** One such file. Sandboxes do not see larger ones. */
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
	/** Each other label of such a device. A longer one is cut. */
	androidLabelLength: 28,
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
	groups: 1e5,
	/** How long a finished group is remembered. */
	groupTtlMs: 6048e5,
	/** How long a group that is never closed is remembered after its last job ended. */
	idleGroupTtlMs: 7776e6,
	/** How long a final job is kept when its spec has no `retention`. */
	retentionMs: 6048e5,
	/** The largest `retention`. */
	retentionMaxMs: 31536e6,
	/** Final jobs that are kept, approximately. Above it, the projects with most lose those that expire first. */
	finalJobs: 1e6,
	/** The largest `maxRunning` of a group. */
	groupRunningMax: 1e6,
	/** Schedules of the cluster. */
	schedules: 1e4,
	/** A cron expression. */
	cronLength: 256,
	/** The largest `catchUp` of a schedule. */
	catchUpMaxMs: 31536e6,
	/** Builds that the cluster remembers. Above it, the project with most loses its least recently updated one. */
	invocations: 1e4,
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
	/** The private variables of a GitLab job. */
	gitlabVariablesBytes: 98304,
	/** All artifacts of a GitLab job, uncompressed. */
	gitlabArtifactBytes: 4 * 1024 ** 3,
	/** The list with the paths, modes and times of the artifacts of a GitLab job. */
	gitlabAttributesBytes: 100663296,
	/** One configuration file or variables file of a pipeline. */
	pipelineFileBytes: 2097152,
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
	/** How long one pipeline may keep that thread busy without a pause. */
	pipelineStallMs: 3e4,
	/** How long a command watches a pipeline that runs no job because its project is over a quota. */
	pipelineRoomWaitMs: 3e5,
	/** How long `pipeline check` and a dry run wait for the stored settings of the project. */
	pipelineSettingsWaitMs: 5e3,
	/** How long a pipeline can be continued, and how long its jobs are kept. */
	pipelineTtlMs: 2592e6,
	/** Pipelines that the cluster keeps. The oldest that do not run give way, in the projects that have most. */
	pipelines: 1e4,
	/** Projects that have ever numbered a pipeline. The pipelines of further projects have only ids. */
	pipelineCounters: 1e5,
	/** Pipelines that run at the same time. */
	runningPipelines: 1e3,
	/** The private variables of all kept pipelines, encrypted. The oldest pipelines that do not run give way. */
	pipelineSecretBytes: 67108864,
	/** Pipelines that one job or pipeline starts, directly or through other pipelines. */
	startedPipelines: 200,
	/** Levels of pipelines that jobs start through the API. */
	pipelineDepth: 4,
	/** The reason why a pipeline cannot advance. A longer one is shortened. */
	pipelineProblemLength: 1e3,
	/** Stored variables of the pipelines of one project. */
	pipelineVariables: 500,
	/** Those of them that are private and apply to one environment. Each is one of the secrets of a job. */
	pipelinePrivateVariables: 28,
	/** The pipeline settings of one project, without private values. */
	pipelineSettingsLength: 131072,
	/** The same for all projects. */
	allPipelineSettingsLength: 16777216,
	/** Tests of one run of `quorate test`. */
	tests: 5e5,
	/** Retries or repetitions of one test in a test run. */
	testRuns: 1e4,
	/** Workers in one pool of a test run. */
	testWorkers: 256,
	/** The shortest time for which a test run starts batches on a device that others wait for. */
	testDeviceTurnMs: 3e4,
	/** How long a batch of tests may print nothing, unless `--output-timeout` is set. */
	testSilenceMs: 6e5,
	/** The output of one test case that is kept. */
	testOutputLength: 32768,
	/** The files with the results and the coverage of one batch of tests. */
	testResultBytes: 2147483648,
	/** The data that all batches of a test run leave for its final check, such as that of coverage thresholds. */
	testFinalCheckBytes: 268435456,
	/** Attachments and updated files that one test run brings back from its workers. */
	testReturnedFiles: 1e4,
	/** The size of these files together. */
	testReturnedBytes: 1073741824,
	/** A text file among them in which secrets are masked. */
	testMaskedFileBytes: 67108864,
	/** A file or folder that git ignores, and that test workers get without `--include`. */
	testIgnoredBytes: 134217728,
	/** The entries of such a folder. */
	testIgnoredFiles: 5e3,
	/** All such files and folders of a project together. */
	testAllIgnoredBytes: 536870912,
	/** A git repository whose history test workers on a cluster get without `--include`. */
	testGitBytes: 1073741824,
	/** One whose history they get with the earlier contents of its files. */
	testGitContentBytes: 33554432,
	/** How long the copy of a project's dependencies or git history for test workers is kept without a run. */
	testDependenciesTtlMs: 6048e5,
	/** Projects in each of the user's caches of dependencies and of digests. Those used in the last hour always stay. */
	testCachedProjects: 16,
	/** A Marathonfile, or a file with names of tests. */
	testFileBytes: 8388608,
	/** The manifest or one dex file of an APK. */
	testApkEntryBytes: 268435456,
	/** A file of a project, other than source code, that is searched for the variables and paths that workers lack. */
	testScannedBytes: 16777216,
	/** Test runs that the cluster remembers. Above it, the project with most loses its oldest one. */
	recordedTestRuns: 1e4,
	/** How long a test run is remembered, with its cases, reports and attachments. */
	testRunTtlMs: 6048e5,
	/** How long a test run may record nothing before it counts as lost. */
	testRunSilenceMs: 12e4,
	/** The command or the problem in the record of a test run. */
	testRunTextLength: 1e3,
	/** The reports that this record names. */
	testRunReports: 16,
	/** One file with recorded cases, and so one case with all its attempts. */
	testRunChunkBytes: 262144,
	/** The JUnit reports of one job of a pipeline that are read for its test run. */
	testJunitBytes: 134217728,
	/** The cases that are read from them. */
	testJunitCases: 25e4,
	/** The attempts and attachments of one recorded case. */
	testRunCaseEntries: 1e3,
	/** The history of the tests of one branch, compressed. The oldest results are removed first. */
	testHistoryBytes: 16777216,
	/** Results of one test in that history. */
	testHistorySamples: 50,
	/** Branches of one test suite that have a history. */
	testHistoryBranches: 100,
	/** How long the history of a branch is kept without a run. */
	testHistoryTtlMs: 7776e6,
	/** Secrets of the cluster. */
	secrets: 1e3,
	/** The name of a secret. */
	secretNameLength: 128,
	/** The value of a secret. */
	secretBytes: 16384,
	/** Secrets that one job names. */
	jobSecrets: 32,
	/** Names for content in the cluster, such as caches and tags of images. */
	contentNames: 1e5,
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
	allContentParts: 1e6,
	/** The caches of one project. Above it, the least recently used ones are removed. */
	cacheBytes: 53687091200,
	/** One folder of a resident cache. A larger one is discarded. */
	residentCacheBytes: 10737418240,
	/** The resident caches of one machine, which also use at most a tenth of its disk. */
	machineCacheBytes: 53687091200,
	/** The folders of resident caches on one machine. */
	machineCaches: 1024,
	/** How long a machine keeps an unused resident cache, and after how long the stored one is replaced. */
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
	/** Thousandths of a processor that a running job counts as in limits and shares, if it requests less. */
	countedCpuMilli: 100,
	/** Memory that a running job counts as in limits, if it requests less. */
	countedMemoryBytes: 67108864,
	/** The largest `priority`. */
	priorityMax: 100,
	/** The largest `retry.max` and `retry.lostMax`. */
	retryMax: 100,
	/** Preemptions of one job; after that it runs to completion. */
	preemptions: 3,
	/** Lost runners that ran one job and did not return. Then the job ends as `lost`, because it may be the cause. */
	runnersLost: 4,
	/** Started attempts of one job that planned ends stop. Then it ends as `lost`, unless `retry.lostMax` allows more. */
	plannedEnds: 4,
	/** The same for attempts that had not started. */
	plannedEndsUnstarted: 10,
	/** Attempts of one job that end with their machines, after which it runs apart from other projects in pools. */
	suspectAfter: 2,
	/** How long such a job waits for a suitable machine, or one that outlasted its machine for a new one. */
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
	/** Jobs on one page as JSON. The job that exceeds it is the last one on the page. */
	listCharacters: 4194304,
	/** API tokens of the cluster, and also its join tokens. */
	tokens: 1e4,
	/** How often the token of an open request is checked again. The request ends within 15 s after its token. */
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
	exchangedTokens: 5e4,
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
	/** The least time for which an earlier cluster key is kept. */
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
	/** The same for disk space, without its cache. */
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
	/** Hosted runners: those that are not members of the cluster. */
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
	/** Commands and shells that clients run in the jobs of one machine at the same time. */
	execProcesses: 256,
	/** How long the client of such a command may ignore pings, as while it is suspended. Then the command ends. */
	execSilentMs: 18e5,
	/** How long such a command waits for its client to resume it after a connection was lost. Then it ends. */
	execResumeMs: 9e4,
	/** The unacknowledged output that a machine keeps for such a command, and likewise its input. */
	execBufferBytes: 1048576,
	/** Ended attempts whose output one machine keeps; the oldest are removed first. */
	keptAttempts: 2e4,
	/** How long one machine keeps the output of an ended attempt. A job's last one usually goes with the job. */
	keptAttemptsMs: 6048e5,
	/** How long it keeps that output even if the job's `retention` is shorter. */
	keptAttemptsMinMs: 6e5,
	/** Output of ended attempts that one machine keeps; the oldest is removed first. */
	keptLogBytes: 21474836480
};
// src/base/replay.ts
/**
* The two ends of a stream of bytes that outlives its connections. On each new connection, the sender repeats all that
* is not acknowledged, and the receiver drops what it has already.
*/
/** A small piece needs much more memory than its bytes. */
const PIECES_MAX = 1024;
var ReplaySender = class {
	#windowBytes;
	#pieces = [];
	#sent = 0;
	#acknowledged = 0;
	constructor(windowBytes) {
		this.#windowBytes = windowBytes;
	}
	/** The number of bytes before `unacknowledged`. */
	get acknowledged() {
		return this.#acknowledged;
	}
	get unacknowledged() {
		return this.#pieces;
	}
	get isFull() {
		return this.#sent - this.#acknowledged >= this.#windowBytes || this.#pieces.length >= PIECES_MAX;
	}
	/** Keeps a copy, because the data may change or be part of a large buffer. */
	add(piece) {
		this.#pieces.push({
			...piece,
			data: new Uint8Array(piece.data)
		});
		this.#sent += piece.data.length;
	}
	/** Ignores what exceeds the bytes that were sent. */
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
	/** @param position the number of bytes before those that arrive next */
	rewind(position) {
		this.#position = position;
	}
	/** Returns the part that has not arrived before. */
	accept(data) {
		const fresh = data.subarray(this.#received - this.#position);
		this.#position += data.length;
		this.#received += fresh.length;
		return fresh;
	}
};
// src/async/with-timeout.ts
const TIMED_OUT = Symbol("timed out");
/**
* Waits for a promise for at most this time. The work behind the promise is not cancelled, and a later rejection is
* ignored.
* @param signal ends the time early
* @throws what the promise rejects with in time
*/
async function withTimeout(promise, ms, signal) {
	const timeout = Promise.withResolvers();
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
/** As in src/api/exec-messages.ts, which a page need not load. */
const PROTOCOL = "quorate.exec.v1";
const TOKEN_PREFIX = "quorate.token.";
const STDIN = 0;
const STREAMS = {
	1: "stdout",
	2: "stderr"
};
/** The node sends something every 15 seconds, so a connection is lost after three such times without a message. */
const ALIVE_MS = 15e3;
const SILENT_TIMES_MAX = 3;
const HANDSHAKE_MS = 15e3;
/** The close code of RFC 6455 for a message that is too large. Input is sent in parts, so it is the command. */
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
	/** Its address in the transport. */
	node;
	#socket;
	constructor(socket, node) {
		this.#socket = socket;
		this.node = node;
	}
	/** Tries the next address when one is unreachable. A WebSocket does not say why it was refused, but a request does. */
	static async open(transport, path, signal) {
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
	/** Sends the first message, and passes on those of the node. Resolves with the reason why the connection has ended. */
	run(start, receive, signal) {
		const socket = this.#socket;
		const { promise, resolve } = Promise.withResolvers();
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
// src/client/streams/exec-in-job.ts
/** The limits of unacknowledged output, and of input that the command has not accepted. */
const WINDOW_BYTES = 1048576;
const UNREAD_BYTES_MAX = 262144;
const MESSAGE_BYTES = 65536;
/** How many connections may be lost before the machine of the job has answered for the first time. */
const START_TRIES = 5;
/** How long `close` tries to reach the machine. Otherwise the command ends after `execResumeMs`. */
const CLOSE_MS = 5e3;
/** The errors of a member that has lost the way to the machine, as opposed to those of the machine. */
const CUT_CODES = [
	"peerUnreachable",
	"stopping",
	"noLeader"
];
/** How members refuse `resumable` if they or the machine are too old for it. */
const TOO_OLD_CODES = ["unknownField", "needsUpgrade"];
/** @throws as the methods of the client; ApiError `wrongState` when the job has not started */
async function execInJob(transport, id, options) {
	options.signal?.throwIfAborted();
	const command = new RemoteCommand(transport, `/v1/jobs/${encodeURIComponent(id)}/exec`, options);
	try {
		await command.started;
	} catch (error) {
		options.signal?.throwIfAborted();
		throw error;
	}
	return {
		output: command.output(),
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
/** The client's end of a command, over as many connections to any nodes as needed. */
var RemoteCommand = class {
	#transport;
	#start = Promise.withResolvers();
	started = this.#start.promise;
	#over = new AbortController();
	#input = new ReplaySender(UNREAD_BYTES_MAX);
	#output = new ReplayReceiver();
	#received = [];
	/** The last one of each type. They are safe to repeat, so each new connection does. */
	#controls = /* @__PURE__ */ new Map();
	/** Without `id`, the command has not started. Undefined: it ends with its connection. */
	#resumable = {};
	/** Null until the machine has answered on the current connection. */
	#socket = null;
	#usedBytes = 0;
	#end = null;
	/** Resolves when everything that was written before is sent. */
	#written = Promise.resolve();
	#closeTimer;
	#readable = new Condition();
	#writable = new Condition();
	constructor(transport, path, options) {
		this.#transport = transport;
		options.signal?.addEventListener("abort", () => this.close(), { signal: this.#over.signal });
		this.#stayConnected(path, options).catch((error) => this.#finish(this.#controls.has("close") ? this.#closed() : error));
	}
	write(data) {
		return this.#written = this.#written.then(() => this.#writeParts(data));
	}
	async #writeParts(data) {
		for (let at = 0; at < data.length && this.#end === null; at += MESSAGE_BYTES) {
			if (this.#controls.has("endOfInput")) return;
			const part = data.subarray(at, at + MESSAGE_BYTES);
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
	/** The machine confirms it with an error. */
	close() {
		if (this.#end !== null || this.#controls.has("close")) return;
		if (this.#resumable?.id === void 0) return this.#finish(this.#closed());
		this.control({ type: "close" });
		this.#closeTimer = setTimeout(() => this.#finish(this.#closed()), CLOSE_MS);
	}
	async *output() {
		try {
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
				} else if (this.#end instanceof Error) throw this.#end;
				else if (this.#end !== null) return this.#end;
				else await this.#readable.next();
			}
		} finally {
			this.close();
		}
	}
	async #stayConnected(path, { command, terminal, role }) {
		const { signal } = this.#over;
		let lostAt = performance.now();
		for (let tries = 1;; tries += 1) {
			const start = {
				type: "start",
				command,
				terminal,
				role,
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
			const next = this.#nextAfter(error, tries);
			if (this.#socket !== null) [this.#socket, lostAt, tries] = [
				null,
				performance.now(),
				1
			];
			if (next === "fail" || performance.now() - lostAt > LIMITS.execResumeMs) throw error;
			if (next === "fallBack") this.#resumable = void 0;
			else {
				this.#transport.leave(url);
				await sleepBeforeRetry(tries, signal);
			}
		}
	}
	#nextAfter(error, tries) {
		if (this.#resumable === void 0) return "fail";
		const isNew = this.#resumable.id === void 0;
		if (!(error instanceof ApiError) || CUT_CODES.includes(error.code)) return isNew && tries >= START_TRIES ? "fail" : "reconnect";
		if (isNew) return TOO_OLD_CODES.includes(error.code) ? "fallBack" : "fail";
		return (error.retryable || isMisrouted(error)) && this.#socket === null ? "reconnect" : "fail";
	}
	#receive(socket, message) {
		switch (message.type) {
			case "attached": return this.#attach(socket, message);
			case "started":
				if (this.#socket === null) [this.#socket, this.#resumable] = [socket, void 0];
				return this.#start.resolve();
			case "output": {
				const data = this.#output.accept(message.data);
				if (data.length > 0) this.#received.push({
					stream: message.stream,
					data
				});
				return this.#readable.notify();
			}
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
	/** The first one counts. */
	#finish(end) {
		this.#end ??= end;
		clearTimeout(this.#closeTimer);
		this.#over.abort();
		if (this.#end instanceof Error) this.#start.reject(this.#end);
		this.#readable.notify();
		this.#writable.notify();
	}
};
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
// src/client/resources/batch-names.ts
/**
* The names of lines in a batch that is sent in several requests. A node knows only the names of one request, so the
* name of a line from an earlier request is replaced by the id of its job. A line that depends on a refused one is not
* sent.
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
		if (ref !== null) this.#known.set(ref, { refusedAs: error.code });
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
		if (line.ref !== null) this.#known.set(line.ref, { refusedAs: error.code });
		return {
			kind: "refused",
			error
		};
	}
	/** @param answer to a line that was sent */
	note(ref, answer) {
		this.#known.set(ref, "id" in answer ? { id: answer.id } : { refusedAs: answer.error.code });
	}
	/** Names of the same request stay, because the node knows them. */
	#replaceNames(line) {
		if (!Array.isArray(line.dependsOn)) return null;
		for (const [at, dependency] of line.dependsOn.entries()) {
			if (!isObject(dependency) || typeof dependency.ref !== "string") continue;
			const known = this.#known.get(dependency.ref);
			if (known !== void 0 && "refusedAs" in known) return dependencyRefused(dependency.ref, at, known.refusedAs);
			line.dependsOn[at] = this.#withId(dependency);
		}
		const { inputs } = line;
		if (isObject(inputs) && Array.isArray(inputs.outputsOf)) inputs.outputsOf = inputs.outputsOf.map(this.#withId);
		return null;
	}
	#withId = (named) => {
		if (!isObject(named) || typeof named.ref !== "string") return named;
		const known = this.#known.get(named.ref);
		if (known === void 0 || !("id" in known)) return named;
		const { ref: _, ...rest } = named;
		return {
			job: known.id,
			...rest
		};
	};
};
function dependencyRefused(ref, at, code) {
	const field = `dependsOn[${at}].ref`;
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
/** Jobs of one request. The next request starts when it is answered, which keeps the jobs in order. */
const REQUEST_JOBS = 8192;
const REQUEST_CHARACTERS = 8388608;
const ANSWER_LINE_CHARACTERS = 65536;
/**
* Submits lines of JSON, one job each, in requests of bounded size, and yields one answer for each in order. Lines are
* sent as soon as no request is in progress, so the jobs of a slow source do not wait for more.
*
* Lines whose answers were lost with the connection are sent again, under the same key. When that does not help, the
* rest of the request is answered with the code `outcomeUnknown`: it may have been accepted. A line is refused that
* depends, by `ref`, on one that may not have been accepted.
* @throws ApiError when a node refuses a whole request; UnreachableError; or the signal's reason. Earlier answers stay
* valid
*/
async function* submitLines(transport, lines, { idempotencyKey: key = randomKey(), from: first = 1, signal } = {}) {
	const queue = new LineQueue(lines);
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
/** Sent in place of a line that is refused here, so that the others keep their numbers. A node refuses it. */
const NO_JOB = "null";
async function* submitNamed(transport, texts, request, names) {
	let prepared = texts.map((text) => names.prepare(text));
	const linesAfter = (answered) => {
		if (answered > 0) prepared = prepared.map((line, i) => i < answered ? line : names.prepareAgain(line));
		return prepared.slice(answered).map((line) => line.kind === "send" ? line.text : NO_JOB);
	};
	let at = 0;
	for await (const answer of submitRequest(transport, request, {
		count: texts.length,
		linesAfter
	})) {
		const line = prepared[at];
		at += 1;
		if (line?.kind === "send" && line.ref !== null) names.note(line.ref, answer);
		yield line?.kind === "refused" ? { error: line.error } : answer;
	}
}
/** How often the rest of a request is sent again without getting a further answer. */
const STALLED_RETRIES_MAX = 3;
/** These errors of a line are about its node, so another one may accept it. */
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
	#changed = new Condition();
	constructor(source) {
		this.#source = source[Symbol.asyncIterator]();
		this.#reading = this.#read();
	}
	/**
	* All lines that are ready, at least one unless the source has ended.
	* @throws what the source threw, after its lines
	*/
	async take() {
		while (this.#lines.length === 0 && this.#state === "reading") await this.#changed.next();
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
// src/client/resources/jobs-client.ts
/** The default `limit` of a search in a log. */
const LOG_MATCHES = 1e3;
const MAX_OUTPUT_BYTES = 16777216;
/** Jobs: each is a command that runs on a machine with enough free resources. */
var JobsClient = class {
	#calls;
	#silentMs;
	constructor(calls, { silentMs }) {
		this.#calls = calls;
		this.#silentMs = silentMs;
	}
	/** Resolves once a majority of the cluster has the job. ApiError `invalidRequest` names the `field` at fault. */
	submit(spec, { idempotencyKey, keyScope, signal } = {}) {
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
	* Submits a job and waits for its end and its output. A failed job is a result too. An error and the signal cancel
	* it.
	* @throws RangeError when it writes more than `maxOutputBytes`
	*/
	async run(spec, { maxOutputBytes = MAX_OUTPUT_BYTES, ...options } = {}) {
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
	/** Submits any number of jobs; the answers come in order while the jobs are still being sent. */
	submitAll(specs, options = {}) {
		return submitLines(this.#calls.transport, toLines(specs), options);
	}
	/** The same for specs that are already JSON, one per line. The node checks them. */
	submitLines(lines, options = {}) {
		return submitLines(this.#calls.transport, lines, options);
	}
	/** ApiError `notFound` when there is no such job. Final jobs are kept for their `retention`. */
	get(id, { signal } = {}) {
		return this.#calls.call("GET /v1/jobs/:id", {
			params: { id },
			signal
		});
	}
	/** One page, newest first. */
	list({ labels, ...query } = {}, { signal } = {}) {
		return this.#calls.call("GET /v1/jobs", {
			query: {
				...query,
				label: labelsIn(labels)
			},
			signal
		});
	}
	/** Iterates over all pages; `limit` is the size of each. */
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
	/** The job once it is final, or as it is at the timeout. */
	wait(id, options = {}) {
		return this.#calls.poll("GET /v1/jobs/:id/wait", id, isFinalView, options);
	}
	/**
	* `queued` cancels the job only if it is still waiting or queued. A job that runs is final some time after the answer.
	* ApiError `alreadyFinal` when it has ended.
	*/
	cancel(id, { mode = "any", signal } = {}) {
		return this.#calls.call("POST /v1/jobs/:id/cancel", {
			params: { id },
			query: { mode },
			repeat: "always",
			signal
		});
	}
	/** Gives a job that ended without success another attempt. */
	retry(id, { signal } = {}) {
		return this.#calls.call("POST /v1/jobs/:id/retry", {
			params: { id },
			signal
		});
	}
	/** Deletes a final job, so that its outputs and logs no longer count for its project. */
	async delete(id, { signal } = {}) {
		await this.#calls.call("DELETE /v1/jobs/:id", {
			params: { id },
			signal
		});
	}
	/** Explains why a job is in its current state. */
	explain(id, { signal } = {}) {
		return this.#calls.call("GET /v1/jobs/:id/explain", {
			params: { id },
			signal
		});
	}
	/** One page of the output files of a job. */
	outputs(id, query = {}, { signal } = {}) {
		return this.#calls.call("GET /v1/jobs/:id/outputs", {
			params: { id },
			query,
			signal
		});
	}
	/** All output files of a job, each folder before its contents. */
	async *allOutputs(id, { attempt } = {}, options = {}) {
		let cursor = null;
		do {
			const query = {
				...attempt && { attempt },
				...cursor === null ? {} : { cursor }
			};
			const page = await this.outputs(id, query, options);
			yield* page.items;
			cursor = page.nextCursor;
		} while (cursor !== null);
	}
	/** The content of one output file. UnreachableError when the connection breaks. */
	output(id, path, { attempt } = {}, { signal, offset = 0 } = {}) {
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
	* Starts a command in a running job. It ends with the job, and when the connection is closed. Needs a runtime with
	* WebSocket: a browser, or Node 22.
	*/
	exec(id, options) {
		return execInJob(this.#calls.transport, id, options);
	}
	/** The output: each byte once, in order within its stream, over as many connections as needed. */
	logs(id, options = {}) {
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
	/** Lines of the output by their numbers. A negative `from` counts from the end. */
	logLines(id, query = {}, { signal } = {}) {
		return this.#calls.call("GET /v1/jobs/:id/logs/lines", {
			params: { id },
			query,
			signal
		});
	}
	/** The number of lines, the sections and the first error of the output. */
	logOutline(id, query = {}, { signal } = {}) {
		return this.#calls.call("GET /v1/jobs/:id/logs/outline", {
			params: { id },
			query,
			signal
		});
	}
	/** The numbers of the lines that contain a text. Searches until it has `limit` lines or the log ends. */
	async searchLog(id, query, { signal } = {}) {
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
var BoundedText = class {
	#decoder = new TextDecoder();
	#maxBytes;
	#bytes = 0;
	#text = "";
	constructor(maxBytes) {
		this.#maxBytes = maxBytes;
	}
	/** @throws RangeError */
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
/** The cluster: its members, who votes and who leads. */
var ClusterClient = class {
	#calls;
	constructor(calls) {
		this.#calls = calls;
	}
	/** `stale` answers even when there is no leader. */
	get({ consistency, signal } = {}) {
		return this.#calls.call("GET /v1/cluster", {
			query: { consistency },
			signal
		});
	}
	/** The number of jobs by state, and totals since the cluster was created. */
	stats({ consistency, signal } = {}) {
		return this.#calls.call("GET /v1/stats", {
			query: { consistency },
			signal
		});
	}
	/** Resolves once the member has the role. */
	setRole(request, { signal } = {}) {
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
	/** A join token for one machine, with the command to run there. `ttl` is a duration; an hour when left out. */
	invite(request = {}, { signal } = {}) {
		return this.#calls.call("POST /v1/cluster/members", {
			body: request,
			signal
		});
	}
	/** Removes a member permanently. `force`: even when no majority of the voters would be alive. */
	remove(id, { force = false, signal } = {}) {
		return this.#calls.call("DELETE /v1/cluster/members/:id", {
			params: { id },
			query: force ? { force: "true" } : {},
			repeat: "always",
			waitsMs: MEMBERSHIP_MS,
			signal
		});
	}
	/** Resolves once the member leads. */
	transferLeadership(to, { signal } = {}) {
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
	upgrade({ signal } = {}) {
		return this.#calls.call("POST /v1/cluster/upgrade", {
			repeat: "always",
			waitsMs: MEMBERSHIP_MS,
			signal
		});
	}
	/** Replaces the cluster key and revokes all join tokens. Resolves once every member refuses the old key. */
	rotateKey({ signal } = {}) {
		return this.#calls.call("POST /v1/cluster/rotate-key", {
			repeat: "always",
			waitsMs: MEMBERSHIP_MS,
			signal
		});
	}
	/**
	* @param settings omitted fields are unchanged. `replaceDeadAfter` is a duration, `automatic` or `never`; `upgradeAfter` a
	*   duration or `never`
	*/
	set(settings, { signal } = {}) {
		const body = settings;
		return this.#calls.call("PUT /v1/cluster/settings", {
			body,
			signal
		});
	}
	/**
	* A consistent backup of the replicated state. The caller must verify it. UnreachableError when the connection
	* breaks.
	*/
	backup({ signal } = {}) {
		return this.#calls.bytes("GET /v1/cluster/backup", { signal });
	}
	/** Many blobs for a complete backup, in the format of `POST /v1/cluster/backup/blobs`. The caller must verify them. */
	backupBlobs(blobs, { signal } = {}) {
		return this.#calls.bytes("POST /v1/cluster/backup/blobs", {
			body: { blobs },
			repeat: "always",
			signal
		});
	}
};
/** Runners: the machines that run jobs. */
var RunnersClient = class {
	#calls;
	constructor(calls) {
		this.#calls = calls;
	}
	/** Lists all runners with their total and free resources. */
	async list({ consistency, signal } = {}) {
		return (await this.#calls.call("GET /v1/runners", {
			query: { consistency },
			signal
		})).items;
	}
	/** One page, by id. Nodes before version 0.3 have only `list`. */
	page(query = {}, { consistency, signal } = {}) {
		return this.#calls.call("GET /v1/runners", {
			query: {
				limit: LIMITS.listMax,
				...query,
				consistency
			},
			signal
		});
	}
	/** Stops assigning new jobs to the runner. */
	drain(id, { signal } = {}) {
		return this.#calls.call("POST /v1/runners/:id/drain", {
			params: { id },
			repeat: "always",
			signal
		});
	}
	/** Resumes assigning jobs to the runner. */
	undrain(id, { signal } = {}) {
		return this.#calls.call("POST /v1/runners/:id/undrain", {
			params: { id },
			repeat: "always",
			signal
		});
	}
};
/** Pools, whose machines the cluster starts when jobs wait and removes when they are idle. */
var PoolsClient = class {
	#calls;
	constructor(calls) {
		this.#calls = calls;
	}
	/** One page, by name. */
	list(query = {}, { consistency, signal } = {}) {
		return this.#calls.call("GET /v1/pools", {
			query: {
				...query,
				consistency
			},
			signal
		});
	}
	get(name, { consistency, signal } = {}) {
		return this.#calls.call("GET /v1/pools/:name", {
			params: { name },
			query: { consistency },
			signal
		});
	}
	/** One page, by name. */
	machines(name, query = {}, { consistency, signal } = {}) {
		return this.#calls.call("GET /v1/pools/:name/machines", {
			params: { name },
			query: {
				...query,
				consistency
			},
			signal
		});
	}
	/** Creates the pool, or replaces all its settings. */
	set(name, body, { signal } = {}) {
		return this.#calls.call("PUT /v1/pools/:name", {
			params: { name },
			body,
			signal
		});
	}
	/** Changes nothing. It rejects with the engine's message unless that would accept a machine. */
	check(name, body, { signal } = {}) {
		return this.#calls.call("POST /v1/pools/:name/check", {
			params: { name },
			body,
			repeat: "always",
			signal
		});
	}
	pause(name, { signal } = {}) {
		return this.#calls.call("POST /v1/pools/:name/pause", {
			params: { name },
			repeat: "always",
			signal
		});
	}
	/** Also ends the wait after a problem. */
	resume(name, { signal } = {}) {
		return this.#calls.call("POST /v1/pools/:name/resume", {
			params: { name },
			repeat: "always",
			signal
		});
	}
	/** The pool stays until its machines are gone. With `force` they are forgotten at once, and not stopped. */
	delete(name, { force, signal } = {}) {
		return this.#calls.call("DELETE /v1/pools/:name", {
			params: { name },
			query: { force },
			signal
		});
	}
};
// src/client/resources/names-client.ts
/** The cluster reads all folders of a tree first, which may be many. */
const CHECK_MS = 6e5;
/** Names for content: blobs and trees are not evicted while they have one. The `project` is `default` when left out. */
var NamesClient = class {
	#calls;
	constructor(calls) {
		this.#calls = calls;
	}
	/** All names of one space and project, in their order. */
	async *list(query, { consistency, signal } = {}) {
		let cursor;
		do {
			const page = await this.#calls.call("GET /v1/names", {
				query: {
					...query,
					cursor,
					consistency
				},
				signal
			});
			yield* page.items;
			cursor = page.nextCursor ?? void 0;
		} while (cursor !== void 0);
	}
	/** Finds the exact name, or else the newest one with the first fallback prefix that matches. ApiError `notFound`. */
	find(search, { consistency, signal } = {}) {
		return this.#calls.call("GET /v1/names/find", {
			query: {
				...search,
				consistency
			},
			signal
		});
	}
	/** Replaces the name if it exists. ApiError `notFound` while the cluster lacks blobs of it. */
	set(request, { signal } = {}) {
		return this.#calls.call("POST /v1/names", {
			body: request,
			repeat: "always",
			waitsMs: CHECK_MS,
			signal
		});
	}
	async delete(name, { signal } = {}) {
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
	create(request, { idempotencyKey = randomKey(), signal } = {}) {
		return this.#calls.call("POST /v1/pipelines", {
			body: request,
			idempotencyKey,
			signal
		});
	}
	/** One page, newest first. */
	list(query = {}, { signal } = {}) {
		return this.#calls.call("GET /v1/pipelines", {
			query,
			signal
		});
	}
	/** @throws ApiError with the status 404, also for a pipeline of version 0.2 that was not resumed yet */
	get(id, { signal } = {}) {
		return this.#calls.call("GET /v1/pipelines/:id", {
			params: { id },
			signal
		});
	}
	/** All stages and one page of the jobs, also of those that have not started. */
	jobs(id, query = {}, { signal } = {}) {
		return this.#calls.call("GET /v1/pipelines/:id/jobs", {
			params: { id },
			query,
			signal
		});
	}
	/** Starts a manual job. The pipeline continues with the rights of the caller. */
	play(id, body, { signal } = {}) {
		return this.#calls.call("POST /v1/pipelines/:id/play", {
			params: { id },
			body,
			signal
		});
	}
	/** Runs jobs again, by default all that failed or were cancelled, and then the later stages. */
	retry(id, body = {}, { signal } = {}) {
		return this.#calls.call("POST /v1/pipelines/:id/retry", {
			params: { id },
			body,
			signal
		});
	}
	/** Continues it with the rights of the caller. One that has ended stays as it is, unless `reopen` is set. */
	resume(id, body = {}, { signal } = {}) {
		return this.#calls.call("POST /v1/pipelines/:id/resume", {
			params: { id },
			body,
			repeat: "always",
			signal
		});
	}
	/** Its status is `canceled` at once; `groups.wait(id)` resolves when its jobs have stopped. */
	cancel(id, { signal } = {}) {
		return this.#calls.call("POST /v1/pipelines/:id/cancel", {
			params: { id },
			repeat: "always",
			signal
		});
	}
	/** What all pipelines of a project get. A project without settings has empty ones. */
	settings({ project, signal } = {}) {
		return this.#calls.call("GET /v1/pipeline-settings", {
			query: { project },
			signal
		});
	}
	/** What is left out stays. */
	changeSettings(body, { signal } = {}) {
		return this.#calls.call("PATCH /v1/pipeline-settings", {
			body,
			signal
		});
	}
	deleteSettings({ project, signal } = {}) {
		return this.#calls.call("DELETE /v1/pipeline-settings", {
			query: { project },
			repeat: "always",
			signal
		});
	}
};
// src/client/resources/result-clients.ts
/** The records of test runs, with their cases and reports. They need level 3 of the cluster. */
var TestRunsClient = class {
	#calls;
	constructor(calls) {
		this.#calls = calls;
	}
	/** One page, newest first. */
	list(query = {}, { signal } = {}) {
		return this.#calls.call("GET /v1/test-runs", {
			query,
			signal
		});
	}
	get(id, { consistency, signal } = {}) {
		return this.#calls.call("GET /v1/test-runs/:id", {
			params: { id },
			query: { consistency },
			signal
		});
	}
	/** One page, failed cases first. Only a `nextCursor` of null means that no more follow. */
	cases(id, query = {}, { signal } = {}) {
		return this.#calls.call("GET /v1/test-runs/:id/cases", {
			params: { id },
			query,
			signal
		});
	}
	/** One page of the results of a case in the runs of a suite, newest first. */
	history(query, { signal } = {}) {
		return this.#calls.call("GET /v1/test-runs/history", {
			query,
			signal
		});
	}
	/** @param path one of the `reports` of the run, or that of an attachment */
	file(id, path, { signal } = {}) {
		return this.#calls.bytes("GET /v1/test-runs/:id/files/*", {
			params: {
				id,
				"*": path
			},
			signal
		});
	}
	/** Cancels its workers too. ApiError `alreadyFinal` if it has ended in another way. */
	cancel(id, { signal } = {}) {
		return this.#calls.call("POST /v1/test-runs/:id/cancel", {
			params: { id },
			repeat: "always",
			signal
		});
	}
	/** Returns the existing run if the project has one with this `key`. */
	create(body, { signal } = {}) {
		return this.#calls.call("POST /v1/test-runs", {
			body,
			repeat: "always",
			signal
		});
	}
	/** @param sequence higher than in the previous update */
	update(id, sequence, body, { signal } = {}) {
		return this.#calls.call("PUT /v1/test-runs/:id/progress", {
			params: { id },
			query: { sequence },
			body,
			signal
		});
	}
};
/** Builds, as reported by the tools that run them. Their actions are the jobs with the label `invocation`. */
var InvocationsClient = class {
	#calls;
	constructor(calls) {
		this.#calls = calls;
	}
	/** One page, newest first. */
	list(query = {}, { signal } = {}) {
		return this.#calls.call("GET /v1/invocations", {
			query,
			signal
		});
	}
	get(id, { project, signal } = {}) {
		return this.#calls.call("GET /v1/invocations/:id", {
			params: { id },
			query: { project },
			signal
		});
	}
	/** The events so far, in the format of Bazel's binary event file. UnreachableError when the connection breaks. */
	events(id, { project, signal } = {}) {
		return this.#calls.bytes("GET /v1/invocations/:id/events", {
			params: { id },
			query: { project },
			signal
		});
	}
};
// src/client/resources/scheduling-clients.ts
/** Projects: how teams share the cluster, and how much of it each may use. */
var ProjectsClient = class {
	#calls;
	constructor(calls) {
		this.#calls = calls;
	}
	/** One page, by name: projects that have settings or jobs that are not final. */
	list(query = {}, { consistency, signal } = {}) {
		return this.#calls.call("GET /v1/projects", {
			query: {
				...query,
				consistency
			},
			signal
		});
	}
	/** A project for which nothing is set has the default settings. */
	get(name, { signal } = {}) {
		return this.#calls.call("GET /v1/projects/:name", {
			params: { name },
			signal
		});
	}
	/** Returns the changed project. */
	set(name, request, { signal } = {}) {
		return this.#calls.call("PUT /v1/projects/:name", {
			params: { name },
			body: request,
			signal
		});
	}
	/** Deletes its settings; its jobs stay. */
	delete(name, { signal } = {}) {
		return this.#calls.call("DELETE /v1/projects/:name", {
			params: { name },
			repeat: "always",
			signal
		});
	}
};
/** Queues: how jobs of one kind share the cluster, and how much of it they may use. */
var QueuesClient = class {
	#calls;
	constructor(calls) {
		this.#calls = calls;
	}
	/** One page, by name: queues that have settings, or queued or running jobs. */
	list(query = {}, { consistency, signal } = {}) {
		return this.#calls.call("GET /v1/queues", {
			query: {
				...query,
				consistency
			},
			signal
		});
	}
	/** A queue that was never configured has the default settings. */
	get(name, { signal } = {}) {
		return this.#calls.call("GET /v1/queues/:name", {
			params: { name },
			signal
		});
	}
	/** Returns the changed queue. */
	set(name, request, { signal } = {}) {
		return this.#calls.call("PUT /v1/queues/:name", {
			params: { name },
			body: request,
			signal
		});
	}
	/** Restores the default settings; its jobs stay. */
	reset(name, { signal } = {}) {
		return this.#calls.call("DELETE /v1/queues/:name", {
			params: { name },
			repeat: "always",
			signal
		});
	}
};
/** Schedules: jobs that are submitted at the times of a cron expression. */
var SchedulesClient = class {
	#calls;
	constructor(calls) {
		this.#calls = calls;
	}
	/** Creating an equal schedule again changes nothing; a different one under the same name in its project is refused. */
	create(request, { signal } = {}) {
		return this.#calls.call("POST /v1/schedules", {
			body: request,
			repeat: "always",
			signal
		});
	}
	/** One page, by name. */
	list(query = {}, { signal } = {}) {
		return this.#calls.call("GET /v1/schedules", {
			query,
			signal
		});
	}
	/** Returns its next times and its last firings too. */
	get(name, { project, signal } = {}) {
		return this.#calls.call("GET /v1/schedules/:name", {
			params: { name },
			query: { project },
			signal
		});
	}
	/** Returns the changed schedule. */
	set(name, change, { project, signal } = {}) {
		return this.#calls.call("PUT /v1/schedules/:name", {
			params: { name },
			query: { project },
			body: change,
			signal
		});
	}
	/** Fires the schedule immediately. */
	trigger(name, { project, idempotencyKey, signal } = {}) {
		return this.#calls.call("POST /v1/schedules/:name/trigger", {
			params: { name },
			query: { project },
			idempotencyKey: idempotencyKey ?? randomKey(),
			signal
		});
	}
	/** Deletes the schedule; its jobs are kept. */
	async delete(name, { project, signal } = {}) {
		await this.#calls.call("DELETE /v1/schedules/:name", {
			params: { name },
			query: { project },
			signal
		});
	}
};
// src/client/client.ts
const DEFAULT_RECONNECT_MS = 6e4;
/** Three times the interval at which a node sends something to keep such a connection alive. */
const DEFAULT_SILENT_MS = 45e3;
/**
* A client of the HTTP API for Node and browsers. Any node answers for the whole cluster. When one is unreachable,
* calls that may be repeated are sent to the next address.
*
* All methods reject with an ApiError when a node refuses, an UnreachableError when none answers, an
* OutcomeUnknownError when the connection was lost after a request that must not be sent twice, a ProtocolError when
* the response is not from a node, and with the reason of the given signal when that aborts.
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
	audit;
	jobTree;
	#calls;
	/** @throws TypeError when there is no address or one is not a URL */
	constructor({ urls, reconnectMs = DEFAULT_RECONNECT_MS, silentMs = DEFAULT_SILENT_MS, onWarning = printWarning, ...options } = {}) {
		const connection = {
			...urls === void 0 ? findCluster() : { urls },
			...options
		};
		const calls = new Calls(new Transport(connection), { reconnectMs });
		const warning = unencryptedToken(connection);
		if (warning !== null) onWarning(warning);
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
		this.audit = new AuditClient(calls, { silentMs });
		this.jobTree = new JobTreeClient(this);
	}
	/** The address of the node that answered last. */
	get url() {
		return this.#calls.transport.address.url;
	}
	/**
	* Calls any endpoint that answers with JSON or with nothing, also one without a method here.
	* @param name its method and path, as `POST /v1/groups/:id/close`
	*/
	call(name, ...request) {
		return this.#calls.call(name, ...request);
	}
};
export { ApiError, OutcomeUnknownError, ProtocolError, QuorateClient, UnreachableError, isClientError };
