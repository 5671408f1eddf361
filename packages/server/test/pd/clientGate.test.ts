import { expect, test } from "bun:test"
import { pdpb, RESTORE_CALLER_ID, services } from "@reefkv/wire"
import { withoutOwnMark } from "../../src/pd/ClientGate.ts"
import { header, withPd } from "./rawClient.ts"

const PD = services.PD.methods
const key = new TextEncoder().encode("a")
const lookups = (header) => [
  [PD.GetRegion, pdpb.GetRegionRequest.create({ header, regionKey: key })],
  [PD.GetPrevRegion, pdpb.GetRegionRequest.create({ header, regionKey: key })],
  [PD.ScanRegions, pdpb.ScanRegionsRequest.create({ header })],
  [
    PD.BatchScanRegions,
    pdpb.BatchScanRegionsRequest.create({ header, ranges: [pdpb.KeyRange.create({ startKey: key })] })
  ]
]

test("a closed gate refuses lookups by key to all clients but the restore, until it opens", () => {
  let why = "the cluster is being restored"
  return withPd(
    async ({ client }) => {
      for (const [method, request] of lookups(header)) {
        expect(await client.refused(method, request)).toEqual({ code: 14, details: why })
      }
      const stream = client.bidi(PD.QueryRegion)
      stream.send(pdpb.QueryRegionRequest.create({ header, keys: [key] }))
      expect((await stream.status).code).toBe(14)
      for (const [method, request] of lookups({ ...header, callerId: RESTORE_CALLER_ID })) {
        expect((await client.unary(method, request)).header.error).toBeUndefined()
      }
      expect((await client.unary(PD.GetRegionByID, { header, regionId: 2, needBuckets: false })).region.id).toBe(2)
      why = undefined
      expect((await client.unary(...lookups(header)[0])).region.id).toBe(2)
    },
    { gate: { whyClosed: () => why } }
  )
})

test("a closed gate hides only the mark of its own restore, so that clients wait instead of refusing", () => {
  const mark = (isAutomatic: boolean) => ({ name: "restore", text: JSON.stringify({ from: "a", isAutomatic }) })
  const fence = { name: "restorer", text: "1/2" }
  expect(withoutOwnMark([mark(true), fence])).toEqual([{ name: "restorer", text: "" }])
  expect(withoutOwnMark([mark(false)])).toEqual([{ name: "restore", text: "" }])
})
