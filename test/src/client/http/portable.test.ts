import { describe, expect, it, onTestFinished } from 'vitest';
import { decodeBase64, randomKey } from '../../../../src/client/http/portable.ts';

describe('base64', () => {
  const bytes = Uint8Array.from({ length: 256 }, (_, byte) => byte);
  const text = Buffer.from(bytes).toString('base64');

  it('is decoded with the built-in function of the platform', () => {
    expect(decodeBase64(text)).toEqual(bytes);
  });

  it('is decoded without a built-in function', () => {
    const builtIn = Object.getOwnPropertyDescriptor(Uint8Array, 'fromBase64') ?? {};
    onTestFinished(() => void Object.defineProperty(Uint8Array, 'fromBase64', builtIn));
    Object.defineProperty(Uint8Array, 'fromBase64', { value: undefined, configurable: true });
    expect(decodeBase64(text)).toEqual(bytes);
  });
});

describe('a key', () => {
  it('is different each time, and valid in a header', () => {
    const keys = Array.from({ length: 100 }, randomKey);
    expect(new Set(keys).size).toBe(100);
    for (const key of keys) expect(key).toMatch(/^[0-9a-f]{32}$/);
  });
});
