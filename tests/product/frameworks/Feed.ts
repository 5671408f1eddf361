/** Reads server-sent events from a response, one at a time. */
import { expect } from "bun:test"

export interface FeedEvent {
  readonly event: string
  readonly id: string
  readonly data: unknown
}

export class Feed {
  private readonly reader: ReadableStreamDefaultReader<Uint8Array>
  private readonly decoder = new TextDecoder()
  private unread = ""

  /** Fails for a response after which `EventSource` would not reconnect. */
  constructor({ body, headers, status }: Response) {
    expect({ status, type: headers.get("content-type")?.split(";")[0] }).toEqual({
      status: 200,
      type: "text/event-stream"
    })
    this.reader = body!.getReader()
  }

  /** Returns undefined at the end of the response. Like a browser, it reports no block without data. */
  async next(): Promise<FeedEvent | undefined> {
    for (;;) {
      const end = this.unread.indexOf("\n\n")
      if (end === -1) {
        const { done, value } = await this.reader.read()
        if (done) return undefined
        this.unread += this.decoder.decode(value, { stream: true })
        continue
      }
      const lines = this.unread.slice(0, end).matchAll(/^(\w+): (.*)$/gm)
      this.unread = this.unread.slice(end + 2)
      const { data, event = "message", id } = Object.fromEntries(Array.from(lines, ([, name, text]) => [name, text]))
      if (data !== undefined) return { event, id, data: JSON.parse(data) }
    }
  }

  leave(): Promise<void> {
    return this.reader.cancel()
  }
}

const anyId = expect.stringMatching(/^[^/]+\/\d+$/)

export const reset = { event: "reset", id: anyId, data: {} }

export const changeOf = (email: string, name: string) => ({
  event: "message",
  id: anyId,
  data: { email, user: { name } }
})
