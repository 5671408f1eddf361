/** Every error that clients treat specially, provoked over the wire. */
import { describe, expect, test } from "bun:test"
import type { RegionError } from "@reefkv/core"
import { GrpcCode } from "@reefkv/rpc"
import { type errorpb, kvrpcpb, metapb, services } from "@reefkv/wire"
import { Effect } from "effect"
import { bytes, makeStore, run } from "../support/store.ts"

const { methods } = services.Tikv
const { Assertion, AssertionLevel, Mutation, Op } = kvrpcpb

/** Transactional calls on a store of API version V1. Timestamps are small numbers. */
const makeTxns = Effect.fnUntraced(function* () {
  const store = yield* makeStore({ raw: { apiVersion: "V1" } })
  const { channel, context } = store
  const mutation = (key: string, part: Partial<kvrpcpb.Mutation> = {}) =>
    Mutation.create({ op: Op.Put, key: bytes(key), value: bytes("v"), ...part })
  return {
    ...store,
    mutation,
    prewrite: (startVersion: bigint, mutations: Array<kvrpcpb.Mutation>, part: Partial<kvrpcpb.PrewriteRequest> = {}) =>
      channel.unary(
        methods.KvPrewrite,
        kvrpcpb.PrewriteRequest.create({
          context: context(),
          mutations,
          startVersion,
          primaryLock: mutations[0]?.key ?? bytes(""),
          lockTtl: 1_000,
          ...part
        })
      ),
    commit: (startVersion: bigint, commitVersion: bigint, key: string) =>
      channel.unary(
        methods.KvCommit,
        kvrpcpb.CommitRequest.create({ context: context(), startVersion, commitVersion, keys: [bytes(key)] })
      ),
    lock: (startVersion: bigint, key: string, part: Partial<kvrpcpb.PessimisticLockRequest> = {}) =>
      channel.unary(
        methods.KvPessimisticLock,
        kvrpcpb.PessimisticLockRequest.create({
          context: context(),
          mutations: [mutation(key, { op: Op.PessimisticLock })],
          primaryLock: bytes(key),
          startVersion,
          forUpdateTs: startVersion,
          lockTtl: 1_000,
          waitTimeout: -1n,
          ...part
        })
      ),
    status: (lockTs: bigint, key: string, part: Partial<kvrpcpb.CheckTxnStatusRequest> = {}) =>
      channel.unary(
        methods.KvCheckTxnStatus,
        kvrpcpb.CheckTxnStatusRequest.create({
          context: context(),
          lockTs,
          primaryKey: bytes(key),
          currentTs: 1n,
          ...part
        })
      ),
    get: (version: bigint, key: string) =>
      channel.unary(methods.KvGet, kvrpcpb.GetRequest.create({ context: context(), version, key: bytes(key) }))
  }
})
type Txns = Effect.Success<ReturnType<typeof makeTxns>>

/** By the member of KeyError that must be set. */
const keyErrors: Readonly<Record<string, (txns: Txns) => Effect.Effect<kvrpcpb.KeyError | undefined, unknown>>> = {
  locked: ({ get, mutation, prewrite }) =>
    Effect.gen(function* () {
      yield* prewrite(10n, [mutation("k")])
      return (yield* get(20n, "k")).error
    }),
  conflict: ({ commit, mutation, prewrite }) =>
    Effect.gen(function* () {
      yield* prewrite(10n, [mutation("k")])
      yield* commit(10n, 20n, "k")
      return (yield* prewrite(15n, [mutation("k")])).errors[0]
    }),
  alreadyExist: ({ commit, mutation, prewrite }) =>
    Effect.gen(function* () {
      yield* prewrite(10n, [mutation("k")])
      yield* commit(10n, 20n, "k")
      return (yield* prewrite(30n, [mutation("k", { op: Op.Insert })])).errors[0]
    }),
  assertionFailed: ({ mutation, prewrite }) =>
    Effect.map(
      prewrite(10n, [mutation("k", { assertion: Assertion.Exist })], { assertionLevel: AssertionLevel.Strict }),
      ({ errors }) => errors[0]
    ),
  abort: ({ channel, context }) =>
    Effect.map(
      channel.unary(
        methods.KvGet,
        kvrpcpb.GetRequest.create({ context: { ...context(), apiVersion: kvrpcpb.APIVersion.V2 }, key: bytes("k") })
      ),
      ({ error }) => error
    ),
  txnLockNotFound: ({ commit }) => Effect.map(commit(10n, 20n, "k"), ({ error }) => error),
  txnNotFound: ({ status }) => Effect.map(status(10n, "k"), ({ error }) => error),
  primaryMismatch: ({ mutation, prewrite, status }) =>
    Effect.gen(function* () {
      yield* prewrite(10n, [mutation("k")], { primaryLock: bytes("another") })
      return (yield* status(10n, "k", { verifyIsPrimary: true })).error
    }),
  commitTsExpired: ({ commit, mutation, prewrite }) =>
    Effect.gen(function* () {
      yield* prewrite(10n, [mutation("k")], { minCommitTs: 50n })
      return (yield* commit(10n, 20n, "k")).error
    }),
  deadlock: ({ lock }) =>
    Effect.gen(function* () {
      yield* lock(10n, "a")
      yield* lock(20n, "b")
      yield* Effect.forkChild(lock(10n, "b", { waitTimeout: 1_000n }), { startImmediately: true })
      const { errors } = yield* lock(20n, "a", { waitTimeout: 1_000n })
      return errors[0]
    })
}

