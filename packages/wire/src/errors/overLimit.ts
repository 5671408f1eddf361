/**
 * The error texts for a request that is too large. The protocol has no field for this cause, so clients recognize it by
 * these texts. They must, because a retry cannot help, and no part of the request was applied.
 */

export const keyTooLarge = (bytes: number, bytesMax: number): string =>
  `max key size exceeded, size: ${bytes}, limit: ${bytesMax}`

export const valueTooLarge = (bytes: number, bytesMax: number): string =>
  `max value size exceeded, size: ${bytes}, limit: ${bytesMax}`

export const requestTooLarge = (bytes: number, bytesMax: number): string =>
  `a request of ${bytes} bytes exceeds the limit of ${bytesMax}`
