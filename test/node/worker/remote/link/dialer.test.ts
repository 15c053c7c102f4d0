import { expect, it, onTestFinished, vi } from 'vitest';
import { Dialer, MemberBusy } from '../../../../../node/worker/remote/link/dialer.ts';
import { MemberAddresses } from '../../../../../node/worker/remote/link/member-addresses.ts';

function connection() {
  const closed = new AbortController();
  return { signal: closed.signal, close: () => closed.abort() };
}

/** No attempt ends unless the test ends it. */
function dialing(urls = ['http://one.test']) {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const attempts: PromiseWithResolvers<ReturnType<typeof connection>>[] = [];
  const addresses = new MemberAddresses(() => 0, { urls, env: {} });
  const open = () => (attempts[attempts.length] = Promise.withResolvers<ReturnType<typeof connection>>()).promise;
  const dialer = new Dialer({ addresses, open, failed() {}, signal: new AbortController().signal });
  dialer.reset();
  return { dialer, attempts, addresses, next: dialer.next() };
}

it('makes eight attempts in the last 4 s of a lease although none is answered, and then slows down', async () => {
  const { attempts } = dialing();
  await vi.advanceTimersByTimeAsync(4_000);
  expect(attempts.length).toBeGreaterThanOrEqual(8);
  await vi.advanceTimersByTimeAsync(30_000);
  expect(attempts.length).toBeLessThan(35);
});

it('continues with the connection that has replaced the first, and closes one that it does not need', async () => {
  const { dialer, attempts, addresses, next } = dialing(['http://one.test', 'http://two.test']);
  await vi.advanceTimersByTimeAsync(2_000);
  const opened = [connection(), connection(), connection()];
  opened.forEach((one, at) => attempts[at]!.resolve(one));
  expect(await next).toBe(opened[0]);
  expect(addresses.current.base).toBe('http://one.test');
  expect(dialer.hasOthers).toBe(true);
  expect(await dialer.next()).toBe(opened[1]);
  expect(addresses.current.base).toBe('http://two.test');
  await vi.advanceTimersByTimeAsync(5_000);
  expect(opened.map(({ signal }) => signal.aborted)).toEqual([false, false, true]);
});

it('pauses when a member asks for it', async () => {
  const { attempts } = dialing();
  await vi.advanceTimersByTimeAsync(600);
  attempts.splice(0)[0]!.reject(new MemberBusy('busy', 4));
  await vi.advanceTimersByTimeAsync(2_900);
  expect(attempts).toEqual([]);
});
