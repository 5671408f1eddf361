import type { WriteTrace } from "@reefkv/core"
import type { Reservation } from "@reefkv/wire"
import type { ScanCaller } from "../region/ScanSlots.ts"
import type { Command, CommandRequest } from "./Command.ts"

/** The callback for the reply to a request. It is called exactly once, and must not throw. */
export type Done<Response> = (response: Response) => void

export interface RunOptions {
  /** Records the writes of the request, if the request is traced. */
  readonly trace?: WriteTrace | undefined
  /** The memory reserved for a reply that goes to a socket. The caller releases it when `done` is called. */
  readonly reservation?: Reservation | undefined
  /** Lets a long scan wait for a slot. Without it, the scan gets ServerIsBusy, and the caller must retry. */
  readonly caller?: ScanCaller | undefined
}

/** A client's request on its way to the Runner. */
export interface ClientCall<Request extends CommandRequest, Response> {
  readonly command: Command<Request, Response>
  readonly request: Request
  /** A monotonic time, as in RequestHeader. With 0, the store's own timeout applies. */
  readonly deadlineMs: number
  readonly options: RunOptions | undefined
}
