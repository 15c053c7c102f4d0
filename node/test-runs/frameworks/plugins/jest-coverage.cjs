// Batches save what jest's reporter of coverage has collected. The last step gives it all to that reporter again, which
// adds the files that no test has loaded and checks the thresholds.

const { existsSync, readFileSync, writeFileSync } = require('node:fs');
const { createRequire } = require('node:module');
const { join } = require('node:path');
const batch = require('./batch.cjs');
const { contexts, ofJest } = require('./jest-sequencer.cjs');

const { prototype } = ofJest('@jest/reporters').CoverageReporter;
const complete = prototype.onRunComplete;

prototype.onRunComplete = function (own, total) {
  if (batch.options.parts > 0) {
    restore(this);
    return complete.call(this, contexts, total);
  }
  if (Object.keys(this._globalConfig.coverageThreshold ?? {}).length > 0) save(this);
  this._globalConfig = { ...this._globalConfig, coverageThreshold: undefined };
  return complete.call(this, own, total);
};

function save({ _coverageMap: map, _v8CoverageResults: files }) {
  const { mergeProcessCovs } = createRequire(ofJest.resolve('@jest/reporters'))('@bcoe/v8-coverage');
  const transforms = new Map(files.flat().map(({ result, codeTransformResult }) => [result.url, codeTransformResult]));
  const merged = mergeProcessCovs(
    files.map((scripts) => ({ result: scripts.map(({ result }) => structuredClone(result)) })),
  );
  const scripts = merged.result.map((result) => {
    const transform = transforms.get(result.url);
    const path = transform?.sourceMapPath;
    return { result, transform, sourceMap: path && existsSync(path) ? readFileSync(path, 'utf8') : undefined };
  });
  batch.saveCoverage({ map, scripts });
}

function restore({ _coverageMap: merged, _v8CoverageResults: files }) {
  let count = 0;
  const restoreScript = ({ result, transform, sourceMap }) => {
    const sourceMapPath = sourceMap && join(__dirname, `source-map-${String(count++)}`);
    if (sourceMap) writeFileSync(sourceMapPath, sourceMap);
    return { result, codeTransformResult: transform && { ...transform, sourceMapPath } };
  };
  for (const { map, scripts } of batch.savedCoverage()) {
    merged.merge(map);
    files.push(scripts.map(restoreScript));
  }
}
