import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { encodedForms, IDENTITY_TOKEN_START, MaskedTexts, SecretMask } from '../../../node/platform/secret-mask.ts';
import { MASKED_BYTES_MIN } from '../../../src/access/secret.ts';
import { LIMITS } from '../../../src/base/limits.ts';

const TOKEN = 'correct horse/battery+staple?';

/** Returns the masked output for these chunks. */
function mask(values: readonly string[], ...pieces: readonly (string | Buffer)[]): string {
  const masked = new SecretMask(new MaskedTexts(values));
  const released = pieces.map((piece) => Buffer.from(masked.push(Buffer.from(piece))));
  return Buffer.concat([...released, masked.end()]).toString('latin1');
}

const base64 = (text: string) => Buffer.from(text).toString('base64');

describe('a secret in an output', () => {
  it.each([
    ['as it is', TOKEN, 'a *** b'],
    ['twice', `${TOKEN}, ${TOKEN}`, 'a ***, *** b'],
    ['in a URL', encodeURIComponent(TOKEN), 'a *** b'],
    ['within JSON', JSON.stringify({ TOKEN }), 'a {"TOKEN":"***"} b'],
  ])('is masked %s', (_how, text, result) => {
    expect(mask([TOKEN], `a ${text} b`)).toBe(result);
  });

  it('is masked in base64 at any position of the encoded text, except for shared characters', () => {
    for (const before of ['', 'u', 'u:', 'us:']) {
      for (const after of ['', '\n', '!?']) {
        const text = base64(before + TOKEN + after);
        const result = mask([TOKEN], text);
        expect(result).toMatch(/^.{0,4}\*\*\*.{0,6}$/);
        expect(mask([TOKEN], text.replaceAll('+', '-').replaceAll('/', '_'))).toMatch(/^.{0,4}\*\*\*.{0,6}$/);
      }
    }
  });

  it('is masked once, however long it is, and also across the line breaks of base64', () => {
    const long = Array.from({ length: 300 }, (_, i) => String.fromCharCode(33 + ((i * 7 + i ** 2) % 90))).join('');
    expect(mask([long], `a ${long} b`)).toBe('a *** b');
    const wrapped = base64(long).replaceAll(/.{76}/g, '$&\n');
    expect(mask([long], wrapped)).toMatch(/^(\*\*\*\n?)+.{0,3}$/);
  });

  it.each(['\n', '\r\n'])('is masked in base64 wherever the line break %j is', (lineBreak) => {
    const text = base64(TOKEN).slice(0, -2);
    for (let at = 1; at < text.length; at += 1) {
      const wrapped = text.slice(0, at) + lineBreak + text.slice(at);
      const result = mask([TOKEN], wrapped);
      expect(result.replace(lineBreak, '')).toMatch(/^.{0,3}\*\*\*$/);
      expect(mask([TOKEN], ...wrapped.split(''))).toBe(result);
    }
  });

  it('is masked line by line, except for short lines', () => {
    const key = '-----BEGIN KEY-----\nc29tZSBieXRlcw\n}\n-----END KEY-----\n';
    expect(mask([key], key)).toBe('***\n***\n}\n***\n');
    expect(mask([key], key.replaceAll('\n', '\r\n'))).toBe('***\r\n***\r\n}\r\n***\r\n');
  });

  it('is masked in the base64 of one of its lines', () => {
    expect(mask([`another line\n${TOKEN}\n`], base64(`u:${TOKEN}`))).toMatch(/^.{0,3}\*\*\*.{0,3}$/);
  });

  it('is masked although another one has the same prefix', () => {
    expect(mask(['password', 'password-of-root'], 'password-of-root password-of-ro')).toBe('*** ***-of-ro');
    expect(mask(['aaaaaaab'], 'aaaaaaaaaaaaab')).toBe('aaaaaa***');
  });

  it('is masked among many that begin alike, and among many that do not', () => {
    const lines = Array.from({ length: 500 }, (_, n) => [`same-${n}-end`, `${n}-${n}-other`]).flat();
    expect(mask([lines.join('\n')], `${lines.join(' ')} same-500-end`)).toBe(`${'*** '.repeat(1000)}same-500-end`);
  });

  it('is masked however the output is divided, and nothing else is changed', async () => {
    const secret = fc.string({ minLength: 8, maxLength: 150, unit: fc.constantFrom('a', 'b', 'ü', '/') });
    const noise = fc.string({ maxLength: 20, unit: fc.constantFrom('a', 'b', '/', '\n', 'Y', '=') });
    const parts = fc.array(fc.tuple(noise, fc.constantFrom('plain', 'base64', 'url', 'none')), { maxLength: 8 });
    await fc.assert(
      fc.property(secret, parts, fc.array(fc.nat(400), { maxLength: 12 }), (value, written, cuts) => {
        const forms = { plain: value, base64: base64(value), url: encodeURIComponent(value), none: '' };
        const output = Buffer.from(written.map(([before, form]) => before + forms[form as 'plain']).join(''));
        const borders = [0, ...cuts.filter((cut) => cut < output.length).toSorted((a, b) => a - b), output.length];
        const pieces = borders.slice(1).map((end, i) => output.subarray(borders[i], end));
        const result = mask([value], ...pieces);
        expect(result).toBe(mask([value], output));
        expect(result).not.toContain(Buffer.from(value).toString('latin1'));
        if (!result.includes('***')) expect(result).toBe(output.toString('latin1'));
      }),
    );
  });
});

