/**
 * The owner's log of the raw writes of its guests (the other processes that use the directory). If the owner dies, the
 * next owner uses the log to tell each guest the outcome of its unanswered writes. Transactions need no such log,
 * because the store has their locks and commit records.
 *
 *    no entry ──▶ begun (with the request) ──▶ applied │ unknown │ no entry, if the store has refused it
 *
 * A write is recorded as `begun` before the store gets it. Its outcome is recorded before any caller can see that
 * write, or a later write to its region. So no process has seen the effect of a write that is still `begun`, and the
 * next owner can safely apply it before serving requests (replayWrites.ts).
 *
 * The file consists of JSON lines. It is never synced, because it is read only for living guests, and no guest survives
 * a crash of the machine.
 */
import { closeSync, constants, renameSync, rmSync, writeFileSync } from "node:fs"
import { createEmptyFile, openNoFollow } from "@reefkv/base"
import { Result } from "effect"
import { readText } from "../../directory/guestFiles.ts"
import type { WriteHeader, WriteOutcome } from "../protocol/messages.ts"

/**
 * A write that was started. `request` is the base64 of a RawCASRequest if `isSwap`, otherwise of a BatchCommands
 * request.
 */
export interface BegunWrite {
  readonly isSwap: boolean
  readonly request: string
}

type State = BegunWrite | WriteOutcome
type Line = readonly [guest: string, firstKnown: number] | readonly [guest: string, write: number, state: State]

interface GuestWrites {
  /** The first write number that the log covers. A write from this number on that has no entry was not applied. */
  firstKnown: number
  readonly states: Map<number, State>
}

/** The file is rewritten once it has grown by this many bytes, or has doubled if that is more. */
const growthBytes = 4 * 1_048_576

export class WriteLog {
  private readonly path: string
  private readonly guests = new Map<string, GuestWrites>()
  private fd: number | undefined
  private roomBytes = 0
  private isClosed = false

  /** Reads what the last owner has recorded for these guests. */
  constructor(path: string, living: ReadonlySet<string>) {
    this.path = path
    // Drop the last line, which a kill may have cut off. Its write was then either never started, or is still `begun`.
    const lines = living.size === 0 ? [] : readText(path).split("\n").slice(0, -1)
    const parsed = Result.try(() => lines.map((text): Line => JSON.parse(text)))
    // Ignore a file that cannot be parsed. All outcomes are then unknown, which is safe.
    for (const line of Result.getOrElse(parsed, () => [])) if (living.has(line[0])) this.take(line)
  }

  /** The writes that have no outcome yet, in the order in which each guest sent them. */
  begun(): ReadonlyArray<BegunWrite & { readonly end: (outcome: WriteOutcome) => void }> {
    return [...this.guests].flatMap(([guest, { states }]) =>
      [...states].flatMap(([write, state]) =>
        typeof state === "string" ? [] : [{ ...state, end: (outcome: WriteOutcome) => this.set(guest, write, outcome) }]
      )
    )
  }

  /** Starts the log for a guest, from the number `nextWrite` of its next write. */
  add(guest: string, nextWrite: number): void {
    if (!this.guests.has(guest)) this.append([guest, nextWrite])
  }

  remove(guest: string): void {
    if (this.guests.delete(guest) && this.guests.size === 0) this.save()
  }

  outcome(guest: string, write: number): WriteOutcome {
    const known = this.guests.get(guest)
    if (known === undefined || write < known.firstKnown) return "unknown"
    const state = known.states.get(write) ?? "not-applied"
    return typeof state === "string" ? state : "unknown"
  }

  /** Forgets the writes whose answers the guest has received. */
  onWriteHeader(guest: string, { oldestOpen }: WriteHeader): void {
    const known = this.guests.get(guest)
    if (known === undefined || oldestOpen <= known.firstKnown) return
    known.firstKnown = oldestOpen
    for (const write of known.states.keys()) {
      if (write >= oldestOpen) break
      known.states.delete(write)
    }
  }

  set(guest: string, write: number, state: State): void {
    if (this.guests.has(guest)) this.append([guest, write, state])
  }

  /**
   * Rewrites the file from memory. If that fails, as on a full disk, the file is removed, because the next owner must
   * not rely on an incomplete log.
   */
  save(): void {
    if (this.isClosed) return
    const draft = `${this.path}.creating`
    this.closeFile()
    const saved = Result.try(() => {
      rmSync(draft, { force: true })
      if (this.guests.size === 0) return rmSync(this.path, { force: true })
      const text = [...this.lines()].map(textOf).join("")
      createEmptyFile(draft)
      this.fd = openNoFollow(draft, constants.O_WRONLY)
      writeFileSync(this.fd, text)
      renameSync(draft, this.path)
      this.roomBytes = Math.max(growthBytes, text.length)
    })
    if (Result.isSuccess(saved)) return
    this.closeFile()
    // Ignore a failed removal: in that case the store cannot write either.
    for (const path of [this.path, draft]) Result.try(() => rmSync(path, { force: true }))
  }

  /** Closes the log. Writes that finish afterwards stay `begun` in the file, for the next owner to replay. */
  close(): void {
    this.isClosed = true
    this.closeFile()
  }

  private closeFile(): void {
    if (this.fd !== undefined) closeSync(this.fd)
    this.fd = undefined
  }

  private take(line: Line): void {
    if (line.length === 2) this.guests.set(line[0], { firstKnown: line[1], states: new Map() })
    else if (line[2] === "not-applied") this.guests.get(line[0])?.states.delete(line[1])
    else this.guests.get(line[0])?.states.set(line[1], line[2])
  }

  private append(line: Line): void {
    this.take(line)
    const { fd } = this
    const text = textOf(line)
    this.roomBytes -= text.length
    if (fd === undefined || this.roomBytes < 0 || Result.isFailure(Result.try(() => writeFileSync(fd, text))))
      this.save()
  }

  private *lines(): Generator<Line> {
    for (const [guest, { firstKnown, states }] of this.guests) {
      yield [guest, firstKnown]
      for (const [write, state] of states) yield [guest, write, state]
    }
  }
}

const textOf = (line: Line): string => `${JSON.stringify(line)}\n`
