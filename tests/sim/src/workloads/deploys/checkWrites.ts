/** Restores the archive, and looks for every acknowledged write in it. */
import { makeMemoryArchive, readBase, restoreAt, restoreBase, within } from "@reefkv/backup"
import { Effect } from "effect"
import type { Run } from "../../Run.ts"
import { mapEndpoint } from "../backup/mapEndpoint.ts"
import type { Objects } from "../backup/Writers.ts"
import type { Acknowledged, Container } from "./Container.ts"

/** How far the archive may lag behind acknowledged writes: the interval of the backup log, plus a few retries. */
const lagMsMax = 3_000
const leaseMs = 7_000
/** How long the backup writer may take to resume after an outage, because it may be in its longest retry backoff. */
const recoveryMsMax = 12_000

/**
 * Returns true if the write may not have reached the archive by `endMs`. This holds for any earlier raw write, because
 * raw keys are uploaded only every ten minutes and when the container releases the archive.
 */
const isInLag = ({ atMs, kind }: Acknowledged, endMs: number): boolean =>
  atMs <= endMs && (kind === "raw" || atMs > endMs - lagMsMax)

/**
 * Returns true if the write may be missing because its container was paused or cut off. A paused container checks the
 * archive before its next acknowledgment, so only writes from just before the pause qualify. A container that is cut
 * off acknowledges writes until its lease ends, so those qualify too.
 */
const isOfAbsence = ({ absences }: Container, write: Acknowledged): boolean =>
  absences.some(
    ({ fromMs, isCut, toMs }) =>
      isInLag(write, fromMs) ||
      (isCut && write.atMs >= fromMs && write.atMs < Math.min(toMs + lagMsMax, fromMs + leaseMs))
  )

export const checkWrites = Effect.fnUntraced(function* (
  run: Run,
  objects: Objects,
  containers: ReadonlyArray<Container>,
  isDurable: boolean
) {
  const archive = makeMemoryArchive({ objects })
  const { endpoint, raw, txn } = mapEndpoint()
  yield* restoreAt(archive, endpoint)
  const kept: Array<Acknowledged> = []
  for (const container of containers) {
    const { absences, acknowledged, killedAtMs = -1, shown, warnings } = container
    for (const key of shown) run.assert(txn.has(key), `${key} was shown by ${container.host.name}, and is lost`)
    const setAside = new Set<string>()
    for (const folder of warnings.flatMap((text) => /unsent\/\d+/.exec(text) ?? [])) {
      const copy = mapEndpoint()
      const journal = { done: [], add: () => Effect.void }
      yield* restoreBase(yield* readBase(within(archive, folder)), copy.endpoint, { jobs: 1, journal })
      for (const key of [...copy.txn.keys(), ...copy.raw.keys()]) setAside.add(key)
      run.count("unsentCopies")
    }
    for (const write of acknowledged) {
      if ((write.kind === "raw" ? raw : txn).get(write.key) === String(write.counter)) kept.push(write)
      else if (isDurable || !isInLag(write, killedAtMs)) {
        const what = `${write.key} was acknowledged at ${Math.round(write.atMs)} ms`
        const hasDiedAbsent = absences.some(
          ({ fromMs, toMs }) => killedAtMs >= fromMs && killedAtMs < toMs + recoveryMsMax
        )
        run.assert(!isDurable && isOfAbsence(container, write), `${what}, and is lost`)
        run.assert(setAside.has(write.key) || hasDiedAbsent, `${what}, and has vanished without a warning`)
      }
    }
  }
  const orders = [...txn.keys()].filter((key) => key.startsWith("order/")).length
  run.assert(txn.get("counter") === String(orders), `the counter is ${txn.get("counter")} after ${orders} orders`)
  for (const look of kept.filter(({ kind }) => kind === "look")) {
    const missed = kept.find(({ atMs, counter }) => atMs < look.begunMs && counter > look.counter)
    run.assert(missed === undefined, `${look.key} has committed without seeing ${missed?.key}`)
  }
})
