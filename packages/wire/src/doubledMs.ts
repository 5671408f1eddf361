/** The pause of an exponential backoff: `firstMs`, doubled so many times, but at most `maxMs`. Callers add their own jitter. */
export const doubledMs = (firstMs: number, doublings: number, maxMs = Number.POSITIVE_INFINITY): number =>
  // Without a limit on the exponent, a first pause of 0 would give NaN after 1,024 doublings.
  Math.min(maxMs, firstMs * 2 ** Math.min(doublings, 64))
