/** Joins screenshots of one size into a moving picture (APNG), which browsers and GitHub play. One frame is a plain PNG. */
import UPNG from "upng-js"

export interface Frame {
  /** A PNG file. */
  readonly screenshot: Uint8Array
  readonly shownMs: number
}

/** With a palette the files have a fraction of the size. One of its 256 entries is left for unchanged pixels. */
const coloursMax = 255

export const animate = (frames: ReadonlyArray<Frame>): Uint8Array => {
  const pictures = frames.map(({ screenshot }) => UPNG.decode(Uint8Array.from(screenshot).buffer))
  const { width, height } = pictures[0]!
  const delays = frames.map(({ shownMs }) => shownMs)
  return new Uint8Array(UPNG.encode(pictures.flatMap(UPNG.toRGBA8), width, height, coloursMax, delays))
}
