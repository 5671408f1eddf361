/** Draws the traffic of the key space over time: time to the right, keys upwards, more traffic in a stronger colour. */
import type { Heat } from "@reefkv/server"
import { commonStart, keyLabel } from "../map/keyLabel.ts"
import type { Span } from "../map/layout.ts"
import { type Palette, rgb } from "../map/palette.ts"
import { rate } from "../parts/format.ts"

export const AXIS = 26
const LEVELS = 64
const LABEL_EVERY = 34
const TIME_EVERY = 120
const MINUTE_MS = 60_000
const SCALE = { width: 96, height: 8, label: 114 }

export interface HeatCell {
  readonly column: number
  readonly row: number
}

type Levels = ReadonlyArray<readonly [number, number, number]>

/** Room for printed keys left of the picture. */
export const marginOf = (width: number): number => (width < 600 ? 64 : 128)

/** From the paper over the accent to the ink. */
const levelsOf = ({ paper, accent, ink }: Palette): Levels => {
  const mix = (a: string, b: string, part: number): [number, number, number] => {
    const [from, to] = [rgb(a), rgb(b)]
    const at = (i: 0 | 1 | 2): number => Math.round(from[i] + (to[i] - from[i]) * part)
    return [at(0), at(1), at(2)]
  }
  return Array.from({ length: LEVELS }, (_, i) => {
    const part = i / (LEVELS - 1)
    return part < 0.7 ? mix(paper, accent, part / 0.7) : mix(accent, ink, (part - 0.7) / 0.45)
  })
}

const highest = (heat: Heat): number =>
  heat.values.reduce((most, column) => column.reduce((a, b) => Math.max(a, b), most), 1)

/** One pixel for each cell. */
const cellsOf = (heat: Heat, levels: Levels, most: number): HTMLCanvasElement => {
  const columns = heat.values.length
  const rows = heat.bounds.length - 1
  const cells = Object.assign(document.createElement("canvas"), { width: columns, height: rows })
  const image = new ImageData(columns, rows)
  for (const [x, column] of heat.values.entries()) {
    for (let row = 0; row < rows; row++) {
      const level = Math.round(Math.sqrt((column[row] ?? 0) / most) * (LEVELS - 1))
      image.data.set([...levels[level]!, 255], ((rows - 1 - row) * columns + x) * 4)
    }
  }
  cells.getContext("2d")!.putImageData(image, 0, 0)
  return cells
}

export const paintHeat = (
  canvas: HTMLCanvasElement,
  palette: Palette,
  heat: Heat,
  span: Span,
  at: HeatCell | undefined
): void => {
  const { clientWidth: width, clientHeight: height } = canvas
  const ratio = devicePixelRatio
  Object.assign(canvas, { width: width * ratio, height: height * ratio })
  const context = canvas.getContext("2d")!
  context.scale(ratio, ratio)
  context.font = `400 12px ${palette.font}`
  context.textBaseline = "middle"
  const rows = heat.bounds.length - 1
  const columns = heat.values.length
  if (rows < 1 || columns < 1) return
  const left = marginOf(width)
  const tall = height - AXIS
  const levels = levelsOf(palette)
  const most = highest(heat)
  const top = (1 - span.to) * rows
  const shown = (span.to - span.from) * rows
  context.imageSmoothingEnabled = false
  context.drawImage(cellsOf(heat, levels, most), 0, top, columns, shown, left, 0, width - left, tall)
  paintAxes(context, palette, heat, span, { left, width, tall })
  paintScale(context, palette, levels, most, width - SCALE.width - SCALE.label, tall + 15)
  if (at === undefined) return
  const cellWidth = (width - left) / columns
  const cellHeight = tall / shown
  context.strokeStyle = palette.ink
  context.lineWidth = 2
  context.strokeRect(left + at.column * cellWidth, (rows - 1 - at.row - top) * cellHeight, cellWidth, cellHeight)
}

const paintAxes = (
  context: CanvasRenderingContext2D,
  palette: Palette,
  heat: Heat,
  span: Span,
  { left, width, tall }: { readonly left: number; readonly width: number; readonly tall: number }
): void => {
  const rows = heat.bounds.length - 1
  context.fillStyle = palette.muted
  const rowHeight = tall / ((span.to - span.from) * rows)
  const every = Math.ceil(LABEL_EVERY / rowHeight)
  const common = commonStart(heat.bounds)
  for (let row = Math.ceil(span.from * rows); row < span.to * rows; row += every) {
    const y = tall - (row + 0.5 - span.from * rows) * rowHeight
    context.fillText(keyLabel(context, heat.bounds[row]!, common, left - 12), 0, Math.min(y, tall - 6))
  }
  const lastMs = heat.times.at(-1)! - heat.times[0]!
  const second = (lastMs * TIME_EVERY) / (width - left) < MINUTE_MS ? ({ second: "2-digit" } as const) : {}
  for (let x = left; x < width - SCALE.width - SCALE.label - TIME_EVERY / 2; x += TIME_EVERY) {
    const time = new Date(heat.times[0]! + ((x - left) / (width - left)) * lastMs)
    const text = time.toLocaleTimeString("en-GB", { hour: "2-digit", minute: "2-digit", ...second })
    context.fillText(text, x, tall + 15)
  }
}

const paintScale = (
  context: CanvasRenderingContext2D,
  palette: Palette,
  levels: Levels,
  most: number,
  left: number,
  middle: number
): void => {
  for (const [i, level] of levels.entries()) {
    context.fillStyle = `rgb(${level.join(" ")})`
    context.fillRect(
      left + (i * SCALE.width) / LEVELS,
      middle - SCALE.height / 2,
      SCALE.width / LEVELS + 0.5,
      SCALE.height
    )
  }
  context.fillStyle = palette.muted
  context.fillText(`peak cell ${rate(most)}`, left + SCALE.width + 6, middle)
}
