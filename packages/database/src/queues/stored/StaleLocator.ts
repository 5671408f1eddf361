import { generatedId, type Serial } from "../../format/messages.ts"
import type { Messages } from "../definitions/queue.ts"

/** Thrown for a locator that names no message, which proves that the queue needs its repair. `Repairs` catches it. */
export class StaleLocator extends Error {
  readonly messages: Messages
  readonly serial: Serial

  constructor(messages: Messages, serial: Serial) {
    super(
      `a consumer of ReefKV 0.3 or older has moved the message ${generatedId(serial)}. Stop such consumers, and try again`
    )
    this.messages = messages
    this.serial = serial
  }
}
