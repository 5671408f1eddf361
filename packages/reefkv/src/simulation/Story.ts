/** What happened in a run, in the application's terms: its calls with their results, and the faults between them. */
import { terminalLine } from "@reefkv/wire"
import { shortened } from "./describeValue.ts"

export interface StoryLine {
  /** Virtual milliseconds since the first process began. */
  readonly atMs: number
  readonly who: string
  readonly text: string
  /** What has happened, without values. See `Driver.course`. */
  readonly kind?: string | undefined
  /** Extra text that is shown after `text`, but is not part of the hash. */
  readonly detail?: string
  readonly isFault?: boolean
}

/** The most lines of the whole story. A longer run keeps only its last lines. */
const linesMax = 10_000
/** The target number of lines in the short story, which goes into an error's message. */
const shortLinesMax = 60
/** The short story has this many lines before and after a fault, and at the end. */
const beforeFault = 3
const afterFault = 5
const atEnd = 15
/** The short story also has the last line of each process, for up to this many processes. */
const processesMax = 10
const nameLengthMax = 24
const lineLengthMax = 220

export class Story {
  private lines: Array<StoryLine> = []
  private dropped = 0

  add(line: StoryLine): void {
    if (this.lines.push(line) < 2 * linesMax) return
    this.lines = this.lines.slice(linesMax)
    this.dropped += linesMax
  }

  whole(): string {
    return this.print((at) => at >= this.lines.length - linesMax)
  }

  /**
   * Returns the short story: the last lines, and the lines around each fault. With many faults, fewer lines are shown
   * around each.
   */
  short(): string {
    const { lines } = this
    if (lines.length <= shortLinesMax) return this.whole()
    const faults = lines.flatMap(({ isFault }, at) => (isFault === true ? [at] : []))
    const share = Math.min(2, (shortLinesMax - atEnd) / (faults.length * (beforeFault + 1 + afterFault)))
    const chosen = new Set<number>()
    for (const fault of faults) {
      // Show the lines of the process that the fault hit, because they say more than the lines of other processes.
      const ofVictim = lines.flatMap(({ who }, at) => (who === lines[fault]?.who ? [at] : []))
      const place = ofVictim.indexOf(fault)
      const from = Math.max(0, place - Math.ceil(beforeFault * share))
      for (const at of ofVictim.slice(from, place + 1 + Math.ceil(afterFault * share))) chosen.add(at)
    }
    // Include the last line of each process, because a stuck process has its last line long before the end.
    const lastOfEach = new Map(lines.map(({ who }, at) => [who, at]))
    for (const at of [...lastOfEach.values()].slice(0, processesMax)) chosen.add(at)
    const last = Math.max(atEnd, shortLinesMax - chosen.size)
    return this.print((at) => chosen.has(at) || at >= lines.length - last)
  }

  /**
   * Returns the first line in which two runs differ, from each of the runs. With `course`, only the time, process and
   * kind of the lines are compared, not their values.
   */
  firstDifference(other: Story, part: "text" | "course"): readonly [string, string] | undefined {
    const length = Math.max(this.lines.length, other.lines.length)
    for (let at = 0; at < length; at++) {
      const pair = [this.lines[at], other.lines[at]]
      const [mine = "", theirs = ""] = pair.map((line) =>
        line === undefined ? "(the run has ended)" : printLine(line, 0)
      )
      const [myCourse, theirCourse] = pair.map((line) => `${line?.atMs} ${line?.who} ${line?.kind}`)
      if (part === "text" ? mine !== theirs : myCourse !== theirCourse) return [mine, theirs]
    }
    return undefined
  }

  /**
   * True if `check` has thrown in this run, and up to that point the other run made the same calls, with the same
   * values within `check`.
   */
  checksSameAs(other: Story): boolean {
    const stepsOf = ({ lines }: Story): ReadonlyArray<string> =>
      lines.flatMap(({ kind, text, who }) => (kind === "clocks" ? [] : [`${who} ${who === "check" ? text : kind}`]))
    const thrownAt = this.lines
      .filter(({ kind }) => kind !== "clocks")
      .findIndex(({ kind, who }) => who === "check" && kind === "throws")
    const theirs = stepsOf(other)
    return thrownAt >= 0 && stepsOf(this).every((step, at) => at >= thrownAt || step === theirs[at])
  }

  private print(isShown: (at: number) => boolean): string {
    const width = this.lines.reduce((most, { who }) => Math.max(most, Math.min(who.length, nameLengthMax)), 0)
    const printed: Array<string> = []
    let skipped = this.dropped
    for (const [at, line] of this.lines.entries()) {
      if (!isShown(at)) {
        skipped++
        continue
      }
      if (skipped > 0) printed.push(`${"…".padStart(10)}  (${skipped} ${skipped === 1 ? "line" : "lines"})`)
      skipped = 0
      printed.push(printLine(line, width))
    }
    return printed.join("\n")
  }
}

const printLine = ({ atMs, detail, isFault, text, who }: StoryLine, width: number): string => {
  const time = `${(atMs / 1_000).toFixed(3)} s`.padStart(10)
  const words = `${isFault === true ? "FAULT: " : ""}${text}${detail === undefined ? "" : `: ${detail}`}`
  return terminalLine(`${time}  ${shortened(who, nameLengthMax).padEnd(width)}  ${shortened(words, lineLengthMax)}`)
}
