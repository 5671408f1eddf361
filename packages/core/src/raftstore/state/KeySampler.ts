/**
 * Finds a split key that divides the traffic of a busy region evenly. It samples the keys that are read and put, in
 * windows of about a second. The samples of one window propose a key, and the samples of the next window must confirm
 * it. So no split key is found if a single key has nearly all the traffic, or if the traffic moves through the region,
 * as in an import. A split would not help in either case.
 */
import { compareBytes, copyBytes } from "@reefkv/wire"
import { userKeyOf } from "../workers/splitCheck.ts"

/** The target, minimum and maximum number of samples per window. */
const samplesWanted = 64
const samplesMin = 16
const samplesMax = 4 * samplesWanted
/** The minimum share of the traffic on each side of the key. */
const sideShareMin = 0.2

export class KeySampler {
  /** The version of the region whose keys are sampled. */
  readonly version: number
  windows = 0
  /** The split key, if the last window has confirmed one. */
  splitKey: Uint8Array | undefined
  private proposed: Uint8Array | undefined
  private samples: Array<Uint8Array> = []
  /** The mean number of keys from one sample to the next. */
  private stride = 1
  private untilSample = 1
  /**
   * The state of the random numbers that vary the distance between samples. A fixed distance could hit the same key in
   * every batch.
   */
  private seed = 1

  constructor(version: number) {
    this.version = version
  }

  /** Counts accessed keys. Returns true if a sample is due: the caller must then pass these keys to `sample`. */
  count(keys: number): boolean {
    this.untilSample -= keys
    return this.untilSample <= 0
  }

  /** Samples one of the keys at random. */
  sample(keys: ReadonlyArray<Uint8Array>): void {
    this.untilSample = 1 + this.below(2 * this.stride - 1)
    const key = keys[this.below(keys.length)]
    if (key !== undefined && this.samples.length < samplesMax) this.samples.push(copyBytes(userKeyOf(key)))
  }

  /** Ends a sampling window in which `keys` keys were read and written. */
  endWindow(keys: number): void {
    const { proposed } = this
    const samples = this.samples.length < samplesMin ? [] : this.samples.sort(compareBytes)
    this.splitKey = proposed !== undefined && divides(samples, proposed) ? proposed : undefined
    this.proposed = middleOf(samples)
    this.samples = []
    this.stride = Math.ceil(keys / samplesWanted)
    this.untilSample = Math.min(this.untilSample, this.stride)
    this.windows++
  }

  /**
   * Returns a random integer below `bound`, from a linear congruential generator. The store's own random numbers are
   * not used, because they decide elections, which sampling must not affect.
   */
  private below(bound: number): number {
    this.seed = (Math.imul(this.seed, 1_664_525) + 1_013_904_223) >>> 0
    return Math.floor((this.seed / 2 ** 32) * bound)
  }
}

const divides = (samples: ReadonlyArray<Uint8Array>, key: Uint8Array): boolean => {
  const left = samples.filter((sample) => compareBytes(sample, key) < 0).length
  return left > 0 && Math.min(left, samples.length - left) >= samples.length * sideShareMin
}

/** The key that divides the sorted samples most evenly. */
const middleOf = (samples: ReadonlyArray<Uint8Array>): Uint8Array | undefined => {
  const half = samples.length / 2
  let best = 0
  for (let at = 1; at < samples.length; at++) {
    const isNewKey = compareBytes(samples[at - 1]!, samples[at]!) < 0
    if (isNewKey && Math.abs(at - half) < Math.abs(best - half)) best = at
  }
  return best === 0 ? undefined : samples[best]
}
