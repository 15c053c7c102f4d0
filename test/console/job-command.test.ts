import { describe, expect, it } from 'vitest';
import { jobCommand } from '../../console/pages/pipelines/job-command.ts';

describe('the command for a job of a pipeline', () => {
  it.for([
    ['deploy', 'pipeline play deploy ID --detach --variable A=1'],
    ['--url=https://other.example', 'pipeline play --detach --variable A=1 -- --url=https://other.example ID'],
  ] as const)('passes %s as its name', ([name, expected]) => {
    expect(jobCommand('play', { pipeline: 'ID', name }, ['--variable', 'A=1']).join(' ')).toBe(expected);
  });
});
