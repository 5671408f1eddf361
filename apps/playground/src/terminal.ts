/**
 * What the playground prints. There are two ways:
 *
 * - live: lines that stay, and below them a picture of the cluster that is redrawn in place (live/draw.ts)
 * - plain: lines only, with the events among them, for files, pipes and terminals without colours. A progress bar is redrawn in
 *   place on a terminal, and otherwise printed every few per cent.
 */
import { progressBar } from "@reefkv/node"
import { terminalLine } from "@reefkv/wire"
import type { Cluster } from "./live/ClusterWatch.ts"
import { draw } from "./live/draw.ts"
import { cut } from "./live/text.ts"

const logStepPercent = 10
/** A picture is drawn at most so often. */
const frameMs = 100

export interface Terminal {
  readonly isLive: boolean
  readonly line: (text: string) => void
  /** Draws the bar for `done` of `total`, followed by `note`. */
  readonly progress: (label: string, done: number, total: number, note: string) => void
  /** Ends the bar; the next output starts on a new line. */
  readonly endProgress: () => void
  /** The cluster has changed. Only a live terminal shows it. */
  readonly show: (cluster: Cluster) => void
  /** What stays below the picture. A plain terminal prints it once. */
  readonly hints: (lines: ReadonlyArray<string>) => void
}

export interface Output {
  readonly isTTY?: boolean
  readonly columns?: number
  readonly rows?: number
  write(text: string): unknown
  on?(event: "resize", listener: () => void): unknown
}

const barText = (label: string, done: number, total: number, note: string): string =>
  `${label} ${progressBar(total === 0 ? 1 : done / total)}% ${note}`

export const makePlainTerminal = (out: Output): Terminal => {
  const inPlace = out.isTTY === true
  let bar = ""
  let nextLogged = logStepPercent
  const clear = () => {
    if (inPlace && bar !== "") out.write("\r\u001b[K")
  }
  const redraw = () => {
    if (inPlace && bar !== "") out.write(bar)
  }
  const line = (text: string) => {
    clear()
    out.write(`${terminalLine(text)}\n`)
    redraw()
  }
  return {
    isLive: false,
    line,
    progress: (label, done, total, note) => {
      const percent = total === 0 ? 100 : Math.floor((done / total) * 100)
      const text = barText(label, done, total, note)
      if (inPlace) {
        clear()
        bar = text.slice(0, (out.columns ?? 80) - 1)
        redraw()
      } else if (percent >= nextLogged) {
        nextLogged = percent - (percent % logStepPercent) + logStepPercent
        out.write(`${text}\n`)
      }
    },
    endProgress: () => {
      if (inPlace && bar !== "") out.write("\n")
      bar = ""
      nextLogged = logStepPercent
    },
    show: () => {},
    hints: (lines) => lines.forEach(line)
  }
}

const clearRestOfLine = "\u001b[K"
const clearBelow = "\u001b[J"
const hideCursor = "\u001b[?25l"
export const showCursor = "\u001b[?25h"
/** Terminals that know these show a frame at once. Others ignore them. */
const frameBegins = "\u001b[?2026h"
const frameEnds = "\u001b[?2026l"

/** `nowMs`: any clock. The caller writes `showCursor` at the end. */
export const makeLiveTerminal = (out: Output, nowMs: () => number): Terminal => {
  let cluster: Cluster | undefined
  let bar: string | undefined
  let hints: ReadonlyArray<string> = []
  let drawnLines = 0
  let drawnMs = Number.NEGATIVE_INFINITY

  const frame = (before: ReadonlyArray<string> = []) => {
    const columns = out.columns ?? 80
    const footer = [...(bar === undefined ? [] : [bar]), ...hints].map((text) => cut(text, columns - 1))
    const lines = cluster === undefined ? footer : draw(cluster, { columns, rows: out.rows ?? 24, footer })
    const up = drawnLines === 0 ? "" : `\u001b[${drawnLines}A`
    // Old lines are overwritten one by one: some terminals keep a copy of a screen that is cleared as a whole.
    const text = [...before, ...lines].map((line) => `${line}${clearRestOfLine}\n`).join("")
    out.write(`${frameBegins}${hideCursor}${up}\r${text}${clearBelow}${frameEnds}`)
    drawnLines = lines.length
    drawnMs = nowMs()
  }
  // The terminal has moved the old lines.
  out.on?.("resize", () => {
    out.write("\u001b[2J\u001b[H")
    drawnLines = 0
    frame()
  })
  const update = () => {
    if (nowMs() - drawnMs >= frameMs) frame()
  }
  return {
    isLive: true,
    line: (text) => frame([terminalLine(text)]),
    progress: (label, done, total, note) => {
      bar = barText(label, done, total, note)
      update()
    },
    endProgress: () => {
      bar = undefined
      frame()
    },
    show: (now) => {
      cluster = now
      update()
    },
    hints: (lines) => {
      hints = lines
      frame()
    }
  }
}
