import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { SecretLogin } from '../../client/nodes/login.ts';
import { CliError, ExitCode } from '../../nodejs/exit.ts';
import { dkvsProgram } from '../../nodejs/package-root.ts';
import type { Io, Output } from '../output/io.ts';
import { report } from '../output/report-error.ts';
import type { LocalClusterOptions } from './local-cluster.ts';
import { LogFile } from './log-file.ts';
import { type PlainLogin, plainLogin } from './running-cluster.ts';

// `dkvs cluster --background` is two processes. The *starter* reads the settings, and sends them to the
// *detached* process, which runs the cluster. Until the cluster serves, the starter prints its output,
// and the cluster stops if the starter ends. Afterwards, the output goes to a log file.

/** The argument of `dkvs cluster` for the detached process. */
export const DETACHED = 'detached';
const LOG_NAME = 'cluster';

type Order = Omit<LocalClusterOptions, 'io' | 'login'> & { readonly login: PlainLogin | null };
type News = { readonly stream: 'stdout' | 'stderr'; readonly text: string } | 'serves';

/** Starts a cluster in a process of its own, and waits until it serves. @returns the exit code */
export async function startInBackground(options: LocalClusterOptions): Promise<number> {
  const { io, login = null, ...rest } = options;
  const log = new LogFile(options.directory, LOG_NAME);
  const child = spawn(process.execPath, [dkvsProgram, 'cluster', DETACHED], {
    detached: true,
    // A script that reads this command's output would wait for every process that has inherited it.
    stdio: ['ignore', 'ignore', log.descriptor ?? 'ignore', 'ipc'],
  });
  log.close();
  const { promise: served, resolve: serves } = Promise.withResolvers<'serves'>();
  let hasReported = false;
  let isInterrupted = false;
  child.on('message', (news: News) => {
    if (news === 'serves') return serves(news);
    hasReported ||= news.stream === 'stderr';
    io[news.stream].write(news.text);
  });
  const release = io.onStop((signal) => {
    isInterrupted = true;
    child.kill(signal);
  });
  child.send({ ...rest, login: plainLogin(login) } satisfies Order, () => {});
  const closed = once(child, 'close');
  const outcome = await Promise.race([served, closed]).finally(release);
  if (outcome === 'serves' && !isInterrupted) {
    if (child.connected) child.disconnect();
    child.unref();
    return ExitCode.Ok;
  }
  const [code] = await closed;
  if (hasReported && typeof code === 'number' && code !== ExitCode.Ok) return code;
  const hint = code === ExitCode.Ok || isInterrupted ? '' : `${log.path} may say why`;
  throw new CliError(ExitCode.Other, 'the cluster has stopped before it served', hint);
}

/** Runs the cluster that the starter orders. @returns the exit code */
export async function runDetached(
  own: Io,
  run: (options: LocalClusterOptions) => Promise<number>,
): Promise<number> {
  const abandoned = () => void process.kill(process.pid, 'SIGTERM');
  process.once('disconnect', abandoned);
  const [{ login, ...order }] = (await once(process, 'message')) as [Order];
  const log = new LogFile(order.directory, LOG_NAME);
  let sent: Promise<unknown> = Promise.resolve();
  const tell = (news: News) => {
    sent = new Promise((resolve) => process.send!(news, resolve));
  };
  let isServing = false;
  const output = (stream: 'stdout' | 'stderr'): Output => ({
    ...own[stream],
    write(data) {
      const text = Buffer.from(data as Uint8Array).toString();
      if (isServing) log.write(`${new Date().toISOString()} ${text}`);
      else tell({ stream, text });
    },
  });
  const io: Io = { ...own, stdout: output('stdout'), stderr: output('stderr') };
  const onServing = () => {
    process.off('disconnect', abandoned);
    isServing = true;
    tell('serves');
  };
  const code = await run({
    ...order,
    login: login && new SecretLogin(login.user, login.password),
    io,
    background: { onServing },
  }).catch((error) => report(error, io, false));
  await sent;
  return code;
}
