/** The etcd service of the scheduler: rules of revisions, comparisons, ranges, leases, limits and failed writes. */
import { describe, expect, test } from "bun:test"
import { etcdserverpb, mvccpb } from "@reefkv/wire"
import { Effect } from "effect"
import { TestClock } from "effect/testing"
import { type SchedulerError, schedulerError } from "../../src/common/SchedulerError.ts"
import type { EtcdRefusal } from "../../src/etcd/EtcdRefusal.ts"
import { type EtcdService, makeEtcd } from "../../src/etcd/EtcdService.ts"
import { historyRevisionsMax } from "../../src/etcd/KeyVersions.ts"
import { decodeChanges, encodeChanges } from "../../src/records/changesRecord.ts"
import type { Command } from "../../src/records/persist.ts"
import { eventTexts, keyText } from "../etcdModel.ts"
import { bytes, MemoryDisk, run, startScheduler } from "../support.ts"

const put = (key: string, value = "", partial: Partial<etcdserverpb.PutRequest> = {}) =>
  etcdserverpb.PutRequest.create({ key: bytes(key), value: bytes(value), ...partial })
const range = (key: string, end = "", partial: Partial<etcdserverpb.RangeRequest> = {}) =>
  etcdserverpb.RangeRequest.create({ key: bytes(key), rangeEnd: bytes(end), ...partial })
const remove = (key: string, end = "") =>
  etcdserverpb.DeleteRangeRequest.create({ key: bytes(key), rangeEnd: bytes(end) })
const grant = (id: bigint, ttl: bigint) => etcdserverpb.LeaseGrantRequest.create({ id, ttl })
const everything = range("\0", "\0")

type Failure = EtcdRefusal | SchedulerError
const reasonOf = <A>(effect: Effect.Effect<A, Failure>): Effect.Effect<string> =>
  Effect.match(effect, { onFailure: (error) => error.reason, onSuccess: () => "no refusal" })
const keysOf = (etcd: EtcdService) =>
  Effect.map(etcd.range(everything), ({ kvs }) => kvs.map((kv) => keyText(kv).split("/")[0]))

const withEtcd = <E>(body: (etcd: EtcdService, disk: MemoryDisk) => Effect.Effect<void, E>, slowWrites = false) =>
  run(
    Effect.gen(function* () {
      const disk = new MemoryDisk()
      const { service } = yield* startScheduler(disk, {}, { slowWrites })
      yield* body(service.etcd, disk)
    })
  )

describe("revisions", () => {
  test("start at 1, rise by one with each transaction that changed a key, and are in every response", () =>
    withEtcd((etcd) =>
      Effect.gen(function* () {
        const revisions = [etcd.revision()]
        const add = ({ header }: { readonly header: etcdserverpb.ResponseHeader | undefined }) =>
          revisions.push(header?.revision ?? 0)
        add(yield* etcd.deleteRange(remove("none")))
        add(yield* etcd.put(put("a", "1")))
        add(yield* etcd.put(put("a", "1")))
        add(yield* etcd.range(range("a")))
        add(yield* etcd.leaseGrant(grant(0n, 10n)))
        add(yield* etcd.deleteRange(remove("a")))
        add(yield* etcd.put(put("a", "2")))
        expect(revisions).toEqual([1, 1, 2, 3, 3, 3, 4, 5])
        // A deleted key starts again at version 1.
        expect((yield* etcd.range(range("a"))).kvs.map(keyText)).toEqual(["a/2/5/5/1/0"])
      })
    ))

  test("a read during a write does not return what is not on disk yet; two writes at once get two revisions", () =>
    withEtcd(
      (etcd) =>
        Effect.gen(function* () {
          const [first, seen, second] = yield* Effect.all(
            [etcd.put(put("a", "1")), keysOf(etcd), etcd.put(put("a", "2"))],
            { concurrency: 3 }
          )
          expect([first.header?.revision, seen, second.header?.revision]).toEqual([2, [], 3])
        }),
      true
    ))
})

