/**
 * Refuses all forwarding. This is separate from ForwardTargets.ts because the simulator runs in a browser, which cannot
 * load the gRPC client library.
 */
import { FORWARDED_HOST_HEADER } from "@reefkv/wire"
import type { ForwardTargets } from "./ForwardTargets.ts"

export const noForwardTargets: ForwardTargets = (call) =>
  call.metadata(FORWARDED_HOST_HEADER) ? "this store does not forward calls" : undefined
