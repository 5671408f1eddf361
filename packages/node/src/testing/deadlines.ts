/**
 * Scales the timeouts of tests. Such a timeout exists only to end a wait that would otherwise last forever.
 * `TEST_TIME_SCALE` multiplies all timeouts, for a machine that is slow or busy. The name has no `REEFKV_` prefix,
 * because the programs under test read such variables as their settings.
 */

/**
 * The largest scale. It keeps the longest timeout below the maximum delay of a JavaScript timer, above which a timer
 * fires at once.
 */
const scaleMax = 100

export const parseTimeScale = (text: string | undefined): number => {
  if (text === undefined || text === "") return 1
  const scale = Number(text)
  if (scale >= 1 && scale <= scaleMax) return scale
  throw new RangeError(`TEST_TIME_SCALE must be a number from 1 to ${scaleMax}, got ${JSON.stringify(text)}`)
}

export const timeScale: number = parseTimeScale(process.env["TEST_TIME_SCALE"])

/**
 * Multiplies `ms` by the time scale. The helpers of this folder and the timeouts of tests do this themselves, so pass
 * them unscaled milliseconds.
 */
export const scaled = (ms: number): number => Math.ceil(ms * timeScale)
