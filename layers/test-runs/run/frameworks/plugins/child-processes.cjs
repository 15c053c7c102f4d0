// Lets the plugins see each child process that Node starts without waiting for it.

const { ChildProcess } = require('node:child_process');

/** @typedef {{ args: string[], envPairs: string[], detached?: boolean }} SpawnOptions */

/**
 * @param {object} listeners
 * @param {(options: SpawnOptions) => void} [listeners.before] may change the options before the child starts
 * @param {(child: ChildProcess, options: SpawnOptions) => void} [listeners.after]
 */
exports.onSpawn = ({ before, after }) => {
  const spawn = Reflect.get(ChildProcess.prototype, 'spawn');
  ChildProcess.prototype.spawn = function (options) {
    before?.(options);
    const result = spawn.call(this, options);
    after?.(this, options);
    return result;
  };
};
