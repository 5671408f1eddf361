/**
 * `consistency-check`: compares the replicas of regions by a hash of their data at the same log index, as tikv-ctl
 * does. The leader starts the check, and every replica computes its hash. A replica whose hash differs from the
 * majority of the voters is halted and replaced.
 */

import { plural } from "@reefkv/backup"
import { GrpcCode, makeGrpcChannel } from "@reefkv/rpc"
import { debugpb, services } from "@reefkv/wire"
import { Data, Effect, Option } from "effect"
import { Argument, Command } from "effect/cli"
import { CtlError } from "../CtlError.ts"
import { Progress } from "../Progress.ts"
import type { PdRegion } from "../pdFormats.ts"
import { hasQuorumOn } from "../pdQuorum.ts"
import { Replica } from "../raft/Replica.ts"
import { pdApi, print, storeOf } from "../root.ts"
import { askStore } from "../StoreApi.ts"
import { table } from "../table.ts"

const ANSWER_MS = 10_000
const lookMs = 200
/**
 * How long to wait for the hashes. A large region takes several seconds, because each replica reads all of its data.
 */
const hashMs = 120_000
/** How long the replicas get to halt after their hashes are known to differ. */
const verdictMs = 3_000
/**
 * Replaces `verdictMs` if a majority of the hashes are equal. It is longer because the leader may have to ask a replica
 * for its hash again.
 */
const majorityVerdictMs = 15_000
const regionsAtOnce = 4
/**
 * The attempts together take longer than an election, because the scheduler learns of a new leader only from that
 * leader's heartbeat.
 */
const attemptsMax = 8
const attemptPauseMs = 500

interface Hash {
  readonly store_id: number
  readonly index: number
  readonly hash: string
  /** Why the replica is halted, or null if it runs. */
  readonly damage: string | null
}
interface Checked {
  readonly region_id: number
  readonly result: "equal" | "different" | "unchecked"
  readonly leader_store_id: number
  readonly hashes: ReadonlyArray<Hash>
  readonly problem: string | null
}

/** The region is not led by the store that the scheduler has named. */
class LeaderMoved extends Data.TaggedError("LeaderMoved")<{ readonly message: string }> {}

const isUnanswered = ({ reason }: CtlError): boolean => reason === "unavailable"

/**
 * The errors of the stores that did not answer, by store id. They are cached so that the check does not wait for such a
 * store again for each region.
 */
type Silent = Map<number, CtlError>

const hashesOf = (region: PdRegion, silent: Silent) =>
  Effect.forEach(
    region.peers,
    ({ store_id }) =>
      storeOf(store_id).pipe(
        Effect.flatMap(
          (store) =>
            silent.get(store_id) ??
            askStore(store, `/region/${region.id}`, Replica).pipe(
              Effect.retry({ times: 1, while: isUnanswered }),
              Effect.tapError((error) => Effect.sync(() => isUnanswered(error) && silent.set(store_id, error)))
            )
        ),
        Effect.map(
          ({ checked, damage }): Hash => ({ store_id, index: checked?.index ?? 0, hash: checked?.hash ?? "", damage })
        )
      ),
    { concurrency: "unbounded" }
  )

const isRunning = ({ damage }: Hash): boolean => damage === null
const areEqual = (hashes: ReadonlyArray<Hash>): boolean => new Set(hashes.map(({ hash }) => hash)).size <= 1

/** The hash that a quorum of the region's voters has, if any. */
const majorityHash = (region: PdRegion, hashes: ReadonlyArray<Hash>): string | undefined =>
  hashes.find(({ hash }) => hasQuorumOn(region, (id) => hashes.some((one) => one.store_id === id && one.hash === hash)))
    ?.hash

/**
 * Waits for the stores to halt the replicas that differ, and returns the hashes with that information. Reading the
 * stores' decision instead of predicting it keeps the report correct for every release.
 */
const awaitVerdict = Effect.fnUntraced(function* (region: PdRegion, silent: Silent, found: ReadonlyArray<Hash>) {
  let hashes = found
  const majority = majorityHash(region, found)
  const waitMs = majority === undefined ? verdictMs : majorityVerdictMs
  for (let ms = 0; ms < waitMs && !areEqual(hashes.filter(isRunning)); ms += lookMs) {
    yield* Effect.sleep(lookMs)
    // The difference is known, and must be printed even if a replica has been removed or its store has stopped meanwhile.
    const now = yield* Effect.orElseSucceed(hashesOf(region, silent), () => hashes)
    // The scheduler can remove a halted replica between two polls.
    const { peers } = yield* Effect.orElseSucceed((yield* pdApi).region(region.id), () => region)
    hashes = hashes.map((one, i) => {
      const isOutvoted = majority !== undefined && one.hash !== majority
      const isRemoved = isOutvoted && !peers.some(({ id }) => id === region.peers[i]!.id)
      const removal = isRemoved ? `at index ${one.index} this replica differed, and the scheduler has removed it` : null
      return { ...one, damage: one.damage ?? now[i]!.damage ?? removal }
    })
  }
  return hashes
})

