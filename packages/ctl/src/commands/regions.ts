/** `regions`, `region <id>`, `region-for-key <key>`, `split <key…>`. */

import { findKind, type KeyForm, plural } from "@reefkv/backup"
import type { RawClientService } from "@reefkv/client"
import { Effect, Option } from "effect"
import { Argument, Command, Flag } from "effect/cli"
import { CtlError } from "../CtlError.ts"
import { flaggedKind, type KindFlags } from "../chosenKind.ts"
import { client } from "../client.ts"
import { countFlag, keyArgument, switchFlag } from "../flags.ts"
import { bytesArgument, showBytes, showEnd, showStart } from "../keys.ts"
import type { PdRegion } from "../pdFormats.ts"
import { hasQuorumOn } from "../pdQuorum.ts"
import { clusterHealth, pdApi, print } from "../root.ts"
import { lacksHeartbeats, silentUnderPd } from "../silentStores.ts"
import { table } from "../table.ts"
import { codecOf, keyForm } from "../txnKeys.ts"
import { usualKind } from "../usualKind.ts"

const HEAD = ["ID", "START", "END", "EPOCH", "LEADER", "STORES", "~MIB", "~KEYS"]
const NUMBERS = new Set(["ID", "~MIB", "~KEYS"])

interface Shown {
  readonly id: number
  readonly start: Uint8Array
  readonly end: Uint8Array
  readonly version: number
  readonly confVer: number
  readonly leaderStoreId: number | undefined
  readonly isLeaderSilent?: boolean
  readonly hasQuorum?: boolean
  /** Store ids. A peer that is not a healthy voter has a mark, such as `4(learner)` or `4(down)`. */
  readonly stores: ReadonlyArray<string>
  readonly mib?: number | undefined
  readonly keys?: number | undefined
}

const leaderText = ({ hasQuorum, isLeaderSilent, leaderStoreId }: Shown): string => {
  if (hasQuorum === false) return "no quorum"
  if (leaderStoreId === undefined) return "none"
  return isLeaderSilent === true ? `none (was store ${leaderStoreId})` : `store ${leaderStoreId}`
}

const row = (region: Shown): ReadonlyArray<string> => [
  `${region.id}`,
  showStart(region.start),
  showEnd(region.end),
  `v${region.version}/c${region.confVer}`,
  leaderText(region),
  region.stores.join(" "),
  `${region.mib ?? "-"}`,
  `${region.keys ?? "-"}`
]

const show = (regions: ReadonlyArray<Shown>): string =>
  regions.length === 0 ? "no regions" : table(HEAD, regions.map(row), NUMBERS)

/**
 * The ids of the stores that have stopped sending heartbeats. They are needed because a region's last known leader may
 * be on a store that has died since.
 */
const silentStores = Effect.gen(function* () {
  const api = yield* pdApi
  const unheard = (yield* api.stores).filter(lacksHeartbeats)
  const asksStores = unheard.length > 0 && (yield* api.isPd)
  return new Set(asksStores ? yield* silentUnderPd(unheard) : unheard.map(({ store }) => store.id))
})

const shownOf = (region: PdRegion, silent: ReadonlySet<number>): Shown => {
  const pending = new Set(region.pending_peers?.map(({ id }) => id))
  const down = new Set(region.down_peers?.flatMap(({ peer }) => (peer === undefined ? [] : [peer.id])))
  return {
    id: region.id,
    start: Buffer.from(region.start_key, "hex"),
    end: Buffer.from(region.end_key, "hex"),
    version: region.epoch.version ?? 0,
    confVer: region.epoch.conf_ver ?? 0,
    leaderStoreId: region.leader?.store_id,
    isLeaderSilent: region.leader?.store_id !== undefined && silent.has(region.leader.store_id),
    hasQuorum: hasQuorumOn(region, (storeId) => !silent.has(storeId)),
    stores: region.peers.map(({ id, is_learner, role_name, store_id }) => {
      const marks = [
        is_learner === true ? "learner" : role_name === undefined || role_name === "Voter" ? "" : role_name,
        pending.has(id) ? "pending" : "",
        down.has(id) || silent.has(store_id) ? "down" : ""
      ].filter((mark) => mark !== "")
      return marks.length === 0 ? `${store_id}` : `${store_id}(${marks.join(",")})`
    }),
    // Show an empty region as 0 MiB. Like PD, the API reports at least 1 MiB for any region whose size is known.
    mib: region.approximate_size === 1 && region.approximate_keys === 0 ? 0 : region.approximate_size,
    keys: region.approximate_keys
  }
}

const hexOrder = (a: PdRegion, b: PdRegion): number =>
  a.start_key < b.start_key ? -1 : a.start_key > b.start_key ? 1 : 0

/** The sort keys for `--top`. `written` and `read` cover the last heartbeat interval. */
const measures = {
  size: (region: PdRegion) => region.approximate_size ?? 0,
  keys: (region: PdRegion) => region.approximate_keys ?? 0,
  written: (region: PdRegion) => region.written_bytes ?? 0,
  read: (region: PdRegion) => region.read_bytes ?? 0
}

