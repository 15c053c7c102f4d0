// src/testing/statistics.ts
/** Failures end early or by a timeout, so they count only for a test that never passed. Null without samples. */
function durationOf(samples, { percentile = 50, since = 0 } = {}) {
	const recent = samples.filter(({ at }) => at >= since);
	const passed = recent.filter((sample) => sample.passed);
	const sorted = (passed.length > 0 ? passed : recent).map(({ ms }) => ms).toSorted((a, b) => a - b);
	return sorted[Math.max(Math.ceil(percentile / 100 * sorted.length) - 1, 0)] ?? null;
}
/** From 0 to 1. Null without samples. */
function successRateOf(samples, { since = 0 } = {}) {
	const recent = samples.filter(({ at }) => at >= since);
	return recent.length === 0 ? null : recent.filter(({ passed }) => passed).length / recent.length;
}
// src/testing/batching.ts
/** The part of its share of the remaining work that a worker takes, if all durations are known and if none is. */
const TAKEN = {
	known: .8,
	unknown: .5
};
/** Found with the simulator. */
const BLIND_FACTOR = 2;
/** A share of fewer start-up times is not divided further. */
const LEAST_STARTUPS = 3;
/** Failures are reported, and work is lost with a machine, a batch at a time. The longer of these is the limit. */
const LONGEST = {
	ms: 3e4,
	startups: 50
};
/** Batches shrink towards the end, so that all workers finish together and the framework starts only a few times. */
function adaptive() {
	return (queue, outlook) => {
		const { startupMs } = outlook;
		const known = queue.filter(({ samples }) => samples.length > 0).length / queue.length;
		const shareMs = shareOf(outlook);
		const blindMs = Math.min(shareMs * TAKEN.unknown, BLIND_FACTOR * Math.sqrt(shareMs * startupMs));
		const partMs = known * shareMs * TAKEN.known + (1 - known) * blindMs;
		if (shareMs <= LEAST_STARTUPS * startupMs) return fill(queue, shareMs + startupMs / 4);
		return fill(queue, Math.min(partMs, Math.max(LONGEST.ms, LONGEST.startups * startupMs)));
	};
}
/** How long the asking worker has to work if the queue is divided so that all end together. */
function shareOf({ workers, queuedMs, runningMs }) {
	let [sharing, totalMs] = [Math.max(workers - runningMs.length, 1), queuedMs];
	for (const ms of runningMs.toSorted((a, b) => a - b)) {
		if (ms >= totalMs / sharing) break;
		sharing += 1;
		totalMs += ms;
	}
	return totalMs / sharing;
}
/** The first test, then others of its group, then those of the next groups, as far as they fit. */
function fill(queue, limitMs) {
	const batch = [];
	let leftMs = limitMs;
	for (const group of Map.groupBy(queue, ({ test }) => test.group).values()) {
		const groupMs = group.reduce((sum, { expectedMs }) => sum + expectedMs, 0);
		if (batch.length > 0 && groupMs > leftMs && leftMs < limitMs / 5) continue;
		for (const item of group) {
			if (batch.length > 0 && item.expectedMs > leftMs) continue;
			batch.push(item);
			leftMs -= item.expectedMs;
		}
	}
	return batch;
}
/** Each test alone. */
function isolate() {
	return (queue) => queue.slice(0, 1);
}
/** All tests of one suite, such as a class. */
function bySuite() {
	return (queue) => queue.filter(({ test }) => test.suite === queue[0]?.test.suite);
}
function fixedSize({ size, durationMs = Infinity, lastMile = 0, ...estimate }) {
	return (queue) => {
		const batch = queue.slice(0, Math.max(Math.min(size, queue.length - lastMile), 1));
		let totalMs = 0;
		const last = batch.findIndex(({ samples, expectedMs }) => (totalMs += durationOf(samples, estimate) ?? expectedMs) > durationMs);
		return last === -1 ? batch : batch.slice(0, last + 1);
	};
}
// src/testing/report.ts
function countVerdicts(cases) {
	const counts = {
		passed: 0,
		flaky: 0,
		failed: 0,
		quarantined: 0,
		skipped: 0,
		notRun: 0
	};
	for (const { verdict } of cases) counts[verdict] += 1;
	return counts;
}
/** No schedule runs tests with these durations on so many workers in less time. */
function lowerBoundMs(durations, workers) {
	const total = durations.reduce((sum, ms) => sum + ms, 0);
	return durations.reduce((longest, ms) => Math.max(longest, ms), total / Math.max(workers, 1));
}
// src/errors.ts
var AssertionError = class extends Error {
	name = "AssertionError";
};
/** Checks an invariant of the program, never input. */
function assert(condition, message) {
	if (!condition) throw new AssertionError(message);
}
// src/testing/test.ts
/** How a case is named in messages, filters and the history. */
function qualifiedName({ suite, name }) {
	if (name === null) return suite;
	return suite === "" ? name : `${suite}#${name}`;
}
// src/testing/verdicts.ts
/** Each case of a test once, with its attempts from all runs. */
function judge(test, pool, runs, rules) {
	const common = {
		test: test.id,
		pool
	};
	if (runs.length === 0) return [{
		...common,
		suite: test.suite,
		name: test.name ?? test.id,
		verdict: "notRun",
		attempts: []
	}];
	const byName = runs.map((run) => ({
		run,
		cases: new Map(numberRepeated(run.cases).map((one) => [qualifiedName(one), one]))
	}));
	const hidesCases = test.name === null && runs.every(({ cases }) => cases.every(({ outside }) => outside));
	return Array.from(new Map(byName.flatMap(({ cases }) => [...cases])), ([key, one]) => {
		const attempts = byName.flatMap(({ run, cases }) => attemptIn(run, cases.get(key), one));
		const verdict = verdictOf(attempts, rules.passes);
		const { suite, name, file } = one;
		const isExcused = verdict === "failed" && rules.isQuarantined(test, hidesCases ? {
			suite,
			name: test.id
		} : one);
		return {
			...common,
			suite,
			name,
			...file !== void 0 && { file },
			verdict: isExcused ? "quarantined" : verdict,
			attempts
		};
	});
}
/** A failure outside of the cases has passed in a run that reports no such failure. */
function attemptIn({ batch, cases }, found, { outside }) {
	if (found === void 0) return outside && !cases.some((one) => one.outside) ? [{
		status: "passed",
		ms: 0,
		batch
	}] : [];
	const { status, ms, message, output } = found;
	return [{
		status,
		ms,
		batch,
		...message && { message },
		...output && { output }
	}];
}
function verdictOf(attempts, passes) {
	const hasPassed = attempts.some(({ status }) => status === "passed");
	if (attempts.some(({ status }) => status === "failed")) return hasPassed && passes === "any" ? "flaky" : "failed";
	return hasPassed ? "passed" : "skipped";
}
function hasFailure({ cases }) {
	return cases.some(({ status }) => status === "failed");
}
/** The second case with a name becomes `name (2)`, so that it cannot be taken for a retry of the first. */
function numberRepeated(cases) {
	const taken = new Set(cases.map(qualifiedName));
	const counts = /* @__PURE__ */ new Map();
	return cases.map((one) => {
		const key = qualifiedName(one);
		let count = (counts.get(key) ?? 0) + 1;
		while (count > 1 && taken.has(`${key} (${count})`)) count += 1;
		counts.set(key, count);
		return count === 1 ? one : {
			...one,
			name: `${one.name} (${count})`
		};
	});
}
// src/testing/divided-failures.ts
/** So many tests are named in the report of a batch. */
const NAMED_TESTS = 20;
/**
* Batches that failed without showing which test was the cause, and were divided. If all parts pass, the cause is a
* flaky test or a dependency between tests, and no test shows it.
*/
var DividedFailures = class {
	#options;
	#batches = /* @__PURE__ */ new Set();
	#lastOf = /* @__PURE__ */ new Map();
	constructor(options) {
		this.#options = options;
	}
	/** Replaces the batch that it is a part of. */
	add({ index, worker }, tasks, { problem = "it failed", output = "" }) {
		const suspects = new Map(tasks.map((task) => [task, task.runs.length]));
		const batch = {
			index,
			pool: worker.pool,
			suspects,
			problem,
			output
		};
		this.#batches.add(batch);
		for (const task of tasks) {
			const whole = this.#lastOf.get(task);
			if (whole !== void 0) this.#batches.delete(whole);
			this.#lastOf.set(task, batch);
		}
	}
	/** A case for each batch whose tests have all passed in their next run. */
	unexplained() {
		return [...this.#batches].flatMap((batch) => {
			const reruns = Array.from(batch.suspects, ([{ runs }, before]) => runs[before]);
			const passed = reruns.flatMap((run) => run === void 0 || hasFailure(run) ? [] : run.batch);
			return passed.length === reruns.length ? this.#caseOf(batch, passed.at(-1) ?? batch.index) : [];
		});
	}
	#caseOf({ index, pool, suspects, problem, output }, rerun) {
		const { passes, retries, totalRetries, isQuarantined } = this.#options;
		const tests = Array.from(suspects.keys(), ({ test }) => test);
		const mayBeFlaky = passes === "any" && retries > 0 && totalRetries !== 0 || tests.some((test) => isQuarantined(test, {
			suite: test.suite,
			name: test.name ?? test.id
		}));
		const message = `${tests.length} tests passed in smaller batches, but not together: ${problem}`;
		const names = tests.slice(0, NAMED_TESTS).map(({ id }) => id);
		if (tests.length > NAMED_TESTS) names.push(`and ${tests.length - NAMED_TESTS} more`);
		return {
			test: null,
			suite: "",
			name: "failure of a batch",
			pool,
			verdict: mayBeFlaky ? "flaky" : "failed",
			attempts: [{
				status: "failed",
				ms: 0,
				message,
				output: `${names.join("\n")}\n\n${output}`,
				batch: index
			}, {
				status: "passed",
				ms: 0,
				batch: rerun
			}]
		};
	}
};
// src/testing/estimates.ts
/** Assumed at least until something is measured. With too low a guess, the first batches would take all tests. */
const UNKNOWN_TEST_MS = 300;
/** Tests are not free even if their framework reports 0. */
const LEAST_TEST_MS = .2;
/** How much the history counts against the measurements of a run. */
const HISTORY_WEIGHT_MS = 2e3;
const STARTUP_SAMPLES = 9;
const NONE = {
	count: 0,
	ms: 0
};
/** Corrects expected durations with those of the current run, whose machines may be faster or slower. */
var Estimates = class {
	#known = {
		expectedMs: HISTORY_WEIGHT_MS,
		measuredMs: HISTORY_WEIGHT_MS
	};
	#groups = /* @__PURE__ */ new Map();
	#startups;
	#guessMs;
	#all = NONE;
	constructor(tests, startupMs) {
		this.#startups = [startupMs];
		this.#guessMs = Math.max(startupMs, UNKNOWN_TEST_MS);
		for (const { test, usualMs } of tests) if (usualMs !== null) this.#add(test, usualMs);
	}
	get startupMs() {
		return this.#startups.toSorted((a, b) => a - b)[this.#startups.length >> 1] ?? 0;
	}
	/** A new test is expected to take as long as others of its group, or else as all others. */
	expectedMs({ test, usualMs }) {
		if (usualMs !== null) return Math.max(usualMs * this.#known.measuredMs / this.#known.expectedMs, LEAST_TEST_MS);
		const groups = this.#groups.size;
		const meanMs = (groups * this.#all.ms / Math.max(this.#all.count, 1) + this.#guessMs) / (groups + 1);
		const { count, ms } = this.#groups.get(test.group) ?? NONE;
		return Math.max((ms + meanMs) / (count + 1), LEAST_TEST_MS);
	}
	noteTest({ test, usualMs }, measuredMs) {
		this.#add(test, measuredMs);
		if (usualMs === null) return;
		this.#known.expectedMs += usualMs;
		this.#known.measuredMs += measuredMs;
	}
	noteStartup(ms) {
		if (this.#startups.push(Math.max(ms, 0)) > STARTUP_SAMPLES) this.#startups.shift();
	}
	#add({ group }, measuredMs) {
		const plus = ({ count, ms } = NONE) => ({
			count: count + 1,
			ms: ms + measuredMs
		});
		this.#all = plus(this.#all);
		this.#groups.set(group, plus(this.#groups.get(group)));
	}
};
// src/testing/pool-queue.ts
const LEAST_TOTAL_RETRIES = 100;
/** Which tests of a pool still have to run, and how often. */
var PoolQueue = class {
	tasks;
	estimates;
	#options;
	#sorted;
	/** Parts of batches that hung or crashed. They run as they are, the last one first. */
	#parts = [];
	#retriesLeft;
	constructor(options) {
		const { tests, history, repetition, sorting, totalRetries } = options;
		this.#options = options;
		this.tasks = tests.map((test, position) => {
			const samples = history(test);
			const counts = {
				queued: repetition(samples),
				batched: 0,
				retries: 0,
				losses: 0
			};
			return {
				test,
				samples,
				position,
				runs: [],
				failedOn: /* @__PURE__ */ new Set(),
				usualMs: durationOf(samples),
				...counts
			};
		});
		const ranked = this.tasks.map((task) => ({
			task,
			rank: sorting(task.test, task.samples)
		}));
		this.#sorted = ranked.sort((a, b) => a.rank - b.rank).map(({ task }) => task);
		this.estimates = new Estimates(this.tasks, options.startupMs);
		this.#retriesLeft = totalRetries ?? Math.max(tests.length, LEAST_TOTAL_RETRIES);
	}
	/** The number of tests whose verdict is open. */
	get open() {
		return this.tasks.filter(({ queued, batched }) => queued + batched > 0).length;
	}
	/** The next batch in the order of the list, on which tests of one file often rely. Empty: there is none now. */
	take({ machine, machines, ...others }) {
		const fits = ({ failedOn }) => !failedOn.has(machine) || machines.every((one) => failedOn.has(one));
		const part = this.#parts.findLastIndex((tasks) => tasks.some(fits));
		if (part !== -1) return this.#parts.splice(part, 1).flat();
		const { estimates } = this;
		const eligible = this.#preferred(this.#sorted.filter((task) => task.queued > 0 && fits(task)));
		if (eligible.length === 0) return [];
		const queue = eligible.map((task) => ({
			task,
			test: task.test,
			samples: task.samples,
			expectedMs: estimates.expectedMs(task)
		}));
		const queuedMs = this.tasks.reduce((sum, task) => sum + this.#neededRuns(task) * estimates.expectedMs(task), 0);
		const chosen = this.#options.batching(queue, {
			...others,
			queuedMs,
			startupMs: estimates.startupMs
		});
		assert(chosen.length > 0, "a batch has at least one test");
		const batch = chosen.slice(0, this.#options.batchTests).map(({ task }) => task);
		for (const task of batch) [task.queued, task.batched] = [task.queued - 1, task.batched + 1];
		return batch.sort((a, b) => a.position - b.position);
	}
	/** Notes a result, and queues a retry or drops further runs. */
	complete(task, run, machine) {
		const { passes, dropsUnneeded, retries } = this.#options;
		task.batched -= 1;
		task.runs.push(run);
		if (hasFailure(run)) task.failedOn.add(machine);
		else this.estimates.noteTest(task, run.ms);
		task.usualMs ??= run.ms;
		const isFailing = this.#isFailing(task);
		if (dropsUnneeded && isFailing === (passes === "all")) task.queued = 0;
		if (!(isFailing && passes === "any" && task.queued + task.batched === 0) || task.retries >= retries || this.#retriesLeft === 0) return;
		this.#retriesLeft -= 1;
		task.retries += 1;
		task.queued += 1;
	}
	/** Queues a run again that had no result through no fault of its test. */
	putBack(task) {
		task.batched -= 1;
		task.queued += 1;
	}
	lose(task) {
		task.losses += 1;
		if (task.losses <= this.#options.lostRetries) this.putBack(task);
		else task.batched -= 1;
	}
	/** Runs these tests in two halves, to find the one that hangs or crashes. */
	split(tasks) {
		const middle = tasks.length >> 1;
		this.#parts.push(...[tasks.slice(middle), tasks.slice(0, middle)].filter((part) => part.length > 0));
	}
	conclusionOf(task) {
		const { passes, lostRetries } = this.#options;
		const lacksRuns = task.queued + task.batched > 0 || task.losses > lostRetries;
		if (this.#isFailing(task)) return lacksRuns && passes === "any" ? "incomplete" : "failed";
		return task.runs.length === 0 || lacksRuns && passes === "all" ? "incomplete" : "passed";
	}
	#isFailing({ test, runs, failedOn }) {
		return failedOn.size > 0 && judge(test, "", runs, this.#options).some(({ verdict }) => verdict === "failed");
	}
	/** A preventive repetition waits while there is other work: it is dropped if the run before it passes. */
	#preferred(tasks) {
		const hasFailed = ({ samples, runs }) => runs.length === 0 && samples.some(({ at, passed }) => !passed && at === samples.at(-1)?.at);
		const needed = tasks.filter((task) => this.#neededRuns(task) > 0);
		return [this.#options.failedFirst ? needed.filter(hasFailed) : [], needed].find((some) => some.length > 0) ?? tasks;
	}
	/** How many of its queued runs take place if all pass. */
	#neededRuns({ queued, batched }) {
		const { passes, dropsUnneeded } = this.#options;
		if (passes === "all" || !dropsUnneeded) return queued;
		return batched > 0 ? 0 : Math.min(queued, 1);
	}
};
// src/hash.ts
/** The 32-bit FNV-1a hash of a string. */
function hash32(text) {
	let hash = 2166136261;
	for (let i = 0; i < text.length; i += 1) hash = Math.imul(hash ^ text.charCodeAt(i), 16777619);
	return hash >>> 0;
}
/** Combines a hash and a number into 32 well-mixed bits, with the finalizer of MurmurHash3. */
function mix32(seed, number) {
	let hash = seed ^ Math.imul(number | 0, 2654435761);
	hash = Math.imul(hash ^ hash >>> 16, 2246822507);
	hash = Math.imul(hash ^ hash >>> 13, 3266489909);
	return (hash ^ hash >>> 16) >>> 0;
}
// src/testing/strategies.ts
const DEFAULT_STRATEGIES = {
	batching: adaptive(),
	sorting: longestFirst(),
	failedFirst: false,
	repetition: times(1),
	retries: 2,
	totalRetries: null,
	lostRetries: 5,
	passes: "any",
	dropsUnneeded: true
};
function asListed() {
	return () => 0;
}
/** A test without history may be the longest. */
function longestFirst(estimate = {}) {
	return (_, samples) => -(durationOf(samples, estimate) ?? Number.MAX_SAFE_INTEGER);
}
/** A test without history has the rate 0. */
function bySuccessRate(order, period = {}) {
	return (_, samples) => (order === "ascending" ? 1 : -1) * (successRateOf(samples, period) ?? 0);
}
function randomOrder(seed) {
	return ({ id }) => mix32(hash32(id), seed);
}
function times(count) {
	return () => count;
}
/** As often as it takes for one run to pass with the wanted probability. A test without history runs once. */
function preventive({ minSuccessRate, maxCount, ...period }) {
	return (samples) => {
		const failureRate = 1 - (successRateOf(samples, period) ?? 1);
		let count = 1;
		while (count < maxCount && 1 - failureRate ** count < minSuccessRate - Number.EPSILON) count += 1;
		return count;
	};
}
// src/testing/scheduler.ts
/** Decides which tests a worker runs next, and what their results mean. It has no clock and does no I/O. */
var Scheduler = class {
	#options;
	#pools;
	#workers = /* @__PURE__ */ new Set();
	#running = /* @__PURE__ */ new Map();
	#batches = [];
	#errors = [];
	#divided;
	constructor({ pools = [""], ...options }) {
		const defaults = {
			history: () => [],
			startupMs: 0,
			batchTests: Infinity,
			isQuarantined: () => false
		};
		this.#options = {
			...DEFAULT_STRATEGIES,
			...defaults,
			...options
		};
		this.#pools = new Map(pools.map((name) => [name, new PoolQueue(this.#options)]));
		this.#divided = new DividedFailures(this.#options);
	}
	/** The number of tests whose verdict is open, in one pool or in all. */
	open(pool) {
		return pool === void 0 ? this.#pools.values().reduce((sum, { open }) => sum + open, 0) : this.#queueOf(pool).open;
	}
	join(worker) {
		this.#workers.add(worker);
	}
	/** Retries that waited for its machine may go to others afterwards. */
	leave(worker) {
		this.#workers.delete(worker);
	}
	/**
	* Null: there is nothing for this worker, until a batch finishes or a worker leaves.
	* @param starting the number of workers that are about to join its pool
	*/
	next(worker, now, starting = 0) {
		const { machine, pool } = worker;
		const queue = this.#queueOf(pool);
		const machines = [...this.#workers].filter((one) => one.pool === pool).map((one) => one.machine);
		const runningMs = [...this.#running.keys()].filter((batch) => batch.worker.pool === pool).map(({ startMs, expectedMs }) => Math.abs(startMs + expectedMs - now));
		const tasks = queue.take({
			machine,
			machines,
			workers: machines.length + starting,
			runningMs
		});
		if (tasks.length === 0) return null;
		const { estimates } = queue;
		const expectedMs = tasks.reduce((sum, task) => sum + estimates.expectedMs(task), estimates.startupMs);
		const batch = {
			index: this.#batches.length,
			worker,
			tests: tasks.map(({ test }) => test),
			startMs: now,
			expectedMs
		};
		this.#running.set(batch, tasks);
		this.#batches.push(reportOf(batch, {
			endMs: now,
			failed: 0,
			end: "stopped"
		}));
		return batch;
	}
	/** @returns the cases that have failed in it. A second outcome of a batch is ignored */
	finish(batch, outcome, now) {
		const tasks = this.#running.get(batch);
		if (tasks === void 0) return [];
		this.#running.delete(batch);
		const { index, worker, startMs } = batch;
		const queue = this.#queueOf(worker.pool);
		const missing = [];
		const results = [];
		for (const task of tasks) {
			const { test } = task;
			const isCause = tasks.length === 1 || outcome.hasFailed && outcome.unfinished?.test === test.id;
			const result = outcome.results.get(test.id) ?? (isCause ? blame(test, outcome, now - startMs) : null);
			if (result === null) {
				missing.push(task);
				continue;
			}
			results.push(result);
			queue.complete(task, {
				...result,
				batch: index
			}, worker.machine);
		}
		if (missing.length > 0) this.#runAgain(batch, missing, outcome);
		else if (outcome.results.size === tasks.length) queue.estimates.noteStartup(results.reduce((rest, { ms }) => rest - ms, now - startMs));
		this.#batches[index] = reportOf(batch, {
			endMs: now,
			failed: results.filter(hasFailure).length,
			end: outcome.end
		});
		const failures = results.flatMap(({ cases }) => cases.filter(({ status }) => status === "failed"));
		return outcome.error === void 0 ? failures : [...failures, this.#noteError(batch, outcome.error)];
	}
	/** The result of the run if it ends now. */
	conclusion() {
		const all = new Set(this.#pools.values().flatMap((queue) => queue.tasks.map((task) => queue.conclusionOf(task))));
		if (all.has("failed") || this.#outsideOfTests().some(({ verdict }) => verdict === "failed")) return "failed";
		return all.has("incomplete") ? "incomplete" : "passed";
	}
	/** The results so far. */
	report() {
		const pools = [...this.#pools];
		return {
			cases: pools.flatMap(([pool, { tasks }]) => {
				return numberRepeated([...tasks.flatMap(({ test, runs }) => judge(test, pool, runs, this.#options)), ...this.#outsideOfTests().filter((error) => error.pool === pool)]);
			}),
			tests: pools.flatMap(([pool, { tasks }]) => tasks.map(({ test, runs }) => ({
				test,
				pool,
				runs: runs.map((run) => ({
					ms: run.ms,
					passed: !hasFailure(run)
				}))
			}))),
			batches: [...this.#batches]
		};
	}
	/** None of this counts as a failure of these tests. */
	#runAgain(batch, missing, outcome) {
		const { end, unfinished, results } = outcome;
		const queue = this.#queueOf(batch.worker.pool);
		if (end === "lost") return missing.forEach((task) => queue.lose(task));
		if (end === "stopped") return missing.forEach((task) => queue.putBack(task));
		if (batch.tests.some(({ id }) => id === unfinished?.test)) {
			const suspects = missing.filter(({ test }) => test.id === unfinished?.test);
			queue.split(suspects);
			for (const task of missing) if (!suspects.includes(task)) queue.putBack(task);
			return;
		}
		queue.split(missing);
		const isExplained = end === "exited" && (outcome.error !== void 0 || results.values().some(hasFailure));
		if (outcome.hasFailed && !isExplained) this.#divided.add(batch, missing, outcome);
	}
	#outsideOfTests() {
		return [...this.#errors, ...this.#divided.unexplained()];
	}
	#noteError({ index, worker: { pool } }, output) {
		const names = {
			suite: "",
			name: "error outside of the tests"
		};
		const attempt = {
			status: "failed",
			ms: 0,
			message: output.trim().replace(/\n.*/s, ""),
			output
		};
		this.#errors.push({
			...names,
			test: null,
			pool,
			verdict: "failed",
			attempts: [{
				...attempt,
				batch: index
			}]
		});
		return {
			...names,
			...attempt
		};
	}
	#queueOf(pool) {
		const queue = this.#pools.get(pool);
		assert(queue !== void 0, "a worker belongs to one of the pools");
		return queue;
	}
};
/** The result of a test that is the cause of the end of its batch. Null: its worker was lost or stopped. */
function blame(test, outcome, batchMs) {
	const { end, unfinished, problem, results, output = "" } = outcome;
	if (end === "lost" || end === "stopped") return null;
	const ms = Math.max(results.values().reduce((rest, other) => rest - other.ms, batchMs), 0);
	const message = problem ?? (end === "timedOut" ? "it did not end in time" : "the command reported no result for it");
	const name = unfinished?.name ?? test.name ?? test.id;
	return {
		ms,
		cases: [{
			suite: test.suite,
			name,
			status: "failed",
			ms,
			message,
			output,
			outside: true
		}]
	};
}
function reportOf({ worker, tests, startMs }, end) {
	return {
		worker: worker.id,
		machine: worker.machine,
		pool: worker.pool,
		startMs,
		tests: tests.length,
		...end
	};
}
// src/testing/simulate.ts
/** Runs the real scheduler with a simulated clock. */
function simulate(scenario, options = {}) {
	const { tests, startupMs } = scenario;
	const scheduler = new Scheduler({
		startupMs,
		...options,
		tests
	});
	const idle = new Set(Array.from({ length: scenario.workers }, (_, at) => ({
		id: `${at}`,
		machine: `${at}`,
		pool: ""
	})));
	for (const worker of idle) scheduler.join(worker);
	const run = runnerOf(scenario);
	const running = [];
	for (let now = 0;;) {
		for (const worker of idle) {
			const batch = scheduler.next(worker, now);
			if (batch === null) continue;
			idle.delete(worker);
			const results = new Map(batch.tests.map((test) => [test.id, run(test)]));
			running.push({
				batch,
				results,
				endMs: results.values().reduce((sum, { ms }) => sum + ms, now + startupMs)
			});
		}
		const first = running.sort((a, b) => b.endMs - a.endMs).pop();
		if (first === void 0) return {
			totalMs: now,
			lowerBoundMs: lowerBoundMs(tests.map(({ ms }) => ms), idle.size),
			report: scheduler.report()
		};
		now = first.endMs;
		scheduler.finish(first.batch, {
			end: "exited",
			results: first.results
		}, now);
		idle.add(first.batch.worker);
	}
}
/** The total time if each worker gets equally many groups in advance, as with `--shard` of most frameworks. */
function fixedShardsMs({ tests, workers, startupMs }) {
	const groups = [...Map.groupBy(tests, ({ group }) => group).values()];
	const shards = Map.groupBy(groups, (_, at) => at % workers).values();
	return Math.max(0, ...shards.map((shard) => shard.flat().reduce((sum, { ms }) => sum + ms, startupMs)));
}
function runnerOf({ seed = 0 }) {
	const counts = /* @__PURE__ */ new Map();
	return ({ id, suite, name, ms, failureRate = 0 }) => {
		const count = (counts.get(id) ?? 0) + 1;
		counts.set(id, count);
		const fails = mix32(mix32(hash32(id), seed), count) / 2 ** 32 < failureRate;
		return {
			ms,
			cases: [{
				suite,
				name: name ?? id,
				ms,
				status: fails ? "failed" : "passed"
			}]
		};
	};
}
export { DEFAULT_STRATEGIES, Scheduler, adaptive, asListed, bySuccessRate, bySuite, countVerdicts, durationOf, fixedShardsMs, fixedSize, isolate, longestFirst, lowerBoundMs, preventive, qualifiedName, randomOrder, simulate, successRateOf, times };