describe("transactions", () => {
  const { EQUAL, GREATER, LESS, NOT_EQUAL } = etcdserverpb.Compare_CompareResult
  const { CREATE, LEASE, MOD, VALUE, VERSION } = etcdserverpb.Compare_CompareTarget
  type Target = etcdserverpb.Compare["targetUnion"]
  const comparisons: ReadonlyArray<readonly [string, string, number, number, Target, boolean]> = [
    ["a missing key was never created", "none", EQUAL, CREATE, { case: "createRevision", value: 0n }, true],
    ["an existing key was created", "k", EQUAL, CREATE, { case: "createRevision", value: 0n }, false],
    ["created at 2", "k", EQUAL, CREATE, { case: "createRevision", value: 2n }, true],
    ["modified at 3", "k", EQUAL, MOD, { case: "modRevision", value: 3n }, true],
    ["modified before the largest number", "k", LESS, MOD, { case: "modRevision", value: 2n ** 63n - 1n }, true],
    ["version above 2", "k", GREATER, VERSION, { case: "version", value: 2n }, false],
    ["the value", "k", EQUAL, VALUE, { case: "value", value: bytes("new") }, true],
    ["another value", "k", NOT_EQUAL, VALUE, { case: "value", value: bytes("new") }, false],
    ["a missing key has no value, not even an empty one", "none", EQUAL, VALUE, undefined, false],
    ["no lease", "k", EQUAL, LEASE, { case: "lease", value: 0n }, true]
  ]
  for (const [name, key, result, target, targetUnion, expected] of comparisons) {
    test(`comparison: ${name}`, () =>
      withEtcd((etcd) =>
        Effect.gen(function* () {
          yield* etcd.put(put("k", "old"))
          yield* etcd.put(put("k", "new"))
          const compare = [etcdserverpb.Compare.create({ key: bytes(key), result, target, targetUnion })]
          expect((yield* etcd.txn(etcdserverpb.TxnRequest.create({ compare }))).succeeded).toBe(expected)
        })
      ))
  }

  test("an inner transaction compares the state before the outer one; all changes have one revision", () =>
    withEtcd((etcd) =>
      Effect.gen(function* () {
        const isNew = etcdserverpb.Compare.create({ key: bytes("a"), target: CREATE })
        const inner = etcdserverpb.TxnRequest.create({
          compare: [isNew],
          success: [{ request: { case: "requestPut", value: put("b") } }]
        })
        const response = yield* etcd.txn(
          etcdserverpb.TxnRequest.create({
            success: [
              { request: { case: "requestPut", value: put("a") } },
              { request: { case: "requestTxn", value: inner } },
              { request: { case: "requestRange", value: everything } }
            ]
          })
        )
        const last = response.responses[2]?.response
        expect(last?.case === "responseRange" ? last.value.kvs.map(keyText) : []).toEqual(["a//2/2/1/0", "b//2/2/1/0"])
        expect(response.header?.revision).toBe(2)
      })
    ))

  test("rejected requests change nothing", () =>
    withEtcd((etcd) =>
      Effect.gen(function* () {
        yield* etcd.put(put("k", "v"))
        yield* etcd.compact(2)
        const txn = (...requests: ReadonlyArray<NonNullable<etcdserverpb.RequestOp["request"]>>) =>
          etcd.txn(etcdserverpb.TxnRequest.create({ success: requests.map((request) => ({ request })) }))
        const putOp = (key: string, partial = {}) => ({ case: "requestPut", value: put(key, "", partial) }) as const
        const large = new Uint8Array(1.6 * 1024 * 1024)
        const refusals: ReadonlyArray<readonly [string, Effect.Effect<unknown, Failure>]> = [
          ["emptyKey", etcd.range(range(""))],
          ["emptyKey", etcd.put(put(""))],
          ["emptyKey", etcd.deleteRange(remove(""))],
          ["emptyKey", txn(putOp("a"), putOp(""))],
          ["futureRevision", etcd.range(range("k", "", { revision: 3 }))],
          ["compacted", etcd.range(range("k", "", { revision: 1 }))],
          ["compacted", txn(putOp("a"), { case: "requestRange", value: range("k", "", { revision: 1 }) })],
          ["leaseNotFound", etcd.put(put("a", "", { lease: 9n }))],
          ["leaseNotFound", txn(putOp("a"), putOp("b", { lease: 9n }))],
          ["leaseNotFound", etcd.leaseRevoke(9n)],
          ["leaseTtlTooLarge", etcd.leaseGrant(grant(0n, 9_000_000_001n))],
          ["keyNotFound", etcd.put(put("a", "", { ignoreValue: true }))],
          ["keyNotFound", etcd.txn(etcdserverpb.TxnRequest.create({ success: [etcdserverpb.RequestOp.create()] }))],
          ["valueProvided", etcd.put(put("k", "x", { ignoreValue: true }))],
          ["leaseProvided", etcd.put(put("k", "x", { ignoreLease: true, lease: 1n }))],
          ["duplicateKey", txn(putOp("a"), putOp("a"))],
          ["duplicateKey", txn({ case: "requestDeleteRange", value: remove("a", "c") }, putOp("b"))],
          ["tooManyOps", txn(...Array.from({ length: 129 }, (_, at) => putOp(`${at}`)))],
          ["requestTooLarge", etcd.put(put("a", "", { value: large }))],
          ["compacted", etcd.compact(2)],
          ["futureRevision", etcd.compact(3)]
        ]
        for (const [reason, request] of refusals) expect(yield* reasonOf(request)).toBe(reason)
        expect((yield* etcd.range(everything)).kvs.map(keyText)).toEqual(["k/v/2/2/1/0"])
        expect(etcd.revision()).toBe(2)
      })
    ))
})

