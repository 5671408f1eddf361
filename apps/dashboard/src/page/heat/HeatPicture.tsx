/** The heat as a picture that mouse and arrow keys explore cell by cell. */
import type { Heat } from "@reefkv/server"
import { type KeyboardEvent, type PointerEvent, useEffect, useRef, useState } from "react"
import type { Span } from "../map/layout.ts"
import { readPalette } from "../map/palette.ts"
import { onKey } from "../parts/onKey.ts"
import { AXIS, type HeatCell, marginOf, paintHeat } from "./paintHeat.ts"

const within = (value: number, end: number): number => Math.min(end - 1, Math.max(0, value))

export const HeatPicture = (props: {
  readonly heat: Heat | undefined
  readonly span: Span
  readonly at: HeatCell | undefined
  readonly onAt: (at: HeatCell | undefined) => void
  readonly onOpen: () => void
  readonly onZoom: (factor: number) => void
}) => {
  const { heat, span, at, onAt, onOpen, onZoom } = props
  const canvas = useRef<HTMLCanvasElement>(null)
  const [redraw, setRedraw] = useState(0)
  const rows = heat === undefined ? 0 : heat.bounds.length - 1
  const columns = heat?.values.length ?? 0

  useEffect(() => {
    const again = (): void => setRedraw((count) => count + 1)
    const size = new ResizeObserver(again)
    size.observe(canvas.current!)
    const dark = matchMedia("(prefers-color-scheme: dark)")
    dark.addEventListener("change", again)
    return () => {
      size.disconnect()
      dark.removeEventListener("change", again)
    }
  }, [])
  // biome-ignore lint/correctness/useExhaustiveDependencies: another size or colour is another picture.
  useEffect(() => {
    if (heat !== undefined) paintHeat(canvas.current!, readPalette(canvas.current!), heat, span, at)
  }, [heat, span, at, redraw])

  const cellAt = (event: PointerEvent): HeatCell | undefined => {
    const box = canvas.current!.getBoundingClientRect()
    const left = marginOf(box.width)
    const column = Math.floor(((event.clientX - box.left - left) / (box.width - left)) * columns)
    const up = 1 - (event.clientY - box.top) / (box.height - AXIS)
    const row = Math.floor((span.from + up * (span.to - span.from)) * rows)
    return column < 0 || column >= columns || row < 0 || row >= rows ? undefined : { column, row }
  }
  const press = (event: KeyboardEvent): void => {
    const now = at ?? { column: columns - 1, row: Math.floor(((span.from + span.to) / 2) * rows) }
    const go = (column: number, row: number) => (): void =>
      onAt({ column: within(now.column + column, columns), row: within(now.row + row, rows) })
    if (heat === undefined) return
    onKey(event, {
      right: go(1, 0),
      left: go(-1, 0),
      up: go(0, 1),
      down: go(0, -1),
      closer: () => onZoom(0.5),
      farther: () => onZoom(2),
      open: onOpen
    })
  }
  return (
    <div
      className="picture"
      role="application"
      // biome-ignore lint/a11y/noNoninteractiveTabindex: the arrow keys explore it.
      tabIndex={0}
      aria-label="Traffic: time to the right, keys upwards. Arrow keys choose a cell, Enter opens its region, plus and minus zoom."
      aria-describedby="heat-cell"
      onKeyDown={press}
    >
      <canvas
        ref={canvas}
        onPointerMove={(event) => onAt(cellAt(event))}
        onPointerLeave={() => onAt(undefined)}
        onClick={onOpen}
      />
    </div>
  )
}
