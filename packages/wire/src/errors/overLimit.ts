/**
 * The texts with which a request is refused for its size. The protocol has no field for that, and a client must tell these refusals
 * from others: no repetition helps, and nothing of the request was done.
 */

export const keyTooLarge = (bytes: number, bytesMax: number): string =>
  `max key size exceeded, size: ${bytes}, limit: ${bytesMax}`

export const valueTooLarge = (bytes: number, bytesMax: number): string =>
  `max value size exceeded, size: ${bytes}, limit: ${bytesMax}`

export const requestTooLarge = (bytes: number, bytesMax: number): string =>
  `a request of ${bytes} bytes exceeds the limit of ${bytesMax}`