export const regions = Command.make(
  "regions",
  {
    store: Flag.Int("store").pipe(
      Flag.withDescription("List only the regions that have a replica on this store"),
      Flag.optional
    ),
    unwell: switchFlag(
      "unwell",
      "List only the regions that have a problem, at most 100 for each problem that `ctl status` shows"
    ),
    top: Flag.Literals("top", ["size", "keys", "written", "read"]).pipe(
      Flag.withDescription(
        "Sort by this figure, the largest first. written and read are the bytes since the region's last heartbeat"
      ),
      Flag.optional
    ),
    limit: countFlag("limit", 0).pipe(Flag.withDescription("Print at most this many regions"), Flag.optional)
  },
  Effect.fnUntraced(function* ({ limit, store, top, unwell }) {
    const api = yield* pdApi
    const wanted = unwell ? new Set((yield* clusterHealth).problems.flatMap(({ region_ids }) => region_ids)) : undefined
    const found = (yield* api.regions)
      .filter(({ id }) => wanted?.has(id) ?? true)
      .filter(({ peers }) => Option.isNone(store) || peers.some(({ store_id }) => store_id === store.value))
      .sort(hexOrder)
    if (Option.isSome(top)) found.sort((a, b) => measures[top.value](b) - measures[top.value](a))
    const shown = found.slice(0, Option.getOrUndefined(limit))
    const silent = yield* silentStores
    yield* print(shown, () => {
      const rest = found.length - shown.length
      return `${show(shown.map((one) => shownOf(one, silent)))}${rest === 0 ? "" : `\n${plural(rest, "more region")}`}`
    })
  })
).pipe(
  Command.withDescription("List the regions in key order. Sizes and numbers of keys are estimates, marked with ~"),
  Command.withExamples([
    { command: "ctl regions --top written --limit 10", description: "Find the ten regions with the most writes" }
  ])
)

export const printRegion = Effect.fnUntraced(function* (id: number) {
  const found = yield* (yield* pdApi).region(id)
  const silent = yield* silentStores
  yield* print(found, () => show([shownOf(found, silent)]))
})

export const region = Command.make(
  "region",
  { id: Argument.Int("id").pipe(Argument.withDescription("The id of the region")) },
  ({ id }) => printRegion(id)
).pipe(Command.withDescription("Show one region"))

/** Decides whether the keys given to `split` and `region-for-key` are raw or transactional. */
const kindOf = Effect.fnUntraced(function* ({ apiVersion }: KeyForm, raw: RawClientService, flags: KindFlags) {
  const flagged = yield* flaggedKind(flags)
  if (apiVersion === "DUAL") return flagged ?? (yield* usualKind).kind
  const kind = apiVersion === "V1" ? yield* findKind(raw) : "raw"
  if ((flagged ?? kind) === kind) return kind
  return yield* new CtlError({ message: `--${flagged} needs a cluster with API version dual` })
})

const kindFlags = {
  raw: switchFlag(
    "raw",
    "In a dual cluster, the keys are raw keys. The default is the kind of keys that the cluster holds"
  ),
  txn: switchFlag("txn", "In a dual cluster, the keys are transactional keys")
}

export const regionForKey = Command.make(
  "region-for-key",
  { key: keyArgument, ...kindFlags },
  Effect.fnUntraced(function* ({ key, ...flags }) {
    const form = yield* keyForm
    const inBounds = codecOf(form, yield* kindOf(form, yield* client, flags)).encodeRegionKey(key)
    const found = yield* (yield* pdApi).regionOf(inBounds)
    if (found === null) return yield* new CtlError({ message: `there is no region for ${showBytes(key)}` })
    const silent = yield* silentStores
    yield* print(found, () => show([shownOf(found, silent)]))
  }, Effect.scoped)
).pipe(Command.withDescription("Show the region that contains a key"))

export const split = Command.make(
  "split",
  {
    keys: bytesArgument("key").pipe(Argument.withDescription("The start keys of the new regions"), Argument.atLeast(1)),
    ...kindFlags
  },
  Effect.fnUntraced(function* ({ keys, ...flags }) {
    const raw = yield* client
    const form = yield* keyForm
    // Encode transactional keys first. With API version V1 the raw client splits at any bytes, and transactions cannot
    // locate a region whose boundaries are not encoded.
    const isTxn = (yield* kindOf(form, raw, flags)) === "txn"
    const made = yield* raw.splitRegions(isTxn ? keys.map(codecOf(form, "txn").encodeRegionKey) : keys)
    const shown = made.map(
      ({ end, epoch, id, leader, peers, start }): Shown => ({
        id,
        start,
        end,
        version: epoch.version,
        confVer: epoch.confVer,
        leaderStoreId: leader?.storeId,
        stores: peers.map(({ storeId }) => `${storeId}`)
      })
    )
    const json = shown.map(({ end, id, start }) => ({
      id,
      start_key: start.toHex().toUpperCase(),
      end_key: end.toHex().toUpperCase()
    }))
    yield* print(json, () => show(shown))
  }, Effect.scoped)
).pipe(
  Command.withDescription("Split regions at the given keys"),
  Command.withExamples([{ command: "ctl split city/m city/t", description: "Split one region into three" }])
)
