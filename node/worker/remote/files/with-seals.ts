import type { ReportSink } from '../../control/control.ts';
import type { RemoteFiles } from './open-remote-files.ts';

/** Adds the seals of outputs to the reports of ends. Members accept no outputs without one. */
export function withSeals(reports: ReportSink, { sealOf }: Pick<RemoteFiles, 'sealOf'>): ReportSink {
  return {
    register: (registration) => reports.register(registration),
    stop: (incarnation, what) => reports.stop(incarnation, what),
    started: (starts) => reports.started(starts),
    handBack: (jobs) => reports.handBack(jobs),
    ended(ends, ahead) {
      const sealed = ends.map((event) => {
        const seal = event.end.outputs && sealOf(event.job, event.end.outputs.rootDigest);
        return seal === undefined ? event : { ...event, seal };
      });
      return reports.ended(sealed, ahead);
    },
  };
}
