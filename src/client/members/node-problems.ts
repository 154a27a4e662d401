import type { Problem } from '../../protocol/status.ts';
import type { NodeStatus } from '../nodes/node-status.ts';

/** The problems in a reply to STATUS. */
export const problemsIn = (status: NodeStatus): readonly Problem[] =>
  status.list('problems').map((problem) => ({
    code: problem.text('code') ?? '',
    severity: problem.text('severity') === 'error' ? 'error' : 'warning',
    message: problem.text('message') ?? '',
    advice: problem.text('advice') ?? '',
  }));
