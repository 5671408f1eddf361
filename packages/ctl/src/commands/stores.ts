/** `stores`, `store <id>`, `remove-store <id>`, `keep-store <id>`, `label <id> <key=value…>`. */

import { plural } from "@reefkv/backup"
import { counted } from "@reefkv/wire"
import { Effect } from "effect"
import { Argument, Command } from "effect/cli"
import { CtlError } from "../CtlError.ts"
import { switchFlag } from "../flags.ts"
import { Progress } from "../Progress.ts"
import type { PdStore } from "../pdFormats.ts"
import { accessOverNetwork } from "../recovery/overNetwork.ts"
import { allKeys, without } from "../recovery/ranges.ts"
import { checkFailed } from "../recovery/situation.ts"
import { clusterHealth, pdApi, print } from "../root.ts"
import { table } from "../table.ts"
import { apiWithout, awaitNodeRemoved, removedNodeText, throughFailover } from "./removeNode.ts"

const HEAD = ["ID", "ADDRESS", "STATE", "LEADERS", "REGIONS", "USED", "AVAILABLE", "UPTIME", "ENGINE", "RELEASE"]
const NUMBERS = new Set(["ID", "LEADERS", "REGIONS", "USED", "AVAILABLE"])

/**
 * ReefKV stores send their release in `git_hash`. TiKV stores send a commit hash there, so their `version` is shown
 * instead.
 */
const releaseOf = ({ git_hash = "", version = "-" }: PdStore["store"]): string =>
  /^\d+\.\d+/.test(git_hash) ? git_hash : version

/** The capacity that is shown for a store that has no disk, or has sent this scheduler no heartbeat. */
const noCapacity = "0B"

const row = ({ status, store }: PdStore): ReadonlyArray<string> => [
  `${store.id}`,
  store.address,
  status.fault === undefined ? store.state_name : `${store.state_name},${status.fault}`,
  `${status.leader_count ?? 0}`,
  `${status.region_count ?? 0}`,
  (status.capacity === noCapacity && status.is_in_memory !== true ? undefined : status.used_size) ?? "-",
  (status.capacity === noCapacity ? undefined : status.available) ?? "-",
  status.uptime ?? "-",
  store.engine ?? "unknown",
  releaseOf(store)
]

const labelsOf = ({ store }: PdStore): string =>
  (store.labels ?? []).map(({ key, value }) => `${key}=${value}`).join(",")

const show = (stores: ReadonlyArray<PdStore>): string => {
  if (stores.length === 0) return "no stores"
  if (stores.every((one) => labelsOf(one) === "")) return table(HEAD, stores.map(row), NUMBERS)
  return table(
    [...HEAD, "LABELS"],
    stores.map((one) => [...row(one), labelsOf(one) || "-"]),
    NUMBERS
  )
}

const awaitsUpgrades =
  "\nThe cluster writes the data format of 0.14 until every store is upgraded or removed. Then it refuses stores of 0.14."

const lostQuorums = Effect.map(clusterHealth, ({ problems }) => problems.filter(({ kind }) => kind === "no-quorum"))

export const stores = Command.make(
  "stores",
  {},
  Effect.fnUntraced(function* () {
    const api = yield* pdApi
    const all = yield* api.stores
    // Ignore errors, because the table is useful even without these notes.
    const problems = yield* Effect.orElseSucceed(lostQuorums, () => [])
    const notes = problems.map(({ text }) => `\n${text}. LEADERS counts their last leaders; see \`ctl status\`.`)
    if (all.some(({ status }) => status.awaits_upgrades === true)) notes.push(awaitsUpgrades)
    yield* print(all, () => show(all) + notes.join(""))
  })
).pipe(Command.withDescription("List all stores except removed ones"))

const storeId = Argument.Int("id").pipe(Argument.withDescription("The id of the store"))

export const store = Command.make(
  "store",
  { id: storeId },
  Effect.fnUntraced(function* ({ id }) {
    const api = yield* pdApi
    const found = yield* api.store(id)
    yield* print(found, () => show([found]))
  })
).pipe(Command.withDescription("Show one store"))