test("ranges are sorted, filtered and limited; `count` is that of the whole range", () =>
  withEtcd((etcd) =>
    Effect.gen(function* () {
      for (const [key, value] of [
        ["b", "1"],
        ["a", "3"],
        ["c", "2"],
        ["b", "4"]
      ] as const) {
        yield* etcd.put(put(key, value))
      }
      const { ASCEND, DESCEND } = etcdserverpb.RangeRequest_SortOrder
      const { CREATE, MOD, VALUE, VERSION } = etcdserverpb.RangeRequest_SortTarget
      const read = (partial: Partial<etcdserverpb.RangeRequest>) =>
        Effect.map(etcd.range({ ...everything, ...partial }), ({ count, kvs, more }) =>
          [kvs.map((kv) => keyText(kv).split("/")[0]).join(""), more, count].join(" ")
        )
      expect(yield* read({})).toBe("abc false 3")
      expect(yield* read({ sortOrder: DESCEND, limit: 2 })).toBe("cb true 3")
      expect(yield* read({ sortOrder: ASCEND, sortTarget: CREATE, limit: 1 })).toBe("b true 3")
      expect(yield* read({ sortOrder: DESCEND, sortTarget: CREATE, maxCreateRevision: 3n, limit: 1 })).toBe("a true 3")
      expect(yield* read({ sortTarget: MOD })).toBe("acb false 3")
      expect(yield* read({ sortTarget: VALUE })).toBe("cab false 3")
      expect(yield* read({ sortTarget: VERSION, sortOrder: DESCEND, limit: 1 })).toBe("b true 3")
      expect(yield* read({ minModRevision: 4n, maxModRevision: 2n ** 63n - 1n })).toBe("bc false 3")
      expect(yield* read({ countOnly: true, limit: 1 })).toBe(" false 3")
      expect((yield* etcd.range({ ...everything, keysOnly: true })).kvs.map(({ value }) => value.length)).toEqual([
        0, 0, 0
      ])
    })
  ))