describe('an identity token in an output', () => {
  const header = Buffer.from('{"alg":"ES256","typ":"JWT","kid":"1"}').toString('base64url');

  it('is masked up to its end, however the output is divided', () => {
    const output = Buffer.from(`"${header}.Y2xhaW1z.c2ln-_" eyJhbGciOiJub25lIn0. ${header}.YQ.Yg`);
    for (let cut = 0; cut <= output.length; cut += 1) {
      const masked = new SecretMask(new MaskedTexts([], [IDENTITY_TOKEN_START]));
      const pieces = [masked.push(output.subarray(0, cut)), masked.push(output.subarray(cut)), masked.end()];
      expect(Buffer.concat(pieces).toString()).toBe('"***" eyJhbGciOiJub25lIn0. ***');
    }
  });

  it('holds back no more than the longest token', () => {
    const masked = new SecretMask(new MaskedTexts([], [IDENTITY_TOKEN_START]));
    expect(masked.push(Buffer.from(header.padEnd(LIMITS.identityTokenLength + 2, 'x'))).toString()).toBe('***xx');
  });
});

describe('the token of a job without secrets', () => {
  it('is masked however the output is divided', () => {
    const output = Buffer.from('q qjob qjob_1_mac\nqjob_1_ma qjob_1_mac');
    for (let cut = 0; cut <= output.length; cut += 1) {
      const masked = new SecretMask(new MaskedTexts([], ['qjob_1_mac']));
      const pieces = [masked.push(output.subarray(0, cut)), masked.push(output.subarray(cut)), masked.end()];
      expect(Buffer.concat(pieces).toString()).toBe('q qjob ***\nqjob_1_ma ***');
    }
  });
});

describe('an output without secrets', () => {
  it('is returned immediately, except for what may be the start of a secret', () => {
    const masked = new SecretMask(new MaskedTexts([TOKEN]));
    const push = (text: string) => masked.push(Buffer.from(text)).toString();
    expect(push('step 1 of 2\n')).toBe('step 1 of 2\n');
    expect(push('is it correct')).toBe('is it ');
    expect(push('ed?\n')).toBe('corrected?\n');
    expect(push('correct horse')).toBe('');
    expect(masked.end().toString()).toBe('correct horse');
  });
});

describe('the masked forms of a secret', () => {
  it('are short enough to hold back, and long enough not to match unrelated text', () => {
    const lengths = new Set<number>();
    for (let length = MASKED_BYTES_MIN; length < 9000; length += length < 300 ? 1 : 61) {
      const { plain, base64 } = encodedForms('k'.repeat(length));
      for (const text of [...plain, ...base64]) lengths.add(text.length);
    }
    expect(Math.min(...lengths)).toBeGreaterThanOrEqual(MASKED_BYTES_MIN);
    expect(Math.max(...lengths)).toBeLessThanOrEqual(64);
  });
});
