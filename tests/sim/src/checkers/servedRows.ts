/**
 * Checks after every step that no peer would serve a range whose rows are being deleted or replaced. It writes marker
 * rows that are never deleted. Whenever a store lacks a marker, a local read of that marker must not be answered.
 */
import type { ReadRequest } from "@reefkv/core"
import type { RunningStore, SimStore } from "@reefkv/sim"
import { epochOf, formatRegion } from "@reefkv/wire"
import type { Run } from "../Run.ts"

/** The markers that a store's engine lacked after its last disk call. */
interface Missing {
  readonly running: RunningStore
  readonly changes: number
  readonly markers: ReadonlyArray<Uint8Array>
}

/** Writes the markers, and begins to check them. The cluster must have one region. */
export const checkServedRows = (run: Run, names: ReadonlyArray<string>): void => {
  const { cluster, world } = run
  const client = run.client("markers")
  for (const name of names) {
    let isWritten = false
    while (!isWritten)
      isWritten = run.wait<boolean>(`put ${name}`, (done) => client.put(name, ({ type }) => done(type === "done")))
  }
  const [first, ...others] = cluster.knownRegions()
  run.assert(first !== undefined && others.length === 0, "the markers must be written before the first split")
  const writtenIndex = Math.max(
    ...cluster.stores.map(({ running }) => running?.router.region(first.id)?.lastIndex ?? 0)
  )
  const markers = names.map((name) => new TextEncoder().encode(name))
  const known = new Map<SimStore, Missing>()

  const missingOn = (store: SimStore, running: RunningStore): ReadonlyArray<Uint8Array> => {
    const { changes } = store.disk
    const last = known.get(store)
    if (last?.running === running && last.changes === changes) return last.markers
    const missing = markers.filter((key) => running.engine.latest.get("default", key) === undefined)
    known.set(store, { running, changes, markers: missing })
    return missing
  }

  run.afterEveryStep(() => {
    for (const store of cluster.stores) {
      const { host, running } = store
      if (running?.handle.phase !== "running" || !host.isUp || host.paused) continue
      for (const key of missingOn(store, running)) {
        const region = running.handle.regions.byKey(key)
        if (region === undefined) continue
        // A local read may be outdated, and a power loss can take a replica back to the time before the markers.
        if (region.id === first.id && (running.handle.peers.get(region.id)?.appliedIndex ?? 0) < writtenIndex) continue
        const header = { regionId: region.id, epoch: epochOf(region), peer: undefined, term: 0, deadlineMs: 0 }
        if (answersWithoutRow(running, { header, keys: [key], replicaRead: true, isLocal: true }, key))
          world.fail(
            `${host.name} would serve ${formatRegion(region)} without its row ${new TextDecoder().decode(key)}`
          )
      }
    }
  })
}

/**
 * Sends the read through the real router. A read that cannot be answered at once would wait in the mailbox and change
 * the run, so the mailbox refuses it.
 */
const answersWithoutRow = ({ handle, router }: RunningStore, request: ReadRequest, key: Uint8Array): boolean => {
  const { counters, mailbox } = handle
  const { mailboxRefusals } = counters
  const { offer } = mailbox
  let isAbsent = false
  mailbox.offer = () => false
  try {
    router.read(request, (result) => {
      isAbsent = result._tag === "Readable" && result.view.get("default", key) === undefined
    })
  } finally {
    mailbox.offer = offer
    counters.mailboxRefusals = mailboxRefusals
  }
  return isAbsent
}
