/** `raft region` and `raft log`, as in tikv-ctl: the raft state of a region's replicas, and the end of its log. */

import { bytesText } from "@reefkv/backup"
import { readLogText } from "@reefkv/core"
import { Effect, Option } from "effect"
import { Argument, Command, Flag } from "effect/cli"
import { CtlError } from "../CtlError.ts"
import { countFlag } from "../flags.ts"
import { showEnd, showStart } from "../keys.ts"
import { type LedReplica, LedReplica as LedReplicaFormat, LogEntries, replicaOf } from "../raft/Replica.ts"
import { dataDir, readStopped } from "../raft/stopped.ts"
import { needsReefKv, pdApi, print, storeOf } from "../root.ts"
import { askStore } from "../StoreApi.ts"
import { table } from "../table.ts"
import { refuseGiven } from "../unusedFlags.ts"

/** One store's replica of the region, or the reason why it could not be read. */
interface Found {
  readonly store_id: number
  readonly replica: LedReplica | null
  readonly problem: string | null
}

const HEAD = [
  "STORE",
  "PEER",
  "ROLE",
  "TERM",
  "FIRST",
  "LAST",
  "COMMITTED",
  "APPLIED",
  "MATCH",
  "NEXT",
  "~KEYS",
  "~SIZE"
]
const NUMBERS = new Set(HEAD.filter((title) => title !== "ROLE"))

const rowOf = ({ replica, store_id }: Found, leader: LedReplica | undefined): ReadonlyArray<string> => {
  if (replica === null) return [`${store_id}`, ...HEAD.slice(1).map(() => "-")]
  const progress = leader?.progress.find(({ peer_id }) => peer_id === replica.peer_id)
  const numbers = [
    replica.term,
    replica.truncated_index + 1,
    replica.last_index,
    replica.commit_index,
    replica.applied_index,
    progress?.match_index ?? "-",
    progress?.next_index ?? "-",
    replica.approximate_keys
  ]
  return [
    `${store_id}`,
    `${replica.peer_id}`,
    replica.role,
    ...numbers.map(String),
    bytesText(replica.approximate_bytes)
  ]
}

const rangeText = ({ end_key, epoch, id, start_key }: LedReplica): string =>
  `region ${id} from ${showStart(start_key)} to ${showEnd(end_key)}, epoch v${epoch.version}/c${epoch.conf_ver}`

const show = (found: ReadonlyArray<Found>): string => {
  const replicas = found.flatMap(({ replica }) => replica ?? [])
  // Pick the leader with the highest term, because after a partition a stale leader may still report itself as leader.
  const leader = replicas.filter(({ role }) => role === "leader").sort((a, b) => b.term - a.term)[0]
  const newest = leader ?? replicas[0]
  const notes = found.flatMap(({ problem, replica, store_id }) => [
    ...(problem === null ? [] : [problem]),
    ...(replica === null || replica.damage === null ? [] : [`store ${store_id} has damaged data: ${replica.damage}`])
  ])
  const isStopped = replicas.some(({ role }) => role === "stopped")
  return [
    newest === undefined ? "no replica can be reached" : rangeText(newest),
    table(
      HEAD,
      found.map((one) => rowOf(one, leader)),
      NUMBERS
    ),
    ...(leader === undefined && !isStopped ? ["the region has no leader"] : []),
    ...notes
  ].join("\n")
}

const regionId = Argument.Int("region").pipe(Argument.withDescription("The id of the region"))
const storeFlag = Flag.Int("store").pipe(Flag.withDescription("Ask only this store"), Flag.optional)

const liveReplicas = Effect.fnUntraced(function* (id: number, only: Option.Option<number>) {
  const api = yield* pdApi
  const storeIds = Option.isSome(only) ? [only.value] : (yield* api.region(id)).peers.map(({ store_id }) => store_id)
  return yield* Effect.forEach(
    storeIds,
    (store_id) =>
      storeOf(store_id).pipe(
        Effect.flatMap((store) => askStore(store, `/region/${id}`, LedReplicaFormat)),
        Effect.match({
          onSuccess: (replica): Found => ({ store_id, replica, problem: null }),
          onFailure: ({ message }): Found => ({ store_id, replica: null, problem: message })
        })
      ),
    { concurrency: "unbounded" }
  )
})

const region = Command.make(
  "region",
  { id: regionId.pipe(Argument.optional), store: storeFlag, dataDir },
  Effect.fnUntraced(function* ({ dataDir, id, store }) {
    if (Option.isSome(dataDir)) yield* refuseGiven("cannot be used with --data-dir", { "--store": store })
    if (Option.isNone(dataDir)) {
      if (Option.isNone(id))
        return yield* new CtlError({ message: "give a region id, or the directory of a stopped store with --data-dir" })
      yield* needsReefKv
      const found = yield* liveReplicas(id.value, store)
      return yield* print(found, () => show(found))
    }
    const found = yield* readStopped(dataDir.value, ({ ident, regions }) =>
      regions
        .filter((one) => Option.isNone(id) || one.region.id === id.value)
        .map((one): Found => ({ store_id: ident.storeId, replica: replicaOf(one), problem: null }))
    )
    if (found.length === 0) return yield* new CtlError({ message: `${dataDir.value}: the store has no such region` })
    yield* print(found, () => found.map((one) => show([one])).join("\n\n"))
  })
).pipe(
  Command.withDescription(
    "Show the term, log positions, members and size of each replica of a region. With --data-dir and no region, show all regions"
  )
)

const log = Command.make(
  "log",
  {
    id: regionId,
    store: storeFlag.pipe(
      Flag.withDescription("Read the log of this store. The default is the store of the region's leader")
    ),
    dataDir,
    last: countFlag("last", 1).pipe(
      Flag.withDescription("The number of entries to print, at most 1000"),
      Flag.withDefault(20)
    ),
    from: countFlag("from", 1).pipe(
      Flag.withDescription("Begin at this log index. By default the newest entries are printed"),
      Flag.optional
    )
  },
  Effect.fnUntraced(function* ({ dataDir, from, id, last, store }) {
    if (Option.isSome(dataDir)) yield* refuseGiven("cannot be used with --data-dir", { "--store": store })
    else yield* needsReefKv
    const first = Option.getOrUndefined(from)
    const entries: LogEntries = Option.isSome(dataDir)
      ? yield* readStopped(dataDir.value, ({ raftLog }) => readLogText(raftLog, id, { from: first, limit: last }))
      : yield* askStore(
          yield* storeOf(Option.isSome(store) ? store.value : yield* leaderStore(id)),
          `/region/${id}/log?limit=${last}${first === undefined ? "" : `&from=${first}`}`,
          LogEntries
        )
    yield* print(entries, () =>
      entries.length === 0
        ? "the log has no such entries: older ones are removed when all replicas have them"
        : table(
            ["INDEX", "TERM", "BYTES", "ENTRY"],
            entries.map(({ bytes, index, term, text }) => [`${index}`, `${term}`, `${bytes}`, text]),
            new Set(["INDEX", "TERM", "BYTES"])
          )
    )
  })
).pipe(Command.withDescription("Show the last entries of a region's log"))

const leaderStore = Effect.fnUntraced(function* (id: number) {
  const { leader, peers } = yield* (yield* pdApi).region(id)
  const storeId = leader?.store_id ?? peers[0]?.store_id
  return storeId ?? (yield* new CtlError({ message: `region ${id} has no replica` }))
})

export const raft = Command.make("raft").pipe(
  Command.withDescription("Inspect the Raft groups of a running cluster or of a stopped store"),
  Command.withSubcommands([region, log])
)
