/**
 * A progress bar on standard error, so that standard output has only the result. On a terminal it is redrawn in place;
 * otherwise a line is printed for each tenth.
 */
import { progressBar } from "@reefkv/node"

const steps = 10
const frameMs = 100

export interface Output {
  readonly isTTY?: boolean | undefined
  readonly columns?: number | undefined
  write(text: string): unknown
}

export class Progress {
  private readonly label: string
  private readonly out: Output
  private drawnMs = Number.NEGATIVE_INFINITY
  private printedStep = 0
  private isDrawn = false

  constructor(label: string, out: Output = process.stderr) {
    this.label = label
    this.out = out
  }

  /** Shows the bar, followed by `note`. */
  show(done: number, total: number, note: string): void {
    const share = total === 0 ? 1 : Math.min(1, done / total)
    const text = `${this.label} ${progressBar(share)} %  ${note}`
    if (this.out.isTTY !== true) {
      const step = Math.floor(share * steps)
      if (step > this.printedStep) this.out.write(`${text}\n`)
      this.printedStep = Math.max(step, this.printedStep)
      return
    }
    this.draw(text, { isLast: share === 1 })
  }

  /** Shows the progress of work whose total is unknown. Prints nothing unless the output is a terminal. */
  count(note: string): void {
    if (this.out.isTTY === true) this.draw(`${this.label}  ${note}`, { isLast: false })
  }

  private draw(text: string, { isLast }: { readonly isLast: boolean }): void {
    const nowMs = performance.now()
    if (!isLast && nowMs - this.drawnMs < frameMs) return
    this.drawnMs = nowMs
    this.isDrawn = true
    this.out.write(`\r\u001b[K${text.slice(0, (this.out.columns || 80) - 1)}`)
  }

  /** Erases the line, so that a result can take its place. */
  clear(): void {
    if (this.isDrawn) this.out.write("\r\u001b[K")
    this.isDrawn = false
  }

  /** Ends the bar's line, so that further output starts on a new line. */
  end(): void {
    if (this.isDrawn) this.out.write("\n")
    this.isDrawn = false
  }
}
