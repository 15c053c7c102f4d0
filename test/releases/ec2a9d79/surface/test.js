// src/testing/estimates.ts
/**
* The minimum guess for the duration of a test, before anything is measured. With too low a guess, the first batches
* would take all tests.
*/
const UNKNOWN_TEST_MS = 300;
/** The minimum expected duration of a test. Tests are not free even if their framework reports 0. */
const MIN_TEST_MS = .2;
/** The weight of the history against the measurements of this run, as a duration of tests. */
const HISTORY_WEIGHT_MS = 2e3;
/** The number of recent start-up times whose median is the estimate. */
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
	/**
	* Returns the expected duration of a test. A new test is assumed to be like the others of its group, or like all
	* others.
	*/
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
		this.#startups.push(Math.max(ms, 0));
		if (this.#startups.length > STARTUP_SAMPLES) this.#startups.shift();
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
/**
* Returns the usual duration of a test, or null if it has no samples. Failed samples count only if none has passed,
* because failures end early or by a timeout.
*/
function durationOf(samples, { percentile = 50, since = 0 } = {}) {
	const recent = samples.filter(({ at }) => at >= since);
	const passed = recent.filter((sample) => sample.passed);
	const sorted = (passed.length > 0 ? passed : recent).map(({ ms }) => ms).toSorted((a, b) => a - b);
	return sorted[Math.max(Math.ceil(percentile / 100 * sorted.length) - 1, 0)] ?? null;
}
/** Returns the fraction of the samples that have passed, from 0 to 1, or null if there are none. */
function successRateOf(samples, { since = 0 } = {}) {
	const recent = samples.filter(({ at }) => at >= since);
	return recent.length === 0 ? null : recent.filter(({ passed }) => passed).length / recent.length;
}
// src/testing/batching.ts
/**
* A worker gets this fraction of its share of the remaining work: `known` if all durations are known, and `unknown` if
* none is.
*/
const FRACTION = {
	known: .8,
	unknown: .5
};
/** Scales the length of a batch whose durations are unknown. The value was found with the simulator. */
const BLIND_FACTOR = 2;
/** A worker's share that is no longer than this many start-up times is not divided further. */
const MIN_STARTUPS$1 = 3;
/**
* The limit on the length of a batch is the longer of this time and this many start-up times. It is needed because
* failures are retried, and work is lost with a machine, a whole batch at a time.
*/
const LONGEST = {
	ms: 3e4,
	startups: 50
};
/** The limit for a batch that is a worker's whole share. Frameworks that allow such batches load much at each start. */
const LONGEST_SHARE_MS = 12e4;
/**
* The limit for a worker's first share. It is high, because all workers would restart the framework at the same time.
*/
const LONGEST_FIRST_SHARE_MS = 3e5;
/**
* Makes batches that shrink towards the end, so that all workers finish together and the framework starts only a few
* times.
*/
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
/**
* Returns the length of a worker's first batch. The first processes divide the whole queue among themselves, because a
* remainder would need a further start.
*/
function firstShareOf(queue, { workers, queuedMs, runningMs }) {
	const roundingMs = queue.reduce((least, { expectedMs }) => Math.min(least, expectedMs), Infinity) / 2;
	return queuedMs / Math.max(workers - runningMs.length, 1) + roundingMs;
}
/** Returns how long the requesting worker has to work if the queue is divided so that all workers end together. */
function shareOf({ workers, queuedMs, runningMs }) {
	let sharing = Math.max(workers - runningMs.length, 1);
	let totalMs = queuedMs;
	for (const ms of runningMs.toSorted((a, b) => a - b)) {
		if (ms >= totalMs / sharing) break;
		sharing += 1;
		totalMs += ms;
	}
	return totalMs / sharing;
}
/** Fills a batch up to a time limit: with the first test, then others of its group, then those of the next groups. */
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
/** Runs each unit in a batch of its own. */
function isolate() {
	return (queue) => queue.slice(0, 1);
}
/** Runs all tests of one suite, such as a class, in one batch. */
function bySuite() {
	return (queue) => queue.filter(({ test }) => test.suite === queue[0]?.test.suite);
}
/** Makes batches of a fixed size, which `durationMs` and `lastMile` can shorten. */
function fixedSize({ size, durationMs = Infinity, lastMile = 0, ...estimate }) {
	return (queue) => {
		const batch = queue.slice(0, Math.max(Math.min(size, queue.length - lastMile), 1));
		let totalMs = 0;
		const last = batch.findIndex(({ samples, expectedMs }) => {
			totalMs += durationOf(samples, estimate) ?? expectedMs;
			return totalMs > durationMs;
		});
		return last === -1 ? batch : batch.slice(0, last + 1);
	};
}
// src/testing/report.ts
/** Returns the number of cases with each verdict. */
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
/** Returns a lower bound on the time in which any schedule runs tests with these durations on this many workers. */
function lowerBoundMs(durations, workers) {
	const total = durations.reduce((sum, ms) => sum + ms, 0);
	return durations.reduce((longest, ms) => Math.max(longest, ms), total / Math.max(workers, 1));
}
// src/base/errors.ts
/** A bug: an invariant of the program does not hold. */
var AssertionError = class extends Error {
	name = "AssertionError";
};
/** Checks an invariant of the program, never input. */
function assert(condition, message) {
	if (!condition) throw new AssertionError(message);
}
// src/testing/test.ts
/** Returns the name of a case as it appears in messages, filters and the history. */
function qualifiedName({ suite, name }) {
	if (name === null) return suite;
	return suite === "" ? name : `${suite}#${name}`;
}
// src/testing/verdicts.ts
/** Returns whether the quarantine covers the whole test, and not only some of its cases. */
function isWhollyQuarantined(test, { isQuarantined }) {
	return isQuarantined(test, {
		suite: test.suite,
		name: test.id
	});
}
/** Returns each case of a test once, with its verdict and its attempts from all runs. */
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
		cases: new Map(numberRepeated(namedAsBefore(run.cases, runs[0]?.cases ?? [])).map((testCase) => [qualifiedName(testCase), testCase]))
	}));
	const hidesCases = test.name === null && runs.every(({ cases }) => cases.every(({ outside }) => outside));
	const all = new Map(byName.flatMap(({ cases }) => [...cases]));
	const judged = Array.from(all, ([key, testCase]) => {
		const first = byName.findIndex(({ cases }) => cases.has(key));
		const attempts = byName.filter(({ run }, index) => index >= first || !run.cases.some(({ pattern }) => pattern)).flatMap(({ run, cases }) => attemptIn(test, run, cases.get(key), testCase));
		const verdict = verdictOf(attempts, rules.passes);
		const { suite, name, file, selector, outside } = testCase;
		const owner = ownerOf(testCase, test);
		const isExcused = verdict === "failed" && rules.isQuarantined(owner, hidesCases ? {
			...testCase,
			name: test.id
		} : testCase);
		return {
			...common,
			suite,
			name,
			...file !== void 0 && { file },
			...selector !== void 0 && { selector },
			...outside && { outside },
			verdict: isExcused ? "quarantined" : verdict,
			attempts
		};
	});
	const isSummary = (report) => all.get(qualifiedName(report))?.isSummary === true;
	const verdicts = new Set(judged.filter((report) => !isSummary(report)).map(({ verdict }) => verdict));
	return judged.filter((report) => !isSummary(report) || !verdicts.has(report.verdict));
}
/** Returns the test whose quarantine excuses a case. That is usually the test that reports the case. */
function ownerOf({ suite, name, origin, outside }, test) {
	if (origin !== void 0) return {
		id: origin,
		group: origin,
		suite,
		name: null
	};
	return outside && name === test.suite && test.name !== null ? {
		...test,
		id: name,
		name: null
	} : test;
}
/**
* Gives renamed cases the names that they had before, because a case whose name differs in each run would count once
* for each. A case is recognised by its position, but only if its status is the same, so that no other case can excuse
* its failure.
*/
function namedAsBefore(cases, before) {
	if (cases === before || cases.length !== before.length) return cases;
	const common = new Set(cases.map(qualifiedName)).intersection(new Set(before.map(qualifiedName)));
	return cases.map((current, index) => {
		const old = before[index] ?? current;
		return [current, old].every((either) => !either.outside && !common.has(qualifiedName(either))) && old.suite === current.suite && old.status === current.status ? {
			...current,
			name: old.name
		} : current;
	});
}
/**
* Returns the attempt of a case in one run, or none if the run did not have it. A failure outside of the cases counts
* as passed in a run that has reached the cases and reports no such failure.
*/
function attemptIn(test, { batch, cases }, found, { outside, execution, isSummary }) {
	if (found === void 0) {
		const comparable = cases.filter((other) => execution === void 0 ? isSummary || !other.isPartial : other.execution === execution);
		return outside && comparable.some(({ name }) => name.includes(test.name ?? "")) && !cases.some((other) => other.outside) ? [{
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
/** Numbers repeated names. The second case with a name becomes `name (2)`, so that it is not mistaken for a retry. */
function numberRepeated(cases) {
	const taken = new Set(cases.map(qualifiedName));
	const counts = /* @__PURE__ */ new Map();
	return cases.map((testCase) => {
		const key = qualifiedName(testCase);
		let count = (counts.get(key) ?? 0) + 1;
		while (count > 1 && taken.has(`${key} (${count})`)) count += 1;
		counts.set(key, count);
		return count === 1 ? testCase : {
			...testCase,
			name: `${testCase.name} (${count})`
		};
	});
}
// src/testing/batch-outcome.ts
/** The note on a failure that occurs only together with the test's neighbours: the other tests of its batch. */
const NEEDS_NEIGHBOURS = "it passes alone, but not with the other tests of its batch";
/**
* Returns the results of a task's tests. A test that has ended the batch, by a crash or a hang, gets a failed result.
* @param batch the number of tasks in the batch, and how long it took
* @returns null if the task has to run again, because some tests lack a result and none has failed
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
	const withoutEvidence = end === "exited" && !hasFailed ? missing : missing.slice(0, 1);
	const suspects = running.length > 0 ? running : withoutEvidence;
	const provenCauses = hasFailed ? running : [];
	const causes = batch.tasks === 1 ? suspects : provenCauses;
	for (const member of causes) found.set(member, blame(member.test, outcome, batch.ms / causes.length));
	return found.values().some(hasFailure) ? found : null;
}
/** Adds a note to each failure of a result that it occurs only together with the other tests of its batch. */
function withNoteOnNeighbours(result) {
	const note = (testCase) => {
		if (testCase.status !== "failed") return testCase;
		return {
			...testCase,
			message: `${testCase.message ?? "it failed"} (${NEEDS_NEIGHBOURS})`
		};
	};
	return {
		...result,
		cases: result.cases.map(note)
	};
}
function mapEntry(member, result) {
	return result === void 0 ? [] : [[member, result]];
}
/** Makes up a failed result for a test that has none, with the time that the reported results do not account for. */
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
* Tracks batches that failed without showing which test was the cause. If such a batch passes when it is repeated, it
* is flaky. If only its parts pass, its tests depend on each other, which the result of no single test shows.
*/
var DividedFailures = class {
	#options;
	#batches = /* @__PURE__ */ new Set();
	#lastOf = /* @__PURE__ */ new Map();
	constructor(options) {
		this.#options = options;
	}
	/**
	* Records a failed batch, in place of any earlier batch that it is a part of.
	* @returns how its tasks have to run next
	*/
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
	/** Returns a case for each failed batch whose tests have all passed in their next run. */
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
/** How often a test is repeated without its failed cases. Each time, other cases that depend on those may fail. */
const MAX_OMISSIONS = 5;
/** Groups tests into units, and returns the members of each in the order of the list. */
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
		uncompletedOn: [],
		runsWithSuite: false,
		suits: /* @__PURE__ */ new Map(),
		neighbours: null,
		passesAlone: false,
		recheck: "none",
		...counts
	};
}
/** Returns whether a further result is worth recording: it has failed, or has more cases than any earlier run. */
function isWorthRecording({ runs }, result) {
	return hasFailure(result) || runs.every(({ cases }) => cases.length < result.cases.length);
}
/**
* Returns the patterns of the cases that failed in a test's last run, or none unless it can run without all of them.
*/
function failedPatterns({ runs }) {
	const patterns = runs.at(-1)?.cases.flatMap(({ status, pattern }) => status === "failed" ? [pattern] : []) ?? [];
	return patterns.every((pattern) => pattern !== void 0) ? patterns : [];
}
/**
* Returns the tests that can run without the failure of a task's last run: those that passed there, and those whose
* failed cases can be omitted. Returns none if that run did not fail.
*/
function membersForRecheck({ members, runs }) {
	const hasPassed = (run) => !hasFailure(run) && run.cases.some(({ status }) => status === "passed");
	if (!runs.at(-1)?.hasFailed) return [];
	return members.filter((member) => member.runs.slice(-1).some(hasPassed) || failedPatterns(member).length > 0 && !keepsFailing(member));
}
/** Returns whether omitting a test's failed cases has not helped, as when their names differ in each process. */
function keepsFailing({ omitted }) {
	return omitted.length >= MAX_OMISSIONS;
}
/** Returns one sample for each earlier run of a unit, which adds up the first attempts of its tests. */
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
/** Updates `evidence` of a unit's tests from the outcome of a batch. Call it before their results are recorded. */
function noteEvidence(members, resultOf, { end, hasFailed, mayHideError }) {
	const hasOmitted = members.some(({ omitted }) => omitted.length > 0);
	for (const member of members) {
		const result = resultOf(member);
		if (result === void 0 || member.evidence === "omittedTooMuch") continue;
		const doubt = result.mayHideError ?? ((hasFailed ?? end !== "exited") && mayHideError);
		if (hasOmitted && !hasFailure(result) && lacksCases(result, member.runs)) member.evidence = "omittedTooMuch";
		else if (!doubt || doubt === "inUnit" && !hasFailure(result)) member.evidence = "complete";
	}
}
/**
* Returns the tests that share a process with quarantined cases, and were not seen to pass without them. The exit code
* that the quarantined cases explain could then have a second cause.
*/
function unconfirmedMembers(members, rules) {
	const unitOf = ({ test }) => test.unit ?? test.id;
	const hasQuarantined = ({ test, runs }) => runs.some(hasFailure) && judge(test, "", runs, rules).some(({ verdict }) => verdict === "quarantined");
	const quarantinedUnits = new Set(members.filter(hasQuarantined).map(unitOf));
	const hasLostCases = (member) => member.evidence === "omittedTooMuch" && quarantinedUnits.has(unitOf(member)) && !isWhollyQuarantined(member.test, rules);
	return members.filter((member) => hasLostCases(member) || isQuarantineUnconfirmed(member, rules));
}
/**
* Returns whether a test has quarantined cases, and its other cases were not seen to pass in a process without a
* failure.
*/
function isQuarantineUnconfirmed({ test, runs, evidence }, rules) {
	if (evidence === "complete" || !runs.some(hasFailure) || isWhollyQuarantined(test, rules)) return false;
	const cases = judge(test, "", runs, rules);
	return (test.name === null || cases.length > 1) && cases.some(({ verdict }) => verdict === "quarantined");
}
/**
* Returns whether every attempt of a test has failed, and omitting the failed cases cannot change that. Each single
* case may still look flaky, because different cases fail each time.
*/
function failsInDifferentCases(member, rules) {
	const { test, runs, evidence } = member;
	if (evidence === "complete" || runs.length < 2 || !runs.every(hasFailure)) return false;
	if (failedPatterns(member).length > 0 && !keepsFailing(member) || isWhollyQuarantined(test, rules)) return false;
	return judge(test, "", runs, rules).every(({ verdict }) => verdict !== "quarantined");
}
/**
* Returns whether a result has fewer passed cases than an earlier result, ignoring cases that have failed before. The
* cases are counted and not compared, because names may differ in each run. A case named like its suite is ignored,
* because Node reports an empty file in that way.
*/
function lacksCases(result, earlier) {
	const namesIn = ({ cases }, status) => numberRepeated(cases).flatMap((testCase) => testCase.status === status && testCase.name !== testCase.suite ? testCase.name : []);
	const failed = new Set(earlier.flatMap((run) => namesIn(run, "failed")));
	const count = (run) => namesIn(run, "passed").filter((name) => !failed.has(name)).length;
	return earlier.some((run) => count(run) > count(result));
}
// src/testing/pool-queue.ts
const MIN_TOTAL_RETRIES = 100;
/** Tracks which tests of a pool still have to run, and how often. */
var PoolQueue = class {
	estimates;
	#options;
	#tasks;
	/**
	* Parts of batches that hung or crashed, and repetitions of batches. Each runs as a batch of its own, the last one
	* first.
	*/
	#parts = [];
	#retriesLeft;
	/** The types of devices that the run can get in this pool. */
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
	/** All tests, in the order of the list. */
	get members() {
		return this.#tasks.flatMap(({ members }) => members).sort((a, b) => a.position - b.position);
	}
	/** The tests that have a verdict, in the order of the list. */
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
	/** Whether `maxFailures` cases have failed for good. */
	get hasStopped() {
		return this.#reachesLimit((task) => this.#hasFailedForGood(task));
	}
	/**
	* Returns whether some type of device may suit a task. A device that was lost during the task counts too, so that
	* unplugging it does not skip the task.
	*/
	hasDeviceFor({ suits }) {
		return [...this.deviceTypes, ...suits.keys()].some((type) => suits.get(type) !== false);
	}
	expectedMs({ members }) {
		return members.reduce((sum, member) => sum + this.estimates.expectedMs(member), 0);
	}
	/**
	* Removes the tasks of the next batch from the queue, and returns them by priority. Returns null if there are none
	* now.
	*/
	takeBatch({ workerId, workerIds, machine, machines, deviceType, ...others }) {
		const fits = (task) => {
			const { suits, failedOn, uncompletedOn } = task;
			if (suits.size > 0 && [...suits.values()].includes(false)) return suits.get(deviceType) !== false || !this.hasDeviceFor(task);
			if (uncompletedOn.length > 0) return !uncompletedOn.includes(workerId) || workerIds.every((id) => uncompletedOn.includes(id));
			return !failedOn.has(machine) || machines.every((other) => failedOn.has(other));
		};
		const part = this.#parts.findLastIndex(({ tasks }) => tasks.some(fits));
		if (part !== -1) return this.#parts.splice(part, 1)[0] ?? null;
		const mayStop = this.#reachesLimit((task) => task.queued + task.batched > 0 || this.#hasFailedForGood(task));
		const mayStart = (task) => task.queued > 0 && (!mayStop || this.#isFailing(task));
		const eligible = this.#preferred(this.#tasks.filter((task) => mayStart(task) && fits(task)));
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
		const tasks = chosen.map(({ task }) => task).filter((task, index) => {
			tests += task.members.length;
			return tests <= batchTests || index === 0;
		});
		for (const task of tasks) {
			task.queued -= 1;
			task.batched += 1;
		}
		return {
			tasks,
			repeats: null
		};
	}
	/**
	* Records results, and queues a retry or drops further runs. If a task has failed in a shared process and then passes
	* without its `neighbours`, that batch is repeated: the failure is flaky only if the task passes there too.
	* @param runs the result of each test; some may lack one, as after a crash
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
			if (!runs.entries().some(([member, run]) => isWorthRecording(member, run))) return;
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
		const isFailing = this.#isFailing(task) || task.members.some((member) => failsInDifferentCases(member, this.#options));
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
			const able = membersForRecheck(task);
			const rest = able.filter((member) => failedPatterns(member).length === 0 || !isWhollyQuarantined(member.test, this.#options));
			const repeated = this.#detach(task, rest.length > 0 ? rest : able) ?? task;
			repeated.recheck = "running";
			repeated.queued = 1;
			repeated.starts = task.starts;
			const partial = repeated.members.filter((member) => failedPatterns(member).length > 0);
			if (partial.length === 0) continue;
			for (const member of partial) member.omitted.push(failedPatterns(member));
			repeated.queued = 0;
			repeated.batched = 1;
			this.#parts.push({
				tasks: [repeated],
				repeats: null
			});
		}
	}
	/** Queues a run again that had no result through no fault of its tests. */
	putBack(task) {
		task.batched -= 1;
		task.queued += 1;
	}
	/** Handles a run whose worker was lost. It is queued again, up to `lostRetries` times. */
	lose(task, repeats) {
		task.losses += 1;
		if (task.losses > this.#options.lostRetries) task.batched -= 1;
		else if (repeats === null) this.putBack(task);
		else this.repeat([task], repeats);
	}
	/**
	* Queues a run again that had no result.
	* @returns false if the task has already had `uncompletedRetries` such runs
	*/
	retryUncompleted(task, workerId) {
		if (task.uncompletedOn.length >= (this.#options.uncompletedRetries ?? 0)) return false;
		task.uncompletedOn.push(workerId);
		this.putBack(task);
		return true;
	}
	/**
	* Runs these tasks again with their whole suites. Queued tasks for other parameters of the same methods join them,
	* because each would otherwise run the suite again.
	*/
	repeatWithSuite(tasks) {
		const methodOf = ({ members: [{ test }] }) => `${test.group}#${test.method ?? ""}`;
		const methods = new Set(tasks.map(methodOf));
		const joining = this.#tasks.filter((task) => task.queued > 0 && task.batched === 0 && methods.has(methodOf(task)));
		for (const task of joining) {
			task.queued -= 1;
			task.batched += 1;
		}
		const all = [...tasks, ...joining];
		for (const task of all) task.runsWithSuite = true;
		this.#parts.push({
			tasks: all,
			repeats: null
		});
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
	/** Queues a repetition of an earlier batch to retry these tasks. Tasks that already wait for that batch join them. */
	repeat(tasks, batch) {
		const index = this.#parts.findIndex((part) => part.repeats === batch && !part.tasks.some((task) => tasks.includes(task)));
		const waiting = index === -1 ? [] : this.#parts.splice(index, 1).flatMap((part) => part.tasks);
		this.#parts.push({
			tasks: [...waiting, ...tasks],
			repeats: batch
		});
	}
	/** Returns one conclusion for each task. */
	conclusions() {
		const { passes } = this.#options;
		const isOpen = this.open > 0;
		return this.#tasks.map((task) => {
			if (this.#isFailing(task)) return this.#hasFailedForGood(task) ? "failed" : "incomplete";
			return task.recheck === "running" || task.recheck === "due" && isOpen || task.members.some(({ runs }) => runs.length === 0) || this.#lacksRuns(task) && passes === "all" ? "incomplete" : "passed";
		});
	}
	/** Makes a unit of its own from the tests that never ran, because an earlier test of their unit always crashed. */
	#detachUnreached(task) {
		const unreached = task.members.filter(({ runs }) => runs.length === 0);
		this.#detach(task, unreached);
	}
	/**
	* Moves some tests of a task into a new, queued task. Returns null and does nothing if they are none or all of its
	* tests.
	*/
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
	#lacksRuns({ queued, batched, losses }) {
		return queued + batched > 0 || losses > this.#options.lostRetries;
	}
	/** Returns whether no further run can excuse a failing task. */
	#hasFailedForGood(task) {
		return this.#options.passes === "all" || !this.#lacksRuns(task);
	}
	/** Returns whether the tasks that `counts` selects have at least `maxFailures` failed cases. */
	#reachesLimit(counts) {
		const { maxFailures } = this.#options;
		if (maxFailures === Infinity) return false;
		return this.#tasks.flatMap((task) => task.failedOn.size > 0 && counts(task) ? task.members : []).flatMap(({ test, runs }) => this.#failedCases(test, runs)).length >= maxFailures;
	}
	#excusesFailure(runs) {
		return runs.entries().some(([{ test, runs: before }, run]) => {
			const after = new Set(this.#failedCases(test, [...before, run]));
			return this.#failedCases(test, before).some((name) => !after.has(name));
		});
	}
	#failedCases(test, runs) {
		return judge(test, "", runs, this.#options).flatMap((report) => report.verdict === "failed" ? qualifiedName(report) : []);
	}
	/**
	* Returns the tasks that should start first. A preventive repetition waits while there is other work, because it is
	* dropped if the run before it passes.
	*/
	#preferred(tasks) {
		const hasFailed = ({ samples, runs }) => runs.length === 0 && samples.some(({ at, passed }) => !passed && at === samples.at(-1)?.at);
		const needed = tasks.filter((task) => this.#neededRuns(task) > 0);
		return [this.#options.failedFirst ? needed.filter(hasFailed) : [], needed].find((some) => some.length > 0) ?? tasks;
	}
	/** Returns how many of a task's queued runs take place if all of them pass. */
	#neededRuns({ queued, batched }) {
		const { passes, dropsUnneeded } = this.#options;
		if (passes === "all" || !dropsUnneeded) return queued;
		return batched > 0 ? 0 : Math.min(queued, 1);
	}
};
// src/base/hash.ts
/** Returns the 32-bit FNV-1a hash of a string. */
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
/** Starts tests in the order of the list. */
function asListed() {
	return () => 0;
}
/** Starts the longest tests first. A test without history comes before all others, because it may be the longest. */
function longestFirst(estimate = {}) {
	return (_, samples) => -(durationOf(samples, estimate) ?? Number.MAX_SAFE_INTEGER);
}
/** Orders tests by their rate of success. A test without history has the rate 0. */
function bySuccessRate(order, period = {}) {
	return (_, samples) => (order === "ascending" ? 1 : -1) * (successRateOf(samples, period) ?? 0);
}
/** Starts tests in a random order, which is the same for equal seeds. */
function randomOrder(seed) {
	return ({ id }) => mix32(hash32(id), seed);
}
/** Runs each test this many times. */
function times(count) {
	return () => count;
}
/** Queues enough runs of a test for one to pass with the desired probability. A test without history runs once. */
function preventive({ minSuccessRate, maxCount, ...period }) {
	return (samples) => {
		const failureRate = 1 - (successRateOf(samples, period) ?? 1);
		let count = 1;
		while (count < maxCount && 1 - failureRate ** count < minSuccessRate - Number.EPSILON) count += 1;
		return count;
	};
}
// src/testing/take-over.ts
/** Taking over must save this many start-up times. It is above 1 as a margin for wrong estimates. */
const MIN_STARTUPS = 1.25;
/** Returns how many units an idle worker should take from the end of a batch, so that both workers end together. */
function unitsToTake({ ms: restMs, waitingMs }, startupMs) {
	if (restMs - (waitingMs.at(-1) ?? 0) <= MIN_STARTUPS * startupMs) return 0;
	let leftMs = (restMs - startupMs) / 2;
	const fitting = waitingMs.toReversed().filter((ms) => {
		leftMs -= ms;
		return leftMs >= 0;
	}).length;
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
	maxFailures: Infinity,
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
	#onUncompleted;
	#awaitsCheck;
	constructor({ pools = [""], hasFinalCheck = false, onUncompleted, ...options }) {
		this.#onUncompleted = onUncompleted;
		this.#options = {
			...DEFAULT_STRATEGIES,
			...DEFAULTS,
			...options
		};
		this.#awaitsCheck = hasFinalCheck;
		this.#pools = new Map(pools.map((name) => [name, new PoolQueue(this.#options)]));
		this.#divided = new DividedFailures(this.#options);
	}
	/** Returns the number of tests that have no verdict yet, in one pool or in all. */
	open(pool) {
		return pool === void 0 ? this.#pools.values().reduce((sum, { open }) => sum + open, 0) : this.#queueOf(pool).open;
	}
	/** Returns whether `maxFailures` is reached, so that the open tests will not run. */
	hasStopped() {
		return this.#pools.values().some((queue) => queue.hasStopped);
	}
	/** Adds a pool, in which all tests run too. Adding it again has no effect. */
	addPool(name) {
		if (!this.#pools.has(name)) this.#pools.set(name, new PoolQueue(this.#options));
	}
	/** Returns whether tests of this pool wait for a worker. */
	hasQueued(pool) {
		return this.#queueOf(pool).hasQueued;
	}
	/** Sets the types of devices that a pool can get. A test that is not meant for one type waits for the others. */
	setDeviceTypes(pool, deviceTypes) {
		this.#queueOf(pool).deviceTypes = deviceTypes;
	}
	/** Adds a worker to its pool. */
	join(worker) {
		this.#workers.add(worker);
	}
	/** Removes a worker. Retries that waited for its machine may then go to other workers. */
	leave(worker) {
		this.#workers.delete(worker);
	}
	/**
	* Returns the next batch for a worker, or null if there is nothing for it until a batch finishes or a worker leaves.
	* @param starting the number of workers that are about to join its pool
	* @param startedMs how long the framework has taken to start, if it is already waiting for this batch
	*/
	next(worker, now, starting = 0, startedMs = null) {
		if (this.hasStopped()) return null;
		const { machine, pool, deviceType = "" } = worker;
		const queue = this.#queueOf(pool);
		const joined = [...this.#workers].filter((other) => other.pool === pool);
		const machines = joined.map((other) => other.machine);
		const runningMs = this.#runningIn(pool).map(([, running]) => restOf(running, queue, now).ms);
		const hasStarted = startedMs !== null;
		const workers = machines.length + starting;
		const selection = queue.takeBatch({
			workerId: worker.id,
			workerIds: joined.map(({ id }) => id),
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
			startedMs: (startedMs ?? 0) / Math.sqrt(machines.filter((other) => other === machine).length || 1),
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
	/**
	* Reports the results so far of a running batch. This is optional, and lets the scheduler divide the work better.
	* Only the results that are passed to `finish` count for verdicts.
	*/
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
	* Returns units that are worth taking from another worker, for a worker to which `next` has given nothing. The answer
	* changes with time. The caller must find out how many of these units have not started, keep them from starting, and
	* call `release`.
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
	/**
	* Queues the last units of a batch again. It must be called before `finish`.
	* @returns the tests that the batch keeps
	*/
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
	/**
	* Records the outcome of a batch. A second outcome of the same batch is ignored.
	* @returns the cases that have failed in the batch
	*/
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
		for (const task of this.#retryWithoutResult(batch, found, outcome)) found.delete(task);
		for (const task of all) noteEvidence(task.members, (member) => found.get(task)?.get(member) ?? outcome.results.get(member.test.id), outcome);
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
		const neverPassed = this.#failingInTurns(queue).map(({ test }) => `${test.id} has failed in each attempt, although in different cases; repair them, or raise --retries`);
		if (neverPassed.length > 0) failures.push(this.#recordError(index, worker.pool, neverPassed.join("\n")));
		return failures;
	}
	/**
	* Fails the run for a reason outside of its batches. Only the first error is kept, because all workers usually report
	* the same one.
	*/
	fail({ pool }, error) {
		if (error !== null && this.#errors.length === 0) this.#recordError(Math.max(this.#batches.length - 1, 0), pool, error);
	}
	/** Returns whether it is time for the final check. */
	needsCheck() {
		return this.#awaitsCheck && this.open() === 0 && this.lacksOnlyCheck();
	}
	/** Returns whether a final check is all that is missing for the run to pass. */
	lacksOnlyCheck() {
		return this.#awaitsCheck && this.#conclusionOfTests() === "passed";
	}
	/** Omits the final check, because the results have left nothing to check. */
	skipCheck() {
		this.#awaitsCheck = false;
	}
	/**
	* Records a check of the whole run, such as that of its coverage.
	* @param error the failure of the check, or null if it has passed
	*/
	finishCheck({ pool }, error) {
		this.#awaitsCheck = false;
		if (error !== null) this.#recordError(this.#batches.length - 1, pool, error);
	}
	/** Returns the result that the run would have if it ended now. */
	conclusion() {
		const ofTests = this.#conclusionOfTests();
		return ofTests === "passed" && this.#awaitsCheck ? "incomplete" : ofTests;
	}
	/**
	* Returns the tests that could not be repeated without their quarantined cases, whose failures may hide another one.
	*/
	unconfirmedQuarantines() {
		return [...this.#pools.values()].flatMap((queue) => unconfirmedMembers(queue.members, this.#options)).map(({ test }) => test);
	}
	/** Returns the results so far. */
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
	/** Returns the results so far, without the tests that may still run. */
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
		const lacksPass = this.#pools.values().some((queue) => this.#failingInTurns(queue).length > 0);
		return all.has("incomplete") || lacksPass ? "incomplete" : "passed";
	}
	#failingInTurns({ members }) {
		return members.filter((member) => failsInDifferentCases(member, this.#options));
	}
	/** Requeues and returns the tasks that are not meant for this worker's device, but may suit another device. */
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
	/** Requeues and returns the tasks that have failed only because a result is missing. */
	#retryWithoutResult({ worker, tests }, found, { results }) {
		const queue = this.#queueOf(worker.pool);
		const withSuite = new Set(tests.filter(({ runsWithSuite }) => runsWithSuite).map(({ id }) => id));
		const unselected = [];
		const uncompleted = [];
		for (const [task, own] of found) {
			const failed = [...own ?? []].filter(([, result]) => hasFailure(result));
			if (failed.length === 0) continue;
			if (failed.every(([{ test }, result]) => result.needsSuite && !withSuite.has(test.id))) {
				unselected.push(task);
				continue;
			}
			if (!failed.every(([{ test }, result]) => result.isUncompleted || !results.has(test.id)) || !queue.retryUncompleted(task, worker.id)) continue;
			uncompleted.push(task);
			this.#onUncompleted?.(failed.flatMap(([, { cases }]) => cases), worker);
		}
		if (unselected.length > 0) queue.repeatWithSuite(unselected);
		return [...unselected, ...uncompleted];
	}
	/** Requeues the tasks that have no result. This does not count as a failure of their tests. */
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
/**
* Estimates what a running batch has left to do. The more a batch or its current unit is overdue, the longer it is
* likely to continue.
*/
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
/**
* Decides which tasks must run again because their process may have hidden an error. A task that has only accompanied a
* retry has no recorded run, so it stays due if its result would matter.
*/
function noteRechecks(ended, { tasks }, outcome) {
	const { end, results, mayHideError, hasFailed } = outcome;
	const isInDoubt = mayHideError && (hasFailed ?? (end === "timedOut" || results.values().some(hasFailure)));
	for (const task of ended.filter(({ recheck }) => recheck !== "running")) if (!task.members.some((member) => {
		const result = results.get(member.test.id);
		return result === void 0 || isWorthRecording(member, result);
	})) task.recheck = isInDoubt && mayHideError !== "inUnit" ? "due" : "none";
	else if (tasks.includes(task)) task.recheck = isInDoubt && membersForRecheck(task).length > 0 ? "due" : "none";
}
/**
* Returns the tests of a task as the framework is to run them. Omitted cases also stay out of the retries after a
* recheck, where they would hide its failure again.
*/
function membersToRun({ members, recheck, runsWithSuite }) {
	if (runsWithSuite) return members.map((member) => ({
		...member,
		test: {
			...member.test,
			runsWithSuite
		}
	}));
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
	const idle = new Set(Array.from({ length: scenario.workers }, (_, index) => ({
		id: `${index}`,
		machine: `${index}`,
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
		const started = unitsOf(wanted.batch.tests).filter((_, index, units) => totalMsOf(units.slice(0, index).flat()) <= elapsedMs);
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
/**
* Returns the total time if each worker gets the same number of groups in advance, as with `--shard` of most
* frameworks.
*/
function fixedShardsMs({ tests, workers, startupMs }) {
	const groups = [...Map.groupBy(tests, ({ group }) => group).values()];
	const shards = Map.groupBy(groups, (_, index) => index % workers).values();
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
