import { type DestinationStream, type Level, type Logger, pino } from 'pino';

/**
 * The levels: `error` needs an operator; `warn` is a failure that is retried or tolerated; `info` is normal operation;
 * `debug` logs each decision, and `trace` each message.
 */
export function createLogger(level: Level, destination: DestinationStream): Logger {
  return pino(
    {
      level,
      base: null,
      timestamp: pino.stdTimeFunctions.isoTime,
      redact: { paths: ['*.authorization', '*.token', '*.secret', 'token', 'secret', 'authorization'], censor: '***' },
    },
    destination,
  );
}
