/** What a run with gateways is like, and what their programs may therefore expect. */
export interface GatewayPlan {
  /** The longest that a fault may delay a command (L21); null if the faults may end all service. */
  readonly delayMaxMs: number | null;
  /** The time in which no node fails or recovers (L22); null if there is none. */
  readonly calm: { readonly fromMs: number; readonly untilMs: number } | null;
  /** The distance between the gateways and the nodes. */
  readonly roundTripMs: number;
  /** Whether all users have passwords, even `default`. The nodes then have a peer secret. */
  readonly hasPasswords: boolean;
  /** Whether a program keeps trying a wrong password. */
  readonly hasWrongPassword: boolean;
  /** Whether sessions expire within an outage, so that a gateway may lose the outcome of a write. */
  readonly forgetsSessions: boolean;
  /** Whether buffers are small, and a program leaves its replies unread for a while. */
  readonly hasLongReplies: boolean;
}

export const PLAIN_GATEWAYS: GatewayPlan = {
  delayMaxMs: null,
  calm: null,
  roundTripMs: 0,
  hasPasswords: false,
  hasWrongPassword: false,
  forgetsSessions: false,
  hasLongReplies: false,
};
