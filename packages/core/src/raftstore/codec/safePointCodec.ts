/**
 * Safe points ⇄ bytes: 4 for the keyspace and 8 for the timestamp of each, big-endian. They travel in fields that older releases
 * ignore: `flag_data` of a log entry's header, and `extra_ctx` of a snapshot's head.
 */
import type { SafePoint } from "../contract/RegionObserver.ts"

const pointBytes = 12

export const encodeSafePoints = (points: ReadonlyArray<SafePoint>): Uint8Array => {
  const view = new DataView(new ArrayBuffer(points.length * pointBytes))
  for (const [i, { keyspaceId, ts }] of points.entries()) {
    view.setUint32(i * pointBytes, keyspaceId)
    view.setBigUint64(i * pointBytes + 4, ts)
  }
  return new Uint8Array(view.buffer)
}

/** Returns no safe points if the length is not a multiple of `pointBytes`. */
export const decodeSafePoints = (bytes: Uint8Array): ReadonlyArray<SafePoint> => {
  if (bytes.length % pointBytes !== 0) return []
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length)
  return Array.from({ length: bytes.length / pointBytes }, (_, i) => ({
    keyspaceId: view.getUint32(i * pointBytes),
    ts: view.getBigUint64(i * pointBytes + 4)
  }))
}
