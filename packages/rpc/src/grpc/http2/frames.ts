/** The constants of HTTP/2 (RFC 9113, sections 4 to 7), and the limits that this package's server and client use. */

export const Frame = {
  data: 0,
  headers: 1,
  priority: 2,
  reset: 3,
  settings: 4,
  pushPromise: 5,
  ping: 6,
  goAway: 7,
  windowUpdate: 8,
  continuation: 9
} as const

export const Flag = { endStream: 0x1, ack: 0x1, endHeaders: 0x4, padded: 0x8, priority: 0x20 } as const

export const Setting = {
  headerTable: 1,
  enablePush: 2,
  maxStreams: 3,
  initialWindow: 4,
  maxFrame: 5,
  maxHeaderList: 6
} as const

export const ErrorCode = {
  none: 0,
  protocol: 1,
  internal: 2,
  flowControl: 3,
  streamClosed: 5,
  frameSize: 6,
  refused: 7,
  cancel: 8,
  compression: 9,
  calm: 11
} as const

export const preface: Buffer = Buffer.from("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n", "latin1")
export const frameHeadBytes = 9
/** The initial window of a connection and its streams. */
export const windowDefault = 65_535
/** The size of the table of HPACK before any setting. */
export const tableBytesDefault = 4_096
export const windowMax = 2 ** 31 - 1
/**
 * The largest frame payload, for both received and sent frames. It is HTTP/2's default, which every receiver must
 * accept.
 */
export const frameBytesMax = 16_384

/**
 * The receive window. Streams and the connection use the same size, because clients on Bun stall if the connection's
 * window is twice a stream's.
 */
export const receiveWindow: number = 1024 * 1024

/** An error of the protocol that ends the connection, with its HTTP/2 error code. */
export class ConnectionError extends Error {
  readonly code: number
  constructor(code: number, message: string) {
    super(message)
    this.code = code
  }
}

/** The payload of a DATA or HEADERS frame without its padding. */
export const unpadded = (flags: number, payload: Buffer): Buffer => {
  if ((flags & Flag.padded) === 0) return payload
  const padding = payload[0] ?? 0
  if (padding >= payload.length) throw new ConnectionError(ErrorCode.protocol, "padding")
  return payload.subarray(1, payload.length - padding)
}