const check = Effect.fnUntraced(function* (region: PdRegion, silent: Silent) {
  const leaderId = region.leader?.store_id
  if (leaderId === undefined) return yield* new LeaderMoved({ message: "it has no leader" })
  const before = Math.max(...(yield* hashesOf(region, silent)).map(({ index }) => index))
  const leader = yield* storeOf(leaderId)
  const channel = yield* makeGrpcChannel(leader.store.address)
  const request = debugpb.RegionConsistencyCheckRequest.create({ regionId: region.id })
  yield* channel.unary(services.Debug.methods.CheckRegionConsistency, request, { timeoutMs: ANSWER_MS }).pipe(
    Effect.mapError(({ code, message }) => {
      const named = { message: `store ${leaderId} at ${leader.store.address}: ${message}` }
      return code === GrpcCode.failedPrecondition ? new LeaderMoved(named) : new CtlError(named)
    })
  )
  const untilMs = performance.now() + hashMs
  for (;;) {
    const hashes = yield* hashesOf(region, silent)
    const unreadable = hashes.find(({ damage }) => damage !== null && !damage.startsWith("at index "))
    if (unreadable !== undefined) {
      return yield* new CtlError({ message: `store ${unreadable.store_id} has damaged data: ${unreadable.damage}` })
    }
    const running = hashes.filter(isRunning)
    const [first] = running
    // Accept any newer index that all running replicas share, because the store may have started another check
    // meanwhile.
    if (first !== undefined && first.index > before && running.every(({ index }) => index === first.index)) {
      return yield* awaitVerdict(region, silent, hashes)
    }
    if (performance.now() > untilMs) {
      const late = running.filter(({ index }) => index <= before).map(({ store_id }) => store_id)
      return yield* new CtlError({ message: `no hash from store ${late.join(", ")} within ${hashMs / 1000} s` })
    }
    yield* Effect.sleep(lookMs)
  }
}, Effect.scoped)

/**
 * Checks one region, and retries if its leader has moved. The regions are listed only once, so the listed leader can be
 * stale.
 */
const checkedOf = (listed: PdRegion, silent: Silent) => {
  let region = listed
  const attempts = Effect.gen(function* () {
    for (let attempt = 1; attempt < attemptsMax; attempt++) {
      const hashes = yield* Effect.catchTag(check(region, silent), "LeaderMoved", () => Effect.undefined)
      if (hashes !== undefined) return hashes
      yield* Effect.sleep(attemptPauseMs)
      region = yield* (yield* pdApi).region(region.id)
    }
    return yield* check(region, silent)
  })
  const resultOf = (result: Checked["result"], hashes: Checked["hashes"], problem: Checked["problem"]): Checked => ({
    region_id: region.id,
    result,
    leader_store_id: region.leader?.store_id ?? 0,
    hashes,
    problem
  })
  return Effect.match(attempts, {
    onSuccess: (hashes) => resultOf(areEqual(hashes) && hashes.every(isRunning) ? "equal" : "different", hashes, null),
    onFailure: ({ message }) => resultOf("unchecked", [], message)
  })
}

const noteOf = ({ hashes, leader_store_id, problem }: Checked, region: PdRegion): string => {
  if (problem !== null) return problem
  const named = (some: ReadonlyArray<Hash>) => some.map(({ store_id }) => `store ${store_id}`).join(" and ")
  const halted = hashes.filter((one) => !isRunning(one))
  const guide = 'see docs/guide/recovery.md, "Replicas that differ"'
  if (!areEqual(hashes.filter(isRunning))) {
    const groups = [...Map.groupBy(hashes, ({ hash }) => hash)].map(([hash, same]) => `${hash} on ${named(same)}`)
    const outcome = halted.length === 0 ? "no replica is halted" : `only ${named(halted)} is halted`
    const why =
      majorityHash(region, hashes) === undefined
        ? "the stores have found no majority"
        : "the stores have not reached a verdict"
    return `the hash is ${groups.join(", ")}; ${outcome}, because ${why}: ${guide}`
  }
  if (halted.length >= hashes.length - halted.length) {
    return `${named(halted)} halted, so the region may have no quorum: ${guide}`
  }
  const isLeaderHalted = halted.some(({ store_id }) => store_id === leader_store_id)
  const others = isLeaderHalted ? "the majority of the voters" : `the leader on store ${leader_store_id}`
  return `${named(halted)} differs from ${others}; it is halted, and the scheduler replaces it`
}

/** `all` has one result for each of `regions`, in the same order. */
const show = (all: ReadonlyArray<Checked>, regions: ReadonlyArray<PdRegion>): string => {
  const unwell = all.filter(({ result }) => result !== "equal")
  const well = `${plural(all.length - unwell.length, "region")} of ${all.length}: all replicas have the same data`
  if (unwell.length === 0) return well
  const rows = all.flatMap((one, i) =>
    one.result === "equal" ? [] : [[`${one.region_id}`, one.result, noteOf(one, regions[i]!)]]
  )
  const notes = table(["REGION", "RESULT", "NOTE"], rows, new Set(["REGION"]))
  return unwell.length === all.length ? notes : `${notes}\n${well}`
}

export const consistencyCheck = Command.make(
  "consistency-check",
  {
    id: Argument.Int("region").pipe(
      Argument.withDescription("The id of the region. By default all regions are checked"),
      Argument.optional
    )
  },
  Effect.fnUntraced(function* ({ id }) {
    const api = yield* pdApi
    yield* api.needsReefKv
    const regions = Option.isSome(id) ? [yield* api.region(id.value)] : yield* api.regions
    const progress = new Progress("regions")
    const silent: Silent = new Map()
    let done = 0
    const all = yield* Effect.forEach(
      regions,
      (region) =>
        Effect.tap(checkedOf(region, silent), () =>
          Effect.sync(() => progress.show(++done, regions.length, `region ${region.id}`))
        ),
      { concurrency: regionsAtOnce }
    )
    progress.end()
    yield* print(all, () => show(all, regions))
    if (all.some(({ result }) => result !== "equal")) return yield* new CtlError({ message: "" })
  })
).pipe(Command.withDescription("Compare the replicas of regions by checksum. The exit code is 1 if replicas differ"))
