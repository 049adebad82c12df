// The timers for nodes up to release 0.3, which lack the acknowledged close.

import type { Calls } from "./calls.js";
import { ShardbusError } from "./errors.js";
import type { Session } from "./session.js";

const GOODBYE_MS = 2000;
const FINISH_MS = 2000;

/** Ends a session after an unrequested GOODBYE. An older node may still answer for a while. */
export async function leaveAfterGoodbye(session: Session, calls: Calls): Promise<void> {
  calls.draining(session);
  if (!session.has("close")) await calls.answered(session, GOODBYE_MS);
  session.leave(new ShardbusError("unreachable", `${session.endpoint} is shutting down`));
}

/** How long a stopping worker may start calls. An older node may drop what takes longer. */
export function finishLimitMs(session: Session): number {
  return session.has("close") ? Infinity : FINISH_MS;
}
