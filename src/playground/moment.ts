// Rounds a time to whole microseconds, so that a link can name it exactly.

export const exactly = (ms: number): number => Math.round(ms * 1000) / 1000;

/** Rounds a time up to whole microseconds, so that an event at `ms` has happened by then. */
export const momentAfter = (ms: number): number => Math.ceil(ms * 1000) / 1000;
