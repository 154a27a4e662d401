/** A load of so many commands. One of a fixed duration may hardly begin on a busy machine. */
export const exactly = (commands: number) =>
  ({ keys: commands, keyOrder: 'once', seconds: Number.POSITIVE_INFINITY }) as const;
