// src/client/client-error.ts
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
		return this.status === 429 || this.status === 502 || this.status === 503 || this.status === 504;
	}
};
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
		super(`${url} was lost before it answered (${reason}); what was asked may have been done or not`, options);
		this.url = url;
	}
};
/** What answered is not a node. */
var ProtocolError = class extends Error {
	name = "ProtocolError";
	code = "badAnswer";
};
/** Whether an error is one of these four. */
function isClientError(error) {
	return error instanceof ApiError || error instanceof UnreachableError || error instanceof OutcomeUnknownError || error instanceof ProtocolError;
}
// src/client/network-failure.ts
/** The codes with which Node's fetch fails before it writes a byte of the request. */
const UNSENT = {
	ECONNREFUSED: "connection refused",
	ENOTFOUND: "the name is not known",
	EAI_AGAIN: "the name could not be resolved",
	EHOSTUNREACH: "no route to the host",
	ENETUNREACH: "no route to the network",
	EADDRNOTAVAIL: "no local address to connect from",
	UND_ERR_CONNECT_TIMEOUT: "no connection in time"
};
const UNKNOWN_AUTHORITY = {
	reason: "its certificate is signed by an authority that this machine does not trust",
	next: "set NODE_EXTRA_CA_CERTS to a file with the certificate of that authority, or NODE_USE_SYSTEM_CA=1 if the system trusts it"
};
const NO_HTTPS = {
	reason: "it does not speak HTTPS",
	next: "begin its address with http:// instead of https://"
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
		reason: "its certificate is for other names than this one",
		next: "use a name that is in the certificate, or add this one to the certificate"
	},
	ERR_SSL_WRONG_VERSION_NUMBER: NO_HTTPS,
	ERR_SSL_PACKET_LENGTH_TOO_LONG: NO_HTTPS
};
const LOST = {
	ECONNRESET: "the connection was cut",
	EPIPE: "the connection was cut",
	UND_ERR_SOCKET: "the connection was cut",
	UND_ERR_HEADERS_TIMEOUT: "no answer in time",
	UND_ERR_BODY_TIMEOUT: "the answer stopped"
};
/** Browsers do not say why a fetch failed; that counts as lost. */
function failureOf(error) {
	if (error instanceof Error && error.name === "TimeoutError") return {
		kind: "lost",
		reason: "no answer in time",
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
	if (!(error instanceof Error)) return "no answer";
	return error.cause instanceof Error && error.cause.message !== "" ? error.cause.message : error.message;
}
// src/client/read-body.ts
/** @throws ProtocolError when it is not JSON */
async function readJson(response) {
	const text = await response.text();
	try {
		return JSON.parse(text);
	} catch (error) {
		throw new ProtocolError(`${response.url} answered with something that is no JSON`, { cause: error });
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
// src/client/calls.ts
/** The length of one long poll. Some proxies end requests that are silent for a minute. */
const POLL_MS = 3e4;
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
		for (;;) {
			const pollMs = Math.round(Math.min(POLL_MS, Math.max(0, endsAt - performance.now())));
			const request = toRequest(name, {
				params: { id },
				query: { timeout: `${pollMs}ms` },
				waitsMs: pollMs,
				signal
			});
			const value = await this.transport.send({
				...request,
				unreachableMs: this.reconnectMs
			}, readJson);
			if (isOver(value) || performance.now() >= endsAt) return value;
		}
	}
	/** The bytes as they arrive. UnreachableError when the connection breaks. */
	async bytes(name, ...request) {
		const sent = toRequest(name, ...request);
		const headers = {
			...sent.headers,
			accept: "application/octet-stream"
		};
		return readWhole(await this.transport.send({
			...sent,
			headers
		}, (answer) => answer), sent.signal);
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
		if (name !== void 0) return encodeURIComponent(String(params[name]));
		return (params[part] ?? "").split("/").map(encodeURIComponent).join("/");
	});
}
/** The query with its `?`, or an empty string when no field is given. */
function queryOf(fields = {}) {
	const query = new URLSearchParams();
	for (const [name, value] of Object.entries(fields)) {
		if (value === void 0 || value === null) continue;
		for (const one of typeof value === "object" ? value : [value]) query.append(name, String(one));
	}
	const text = query.toString();
	return text === "" ? "" : `?${text}`;
}
/** As `NAME=VALUE`, the way that queries name labels. */
function labelsIn(labels = {}) {
	return Object.entries(labels).map(([name, value]) => `${name}=${value}`);
}
async function readAnswer(response) {
	if (response.status !== 204) return await readJson(response);
	await readNothing(response);
}
async function* readWhole(response, signal) {
	try {
		yield* readChunks(response);
	} catch (error) {
		signal?.throwIfAborted();
		throw new UnreachableError([{
			url: response.url,
			reason: failureOf(error).reason
		}], { cause: error });
	}
}
// src/client/event-stream.ts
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
* Splits bytes into lines of text without their line ends. `sse` accepts CR, LF and CRLF and drops an unfinished last
* line, `ndjson` accepts LF and keeps it.
* @throws ProtocolError when a line is longer than `maxCharacters`
*/
async function* readLines(bytes, maxCharacters, format) {
	const decoder = new TextDecoder();
	const lineEnd = format === "sse" ? /\r\n|\r|\n/g : /\n/g;
	let rest = [];
	let restLength = 0;
	let afterCarriageReturn = false;
	for await (const chunk of bytes) {
		let text = decoder.decode(chunk, { stream: true });
		if (text === "") continue;
		if (afterCarriageReturn && text.startsWith("\n")) text = text.slice(1);
		afterCarriageReturn = format === "sse" && text.endsWith("\r");
		let from = 0;
		for (const match of text.matchAll(lineEnd)) {
			yield rest.join("") + text.slice(from, match.index);
			rest = [];
			restLength = 0;
			from = match.index + match[0].length;
		}
		if (from === text.length) continue;
		rest.push(from === 0 ? text : text.slice(from));
		restLength += text.length - from;
		if (restLength > maxCharacters) throw new ProtocolError(`a line is longer than ${maxCharacters} characters`);
	}
	const last = rest.join("") + decoder.decode();
	if (format === "ndjson" && last !== "") yield last;
}
// src/client/event-connection.ts
/** The connection broke, or its node cannot continue; another may. */
var LostConnection = class extends Error {
	name = "LostConnection";
};
/**
* The events of one connection.
* @throws LostConnection when it ends, ApiError for an `error` event that is permanent
*/
async function* readConnection(source, { path, headers, accept, signal }) {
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
		signal: signal === void 0 ? stalled.signal : AbortSignal.any([signal, stalled.signal])
	}, (answer) => answer);
	const events = readEvents(noticingSilence(readChunks(response), source.silentMs, stalled));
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
async function* noticingSilence(chunks, silentMs, stalled) {
	const giveUp = () => stalled.abort(new DOMException("nothing came any more", "TimeoutError"));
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
// src/errors.ts
var AssertionError = class extends Error {
	name = "AssertionError";
};
function unreachable(value) {
	throw new AssertionError(`unexpected ${JSON.stringify(value)}`);
}
// src/client/transport.ts
/** A node may need 30 s to answer that it found no leader, which says more than a timeout of the client. */
const DEFAULTS = {
	answerTimeoutMs: 4e4,
	busyMs: 15e3,
	unreachableMs: 2e3
};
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
	/** @throws TypeError when there is no address or one is not a URL */
	constructor(options) {
		if (options.urls.length === 0) throw new TypeError("a client needs the address of a node");
		this.#urls = options.urls.map(baseUrl);
		this.#token = options.token ?? null;
		this.#fetch = options.fetch ?? globalThis.fetch.bind(globalThis);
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
	/**
	* Returns what `read` makes of the first answer with status 2xx. A connection that breaks meanwhile counts as lost.
	* @throws ApiError, UnreachableError, OutcomeUnknownError, ProtocolError, or the signal's reason
	*/
	async send(request, read) {
		const startedAt = performance.now();
		const failed = /* @__PURE__ */ new Map();
		let busy = null;
		for (let tries = 1;; tries += 1) {
			const url = this.#urls[this.#current] ?? "";
			const result = await this.#try(url, request, read);
			if (result.kind === "answered") return result.value;
			if (request.repeat !== "always") refuseRepetition(result, url);
			this.#current = (this.#current + 1) % this.#urls.length;
			if (result.kind === "busy") busy = result.error;
			else failed.set(url, failedAddress(url, result));
			if (tries >= this.#urls.length && performance.now() - startedAt > this.#patienceMs(request, busy)) throw busy ?? new UnreachableError([...failed.values()]);
			if (tries % this.#urls.length === 0) await pause(tries / this.#urls.length, request.signal);
		}
	}
	#patienceMs(request, busy) {
		const unreachableMs = request.unreachableMs ?? this.#options.unreachableMs;
		return busy === null ? unreachableMs : Math.max(unreachableMs, this.#options.busyMs);
	}
	async #try(url, request, read) {
		request.signal?.throwIfAborted();
		const deadline = new AbortController();
		const timer = setTimeout(() => deadline.abort(new DOMException("no answer in time", "TimeoutError")), (request.waitsMs ?? 0) + this.#options.answerTimeoutMs);
		const signals = request.signal === void 0 ? [deadline.signal] : [deadline.signal, request.signal];
		try {
			const response = await this.#fetch(url + request.path, {
				method: request.method,
				headers: this.#headers(request),
				signal: AbortSignal.any(signals),
				redirect: "error",
				...request.body === void 0 ? {} : {
					body: request.body(),
					duplex: "half"
				}
			});
			if (response.ok) return {
				kind: "answered",
				value: await read(response)
			};
			const error = new ApiError(await readProblem(response, request.method), url);
			if (error.retryable) return {
				kind: "busy",
				error
			};
			throw error;
		} catch (error) {
			request.signal?.throwIfAborted();
			if (error instanceof ApiError || error instanceof ProtocolError) throw error;
			return failureOf(error);
		} finally {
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
/** @throws OutcomeUnknownError or ApiError unless it is certain that no node has received the request */
function refuseRepetition(result, url) {
	switch (result.kind) {
		case "busy": throw result.error;
		case "lost": throw new OutcomeUnknownError(url, result.reason, { cause: result.cause });
		case "unsent": return;
		default: unreachable(result);
	}
}
/** `HOST:PORT` means `http://HOST:PORT`. @throws TypeError */
function baseUrl(text) {
	const url = new URL(/^[a-z][a-z0-9+.-]*:\/\//i.test(text) ? text : `http://${text}`);
	if (url.protocol !== "http:" && url.protocol !== "https:") throw new TypeError(`${text} is not an http address`);
	if (url.username !== "" || url.search !== "" || url.hash !== "") throw new TypeError(`${text} must be no more than scheme, host, port and path`);
	return `${url.origin}${url.pathname.replace(/\/+$/, "")}`;
}
/** Codes for answers to HEAD, which have no body. */
const CODES_BY_STATUS = {
	401: "unauthenticated",
	403: "forbidden",
	404: "notFound",
	429: "tooManyRequests",
	503: "overloaded"
};
/** Reads the problem that a node reports. A proxy may answer with anything. */
async function readProblem(response, method) {
	const { status } = response;
	const problem = parseProblem((await response.text().catch(() => "")).slice(0, PROBLEM_MAX_CHARACTERS));
	const fallback = response.statusText === "" ? `status ${status}` : response.statusText;
	const code = problem?.code ?? (method === "HEAD" ? CODES_BY_STATUS[status] : void 0);
	return {
		...problem,
		type: problem?.type ?? "about:blank",
		title: problem?.title ?? fallback,
		status,
		code: code ?? "badAnswer",
		detail: problem?.detail ?? (code === void 0 ? `${fallback}, and no problem details` : fallback)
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
/** The pause grows with each round and has jitter, so that not all clients return to a restarted node at once. */
async function pause(round, signal) {
	const longest = Math.min(LAST_PAUSE_MS, FIRST_PAUSE_MS * 2 ** Math.min(round - 1, 10));
	await new Promise((resolve) => {
		const wake = () => {
			clearTimeout(timer);
			signal?.removeEventListener("abort", wake);
			resolve();
		};
		const timer = setTimeout(wake, longest * (.5 + Math.random() / 2));
		signal?.addEventListener("abort", wake);
	});
	signal?.throwIfAborted();
}
// src/client/follow-stream.ts
/**
* Yields each event once, over as many connections to any nodes as needed.
* @throws OutcomeUnknownError when the connections keep breaking
*/
async function* followStream(source, { path, name, after, signal }) {
	let last = after;
	let idleTries = 0;
	for (;;) {
		const headers = last === "" ? {} : { "last-event-id": last };
		try {
			for await (const event of readConnection(source, {
				path,
				accept: "text/event-stream",
				headers,
				signal
			})) {
				last = event.id;
				idleTries = 0;
				yield event;
			}
		} catch (error) {
			if (!(error instanceof LostConnection)) throw error;
			signal?.throwIfAborted();
			idleTries += 1;
			if (idleTries > 20) throw new OutcomeUnknownError(name, error.message, { cause: error });
			await pause(idleTries, signal);
		}
	}
}
// src/client/audit-client.ts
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
// src/client/blobs-client.ts
const TRANSFER_MS = 36e5;
const BYTES = { "content-type": "application/octet-stream" };
/** Blobs: bytes that are stored under their SHA-256. */
var BlobsClient = class {
	#calls;
	constructor(calls) {
		this.#calls = calls;
	}
	/**
	* @param body called for each try
	* @param transferMs how long the transfer may take
	*/
	async put(hash, body, { transferMs = TRANSFER_MS, signal } = {}) {
		const request = toRequest("PUT /v1/blobs/sha256/:hash", {
			params: { hash },
			waitsMs: transferMs,
			signal
		});
		await this.#calls.transport.send({
			...request,
			body,
			headers: BYTES
		}, readNothing);
	}
	/**
	* Puts several blobs with one request. None may be empty or larger than 256 KiB.
	* @returns their names, as `sha256:…`; the caller has to compare them
	*/
	async putAll(blobs, { signal } = {}) {
		const body = framed(blobs);
		const sent = {
			...toRequest("POST /v1/blobs", {
				repeat: "always",
				waitsMs: TRANSFER_MS,
				signal
			}),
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
	get(hash, { signal } = {}) {
		return this.#calls.bytes("GET /v1/blobs/sha256/:hash", {
			params: { hash },
			signal
		});
	}
};
/** Puts the length of each blob before it, as an unsigned integer of 32 bits in big endian. */
function framed(blobs) {
	const bytes = new Uint8Array(blobs.reduce((sum, { length }) => sum + LENGTH_BYTES + length, 0));
	const view = new DataView(bytes.buffer);
	let at = 0;
	for (const blob of blobs) {
		view.setUint32(at, blob.length);
		bytes.set(blob, at + LENGTH_BYTES);
		at += LENGTH_BYTES + blob.length;
	}
	return bytes;
}
const LENGTH_BYTES = 4;
// src/client/cluster-client.ts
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
	/** How many jobs are in which state, and what became of jobs so far. */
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
	/** Removes a member for good. `force`: even when no majority of the voters would be alive. */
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
	/**
	* Lets the members use everything that their version brings, once all are upgraded. After that, no member can be
	* downgraded any more.
	*/
	upgrade({ signal } = {}) {
		return this.#calls.call("POST /v1/cluster/upgrade", {
			repeat: "always",
			waitsMs: MEMBERSHIP_MS,
			signal
		});
	}
	/**
	* @param settings what is left out stays. `replaceDeadAfter` is a duration, `automatic` or `never`; `upgradeAfter` a
	*   duration or `never`
	*/
	set(settings, { signal } = {}) {
		const body = settings;
		return this.#calls.call("PUT /v1/cluster/settings", {
			body,
			signal
		});
	}
	/** The whole state at one moment. The caller has to check it. UnreachableError when the connection breaks. */
	backup({ signal } = {}) {
		return this.#calls.bytes("GET /v1/cluster/backup", { signal });
	}
};
// src/client/follow-events.ts
/**
* Yields each change once, over as many connections to any nodes as needed. A `gap` means that some are lost, so that
* the current state has to be read again. Ends with the signal.
* @throws OutcomeUnknownError when the connections keep breaking
*/
async function* followEvents(source, options) {
	const { after = "", signal } = options;
	const stream = {
		path: pathOf(options),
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
function pathOf({ kinds, states, labels, after: _after, signal: _signal, ...single }) {
	return toRequest("GET /v1/events", { query: {
		...single,
		kind: kinds,
		state: states,
		label: labelsIn(labels)
	} }).path;
}
// src/client/events-client.ts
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
// src/plain-value.ts
/**
* The value of a setting or a token as it is meant. Files with variables that were written on Windows add a carriage
* return, and programs that read such files without a shell keep the quotation marks around values.
*/
function plainValue(text) {
	const line = text.replace(/[\r\n]+$/, "");
	return /^(["'])(.*)\1$/.exec(line)?.[2] ?? line;
}
// src/client/find-cluster.ts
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
// src/api/views.ts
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
// src/client/mapping.ts
/** The state of a map, shared by what reads items, submits jobs, receives their ends and takes results. */
var Mapping = class {
	#options;
	#unsent = [];
	#running = /* @__PURE__ */ new Map();
	/** Jobs whose end was received before the answer to their submission. */
	#endedEarly = /* @__PURE__ */ new Map();
	/** By the index of the item. */
	#results = /* @__PURE__ */ new Map();
	#inside = 0;
	#given = 0;
	#state = "reading";
	#failure = null;
	#waiting = [];
	constructor(options) {
		this.#options = options;
	}
	get takesNoMore() {
		return this.#state !== "reading";
	}
	/** Resolves once another item may be read. */
	async add(line) {
		this.#unsent.push(line);
		this.#inside += 1;
		this.#wake();
		while (this.#inside >= this.#options.ahead && !this.takesNoMore) await this.#change();
	}
	endItems() {
		if (this.#state === "reading") this.#state = "submitting";
		this.#wake();
	}
	/** The lines that are ready, at most `most(index of the first)`; none when there will be no more. */
	async takeLines(most) {
		while (this.#unsent.length === 0 && this.#state === "reading") await this.#change();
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
		this.#wake();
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
		this.#wake();
	}
	fail(error) {
		this.#failure ??= { error };
		this.#wake();
	}
	stop() {
		this.#state = "stopped";
		this.#wake();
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
			await this.#change();
		}
	}
	#takeResult() {
		const [first] = this.#results.values();
		const result = this.#options.order === "items" ? this.#results.get(this.#given) : first;
		if (result === void 0) return void 0;
		this.#results.delete(result.index);
		this.#given += 1;
		this.#inside -= 1;
		this.#wake();
		return result;
	}
	#change() {
		return new Promise((resolve) => {
			this.#waiting.push(resolve);
		});
	}
	#wake() {
		const waiting = this.#waiting;
		this.#waiting = [];
		for (const resolve of waiting) resolve();
	}
};
// src/client/portable.ts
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
// src/client/map-jobs.ts
/** Jobs of one request. */
const CHUNK_JOBS = 500;
/** The most lines under one key of a batch: LIMITS.batchJobs. */
const KEY_LINES = 1e6;
const AHEAD = 1e3;
/** See `GroupsClient.map`. */
async function* mapJobs(dependencies, items, toSpec, { idempotencyKey: key = randomKey(), signal, ahead = AHEAD, order = "finished", ...request }) {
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
			if (this.#mapping.takesNoMore) return;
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
			const isLast = performance.now() - startedAt > this.#dependencies.patienceMs;
			const answers = [];
			try {
				for await (const answer of this.#dependencies.jobs.submitLines(toAsync(lines), part)) answers.push(answer);
				if (isLast || !answers.some(mayGoWellLater)) return answers;
			} catch (error) {
				const isHopeless = !isClientError(error) || error instanceof ApiError && !error.retryable;
				if (isLast || isHopeless) throw error;
			}
			await pause(tries, signal);
		}
	}
	/** @throws ApiError unless the refusal is expected: with `failFast` the first failed job closes the group */
	#refused(problem) {
		if (problem.code !== "groupClosed" || !this.#options.group.failFast) throw new ApiError(problem, "/v1/jobs/batch");
		this.#mapping.endItems();
	}
};
/** Status 0: it is unknown whether the job was accepted. */
function mayGoWellLater(answer) {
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
// src/client/groups-client.ts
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
	/** With its jobs counted by state. */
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
	/** It accepts no more jobs. */
	close(id, { signal } = {}) {
		return this.#calls.call("POST /v1/groups/:id/close", {
			params: { id },
			repeat: "always",
			signal
		});
	}
	/** It accepts no more jobs, and those that it has are cancelled. */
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
			patienceMs: this.#calls.reconnectMs
		}, items, toSpec, options);
	}
};
// src/client/invocations-client.ts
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
	get(id, { signal } = {}) {
		return this.#calls.call("GET /v1/invocations/:id", {
			params: { id },
			signal
		});
	}
	/** As far as they have come, as Bazel writes them to a file. UnreachableError when the connection breaks. */
	events(id, { signal } = {}) {
		return this.#calls.bytes("GET /v1/invocations/:id/events", {
			params: { id },
			signal
		});
	}
};
// src/client/exec-in-job.ts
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
/** The close code of RFC 6455 for a message that is too large. Input is sent in parts, so it is the command. */
const TOO_LARGE = 1009;
const TOO_LONG = {
	type: "about:blank",
	title: "Content Too Large",
	status: 413,
	code: "tooLarge",
	detail: "the command is longer than a node accepts: pass long text through its input"
};
/** Output that may be on its way, and input that the command has not accepted. */
const WINDOW_BYTES = 1048576;
const UNREAD_BYTES_MAX = 262144;
const MESSAGE_BYTES = 65536;
/** @throws as the methods of the client; ApiError `wrongState` when the job has not started */
async function execInJob(transport, id, { command, terminal, role, signal }) {
	const connection = new Connection(await openSocket(transport, `/v1/jobs/${encodeURIComponent(id)}/exec`, signal));
	const abort = () => connection.close();
	signal?.addEventListener("abort", abort);
	connection.send({
		type: "start",
		command,
		terminal,
		role,
		window: WINDOW_BYTES
	});
	try {
		await connection.started;
	} catch (error) {
		signal?.throwIfAborted();
		throw error;
	}
	return {
		output: connection.output(),
		write: (data) => connection.write(data),
		endInput: () => connection.endInput(),
		resize: ({ columns, rows }) => connection.send({
			type: "resize",
			columns,
			rows
		}),
		close: () => connection.close()
	};
}
/** Tries the next address when one is unreachable. A WebSocket does not say why it was refused, but a request does. */
async function openSocket(transport, path, signal) {
	for (;;) {
		signal?.throwIfAborted();
		const { url, token } = transport.address;
		const protocols = token === null ? [PROTOCOL] : [PROTOCOL, TOKEN_PREFIX + token];
		const socket = new WebSocket(`${url.replace(/^http/, "ws")}${path}`, protocols);
		socket.binaryType = "arraybuffer";
		if (await new Promise((resolve) => {
			socket.addEventListener("open", () => resolve(true));
			socket.addEventListener("close", () => resolve(false));
			socket.addEventListener("error", () => resolve(false));
		})) return socket;
		await transport.send({
			method: "GET",
			path,
			repeat: "always",
			signal
		}, () => null).catch((error) => {
			if (!(error instanceof ApiError) || error.code !== "invalidRequest") throw error;
		});
		if (transport.address.url === url) throw new ProtocolError(`${url} does not pass on WebSockets: a proxy before it may have to allow them`);
	}
}
var Connection = class {
	started;
	#socket;
	#received = [];
	#start = Promise.withResolvers();
	#end = null;
	#unreadBytes = 0;
	/** Resolves when everything that was written before is sent. */
	#written = Promise.resolve();
	#silentTimes = 0;
	#silenceCheck;
	#wakeReader = () => {};
	#wakeWriters = [];
	constructor(socket) {
		this.#socket = socket;
		this.started = this.#start.promise;
		this.#silenceCheck = setInterval(() => {
			this.#silentTimes += 1;
			if (this.#silentTimes > SILENT_TIMES_MAX) this.#lost("the node is silent");
		}, ALIVE_MS);
		socket.addEventListener("message", (event) => {
			this.#silentTimes = 0;
			const data = event.data;
			if (typeof data === "string") this.#answer(JSON.parse(data));
			else this.#take(new Uint8Array(data));
		});
		socket.addEventListener("close", ({ code }) => {
			if (code === TOO_LARGE) this.#finish(new ApiError(TOO_LONG, socket.url));
			else this.#lost("the connection was cut");
		});
	}
	send(message) {
		if (this.#socket.readyState === this.#socket.OPEN) this.#socket.send(JSON.stringify(message));
	}
	write(data) {
		return this.#written = this.#written.then(() => this.#writeParts(data));
	}
	async #writeParts(data) {
		for (let at = 0; at < data.length && this.#end === null; at += MESSAGE_BYTES) {
			const part = data.subarray(at, at + MESSAGE_BYTES);
			const message = new Uint8Array(part.length + 1);
			message[0] = STDIN;
			message.set(part, 1);
			this.#socket.send(message);
			this.#unreadBytes += part.length;
			while (this.#unreadBytes > UNREAD_BYTES_MAX && this.#end === null) await new Promise((resolve) => this.#wakeWriters.push(resolve));
		}
	}
	endInput() {
		this.#written.then(() => this.send({ type: "endOfInput" }));
	}
	close() {
		this.#socket.close();
	}
	async *output() {
		try {
			for (;;) {
				const received = this.#received.shift();
				if (received !== void 0) {
					yield received;
					this.send({
						type: "read",
						bytes: received.data.length
					});
				} else if (this.#end instanceof Error) throw this.#end;
				else if (this.#end !== null) return this.#end;
				else await new Promise((resolve) => this.#wakeReader = resolve);
			}
		} finally {
			this.close();
		}
	}
	#take(message) {
		const stream = STREAMS[message[0]];
		this.#received.push({
			stream,
			data: message.subarray(1)
		});
		this.#wakeReader();
	}
	#answer(message) {
		switch (message.type) {
			case "started": return this.#start.resolve();
			case "alive": return;
			case "read":
				this.#unreadBytes -= message.bytes;
				for (const wake of this.#wakeWriters.splice(0)) wake();
				return;
			case "exit": {
				const { type: _, ...end } = message;
				return this.#finish(end);
			}
			case "error": {
				const { type: _, ...problem } = message;
				return this.#finish(new ApiError({
					type: "about:blank",
					title: "Error",
					...problem
				}, this.#socket.url));
			}
		}
	}
	#lost(what) {
		this.#finish(new UnreachableError([{
			url: this.#socket.url,
			reason: `${what}, which ends the command`
		}]));
		this.close();
	}
	/** The first one counts: the connection is closed after the last message. */
	#finish(end) {
		this.#end ??= end;
		clearInterval(this.#silenceCheck);
		if (this.#end instanceof Error) this.#start.reject(this.#end);
		this.#wakeReader();
		for (const wake of this.#wakeWriters.splice(0)) wake();
	}
};
// src/client/follow-logs.ts
/**
* Reads the output of a job, each byte once, over as many connections as needed. When the log of an attempt was lost
* with its machine and the job has a later attempt, reading continues there. It fails only if the last log is lost.
*/
async function* followLogs(source, id, options) {
	const first = options.attempt ?? Math.max(1, (await source.job()).attempts.length);
	const goesOn = options.follow === true && options.attempt === void 0;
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
			if (error.code !== "logUnavailable" || !goesOn) throw error;
			missing = {
				attempt,
				error
			};
		}
		if (!goesOn) return;
		const job = await source.job();
		if (!isFinalView(job) || job.attempts.length > attempt) continue;
		if (missing?.attempt === job.attempts.length) throw missing.error;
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
			idleTries = progressed ? 0 : idleTries + 1;
			if (!resumable || idleTries > 20) throw new OutcomeUnknownError("the log", error.message, { cause: error });
			await pause(Math.max(1, idleTries), options.signal);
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
// src/client/run-job.ts
const MAX_OUTPUT_BYTES = 16777216;
/** See `JobsClient.run`. */
async function runJob(jobs, spec, { maxOutputBytes = MAX_OUTPUT_BYTES, ...options }) {
	const { id } = await jobs.submit(spec, options);
	const follow = options.signal === void 0 ? {} : { signal: options.signal };
	try {
		let output = {
			stdout: new Output(maxOutputBytes),
			stderr: new Output(maxOutputBytes)
		};
		let last = 0;
		for await (const { stream, data, attempt } of jobs.logs(id, {
			follow: true,
			...follow
		})) {
			if (attempt !== last) output = {
				stdout: new Output(maxOutputBytes),
				stderr: new Output(maxOutputBytes)
			};
			last = attempt;
			output[stream].add(data);
		}
		return {
			job: await jobs.wait(id, follow),
			stdout: output.stdout.end(),
			stderr: output.stderr.end()
		};
	} catch (error) {
		await jobs.cancel(id).catch(() => void 0);
		throw error;
	}
}
var Output = class {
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
// src/client/batch-names.ts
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
	return refusal("dependencyRefused", 422, field, `${`${field}: the line with the ref ${JSON.stringify(ref)} was not taken (${code})`}, so what depends on it is not either; submit both again`);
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
// src/client/submit-batch.ts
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
	const linesBehind = (answered) => {
		if (answered > 0) prepared = prepared.map((line, i) => i < answered ? line : names.prepareAgain(line));
		return prepared.slice(answered).map((line) => line.kind === "send" ? line.text : NO_JOB);
	};
	let at = 0;
	for await (const answer of submitRequest(transport, request, {
		count: texts.length,
		linesBehind
	})) {
		const line = prepared[at];
		at += 1;
		if (line?.kind === "send" && line.ref !== null) names.note(line.ref, answer);
		yield line?.kind === "refused" ? { error: line.error } : answer;
	}
}
/** How often the rest of a request is sent again without getting a further answer. */
const FRUITLESS_MAX = 3;
async function* submitRequest(transport, { from, key, signal }, { count, linesBehind }) {
	let answered = 0;
	let lost = null;
	for (let fruitless = 0; answered < count && fruitless <= FRUITLESS_MAX;) {
		if (fruitless > 0) await pause(fruitless, signal);
		const before = answered;
		try {
			const left = {
				from: from + answered,
				key,
				signal
			};
			for await (const answer of sendLines(transport, linesBehind(answered), left)) {
				yield answer;
				answered += 1;
			}
			if (answered < count) lost = outcomeUnknown("the answer ended early");
		} catch (error) {
			signal?.throwIfAborted();
			if (error instanceof ApiError || error instanceof ProtocolError) throw error;
			if (error instanceof UnreachableError && lost === null) throw error;
			lost = outcomeUnknown(isClientError(error) ? error.message : failureOf(error).reason);
		}
		fruitless = answered > before ? 0 : fruitless + 1;
	}
	for (; answered < count; answered += 1) yield { error: lost ?? outcomeUnknown("no answer came") };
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
		if (answered === lines.length) throw new ProtocolError("a batch was answered with more lines than it has jobs");
		yield parseAnswer(line);
		answered += 1;
	}
}
function outcomeUnknown(why) {
	return {
		type: "about:blank",
		title: "Outcome unknown",
		status: 0,
		code: "outcomeUnknown",
		detail: `${why}; the job may have been taken or not`
	};
}
function parseAnswer(text) {
	try {
		const value = JSON.parse(text);
		if (typeof value === "object" && value !== null && ("id" in value || "error" in value)) return value;
	} catch (error) {
		if (isClientError(error)) throw error;
	}
	throw new ProtocolError("a line of the answer to a batch is malformed");
}
/** Reads ahead, up to the size of one request, and skips empty lines. */
var LineQueue = class {
	#source;
	#reading;
	#lines = [];
	#characters = 0;
	#state = "reading";
	#failure = null;
	#wake = () => void 0;
	constructor(source) {
		this.#source = source[Symbol.asyncIterator]();
		this.#reading = this.#read();
	}
	/**
	* All lines that are ready, at least one unless the source has ended.
	* @throws what the source threw, after its lines
	*/
	async take() {
		while (this.#lines.length === 0 && this.#state === "reading") await this.#changed();
		if (this.#lines.length === 0) {
			await this.#reading;
			if (this.#failure !== null) throw this.#failure.error;
		}
		const lines = this.#lines;
		this.#lines = [];
		this.#characters = 0;
		this.#wake();
		return lines;
	}
	stop() {
		this.#state = "stopped";
		this.#wake();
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
				this.#wake();
				while (this.#isFull() && this.#state === "reading") await this.#changed();
			}
		} catch (error) {
			this.#failure = { error };
		} finally {
			if (this.#state === "reading") this.#state = "ended";
			this.#wake();
		}
	}
	#isFull() {
		return this.#lines.length >= REQUEST_JOBS || this.#characters >= REQUEST_CHARACTERS;
	}
	#changed() {
		return new Promise((resolve) => {
			const before = this.#wake;
			this.#wake = () => {
				this.#wake = () => void 0;
				before();
				resolve();
			};
		});
	}
};
// src/client/jobs-client.ts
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
	run(spec, options = {}) {
		return runJob(this, spec, options);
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
	/** Page after page; `limit` is the size of each. */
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
	* `queued` cancels only what does not run yet. A job that runs is final some time after the answer.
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
	/** Why a job is where it is, in numbers. */
	explain(id, { signal } = {}) {
		return this.#calls.call("GET /v1/jobs/:id/explain", {
			params: { id },
			signal
		});
	}
	/** One page of what a job left. */
	outputs(id, query = {}, { signal } = {}) {
		return this.#calls.call("GET /v1/jobs/:id/outputs", {
			params: { id },
			query,
			signal
		});
	}
	/** Everything that a job left, each folder before its contents. */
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
	/** The bytes of one file that a job left. UnreachableError when the connection breaks. */
	output(id, path, { attempt } = {}, { signal } = {}) {
		return this.#calls.bytes("GET /v1/jobs/:id/outputs/*", {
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
		const job = () => transport.send({
			...request,
			unreachableMs: reconnectMs
		}, readJson);
		return followLogs({
			transport,
			job,
			reconnectMs,
			silentMs: this.#silentMs
		}, id, options);
	}
};
async function* toLines(specs) {
	for await (const spec of specs) yield JSON.stringify(spec);
}
// src/client/names-client.ts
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
	/** The name itself, or else the newest that begins with the first fallback that any begins with. ApiError `notFound`. */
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
// src/client/projects-client.ts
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
// src/client/queues-client.ts
/** Queues: how jobs of one kind share the cluster, and how much of it they may use. */
var QueuesClient = class {
	#calls;
	constructor(calls) {
		this.#calls = calls;
	}
	/** One page, by name: queues that are set, hold a queued job or run one. */
	list(query = {}, { consistency, signal } = {}) {
		return this.#calls.call("GET /v1/queues", {
			query: {
				...query,
				consistency
			},
			signal
		});
	}
	/** A queue that nobody has set has the default settings. */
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
// src/client/runners-client.ts
/** Runners: the machines that run jobs. */
var RunnersClient = class {
	#calls;
	constructor(calls) {
		this.#calls = calls;
	}
	/** All of them, with what they have and what is free. */
	async list({ consistency, signal } = {}) {
		return (await this.#calls.call("GET /v1/runners", {
			query: { consistency },
			signal
		})).items;
	}
	/** It gets no further jobs. */
	drain(id, { signal } = {}) {
		return this.#calls.call("POST /v1/runners/:id/drain", {
			params: { id },
			repeat: "always",
			signal
		});
	}
	/** It gets jobs again. */
	undrain(id, { signal } = {}) {
		return this.#calls.call("POST /v1/runners/:id/undrain", {
			params: { id },
			repeat: "always",
			signal
		});
	}
};
// src/client/schedules-client.ts
/** Schedules: jobs that are submitted at the times of a cron line. */
var SchedulesClient = class {
	#calls;
	constructor(calls) {
		this.#calls = calls;
	}
	/** Creating an equal schedule again changes nothing; a different one under the same name is refused. */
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
	get(name, { signal } = {}) {
		return this.#calls.call("GET /v1/schedules/:name", {
			params: { name },
			signal
		});
	}
	/** Returns the changed schedule. */
	set(name, change, { signal } = {}) {
		return this.#calls.call("PUT /v1/schedules/:name", {
			params: { name },
			body: change,
			signal
		});
	}
	/** Fires it at once. */
	trigger(name, { idempotencyKey, signal } = {}) {
		return this.#calls.call("POST /v1/schedules/:name/trigger", {
			params: { name },
			idempotencyKey: idempotencyKey ?? randomKey(),
			signal
		});
	}
	/** Its jobs stay. */
	async delete(name, { signal } = {}) {
		await this.#calls.call("DELETE /v1/schedules/:name", {
			params: { name },
			signal
		});
	}
};
// src/client/secrets-client.ts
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
// src/client/tokens-client.ts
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
	/** @param request `ttl` is a duration such as `12h`; for ever when left out */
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
	/** Requests with it are refused from now on. @param options `created`: also tokens that were created with it */
	async revoke(id, { created, signal } = {}) {
		await this.#calls.call("DELETE /v1/tokens/:id", {
			params: { id },
			query: { created },
			signal
		});
	}
};
// src/client/unencrypted-token.ts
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
* what answered is not a node, and with the reason of the given signal when that aborts.
*/
var QuorateClient = class {
	jobs;
	groups;
	queues;
	projects;
	events;
	schedules;
	runners;
	cluster;
	tokens;
	secrets;
	invocations;
	blobs;
	names;
	audit;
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
		this.cluster = new ClusterClient(calls);
		this.tokens = new TokensClient(calls);
		this.secrets = new SecretsClient(calls);
		this.invocations = new InvocationsClient(calls);
		this.blobs = new BlobsClient(calls);
		this.names = new NamesClient(calls);
		this.audit = new AuditClient(calls, { silentMs });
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
