/** `remove-node <address>`: removes a node, including its stores and its membership in the scheduler group. */

import { plural } from "@reefkv/backup"
import { Effect, Schedule } from "effect"
import { Argument, Command } from "effect/cli"
import { CtlError } from "../CtlError.ts"
import { switchFlag } from "../flags.ts"
import { makePdApi, type PdApi } from "../PdApi.ts"
import { Progress } from "../Progress.ts"
import type { NodeRemoval } from "../pdFormats.ts"
import { pdApi, print, root } from "../root.ts"

const lookMs = 500
/** The wait fails after this time without progress. The scheduler can need that long to place the next replica. */
const stillMs = 60_000
/** How long a request is retried while the schedulers have no leader. An election takes a few seconds. */
const failoverMs = 30_000

/**
 * Retries a request while the scheduler is unavailable, because removing a node can cause a change of the scheduler
 * leader.
 */
export const throughFailover = <A>(request: Effect.Effect<A, CtlError>): Effect.Effect<A, CtlError> =>
  Effect.retry(request, {
    while: ({ reason }) => reason === "unavailable",
    schedule: Schedule.spaced(lookMs).pipe(Schedule.upTo({ duration: failoverMs }))
  })

/**
 * Returns an API client that tries the other schedulers first and the node at `address` last. `--pd` may name only that
 * node, which exits when it is removed.
 */
export const apiWithout = Effect.fnUntraced(function* (address: string) {
  const members = (yield* throughFailover((yield* pdApi).members)).filter(({ health }) => health)
  const all = [...(yield* root).pd.split(","), ...members.map(({ url }) => url)]
  const isNode = (endpoint: string) => endpoint.trim().replace(/^\w+:\/\//, "") === address
  return yield* makePdApi([...all.filter((one) => !isNode(one)), ...all.filter(isNode)].join())
})

const stepOf = ({ has_seat, replicas }: NodeRemoval): string =>
  replicas > 0
    ? `${plural(replicas, "replica")} to move`
    : has_seat
      ? "its scheduler is leaving the group"
      : "its stores delete their replicas"

/** Waits until the node has no store left and is no longer a member of the scheduler group. */
export const awaitNodeRemoved = Effect.fnUntraced(function* (api: PdApi, first: NodeRemoval) {
  const { address } = first
  const progress = new Progress(`node ${address}`)
  const stepsOf = ({ has_seat, replicas, store_ids }: NodeRemoval) => replicas + Number(has_seat) + store_ids.length
  let least = stepsOf(first)
  let stillSince = performance.now()
  const look = Effect.gen(function* () {
    for (let now = first; now.state !== "removed"; now = yield* throughFailover(api.nodeRemoval(address))) {
      if (now.state === "staying") {
        return yield* new CtlError({ message: `node ${address} stays: its removal was cancelled` })
      }
      progress.show(Math.max(0, stepsOf(first) - stepsOf(now)), stepsOf(first), stepOf(now))
      if (stepsOf(now) < least) {
        least = stepsOf(now)
        stillSince = performance.now()
      }
      if (performance.now() - stillSince > stillMs) {
        const [id] = now.store_ids
        return yield* new CtlError({
          message: `the removal of node ${address} has made no progress for a minute (${stepOf(now)}): ${now.obstacle ?? "`ctl schedulers` shows what it is waiting for"}. It continues in the background${id === undefined ? "" : `; \`ctl keep-store ${id}\` keeps the node`}`
        })
      }
      yield* Effect.sleep(lookMs)
    }
    if (first.state !== "removed") progress.show(1, 1, "removed")
  })
  yield* Effect.ensuring(
    look,
    Effect.sync(() => progress.end())
  )
})

export const removedNodeText = (address: string): string =>
  `node ${address} is removed, and exits automatically: stop and disable its service, and delete its data directory`

export const removeNode = Command.make(
  "remove-node",
  {
    address: Argument.String("address").pipe(
      Argument.withDescription("The address that the node was given as --host: host, or host:port")
    ),
    dryRun: switchFlag("dry-run", "Change nothing. Show what the removal would cost, or why it would be refused"),
    noWait: switchFlag("no-wait", "Do not wait. The cluster continues the removal")
  },
  Effect.fnUntraced(function* ({ address: given, dryRun, noWait }) {
    const found = yield* (yield* pdApi).nodeRemoval(given)
    const { address, costs, obstacle, replicas, state } = found
    if (state === "staying" && obstacle !== undefined) {
      return yield* new CtlError({ message: `node ${address} stays: ${obstacle}` })
    }
    if (costs.length > 0 && !(yield* root).json)
      yield* print(costs, () => [`Without node ${address}:`, ...costs].join("\n  "))
    if (state === "removed") return yield* print(found, () => removedNodeText(address))
    if (dryRun) {
      return yield* print(found, () => `node ${address} can be removed: it has ${plural(replicas, "replica")}`)
    }
    const api = yield* apiWithout(address)
    const begun = yield* throughFailover(api.removeNode(address))
    if (noWait) {
      return yield* print(begun, () => `node ${address} is being removed: let it run, and repeat the command to wait`)
    }
    yield* awaitNodeRemoved(api, begun)
    yield* print({ ...begun, state: "removed", store_ids: [], replicas: 0, has_seat: false }, () =>
      removedNodeText(address)
    )
  })
).pipe(
  Command.withDescription(
    "Remove a running or dead node permanently, with its stores and its scheduler. It is safe to run this again"
  ),
  Command.withExamples([{ command: "ctl remove-node 10.0.0.3", description: "Remove the third machine" }])
)
