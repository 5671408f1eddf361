/** Builds the requests that register and deregister a span, and converts a store's rows to changes. */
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
 * Converts a row to a change, or returns undefined if the row is not a commit. With `isCopied`, the key and value are
 * copied. A program needs that, because it may change the bytes, or keep one row and thereby the memory of a whole
 * message.
 */
export const changeIn = ({ codec }: Routing, row: cdcpb.Event_Row, isCopied: boolean): ChangeRow | undefined => {
  const { commitTs, opType, startTs, type } = row
  if (type !== Event_LogType.COMMIT && type !== Event_LogType.COMMITTED) return undefined
  const isPut = opType === Event_Row_OpType.PUT
  const key = codec.decodeKey(row.key)
  // TiKV's COMMIT row can lack a long value. It is left undefined here, and read from the store later.
  const value = isPut && (type === Event_LogType.COMMITTED || row.value.length > 0) ? row.value : undefined
  return {
    type: isPut ? "put" : "delete",
    key: isCopied ? own(key) : key,
    value: isCopied ? value && own(value) : value,
    startTs,
    commitTs
  }
}
