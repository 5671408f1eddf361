/** The requests with which a span begins and ends its registration, and the changes in a store's rows. */
import { cdcpb, type metapb } from "@reefkv/wire"
import { own } from "../contract/Bytes.ts"
import type { Routing } from "../routing/makeRouting.ts"
import { isKnownToHave } from "../servers/abilities.ts"
import type { ChangeRow } from "./ChangeOrder.ts"
import type { Registration } from "./Registration.ts"

const { ChangeDataRequest, Event_LogType, Event_Row_OpType } = cdcpb

export const registerRequest = (
  routing: Routing,
  { region, requestId, span }: Registration,
  positions: Array<metapb.LogPosition>
): cdcpb.ChangeDataRequest => {
  const { end, start } = routing.codec.encodeRegionRange(span.range)
  return ChangeDataRequest.create({
    regionId: region.id,
    regionEpoch: region.region.regionEpoch,
    checkpointTs: span.resolvedTs,
    startKey: start,
    endKey: end,
    wantsRangeDeletions: isKnownToHave(routing, "rangeDeletionEvents"),
    ...(isKnownToHave(routing, "feedPositions") && { wantsPositions: true, positions }),
    requestId
  })
}

export const deregisterRequest = ({ region, requestId }: Registration): cdcpb.ChangeDataRequest =>
  ChangeDataRequest.create({ regionId: region.id, requestId, request: { case: "deregister", value: {} } })

/**
 * Undefined unless the row is a commit. `isCopied` is for a program, which may change the bytes that it gets, or keep
 * one row and with it the memory of a whole message.
 */
export const changeIn = ({ codec }: Routing, row: cdcpb.Event_Row, isCopied: boolean): ChangeRow | undefined => {
  const { commitTs, opType, startTs, type } = row
  if (type !== Event_LogType.COMMIT && type !== Event_LogType.COMMITTED) return undefined
  const isPut = opType === Event_Row_OpType.PUT
  const key = codec.decodeKey(row.key)
  // TiKV's COMMIT can lack a long value, which is then read.
  const value = isPut && (type === Event_LogType.COMMITTED || row.value.length > 0) ? row.value : undefined
  return {
    type: isPut ? "put" : "delete",
    key: isCopied ? own(key) : key,
    value: isCopied ? value && own(value) : value,
    startTs,
    commitTs
  }
}