const lookMs = 1_000
/** The wait fails after this time without progress. The scheduler can need that long to place the next replica. */
const stillMs = 60_000

/**
 * Waits until the store has no replica left. Fails after `stillMs` without progress, because the removal never ends if
 * the store is silent or no other store can take its replicas.
 */
const awaitRemoved = Effect.fnUntraced(function* (id: number, first: number) {
  const api = yield* pdApi
  const progress = new Progress(`store ${id}`)
  let least = first
  let stillSince = performance.now()
  for (;;) {
    const { status, store } = yield* api.store(id)
    if (store.state_name === "Tombstone") break
    if (store.state_name !== "Offline") {
      progress.end()
      return yield* new CtlError({ message: `store ${id} stays: its removal was cancelled` })
    }
    const left = status.region_count ?? 0
    progress.show(first - left, first, `${plural(left, "replica")} to move`)
    if (left < least) {
      least = left
      stillSince = performance.now()
    }
    if (performance.now() - stillSince > stillMs) {
      progress.end()
      return yield* new CtlError({
        message: `no replica has left store ${id} for a minute; ${left} remain. The removal continues: \`ctl status\` shows what it waits for, \`ctl keep-store ${id}\` cancels it`
      })
    }
    yield* Effect.sleep(lookMs)
  }
  progress.show(1, 1, "empty")
  progress.end()
})

/** Removes a dead store at once, so that its address is free. Its replicas are replaced when another store can take them. */
const removeLost = Effect.fnUntraced(function* (id: number) {
  const api = yield* pdApi
  // A removed store cannot join again, and it may have the only copy of acknowledged writes.
  if ((yield* lostQuorums).some(({ store_ids }) => store_ids.includes(id))) {
    const isInMemory = (yield* api.stores).some(({ status, store }) => store.id === id && status.is_in_memory === true)
    const first = isInMemory
      ? "its data was in memory, so start the other silent stores"
      : "start the silent stores again"
    return yield* new CtlError({
      message: `regions have no quorum without store ${id}: ${first}, or see \`ctl unsafe remove-failed-stores\``
    })
  }
  yield* api.buryStore(id)
})

/**
 * Removes a store that has not registered with the scheduler since the scheduler was rebuilt with
 * `--recovery.cluster-id`. Does nothing for an id that no region lists, unless regions are missing.
 */
const removeNotJoined = Effect.fnUntraced(function* (id: number, isLost: boolean) {
  const regions = yield* (yield* pdApi).regions
  const isListed = regions.some(({ peers }) => peers.some(({ store_id }) => store_id === id))
  if (isListed && !isLost) {
    return yield* new CtlError({
      message: `store ${id} has replicas, but has not joined this scheduler: start it, or add --lost if its data is lost`
    })
  }
  // Only a leader reports a region, so a rebuilt scheduler lacks exactly the regions that may need this store.
  const reported = regions.map(({ end_key, start_key }) => ({ start: start_key, end: end_key }))
  if (isLost && without(allKeys, reported).length > 0) {
    return yield* new CtlError({
      message: `store ${id} has not joined this scheduler, and some regions have not reported, so they may have no quorum without it: start all stores that are not lost, or see \`ctl unsafe remove-failed-stores\``
    })
  }
  if (isListed) yield* removeLost(id)
})

