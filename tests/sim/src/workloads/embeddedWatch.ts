/**
 * Tests watches on an embedded store. This workload is separate from `watch`, which also runs in browsers, because the
 * embedded store needs Node's modules.
 */
import { LoadedMemoryEngine, makeEmbeddedClient } from "@reefkv/embedded"
import * as memoryEngine from "@reefkv/engine-memory"
import { Host } from "@reefkv/sim"
import { Effect } from "effect"
import type { Workload } from "../Workload.ts"
import { calmOptions } from "./scenarios/calm.ts"
import { WatchStarts } from "./watchStarts.ts"

const durationMs = 8_000
const endMsMax = 5_000

export const embeddedWatch: Workload = {
  name: "embedded-watch",
  what: "watches of an embedded store start while its writes are delayed, and miss no change",
  options: (seed) => calmOptions(seed),
  play: (run) => {
    const { world } = run
    const starts = new WatchStarts(run)
    const host = new Host(world, "embedded")
    const program = Effect.flatMap(
      makeEmbeddedClient({ onClockWarning: (message) => world.log(message) }),
      ({ embedded, txn }) => starts.startEmbedded(txn, () => embedded.gate.guard())
    )
    host.start(Effect.provideService(program, LoadedMemoryEngine, memoryEngine), {
      onStarted: () => {},
      onFailure: (cause) => world.fail(`${host.name} cannot start: ${cause}`)
    })
    run.forMs(durationMs)
    starts.end()
    run.until("all writers are idle", () => (starts.isIdle ? undefined : "a transaction has not ended"), endMsMax)
    host.kill()
    // Start the cluster, although the embedded store does not use it, because every run ends with checks of its
    // cluster.
    run.start()
  }
}
