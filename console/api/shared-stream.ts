const HEARTBEAT_MS = 1000;
const SILENCE_MS = 5000;

/** A message between tabs. `rank` identifies the sender's stream, and is higher for a stream that began later. */
type Message<Item> = { readonly rank: number } & (
  | { readonly kind: 'alive' | 'ended' }
  | { readonly kind: 'item'; readonly item: Item }
);

export interface SharedStream<Item> {
  /**
   * The name of the broadcast channel. Tabs that use the same name share one stream, so they must expect the same
   * items.
   */
  readonly name: string;
  readonly open: (signal: AbortSignal) => AsyncIterable<Item>;
  readonly onItem: (item: Item) => void;
  /** Called when the items begin to come from another tab. Some items may have been missed. */
  readonly onHandover: () => void;
}

/**
 * Follows a stream that all tabs share, until the signal aborts, the stream ends or fails, or the tab that owns the
 * stream falls silent.
 * With HTTP/1.1, all tabs of a browser share six connections to a host. So only the tab that began last keeps its
 * stream open, and broadcasts the items to the other tabs. Web Locks could elect that tab, but they need HTTPS.
 */
export async function followShared<Item>(
  { name, open, onItem, onHandover }: SharedStream<Item>,
  signal: AbortSignal,
): Promise<void> {
  const channel = new BroadcastChannel(name);
  const send: (message: Message<Item>) => void = channel.postMessage.bind(channel);
  const { promise: ended, resolve: end } = Promise.withResolvers<void>();
  const own = new AbortController();
  const rank = Date.now() + Math.random();
  let source = { rank, heardAt: 0 };

  async function relay(): Promise<void> {
    for await (const item of open(own.signal)) {
      if (own.signal.aborted) return;
      send({ rank, kind: 'item', item });
      onItem(item);
    }
  }
  function receive(message: Message<Item>): void {
    if (message.rank < source.rank || message.rank === rank) return;
    own.abort();
    if (message.rank > source.rank) onHandover();
    source = { rank: message.rank, heardAt: performance.now() };
    if (message.kind === 'item') onItem(message.item);
    else if (message.kind === 'ended') end();
  }
  function beat(): void {
    if (source.rank === rank) send({ rank, kind: 'alive' });
    else if (performance.now() - source.heardAt > SILENCE_MS) end();
  }
  function endIfOwn(): void {
    if (source.rank === rank) end();
  }

  channel.addEventListener('message', ({ data }) => receive(data as Message<Item>));
  signal.addEventListener('abort', () => end());
  const timer = setInterval(beat, HEARTBEAT_MS);
  beat();
  relay().then(endIfOwn, endIfOwn);
  await ended;
  if (source.rank === rank) send({ rank, kind: 'ended' });
  clearInterval(timer);
  own.abort();
  channel.close();
}
