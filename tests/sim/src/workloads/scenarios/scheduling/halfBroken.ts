/**
 * Scenarios with stores that run but are slow or cut off. The status must name these stores, and their leaders must
 * move away.
 */
import { defaultStoreConfig } from "@reefkv/core"
import type { SimStore } from "@reefkv/sim"
import type { Scenarios } from "../calm.ts"
import type { Steps } from "../steps.ts"

/** Uses production timeouts, because the guarantees are stated in real seconds. */
const options = {
  store: defaultStoreConfig,
  scheduler: { storeDisconnectedMs: 20_000, scheduleIntervalMinMs: 100, patrolIntervalMs: 1_000 }
}

const statusOf = (s: Steps): string =>
  s
    .scheduler("the problems", (service) => service.problems)
    .map(({ kind, storeIds }) => `${kind} ${storeIds.toSorted().join()}`)
    .join("; ")

const lineOf = (kind: string, ...stores: ReadonlyArray<SimStore>): string =>
  `${kind} ${stores
    .map(({ storeId }) => storeId)
    .sort()
    .join()}`

const untilStatus = (s: Steps, wanted: string, boundMs: number): void => {
  const endMs = s.world.nowMs + boundMs
  while (statusOf(s) !== wanted) {
    s.assert(s.world.nowMs < endMs, `after ${boundMs} ms the status is "${statusOf(s)}", and not "${wanted}"`)
    s.forMs(250)
  }
}

const begin = (s: Steps): void => {
  s.haltScheduling(false)
  untilStatus(s, "", 3_000)
}

export const halfBroken: Scenarios = {
  "slow-disk-loses-its-leaders": {
    what: "a store whose disk gets slow is named, loses a hundred leaders within seconds, and gets none when it recovers",
    options,
    plot: (s, { store: slow }) => {
      const keys = Array.from({ length: 100 }, (_, n) => `k${String(n).padStart(2, "0")}`)
      s.splitInto(...keys)
      begin(s)
      const led = () => keys.filter((key) => s.leads(key)?.store === slow).length
      s.assert(led() === keys.length, `the store leads only ${led()} regions before the fault`)
      slow.disk.stallLogMs = 100
      untilStatus(s, lineOf("slow-disk", slow), 12_000)
      s.forMs(2_500)
      s.assert(led() === 0, `the slow store still leads ${led()} regions`)
      slow.disk.stallLogMs = 0
      untilStatus(s, "", 10_000)
      const regionId = s.region("k00").id
      const isAccepted = s.tryOperator({ kind: "transfer-leader", regionId, toStoreId: slow.storeId })
      s.assert(!isAccepted, "a leader may return at once")
    }
  },

  "hung-disk-is-named": {
    what: "a store whose disk stops answering while all regions hibernate says so itself",
    options,
    plot: (s, { followers: [hung] }) => {
      begin(s)
      s.until("the region hibernates", () => s.sumOf("hibernations") >= 3, 20_000)
      hung.disk.stallLogMs = 15_000
      untilStatus(s, lineOf("slow-disk", hung), 9_000)
      const [problem] = s.scheduler("the problems", (service) => service.problems)
      s.assert(problem!.text.includes("hangs"), `the status says: ${problem!.text}`)
      hung.disk.stallLogMs = 0
      untilStatus(s, "", 20_000)
    }
  },

  "bad-links-are-named": {
    what: "the status names the store that is cut off in one direction or has a slow network, and both ends of one cut link",
    options,
    plot: (s, { followers: [one, other], store: leading }) => {
      const named = (line: string, words: string, fault: () => void) => {
        fault()
        untilStatus(s, line, 7_000)
        const [problem] = s.scheduler("the problems", (service) => service.problems)
        s.assert(problem!.text.includes(words), `the status says: ${problem!.text}`)
        s.heal()
        untilStatus(s, "", 20_000)
      }
      begin(s)
      named(lineOf("unreachable", one), "receives nothing", () => {
        for (const from of [leading, other]) s.cut(from, one)
      })
      named(lineOf("unreachable", other), "do not reach", () => {
        for (const to of [leading, one]) s.cut(other, to)
      })
      named(lineOf("unreachable", one, other), "receives nothing", () => s.cut(one, other))
      named(lineOf("bad-network", leading), "round trip", () => {
        for (const to of [one, other]) s.cluster.network.slowDown(leading.host, to.host, 150)
      })
      s.assert(s.leader("k").store !== leading, "the store with the slow network still leads")
    }
  },

  "lossy-store-is-named": {
    what: "the status names a store that loses a third of its probes, although its replicas keep up",
    options,
    plot: (s, { followers: [lossy] }) => {
      begin(s)
      const lost = s.wires.lose(({ probe }, from) => from === lossy && probe !== undefined && probe.sequence % 3 === 0)
      untilStatus(s, lineOf("bad-network", lossy), 10_000)
      const [problem] = s.scheduler("the problems", (service) => service.problems)
      s.assert(problem!.text.includes("% of the messages are lost"), `the status says: ${problem!.text}`)
      lost.end()
      untilStatus(s, "", 20_000)
    }
  },

  "lagging-store-is-named": {
    what: "a store that answers probes, but receives no entries, is not well",
    options,
    plot: (s, { followers: [lagging] }) => {
      begin(s)
      const lost = s.wires.lose((message, _from, to) => to === lagging && message.regionId !== 0)
      s.put("k", "1")
      untilStatus(s, lineOf("lagging-store", lagging), 8_000)
      lost.end()
      untilStatus(s, "", 5_000)
    }
  }
}
