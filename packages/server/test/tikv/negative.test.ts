/** Negative numbers that a client put into an unsigned field, and numbers that exceed their field. */
import { describe, expect, test } from "bun:test"
import { GrpcCode } from "@reefkv/rpc"
import { type Codec, kvrpcpb, services } from "@reefkv/wire"
import { Effect } from "effect"
import { bytes, makeStore, run, text } from "../support/store.ts"

const { methods } = services.Tikv
const maxUint64 = 2n ** 64n - 1n

/** The message, followed by a varint field as a careless client would write it. */
const withField = <T>(codec: Codec<T>, field: number, value: bigint): Codec<T> => ({
  ...codec,
  encode: (message, writer) => {
    writer.uint64(value)
    writer.tag(field << 3)
    codec.encode(message, writer)
  }
})

describe("negative numbers", () => {
  test("a ttl of -1 is rejected, and nothing is written", () =>
    run(
      Effect.gen(function* () {
        const { channel, context, router } = yield* makeStore()
        const put = kvrpcpb.RawPutRequest.create({ context: context(), key: bytes("k"), value: bytes("v") })
        const request = withField(kvrpcpb.RawPutRequest, 5, maxUint64)
        const error = yield* Effect.flip(channel.unary({ ...methods.RawPut, request }, put))
        expect(error.code).toBe(GrpcCode.invalidArgument)
        expect(error.message).toContain("kvrpcpb.RawPutRequest")
        expect(router.seen.write).toBe(0)
        const got = yield* channel.unary(
          methods.RawGet,
          kvrpcpb.RawGetRequest.create({ context: context(), key: bytes("k") })
        )
        expect(got.notFound).toBe(true)
        // The same with a valid number, to check that the test writes the right field.
        const small = withField(kvrpcpb.RawPutRequest, 5, 60n)
        expect((yield* channel.unary({ ...methods.RawPut, request: small }, put)).error).toBe("")
        const ttl = yield* channel.unary(
          methods.RawGetKeyTTL,
          kvrpcpb.RawGetKeyTTLRequest.create({ context: context(), key: bytes("k") })
        )
        expect(ttl).toMatchObject({ ttl: 60, notFound: false })
      })
    ))

  test("a limit of -1 means no limit", () =>
    run(
      Effect.gen(function* () {
        const { channel, context } = yield* makeStore()
        const pairs = ["a", "b", "c"].map((key) => kvrpcpb.KvPair.create({ key: bytes(key), value: bytes("v") }))
        yield* channel.unary(methods.RawBatchPut, kvrpcpb.RawBatchPutRequest.create({ context: context(), pairs }))
        const scan = kvrpcpb.RawScanRequest.create({ context: context() })
        // Protobuf encodes an int32 of -1 in ten bytes; a 32-bit field keeps the lower ones.
        const request = withField(kvrpcpb.RawScanRequest, 3, maxUint64)
        const { kvs } = yield* channel.unary({ ...methods.RawScan, request }, scan)
        expect(kvs.map(({ key }) => text(key))).toEqual(["a", "b", "c"])
      })
    ))
})
