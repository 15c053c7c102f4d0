import { expect, test } from 'vitest';
import { forwardingOptions, resolverInside } from '../../../../../node/runner/isolation/network/resolver.ts';

test('a job finds a name server that listens only on the loopback interface of its machine', () => {
  const text = '# systemd-resolved\nnameserver 127.0.0.53\noptions edns0\nsearch example.com\n';
  expect(resolverInside(text)).toBe('nameserver 169.254.0.53\n# systemd-resolved\noptions edns0\nsearch example.com\n');
  // Without an entry, the loopback interface is asked.
  expect(resolverInside('')).toBe('nameserver 169.254.0.53\n');
  expect(resolverInside('nameserver 127.0.0.1\nnameserver 192.0.2.53\n')).toBeNull();
});

test('pasta forwards names only for such a server, because an old one breaks the answers of others', () => {
  expect(forwardingOptions('nameserver 127.0.0.53\n')).toEqual(['--dns-forward', '169.254.0.53']);
  expect(forwardingOptions('nameserver 192.0.2.53\n')).toEqual([]);
});