describe("leases", () => {
  test("an expired lease deletes its keys at one revision, with events; a renewed one does not", () =>
    withEtcd((etcd) =>
      Effect.gen(function* () {
        const responses: Array<etcdserverpb.WatchResponse> = []
        const stream = etcd.watch((response) => responses.push(response) > 0)
        const { NOPUT } = etcdserverpb.WatchCreateRequest_FilterType
        stream.create(etcdserverpb.WatchCreateRequest.create({ rangeEnd: Uint8Array.of(0), filters: [NOPUT] }))
        yield* etcd.leaseGrant(grant(1n, 5n))
        yield* etcd.leaseGrant(grant(2n, 5n))
        for (const key of ["a", "b"]) yield* etcd.put(put(key, "", { lease: 1n }))
        yield* etcd.put(put("c", "", { lease: 2n }))
        yield* etcd.put(put("d"))
        yield* TestClock.adjust(4_000)
        expect(yield* etcd.leaseRenew(2n)).toBe(5n)
        yield* TestClock.adjust(2_000)
        expect(yield* keysOf(etcd)).toEqual(["c", "d"])
        expect(etcd.revision()).toBe(6)
        expect(eventTexts(responses)).toEqual(["6: a deleted, b deleted"])
        expect(yield* etcd.leaseRenew(1n)).toBe(0n)
        expect((yield* etcd.leaseTimeToLive({ id: 1n, keys: false })).ttl).toBe(-1n)
        const left = yield* etcd.leaseTimeToLive({ id: 2n, keys: true })
        expect([left.ttl, left.grantedTTL, left.keys]).toEqual([3n, 5n, [bytes("c")]])
      })
    ))

  test("a lease renewed after its end, before the timer ran, is deleted with its keys before the answer", () =>
    withEtcd((etcd) =>
      Effect.gen(function* () {
        yield* TestClock.adjust(100)
        yield* etcd.leaseGrant(grant(1n, 2n))
        yield* TestClock.adjust(100)
        yield* etcd.leaseGrant(grant(2n, 2n))
        yield* etcd.put(put("a", "", { lease: 2n }))
        // The timer runs at 2,100 ms, and the second lease ends at 2,200 ms.
        yield* TestClock.adjust(2_050)
        expect(yield* keysOf(etcd)).toEqual(["a"])
        expect(yield* etcd.leaseRenew(2n)).toBe(0n)
        expect(yield* keysOf(etcd)).toEqual([])
      })
    ))

  test("a key belongs to the lease of its last put", () =>
    withEtcd((etcd) =>
      Effect.gen(function* () {
        yield* etcd.leaseGrant(grant(1n, 60n))
        yield* etcd.leaseGrant(grant(2n, 60n))
        expect(yield* reasonOf(etcd.leaseGrant(grant(2n, 60n)))).toBe("leaseExists")
        for (const key of ["a", "b", "c"]) yield* etcd.put(put(key, "", { lease: 1n }))
        yield* etcd.put(put("b", "", { lease: 2n }))
        yield* etcd.put(put("c"))
        yield* etcd.leaseRevoke(1n)
        expect(yield* keysOf(etcd)).toEqual(["b", "c"])
        yield* etcd.put(put("b", "x", { ignoreLease: true }))
        yield* etcd.leaseRevoke(2n)
        expect(yield* keysOf(etcd)).toEqual(["c"])
      })
    ))

  test("without an id the lease gets a positive one; a short TTL is raised", () =>
    withEtcd((etcd) =>
      Effect.gen(function* () {
        const { id, ttl } = yield* etcd.leaseGrant(grant(0n, 1n))
        expect(id).toBeGreaterThan(0n)
        expect(ttl).toBe(2n)
      })
    ))

  test("after a crash, keys, revisions and leases are there, and each lease has its full TTL again", () =>
    withEtcd((first, disk) =>
      Effect.gen(function* () {
        yield* first.leaseGrant(grant(-5n, 10n))
        yield* first.leaseGrant(grant(6n, 10n))
        yield* first.put(put("a", "1", { lease: -5n }))
        yield* first.put(put("b"))
        yield* first.leaseRevoke(6n)
        yield* TestClock.adjust(9_000)
        disk.crash()
        const { etcd } = (yield* startScheduler(disk)).service
        expect(etcd.revision()).toBe(3)
        expect((yield* etcd.range(everything)).kvs.map(keyText)).toEqual(["a/1/2/2/1/-5", "b//3/3/1/0"])
        expect(yield* etcd.leaseRenew(6n)).toBe(0n)
        yield* TestClock.adjust(9_000)
        expect(yield* keysOf(etcd)).toEqual(["a", "b"])
        yield* TestClock.adjust(2_000)
        expect(yield* keysOf(etcd)).toEqual(["b"])
        expect(etcd.revision()).toBe(4)
      }).pipe(Effect.scoped)
    ))
})

test("the record of a revision has the bytes of docs/internals/formats.md", async () => {
  const page = await Bun.file(new URL("../../../../docs/internals/formats.md", import.meta.url)).text()
  const key = bytes("a")
  const put = { key, value: bytes("1"), createRevision: 2, modRevision: 2, version: 1, lease: 0n }
  const deletion = mvccpb.KeyValue.create({ key, modRevision: 3 })
  for (const change of [put, deletion]) {
    const record = encodeChanges([change])
    expect(page).toContain(
      record
        .toHex()
        .toUpperCase()
        .replace(/..(?=.)/g, "$& ")
    )
    expect(decodeChanges(record)).toEqual([change])
  }
})

