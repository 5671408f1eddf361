/**
 * The generic run of TinyKV's store tests: on five stores, clients put growing keys and scan them, for three rounds with
 * faults. After each round all keys are compared and deleted, and a last scan must be empty.
 */
import type { Run } from "../../Run.ts"
import type { Workload } from "../../Workload.ts"
import type { KvClient } from "../KvClient.ts"
import { allKeys, GrowingClient } from "./GrowingClient.ts"
import { injectors } from "./injectors.ts"
import { drawGenericOptions, type GenericRun, keysOf, roundCount } from "./options.ts"

/** How long clients may take to finish their last operations, or to delete all keys. */
const endOfRoundMaxMs = 30_000

export const generic = (what: GenericRun): Workload => ({
  name: `generic/${what.name}`,
  what: `${what.clients} ${what.clients === 1 ? "client puts and scans" : "clients put and scan"}; ${describe(what.faults)}`,
  options: (seed) => drawGenericOptions(what, seed),
  play: (run) => {
    run.start()
    rounds(run, what)
  }
})

const rounds = (run: Run, what: GenericRun): void => {
  const { world, options } = run
  const clients = Array.from({ length: what.clients }, (_, i) => new GrowingClient(run, i, keysOf(what)))
  const reader = run.client("reader")
  const faults = injectors.filter(([letter]) => what.faults.includes(letter)).map(([, begin]) => begin(run))
  const allIdle = (doing: string): void =>
    run.until(
      `the clients have ${doing}`,
      () => (clients.some(({ busy }) => busy) ? "a client is not ready" : undefined),
      endOfRoundMaxMs
    )

  for (let round = 0; round < roundCount; round++) {
    run.nemesis.late?.begin()
    world.log(`round ${round}`)
    const untilMs = world.nowMs + options.troubleMs / roundCount
    for (const client of clients) client.begin(round, untilMs)
    for (const fault of faults) fault.round?.(untilMs)
    run.forMs(untilMs - world.nowMs)
    // Clients may still wait for answers, so a restart interrupts their last operations.
    for (const fault of faults) fault.afterRound?.()
    allIdle("ended the round")
    run.untilRequestsEnd()

    for (const fault of faults) fault.whileFull?.()
    const everything = readAll(run, reader)
    for (const client of clients) {
      const difference = client.compare(everything)
      run.assert(difference === undefined, `after round ${round}: ${difference}`)
    }
    for (const client of clients) client.clear()
    allIdle("deleted everything")
    run.untilRequestsEnd()
    const left = readAll(run, reader)
    run.assert(left.length === 0, `${left.length} keys remain after all were deleted, the first is ${left[0]?.[0]}`)
  }

  for (const fault of faults) fault.verdict()
  const puts = clients.map((client) => client.puts)
  const scans = clients.map((client) => client.scans)
  world.log(`puts ${puts} scans ${scans}`)
  run.assert(
    puts.every((count) => count > 0) && scans.every((count) => count > 0),
    `a client has no put or no scan: puts ${puts}, scans ${scans}`
  )
}

const readAll = (run: Run, reader: KvClient): ReadonlyArray<readonly [key: string, value: string]> =>
  run.wait(
    "everything is read",
    (done: (pairs: ReadonlyArray<readonly [key: string, value: string]>) => void) => {
      const read = (): void =>
        reader.scan(allKeys.from, allKeys.to, (outcome) => (outcome.type === "scanned" ? done(outcome.pairs) : read()))
      run.world.after(0, run.cluster.clients, read)
    },
    endOfRoundMaxMs
  )

const words: Readonly<Record<string, string>> = {
  U: "Raft messages are lost",
  P: "partitions",
  R: "all stores restart",
  S: "logs are compacted early",
  C: "peers are added and removed",
  X: "small regions are split"
}
const describe = (faults: string): string =>
  faults === "" ? "no faults" : [...faults].map((letter) => words[letter]).join(", ")
