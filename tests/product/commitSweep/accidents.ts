/**
 * What can happen to a request. Each accident checks that it has had its effect, and throws otherwise. An accident
 * applies only to the requests on which it can have that effect.
 */
import assert from "node:assert"
import { errorpb, kvrpcpb } from "@reefkv/wire"
import { Effect } from "effect"
import type { BatchedReply, BatchedRequest } from "../../../packages/client/src/store/BatchLane.ts"
import { batchedMethods } from "../../../packages/client/test/tikv/batched.ts"
import { type Network, timeoutMs, type World } from "./World.ts"

/** A request of the transaction, and what the transaction has done before it. */
export interface Target {
  readonly request: BatchedRequest
  /** The keys of earlier lock requests and prewrites. */
  readonly locked: ReadonlyArray<string>
  /** The keys of the request that are not in `locked`. */
  readonly free: ReadonlyArray<string>
  /** The keys that the transaction has read, and does not write. */
  readonly onlyRead: ReadonlyArray<string>
}

export interface Accident {
  readonly applies?: (target: Target) => boolean
  readonly strike: (world: World, target: Target) => ReturnType<Network>
  /** A second accident, which strikes when the client sends the request again. */
  readonly next?: Accident
}

export const keysOf = ({ value }: BatchedRequest): ReadonlyArray<Uint8Array> =>
  value.mutations?.map(({ key }) => key) ?? value.keys ?? [value.key ?? value.primaryKey ?? value.primaryLock]

const replyTo = (request: BatchedRequest, fields: object): BatchedReply => ({
  case: request.case,
  value: batchedMethods.get(request.case).response.create(fields)
})
export const errorsIn = ({ value }: BatchedReply): ReadonlyArray<kvrpcpb.KeyError> =>
  [...(value.errors ?? []), value.error, ...(value.pairs ?? []).map(({ error }) => error)].filter(Boolean)

const takesFreeKey = ({ free, request }: Target): boolean =>
  free.length > 0 && (request.case === "prewrite" || request.case === "pessimisticLock")
const isPrewrite = ({ request }: Target): boolean => request.case === "prewrite"

const lostRequest: Accident = { strike: async () => "lost" }
const lostReply: Accident = {
  strike: async (world, { request }) => {
    await world.deliver(request)
    return "lost"
  }
}
const lateRequest: Accident = {
  strike: async (world, { request }) => {
    world.delayed.push(request)
    return "lost"
  }
}
const repeatedRequest: Accident = {
  strike: async (world, { request }) => {
    await world.deliver(request)
    return world.deliver(request)
  }
}

const split: Accident = {
  strike: async (world, { request }) => {
    // The new bound follows the first key, so it separates the keys of the request.
    await world.split(request.value.context, world.encoded(`${world.decoded(keysOf(request)[0])}!`))
    const reply = await world.deliver(request)
    assert(reply.value.regionError?.epochNotMatch)
    return reply
  }
}

/** There is only one store, so the network gives the answer of the old leader. */
const newLeader: Accident = {
  strike: async (world, { request }) => {
    await world.changeLeader()
    const { peer, regionId } = request.value.context
    const regionError = errorpb.Error.create({ message: "not leader", notLeader: { regionId, leader: peer } })
    return replyTo(request, { regionError })
  }
}

/** Another transaction has prewritten a key of the request. It is rolled back after `heldMs`, or never. */
const foreignLock = (age: "older" | "newer", lockTtl: number, heldMs?: number): Accident => ({
  applies: takesFreeKey,
  strike: async (world, { free, request }) => {
    const { context } = request.value
    const key = world.encoded(free[0])
    const startVersion = age === "older" ? world.olderTs : await world.timestamp()
    const mutations = [kvrpcpb.Mutation.create({ key, value: new TextEncoder().encode("never committed") })]
    const value = kvrpcpb.PrewriteRequest.create({ context, mutations, primaryLock: key, startVersion, lockTtl })
    assert.deepEqual(errorsIn(await world.deliver({ case: "prewrite", value })), [])
    if (heldMs !== undefined) {
      const value = kvrpcpb.BatchRollbackRequest.create({ context, keys: [key], startVersion })
      void world.clock.pause(heldMs).then(() => world.deliver({ case: "batchRollback", value }))
    }
    const sentMs = world.clock.nowMs()
    const reply = await world.deliver(request)
    // A lock request waits in the store until the lock is gone.
    assert(errorsIn(reply).some(({ locked }) => locked) || world.clock.nowMs() > sentMs)
    return reply
  }
})

const foreignCommit: Accident = {
  applies: takesFreeKey,
  strike: async (world, { free, request }) => {
    world.rivalKeys.add(free[0])
    await world.rival.transactionAsync((txn) => txn.put(free[0], "rival"))
    const reply = await world.deliver(request)
    assert(errorsIn(reply).some(({ conflict }) => conflict) || reply.value.results[0].lockedWithConflictTs > 0n)
    return reply
  }
}

const changedRead: Accident = {
  applies: (target) => isPrewrite(target) && target.onlyRead.length > 0,
  strike: async (world, { onlyRead, request }) => {
    await world.rival.transactionAsync((txn) => txn.put(onlyRead[0], "rival"))
    return world.deliver(request)
  }
}

