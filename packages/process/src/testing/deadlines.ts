/**
 * A deadline in a test only ends a wait that would last for ever. `TEST_TIME_SCALE` multiplies all of them, for a
 * machine that is slow or busy. The name has no `REEFKV_`, because the programs under test read such variables as their
 * settings.
 */

/** Keeps the longest deadline below the limit of a JavaScript timer, which would ring at once. */
const scaleMax = 100

export const parseTimeScale = (text: string | undefined): number => {
  if (text === undefined || text === "") return 1
  const scale = Number(text)
  if (scale >= 1 && scale <= scaleMax) return scale
  throw new RangeError(`TEST_TIME_SCALE must be a number from 1 to ${scaleMax}, got ${JSON.stringify(text)}`)
}

export const timeScale: number = parseTimeScale(process.env["TEST_TIME_SCALE"])

/** The helpers of this folder and the timeouts of tests apply it themselves, so give them plain milliseconds. */
export const scaled = (ms: number): number => Math.ceil(ms * timeScale)