/** The service on a disk in a Map, whose syncs can fail after the write was applied. */
class FakeDisk {
  writes = 0
  readonly revisions = new Map<number, Extract<Command, { readonly type: "etcdRevision" }>["changes"]>()
  readonly leases = new Map<bigint, number>()
  compactedRevision = 0
  fails = false

  start(): EtcdService {
    return makeEtcd({
      log: {
        write: (commands) => this.write(commands),
        sync: Effect.suspend(() =>
          // Other requests arrive during the sync.
          this.fails ? Effect.fail(schedulerError("unavailable", "the disk failed")) : Effect.yieldNow
        )
      },
      persisted: {
        revisions: [...this.revisions].sort(([a], [b]) => a - b).map(([revision, changes]) => ({ revision, changes })),
        compactedRevision: this.compactedRevision,
        leases: [...this.leases].map(([id, ttlSeconds]) => ({ id, ttlSeconds }))
      },
      nowMs: () => 0,
      nextDouble: () => 0.5,
      fork: () => {}
    })
  }
  private write(commands: ReadonlyArray<Command>) {
    return Effect.sync(() => {
      this.writes += 1
      for (const command of commands) {
        if (command.type === "etcdRevision") {
          if (command.changes.length === 0) this.revisions.delete(command.revision)
          else this.revisions.set(command.revision, command.changes)
        } else if (command.type === "etcdLease") {
          if (command.ttlSeconds === undefined) this.leases.delete(command.id)
          else this.leases.set(command.id, command.ttlSeconds)
        } else if (command.type === "etcdCompacted") this.compactedRevision = command.revision
      }
    })
  }
}

test("a write that failed is undone, and the next one corrects what it left on disk", () =>
  run(
    Effect.gen(function* () {
      const disk = new FakeDisk()
      const etcd = disk.start()
      yield* etcd.leaseGrant(grant(1n, 60n))
      yield* etcd.put(put("a", "1", { lease: 1n }))
      disk.fails = true
      const bothOps = etcdserverpb.TxnRequest.create({
        success: ["a", "b"].map((key) => ({ request: { case: "requestPut", value: put(key, "lost") } }))
      })
      expect(yield* reasonOf(etcd.txn(bothOps))).toBe("unavailable")
      expect(yield* reasonOf(etcd.leaseRevoke(1n))).toBe("unavailable")
      expect(yield* reasonOf(etcd.leaseGrant(grant(2n, 60n)))).toBe("unavailable")
      expect((yield* etcd.range(everything)).kvs.map(keyText)).toEqual(["a/1/2/2/1/1"])
      expect([yield* etcd.leaseRenew(1n), yield* etcd.leaseRenew(2n)]).toEqual([60n, 0n])
      disk.fails = false
      expect((yield* etcd.put(put("c"))).header?.revision).toBe(3)
      const again = disk.start()
      expect((yield* again.range(everything)).kvs.map(keyText)).toEqual(["a/1/2/2/1/1", "c//3/3/1/0"])
      expect([yield* again.leaseRenew(1n), yield* again.leaseRenew(2n)]).toEqual([60n, 0n])
    })
  ))

test("requests that arrive during a write are written together, each with its revision; they fail together too", () =>
  run(
    Effect.gen(function* () {
      const disk = new FakeDisk()
      const etcd = disk.start()
      yield* etcd.leaseGrant(grant(1n, 60n))
      yield* etcd.leaseGrant(grant(2n, 60n))
      const putAll = (lease: bigint) =>
        Effect.forEach(
          Array.from({ length: 50 }, (_, at) => at),
          (at) => Effect.result(etcd.put(put(`key ${at % 10}`, `${at}`, { lease }))),
          { concurrency: "unbounded" }
        )
      const answers = yield* putAll(1n)
      expect(answers.map((answer) => answer._tag === "Success" && answer.success.header?.revision)).toEqual(
        Array.from({ length: 50 }, (_, at) => at + 2)
      )
      expect(disk.writes).toBe(4)
      disk.fails = true
      const failed = yield* Effect.all([putAll(2n), Effect.result(etcd.leaseRevoke(1n))], { concurrency: "unbounded" })
      expect(failed.flat().every((answer) => answer._tag === "Failure")).toBe(true)
      for (const { failure } of failed.flat()) expect(failure.reason).toBe("unavailable")
      expect(etcd.revision()).toBe(51)
      disk.fails = false
      expect((yield* etcd.leaseTimeToLive({ id: 1n, keys: true })).keys).toHaveLength(10)
      expect((yield* etcd.leaseTimeToLive({ id: 2n, keys: true })).keys).toEqual([])
      yield* etcd.leaseRevoke(1n)
      expect(yield* keysOf(etcd)).toEqual([])
      expect(disk.start().revision()).toBe(52)
    })
  ))

