// Writes log.zst and state-machine.json of a release. `record` runs it in a checkout of that release:
// node write-log.mjs UNPACKED_DATA RELEASE_FOLDER [EARLIER_RELEASE_FOLDER...]
import { globSync, readFileSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { constants, zstdCompressSync, zstdDecompressSync } from 'node:zlib';
import { Packr } from 'msgpackr';
import { startVitest } from 'vitest/node';

const [data, destination, ...earlierReleases] = process.argv.slice(2);

const BUILDERS = find('test/src/builders.ts');
const CODEC = find('src/state/**/codec.ts');
const { SYSTEM } = await import(find('src/**/auth.ts'));
const { LIMITS } = await import(find('src/**/base/limits.ts', 'src/limits.ts'));
const { openDatabase } = await import(find('node/platform/**/database.ts'));
const { decodeBlock } = await import(find('node/**/block-codec.ts'));
const { apply } = await import(find('src/state/apply.ts'));
const { ClusterState } = await import(find('src/state/**/state.ts'));
// Releases before 0.5 have no layers, and list all commands in one place.
const { COMMANDS, STATE_LAYERS } = await import(
  globSync('layers').length === 0 ? find('src/state/**/command.ts') : find('test/support/state-layers.ts')
);
const { LATEST_LEVEL, levelOf } = await import(find('src/state/**/cluster-level.ts'));
const { storedKind } = await import(find('src/state/**/stored-names.ts'));
const { decodeEntry, encodeEntry, encodeRecord } = await import(CODEC);

/** Only those outside the state apply loans, a deadlock's end, the deletion of the backup schedule and a worker's move. */
const TESTS = ['test/{src,layers/*}/state/**/*.test.ts', 'test/**/{lending,backup-scheduler,worker-places}.test.ts'];
/** Random histories that are stored as a whole, for what only combinations of commands show. */
const RANDOM_HISTORIES = 5;
const RANDOM_TEST = 'histories.test.ts';
/** Bytes of the records in a history. Longer ones are left out, since replaying them would take too long. */
const LONGEST_HISTORY = 2_000_000;
/** How often the time is advanced to the next timeout or expiry after the end of a history that is stored as a whole. */
const EXPIRIES = 60;

const packr = new Packr({ useRecords: false, int64AsType: 'number' });
const limitsRead = watchLimits();
const ofTests = await historiesOfTests();
const histories = [...(await logsOfNodes()), ...ofTests.map(atLatestLevel), ...ofTests.map(onlyIfNew)];
const selected = select(histories);

const params = { [constants.ZSTD_c_compressionLevel]: 22, [constants.ZSTD_c_windowLog]: 27 };
writeFileSync(join(destination, 'log.zst'), zstdCompressSync(packr.pack(selected), { params }));
const commands = sortedNames(Object.keys(COMMANDS).map(storedKind));
writeFileSync(join(destination, 'state-machine.json'), `${JSON.stringify({ commands, limits: limits() }, null, 2)}\n`);
console.log(
  `${selected.length} of ${histories.length} histories, ${selected.flatMap((one) => one.entries).length} entries`,
);

/** Files move between releases. Returns the only one that matches. */
function find(...patterns) {
  const found = globSync(patterns);
  if (found.length !== 1) throw new Error(`${found.length} files match ${patterns.join(' or ')}`);
  return resolve(found[0]);
}

function sortedNames(names) {
  return [...new Set(names)].toSorted((a, b) => (a < b ? -1 : 1));
}

function watchLimits() {
  const read = new Set();
  for (const [name, value] of Object.entries(LIMITS)) {
    const get = () => {
      read.add(name);
      return value;
    };
    Object.defineProperty(LIMITS, name, { get });
  }
  return read;
}

/** The limits that `apply` has read or that its sources name. */
function limits() {
  const sources = globSync('{src,layers/*}/state/**/*.ts').map((file) => readFileSync(file, 'utf8'));
  const named = sources.flatMap((text) => [...text.matchAll(/LIMITS\.(\w+)/g)].map(([, name]) => name));
  return Object.fromEntries(sortedNames([...limitsRead, ...named]).map((name) => [name, LIMITS[name]]));
}

/** The whole logs of the two clusters in data.tar.gz. */
async function logsOfNodes() {
  const logs = [];
  for (const name of ['one', 'n0']) {
    const options = { keys: 'view', compression: 'none', writeBufferBytes: 1 << 20, cacheBytes: 1 << 20 };
    const database = await openDatabase(join(data, name, 'log/entries'), options);
    const entries = [];
    for await (const [key, value] of database.iterator()) {
      if (key[0] !== 'e'.charCodeAt(0)) continue;
      for (const entry of decodeBlock(value).entries) {
        if (entry.kind === 'data') entries.push({ index: entry.index, entry: Buffer.from(entry.data) });
      }
    }
    await database.close();
    logs.push({ name: `the log of node ${name}`, keep: 'whole', entries });
  }
  return logs;
}

/** Everything that the release's `TESTS` apply. */
async function historiesOfTests() {
  const HISTORIES = join(data, 'histories');
  const vitest = await startVitest('test', [], {
    config: false,
    watch: false,
    reporters: ['dot'],
    include: TESTS,
    setupFiles: [join(import.meta.dirname, 'record-histories.mjs')],
    env: { BUILDERS, CODEC, HISTORIES },
    testTimeout: 600_000,
  });
  await vitest.close();
  const lines = readFileSync(HISTORIES, 'utf8').trim().split('\n');
  // Test files end in any order. The random histories come last: most only add what no other history shows.
  const byTest = Map.groupBy(
    lines.map((line) => JSON.parse(line)),
    ({ name }) => `${name.startsWith(RANDOM_TEST)} ${name}`,
  );
  const sorted = sortedNames(byTest.keys()).flatMap((test) => byTest.get(test));
  const whole = sorted.filter(({ name }) => name.startsWith(RANDOM_TEST)).slice(-RANDOM_HISTORIES);
  return sorted.map((history) => ({
    name: history.name,
    keep: whole.includes(history) ? 'whole' : 'new',
    entries: history.entries.map(({ index, entry }) => ({ index, entry: Buffer.from(entry, 'base64') })),
  }));
}

/** Most tests use a cluster of level 1. This variant of their history raises the level as soon as the cluster exists. */
function atLatestLevel({ name, keep, entries }) {
  const founding = entries.findIndex(({ entry }) => entry.includes('createCluster'));
  if (founding === -1) return { name, keep, entries };
  const { at, proposals } = decodeEntry(entries[founding].entry);
  const raise = bySystem('upgrade', 1, { kind: 'raiseLevel', level: LATEST_LEVEL });
  const entry = Buffer.from(encodeEntry({ at, proposals: [...proposals, raise] }));
  return {
    name: `${name}, at level ${LATEST_LEVEL}`,
    keep,
    entries: entries.with(founding, { ...entries[founding], entry }),
  };
}

function onlyIfNew(history) {
  return { ...history, keep: 'new' };
}

function bySystem(origin, sequence, command) {
  return { principal: SYSTEM, origin, sequence, commands: [command] };
}

/** Keeps a history up to the last entry that shows anything that no history before it has shown, in any release. */
function select(candidates) {
  const earlier = earlierReleases.flatMap((folder) =>
    packr.unpack(zstdDecompressSync(readFileSync(join(folder, 'log.zst')))),
  );
  const seen = new Set(earlier.flatMap((history) => replay(history).flatMap(({ traits }) => traits)));
  return candidates.flatMap((history) => {
    const entries = replay(history);
    if (bytesOf(entries) > LONGEST_HISTORY) return [];
    let length = history.keep === 'whole' ? entries.length : 0;
    for (const [at, { traits }] of entries.entries()) {
      if (!traits.every((trait) => seen.has(trait))) length = Math.max(length, at + 1);
      for (const trait of traits) seen.add(trait);
    }
    return length === 0 ? [] : [{ name: history.name, entries: entries.slice(0, length).map(({ stored }) => stored) }];
  });
}

/** Adds what the release computes for each entry. */
function replay({ keep, entries }) {
  const state = new ClusterState(STATE_LAYERS);
  const replayed = [];
  try {
    for (const entry of entries) replayed.push(applyTo(state, entry));
  } catch (error) {
    // Above level 1, a command of an unknown kind stops the node, and with it the history.
    if (error.code !== 'wrongVersion') throw error;
    return replayed;
  }
  return keep === 'whole' ? [...replayed, ...expire(state, entries.at(-1).index)] : replayed;
}

/** Advances the time to just before and to the moment at which something is due, again and again. */
function expire(state, last) {
  const replayed = [];
  for (let n = 0; n < EXPIRIES; n += 1) {
    const due = state.due.first();
    if (due === null) break;
    for (const at of [due.at - 1, due.at]) {
      const index = last + replayed.length + 1;
      const entry = Buffer.from(encodeEntry({ at, proposals: [bySystem('expiry', index, { kind: 'clock' })] }));
      replayed.push(applyTo(state, { index, entry }));
    }
  }
  return replayed;
}

function applyTo(state, { index, entry }) {
  const { results, changes, events } = apply(state, decodeEntry(entry), index);
  const stored = { index, entry, results, changes: changes.map(storedChange), events: events.map(storedEvent) };
  return { stored, traits: traitsOf(stored).map((trait) => JSON.stringify([levelOf(state), ...trait])) };
}

function storedChange({ table, key, value }) {
  return { table, key, record: storedRecord(table, value) };
}

/** The record in an event is stored as in a change. */
function storedEvent(event) {
  if (!(event.kind in event)) return event;
  const { [event.kind]: value, ...rest } = event;
  return { ...rest, record: storedRecord(event.kind, value) };
}

function storedRecord(table, value) {
  return value === null ? null : Buffer.from(encodeRecord(table, value));
}

function bytesOf(entries) {
  const records = entries.flatMap(({ stored }) => [...stored.changes, ...stored.events]);
  return records.reduce((sum, { record }) => sum + (record?.length ?? 0), 0);
}

/** The kinds of results, records and events of an entry, without the values that differ from one history to the next. */
function traitsOf({ entry, results, changes, events }) {
  const { proposals } = decodeEntry(entry);
  const pattern = (text) => text?.replaceAll(/[0-9a-f-]{8,}|\d+/g, '#');
  const contentOf = (record) => (record ? packr.unpack(record.subarray(1)) : null);
  // How much one entry does at most is a limit, too.
  const traits = changes.length < 100 ? [] : [['changes', changes.length]];
  for (const answer of results) {
    const proposal = proposals.find(({ origin, sequence }) => origin === answer.origin && sequence === answer.sequence);
    for (const [at, { ok, code, message, field, ...rest }] of answer.results.entries()) {
      traits.push(['result', proposal.commands[at]?.kind, ok, code, pattern(message), field, ...Object.keys(rest)]);
    }
  }
  for (const { table, record } of changes) {
    const content = contentOf(record);
    traits.push(['change', table, content?.action, content?.refused, ...Object.keys(content ?? {})]);
  }
  for (const { kind, before, claim, record } of events) {
    const content = contentOf(record);
    traits.push(['event', kind, before, claim, content?.state, pattern(content?.reason)]);
  }
  return traits;
}
