/** Reads a stream of server-sent events, such as the events of a store or of the scheduler. */
import { Security } from "@reefkv/rpc"
import { Effect } from "effect"
import { SILENT_MS_MAX } from "./eventStream.ts"
import { getFrom } from "./getFrom.ts"
import { parseAddress } from "./OnePort.ts"

/** The most text of one message. */
const MESSAGE_CHARS_MAX = 64 * 1024 * 1024

/** Calls `onData` with the data of each message. */
const messageReader = (onData: (data: string) => void): ((text: string) => void) => {
  let held = ""
  return (text) => {
    const messages = (held + text).split("\n\n")
    held = messages.pop() ?? ""
    if (held.length > MESSAGE_CHARS_MAX) held = ""
    for (const message of messages) {
      const line = message.split("\n").find((one) => one.startsWith("data: "))
      if (line !== undefined) onData(line.slice("data: ".length))
    }
  }
}

/** Succeeds when the stream ends or is lost. `after`: the id of the last message that was received, or "". */
export const readEventStream = (
  stream: { readonly address: string; readonly path: string; readonly after: string },
  onData: (data: string) => void
): Effect.Effect<void> =>
  Effect.flatMap(Security, ({ tls }) =>
    Effect.callback((resume) => {
      const target = parseAddress(stream.address)
      const end = () => resume(Effect.void)
      if (target === undefined) {
        end()
        return
      }
      const request = getFrom(
        tls,
        { ...target, path: stream.path, headers: stream.after === "" ? {} : { "last-event-id": stream.after } },
        (response) => {
          response.setEncoding("utf8")
          response.on("data", messageReader(onData))
          response.on("error", end)
          response.on("close", end)
        }
      )
      request.setTimeout(SILENT_MS_MAX, () => request.destroy())
      request.on("error", end)
      return Effect.sync(() => request.destroy())
    })
  )
