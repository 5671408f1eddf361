/** Three processes of `reefkv node`, each on a machine of its own, with the keys spread over several regions. */
import { hex, makeKeyCodec } from "@reefkv/wire"
import { settleTimeoutMs } from "../../cluster/control.ts"
import type { Engine } from "../../cluster/reefkv.ts"
import { until } from "../../process/child.ts"
import type { Machine } from "../../process/Machine.ts"
import { balancingOff, startNodes } from "../nodes.ts"
import { keyAt, keyCount, type Subject } from "./Subject.ts"

const statusTimeoutMs = 1_000

interface Status {
  readonly is_well: boolean
  readonly problems: ReadonlyArray<{ readonly kind: string; readonly text: string; readonly machine?: string }>
}

export const startReefSubject = async (
  options: { readonly main: string; readonly engine: Engine; readonly regions: number },
  directory: string,
  machines: ReadonlyArray<Machine>
): Promise<Subject> => {
  const nodes = startNodes(options.main, options.engine, directory, machines)
  const closing = new AbortController()
  let witness = nodes.schedulerAddress
  let settings = {}

  const codec = makeKeyCodec("V2", "txn")
  const bounds = Array.from({ length: options.regions - 1 }, (_, i) =>
    hex(codec.encodeRegionKey(Buffer.from(keyAt(Math.floor(((i + 1) * keyCount) / options.regions))))).toUpperCase()
  )
  /** A split is refused while the region has another operator. The next call asks again. */
  const split = async (): Promise<true | undefined> => {
    const { regions } = await nodes.read("regions")
    for (const { end_key: end, id, start_key: start } of regions) {
      const keys = bounds.filter((key) => key > start && (end === "" || key < end))
      if (keys.length > 0)
        await nodes.post("operators", { name: "split-region", region_id: id, policy: "usekey", keys })
    }
    return bounds.every((key) => regions.some(({ start_key }) => start_key === key)) || undefined
  }

  return {
    ...nodes,
    prepare: async (role) => {
      await nodes.write(keyAt(0))
      const defaults = await nodes.read("config/schedule")
      settings = Object.fromEntries(Object.entries(defaults).filter(([name]) => name in balancingOff))
      await nodes.chooseVictim(true)
      await until("the splits", settleTimeoutMs, split)
      const dataLeader = await nodes.chooseVictim(role === "all" || role === "nothing")
      // Without `leadsAll`, the node before the leader of the regions leads the schedulers.
      const victim = (dataLeader + { all: 0, regions: 0, schedulers: 2, nothing: 1 }[role]) % machines.length
      witness = nodes.peers[(victim + 1) % machines.length]!
      return victim
    },
    release: async () => {
      const reply = await nodes.post("config", settings)
      if (!reply.ok) throw new Error(`the scheduler refuses its default settings: ${await reply.text()}`)
    },
    watch: async (onChange) => {
      const watch = (await nodes.client()).watch({ signal: closing.signal })
      await watch.ready
      const follow = async () => {
        for await (const _ of watch) onChange()
      }
      follow().catch((error) => closing.signal.aborted || process.stderr.write(`  the watch has ended: ${error}\n`))
    },
    problem: async () => {
      // There is no status while the schedulers elect a leader.
      const status = await fetch(`http://${witness}/status`, { signal: AbortSignal.timeout(statusTimeoutMs) })
        .then((reply) => (reply.ok ? (reply.json() as Promise<Status>) : undefined))
        .catch(() => undefined)
      // Each new leader of the schedulers has problems for a moment that name no machine, such as regions without a report.
      const first = status?.is_well === false ? status.problems.find(({ machine }) => machine) : undefined
      return first && `${first.kind}: ${first.text}`
    },
    closeClient: () => {
      closing.abort()
      return nodes.closeClient()
    }
  }
}