/** The client is cut off until its locks have expired, and the rival has resolved them. */
const expiredLock: Accident = {
  applies: ({ locked }) => locked.length > 0,
  strike: async (world, { locked, request }) => {
    // The rival can only obtain these locks once the client's own are gone.
    const resolved = world.clock
      .pause(3_500)
      .then(() => world.run(world.rival.transaction((txn) => txn.lock(locked))))
      .then(() => world.clock.pause(1))
    world.network = (later) => resolved.then(() => world.deliver(later))
    await resolved
    return world.deliver(request)
  }
}

/** A reader meets the locks, and pushes their commit timestamp where the stores allow that. */
const reader: Accident = {
  applies: ({ request }) => request.case === "commit",
  strike: async (world, { locked, request }) => {
    const read = world.run(Effect.ignore(world.rival.snapshot({ timeoutMs: 100 }).batchGet(locked)))
    await Promise.race([read, world.clock.pause(20)])
    assert(world.rivalRequests.some((one) => one.case === "checkTxnStatus"))
    return world.deliver(request)
  }
}

const lateReply: Accident = {
  strike: async (world, { request }) => {
    const reply = await world.deliver(request)
    world.block(timeoutMs)
    return reply
  }
}
const silence = (first: Accident): Accident => ({
  strike: async (world, target) => {
    world.network = () => new Promise(() => {})
    return first.strike(world, target)
  }
})
const noScheduler: Accident = {
  strike: (world, { request }) => {
    world.isSchedulerDown = true
    return world.deliver(request)
  }
}

/** The store locks the keys, but calculates no commit timestamp. */
const declined: Accident = {
  applies: (target) => isPrewrite(target) && /1pc|async|reads/.test(kindOf(target.request)),
  strike: async (world, { request: { value } }) => {
    const reply = await world.deliver({ case: "prewrite", value: { ...value, maxCommitTs: value.startVersion } })
    assert(value.context.isRetryRequest || reply.value.onePcCommitTs + reply.value.minCommitTs === 0n)
    // A store of another version can decline a retry even if the first request has committed.
    return { ...reply, value: { ...reply.value, onePcCommitTs: 0n, minCommitTs: 0n } }
  }
}
const noTimestamp: Accident = {
  applies: ({ request }) => request.value.takesTimestamp === true,
  strike: async (_, { request }) => replyTo(request, { lacksTimestamp: true })
}
const refused: Accident = {
  strike: async (_, { request }) => {
    const error = kvrpcpb.KeyError.create({ abort: "the store refuses" })
    return replyTo(request, "errors" in replyTo(request, {}).value ? { errors: [error] } : { error })
  }
}
const tooLarge: Accident = {
  applies: isPrewrite,
  strike: async (_, { request }) => {
    const raftEntryTooLarge = errorpb.RaftEntryTooLarge.create({})
    return replyTo(request, { regionError: errorpb.Error.create({ message: "too large", raftEntryTooLarge }) })
  }
}

/** Names a request, and for a prewrite also what it asks of the store. */
export const kindOf = ({ case: name, value }: BatchedRequest): string =>
  [name, value.tryOnePc && "1pc", value.useAsyncCommit && "async", value.reads && "reads", value.takesTimestamp && "ts"]
    .filter(Boolean)
    .join(":")

/** Pairs are tried only on the requests that can commit a transaction. */
const pair = (first: Accident, next: Accident): Accident => ({
  applies: (target) => /prewrite|commit/.test(target.request.case) && next.applies?.(target) !== false,
  strike: first.strike,
  next
})

export const accidents: Readonly<Record<string, Accident>> = {
  "lost request": lostRequest,
  "lost reply": lostReply,
  "late request": lateRequest,
  "repeated request": repeatedRequest,
  split,
  "new leader": newLeader,
  "older foreign lock": foreignLock("older", 3_000, 200),
  "newer foreign lock": foreignLock("newer", 3_000, 200),
  "expired foreign lock": foreignLock("older", 1),
  "lasting foreign lock": foreignLock("older", timeoutMs + 2_000),
  "foreign commit": foreignCommit,
  "changed read": changedRead,
  "expired lock": expiredLock,
  reader,
  "reply after the deadline": lateReply,
  "lost reply, then silence": silence(lostReply),
  "late request, then silence": silence(lateRequest),
  "scheduler down": noScheduler,
  declined,
  "no timestamp": noTimestamp,
  refused,
  "too large": tooLarge,
  "lost reply, then refused": pair(lostReply, refused),
  "lost reply, then refused and silence": pair(lostReply, silence(refused)),
  "lost reply, then too large": pair(lostReply, tooLarge),
  "lost reply, then declined": pair(lostReply, declined),
  "lost reply, then no timestamp": pair(lostReply, noTimestamp),
  "lost reply, then split": pair(lostReply, split),
  "lost reply, then expired lock": pair(lostReply, expiredLock),
  "late request, then refused": pair(lateRequest, refused),
  "late request, then declined": pair(lateRequest, declined),
  "late request, then foreign commit": pair(lateRequest, foreignCommit),
  "late request, then expired lock": pair(lateRequest, expiredLock)
}