test("the history is limited, in memory and on disk; live keys stay readable", () =>
  run(
    Effect.gen(function* () {
      const disk = new FakeDisk()
      const etcd = disk.start()
      yield* etcd.put(put("old", "1"))
      for (let at = 0; at < historyRevisionsMax; at += 2) {
        yield* etcd.put(put(`key ${at}`))
        yield* etcd.deleteRange(remove(`key ${at}`))
      }
      yield* etcd.put(put("new", "2"))
      yield* etcd.put(put("new", "3"))
      const oldest = etcd.revision() - 1 - historyRevisionsMax
      expect(yield* reasonOf(etcd.range(range("old", "", { revision: oldest })))).toBe("no refusal")
      expect(yield* reasonOf(etcd.range(range("old", "", { revision: oldest - 1 })))).toBe("compacted")
      expect(disk.revisions.size).toBeLessThanOrEqual(historyRevisionsMax + 3)
      yield* etcd.compact(etcd.revision() - 1)
      yield* etcd.compact(etcd.revision())
      // One record for each key, and nothing of the deleted ones.
      expect(disk.revisions.size).toBe(2)
      expect((yield* disk.start().range(everything)).kvs.map((kv) => keyText(kv).slice(0, 5))).toEqual([
        "new/3",
        "old/1"
      ])
      expect(disk.start().revision()).toBe(etcd.revision())
    })
  ))

test("values that were replaced are compacted early if they are large", () =>
  run(
    Effect.gen(function* () {
      const etcd = new FakeDisk().start()
      const value = new Uint8Array(1024 * 1024)
      for (let at = 0; at < 70; at++) yield* etcd.put(put("k", "", { value }))
      expect(yield* reasonOf(etcd.range(range("k", "", { revision: 2 })))).toBe("compacted")
      expect(yield* reasonOf(etcd.range(range("k", "", { revision: 20 })))).toBe("no refusal")
    })
  ))

describe("sizes", () => {
  const mib = "v".repeat(1024 * 1024)

  test("the end of a range counts for the size of a request", () =>
    withEtcd((etcd) =>
      Effect.gen(function* () {
        const value = remove("a", mib + mib)
        expect(yield* reasonOf(etcd.deleteRange(value))).toBe("requestTooLarge")
        const txn = etcdserverpb.TxnRequest.create({ success: [{ request: { case: "requestDeleteRange", value } }] })
        expect(yield* reasonOf(etcd.txn(txn))).toBe("requestTooLarge")
      })
    ))

  test("a transaction that would read the same data into a response of 381 MiB is refused, and writes nothing", () =>
    withEtcd((etcd) =>
      Effect.gen(function* () {
        for (const key of "abc") yield* etcd.put(put(key, mib))
        const reads = new Array(127).fill({ request: { case: "requestRange", value: everything } })
        const success = [{ request: { case: "requestPut", value: put("d") } }, ...reads]
        expect(yield* reasonOf(etcd.txn(etcdserverpb.TxnRequest.create({ success })))).toBe("responseTooLarge")
        expect((yield* etcd.range(range("d"))).count).toBe(0)
      })
    ))

  test("large writes that wait together are written in batches of limited size", () =>
    Effect.gen(function* () {
      const batches: Array<number> = []
      const write = (commands: ReadonlyArray<Command>) => Effect.sync(() => void batches.push(commands.length))
      const etcd = makeEtcd({
        log: { write, sync: Effect.yieldNow },
        persisted: { revisions: [], leases: [], compactedRevision: 0 },
        fork: () => {},
        nextDouble: () => 0,
        nowMs: () => 0
      })
      yield* Effect.forEach([..."abcdefghijkl"], (key) => etcd.put(put(key, mib)), { concurrency: "unbounded" })
      expect(batches).toEqual([1, 8, 3])
    }).pipe(Effect.runPromise))
})
