/** Imports no server, because apps/tab runs code in a browser that refuses with this. */
import { Effect } from "effect"

/** An error response with its HTTP status and message. */
export class HttpRefusal {
  readonly _tag = "HttpRefusal"
  readonly status: number
  readonly message: string
  constructor(status: number, message: string) {
    this.status = status
    this.message = message
  }
}

export const refuse = (status: number, message: string): Effect.Effect<never, HttpRefusal> =>
  Effect.fail(new HttpRefusal(status, message))
