// src/testing/estimates.ts
/** Assumed at least until something is measured. With too low a guess, the first batches would take all tests. */
const UNKNOWN_TEST_MS = 300;
/** Tests are not free even if their framework reports 0. */
const MIN_TEST_MS = .2;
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
		this.#guessMs = Math.max(startupMs > 5e3 ? 0 : startupMs, UNKNOWN_TEST_MS);
		for (const { test, usualMs } of tests) if (usualMs !== null) this.#add(test, usualMs);
	}
	get startupMs() {
		return this.#startups.toSorted((a, b) => a - b)[this.#startups.length >> 1] ?? 0;
	}
	/** A new test is expected to take as long as others of its group, or else as all others. */
	expectedMs({ test, usualMs }) {
		if (usualMs !== null) return Math.max(usualMs * this.#known.measuredMs / this.#known.expectedMs, MIN_TEST_MS);
		const groups = this.#groups.size;
		const meanMs = (groups * this.#all.ms / Math.max(this.#all.count, 1) + this.#guessMs) / (groups + 1);
		const { count, ms } = this.#groups.get(test.group) ?? NONE;
		return Math.max((ms + meanMs) / (count + 1), MIN_TEST_MS);
	}
	recordTest({ test, usualMs }, measuredMs) {
		this.#add(test, measuredMs);
		if (usualMs === null) return;
		this.#known.expectedMs += usualMs;
		this.#known.measuredMs += measuredMs;
	}
	recordStartup(ms) {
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
/** The fraction of its share of the remaining work that a worker gets, when all durations are known and when none is. */
const FRACTION = {
	known: .8,
	unknown: .5
};
/** Found with the simulator. */
const BLIND_FACTOR = 2;
/** A share of fewer start-up times is not divided further. */
const MIN_STARTUPS$1 = 3;
/** Failures are retried, and work is lost with a machine, a batch at a time. The longer of these is the limit. */
const LONGEST = {
	ms: 3e4,
	startups: 50
};
/** The same for a batch that is a worker's whole share. Frameworks that allow this load much at each start. */
const LONGEST_SHARE_MS = 12e4;
/** At this limit all workers would start the framework again at the same time. */
const LONGEST_FIRST_SHARE_MS = 3e5;
/** Batches shrink towards the end, so that all workers finish together and the framework starts only a few times. */
function adaptive() {
	return (queue, outlook) => {
		const { startupMs } = outlook;
		const longestMs = Math.max(LONGEST.ms, LONGEST.startups * startupMs);
		if (outlook.hasStarted && outlook.canTakeOver) return fill(queue, Math.min(firstShareOf(queue, outlook), Math.max(longestMs, LONGEST_FIRST_SHARE_MS)));
		const known = queue.filter(({ samples }) => samples.length > 0).length / queue.length;
		const shareMs = Math.max(shareOf(outlook), startupMs > 5e3 ? startupMs : 0);
		const blindMs = Math.min(shareMs * FRACTION.unknown, BLIND_FACTOR * Math.sqrt(shareMs * startupMs));
		const partMs = known * shareMs * FRACTION.known + (1 - known) * blindMs;
		if (shareMs <= MIN_STARTUPS$1 * startupMs) return fill(queue, shareMs + startupMs / 4);
		if (!outlook.canTakeOver) return fill(queue, Math.min(partMs, longestMs));
		return fill(queue, Math.min(shareMs + startupMs / 4, Math.max(longestMs, LONGEST_SHARE_MS)));
	};
}
/** The first processes divide the whole queue among themselves, because a remainder would need a further start. */
function firstShareOf(queue, { workers, queuedMs, runningMs }) {
	const roundingMs = queue.reduce((least, { expectedMs }) => Math.min(least, expectedMs), Infinity) / 2;
	return queuedMs / Math.max(workers - runningMs.length, 1) + roundingMs;
}
/** How long the requesting worker has to work if the queue is divided so that all end together. */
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
/** No schedule runs tests with these durations on this many workers in less time. */
function lowerBoundMs(durations, workers) {
	const total = durations.reduce((sum, ms) => sum + ms, 0);
	return durations.reduce((longest, ms) => Math.max(longest, ms), total / Math.max(workers, 1));
}
// src/base/errors.ts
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
function isWhollyQuarantined(test, { isQuarantined }) {
	return isQuarantined(test, {
		suite: test.suite,
		name: test.id
	});
}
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
		cases: new Map(numberRepeated(namedAsBefore(run.cases, runs[0]?.cases ?? [])).map((one) => [qualifiedName(one), one]))
	}));
	const hidesCases = test.name === null && runs.every(({ cases }) => cases.every(({ outside }) => outside));
	const all = new Map(byName.flatMap(({ cases }) => [...cases]));
	const judged = Array.from(all, ([key, one]) => {
		const first = byName.findIndex(({ cases }) => cases.has(key));
		const attempts = byName.filter(({ run }, at) => at >= first || !run.cases.some(({ pattern }) => pattern)).flatMap(({ run, cases }) => attemptIn(test, run, cases.get(key), one));
		const verdict = verdictOf(attempts, rules.passes);
		const { suite, name, file, selector } = one;
		const owner = one.outside && name === test.suite && test.name !== null ? {
			...test,
			id: name,
			name: null
		} : test;
		const isExcused = verdict === "failed" && rules.isQuarantined(owner, hidesCases ? {
			...one,
			name: test.id
		} : one);
		return {
			...common,
			suite,
			name,
			...file !== void 0 && { file },
			...selector !== void 0 && { selector },
			verdict: isExcused ? "quarantined" : verdict,
			attempts
		};
	});
	const isSummary = (one) => all.get(qualifiedName(one))?.isSummary === true;
	const verdicts = new Set(judged.filter((one) => !isSummary(one)).map(({ verdict }) => verdict));
	return judged.filter((one) => !isSummary(one) || !verdicts.has(one.verdict));
}
/**
* A case whose name differs in each run would count once for each. It is known by its position, but only if its status
* is the same, so that no other case can excuse its failure.
*/
function namedAsBefore(cases, before) {
	if (cases === before || cases.length !== before.length) return cases;
	const common = new Set(cases.map(qualifiedName)).intersection(new Set(before.map(qualifiedName)));
	return cases.map((one, at) => {
		const old = before[at] ?? one;
		return [one, old].every((either) => !either.outside && !common.has(qualifiedName(either))) && old.suite === one.suite && old.status === one.status ? {
			...one,
			name: old.name
		} : one;
	});
}
/** A failure outside of the cases has passed in a run that has reached the cases, and reports no such failure. */
function attemptIn(test, { batch, cases }, found, { outside, execution, isSummary }) {
	if (found === void 0) {
		const comparable = cases.filter((one) => execution === void 0 ? isSummary || !one.isPartial : one.execution === execution);
		return outside && comparable.some(({ name }) => name.includes(test.name ?? "")) && !cases.some((one) => one.outside) ? [{
			status: "passed",
			ms: 0,
			batch
		}] : [];
	}
	const { status, ms, message, output, attachments } = found;
	return [{
		status,
		ms,
		batch,
		...message && { message },
		...output && { output },
		...attachments && { attachments }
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
/** The second case with a name becomes `name (2)`, so that it is not mistaken for a retry of the first. */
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
// src/testing/batch-outcome.ts
const NEEDS_NEIGHBOURS = "it passes alone, but not with the other tests of its batch";
/**
* The results of a task, in which the test that has ended the batch has failed.
* @param batch how many tasks it had, and how long it took
* @returns null if the task has to run again, because tests lack a result and none has failed
*/
function resultsOf({ members }, outcome, batch) {
	const { end, results, unfinished, hasFailed } = outcome;
	const found = new Map(members.flatMap((member) => mapEntry(member, results.get(member.test.id))));
	const missing = members.filter((member) => !found.has(member));
	if (missing.length === 0) return found;
	if (end === "lost") return null;
	if (end === "stopped") return found.size > 0 ? found : null;
	const running = missing.filter(({ test }) => test.id === unfinished?.test);
	if (end === "exited" && hasFailed && running.length === 0 && found.values().some(hasFailure)) return found;
	const isOnlyUnreported = end === "exited" && !hasFailed;
	const suspects = running.length > 0 ? running : isOnlyUnreported ? missing : missing.slice(0, 1);
	const causes = batch.tasks === 1 ? suspects : hasFailed ? running : [];
	for (const member of causes) found.set(member, blame(member.test, outcome, batch.ms / causes.length));
	return found.values().some(hasFailure) ? found : null;
}
/** Says in the failures of a result that they need the other tests of their batch. */
function withNoteOnNeighbours(result) {
	const note = (one) => one.status === "failed" ? {
		...one,
		message: `${one.message ?? "it failed"} (${NEEDS_NEIGHBOURS})`
	} : one;
	return {
		...result,
		cases: result.cases.map(note)
	};
}
function mapEntry(member, result) {
	return result === void 0 ? [] : [[member, result]];
}
function blame(test, { end, unfinished, problem, results, output = "", diagnostics }, batchMs) {
	const ms = Math.max(results.values().reduce((rest, other) => rest - other.ms, batchMs), 0);
	const message = problem ?? (end === "timedOut" ? "it did not end in time" : "the command reported no result for it");
	const name = (unfinished?.test === test.id ? unfinished.name : void 0) ?? test.name ?? test.id;
	const files = diagnostics && { attachments: diagnostics };
	return {
		ms,
		cases: [{
			suite: test.suite,
			name,
			status: "failed",
			ms,
			message,
			output,
			...files,
			outside: true
		}]
	};
}
// src/testing/divided-failures.ts
/** The report of a batch names at most this many tests. */
const NAMED_TESTS = 20;
/**
* Batches that failed without showing which test was the cause. If one passes when it is repeated, it is flaky. If only
* its parts pass, its tests depend on each other, which no test shows.
*/
var DividedFailures = class {
	#options;
	#batches = /* @__PURE__ */ new Set();
	#lastOf = /* @__PURE__ */ new Map();
	constructor(options) {
		this.#options = options;
	}
	/** Replaces the batch that it is a part of. @returns how its tasks have to run next */
	add({ index, worker }, tasks, { problem = "it failed", output = "" }) {
		const { passes, retries, totalRetries, excusesBatches } = this.#options;
		const next = excusesBatches && passes === "any" && retries > 0 && totalRetries !== 0 && !tasks.some((task) => this.#lastOf.has(task)) ? "repeated" : "divided";
		const suspects = new Map(tasks.map((task) => [task, task.runs.length]));
		const batch = {
			index,
			pool: worker.pool,
			suspects,
			problem,
			output,
			next
		};
		this.#batches.add(batch);
		for (const task of tasks) {
			const whole = this.#lastOf.get(task);
			if (whole !== void 0) this.#batches.delete(whole);
			this.#lastOf.set(task, batch);
		}
		return next;
	}
	/** A case for each batch whose tests have all passed in their next run. */
	unexplained() {
		return [...this.#batches].flatMap((batch) => {
			const reruns = Array.from(batch.suspects, ([{ runs }, before]) => runs[before]);
			const passed = reruns.flatMap((run) => run === void 0 || run.hasFailed ? [] : run.batch);
			return passed.length === reruns.length ? this.#caseOf(batch, passed.at(-1) ?? batch.index) : [];
		});
	}
	#caseOf({ index, pool, suspects, problem, output, next }, rerun) {
		const { isQuarantined, excusesBatches } = this.#options;
		const tests = [...suspects.keys()].flatMap(({ members }) => members.map(({ test }) => test));
		const isFlaky = next === "repeated" || tests.some((test) => isQuarantined(test, {
			suite: test.suite,
			name: test.name ?? test.id
		}));
		const how = next === "repeated" ? "only when their batch was repeated" : "in smaller batches, but not together";
		const names = tests.slice(0, NAMED_TESTS).map(({ id }) => id);
		if (tests.length > NAMED_TESTS) names.push(`and ${tests.length - NAMED_TESTS} more`);
		const message = `${tests.length} tests passed ${how}: ${problem}`;
		return {
			test: null,
			suite: "",
			name: "failure of a batch",
			pool,
			verdict: excusesBatches && isFlaky ? "flaky" : "failed",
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
// src/testing/task.ts
/** How often a test is repeated without its failed cases. Others may fail then, because they depend on those. */
const MAX_OMISSIONS = 5;
/** The members of each unit, in the order of the list. */
function unitsOf$1(tests, history) {
	const members = tests.map((test, position) => {
		const samples = history(test);
		return {
			test,
			samples,
			position,
			runs: [],
			omitted: [],
			evidence: "none",
			usualMs: durationOf(samples)
		};
	});
	return [...Map.groupBy(members, ({ test }) => test.unit ?? test).values()];
}
function newTask(members, queued) {
	const counts = {
		queued,
		batched: 0,
		starts: 0,
		retries: 0,
		losses: 0
	};
	return {
		members,
		samples: members.length === 1 ? members[0].samples : combinedSamples(members),
		runs: [],
		failedOn: /* @__PURE__ */ new Set(),
		suits: /* @__PURE__ */ new Map(),
		neighbours: null,
		passesAlone: false,
		recheck: "none",
		...counts
	};
}
/** Whether a further result is worth recording: it has failed, or has reached cases that no run has. */
function addsTo({ runs }, result) {
	return hasFailure(result) || runs.every(({ cases }) => cases.length < result.cases.length);
}
/** The patterns of the cases that have failed in its last run. Empty unless it can run without all of these. */
function failedPatterns({ runs }) {
	const patterns = runs.at(-1)?.cases.flatMap(({ status, pattern }) => status === "failed" ? [pattern] : []) ?? [];
	return patterns.every((pattern) => pattern !== void 0) ? patterns : [];
}
/** If its last run has failed: the members that have passed there, or can run without their failed cases. */
function besideFailure({ members, runs }) {
	const hasPassed = (run) => !hasFailure(run) && run.cases.some(({ status }) => status === "passed");
	if (!runs.at(-1)?.hasFailed) return [];
	return members.filter((member) => member.runs.slice(-1).some(hasPassed) || failedPatterns(member).length > 0 && !keepsFailing(member));
}
/** Leaving out its failed cases has not helped, as when their names differ in each process. */
function keepsFailing({ omitted }) {
	return omitted.length >= MAX_OMISSIONS;
}
/** One sample for each earlier run, with the first attempt of each test. */
function combinedSamples(members) {
	const runs = /* @__PURE__ */ new Map();
	for (const { samples } of members) for (const [index, { at, ms, passed }] of samples.entries()) {
		if (samples[index - 1]?.at === at) continue;
		const sum = runs.get(at) ?? {
			ms: 0,
			passed: true
		};
		runs.set(at, {
			at,
			ms: sum.ms + ms,
			passed: sum.passed && passed
		});
	}
	return [...runs.values()].sort((a, b) => a.at - b.at);
}
// src/testing/hidden-failures.ts
/** Notes what a process has shown about the members of a unit. Call it before their results are recorded. */
function noteEvidence(members, resultOf, { end, hasFailed, mayHideError }) {
	const hasOmitted = members.some(({ omitted }) => omitted.length > 0);
	for (const member of members) {
		const result = resultOf(member);
		if (result === void 0 || member.evidence === "omittedTooMuch") continue;
		const doubt = result.mayHideError ?? ((hasFailed ?? end !== "exited") && mayHideError);
		if (hasOmitted && !hasFailure(result) && lacksCases(result, member.runs)) member.evidence = "omittedTooMuch";
		else if (!doubt || doubt === "inUnit" && !hasFailure(result)) member.evidence = "complete";
		else if (member.evidence === "none" && (doubt === "inUnit" || result.cases.some(({ isSummary }) => isSummary))) member.evidence = "failedAlone";
	}
}
/**
* A quarantine excuses a failed process only if another has passed without the quarantined failures: one with the rest
* of the test if only cases are quarantined, and otherwise any process of the same command.
* @returns one line for each test for which that has not been shown
*/
function unprovenExcuses(members, rules) {
	const passedParts = new Set(members.flatMap(({ evidence, runs }) => evidence === "complete" ? runs[0]?.part : []));
	return members.flatMap((member) => {
		const { test, runs, evidence } = member;
		if (evidence === "complete") return [];
		const isWhole = isWhollyQuarantined(test, rules);
		if (evidence === "omittedTooMuch" && !isWhole) return `leaving out the failed cases also leaves out others of ${test.id}, which may hide a failure; give them distinct names, or quarantine all of it`;
		if (failsInTurns(member, rules)) return `${test.id} has failed in each attempt, although in different cases; repair them, or raise --retries`;
		const cases = judge(test, "", runs, rules);
		if (!keepsFailing(member) && cases.every(({ verdict }) => verdict !== "quarantined")) return [];
		const refusal = `the quarantine does not apply to ${test.id}, because it may hide another failure`;
		if (!isWhole && (test.name === null || cases.length > 1)) return `${refusal}: the test cannot run without its failed cases; skip those, or quarantine all of it`;
		if (evidence !== "none" || passedParts.has(runs[0]?.part)) return [];
		return `${refusal}: no process of its command has passed; run it with a test that passes, or use --exclude`;
	});
}
/** Whether no attempt has passed and none can omit the failed cases. Each case may still look flaky. */
function failsInTurns(member, rules) {
	const { test, runs, evidence } = member;
	if (evidence === "complete" || runs.length < 2 || !runs.every(hasFailure)) return false;
	if (failedPatterns(member).length > 0 || isWhollyQuarantined(test, rules)) return false;
	return judge(test, "", runs, rules).every(({ verdict }) => verdict !== "quarantined");
}
/** It counts those that have always passed, because names may differ in each run. Node reports an empty file as a case. */
function lacksCases(result, earlier) {
	const namesIn = ({ cases }, status) => numberRepeated(cases).flatMap((one) => one.status === status && one.name !== one.suite ? one.name : []);
	const failed = new Set(earlier.flatMap((run) => namesIn(run, "failed")));
	const count = (run) => namesIn(run, "passed").filter((name) => !failed.has(name)).length;
	return earlier.some((run) => count(run) > count(result));
}
// src/testing/pool-queue.ts
const MIN_TOTAL_RETRIES = 100;
/** Which tests of a pool still have to run, and how often. */
var PoolQueue = class {
	estimates;
	#options;
	#tasks;
	/** Parts of batches that hung or crashed, and repetitions of batches. They run as they are, the last one first. */
	#parts = [];
	#retriesLeft;
	/** Those that the run can get in this pool. */
	deviceTypes = [];
	constructor(options) {
		const { tests, history, repetition, sorting, totalRetries } = options;
		this.#options = options;
		const ranked = unitsOf$1(tests, history).map((members) => {
			const task = newTask(members, members.reduce((most, { samples }) => Math.max(most, repetition(samples)), 0));
			return {
				task,
				rank: sorting(members[0].test, task.samples)
			};
		});
		this.#tasks = ranked.sort((a, b) => a.rank - b.rank).map(({ task }) => task);
		this.estimates = new Estimates(this.members, options.startupMs);
		this.#retriesLeft = totalRetries ?? Math.max(tests.length, MIN_TOTAL_RETRIES);
	}
	/** In the order of the list. */
	get members() {
		return this.#tasks.flatMap(({ members }) => members).sort((a, b) => a.position - b.position);
	}
	/** Those that have a verdict, in the order of the list. */
	get decided() {
		return this.#tasks.filter(({ queued, batched }) => queued + batched === 0).flatMap(({ members }) => members).sort((a, b) => a.position - b.position);
	}
	/** The number of tests that have no verdict yet. */
	get open() {
		return this.#tasks.reduce((sum, { queued, batched, members }) => sum + (queued + batched > 0 ? members.length : 0), 0);
	}
	get hasQueued() {
		return this.#parts.length > 0 || this.#tasks.some(({ queued }) => queued > 0);
	}
	/** A device that was lost during the task counts too, so that unplugging it does not skip the task. */
	hasDeviceFor({ suits }) {
		return [...this.deviceTypes, ...suits.keys()].some((type) => suits.get(type) !== false);
	}
	expectedMs({ members }) {
		return members.reduce((sum, member) => sum + this.estimates.expectedMs(member), 0);
	}
	/** The tasks of the next batch in the order of their priority. Null: there is none now. */
	take({ machine, machines, deviceType, ...others }) {
		const fits = (task) => {
			const { suits, failedOn } = task;
			if (suits.size > 0 && [...suits.values()].includes(false)) return suits.get(deviceType) !== false || !this.hasDeviceFor(task);
			return !failedOn.has(machine) || machines.every((one) => failedOn.has(one));
		};
		const part = this.#parts.findLastIndex(({ tasks }) => tasks.some(fits));
		if (part !== -1) return this.#parts.splice(part, 1)[0] ?? null;
		const eligible = this.#preferred(this.#tasks.filter((task) => task.queued > 0 && fits(task)));
		if (eligible.length === 0) return null;
		const queue = eligible.map((task) => ({
			task,
			test: task.members[0].test,
			samples: task.samples,
			expectedMs: this.expectedMs(task)
		}));
		const { batching, batchTests, claimsUnits } = this.#options;
		const queuedMs = this.#tasks.reduce((sum, task) => sum + this.#neededRuns(task) * this.expectedMs(task), 0);
		const chosen = batching(queue, {
			...others,
			queuedMs,
			startupMs: this.estimates.startupMs,
			canTakeOver: claimsUnits
		});
		assert(chosen.length > 0, "a batch has at least one test");
		let tests = 0;
		const tasks = chosen.map(({ task }) => task).filter((task, at) => (tests += task.members.length) <= batchTests || at === 0);
		for (const task of tasks) [task.queued, task.batched] = [task.queued - 1, task.batched + 1];
		return {
			tasks,
			repeats: null
		};
	}
	/**
	* Records results, and queues a retry or drops further runs. A failure that disappears without the neighbours is not
	* excused yet: it is flaky only if the task also passes among them.
	* @param runs some members may lack one, as after a crash
	*/
	complete(task, runs, { batch, machine, neighbours, repeats }) {
		const { passes, dropsUnneeded, retries } = this.#options;
		if (task.neighbours !== null && repeats === null && this.#excusesFailure(runs)) {
			task.passesAlone = true;
			return this.repeat([task], task.neighbours);
		}
		task.batched -= 1;
		if (task.recheck === "running") {
			task.recheck = "none";
			if (!runs.entries().some(([member, run]) => addsTo(member, run))) return;
		}
		for (const [member, run] of runs) {
			member.runs.push(run);
			if (!hasFailure(run)) this.estimates.recordTest(member, run.ms);
			member.usualMs ??= run.ms;
		}
		const hasFailed = runs.values().some(hasFailure);
		task.runs.push({
			batch,
			hasFailed
		});
		if (hasFailed) task.failedOn.add(machine);
		if (hasFailed && neighbours !== null && neighbours.length > 1) task.neighbours ??= neighbours;
		const isFailing = this.#isFailing(task) || task.members.some((one) => failsInTurns(one, this.#options));
		if (dropsUnneeded && isFailing === (passes === "all")) task.queued = 0;
		if (task.queued + task.batched > 0) return;
		if (!isFailing || passes === "all" || task.retries >= retries || this.#retriesLeft === 0) return this.#detachUnreached(task);
		this.#retriesLeft -= 1;
		task.retries += 1;
		task.batched += 1;
		if (task.passesAlone && task.neighbours !== null) this.repeat([task], task.neighbours);
		else this.putBack(task);
	}
	/** Queues the tasks again whose process may have hidden an error. Passing there is not recorded as an attempt. */
	recheck() {
		for (const task of this.#tasks.filter(({ recheck }) => recheck === "due")) {
			task.recheck = "none";
			const able = besideFailure(task);
			const rest = able.filter((one) => failedPatterns(one).length === 0 || !isWhollyQuarantined(one.test, this.#options));
			const repeated = this.#detach(task, rest.length > 0 ? rest : able) ?? task;
			[repeated.recheck, repeated.queued, repeated.starts] = [
				"running",
				1,
				task.starts
			];
			const partial = repeated.members.filter((member) => failedPatterns(member).length > 0);
			if (partial.length === 0) continue;
			for (const member of partial) member.omitted.push(failedPatterns(member));
			[repeated.queued, repeated.batched] = [0, 1];
			this.#parts.push({
				tasks: [repeated],
				repeats: null
			});
		}
	}
	/** Queues a run again that had no result through no fault of its test. */
	putBack(task) {
		task.batched -= 1;
		task.queued += 1;
	}
	lose(task, repeats) {
		task.losses += 1;
		if (task.losses > this.#options.lostRetries) task.batched -= 1;
		else if (repeats === null) this.putBack(task);
		else this.repeat([task], repeats);
	}
	/** Runs these tasks in two halves, to find the one that hangs or crashes. */
	split(tasks, repeats) {
		const middle = tasks.length >> 1;
		const halves = [tasks.slice(middle), tasks.slice(0, middle)].filter((half) => half.length > 0);
		this.#parts.push(...halves.map((half) => ({
			tasks: half,
			repeats
		})));
	}
	/** Runs these tasks again in an earlier batch. Others that wait for the same batch join them. */
	repeat(tasks, batch) {
		const at = this.#parts.findIndex((part) => part.repeats === batch && !part.tasks.some((task) => tasks.includes(task)));
		const waiting = at === -1 ? [] : this.#parts.splice(at, 1).flatMap((part) => part.tasks);
		this.#parts.push({
			tasks: [...waiting, ...tasks],
			repeats: batch
		});
	}
	/** One for each task. */
	conclusions() {
		const { passes, lostRetries } = this.#options;
		const isOpen = this.open > 0;
		return this.#tasks.map((task) => {
			const lacksRuns = task.queued + task.batched > 0 || task.losses > lostRetries;
			if (this.#isFailing(task)) return lacksRuns && passes === "any" ? "incomplete" : "failed";
			return task.recheck === "running" || task.recheck === "due" && isOpen || task.members.some(({ runs }) => runs.length === 0) || lacksRuns && passes === "all" ? "incomplete" : "passed";
		});
	}
	/** The tests that a crash of an earlier one has always kept from running become a unit of their own. */
	#detachUnreached(task) {
		const unreached = task.members.filter(({ runs }) => runs.length === 0);
		this.#detach(task, unreached);
	}
	/** Queues some members as a new task. Null: they are none or all of them. */
	#detach(task, members) {
		const [first, ...others] = members;
		const [kept, ...rest] = new Set(task.members).difference(new Set(members));
		if (first === void 0 || kept === void 0) return null;
		task.members = [kept, ...rest];
		const detached = newTask([first, ...others], 1);
		this.#tasks.push(detached);
		return detached;
	}
	#isFailing({ members, failedOn }) {
		return failedOn.size > 0 && members.some(({ test, runs }) => this.#failedCases(test, runs).length > 0);
	}
	#excusesFailure(runs) {
		return runs.entries().some(([{ test, runs: before }, run]) => {
			const after = new Set(this.#failedCases(test, [...before, run]));
			return this.#failedCases(test, before).some((name) => !after.has(name));
		});
	}
	#failedCases(test, runs) {
		return judge(test, "", runs, this.#options).flatMap((one) => one.verdict === "failed" ? qualifiedName(one) : []);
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
// src/base/hash.ts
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
/** Enough runs for one to pass with the desired probability. A test without history runs once. */
function preventive({ minSuccessRate, maxCount, ...period }) {
	return (samples) => {
		const failureRate = 1 - (successRateOf(samples, period) ?? 1);
		let count = 1;
		while (count < maxCount && 1 - failureRate ** count < minSuccessRate - Number.EPSILON) count += 1;
		return count;
	};
}
// src/testing/take-over.ts
/** With a margin for wrong estimates. */
const MIN_STARTUPS = 1.25;
/** How many units an idle worker should take from the end of a batch, so that both end together. */
function unitsToTake({ ms: restMs, waitingMs }, startupMs) {
	if (restMs - (waitingMs.at(-1) ?? 0) <= MIN_STARTUPS * startupMs) return 0;
	let leftMs = (restMs - startupMs) / 2;
	const fitting = waitingMs.toReversed().filter((ms) => (leftMs -= ms) >= 0).length;
	return Math.min(Math.max(fitting, 1), waitingMs.length);
}
// src/testing/scheduler.ts
const DEFAULTS = {
	history: () => [],
	startupMs: 0,
	batchTests: Infinity,
	sharesProcess: false,
	claimsUnits: false,
	excusesBatches: true,
	isQuarantined: () => false
};
/** Decides which tests a worker runs next, and what their results mean. It has no clock and does no I/O. */
var Scheduler = class {
	#options;
	#pools;
	#workers = /* @__PURE__ */ new Set();
	#running = /* @__PURE__ */ new Map();
	#batches = [];
	#errors = [];
	#divided;
	#awaitsCheck;
	constructor({ pools = [""], hasFinalCheck = false, ...options }) {
		this.#options = {
			...DEFAULT_STRATEGIES,
			...DEFAULTS,
			...options
		};
		this.#awaitsCheck = hasFinalCheck;
		this.#pools = new Map(pools.map((name) => [name, new PoolQueue(this.#options)]));
		this.#divided = new DividedFailures(this.#options);
	}
	/** The number of tests that have no verdict yet, in one pool or in all. */
	open(pool) {
		return pool === void 0 ? this.#pools.values().reduce((sum, { open }) => sum + open, 0) : this.#queueOf(pool).open;
	}
	/** All tests run in this pool too. Adding it again has no effect. */
	addPool(name) {
		if (!this.#pools.has(name)) this.#pools.set(name, new PoolQueue(this.#options));
	}
	/** Whether tests of this pool wait for a worker. */
	hasQueued(pool) {
		return this.#queueOf(pool).hasQueued;
	}
	/** A test that is not meant for one of these types waits for the others. */
	setDeviceTypes(pool, deviceTypes) {
		this.#queueOf(pool).deviceTypes = deviceTypes;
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
	* @param startedMs how long the framework has taken to start, if it waits for this batch already
	*/
	next(worker, now, starting = 0, startedMs = null) {
		const { machine, pool, deviceType = "" } = worker;
		const queue = this.#queueOf(pool);
		const machines = [...this.#workers].filter((one) => one.pool === pool).map((one) => one.machine);
		const runningMs = this.#runningIn(pool).map(([, running]) => restOf(running, queue, now).ms);
		const hasStarted = startedMs !== null;
		const workers = machines.length + starting;
		const selection = queue.take({
			machine,
			machines,
			deviceType,
			workers,
			runningMs,
			hasStarted
		});
		if (selection === null) return null;
		const { sharesProcess, claimsUnits } = this.#options;
		const inOrder = (items, positionOf) => claimsUnits && !sharesProcess ? items : items.toSorted((a, b) => positionOf(a) - positionOf(b));
		const tasks = inOrder(selection.tasks, positionOfTask);
		const all = inOrder([.../* @__PURE__ */ new Set([...selection.repeats ?? [], ...tasks])], positionOfTask);
		const startupMs = hasStarted ? 0 : queue.estimates.startupMs;
		const batch = {
			index: this.#batches.length,
			worker,
			tests: inOrder(all.flatMap(membersToRun), ({ position }) => position).map(({ test }) => test),
			units: all.length,
			isRetry: all.some(({ starts }) => starts > 0),
			startMs: now,
			expectedMs: all.reduce((sum, task) => sum + queue.expectedMs(task), startupMs)
		};
		for (const task of tasks) task.starts += 1;
		this.#running.set(batch, {
			...selection,
			tasks,
			all,
			dueMs: now + batch.expectedMs,
			offeredFromMs: now + startupMs,
			startedMs: (startedMs ?? 0) / Math.sqrt(machines.filter((one) => one === machine).length || 1),
			progress: hasStarted ? {
				ended: 0,
				sinceMs: now
			} : null
		});
		this.#batches.push(reportOf(batch, {
			endMs: now,
			failed: 0,
			end: "stopped"
		}));
		return batch;
	}
	/** Optional: with the results so far of running batches, the work is divided better. Only those of `finish` count. */
	noteProgress(batch, results, now) {
		const running = this.#running.get(batch);
		if (running === void 0) return;
		const ended = running.tasks.filter(({ members }) => members.every(({ test }) => results.has(test.id))).length;
		if (ended > (running.progress?.ended ?? 0)) running.progress = {
			ended,
			sinceMs: now
		};
	}
	/**
	* For a worker to which `next` has given nothing: units that are worth taking from another one. The answer changes
	* with time. Find out how many of them have not started, keep them from starting, and call `release`.
	*/
	findTakeOver({ pool }, now) {
		if (!this.#options.claimsUnits) return null;
		const queue = this.#queueOf(pool);
		const longestFirst = this.#runningIn(pool).map(([batch, running]) => ({
			batch,
			running,
			rest: restOf(running, queue, now)
		})).sort((a, b) => b.rest.ms - a.rest.ms);
		for (const { batch, running, rest } of longestFirst) {
			const { tasks, repeats, offeredFromMs } = running;
			if (repeats !== null || now < offeredFromMs) continue;
			const count = unitsToTake(rest, queue.estimates.startupMs);
			if (count === 0) continue;
			running.offeredFromMs = Infinity;
			return {
				batch,
				first: tasks.length - count,
				last: tasks.length - 1
			};
		}
		return null;
	}
	/** Queues the last units of a batch again. Call it before `finish`. @returns the tests that the batch keeps */
	release(batch, units, now) {
		const running = this.#running.get(batch);
		assert(running !== void 0 && units < running.tasks.length, "a running batch keeps its first unit");
		const queue = this.#queueOf(batch.worker.pool);
		for (const task of running.tasks.slice(running.tasks.length - units)) {
			task.starts -= 1;
			queue.putBack(task);
			if (running.dueMs > now) running.dueMs = Math.max(running.dueMs - queue.expectedMs(task), now);
		}
		running.tasks = running.tasks.slice(0, running.tasks.length - units);
		running.offeredFromMs = units > 0 ? now : now + (now - batch.startMs);
		const kept = new Set(running.tasks.flatMap(({ members }) => members.map(({ test }) => test.id)));
		return batch.tests.filter(({ id }) => kept.has(id));
	}
	/** @returns the cases that have failed in it. A second outcome of a batch is ignored */
	finish(batch, outcome, now) {
		const running = this.#running.get(batch);
		if (running === void 0) return [];
		this.#running.delete(batch);
		const { index, worker, startMs } = batch;
		const { tasks, repeats, all } = running;
		const queue = this.#queueOf(worker.pool);
		const found = new Map(tasks.map((task) => [task, resultsOf(task, outcome, {
			tasks: tasks.length,
			ms: now - startMs
		})]));
		const isWhole = ({ members }) => members.every(({ test }) => outcome.results.has(test.id));
		const neighbours = this.#options.sharesProcess ? all.filter((task) => !found.has(task) || isWhole(task)) : null;
		const wasTooSlow = outcome.end === "timedOut" && !outcome.hasFailed && outcome.mayHideError === true;
		const hasPassed = (task) => found.get(task)?.values().some(hasFailure) === false;
		const unconfirmed = wasTooSlow && repeats === null && !tasks.every(isWhole) ? tasks.filter(hasPassed) : [];
		for (const task of unconfirmed) found.delete(task);
		queue.split(unconfirmed, null);
		for (const task of this.#handOver(worker, tasks, outcome)) found.delete(task);
		for (const task of all) noteEvidence(task.members, (one) => found.get(task)?.get(one) ?? outcome.results.get(one.test.id), outcome);
		const results = [];
		for (const [task, own] of found) {
			if (own === null) continue;
			const noted = Array.from(own, ([member, result]) => {
				return [member, {
					...task.passesAlone ? withNoteOnNeighbours(result) : result,
					batch: index
				}];
			});
			for (const [, result] of noted) results.push(result);
			queue.complete(task, new Map(noted), {
				batch: index,
				machine: worker.machine,
				neighbours,
				repeats
			});
		}
		const missing = tasks.filter((task) => found.get(task) === null);
		if (missing.length > 0) this.#runAgain(batch, running, missing, outcome);
		else if (repeats === null && tasks.every(isWhole)) queue.estimates.recordStartup(results.reduce((rest, { ms }) => rest - ms, now - startMs + running.startedMs));
		const { end, attachments, error } = outcome;
		const tests = (repeats === null ? tasks : all).reduce((sum, { members }) => sum + members.length, 0);
		const report = reportOf(batch, {
			endMs: now,
			failed: results.filter(hasFailure).length,
			end
		});
		this.#batches[index] = {
			...report,
			tests,
			...attachments && { attachments }
		};
		const failures = results.flatMap(({ cases }) => cases.filter(({ status }) => status === "failed"));
		if (error !== void 0) failures.push(this.#recordError(index, worker.pool, error));
		const ended = all.filter((task) => isWhole(task) || found.get(task));
		if (end === "exited" || end === "timedOut" && outcome.mayHideError) noteRechecks(ended, running, outcome);
		if (queue.open > 0 || queue.conclusions().includes("failed") || this.#errors.length > 0) return failures;
		queue.recheck();
		if (queue.open > 0 || queue.conclusions().includes("incomplete")) return failures;
		const unproven = unprovenExcuses(queue.members, this.#options);
		if (unproven.length > 0) failures.push(this.#recordError(index, worker.pool, unproven.join("\n")));
		return failures;
	}
	/** Fails the run because of a process that had no batch. As a rule all workers report the same, so one error is enough. */
	fail({ pool }, error) {
		if (error !== null && this.#errors.length === 0) this.#recordError(Math.max(this.#batches.length - 1, 0), pool, error);
	}
	/** Whether it is time for the final check. */
	needsCheck() {
		return this.#awaitsCheck && this.open() === 0 && this.lacksOnlyCheck();
	}
	/** Whether a final check is all that is missing for the run to pass. */
	lacksOnlyCheck() {
		return this.#awaitsCheck && this.#conclusionOfTests() === "passed";
	}
	/** The results have left nothing to check. */
	skipCheck() {
		this.#awaitsCheck = false;
	}
	/** Records a check of the whole run, such as that of its coverage. @param error null if it has passed */
	finishCheck({ pool }, error) {
		this.#awaitsCheck = false;
		if (error !== null) this.#recordError(this.#batches.length - 1, pool, error);
	}
	/** The result of the run if it ends now. */
	conclusion() {
		const ofTests = this.#conclusionOfTests();
		return ofTests === "passed" && this.#awaitsCheck ? "incomplete" : ofTests;
	}
	/** The results so far. */
	report() {
		const pools = [...this.#pools];
		return {
			cases: pools.flatMap(([pool, { members }]) => this.#casesOf(pool, members)),
			tests: pools.flatMap(([pool, { members }]) => members.map(({ test, runs }) => ({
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
	/** The results so far, without the tests that may still run. */
	decided() {
		return {
			cases: [...this.#pools].flatMap(([pool, { decided }]) => this.#casesOf(pool, decided)),
			batches: [...this.#batches]
		};
	}
	#casesOf(pool, members) {
		return numberRepeated([...members.flatMap(({ test, runs }) => judge(test, pool, runs, this.#options)), ...this.#outsideOfTests().filter((error) => error.pool === pool)]);
	}
	#conclusionOfTests() {
		const all = new Set(this.#pools.values().flatMap((queue) => queue.conclusions()));
		if (all.has("failed") || this.#outsideOfTests().some(({ verdict }) => verdict === "failed")) return "failed";
		const lacksProof = (queue) => unprovenExcuses(queue.members, this.#options).length > 0;
		return all.has("incomplete") || this.#pools.values().some(lacksProof) ? "incomplete" : "passed";
	}
	/** @returns the tasks that are not meant for the device of this worker, and are queued again for another one */
	#handOver({ pool, deviceType }, tasks, { results }) {
		if (deviceType === void 0) return [];
		const queue = this.#queueOf(pool);
		const unsuited = tasks.filter(({ members }) => members.every(({ test }) => results.get(test.id)?.isUnsuited));
		for (const { suits } of tasks) if (!suits.has(deviceType)) suits.set(deviceType, true);
		for (const { suits } of unsuited) suits.set(deviceType, false);
		const waiting = unsuited.filter((task) => queue.hasDeviceFor(task));
		for (const task of waiting) queue.putBack(task);
		return waiting;
	}
	/** None of this counts as a failure of these tests. */
	#runAgain(batch, { all, repeats }, missing, outcome) {
		const { end, unfinished, results } = outcome;
		const queue = this.#queueOf(batch.worker.pool);
		if (end === "lost") return missing.forEach((task) => queue.lose(task, repeats));
		if (end === "stopped") return missing.forEach((task) => queue.putBack(task));
		if (batch.tests.some(({ id }) => id === unfinished?.test && !results.has(id)) && repeats === null) {
			const suspects = missing.filter(({ members }) => members.some(({ test }) => test.id === unfinished?.test));
			queue.split(suspects, null);
			for (const task of missing) if (!suspects.includes(task)) queue.putBack(task);
			return;
		}
		const isExplained = end === "exited" && (outcome.error !== void 0 || results.values().some(hasFailure));
		if ((outcome.hasFailed && !isExplained ? this.#divided.add(batch, missing, outcome) : "divided") === "repeated") queue.repeat(missing, all);
		else queue.split(missing, missing.some(({ passesAlone }) => passesAlone) ? repeats : null);
	}
	#runningIn(pool) {
		return [...this.#running].filter(([{ worker }]) => worker.pool === pool);
	}
	#outsideOfTests() {
		return [...this.#errors, ...this.#divided.unexplained()];
	}
	#recordError(index, pool, output) {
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
/** The later a batch or its current unit is already, the longer it is likely to continue. */
function restOf({ tasks, dueMs, progress }, queue, now) {
	const [currentMs = 0, ...waitingMs] = tasks.slice(progress?.ended).map((task) => queue.expectedMs(task));
	if (progress === null) return {
		ms: Math.abs(dueMs - now),
		waitingMs
	};
	return {
		ms: waitingMs.reduce((sum, ms) => sum + ms, Math.abs(progress.sinceMs + currentMs - now)),
		waitingMs
	};
}
/** A task that has only accompanied a retry has no recorded run, so it stays due if its result would matter. */
function noteRechecks(ended, { tasks }, outcome) {
	const { end, results, mayHideError, hasFailed } = outcome;
	const isInDoubt = mayHideError && (hasFailed ?? (end === "timedOut" || results.values().some(hasFailure)));
	for (const task of ended.filter(({ recheck }) => recheck !== "running")) if (!task.members.some((member) => {
		const result = results.get(member.test.id);
		return result === void 0 || addsTo(member, result);
	})) task.recheck = isInDoubt && mayHideError !== "inUnit" ? "due" : "none";
	else if (tasks.includes(task)) task.recheck = isInDoubt && besideFailure(task).length > 0 ? "due" : "none";
}
/** Omitted cases also stay out of the retries after a recheck, where they would hide its failure again. */
function membersToRun({ members, recheck }) {
	if (recheck !== "running" && members.every(({ omitted }) => omitted.length === 0)) return members;
	return members.map((member) => ({
		...member,
		test: {
			...member.test,
			omits: member.omitted.flat()
		}
	}));
}
function positionOfTask({ members }) {
	return members[0].position;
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
	const running = /* @__PURE__ */ new Map();
	const begin = (batch, own) => {
		const simulated = own;
		running.set(batch, {
			tests: simulated,
			endMs: batch.startMs + startupMs + totalMsOf(simulated)
		});
	};
	const nextFor = (worker, now) => {
		const batch = scheduler.next(worker, now);
		const wanted = batch === null ? scheduler.findTakeOver(worker, now) : null;
		if (wanted === null) return batch;
		const elapsedMs = now - wanted.batch.startMs - startupMs;
		const started = unitsOf(wanted.batch.tests).filter((_, at, units) => totalMsOf(units.slice(0, at).flat()) <= elapsedMs);
		const taken = Math.max(wanted.last + 1 - Math.max(wanted.first, started.length), 0);
		begin(wanted.batch, scheduler.release(wanted.batch, taken, now));
		return scheduler.next(worker, now);
	};
	for (let now = 0;;) {
		for (const worker of idle) {
			const batch = nextFor(worker, now);
			if (batch === null) continue;
			idle.delete(worker);
			begin(batch, batch.tests);
		}
		const [first] = [...running].toSorted(([, a], [, b]) => a.endMs - b.endMs);
		if (first === void 0) {
			const least = lowerBoundMs(unitsOf(tests).map(totalMsOf), idle.size);
			return {
				totalMs: now,
				lowerBoundMs: least,
				report: scheduler.report()
			};
		}
		const [batch, { tests: ran, endMs }] = first;
		now = options.claimsUnits && idle.size > 0 ? Math.min(endMs, now + 250) : endMs;
		if (now < endMs) continue;
		running.delete(batch);
		scheduler.finish(batch, {
			end: "exited",
			results: new Map(ran.map((test) => [test.id, run(test)]))
		}, now);
		idle.add(batch.worker);
	}
}
function unitsOf(tests) {
	return [...Map.groupBy(tests, (test) => test.unit ?? test).values()];
}
function totalMsOf(tests) {
	return tests.reduce((sum, { ms }) => sum + ms, 0);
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
