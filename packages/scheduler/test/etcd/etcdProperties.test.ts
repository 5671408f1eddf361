/**
 * Random transactions, reads of the past, compactions, crashes and watches, compared with a naive model. Each run uses the
 * real scheduler on a disk in memory.
 */
import { expect, test } from "bun:test"
import { etcdserverpb } from "@reefkv/wire"
import { Effect } from "effect"
import * as fc from "fast-check"
import { ciOrHunt } from "../../../../scripts/sample.ts"
import type { EtcdService } from "../../src/etcd/EtcdService.ts"
import { answerText, EtcdModel, eventTexts, keyText, type ModelOp, requestOp } from "../etcdModel.ts"
import { bytes, MemoryDisk, run, startScheduler } from "../support.ts"

const key = fc.constantFrom("a", "a/1", "a/2", "b", "c")
const end = fc.constantFrom("", "", "a0", "c", "\0")
const op: fc.Arbitrary<ModelOp> = fc.oneof(
  fc.record({
    kind: fc.constant("put" as const),
    key,
    value: fc.constantFrom("", "x", "y"),
    lease: fc.constantFrom(0n, 0n, 7n)
  }),
  fc.record({ kind: fc.constant("delete" as const), key, end }),
  fc.record({ kind: fc.constant("range" as const), key, end })
)
/** Chooses a revision among those that exist at that time. Floating-point numbers would nearly all be close to 0. */
const percent = fc.integer({ min: 0, max: 100 })
const command = fc.oneof(
  { weight: 10, arbitrary: fc.record({ kind: fc.constant("txn" as const), ops: fc.array(op, { maxLength: 4 }) }) },
  {
    weight: 4,
    arbitrary: fc.record({
      kind: fc.constant("read" as const),
      key,
      end,
      at: percent
    })
  },
  {
    weight: 2,
    arbitrary: fc.record({
      kind: fc.constant("watch" as const),
      key,
      end,
      at: percent
    })
  },
  {
    weight: 1,
    arbitrary: fc.record({ kind: fc.constant("compact" as const), at: percent })
  },
  { weight: 1, arbitrary: fc.record({ kind: fc.constant("crash" as const) }) }
)

const zero = Uint8Array.of(0)
const leaseSeven = etcdserverpb.LeaseGrantRequest.create({ id: 7n, ttl: 60n })

test("random commands give the answers of a naive model", async () => {
  await fc.assert(
    fc.property(fc.array(command, { minLength: 5, maxLength: 40 }), (commands) =>
      run(
        Effect.gen(function* () {
          const disk = new MemoryDisk()
          const model = new EtcdModel()
          let etcd: EtcdService = (yield* startScheduler(disk)).service.etcd
          yield* etcd.leaseGrant(leaseSeven)
          let compacted = 0
          /** Checked at each crash and at the end. */
          let watches: Array<{ readonly check: () => void }> = []
          const revisionAt = (at: number) => 1 + Math.floor((at * (model.revision - 1)) / 100)
          const checkHistory = Effect.gen(function* () {
            for (const { check } of watches) check()
            watches = []
            for (let revision = Math.max(1, compacted); revision <= model.revision; revision++) {
              const all = etcdserverpb.RangeRequest.create({ key: zero, rangeEnd: zero, revision })
              expect((yield* etcd.range(all)).kvs.map(keyText)).toEqual([...model.range("\0", "\0", revision)])
            }
          })
          for (const command of commands) {
            switch (command.kind) {
              case "txn": {
                const request = etcdserverpb.TxnRequest.create({ success: command.ops.map(requestOp) })
                const response = yield* etcd
                  .txn(request)
                  .pipe(Effect.catchTag("EtcdRefusal", ({ reason }) => Effect.succeed(reason)))
                if (typeof response === "string") {
                  expect(response).toBe("duplicateKey")
                  break
                }
                expect(response.responses.map(answerText)).toEqual([...model.apply(command.ops)])
                expect(response.header?.revision).toBe(model.revision)
                break
              }
              case "read": {
                const revision = revisionAt(command.at)
                const request = etcdserverpb.RangeRequest.create({
                  key: bytes(command.key),
                  rangeEnd: bytes(command.end),
                  revision
                })
                const found = yield* Effect.result(etcd.range(request))
                if (found._tag === "Failure") {
                  expect(found.failure.reason).toBe("compacted")
                  expect(revision).toBeLessThan(compacted)
                } else {
                  expect(revision).toBeGreaterThanOrEqual(compacted)
                  expect(found.success.kvs.map(keyText)).toEqual([...model.range(command.key, command.end, revision)])
                }
                break
              }
              case "watch": {
                const from = revisionAt(command.at)
                const responses: Array<etcdserverpb.WatchResponse> = []
                const { key, end } = command
                etcd
                  .watch((response) => responses.push(response) > 0)
                  .create(
                    etcdserverpb.WatchCreateRequest.create({
                      key: bytes(key),
                      rangeEnd: bytes(end),
                      startRevision: from
                    })
                  )
                const range = end !== "" && end !== "\0" && key >= end
                const compactedThen = compacted
                watches.push({
                  check: () => {
                    if (range) expect(responses.map(({ canceled }) => canceled)).toEqual([true])
                    else if (from < compactedThen) expect(responses.at(-1)?.compactRevision).toBe(compactedThen)
                    else expect(eventTexts(responses)).toEqual([...model.events(key, end, from)])
                  }
                })
                break
              }
              case "compact": {
                const revision = revisionAt(command.at)
                if (revision > compacted) {
                  yield* etcd.compact(revision)
                  compacted = revision
                }
                break
              }
              case "crash":
                yield* checkHistory
                disk.crash()
                etcd = (yield* startScheduler(disk)).service.etcd
            }
            expect(etcd.revision()).toBe(model.revision)
          }
          yield* checkHistory
        })
      )
    ),
    { numRuns: ciOrHunt(25, 100) }
  )
}, 120_000)
