import { type ChildProcess, spawn, spawnSync } from 'node:child_process';
import { randomBytes } from 'node:crypto';

/**
 * Shell code that finds the processes of a command. It needs no `ps` on Linux, where containers lack it.
 *
 * `family PID…` sets `found` to the living processes among these, their groups, the processes with the
 * variable `$mark`, and all their descendants. The variable finds those whose parent has ended, even
 * outside the group. Only Linux shows it.
 */
const FAMILY = `
mark=$1; shift
table() {
  [ -r /proc/self/stat ] || { ps -A -o pid= -o state= -o ppid= -o pgid=; return; }
  for file in /proc/[0-9]*/stat; do
    read -r line < "$file" && set -- \${line##*) } && echo "\${line%% *} $1 $2 $3"
  done
}
family() {
  known=" $* "
  for file in $(grep -lF "$mark=" /proc/[0-9]*/environ); do
    file=\${file#/proc/}; known="$known\${file%/*} "
  done
  rows=$(table); before=
  until [ "$known" = "$before" ]; do
    before=$known; found=
    while read -r pid state parent group; do
      case $state in Z*) continue;; esac
      case $known in
        *" $pid "*) found="$found $pid";;
        *" $parent "*|*" $group "*) known="$known$pid ";;
      esac
    done <<END
$rows
END
  done
}
`;

const LIST = `${FAMILY}family "$@"; echo $found`;

/**
 * Reads process ids until its input ends, and then kills their family, unless it has read `done`. It
 * suspends the processes until no new one appears, so that none starts another unseen. The rounds are
 * limited, because a process of another user can't be suspended.
 */
const GUARD = `${FAMILY}
while read -r line; do [ "$line" = done ] && exit; pids=$line; done
kill -s STOP $pids
for round in 1 2 3 4 5 6 7 8 9; do
  family $pids
  [ "$found" = "$pids" ] && break
  pids=$found; kill -s STOP $pids
done
kill -s KILL $pids
`;

/**
 * The command under a lock and everything that it starts. A process group isn't enough for that: a
 * command on a terminal shares the group of its caller, and any process can leave its group.
 *
 * A small shell, the guard, holds a pipe from this process. If this process ends without `release`, even
 * by SIGKILL, the pipe closes, and the guard kills the family long before the lock expires.
 */
export class ProcessFamily {
  /** The name of a variable that the command must get. It differs for each lock, because locks nest. */
  readonly mark = `LOCKED_BY_${randomBytes(8).toString('hex').toUpperCase()}`;
  private readonly guard: ChildProcess;
  private readonly guardEnded: Promise<unknown>;
  /** The processes that were found last. They stay in the family if their parent ends. */
  private pids: readonly number[] = [];

  /** Starts the guard, in a session of its own, so that no signal for this process's group reaches it. */
  constructor() {
    this.guard = spawn('/bin/sh', ['-c', GUARD, 'lock-guard', this.mark], {
      stdio: ['pipe', 'ignore', 'ignore'],
      detached: true,
    });
    this.guardEnded = new Promise((resolve) => this.guard.on('error', resolve).on('exit', resolve));
    this.guard.stdin?.on('error', () => {});
  }

  get isGuarded(): boolean {
    return this.guard.pid !== undefined;
  }

  /** Names the processes from which the family descends. */
  beginWith(pids: readonly number[]): void {
    this.pids = pids;
    this.guard.stdin?.write(`${pids.join(' ')}\n`);
  }

  /** Looks up the processes that are alive. */
  find(): readonly number[] {
    const words = ['-c', LIST, 'lock-family', this.mark, ...this.pids.map(String)];
    const { stdout } = spawnSync('/bin/sh', words, {
      encoding: 'utf8',
      stdio: ['ignore', 'pipe', 'ignore'],
    });
    const found = stdout?.match(/\d+/g)?.map(Number) ?? [];
    // A failed lookup prints no line, and must not make the guard forget the command.
    if (stdout?.endsWith('\n')) this.beginWith(found);
    return this.pids;
  }

  /** Kills all processes. */
  async kill(): Promise<void> {
    this.guard.stdin?.end();
    await this.guardEnded;
  }

  /** Lets the processes that are left run on, such as a server that the command was meant to start. */
  async release(): Promise<void> {
    this.guard.stdin?.end('done\n');
    await this.guardEnded;
  }
}