export const removeStore = Command.make(
  "remove-store",
  {
    id: storeId,
    noWait: switchFlag("no-wait", "Do not wait. The scheduler continues to move the replicas"),
    lost: switchFlag(
      "lost",
      "Remove a dead store at once, so that a new store can use its address. Use this only if its data is lost"
    )
  },
  Effect.fnUntraced(function* ({ id, lost, noWait }) {
    const api = yield* pdApi
    if (yield* api.isUnknownStore(id)) yield* removeNotJoined(id, lost)
    const { status, store } = yield* api.store(id)
    const node = store.node_address
    // Removing a node's last store removes the node too. The node must keep running until it has left the scheduler
    // group.
    const isLastOfNode =
      node !== undefined &&
      (yield* api.stores).every(
        ({ store: one }) => one.id === id || one.node_address !== node || one.state_name === "Offline"
      )
    const lasting = isLastOfNode ? yield* apiWithout(node) : api
    // Skip steps that are already done, so that an interrupted command can be repeated, even after the removal has
    // finished.
    if (lost && store.state_name !== "Tombstone") {
      yield* Effect.scoped(Effect.flatMap(accessOverNetwork, (access) => checkFailed(access, [id])))
      yield* removeLost(id)
    }
    const isRemoved = lost || store.state_name === "Tombstone"
    if (!isRemoved && store.state_name !== "Offline") {
      const others = (yield* api.stores).filter((one) => one.store.id !== id && one.store.state_name === "Up")
      const needed = (yield* clusterHealth).regions.replicas_wanted
      if (others.length === 0) {
        return yield* new CtlError({
          message: `store ${id} is the only one that is up: there is nowhere to move its data`
        })
      }
      if (others.length < needed) {
        const orLost = store.state_name === "Up" ? "" : ". If the new store needs the address of this one, add --lost"
        const orNode = node === undefined ? "" : `. To continue with fewer replicas, run \`ctl remove-node ${node}\``
        return yield* new CtlError({
          message: `${counted(needed, "replica needs", "replicas need")} ${counted(needed, "other store")}: add one first${orLost}${orNode}`
        })
      }
      yield* api.removeStore(id)
    }
    const isMoving = !isRemoved && noWait
    let advice =
      node === undefined
        ? ": stop its process, and delete its data directory"
        : `. Node ${node} continues with its other stores; to remove it, run \`ctl remove-node ${node}\``
    if (isLastOfNode && !isMoving) {
      const removal = yield* throughFailover(lasting.nodeRemoval(node))
      // After --lost, the node may be back already with an empty directory.
      if (!lost || removal.state !== "staying") yield* awaitNodeRemoved(lasting, removal)
      advice = `; ${removedNodeText(node)}`
    } else if (!isRemoved && !noWait) yield* awaitRemoved(id, status.region_count ?? 0)
    yield* print({ id, removed: !isMoving }, () =>
      isMoving
        ? `the replicas of store ${id} move to other stores; \`ctl store ${id}\` shows how many are left`
        : `store ${id} is removed${advice}`
    )
  })
).pipe(
  Command.withDescription(
    "Remove a store permanently, and wait until its replicas have moved to other stores. It is safe to run this again"
  )
)

export const keepStore = Command.make(
  "keep-store",
  { id: storeId },
  Effect.fnUntraced(function* ({ id }) {
    yield* (yield* pdApi).keepStore(id)
    yield* print({ id, kept: true }, () => `store ${id} stays`)
  })
).pipe(Command.withDescription("Cancel the removal of a store that still has replicas"))

export const label = Command.make(
  "label",
  {
    id: storeId,
    labels: Argument.String("label").pipe(
      Argument.withDescription("A label as key=value. key= without a value removes the label"),
      Argument.atLeast(1)
    )
  },
  Effect.fnUntraced(function* ({ id, labels }) {
    const malformed = labels.find((text) => text.indexOf("=") < 1)
    if (malformed !== undefined) {
      return yield* new CtlError({ message: `expected key=value, got ${JSON.stringify(malformed)}` })
    }
    const api = yield* pdApi
    const pairs = labels.map((text) => [text.slice(0, text.indexOf("=")), text.slice(text.indexOf("=") + 1)])
    yield* api.setLabels(id, Object.fromEntries(pairs))
    const found = yield* api.store(id)
    yield* print(found, () => show([found]))
  })
).pipe(
  Command.withDescription("Set labels of a store. The scheduler uses labels to keep the replicas of a region apart"),
  Command.withExamples([{ command: "ctl label 4 zone=b host=h2", description: "Set the zone and the host of store 4" }])
)
