/** Requests that are small on the wire, and would take far more memory than their size. */
import { expect, test } from "bun:test"
import { GrpcCode } from "@reefkv/rpc"
import { EMPTY, pdpb, services } from "@reefkv/wire"
import { header, withPd } from "./rawClient.ts"

test("a request with millions of empty keys is refused while it is decoded", () =>
  withPd(async ({ client }) => {
    const { SplitRegions } = services.PD.methods
    const splitKeys = new Array<Uint8Array>(2 ** 21).fill(EMPTY)
    const request = pdpb.SplitRegionsRequest.create({ header, splitKeys })
    const { code, details } = await client.refused(SplitRegions, request)
    expect(code).toBe(GrpcCode.invalidArgument)
    expect(details).toContain("more than 2097152 messages, strings and byte fields")
  }))