describe("errors of keys", () => {
  for (const [member, provoke] of Object.entries(keyErrors)) {
    test(member, () =>
      run(
        Effect.gen(function* () {
          const txns = yield* makeTxns()
          const error = yield* provoke(txns)
          expect(error?.[member as keyof kvrpcpb.KeyError]).toBeTruthy()
        })
      )
    )
  }
})

const region = metapb.Region.create({ id: 1, regionEpoch: { confVer: 1, version: 2 } })
const peer = metapb.Peer.create({ id: 12, storeId: 2 })
/** By the member of errorpb.Error that must be set. Errors without one are known by their text. */
const regionErrors: Readonly<Record<string, RegionError>> = {
  notLeader: { _tag: "NotLeader", regionId: 1, leader: peer },
  regionNotFound: { _tag: "RegionNotFound", regionId: 1 },
  keyNotInRegion: { _tag: "KeyNotInRegion", key: bytes("k"), region },
  epochNotMatch: { _tag: "EpochNotMatch", currentRegions: [region] },
  serverIsBusy: { _tag: "ServerIsBusy", reason: "busy" },
  staleCommand: { _tag: "StaleCommand", message: "stale" },
  storeNotMatch: { _tag: "StoreNotMatch", requestStoreId: 2, actualStoreId: 1 },
  mismatchPeerId: { _tag: "MismatchPeerId", requestPeerId: 12, actualPeerId: 11 },
  raftEntryTooLarge: { _tag: "RaftEntryTooLarge", regionId: 1, entryBytes: 9, maxBytes: 8 },
  regionNotInitialized: { _tag: "RegionNotInitialized", regionId: 1 },
  readIndexNotReady: { _tag: "ReadIndexNotReady", regionId: 1, reason: "no leader" },
  diskFull: { _tag: "DiskFull", storeId: 1, message: "full" },
  undeterminedResult: { _tag: "UndeterminedResult", message: "unknown" },
  "Deadline is exceeded": { _tag: "DeadlineExceeded" }
}

describe("errors of regions are in the reply of every kind of command", () => {
  for (const [member, error] of Object.entries(regionErrors)) {
    test(member, () =>
      run(
        Effect.gen(function* () {
          const { get, mutation, prewrite, router } = yield* makeTxns()
          const isSet = (found: errorpb.Error | undefined) =>
            found !== undefined &&
            (found.message.includes(member) || found[member as keyof errorpb.Error] !== undefined)
          router.refuseNext("read", error)
          expect(isSet((yield* get(10n, "k")).regionError)).toBe(true)
          router.refuseNext("write", error)
          expect(isSet((yield* prewrite(10n, [mutation("k")])).regionError)).toBe(true)
          expect((yield* get(20n, "k")).notFound).toBe(true)
        })
      )
    )
  }
})

test("UnsafeDestroyRange that runs into its caller's deadline ends as DEADLINE_EXCEEDED, which clients repeat", () =>
  run(
    Effect.gen(function* () {
      const { channel, clock, prewrite, mutation, router } = yield* makeTxns()
      yield* prewrite(1n, [mutation("k")])
      const timeoutMs = 20_000
      router.write = (_request, answer) => {
        clock.ms += timeoutMs
        answer({ _tag: "NotLeader", regionId: 1, leader: undefined })
      }
      const request = kvrpcpb.UnsafeDestroyRangeRequest.create({ startKey: bytes("a"), endKey: bytes("z") })
      const error = yield* Effect.flip(channel.unary(methods.UnsafeDestroyRange, request, { timeoutMs }))
      expect([error.code, error.message]).toEqual([
        GrpcCode.deadlineExceeded,
        expect.stringContaining("still holds keys")
      ])
    })
  ))
