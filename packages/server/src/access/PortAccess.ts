/**
 * Which clients the ports of this process serve, and what each client may do. By default every client may do
 * everything; TLS decides which clients can connect at all.
 *
 * Access is refused per call or request, not per connection, because a client can show its user why a call was refused.
 */
import { Context } from "effect"
import type { Clients } from "./Clients.ts"

export interface PortAccess {
  /** Undefined if there are no access rules. Requests are then not checked, and have no overhead. */
  readonly clients: Clients | undefined
}

export const PortAccess = Context.Reference<PortAccess>("@reefkv/server/PortAccess", {
  defaultValue: () => ({ clients: undefined })
})
