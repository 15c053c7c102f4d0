import { describe, expect, it } from 'vitest';
import { Memo } from '../../../src/base/memo.ts';

describe('Memo', () => {
  it('computes a value once, and is cleared when it is full', () => {
    const memo = new Memo<object>(2);
    const first = memo.get('a', () => ({}));
    expect(memo.get('a', () => ({}))).toBe(first);
    memo.get('b', () => ({}));
    expect(memo.get('a', () => ({}))).toBe(first);
    memo.get('c', () => ({}));
    expect(memo.get('a', () => ({}))).not.toBe(first);
  });
});
