/** One process of the application. It runs the calls that Instance.ts sends, and reports every event and warning. */
import { terminalLine } from "@reefkv/wire"
import { open } from "../../../../packages/reefkv/src/index.ts"
import { calls } from "./calls.ts"
import { definitionsOf } from "./definitions.ts"
import { lowerThresholds, shrinkBy } from "./thresholds.ts"

lowerThresholds()
/** The warnings that only repeat an event, which is judged itself. Some events are printed even with a listener. */
const repeated = new Set<string>()
// Replace the runtime's listener, which prints. The test judges each warning, and any output is a fault.
process.removeAllListeners("warning")
process.on("warning", ({ message }) => repeated.has(message) || process.send({ event: { type: "warning", message } }))
// A test that was killed must leave no process behind. After `close`, the process has to end by itself.
process.on("disconnect", () => app === undefined || process.exit(1))

const plain = (error) => ({ reason: error?.reason, message: error?.message ?? String(error), stack: error?.stack })
const onEvent = (event) => {
  repeated.add(terminalLine(`reefkv: ${event.collection}: ${event.message}`))
  process.send({ event: "error" in event ? { ...event, error: plain(event.error) } : event })
}

let app: object | undefined
const own = {
  open: async (_, { directory, historyMs, version }) => {
    app = { db: await open(directory, { historyMs, onEvent, timeoutMs: 60_000 }), version, ...definitionsOf(version) }
  },
  close: async () => {
    await app.db.close()
    app = undefined
  },
  shrinkBy: (_, { way }) => shrinkBy(way),
  // Only the owner of the directory can move the clock.
  isOwner: ({ db }) => db.raw.embedded.advanceClock(0)
}

process.on("message", async ({ call, id }) => {
  try {
    process.send({ id, value: await (own[call.type] ?? calls[call.type])(app, call) })
  } catch (error) {
    process.send({ id, error: plain(error) })
  }
})
