import { Session } from '../playground/session.ts';
import type { Request } from '../playground/worker-messages.ts';
import type { Frame } from './cluster-worker.ts';

/** The interval between frames, which gives about sixty per second. */
const FRAME_MS = 16;

// The cluster runs in this worker thread, because on the main thread it would make the page stutter.

let session: Session | null = null;
let lastMs = performance.now();
/** How many requests have been carried out. */
let answered = 0;
/** Whether the page has drawn the last frame, so that it can take the next one. */
let isSeen = true;
let hasEvents = false;

addEventListener('message', ({ data }: MessageEvent<Request | 'seen'>) => {
  if (data === 'seen') {
    isSeen = true;
    return;
  }
  answered++;
  if (data.kind === 'open') session = new Session(data.story, data.isStill);
  else session?.receive(data);
  show();
});

function show(): void {
  if (session === null) return;
  isSeen = false;
  hasEvents = false;
  postMessage({ ...session.playback, answered } satisfies Frame);
}

function run(): void {
  const nowMs = performance.now();
  if (session?.tick(nowMs - lastMs) === true) hasEvents = true;
  lastMs = nowMs;
  if (hasEvents && isSeen) show();
  const isAhead = session?.prepare() !== true;
  setTimeout(run, isAhead ? FRAME_MS : 0);
}

run();
