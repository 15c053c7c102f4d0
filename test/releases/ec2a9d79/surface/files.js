/*! This file contains parts of @bufbuild/protobuf (Apache-2.0 and BSD-3-Clause), and ignore:

Copyright (c) 2013 Kael Zhang <i@kael.me>, contributors
http://kael.me/

Permission is hereby granted, free of charge, to any person obtaining
a copy of this software and associated documentation files (the
"Software"), to deal in the Software without restriction, including
without limitation the rights to use, copy, modify, merge, publish,
distribute, sublicense, and/or sell copies of the Software, and to
permit persons to whom the Software is furnished to do so, subject to
the following conditions:

The above copyright notice and this permission notice shall be
included in all copies or substantial portions of the Software.

THE SOFTWARE IS PROVIDED "AS IS", WITHOUT WARRANTY OF ANY KIND,
EXPRESS OR IMPLIED, INCLUDING BUT NOT LIMITED TO THE WARRANTIES OF
MERCHANTABILITY, FITNESS FOR A PARTICULAR PURPOSE AND
NONINFRINGEMENT. IN NO EVENT SHALL THE AUTHORS OR COPYRIGHT HOLDERS BE
LIABLE FOR ANY CLAIM, DAMAGES OR OTHER LIABILITY, WHETHER IN AN ACTION
OF CONTRACT, TORT OR OTHERWISE, ARISING FROM, OUT OF OR IN CONNECTION
WITH THE SOFTWARE OR THE USE OR OTHER DEALINGS IN THE SOFTWARE.*/
import { lstat, mkdir, open, rename, rm, symlink, writeFile } from "node:fs/promises";
import { dirname, join, resolve } from "node:path";
import { createHash, hash, randomUUID } from "node:crypto";
import { closeSync, constants, fstatSync, lstatSync, openAsBlob, openSync, readFileSync, readSync, readdirSync, readlinkSync } from "node:fs";
import { setImmediate } from "node:timers/promises";
import { Readable } from "node:stream";
// \0rolldown/runtime.js
var __create = Object.create;
var __defProp = Object.defineProperty;
var __getOwnPropDesc = Object.getOwnPropertyDescriptor;
var __getOwnPropNames = Object.getOwnPropertyNames;
var __getProtoOf = Object.getPrototypeOf;
var __hasOwnProp = Object.prototype.hasOwnProperty;
var __esmMin = (fn, res, err) => () => {
	if (err) throw err[0];
	try {
		return fn && (res = fn(fn = 0)), res;
	} catch (e) {
		throw err = [e], e;
	}
};
var __commonJSMin = (cb, mod) => () => (mod || (cb((mod = { exports: {} }).exports, mod, mod.exports), cb = null), mod.exports);
var __exportAll = (all, no_symbols) => {
	let target = {};
	for (var name in all) __defProp(target, name, {
		get: all[name],
		enumerable: true
	});
	if (!no_symbols) __defProp(target, Symbol.toStringTag, { value: "Module" });
	return target;
};
var __copyProps = (to, from, except, desc) => {
	if (from && typeof from === "object" || typeof from === "function") for (var keys = __getOwnPropNames(from), i = 0, n = keys.length, key; i < n; i++) {
		key = keys[i];
		if (!__hasOwnProp.call(to, key) && key !== except) __defProp(to, key, {
			get: ((k) => from[k]).bind(null, key),
			enumerable: !(desc = __getOwnPropDesc(from, key)) || desc.enumerable
		});
	}
	return to;
};
var __toESM = (mod, isNodeMode, target) => (target = mod != null ? __create(__getProtoOf(mod)) : {}, __copyProps(isNodeMode || !mod || !mod.__esModule || !__hasOwnProp.call(mod, "default") ? __defProp(target, "default", {
	value: mod,
	enumerable: true
}) : target, mod));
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
// src/base/errors.ts
/**
* An error that the caller can act on. Replicated results contain its data, so it must be created deterministically.
*/
var Rejection = class extends Error {
	name = "Rejection";
	code;
	details;
	constructor(code, message, details = {}) {
		super(message);
		this.code = code;
		this.details = details;
	}
};
/** A bug: an invariant of the program does not hold. */
var AssertionError = class extends Error {
	name = "AssertionError";
};
/** Checks an invariant of the program, never input. */
function assert(condition, message) {
	if (!condition) throw new AssertionError(message);
}
/** Returns the code of an error, such as `ENOENT` from a system call. */
function errorCode(error) {
	return error?.code;
}
// src/content/cas/digest.ts
/**
* The hash functions for blobs. `code` is their byte on disk and on the wire; it must never be reused for another
* function.
*/
const DIGEST_FUNCTIONS = {
	sha256: {
		code: 1,
		hashBytes: 32
	},
	blake3: {
		code: 2,
		hashBytes: 32
	},
	/** Members know SHA-512 from cluster level 2 on. Only images use it. */
	sha512: {
		code: 3,
		hashBytes: 64
	}
};
const FUNCTION_NAMES = Object.keys(DIGEST_FUNCTIONS);
const HEX = /^[0-9a-f]*$/;
({
	sha256: "e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855",
	blake3: "af1349b9f5f9a1a6a0404dea36dcc9499bcb25c9adc112b7cc9a93cae41f3262",
	sha512: "cf83e1357eefb8bdf1542850d66d8007d620e4050b5715dc83f4a921d36ce9ce47d0d13c5d85f2b0ff8318d2877eec2f63b931bd47417a81a538327af927da3e"
}).sha256;
/** @throws Rejection `invalidRequest` if it is not a hash of that function */
function blobName(digestFunction, hash) {
	if (isHash(digestFunction, hash)) return {
		function: digestFunction,
		hash
	};
	throw new Rejection("invalidRequest", `a ${digestFunction} hash must be ${DIGEST_FUNCTIONS[digestFunction].hashBytes * 2} lower-case hexadecimal digits`);
}
function isHash(digestFunction, hash) {
	return hash.length === DIGEST_FUNCTIONS[digestFunction].hashBytes * 2 && HEX.test(hash);
}
/** Formats a name as `sha256:HASH`, which is used wherever text contains the name of a blob. */
function formatName({ function: digestFunction, hash }) {
	return `${digestFunction}:${hash}`;
}
/** @throws Rejection `invalidRequest` */
function parseName(text) {
	const colon = text.indexOf(":");
	const written = colon === -1 ? text : text.slice(0, colon);
	const name = FUNCTION_NAMES.find((known) => known === written);
	if (name === void 0 || text.includes(":", colon + 1)) throw new Rejection("invalidRequest", "the name of a blob must be FUNCTION:HASH, such as sha256:… in lower-case hex");
	return blobName(name, text.slice(written.length + 1));
}
// node_modules/@bufbuild/protobuf/dist/esm/wire/varint.js
const TWO_PWR_32_DBL = 4294967296;
/**
* Parse decimal string of 64 bit integer value as two JS numbers.
*
* Copyright 2008 Google Inc.  All rights reserved.
*
* See https://github.com/protocolbuffers/protobuf-javascript/blob/a428c58273abad07c66071d9753bc4d1289de426/experimental/runtime/int64.js#L10
*/
function int64FromString(dec) {
	const minus = dec[0] === "-";
	if (minus) dec = dec.slice(1);
	const base = 1e6;
	let lowBits = 0;
	let highBits = 0;
	function add1e6digit(begin, end) {
		const digit1e6 = Number(dec.slice(begin, end));
		highBits *= base;
		lowBits = lowBits * base + digit1e6;
		if (lowBits >= TWO_PWR_32_DBL) {
			highBits = highBits + (lowBits / TWO_PWR_32_DBL | 0);
			lowBits = lowBits % TWO_PWR_32_DBL;
		}
	}
	add1e6digit(-24, -18);
	add1e6digit(-18, -12);
	add1e6digit(-12, -6);
	add1e6digit(-6);
	return minus ? negate(lowBits, highBits) : newBits(lowBits, highBits);
}
/**
* Losslessly converts a 64-bit signed integer in 32:32 split representation
* into a decimal string.
*
* Copyright 2008 Google Inc.  All rights reserved.
*
* See https://github.com/protocolbuffers/protobuf-javascript/blob/a428c58273abad07c66071d9753bc4d1289de426/experimental/runtime/int64.js#L10
*/
function int64ToString(lo, hi) {
	let bits = newBits(lo, hi);
	const negative = bits.hi & 2147483648;
	if (negative) bits = negate(bits.lo, bits.hi);
	const result = uInt64ToString(bits.lo, bits.hi);
	return negative ? "-" + result : result;
}
/**
* Losslessly converts a 64-bit unsigned integer in 32:32 split representation
* into a decimal string.
*
* Copyright 2008 Google Inc.  All rights reserved.
*
* See https://github.com/protocolbuffers/protobuf-javascript/blob/a428c58273abad07c66071d9753bc4d1289de426/experimental/runtime/int64.js#L10
*/
function uInt64ToString(lo, hi) {
	({lo, hi} = toUnsigned(lo, hi));
	if (hi <= 2097151) return String(TWO_PWR_32_DBL * hi + lo);
	const low = lo & 16777215;
	const mid = (lo >>> 24 | hi << 8) & 16777215;
	const high = hi >> 16 & 65535;
	let digitA = low + mid * 6777216 + high * 6710656;
	let digitB = mid + high * 8147497;
	let digitC = high * 2;
	const base = 1e7;
	if (digitA >= base) {
		digitB += Math.floor(digitA / base);
		digitA %= base;
	}
	if (digitB >= base) {
		digitC += Math.floor(digitB / base);
		digitB %= base;
	}
	return digitC.toString() + decimalFrom1e7WithLeadingZeros(digitB) + decimalFrom1e7WithLeadingZeros(digitA);
}
function toUnsigned(lo, hi) {
	return {
		lo: lo >>> 0,
		hi: hi >>> 0
	};
}
function newBits(lo, hi) {
	return {
		lo: lo | 0,
		hi: hi | 0
	};
}
/**
* Returns two's compliment negation of input.
* @see https://developer.mozilla.org/en-US/docs/Web/JavaScript/Reference/Operators/Bitwise_Operators#Signed_32-bit_integers
*/
function negate(lowBits, highBits) {
	highBits = ~highBits;
	if (lowBits) lowBits = ~lowBits + 1;
	else highBits += 1;
	return newBits(lowBits, highBits);
}
/**
* Returns decimal representation of digit1e7 with leading zeros.
*/
const decimalFrom1e7WithLeadingZeros = (digit1e7) => {
	const partial = String(digit1e7);
	return "0000000".slice(partial.length) + partial;
};
// node_modules/@bufbuild/protobuf/dist/esm/proto-int64.js
/**
* Int64Support for the current environment.
*/
const protoInt64 = /*@__PURE__*/ makeInt64Support();
function makeInt64Support() {
	const dv = /* @__PURE__ */ new DataView(/* @__PURE__ */ new ArrayBuffer(8));
	if (typeof BigInt === "function" && typeof dv.getBigInt64 === "function" && typeof dv.getBigUint64 === "function" && typeof dv.setBigInt64 === "function" && typeof dv.setBigUint64 === "function" && (!!globalThis.Deno || !!globalThis.Bun || typeof process != "object" || typeof process.env != "object" || process.env.BUF_BIGINT_DISABLE !== "1")) {
		const MIN = BigInt("-9223372036854775808");
		const MAX = BigInt("9223372036854775807");
		const UMIN = BigInt("0");
		const UMAX = BigInt("18446744073709551615");
		return {
			zero: BigInt(0),
			supported: true,
			parse(value) {
				const bi = typeof value == "bigint" ? value : BigInt(value);
				if (bi > MAX || bi < MIN) throw new Error(`invalid int64: ${value}`);
				return bi;
			},
			uParse(value) {
				const bi = typeof value == "bigint" ? value : BigInt(value);
				if (bi > UMAX || bi < UMIN) throw new Error(`invalid uint64: ${value}`);
				return bi;
			},
			enc(value) {
				dv.setBigInt64(0, this.parse(value), true);
				return {
					lo: dv.getInt32(0, true),
					hi: dv.getInt32(4, true)
				};
			},
			uEnc(value) {
				dv.setBigInt64(0, this.uParse(value), true);
				return {
					lo: dv.getInt32(0, true),
					hi: dv.getInt32(4, true)
				};
			},
			dec(lo, hi) {
				dv.setInt32(0, lo, true);
				dv.setInt32(4, hi, true);
				return dv.getBigInt64(0, true);
			},
			uDec(lo, hi) {
				dv.setInt32(0, lo, true);
				dv.setInt32(4, hi, true);
				return dv.getBigUint64(0, true);
			}
		};
	}
	return {
		zero: "0",
		supported: false,
		parse(value) {
			if (typeof value != "string") value = value.toString();
			assertInt64String(value);
			return value;
		},
		uParse(value) {
			if (typeof value != "string") value = value.toString();
			assertUInt64String(value);
			return value;
		},
		enc(value) {
			if (typeof value != "string") value = value.toString();
			assertInt64String(value);
			return int64FromString(value);
		},
		uEnc(value) {
			if (typeof value != "string") value = value.toString();
			assertUInt64String(value);
			return int64FromString(value);
		},
		dec(lo, hi) {
			return int64ToString(lo, hi);
		},
		uDec(lo, hi) {
			return uInt64ToString(lo, hi);
		}
	};
}
function assertInt64String(value) {
	if (!/^-?[0-9]+$/.test(value)) throw new Error("invalid int64: " + value);
}
function assertUInt64String(value) {
	if (!/^[0-9]+$/.test(value)) throw new Error("invalid uint64: " + value);
}
// node_modules/@bufbuild/protobuf/dist/esm/wire/text-encoding.js
let te;
/**
* Protobuf-ES requires the Text Encoding API to convert UTF-8 from and to
* binary. This WHATWG API is widely available, but it is not part of the
* ECMAScript standard. This function used to be the way to supply an
* implementation on runtimes that do not provide one.
*
* It only configures the copy of the library it is imported from. To provide
* the encoding API for every copy of Protobuf-ES in an isolate, install
* `TextEncoder` (with the methods `encode` and optionally `encodeInto`) and
* `TextDecoder` (with the `fatal: true` and `ignoreBOM: true` constructor
* arguments and the `decode` method) on `globalThis`.
*
* Providing `encodeUtf8Into` is optional for backwards compatibility. If it
* is omitted, we emulate it with a wrapper that calls `encodeUtf8`.
*
* Note that the Text Encoding API does not provide a way to validate UTF-8.
* Our implementation uses String.prototype.isWellFormed, and falls back
* to use encodeURIComponent().
*
* @deprecated Install `TextEncoder` and `TextDecoder` on `globalThis` instead.
*/
function configureTextEncoding(textEncoding) {
	var _a;
	te = Object.assign(Object.assign({}, textEncoding), { encodeUtf8Into: (_a = textEncoding.encodeUtf8Into) !== null && _a !== void 0 ? _a : emulateEncodeInto(textEncoding.encodeUtf8.bind(textEncoding)) });
}
function getTextEncoding() {
	if (!te) {
		const globals = globalThis;
		if (!globals.TextEncoder || !globals.TextDecoder) throw new Error("encoding API missing: install TextEncoder and TextDecoder on globalThis");
		const textEncoder = new globals.TextEncoder();
		const textDecoder = new globals.TextDecoder("utf-8", { ignoreBOM: true });
		let textDecoderStrict;
		const config = {
			encodeUtf8(text) {
				return textEncoder.encode(text);
			},
			decodeUtf8(bytes, strict) {
				if (strict) {
					if (!textDecoderStrict) textDecoderStrict = new globals.TextDecoder("utf-8", {
						fatal: true,
						ignoreBOM: true
					});
					return textDecoderStrict.decode(bytes);
				}
				return textDecoder.decode(bytes);
			},
			checkUtf8(text) {
				try {
					return true;
				} catch (_) {
					return false;
				}
			}
		};
		if (textEncoder.encodeInto) config.encodeUtf8Into = textEncoder.encodeInto.bind(textEncoder);
		const nativeStringIsWellFormed = String.prototype.isWellFormed;
		if (nativeStringIsWellFormed) config.checkUtf8 = (text) => {
			return nativeStringIsWellFormed.call(text);
		};
		configureTextEncoding(config);
	}
	return te;
}
/**
* Simplistic polyfill for encodeUtf8Into.
*
* @private
*/
function emulateEncodeInto(encodeUtf8) {
	return (text, dest) => {
		const bytes = encodeUtf8(text);
		dest.set(bytes);
		return { written: bytes.byteLength };
	};
}
// node_modules/@bufbuild/protobuf/dist/esm/wire/binary-encoding.js
/**
* Protobuf binary format wire types.
*
* A wire type provides just enough information to find the length of the
* following value.
*
* See https://developers.google.com/protocol-buffers/docs/encoding#structure
*/
var WireType;
(function(WireType) {
	/**
	* Used for int32, int64, uint32, uint64, sint32, sint64, bool, enum
	*/
	WireType[WireType["Varint"] = 0] = "Varint";
	/**
	* Used for fixed64, sfixed64, double.
	* Always 8 bytes with little-endian byte order.
	*/
	WireType[WireType["Bit64"] = 1] = "Bit64";
	/**
	* Used for string, bytes, embedded messages, packed repeated fields
	*
	* Only repeated numeric types (types which use the varint, 32-bit,
	* or 64-bit wire types) can be packed. In proto3, such fields are
	* packed by default.
	*/
	WireType[WireType["LengthDelimited"] = 2] = "LengthDelimited";
	/**
	* Start of a tag-delimited aggregate, such as a proto2 group, or a message
	* in editions with message_encoding = DELIMITED.
	*/
	WireType[WireType["StartGroup"] = 3] = "StartGroup";
	/**
	* End of a tag-delimited aggregate.
	*/
	WireType[WireType["EndGroup"] = 4] = "EndGroup";
	/**
	* Used for fixed32, sfixed32, float.
	* Always 4 bytes with little-endian byte order.
	*/
	WireType[WireType["Bit32"] = 5] = "Bit32";
})(WireType || (WireType = {}));
var BinaryWriter = class {
	constructor(encodeUtf8) {
		/**
		* Previous fork positions (the write position at the time
		* `fork()` was called).
		*/
		this.stackPos = [];
		this.encodeUtf8Into = encodeUtf8 ? emulateEncodeInto(encodeUtf8) : getTextEncoding().encodeUtf8Into;
		this.buffer = EMPTY_BUFFER;
		this.viewCache = EMPTY_VIEW;
		this.pos = 0;
	}
	ensureCapacity(size) {
		const required = this.pos + size;
		if (required > this.buffer.length) {
			let newLen = this.buffer.length || INITIAL_SIZE;
			while (newLen < required) newLen *= 2;
			const newBuf = new Uint8Array(newLen);
			if (this.pos > 0) newBuf.set(this.buffer);
			this.buffer = newBuf;
		}
	}
	/**
	* The DataView over `buffer`, rebuilt only if the buffer has grown since it
	* was last used.
	*/
	view() {
		const bytes = this.buffer;
		const view = this.viewCache;
		if (view.byteLength === bytes.byteLength) return view;
		const newView = new DataView(bytes.buffer);
		this.viewCache = newView;
		return newView;
	}
	/**
	* Return all bytes written and reset this writer.
	*/
	finish() {
		const result = this.buffer.slice(0, this.pos);
		this.pos = 0;
		this.stackPos = [];
		return result;
	}
	/**
	* Start a new fork for length-delimited data like a message
	* or a packed repeated field.
	*
	* Must be joined later with `join()`.
	*/
	fork() {
		this.stackPos.push(this.pos);
		this.ensureCapacity(DEFAULT_LEN_PREFIX_SIZE);
		this.buffer[this.pos++] = 0;
		return this;
	}
	/**
	* Join the last fork. Write its length and bytes, then
	* return to the previous state.
	*/
	join() {
		const forkPos = this.stackPos.pop();
		if (forkPos === void 0) throw new Error("invalid state, fork stack empty");
		const len = this.pos - forkPos - DEFAULT_LEN_PREFIX_SIZE;
		const lenPrefixSize = varint32Size(len);
		if (lenPrefixSize > DEFAULT_LEN_PREFIX_SIZE) {
			this.ensureCapacity(lenPrefixSize - DEFAULT_LEN_PREFIX_SIZE);
			this.buffer.copyWithin(forkPos + lenPrefixSize, forkPos + DEFAULT_LEN_PREFIX_SIZE, this.pos);
		}
		this.pos = forkPos;
		this.uint32(len);
		this.pos += len;
		return this;
	}
	/**
	* Writes a tag (field number and wire type).
	*
	* Equivalent to `uint32( (fieldNo << 3 | type) >>> 0 )`.
	*
	* Generated code should compute the tag ahead of time and call `uint32()`.
	*/
	tag(fieldNo, type) {
		return this.uint32((fieldNo << 3 | type) >>> 0);
	}
	/**
	* Write a chunk of raw bytes.
	*/
	raw(chunk) {
		this.ensureCapacity(chunk.length);
		this.buffer.set(chunk, this.pos);
		this.pos += chunk.length;
		return this;
	}
	/**
	* Write a `uint32` value, an unsigned 32 bit varint.
	*/
	uint32(value) {
		assertUInt32(value);
		this.ensureCapacity(5);
		if (value < 128) {
			this.buffer[this.pos++] = value;
			return this;
		}
		while (value > 127) {
			this.buffer[this.pos++] = value & 127 | 128;
			value >>>= 7;
		}
		this.buffer[this.pos++] = value;
		return this;
	}
	/**
	* Write a `int32` value, a signed 32 bit varint.
	*/
	int32(value) {
		assertInt32(value);
		if (value >= 0) return this.uint32(value);
		this.ensureCapacity(10);
		for (let i = 0; i < 9; i++) {
			this.buffer[this.pos++] = value & 127 | 128;
			value >>= 7;
		}
		this.buffer[this.pos++] = 1;
		return this;
	}
	/**
	* Write a `bool` value, a varint.
	*/
	bool(value) {
		this.ensureCapacity(1);
		this.buffer[this.pos++] = value ? 1 : 0;
		return this;
	}
	/**
	* Write a `bytes` value, length-delimited arbitrary data.
	*/
	bytes(value) {
		this.uint32(value.byteLength);
		return this.raw(value);
	}
	/**
	* Write a `string` value, length-delimited data converted to UTF-8 text.
	*/
	string(value) {
		if (typeof value !== "string") value = String(value);
		const len = value.length;
		if (len <= ASCII_MAX_LENGTH) {
			this.ensureCapacity(len + 1);
			const ascii = this.buffer;
			let pos = this.pos;
			ascii[pos++] = len;
			let i = 0;
			for (; i < len; i++) {
				const code = value.charCodeAt(i);
				if (code > 127) break;
				ascii[pos++] = code;
			}
			if (i == len) {
				this.pos = pos;
				return this;
			}
		}
		this.ensureCapacity(len * 3 + 5);
		const lenPrefixSizeGuess = varint32Size(len);
		const buf = this.buffer;
		const start = this.pos;
		const { written } = this.encodeUtf8Into(value, buf.subarray(start + lenPrefixSizeGuess));
		const lenPrefixSize = varint32Size(written);
		if (lenPrefixSize != lenPrefixSizeGuess) buf.copyWithin(start + lenPrefixSize, start + lenPrefixSizeGuess, start + lenPrefixSizeGuess + written);
		this.uint32(written);
		this.pos += written;
		return this;
	}
	/**
	* Write a `float` value, 32-bit floating point number.
	*/
	float(value) {
		assertFloat32(value);
		this.ensureCapacity(4);
		this.view().setFloat32(this.pos, value, true);
		this.pos += 4;
		return this;
	}
	/**
	* Write a `double` value, a 64-bit floating point number.
	*/
	double(value) {
		this.ensureCapacity(8);
		this.view().setFloat64(this.pos, value, true);
		this.pos += 8;
		return this;
	}
	/**
	* Write a `fixed32` value, an unsigned, fixed-length 32-bit integer.
	*/
	fixed32(value) {
		assertUInt32(value);
		this.ensureCapacity(4);
		this.view().setUint32(this.pos, value, true);
		this.pos += 4;
		return this;
	}
	/**
	* Write a `sfixed32` value, a signed, fixed-length 32-bit integer.
	*/
	sfixed32(value) {
		assertInt32(value);
		this.ensureCapacity(4);
		this.view().setInt32(this.pos, value, true);
		this.pos += 4;
		return this;
	}
	/**
	* Write a `sint32` value, a signed, zigzag-encoded 32-bit varint.
	*/
	sint32(value) {
		assertInt32(value);
		return this.uint32((value << 1 ^ value >> 31) >>> 0);
	}
	/**
	* Write a `sfixed64` value, a signed, fixed-length 64-bit integer.
	*/
	sfixed64(value) {
		const tc = protoInt64.enc(value);
		this.ensureCapacity(8);
		const view = this.view();
		view.setInt32(this.pos, tc.lo, true);
		view.setInt32(this.pos + 4, tc.hi, true);
		this.pos += 8;
		return this;
	}
	/**
	* Write a `fixed64` value, an unsigned, fixed-length 64 bit integer.
	*/
	fixed64(value) {
		const tc = protoInt64.uEnc(value);
		this.ensureCapacity(8);
		const view = this.view();
		view.setInt32(this.pos, tc.lo, true);
		view.setInt32(this.pos + 4, tc.hi, true);
		this.pos += 8;
		return this;
	}
	/**
	* Write a `int64` value, a signed 64-bit varint.
	*/
	int64(value) {
		const tc = protoInt64.enc(value);
		return this.writeVarint64(tc.lo, tc.hi);
	}
	/**
	* Write a `sint64` value, a signed, zig-zag-encoded 64-bit varint.
	*/
	sint64(value) {
		const tc = protoInt64.enc(value), sign = tc.hi >> 31, lo = tc.lo << 1 ^ sign, hi = (tc.hi << 1 | tc.lo >>> 31) ^ sign;
		return this.writeVarint64(lo, hi);
	}
	/**
	* Write a `uint64` value, an unsigned 64-bit varint.
	*/
	uint64(value) {
		const tc = protoInt64.uEnc(value);
		return this.writeVarint64(tc.lo, tc.hi);
	}
	/**
	* Write a 64-bit varint directly into the buffer. Accepts the value as
	* split low/high 32-bit words.
	*
	* Ported from varint64write() to avoid the intermediate number[] buffer.
	* See https://github.com/protocolbuffers/protobuf/blob/8a71927d74a4ce34efe2d8769fda198f52d20d12/js/experimental/runtime/kernel/writer.js#L344
	*/
	writeVarint64(lo, hi) {
		this.ensureCapacity(10);
		const buf = this.buffer;
		let pos = this.pos;
		for (let i = 0; i < 28; i = i + 7) {
			const shift = lo >>> i;
			const hasNext = !(shift >>> 7 == 0 && hi == 0);
			buf[pos++] = (hasNext ? shift | 128 : shift) & 255;
			if (!hasNext) {
				this.pos = pos;
				return this;
			}
		}
		const splitBits = lo >>> 28 & 15 | (hi & 7) << 4;
		const hasMoreBits = !(hi >> 3 == 0);
		buf[pos++] = (hasMoreBits ? splitBits | 128 : splitBits) & 255;
		if (!hasMoreBits) {
			this.pos = pos;
			return this;
		}
		for (let i = 3; i < 31; i = i + 7) {
			const shift = hi >>> i;
			const hasNext = !(shift >>> 7 == 0);
			buf[pos++] = (hasNext ? shift | 128 : shift) & 255;
			if (!hasNext) {
				this.pos = pos;
				return this;
			}
		}
		buf[pos++] = hi >>> 31 & 1;
		this.pos = pos;
		return this;
	}
};
/**
* Capacity of the buffer allocated by the first write..
*/
const INITIAL_SIZE = 128;
/**
* Bytes `fork()` reserves for the length prefix, betting that the payload will
* be under 128 bytes. `join()` fills them in, and widens them if the bet was
* wrong.
*/
const DEFAULT_LEN_PREFIX_SIZE = 1;
/**
* Shared empty buffer used as the initial value before the first write.
* Avoids allocating and zeroing `INITIAL_SIZE` bytes per BinaryWriter when a
* writer is only used for a tiny message (or not used at all).
*/
const EMPTY_BUFFER = /* @__PURE__ */ new Uint8Array(0);
/**
* Shared empty view, paired with `EMPTY_BUFFER`. Never written to: any
* fixed-width write first grows the buffer, which replaces this view.
*/
const EMPTY_VIEW = new DataView(EMPTY_BUFFER.buffer);
/**
* Longest string on the ASCII fast paths. Must stay below 0x80, so
* that the writer's length prefix always fits a single varint byte.
*/
const ASCII_MAX_LENGTH = 32;
/**
* Number of bytes needed to encode `value` as an unsigned 32-bit varint.
*/
function varint32Size(value) {
	if (value < 128) return 1;
	if (value < 16384) return 2;
	if (value < 2097152) return 3;
	if (value < 268435456) return 4;
	return 5;
}
/**
* Assert a valid signed protobuf 32-bit integer as a number or string.
*/
function assertInt32(arg) {
	if (typeof arg == "string") arg = Number(arg);
	else if (typeof arg != "number") throw new Error("invalid int32: " + typeof arg);
	if (!Number.isInteger(arg) || arg > 2147483647 || arg < -2147483648) throw new Error("invalid int32: " + arg);
}
/**
* Assert a valid unsigned protobuf 32-bit integer as a number or string.
*/
function assertUInt32(arg) {
	if (typeof arg == "string") arg = Number(arg);
	else if (typeof arg != "number") throw new Error("invalid uint32: " + typeof arg);
	if (!Number.isInteger(arg) || arg > 4294967295 || arg < 0) throw new Error("invalid uint32: " + arg);
}
/**
* Assert a valid protobuf float32 value as a number or string.
*/
function assertFloat32(arg) {
	if (typeof arg == "string") {
		const o = arg;
		arg = Number(arg);
		if (Number.isNaN(arg) && o !== "NaN") throw new Error("invalid float32: " + o);
	} else if (typeof arg != "number") throw new Error("invalid float32: " + typeof arg);
	if (!Number.isFinite(Math.fround(arg)) && Number.isFinite(arg)) throw new Error("invalid float32: " + arg);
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
// src/content/cas/directory.ts
const utf8$1 = new TextEncoder();
/** Field numbers of build.bazel.remote.execution.v2. */
const DIRECTORY = {
	files: 1,
	directories: 2,
	symlinks: 3,
	nodeProperties: 5
};
const FILE = {
	name: 1,
	digest: 2,
	executable: 4,
	nodeProperties: 6
};
const NODE = {
	name: 1,
	digest: 2
};
const SYMLINK = {
	name: 1,
	target: 2,
	nodeProperties: 4
};
const DIGEST = {
	hash: 1,
	size: 2
};
const PROPERTIES = { unixMode: 3 };
const UINT32_VALUE = { value: 1 };
/**
* Encodes a folder in its canonical form. The entries may be in any order, but their names must be unique and pass
* `checkName`.
*/
function encodeDirectory({ files, directories, symlinks }) {
	const writer = new BinaryWriter();
	for (const file of inOrder(files)) {
		writer.tag(DIRECTORY.files, WireType.LengthDelimited).fork();
		writer.tag(FILE.name, WireType.LengthDelimited).string(file.name);
		writeDigest(writer, FILE.digest, file.digest);
		if (file.executable) writer.tag(FILE.executable, WireType.Varint).bool(true);
		if (file.mode !== null) writeMode(writer, file.mode);
		writer.join();
	}
	for (const directory of inOrder(directories)) {
		writer.tag(DIRECTORY.directories, WireType.LengthDelimited).fork();
		writer.tag(NODE.name, WireType.LengthDelimited).string(directory.name);
		writeDigest(writer, NODE.digest, directory.digest);
		writer.join();
	}
	for (const symlink of inOrder(symlinks)) {
		writer.tag(DIRECTORY.symlinks, WireType.LengthDelimited).fork();
		writer.tag(SYMLINK.name, WireType.LengthDelimited).string(symlink.name);
		writer.tag(SYMLINK.target, WireType.LengthDelimited).string(symlink.target);
		writer.join();
	}
	return writer.finish();
}
/** @throws Rejection `invalidTree` if the name is not valid for an entry of a folder */
function checkName(name) {
	const isPart = name !== "" && name !== "." && name !== ".." && !/[/\0]/.test(name);
	const isShort = name.length <= LIMITS.treeNameBytes / 3 || utf8$1.encode(name).length <= LIMITS.treeNameBytes;
	if (isPart && isShort && name.isWellFormed()) return;
	throw invalidTreeError(`${JSON.stringify(name.slice(0, 80))} is not a valid file name`);
}
/** @throws Rejection `invalidTree` if no symbolic link can have this target */
function checkTarget(link, target) {
	if (target !== "" && !target.includes("\0") && target.isWellFormed() && utf8$1.encode(target).length <= LIMITS.treeTargetBytes) return;
	throw invalidTreeError(`the symbolic link ${link} has an invalid target`);
}
/** Compares by code points, which is also the order of the UTF-8 bytes. */
function compareNames(one, other) {
	const length = Math.min(one.length, other.length);
	for (let at = 0; at < length; at += 1) {
		const a = one.charCodeAt(at);
		const b = other.charCodeAt(at);
		if (a !== b) return rankOfUnit(a) - rankOfUnit(b);
	}
	return one.length - other.length;
}
/** Surrogates are ranked above all other code units, because they encode the highest code points. */
function rankOfUnit(unit) {
	if (unit < 55296) return unit;
	return unit < 57344 ? unit + 8192 : unit - 2048;
}
function inOrder(nodes) {
	return nodes.toSorted((a, b) => compareNames(a.name, b.name));
}
function writeDigest(writer, field, { hash, size }) {
	writer.tag(field, WireType.LengthDelimited).fork();
	writer.tag(DIGEST.hash, WireType.LengthDelimited).string(hash);
	if (size !== 0) writer.tag(DIGEST.size, WireType.Varint).int64(size);
	writer.join();
}
function writeMode(writer, mode) {
	writer.tag(FILE.nodeProperties, WireType.LengthDelimited).fork();
	writer.tag(PROPERTIES.unixMode, WireType.LengthDelimited).fork();
	if (mode !== 0) writer.tag(UINT32_VALUE.value, WireType.Varint).uint32(mode);
	writer.join().join();
}
function invalidTreeError(message) {
	return new Rejection("invalidTree", message);
}
// \0hash-wasm
var _hash_wasm_exports = /* @__PURE__ */ __exportAll({ createBLAKE3: () => void 0 });
var init__hash_wasm = __esmMin((() => {}));
// node/blobs/bytes/blob-hash.ts
async function blobHash(digestFunction) {
	return await HASHERS[digestFunction]();
}
/** Returns a function that hashes bytes in memory. One hasher is reused for all calls. */
async function digester(digestFunction) {
	const hashOf = await (shortHashers[digestFunction] ??= SHORT_HASHERS[digestFunction]());
	return (bytes) => ({
		function: digestFunction,
		hash: hashOf(bytes),
		size: bytes.length
	});
}
const shortHashers = {};
const SHORT_HASHERS = {
	async sha256() {
		return (bytes) => hash("sha256", bytes);
	},
	async sha512() {
		return (bytes) => hash("sha512", bytes);
	},
	async blake3() {
		const { createBLAKE3 } = await Promise.resolve().then(() => (init__hash_wasm(), _hash_wasm_exports));
		const hasher = await createBLAKE3();
		return (bytes) => hasher.init().update(bytes).digest("hex");
	}
};
const HASHERS = {
	sha256: async () => nodeHash("sha256"),
	sha512: async () => nodeHash("sha512"),
	/** Node.js has no BLAKE3, so this module is loaded when the first such blob arrives. */
	async blake3() {
		const { createBLAKE3 } = await Promise.resolve().then(() => (init__hash_wasm(), _hash_wasm_exports));
		const hasher = await createBLAKE3();
		return {
			update: (bytes) => void hasher.update(bytes),
			digest: () => hasher.digest("hex")
		};
	}
};
/** Returns an incremental hash for an algorithm of `node:crypto`, such as `sha256`. */
function nodeHash(name) {
	const hasher = createHash(name);
	return {
		update: (bytes) => void hasher.update(bytes),
		digest: () => hasher.digest("hex")
	};
}
[.../* @__PURE__ */ new Set(["ENOSPC", "EDQUOT"])];
constants.O_RDONLY | constants.O_NONBLOCK;
Buffer.alloc(512);
// node/blobs/trees/scan-folder.ts
var import_ignore = /* @__PURE__ */ __toESM((/* @__PURE__ */ __commonJSMin(((exports, module) => {
	function makeArray(subject) {
		return Array.isArray(subject) ? subject : [subject];
	}
	const UNDEFINED = void 0;
	const EMPTY = "";
	const SPACE = " ";
	const ESCAPE = "\\";
	const REGEX_LITERAL_SPECIAL = /[.*+?()[\]{}^$|\\/]/;
	const BOM = "﻿";
	const REGEX_ANCHORED_GLOBSTAR = /^\/\*{2,}$/;
	const REGEX_REPLACE_LEADING_EXCAPED_EXCLAMATION = /^\\!/;
	const REGEX_REPLACE_LEADING_EXCAPED_HASH = /^\\#/;
	const REGEX_SPLITALL_CRLF = /\r?\n/g;
	const DOUBLE_SLASH = "//";
	const SLASH_CODE = 47;
	const DOT_CODE = 46;
	const SLASH = "/";
	let TMP_KEY_IGNORE = "node-ignore";
	/* istanbul ignore else */
	if (typeof Symbol !== "undefined") TMP_KEY_IGNORE = Symbol.for("node-ignore");
	const KEY_IGNORE = TMP_KEY_IGNORE;
	const define = (object, key, value) => {
		Object.defineProperty(object, key, { value });
		return value;
	};
	const RETURN_FALSE = () => false;
	const POSIX_CLASSES = {
		alnum: "0-9A-Za-z",
		alpha: "A-Za-z",
		blank: " \\t",
		cntrl: "\\x00-\\x1f\\x7f",
		digit: "0-9",
		graph: "!-.0-~",
		lower: "a-z",
		print: " -.0-~",
		punct: "!-.:-@\\[-`{-~",
		space: " \\t\\n\\r",
		upper: "A-Z",
		xdigit: "0-9A-Fa-f"
	};
	const CLASS_MEMBERS_TO_ESCAPE = "\\]^-[";
	const escapeMember = (char) => CLASS_MEMBERS_TO_ESCAPE.indexOf(char) < 0 ? char : ESCAPE + char;
	const NON_SLASH = "(?!\\/)";
	const classSource = (negated, body) => {
		if (negated) return `[^\\/${body}]`;
		const source = `[${body}]`;
		return new RegExp(source).test("/") ? NON_SLASH + source : source;
	};
	const scanBracket = (pattern, start) => {
		const { length } = pattern;
		let index = start + 1;
		let negated = EMPTY;
		const lead = pattern[index];
		if (lead === "!" || lead === "^") {
			negated = "^";
			index++;
		}
		let body = EMPTY;
		let prev = EMPTY;
		for (;;) {
			const char = pattern[index];
			if (char === UNDEFINED) return null;
			if (char === ESCAPE) {
				const escaped = pattern[++index];
				body += escapeMember(escaped);
				prev = escaped;
			} else if (char === "-" && prev && index + 1 < length && pattern[index + 1] !== "]") {
				index++;
				let to = pattern[index];
				if (to === ESCAPE) to = pattern[index += 1];
				if (prev <= to) body += `-${escapeMember(to)}`;
				prev = EMPTY;
			} else if (char === "[" && pattern[index + 1] === ":") {
				const nameStart = index + 2;
				let end = nameStart;
				while (end < length && pattern[end] !== "]") end++;
				if (end === length) return null;
				if (end > nameStart && pattern[end - 1] === ":") {
					const name = pattern.slice(nameStart, end - 1);
					if (!Object.prototype.hasOwnProperty.call(POSIX_CLASSES, name)) return null;
					body += POSIX_CLASSES[name];
					prev = EMPTY;
					index = end;
				} else {
					body += escapeMember("[");
					prev = "[";
					index = nameStart - 2;
				}
			} else {
				body += escapeMember(char);
				prev = char;
			}
			index++;
			if (pattern[index] === "]") return {
				end: index,
				source: classSource(negated, body)
			};
		}
	};
	const NEVER_MATCH = "[]";
	const PLACEHOLDER = "\0";
	const REGEX_RESTORE_PLACEHOLDER = new RegExp(`${PLACEHOLDER}(\\d+)${PLACEHOLDER}`, "g");
	const TRAILING_WILDCARD = "";
	const TRAILING_DOUBLESTAR = "";
	const isReserved = (char) => char === PLACEHOLDER || char === TRAILING_WILDCARD || char === TRAILING_DOUBLESTAR;
	const extractBrackets = (pattern) => {
		const sources = [];
		const hold = (source) => `${PLACEHOLDER}${sources.push(source) - 1}${PLACEHOLDER}`;
		const { length } = pattern;
		let out = EMPTY;
		let index = 0;
		while (index < length) {
			const char = pattern[index];
			if (char === ESCAPE) {
				const escaped = pattern[index + 1];
				if (escaped === SLASH && index + 2 === length) out += hold(NEVER_MATCH);
				else if (escaped === "*" || escaped === "[" || escaped === SPACE) out += pattern.slice(index, index + 2);
				else out += hold(REGEX_LITERAL_SPECIAL.test(escaped) ? ESCAPE + escaped : isReserved(escaped) ? `[${escaped}]` : escaped);
				index += 2;
			} else if (isReserved(char)) {
				out += hold(`[${char}]`);
				index++;
			} else if (char === "[") {
				const scanned = scanBracket(pattern, index);
				if (scanned === null) {
					out += hold(NEVER_MATCH);
					index = length;
				} else {
					out += hold(scanned.source);
					index = scanned.end + 1;
				}
			} else {
				out += char;
				index++;
			}
		}
		return {
			source: out,
			sources
		};
	};
	const DIRECT = null;
	const REGEX_INNER_SLASH = /\/(?!$)/;
	const WILDCARD = "[^\\/]*";
	const REPLACERS = [
		[
			/(\\+)( ?)/g,
			(_, run, space) => space ? run.slice(0, run.length - run.length % 2) + SPACE : run,
			"\\ "
		],
		[
			/(^|\/)\*{3,}(?=\/|$)/g,
			(_, start) => `${start}**`,
			"*"
		],
		[/[\\$.|*+(){^]/g, (match) => `\\${match}`],
		[
			/(?!\\)\?/g,
			() => "[^/]",
			"?"
		],
		[
			/^\//,
			() => "^",
			SLASH
		],
		[
			/\//g,
			() => "\\/",
			SLASH
		],
		[
			/^\^*(?:\\\*\\\*\\\/)+/,
			() => "(?:^|\\/)",
			"*"
		],
		[DIRECT, (source, pattern) => {
			if (!source || source[0] === "^" || source[0] === "(") return source;
			return (!REGEX_INNER_SLASH.test(pattern) ? "(?:^|\\/)" : "^") + source;
		}],
		[
			/\\\/\\\*\\\*(?=\\\/|$)/g,
			(_, index, str) => index + 6 < str.length ? str.slice(index + 6) === "\\/" ? "(?:\\/[^\\/]+)+" : "(?:\\/[^\\/]+)*" : `\\/${TRAILING_DOUBLESTAR}`,
			"*"
		],
		[
			/(^|[^\\])(?:\\\*)+(?!$)/g,
			(_, p1) => p1 + WILDCARD,
			"*"
		],
		[
			/(^|[^\\])((?:\\\\)*)\\\*$/,
			(match, p1, p2) => p2 === EMPTY ? p1 + TRAILING_WILDCARD : match,
			"*"
		],
		[
			/\\\\\\(?=[$.|*+(){^])/g,
			() => ESCAPE,
			"\\\\"
		],
		[
			/\\\\/g,
			() => ESCAPE,
			"\\\\"
		],
		[
			/\\\[([^\]/]*?)($|\])/g,
			(match, range, close) => `\\[${range}${close}`,
			"["
		],
		[DIRECT, (source) => {
			const last = source[source.length - 1];
			if (!last || last === TRAILING_WILDCARD || last === TRAILING_DOUBLESTAR) return source;
			return last === SLASH ? `${source}$` : `${source}(?=$|\\/$)`;
		}]
	];
	const REGEX_REPLACE_TRAILING_WILDCARD = /(^|\\\/)?\uE000$/;
	const MODE_IGNORE = "regex";
	const MODE_CHECK_IGNORE = "checkRegex";
	const replaceTrailingWildcard = (_, p1) => {
		return `${p1 ? `${p1}[^/]+` : "[^/]*"}(?=$|\\/$)`;
	};
	const REGEX_REPLACE_TRAILING_DOUBLESTAR = /\uE001$/;
	const replaceTrailingDoublestar = () => "[\\s\\S]";
	const separatorAfter = (run, at) => {
		let separator = EMPTY;
		for (let index = at + 1; index < run.length && !run[index].wildcard; index++) separator += run[index].single;
		return separator;
	};
	const pinWildcards = (source) => {
		if (source.indexOf(WILDCARD) < 0) return source;
		const tokens = [];
		const { length } = source;
		let index = 0;
		while (index < length) {
			const char = source[index];
			if (source.startsWith(WILDCARD, index)) {
				tokens.push({ wildcard: true });
				index += 6;
			} else if (char === "[") {
				let end = index + 1;
				if (source[end] === "^") end++;
				if (source[end] === "]") end++;
				while (end < length && source[end] !== "]") end += source[end] === ESCAPE ? 2 : 1;
				end++;
				tokens.push({ single: source.slice(index, end) });
				index = end;
			} else if (char === ESCAPE) {
				tokens.push({ single: source.slice(index, index + 2) });
				index += 2;
			} else if (char === "(") {
				let depth = 0;
				let end = index;
				do {
					if (source[end] === ESCAPE) end++;
					else if (source[end] === "(") depth++;
					else if (source[end] === ")") depth--;
					end++;
				} while (end < length && depth > 0);
				if ("*+?".indexOf(source[end]) >= 0) end++;
				tokens.push({ boundary: source.slice(index, end) });
				index = end;
			} else if (char === "^" || char === "$") {
				tokens.push({ boundary: char });
				index++;
			} else {
				tokens.push({ single: char });
				index++;
			}
		}
		let out = EMPTY;
		let run = [];
		const flush = () => {
			let lastWildcard;
			run.forEach((token, at) => {
				if (token.wildcard) lastWildcard = at;
			});
			run.forEach((token, at) => {
				if (!token.wildcard) {
					out += token.single;
					return;
				}
				out += at === lastWildcard ? WILDCARD : `(?:(?!${separatorAfter(run, at)})[^\\/])*`;
			});
			run = [];
		};
		tokens.forEach((token) => {
			if (token.boundary === void 0) {
				run.push(token);
				return;
			}
			flush();
			out += token.boundary;
		});
		flush();
		return out;
	};
	const makeRegexPrefix = (pattern) => {
		if (REGEX_ANCHORED_GLOBSTAR.test(pattern)) pattern = "**";
		const { source, sources } = extractBrackets(pattern);
		const replaced = REPLACERS.reduce((prev, [matcher, replacer, required]) => {
			if (matcher === DIRECT) return replacer(prev, pattern);
			if (required !== UNDEFINED && prev.indexOf(required) < 0) return prev;
			return matcher.test(prev) ? prev.replace(matcher, replacer.bind(pattern)) : prev;
		}, source);
		return sources.length ? replaced.replace(REGEX_RESTORE_PLACEHOLDER, (match, index) => sources[index]) : replaced;
	};
	const checkSourceOf = (body, prefix) => {
		if (body[body.length - 1] === SLASH) prefix = makeRegexPrefix(body.slice(0, -1));
		const head = prefix.slice(0, -1);
		const last = prefix[prefix.length - 1];
		return last === TRAILING_WILDCARD ? `${head}$` : last === TRAILING_DOUBLESTAR ? head : NEVER_MATCH;
	};
	const matchesBasename = (body) => {
		const index = body.indexOf(SLASH);
		return index < 0 || index === body.length - 1;
	};
	const basenameOf = (path) => {
		const end = path.length - 1;
		const index = path.lastIndexOf(SLASH, path[end] === SLASH ? end - 1 : end);
		return index < 0 ? path : path.slice(index + 1);
	};
	const parentOf = (path) => {
		if (path.charCodeAt(0) === SLASH_CODE || path.indexOf(DOUBLE_SLASH) >= 0) {
			const slices = path.split(SLASH).filter(Boolean);
			slices.pop();
			return slices.length ? slices.join(SLASH) + SLASH : EMPTY;
		}
		const end = path.length - 1;
		const cut = path.lastIndexOf(SLASH, path.charCodeAt(end) === SLASH_CODE ? end - 1 : end);
		return cut < 0 ? EMPTY : path.slice(0, cut + 1);
	};
	const isString = (subject) => typeof subject === "string";
	const checkPattern = (pattern) => pattern && isString(pattern);
	const splitPattern = (pattern) => (pattern[pattern.length - 1] === "\r" ? pattern.slice(0, -1) : pattern).split(REGEX_SPLITALL_CRLF).filter(Boolean);
	var IgnoreRule = class {
		constructor(pattern, mark, body, ignoreCase, negative, prefix) {
			this.pattern = pattern;
			this.mark = mark;
			this.negative = negative;
			define(this, "body", body);
			define(this, "ignoreCase", ignoreCase);
			define(this, "regexPrefix", prefix);
		}
		get _basenameOnly() {
			return define(this, "_basenameOnly", matchesBasename(this.body));
		}
		get regex() {
			const key = "_regex";
			if (this[key]) return this[key];
			return this._make(MODE_IGNORE, key);
		}
		get checkRegex() {
			const key = "_checkRegex";
			if (this[key]) return this[key];
			return this._make(MODE_CHECK_IGNORE, key);
		}
		_make(mode, key) {
			const str = pinWildcards(mode === MODE_IGNORE ? this.regexPrefix.replace(REGEX_REPLACE_TRAILING_WILDCARD, replaceTrailingWildcard).replace(REGEX_REPLACE_TRAILING_DOUBLESTAR, replaceTrailingDoublestar) : checkSourceOf(this.body, this.regexPrefix));
			const regex = this.ignoreCase ? new RegExp(str, "i") : new RegExp(str);
			return define(this, key, regex);
		}
	};
	const hasTrailingBackslash = (str) => {
		let count = 0;
		while (str[str.length - count - 1] === ESCAPE) count++;
		return count % 2 === 1;
	};
	const trimEnd = (body, stripLineEnd) => {
		let lineEnd = body.length;
		let end;
		for (;;) {
			if (stripLineEnd && body[lineEnd - 1] === "\r") lineEnd--;
			end = lineEnd;
			while (body[end - 1] === SPACE) end--;
			if (!stripLineEnd || body[end - 1] !== "\n") break;
			lineEnd = end - 1;
		}
		if (end === lineEnd) return body.slice(0, lineEnd);
		let backslashes = 0;
		while (body[end - backslashes - 1] === ESCAPE) backslashes++;
		return backslashes % 2 ? body.slice(0, end - 1) + SPACE : body.slice(0, end);
	};
	const createRule = (pattern, mark, ignoreCase, stripLineEnd, stripBOM) => {
		let body = stripBOM && pattern[0] === BOM ? pattern.slice(1) : pattern;
		if (body[0] === "#") return;
		let negative = false;
		if (body[0] === "!") {
			negative = true;
			body = body.slice(1);
		}
		const last = body[body.length - 1];
		if (last === SPACE || stripLineEnd && (last === "\r" || last === "\n")) body = trimEnd(body, stripLineEnd);
		if (!body || hasTrailingBackslash(body)) return;
		body = body.replace(REGEX_REPLACE_LEADING_EXCAPED_EXCLAMATION, "!").replace(REGEX_REPLACE_LEADING_EXCAPED_HASH, "#");
		const regexPrefix = makeRegexPrefix(body);
		return new IgnoreRule(pattern, mark, body, ignoreCase, negative, regexPrefix);
	};
	var RuleManager = class {
		constructor(ignoreCase) {
			this._ignoreCase = ignoreCase;
			this._rules = [];
			this._basenameCount = 0;
		}
		_add(pattern, index) {
			if (pattern && pattern[KEY_IGNORE]) {
				this._rules = this._rules.concat(pattern._rules._rules);
				this._basenameCount += pattern._rules._basenameCount;
				this._added = true;
				return;
			}
			const isStr = isString(pattern);
			const raw = isStr ? pattern : pattern.pattern;
			const rule = checkPattern(raw) && createRule(raw, isStr ? UNDEFINED : pattern.mark, this._ignoreCase, !this._split, this._stripBOM && !index);
			if (rule) {
				this._added = true;
				this._rules.push(rule);
				if (matchesBasename(rule.body)) this._basenameCount++;
			}
		}
		add(pattern) {
			this._added = false;
			this._split = isString(pattern);
			this._stripBOM = !this._split || pattern[0] === BOM;
			makeArray(this._split ? splitPattern(pattern) : pattern).forEach(this._add, this);
			if (this._added) this._literalRules = UNDEFINED;
			return this._added;
		}
		testLiteral(path) {
			const rules = this._literalRules || (this._literalRules = this._rules.filter(({ body }) => body[body.length - (body[body.length - 1] === SLASH ? 2 : 1)] === "*"));
			let ignored = false;
			let unignored = false;
			let matchedRule;
			for (let index = rules.length - 1; index >= 0; index--) {
				const rule = rules[index];
				if (rule.checkRegex.test(path)) {
					ignored = !rule.negative;
					unignored = rule.negative;
					matchedRule = rule.negative ? UNDEFINED : rule;
					break;
				}
			}
			const ret = {
				ignored,
				unignored
			};
			if (matchedRule) ret.rule = matchedRule;
			return ret;
		}
		test(path, mode) {
			const rules = this._rules;
			const { length } = rules;
			const shortcut = this._basenameCount * 2 >= length;
			const basename = shortcut ? basenameOf(path) : path;
			for (let index = length - 1; index >= 0; index--) {
				const rule = rules[index];
				if (rule[mode].test(shortcut && rule._basenameOnly ? basename : path)) {
					const { negative } = rule;
					const ret = {
						ignored: !negative,
						unignored: negative
					};
					if (!negative) ret.rule = rule;
					return ret;
				}
			}
			return {
				ignored: false,
				unignored: false
			};
		}
	};
	const throwError = (message, Ctor) => {
		throw new Ctor(message);
	};
	const checkPath = (path, originalPath, doThrow) => {
		if (!isString(path)) return doThrow(`path must be a string, but got \`${originalPath}\``, TypeError);
		if (!path) return doThrow(`path must not be empty`, TypeError);
		if (checkPath.isNotRelative(path)) return doThrow(`path should be a \`path.relative()\`d string, but got "${originalPath}"`, RangeError);
		return true;
	};
	const isNotRelative = (path) => {
		const first = path.charCodeAt(0);
		if (first === SLASH_CODE) return true;
		if (first !== DOT_CODE) return false;
		if (path.length === 1) return true;
		const second = path.charCodeAt(1);
		if (second === SLASH_CODE) return true;
		if (second !== DOT_CODE) return false;
		return path.length === 2 || path.charCodeAt(2) === SLASH_CODE;
	};
	checkPath.isNotRelative = isNotRelative;
	/* istanbul ignore next */
	checkPath.convert = (p) => p;
	const convertPath = (target) => isString(target) && checkPath.convert(target);
	var Ignore = class {
		constructor({ ignorecase = true, ignoreCase = ignorecase, allowRelativePaths = false } = {}) {
			define(this, KEY_IGNORE, true);
			this._rules = new RuleManager(ignoreCase);
			this._strictPathCheck = !allowRelativePaths;
			this._initCache();
		}
		_initCache() {
			this._ignoreCache = Object.create(null);
			this._testCache = Object.create(null);
		}
		add(pattern) {
			if (this._rules.add(pattern)) this._initCache();
			return this;
		}
		addPattern(pattern) {
			return this.add(pattern);
		}
		_test(originalPath, cache, path) {
			checkPath(path, originalPath, this._strictPathCheck ? throwError : RETURN_FALSE);
			return path ? this._t(path, cache) : {
				ignored: false,
				unignored: false
			};
		}
		checkIgnore(target) {
			const path = convertPath(target);
			if (!path || path.charCodeAt(path.length - 1) !== SLASH_CODE) return this._test(target, this._testCache, path);
			const dir = this._t(path, this._testCache);
			if (dir.ignored) return dir;
			const literal = this._rules.testLiteral(path);
			return literal.ignored || literal.unignored ? literal : dir;
		}
		_t(path, cache) {
			if (path in cache) return cache[path];
			const parentPath = parentOf(path);
			const parent = parentPath ? this._t(parentPath, cache) : UNDEFINED;
			return cache[path] = parent && parent.ignored ? parent : this._rules.test(path, MODE_IGNORE);
		}
		ignores(path) {
			return this._test(path, this._ignoreCache, convertPath(path)).ignored;
		}
		createFilter() {
			return (path) => !this.ignores(path);
		}
		filter(paths) {
			return makeArray(paths).filter(this.createFilter());
		}
		test(path) {
			return this._test(path, this._testCache, convertPath(path));
		}
	};
	const factory = (options) => new Ignore(options);
	const isPathValid = (path) => checkPath(convertPath(path), path, RETURN_FALSE);
	/* istanbul ignore next */
	const setupWindows = () => {
		const makePosix = (str) => /^\\\\\?\\/.test(str) || /["<>|\u0000-\u001F]+/u.test(str) ? str : str.replace(/\\/g, "/");
		checkPath.convert = makePosix;
		const REGEX_TEST_WINDOWS_PATH_ABSOLUTE = /^[a-z]:\//i;
		checkPath.isNotRelative = (path) => REGEX_TEST_WINDOWS_PATH_ABSOLUTE.test(path) || isNotRelative(path);
	};
	/* istanbul ignore next */
	if (typeof process !== "undefined" && process.platform === "win32") setupWindows();
	module.exports = factory;
	factory.default = factory;
	module.exports.isPathValid = isPathValid;
	define(module.exports, Symbol.for("setupWindows"), setupWindows);
})))(), 1);
/**
* The number of entries after which a scan yields to the event loop. A synchronous stat takes microseconds, and ten
* times as long on another thread.
*/
const ENTRIES_PER_TURN = 256;
const PLAIN_MODES = [420, 493];
/**
* Yields all entries of a folder, sorted by name, each folder before its contents. Symbolic links are reported and not
* followed.
* @throws a system error when an entry cannot be read
*/
async function* scanFolder(root, options = {}) {
	let looked = 0;
	for (const entry of scan(root, "", options, [])) {
		yield entry;
		if ((looked += 1) % ENTRIES_PER_TURN === 0) await setImmediate();
	}
}
function* scan(root, path, options, above) {
	options.signal?.throwIfAborted();
	const folder = join(root, path);
	const prefix = join(folder, "_").slice(0, -1);
	const rules = options.ignore === "git" ? withIgnoreFile(folder, path, above) : above;
	for (const entry of listByName(folder)) {
		const inner = path === "" ? entry.name : `${path}/${entry.name}`;
		if (options.skips?.(inner, entry.name) || options.ignore === "git" && isIgnored(inner, entry, rules)) continue;
		const found = describeAt(prefix + entry.name, inner);
		yield found;
		if (found.kind === "directory") yield* scan(root, inner, options, rules);
	}
}
function listByName(folder) {
	return readdirSync(folder, { withFileTypes: true }).sort((a, b) => a.name < b.name ? -1 : 1);
}
/**
* Describes one entry on the disk, without following a symbolic link.
* @param source the path on the disk
* @param at another path that leads to the same entry
* @throws a system error, for example when there is no such entry
*/
function describeAt(source, path, at = source) {
	if (path.includes("�")) return {
		kind: "other",
		path,
		what: "named in bytes that are not UTF-8"
	};
	const stats = lstatSync(at);
	if (stats.isDirectory()) return {
		kind: "directory",
		path
	};
	if (stats.isSymbolicLink()) return {
		kind: "symlink",
		path,
		target: readlinkSync(at)
	};
	if (!stats.isFile()) return {
		kind: "other",
		path,
		what: kindOf(stats)
	};
	const { executable, mode } = fileModeInTree(stats.mode);
	return {
		kind: "file",
		path,
		source,
		size: stats.size,
		executable,
		mode,
		stamp: stampOf(stats)
	};
}
/** Returns what a tree keeps of the mode of a file. */
function fileModeInTree(mode) {
	const permissions = mode & 511;
	return {
		executable: (permissions & 64) !== 0,
		mode: PLAIN_MODES.includes(permissions) ? null : permissions
	};
}
function stampOf({ ino, mtimeMs, ctimeMs }) {
	return {
		inode: ino,
		mtimeMs,
		ctimeMs
	};
}
function kindOf(stats) {
	if (stats.isSocket()) return "a socket";
	if (stats.isFIFO()) return "a pipe";
	return "a device";
}
function withIgnoreFile(folder, path, above) {
	let text;
	try {
		text = readFileSync(join(folder, ".gitignore"), "utf8");
	} catch (error) {
		const code = errorCode(error);
		if (code === "ENOENT" || code === "EISDIR") return above;
		throw error;
	}
	return [...above, {
		at: path === "" ? "" : `${path}/`,
		rules: (0, import_ignore.default)().add(text)
	}];
}
/**
* Returns whether git would ignore an entry. The deepest `.gitignore` file wins, and nothing below an ignored folder
* can be included again.
*/
function isIgnored(path, entry, files) {
	if (entry.name === ".git") return true;
	for (const { at, rules } of files.toReversed()) {
		const within = path.slice(at.length);
		const { ignored, unignored } = rules.test(entry.isDirectory() ? `${within}/` : within);
		if (ignored || unignored) return ignored;
	}
	return false;
}
// src/async/for-each-at-once.ts
/**
* Works on up to `atOnce` items at a time, and takes the next item only when there is room for it. After a failure no
* further item is started, and the first error is thrown once the running items have ended.
*/
async function forEachAtOnce(items, atOnce, work) {
	const running = /* @__PURE__ */ new Set();
	const errors = [];
	try {
		for await (const item of items) {
			if (errors.length > 0) break;
			const task = work(item).catch((error) => errors.push(error)).then(() => running.delete(task));
			running.add(task);
			if (running.size >= atOnce) await Promise.race(running);
			if (errors.length > 0) break;
		}
	} finally {
		await Promise.all(running);
	}
	if (errors.length > 0) throw errors[0];
}
// src/content/cas/tree.ts
const utf8 = new TextEncoder();
/**
* Builds the Merkle tree of the entries, which may come in any order. Missing parent folders are created.
* @param digestOf computes the digest of an encoded folder
* @throws Rejection `invalidTree` for invalid paths, `tooLarge` for trees that are too large or too deep
*/
function buildTree(entries, digestOf) {
	const root = emptyFolder();
	const parents = /* @__PURE__ */ new Map();
	let count = 0;
	for (const entry of entries) {
		count += 1;
		expectWithinTreeLimit("treeEntries", count);
		checkPathLength(entry.path);
		const nameStart = entry.path.lastIndexOf("/") + 1;
		const parentPath = entry.path.slice(0, nameStart);
		let parent = parents.get(parentPath);
		if (parent === void 0) {
			parent = namesIn(entry.path).slice(0, -1).reduce(folderIn, root);
			parents.set(parentPath, parent);
		}
		addEntry(parent, entry.path.slice(nameStart), entry);
	}
	const directories = /* @__PURE__ */ new Map();
	const seal = ({ files, symlinks, folders }) => {
		const nodes = [];
		for (const [name, folder] of folders) nodes.push({
			name,
			digest: seal(folder)
		});
		const bytes = encodeDirectory({
			files,
			directories: nodes,
			symlinks
		});
		const digest = digestOf(bytes);
		directories.set(digest.hash, {
			digest,
			bytes
		});
		return digest;
	};
	return {
		root: seal(root),
		directories
	};
}
function checkPathLength(path) {
	if (path.length > LIMITS.treePathBytes / 4) expectWithinTreeLimit("treePathBytes", utf8.encode(path).length);
}
function namesIn(path) {
	checkPathLength(path);
	const names = path.split("/");
	expectWithinTreeLimit("treeDepth", names.length);
	return names;
}
function addEntry(folder, name, entry) {
	if (entry.kind === "directory") {
		folderIn(folder, name);
		return;
	}
	checkName(name);
	if (folder.taken.has(name)) throw invalidTreeError(`${entry.path} occurs twice`);
	folder.taken.add(name);
	if (entry.kind === "symlink") {
		checkTarget(entry.path, entry.target);
		folder.symlinks.push({
			name,
			target: entry.target
		});
	} else folder.files.push({
		name,
		digest: entry.digest,
		executable: entry.executable,
		mode: entry.mode
	});
}
function folderIn(parent, name) {
	const known = parent.folders.get(name);
	if (known !== void 0) return known;
	checkName(name);
	if (parent.taken.has(name)) throw invalidTreeError(`${name} is both a folder and a file or symbolic link`);
	const made = emptyFolder();
	parent.folders.set(name, made);
	parent.taken.add(name);
	return made;
}
function emptyFolder() {
	return {
		files: [],
		symlinks: [],
		folders: /* @__PURE__ */ new Map(),
		taken: /* @__PURE__ */ new Set()
	};
}
/**
* Checks a measure of a tree against its limit.
* @throws Rejection `tooLarge`
*/
function expectWithinTreeLimit(name, value) {
	const limit = LIMITS[name];
	if (value <= limit) return;
	throw new Rejection("tooLarge", `the tree exceeds the limit ${name} of ${limit}`, { limit: {
		name,
		value: limit
	} });
}
// node/blobs/bytes/limits.ts
const KIB$1 = 1024;
const MIB = 1024 * KIB$1;
/** Internal limits of the blob store and its replication. Tests use other values for some. */
const BLOB_LIMITS = {
	/** The maximum size of one blob. Apart from the limits of uploads, this is the only limit here that users see. */
	blobBytes: LIMITS.blobBytes,
	/** The number of bytes that are read, hashed and passed on at a time. */
	chunkBytes: 256 * KIB$1,
	/** Blobs up to this size are stored in the index. Above it, a file costs less CPU time. */
	inlineBytes: 8 * KIB$1,
	/**
	* Blobs up to this size are sent between members in one message of a shared stream, larger ones in a stream of their
	* own.
	*/
	shortBytes: 256 * KIB$1,
	/** Small blobs are stored and copied in batches of at most this size and number. */
	batchBytes: 2 * MIB,
	batchBlobs: 2048,
	/** A batch with this many new bytes becomes a pack. */
	packMinBytes: 256 * KIB$1,
	/** Removed blobs that are still in packs may occupy this fraction of the capacity, in addition to the capacity. */
	wastedPart: 1 / 16,
	/**
	* Blobs are synced in steps of this size, so that a sync of the consensus log never waits for many unsynced bytes.
	*/
	syncEveryBytes: 2 * MIB,
	/** The maximum size of one write to the file of a new blob. The same number of bytes can arrive during that write. */
	writeBytes: MIB,
	/**
	* The number of concurrent disk operations. They run on the thread pool that also syncs the consensus log, which has
	* four threads per process.
	*/
	diskOperations: 2,
	/** While a blob of unknown size is written, space is reserved in steps of this size. */
	spaceStepBytes: 8 * MIB,
	/** This fraction of the disk stays free, up to `reservedBytes`: a node stops when it cannot write its log. */
	reservedPart: .05,
	reservedBytes: 512 * MIB,
	/** When there is no room, this fraction of the capacity, up to `evictedBytes`, is evicted at once while puts wait. */
	evictedPart: 1 / 64,
	evictedBytes: 256 * MIB,
	/**
	* Named content, such as caches, is deleted in steps of at least this fraction of a project's bytes of that kind,
	* because the needed blobs must be found again after each step.
	*/
	releasedPart: 1 / 8,
	/** An eviction waits this long for named content, such as caches, to be deleted. */
	releaseMs: 1e4,
	/** Blobs that were stored or used within this time give way last. */
	recentMs: 6e5,
	/**
	* Blobs that were stored or used within this time give way even later than other recent ones. It usually suffices for
	* a put to make its copies, and for the end of a job to be committed.
	*/
	arrivingMs: 6e4,
	/** For at least this many of the newest outputs and logs, the time at which they were stored is remembered. */
	recentBlobs: 1e5,
	/** A store with at most this many blobs is surveyed (counted by `Surveyor`) before each eviction. */
	quickSurveyBlobs: 1e4,
	/** A larger store is surveyed again once this fraction of its capacity has been written. */
	surveyPart: 1 / 32,
	/** The number of blobs that a survey counts in one step. */
	surveyBatch: 1024,
	/** The number of blobs that an eviction examines in one step. */
	evictionBatch: 256,
	/** After an attempt that evicted nothing, the next one waits this long. */
	evictionPauseMs: 1e3,
	/** Memory for cached folders of trees. */
	folderBytes: 24 * MIB,
	/**
	* The size of the Bloom filter of needed blobs. A smaller filter has more false positives, which keeps more unneeded
	* blobs.
	*/
	neededMarksBytes: 8 * MIB,
	/** Maximum number of folders in the trees of unfinished jobs; beyond it nothing is evicted. */
	neededFolders: 4e6,
	/**
	* The maximum numbers of needed folders and files of one top-level project. What its jobs need beyond them may be
	* evicted.
	*/
	projectFolders: 2e6,
	projectFiles: 2e7,
	/** The fraction of the space that one top-level project may keep from eviction or reserve for uploads. */
	projectPart: 1 / 2,
	/** Folders that jobs need and that were missing are looked up again after this time. */
	neededRetryMs: 1e4,
	/**
	* The folders that were read for a project are remembered for this long after its last job, so the next job can reuse
	* them.
	*/
	neededIdleMs: 3e5,
	/** Unless a blob is stored again, its use is recorded only when the last recorded use is at least this old. */
	touchEveryMs: 6e4,
	/** The number of uses that are recorded in one write. */
	usesAtOnce: 4096,
	/** A put waits at most this long for another put of the same blob to finish. */
	sharedPutMs: 5e3,
	/** The maximum number of unfinished uploads, and how long an unused upload is kept. */
	uploads: LIMITS.blobUploads,
	uploadIdleMs: LIMITS.blobUploadIdleMs,
	/** A call for an upload waits at most this long for another one to finish. */
	uploadWaitMs: 2e3,
	/** How long an upload in parts is kept when it is not used. Clients give up sooner. */
	partIdleMs: 6e5,
	/** The approximate number of bytes of a part that are written, or passed to another member, at a time. */
	appendBytes: MIB,
	/** The number of concurrent fetches from other registries on one node, and how long one fetch may take. */
	mirrorFetches: LIMITS.mirrorFetches,
	mirrorFetchMs: 36e5,
	/** The number of members that are asked to fetch content before this node fetches it itself. */
	mirrorMembers: 2,
	/** A member that could not reach a registry is not asked again for this long. */
	mirrorAvoidMs: 3e5,
	/** A request to another registry fails when the registry sends nothing for this long. */
	mirrorStallMs: 3e4,
	/** The time that another registry may take to resolve a tag. */
	mirrorTagMs: 5e3,
	/**
	* An image layer whose fetch takes longer than this is forwarded while it arrives. If a fetch fails sooner, clients
	* get the reason.
	*/
	mirrorHoldMs: 1e3,
	/** Data that was written this long ago counts as synced by the operating system: Linux does so within 35 s. */
	unsyncedMs: 12e4,
	/**
	* For this long after a blob was lost, the file of any blob is checked before the blob is reported as present.
	*/
	checkAfterLossMs: 6e5,
	/** The maximum number of damaged files that are kept for an operator to inspect. */
	damagedFiles: 16,
	/** The folder check yields to other work after this many files. */
	checkedFiles: 256,
	/**
	* The maximum number and total size of the action results on one node. They do not count towards the space for blobs.
	*/
	results: 4e6,
	resultBytes: 2048 * MIB,
	/** Each action result is stored on this many members, which means all members in most clusters. */
	resultCopies: 5,
	/** Blobs of builds up to this size get copies beyond the configured number, so that more look-ups are local. */
	spareCopyBytes: 64 * KIB$1,
	/** The follow-up work for the blobs of cache hits is collected for this long, and for at most `followUps` blobs. */
	followUpMs: 1e3,
	followUps: 16384,
	scrubBytesPerSecond: 8 * MIB,
	/** Minimum time between the starts of two scrubbing rounds. */
	scrubEveryMs: 864e5,
	scrubPauseMs: 6e4,
	/** A member that is disconnected for this long no longer counts as a holder, and its blobs are copied elsewhere. */
	goneAfterMs: 2e4,
	/** A write waits this long for enough members to be connected. */
	holdersWaitMs: 3e3,
	/** How often a member is asked whether it still leaves, or still has blobs that lack copies. */
	reportEveryMs: 500,
	/** A leaving node hands over for this long before it reports how many blobs are left, and then continues. */
	handOverMs: 15e3,
	/**
	* A node that was asked to hand over does not count as a holder for this long, in case it does not leave after all.
	*/
	leavingMs: 6e5,
	/** A request fails when the member sends nothing for this long. */
	stallMs: 1e4,
	/** While it fetches a copy, a member reports progress at this interval. */
	progressMs: 1e3,
	/** An action that is executed within this time after a cache miss is not looked up at other members again. */
	missMs: 2e3,
	misses: 1e4,
	/** Replaces `keepMs` for a blob that was reported as present to a client or a leaving member. */
	foundMs: 6e4,
	/**
	* A blob that was reported as present to another member is not removed as a surplus copy for this long, since that
	* member may remove its own.
	*/
	keepMs: 9e5,
	/** The number of large blobs that get their missing copies concurrently, before they are reported as present. */
	fetchesAtOnce: 3,
	/** The number of small blobs that get their missing copies concurrently. */
	smallCopiesAtOnce: 64,
	/** The number of concurrent repair copies of large blobs, and of batches of small ones. */
	repairsAtOnce: 2,
	repairBatchesAtOnce: 8,
	/**
	* A repair copy that overlapped with client puts or reads is followed by a pause of this many times its duration, up
	* to `repairYieldMs`.
	*/
	repairYieldFactor: 2,
	repairYieldMs: 1e4,
	/** The number of blobs whose holders are queried together. */
	reviewBatch: 512,
	reviewEveryMs: 6e5,
	/** The review after a loss is repeated after this time: a member that did not know of it may have removed a copy. */
	reviewAgainMs: 3e4,
	/** Delay after a change of the members, since more changes may follow. */
	reviewDelayMs: 500,
	retryMs: 5e3,
	/** Maximum number of blobs in the list of known misplaced copies, which are reviewed first. */
	noted: 1e4,
	/** A surplus copy is removed when it was not used for this long. */
	surplusAfterMs: 6e5,
	bucketIdleMs: LIMITS.bucketIdleMs,
	bucketGraceMs: LIMITS.bucketGraceMs,
	bucketUploadMs: LIMITS.bucketUploadMs,
	/**
	* New blobs are gathered for this long before they go to the bucket, or until they have `bucketBatchBytes`.
	* Their upload then gives way to clients for at most as long.
	*/
	bucketDelayMs: 15e3,
	bucketBatchBytes: 64 * MIB,
	/** How often a member checks whether an upload is due. */
	bucketTickMs: 200,
	/** How often all blobs of the disk are compared with the catalog, and not only the new ones. */
	bucketFullSweepMs: 36e5,
	/**
	* A member waits this long for another member to upload a blob, and then uploads it itself. The second limit applies
	* while a put waits for room.
	*/
	bucketTakeOverMs: 6e4,
	bucketHurriedTakeOverMs: 2e3,
	/** The maximum number of blobs for which a member remembers when it left them to another member. */
	bucketLeftBlobs: 1e5,
	/** The maximum size of a pack. */
	bucketPackBytes: 8 * MIB,
	/** The number of objects that a member uploads concurrently. */
	bucketUploadsAtOnce: 3,
	/** A blob may be removed from a disk only this long after its entry has reached the catalog: see `Journal`. */
	bucketSettleMs: 2e3,
	/** A put waits this long for uploads that make room. Other members wait `stallMs` for its answer. */
	bucketRoomMs: 8e3,
	/** A read waits this long for the bucket to begin its answer, or for the catalog to be loaded. */
	bucketAnswerMs: 2e4,
	/** The rest of an answer may take `bucketAnswerMs` for each part of this size, including all retries. */
	bucketPaceBytes: 256 * KIB$1,
	bucketAddressMs: LIMITS.bucketAddressMs,
	/** A worker gets the bytes of a blob instead of its address if the member's credentials take longer than this. */
	bucketSignMs: 1e3,
	/** A tree gets addresses for at most this many runs (adjacent files in one object), the longest first. */
	bucketTreeAddresses: 2048,
	/** A run with fewer bytes than this gets no address. */
	bucketRunBytes: 64 * KIB$1,
	/** Packs get no addresses if the service takes longer than this to show that it enforces their ranges. */
	bucketRangeTestMs: 5e3,
	/** After that test has failed or timed out, it is not repeated for this long. */
	bucketRangePauseMs: 6e4,
	/** The catalog learns of a use only if the last one that it knows is this much earlier. */
	bucketUseEveryMs: 216e5,
	/** The maximum number of uses and damage reports that wait for the next segment. */
	bucketObservations: 1e5,
	/** The maximum number of changes in a segment of the journal. */
	bucketSegmentChanges: 4096,
	/**
	* Memory for the latest segments, for packs that were read, and for blobs on their way from the bucket to the disk.
	*/
	bucketSegmentCacheBytes: 8 * MIB,
	bucketPackCacheBytes: 32 * MIB,
	bucketFillBytes: 32 * MIB,
	/**
	* How often a member checks that the bucket still belongs to its cluster. The leader also does so before it deletes.
	*/
	bucketOwnerCheckMs: 6e5,
	/** The time between two rounds of collection, and how often the leader checks whether one is due. */
	bucketRoundMs: 108e5,
	bucketCollectEveryMs: 6e4,
	/** A journal with this many segments is replaced by a checkpoint, whose parts each have about this many blobs. */
	bucketJournalSegments: 4096,
	bucketCheckpointPartBlobs: 5e4,
	/** One round rewrites at most this many sparse packs, with at most this many blobs. */
	bucketRepackedPacks: 4096,
	bucketRepackedBlobs: 2e5
};
// \0@oxc-project+runtime@0.156.0/helpers/esm/usingCtx.js
function _usingCtx() {
	var r = "function" == typeof SuppressedError ? SuppressedError : function(r, e) {
		var n = Error();
		return n.name = "SuppressedError", n.error = r, n.suppressed = e, n;
	}, e = {}, n = [];
	function using(r, e) {
		if (null != e) {
			if (Object(e) !== e) throw new TypeError("using declarations can only be used with objects, functions, null, or undefined.");
			if (r) var o = e[Symbol.asyncDispose || Symbol["for"]("Symbol.asyncDispose")];
			if (void 0 === o && (o = e[Symbol.dispose || Symbol["for"]("Symbol.dispose")], r)) var t = o;
			if ("function" != typeof o) throw new TypeError("Object is not disposable.");
			t && (o = function o() {
				try {
					t.call(e);
				} catch (r) {
					return Promise.reject(r);
				}
			}), n.push({
				v: e,
				d: o,
				a: r
			});
		} else r && n.push({
			d: e,
			a: r
		});
		return e;
	}
	return {
		e,
		u: using.bind(null, !1),
		a: using.bind(null, !0),
		d: function d() {
			var o, t = this.e, s = 0;
			function next() {
				for (; o = n.pop();) try {
					if (!o.a && 1 === s) return s = 0, n.push(o), Promise.resolve().then(next);
					if (o.d) {
						var r = o.d.call(o.v);
						if (o.a) return s |= 2, Promise.resolve(r).then(next, err);
					} else s |= 1;
				} catch (r) {
					return err(r);
				}
				if (1 === s) return t !== e ? Promise.reject(t) : Promise.resolve();
				if (t !== e) throw t;
			}
			function err(n) {
				return t = t !== e ? new r(n, t) : n, next();
			}
			return next();
		}
	};
}
// node/blobs/trees/tree-of-folder.ts
const KIB = 1024;
/** The number of large files that are read concurrently. */
const READS_AT_ONCE = 4;
const CHUNK_BYTES = KIB * KIB;
/**
* Small files are read synchronously, so hashing yields to the event loop after this many bytes. Each file counts
* `FILE_COST_BYTES` more than its size.
*/
const BYTES_PER_TURN = 2 * KIB * KIB;
const FILE_COST_BYTES = 32 * KIB;
/**
* Hashes the scanned files and builds their tree.
* @throws Rejection `invalidTree` for an entry that a tree cannot contain, for a file that changes while it is read and
*   for a hard link to one that `owner` may not read, `tooLarge` beyond the limits of trees
*/
async function treeOf(scanned, options = {}) {
	const hashed = await hashEntries(scanned, options);
	return {
		...buildTree(hashed.entries, await digester(options.digestFunction ?? "sha256")),
		...hashed
	};
}
/**
* Hashes the scanned files. The entries keep their order.
* @throws as `treeOf`
*/
async function hashEntries(scanned, options = {}) {
	const { digestFunction: by = "sha256", owner = null, holder = new HeldFiles(), expectAt, known, onHashed } = options;
	const found = await collectEntries(scanned);
	const digestOf = await digester(by);
	const files = /* @__PURE__ */ new Map();
	/** The digests by the position of their entry. */
	const digests = Array.from({ length: found.length });
	const checkOf = ({ path, source }) => (file) => {
		expectAt?.(file, source);
		if (owner !== null) expectReadable(file, path, owner);
	};
	/** Records the digest of a file. `bytes` is the content of a small file that was just read, or null. */
	const add = (at, { source }, digest, bytes) => {
		digests[at] = digest;
		if (!files.has(digest.hash)) files.set(digest.hash, {
			digest,
			source,
			bytes: bytes && holder.keep(digest, bytes)
		});
		onHashed?.();
	};
	const addRead = (at, file, digest, bytes) => {
		if (digest.size !== file.size) throw invalidTreeError(`${file.path} changed while it was read`);
		known?.addFile(file, digest);
		add(at, file, digest, bytes);
	};
	const large = [];
	let work = 0;
	for (const [at, file] of found.entries()) {
		if (file.kind !== "file") continue;
		const remembered = known?.ofFile(file);
		if (remembered !== void 0) add(at, file, remembered, null);
		else if (file.size > BLOB_LIMITS.shortBytes) large.push({
			at,
			file
		});
		else {
			const bytes = readInto(holder.room(file.size + 1), file.source, checkOf(file));
			addRead(at, file, digestOf(bytes), bytes);
			if ((work += file.size + FILE_COST_BYTES) < BYTES_PER_TURN) continue;
			work = 0;
			await holder.pause();
		}
	}
	const buffers = [];
	await forEachAtOnce(large, READS_AT_ONCE, async ({ at, file }) => {
		const buffer = buffers.pop() ?? Buffer.allocUnsafeSlow(CHUNK_BYTES);
		addRead(at, file, await digestOfFile(file.source, by, buffer, checkOf(file)), null);
		buffers.push(buffer);
	});
	let bytes = 0;
	const entries = found.map((entry, at) => {
		if (entry.kind !== "file") return entry;
		const { path, size, executable, mode } = entry;
		const digest = digests[at];
		assert(digest !== void 0, "all files are hashed");
		bytes += size;
		return {
			kind: "file",
			path,
			digest,
			executable,
			mode
		};
	});
	return {
		files,
		bytes,
		entries
	};
}
/**
* Collects all entries before the first file is read: reading half a million files takes minutes, counting them
* seconds.
*/
async function collectEntries(scanned) {
	const all = [];
	const collect = (entry) => {
		if (entry.kind === "other") throw invalidTreeError(`${entry.path} is ${entry.what}: a tree can contain only files, folders and symbolic links`);
		if (all.length === LIMITS.treeEntries) throw tooMany();
		all.push(entry);
	};
	if (Symbol.asyncIterator in scanned) for await (const entry of scanned) collect(entry);
	else for (const entry of scanned) collect(entry);
	return all;
}
/**
* The flags for opening an output. A process that the job left behind may have replaced the file with a link, which
* must not be followed, or with a FIFO, which must not block.
*/
const READ_ONLY = constants.O_RDONLY | constants.O_NOFOLLOW | constants.O_NONBLOCK;
/**
* Checks that the user may read a file, because a user can link to a file without that permission. The open file is
* checked, because its path may lead to another one by now.
* @throws Rejection `invalidTree`
*/
function expectReadable(file, path, user) {
	const { nlink, uid, mode } = fstatSync(file);
	if (nlink === 1 || uid === user || (mode & constants.S_IROTH) !== 0) return;
	throw invalidTreeError(`${path} is a hard link to a file of another user that is not world-readable`);
}
/**
* Reads a file into `room`, and returns the part that was filled.
* @param room must be one byte larger than the file should be
* @param check throws if the open file must not be read
*/
function readInto(room, path, check) {
	const file = openSync(path, READ_ONLY);
	try {
		check(file);
		let length = 0;
		let read = 0;
		do {
			read = readSync(file, room, length, room.length - length, null);
			length += read;
		} while (read > 0 && length < room.length - 1);
		return room.subarray(0, length);
	} finally {
		closeSync(file);
	}
}
async function digestOfFile(path, by, buffer, check) {
	try {
		var _usingCtx$1 = _usingCtx();
		const state = await blobHash(by);
		const file = _usingCtx$1.a(await open(path, READ_ONLY));
		check(file.fd);
		for (let size = 0;;) {
			const { bytesRead } = await file.read(buffer, 0, buffer.length, null);
			if (bytesRead === 0) return {
				function: by,
				hash: state.digest(),
				size
			};
			state.update(buffer.subarray(0, bytesRead));
			size += bytesRead;
		}
	} catch (_) {
		_usingCtx$1.e = _;
	} finally {
		await _usingCtx$1.d();
	}
}
function tooMany() {
	const { treeEntries: value } = LIMITS;
	return new Rejection("tooLarge", `the folder contains more than ${value} files, folders and links`, { limit: {
		name: "treeEntries",
		value
	} });
}
/** The maximum total size of the small files that are held in memory for the puts that follow. */
const KEPT_BYTES = 4194304;
const BUFFER_BYTES_MAX = 1048576;
/**
* Keeps small files in memory until they total `KEPT_BYTES`. The buffers start small and grow, because most jobs have
* few outputs.
*/
var HeldFiles = class {
	#left = KEPT_BYTES;
	#free = /* @__PURE__ */ new Uint8Array();
	#nextBytes = 0;
	room(size) {
		if (this.#free.length < size) {
			this.#nextBytes = Math.max(size, Math.min(this.#nextBytes * 4, BUFFER_BYTES_MAX));
			this.#free = new Uint8Array(this.#nextBytes);
		}
		return this.#free.subarray(0, size);
	}
	keep(_digest, bytes) {
		if (bytes.length > this.#left) return null;
		this.#left -= bytes.length;
		this.#free = this.#free.subarray(bytes.length);
		return bytes;
	}
	async pause() {
		await setImmediate();
	}
};
// src/client/http/client-error.ts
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
// node/blobs/bytes/blob-batch.ts
/**
* Collects small blobs, or the files that contain them, for one read or write. The items of a batch share its syncs and
* its round trips to other machines.
*/
var BlobBatch = class {
	items = [];
	#limits;
	#bytes = 0;
	constructor(limits = BLOB_LIMITS) {
		this.#limits = limits;
	}
	/**
	* Adds an item. If it does not fit, it begins the next batch, and the full batch is returned; otherwise returns null.
	*/
	add(item, size) {
		const { batchBlobs, batchBytes } = this.#limits;
		const isFull = this.items.length === batchBlobs || this.#bytes + size > batchBytes && this.items.length > 0;
		const full = isFull ? this.items : null;
		if (isFull) {
			this.items = [];
			this.#bytes = 0;
		}
		this.items.push(item);
		this.#bytes += size;
		return full;
	}
};
/** Divides items, in their order, into batches within the limits. A larger item is a batch of its own. */
function* inBatches(items, sizeOf, limits) {
	const batch = new BlobBatch(limits);
	for (const item of items) {
		const full = batch.add(item, sizeOf(item));
		if (full !== null) yield full;
	}
	if (batch.items.length > 0) yield batch.items;
}
// node/client/upload-folder.ts
/** The number of concurrent requests. */
const SENT_AT_ONCE$1 = {
	batches: 4,
	singles: 8
};
/** The number of digests per request, which stays well within the size limit of a body. */
const NAMES_AT_ONCE = Math.min(5e3, LIMITS.blobNames);
/** Uploads the blobs of one or more trees that the cluster lacks. */
async function sendMissing(client, trees, options = {}) {
	const { onSent: _, ...call } = options;
	await sendBlobs(client, await findMissing(client, trees, call), options);
}
/** Uploads the given blobs: small ones in batches, and the others with one request each. */
async function sendBlobs(client, missing, { onSent = () => void 0, ...call } = {}) {
	const files = missing.files.map(fileUpload);
	const directories = missing.directories.map(folderUpload);
	let sent = 0;
	if (files.length + directories.length > 0) onSent(sent, files.length + directories.length);
	const send = async (some) => {
		const [first] = some;
		if (first !== void 0 && !fitsBatch(first)) await putSingle(client, first, call);
		else await putBatch(client, some, call);
		sent += some.length;
		onSent(sent, files.length + directories.length);
	};
	for (const uploads of [files, directories]) {
		const batched = uploads.filter(fitsBatch);
		const single = uploads.filter((one) => !fitsBatch(one));
		await forEachAtOnce(inBatches(batched, ({ digest }) => digest.size), SENT_AT_ONCE$1.batches, send);
		await forEachAtOnce(single, SENT_AT_ONCE$1.singles, (one) => send([one]));
	}
}
function fitsBatch({ digest: { size } }) {
	return size > 0 && size <= LIMITS.batchedBlobBytes;
}
async function putSingle(client, { digest, whole }, call) {
	await client.blobs.put(digest.hash, await whole(), {
		...call,
		onSent() {}
	});
}
async function putBatch(client, some, call) {
	await putBlobsFromMemory(client, some.map(({ digest, bytes }) => ({
		digest,
		bytes: bytes()
	})), call);
}
/**
* Uploads small blobs that are already in memory, with one request.
* @throws Rejection `hashMismatch`
*/
async function putBlobsFromMemory(client, blobs, call) {
	if (blobs.some(({ digest, bytes }) => bytes.length !== digest.size)) throw changed();
	const names = await client.blobs.putAll(blobs.map(({ bytes }) => bytes), call);
	if (blobs.some(({ digest }, at) => names[at] !== formatName(digest))) throw changed();
}
function changed() {
	return new Rejection("hashMismatch", "a file changed while it was being uploaded");
}
/** Returns the blobs of the trees that the cluster lacks, by asking it about every blob. */
async function findMissing(client, trees, call) {
	return selectBlobs(trees, await missingHashes(client, [...trees.files.values(), ...trees.directories.values()].map(({ digest }) => digest), call));
}
function selectBlobs({ files, directories }, hashes) {
	return {
		files: hashes.flatMap((hash) => files.get(hash) ?? []),
		directories: hashes.flatMap((hash) => directories.get(hash) ?? [])
	};
}
/** Returns the hashes of the blobs that the cluster lacks, without duplicates. */
async function missingHashes(client, blobs, call) {
	const missing = /* @__PURE__ */ new Set();
	for (let from = 0; from < blobs.length; from += NAMES_AT_ONCE) {
		const names = blobs.slice(from, from + NAMES_AT_ONCE).map(formatName);
		for (const name of await client.blobs.missing(names, call)) missing.add(parseName(name).hash);
	}
	return [...missing];
}
function fileUpload({ digest, source, bytes }) {
	return {
		digest,
		bytes: () => bytes ?? readFileSync(source),
		whole: () => openAsBlob(source)
	};
}
function folderUpload({ digest, bytes }) {
	return {
		digest,
		bytes: () => bytes,
		whole: async () => new Blob([bytes])
	};
}
// node/client/upload-tree.ts
/** The number of batches that may be in flight while the next one is read. */
const SENT_AT_ONCE = 3;
/**
* Builds a tree from the scanned entries, and uploads the blobs that the cluster lacks. Small files are sent while the
* next files are read, so each is read only once, into a few reused buffers.
* @returns the name of the root, as `sha256:…`
* @throws what `treeOf` and `sendMissing` throw
*/
async function uploadTree(client, scanned, { onSent = () => void 0, known, ...call } = {}) {
	let sent = 0;
	const holder = new SentBatches(async (files) => {
		const missing = new Set(await client.blobs.missing(files.map(({ digest }) => formatName(digest)), call));
		const lacking = files.filter(({ digest }) => missing.has(formatName(digest)));
		if (lacking.length === 0) return;
		await putBlobsFromMemory(client, lacking, call);
		sent += lacking.length;
		onSent(sent, null);
	});
	const { root, files, directories } = await treeOf(scanned, {
		holder,
		known
	}).catch(async (error) => {
		await holder.settled();
		throw error;
	});
	await holder.settled();
	await holder.pause();
	const rest = new Map([...files].filter(([hash]) => !holder.passedOn.has(hash)));
	const before = sent;
	await sendMissing(client, {
		files: rest,
		directories
	}, {
		...call,
		onSent: (more, of) => onSent(before + more, before + of)
	});
	return formatName(root);
}
/**
* Collects small files in buffers that have the format of a batch upload, and sends each batch when it is full. The
* last batch is not sent: its files stay in memory, and `uploadTree` sends them with the remaining blobs.
*/
var SentBatches = class {
	/** The hashes of the files that were passed to `send`. Their memory is reused. */
	passedOn = /* @__PURE__ */ new Set();
	#send;
	#sending = /* @__PURE__ */ new Set();
	#errors = [];
	#spare = [];
	#buffer = Buffer.allocUnsafeSlow(BLOB_LIMITS.batchBytes);
	#used = 0;
	#files = [];
	constructor(send) {
		this.#send = send;
	}
	room(size) {
		if (this.#used + 4 + size > this.#buffer.length || this.#files.length === BLOB_LIMITS.batchBlobs) this.#passOn();
		return new Uint8Array(this.#buffer.buffer, this.#used + 4, size);
	}
	keep(digest, bytes) {
		if (bytes.length === 0) return bytes;
		this.#used = this.#buffer.writeUInt32BE(bytes.length, this.#used) + bytes.length;
		this.#files.push({
			digest,
			bytes
		});
		return bytes;
	}
	/**
	* Waits until few enough batches are in flight.
	* @throws the error of a failed batch
	*/
	async pause() {
		await setImmediate();
		while (this.#sending.size > SENT_AT_ONCE) await Promise.race(this.#sending);
		if (this.#errors.length > 0) throw this.#errors[0];
	}
	async settled() {
		await Promise.all(this.#sending);
	}
	#passOn() {
		const buffer = this.#buffer;
		const files = this.#files;
		for (const { digest } of files) this.passedOn.add(digest.hash);
		const sending = this.#send(files).then(() => this.#spare.push(buffer), (error) => this.#errors.push(error)).then(() => this.#sending.delete(sending));
		this.#sending.add(sending);
		this.#buffer = this.#spare.pop() ?? Buffer.allocUnsafeSlow(BLOB_LIMITS.batchBytes);
		this.#used = 0;
		this.#files = [];
	}
};
/**
* Returns the outputs of an attempt, with a rejection if the attempt has not ended or its outputs were not kept. The
* field `outputs` alone does not distinguish these cases from an attempt without outputs.
* @param wanted the number of the attempt; default: the last, which is the result only once the job has ended
*/
function attemptOutputs({ id, attempts, finalAt }, wanted) {
	const attempt = attempts.findLast((candidate) => wanted === void 0 || candidate.attempt === wanted);
	const outputs = attempt?.outputs ?? null;
	if ((wanted === void 0 ? finalAt : attempt?.endedAt) === null) return {
		outputs,
		state: "pending",
		rejection: new Rejection("wrongState", `job ${id} has not ended`)
	};
	if (outputs !== null || attempt === void 0 || !mayHaveLostOutputs(attempt)) return {
		outputs,
		state: "known"
	};
	return {
		outputs,
		state: "notKept",
		rejection: new Rejection("gone", `attempt ${attempt.attempt} of job ${id} has no stored outputs: ${attempt.reason ?? attempt.state}`)
	};
}
function mayHaveLostOutputs({ state, reason, startedAt, exitCode, signal }) {
	if (state === "lost" || state === "preempted" || reason?.includes("its outputs could not be kept")) return true;
	return (state === "cancelled" || state === "timedOut") && startedAt !== null && exitCode === null && signal === null;
}
// node/client/stored-content.ts
/**
* How many consecutive tries may receive no bytes before a download fails. Four tries outlast three failed nodes, which
* is the most that a cluster of seven voters survives.
*/
const DOWNLOAD_TRIES = 4;
/**
* Downloads a blob, and continues at the same byte if a connection breaks. A node also breaks the connection when it
* finds damaged bytes, so the joined parts are verified here.
* @param open requests the blob from an offset
* @throws Rejection `hashMismatch` at the end if the SHA-256 is not the expected one
*/
async function* downloadBlob(expected, open) {
	const hasher = createHash("sha256");
	let received = 0;
	for (let tries = 1;; tries += 1) {
		const chunks = await open(received);
		try {
			for await (const chunk of chunks) {
				received += chunk.length;
				tries = 0;
				hasher.update(chunk);
				yield chunk;
			}
			break;
		} catch (error) {
			if (!(error instanceof UnreachableError) || tries >= DOWNLOAD_TRIES) throw error;
		}
	}
	if (hasher.digest("hex") !== expected) throw new Rejection("hashMismatch", "the received bytes do not match the hash");
}
// node/client/write-tree.ts
/** The number of files that are downloaded at the same time. */
const READ_AT_ONCE = 8;
/**
* Writes files, folders and links into an empty folder. Links come last, so that no write can follow a link.
* @param items the entries, with each folder before its contents
* @param read returns the content and the permissions of a file
*/
async function writeTree(folder, items, read, onWritten) {
	const links = [];
	async function* files() {
		for await (const item of items) {
			for (const name of item.path.split("/")) checkName(name);
			if (item.kind === "file") yield item;
			else if (item.kind === "symlink") links.push(item);
			else await mkdir(join(folder, item.path), { recursive: true });
			if (item.kind !== "file") onWritten();
		}
	}
	const write = async (item) => {
		const { bytes, mode } = await read(item);
		await writeFile(join(folder, item.path), bytes, {
			flag: "wx",
			mode
		});
		onWritten();
	};
	const source = files();
	const writing = /* @__PURE__ */ new Set();
	const track = (item) => {
		const written = write(item).finally(() => writing.delete(written));
		writing.add(written);
		return written;
	};
	try {
		await Readable.from(source).forEach(track, { concurrency: READ_AT_ONCE });
	} finally {
		await source.return();
		await Promise.allSettled(writing);
	}
	for (const { path, target = "" } of links) await symlink(target, join(folder, path));
}
/**
* Returns the permissions for a new file, from which the system then removes the bits of the umask.
* @param mode the stored mode, or null for the default
*/
function permissionsOf(executable, mode) {
	if (mode !== null) return mode & 511;
	return executable ? 511 : 438;
}
/**
* Returns a reference to the outputs of a job. It pins the attempt, because a retry may start during the download.
* @throws Rejection `wrongState` if the job or the attempt has not ended, `gone` if its outputs were not kept
*/
function outputsOf(client, job, wanted) {
	const found = attemptOutputs(job, wanted);
	if (found.state !== "known") throw found.rejection;
	const attempt = wanted ?? job.attempts.at(-1)?.attempt;
	return {
		client,
		id: job.id,
		query: attempt === void 0 ? {} : { attempt }
	};
}
async function writeOutputs({ client, id, query }, { folder, onWritten = () => void 0, only, ...call }) {
	async function* items() {
		for await (const item of client.jobs.allOutputs(id, query, call)) if (only === void 0 || item.path === only || only.startsWith(`${item.path}/`)) yield item;
	}
	const read = async (item) => ({
		bytes: await readOutput({
			client,
			id,
			query
		}, item, call),
		mode: outputPermissionsOf(item)
	});
	await writeTree(folder, items(), read, onWritten);
}
/** Opens an output file. If its hash is known, an interrupted download can continue at another node. */
async function readOutput({ client, id, query }, { path, hash }, call) {
	const open = (offset) => client.jobs.output(id, path, query, {
		...call,
		offset
	});
	return hash === void 0 ? await open(0) : downloadBlob(hash, open);
}
/** Returns the permissions with which a downloaded output file is created. */
function outputPermissionsOf({ executable = false, mode } = {}) {
	return permissionsOf(executable, mode === void 0 ? null : Number.parseInt(mode, 8));
}
// node/client/usage-error.ts
/** An invalid use of the command line, which ends the program with exit code 2. */
var UsageError = class extends Error {
	name = "UsageError";
	code;
	/** What to type instead. */
	next;
	constructor(message, next = null, code = "usage") {
		super(message);
		this.next = next;
		this.code = code;
	}
};
// node/client/write-whole.ts
/**
* Creates a folder with the content that `fill` writes, completely or not at all.
* @throws UsageError if the path exists
*/
async function makeFolderAtomically(path, fill) {
	if (await lstat(path).catch(() => null) !== null) throw new UsageError(`${path} already exists`, "specify a folder that does not exist yet");
	const part = partOf(path);
	await mkdir(part).catch(errorAbout(path));
	try {
		await fill(part);
		await rename(part, resolve(path));
	} catch (error) {
		await rm(part, {
			recursive: true,
			force: true
		});
		throw error;
	}
}
/** Returns a unique hidden path beside the given one, and therefore on the same file system. */
function partOf(path) {
	return join(dirname(resolve(path)), `.quorate-${randomUUID()}.part`);
}
/** Returns a handler that throws a system error with the path that the user gave, instead of the temporary one. */
function errorAbout(path) {
	return (error) => {
		if (error instanceof Error && "syscall" in error) throw Object.assign(error, { path });
		throw error;
	};
}
// node/client/files.ts
/**
* Uploads the files of a folder that the cluster lacks, with their permissions. Symbolic links are not followed.
* @returns the `rootDigest` for the `inputs` of a job
* @throws an error with the `code` `invalidTree` or `tooLarge`, an error of the file system or one of the client
*/
async function uploadFolder(client, folder, { ignore = "nothing", signal, ...others } = {}) {
	refuseUnknownOptions(others);
	const call = signal === void 0 ? {} : { signal };
	return await uploadTree(client, scanFolder(folder, {
		ignore,
		...call
	}), call);
}
/**
* Creates a folder with the output files of a job, completely or not at all. Missing folders above it are created too.
* @throws an error with the `code` `wrongState` if the job has not ended, or `gone` if its outputs were not kept; an
* error if the folder exists, an error of the file system or one of the client
*/
async function downloadOutputs(client, job, folder, { attempt, ...call } = {}) {
	const outputs = outputsOf(client, await client.jobs.get(job, call), attempt);
	await mkdir(dirname(folder), { recursive: true });
	await makeFolderAtomically(folder, (part) => writeOutputs(outputs, {
		folder: part,
		...call
	}));
}
export { downloadOutputs, uploadFolder };
