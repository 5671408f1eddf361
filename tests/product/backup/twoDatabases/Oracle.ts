/**
 * Decides what a database must do, by the two rules of decision 42. It knows only what an operator could know: which
 * process has uploaded each log object, how the processes ended, and which orders each disk has. It reads no object and
 * no record of a database, and so shares no mistake with the code.
 *
 * - Rule A: silence lets a newcomer displace only a container. Any other writer must have closed or be declared dead.
 * - Rule B: a plain database or a cluster that starts behind its archive does not serve.
 */
import { isContainer, type Kind, restoresIfEmpty } from "./kinds.ts"

/** What all copies of a disk share. A restore begins a new identity. */
export interface Identity {
  readonly origin: "empty" | "seeded" | "restored by hand"
  /** The orders that a flush of this database has confirmed. */
  readonly sent: Set<string>
  hasUploaded: boolean
}

export interface Disk {
  readonly identity: Identity
  readonly directory: string
  readonly orders: Set<string>
  /** True if the disk has served while its backup failed, and no flush has succeeded since. */
  hasServedUnbacked: boolean
  wasRefused?: boolean
}

export interface Process {
  readonly name: string
  readonly kind: Kind
  readonly disk: Disk
  /** False once the process has ended, and while it is cut off from the archive. */
  isConnected: boolean
}

export type Verdict =
  | { readonly must: "serve" | "either" }
  /** A refusal with a `code` must come at the start. Without a code, it is enough that no write is acknowledged. */
  | { readonly must: "refuse"; readonly code?: "archive-in-use" | "behind-archive" }

const serve: Verdict = { must: "serve" }
const isOlderCopy = ({ identity, orders }: Disk): boolean => !identity.sent.isSubsetOf(orders)
export const isEmpty = ({ identity, orders }: Disk): boolean =>
  identity.origin === "empty" && !identity.hasUploaded && orders.size === 0

export class Oracle {
  /** The orders that every restore must have from now on. */
  readonly safe = new Set<string>()
  /** The sender of each log object. */
  readonly senders: Array<Process> = []
  /** The length of the log when its writer closed or was declared dead. Any later object opens the archive again. */
  private closedAt = -1

  get writer(): Process | undefined {
    return this.senders.at(-1)
  }

  get isClosed(): boolean {
    return this.closedAt === this.senders.length
  }

  /** True if a container has the archive, and has not released it. */
  get isHeld(): boolean {
    return this.writer !== undefined && isContainer(this.writer.kind) && !this.isClosed
  }

  /** True if the archive continues this disk's history. */
  isRightful({ disk, kind }: Process): boolean {
    return this.writer?.disk.identity === disk.identity && (isContainer(kind) || !isOlderCopy(disk))
  }

  close(): void {
    this.closedAt = this.senders.length
  }

  /** What a database must do if it starts now. A container decides again at each write. */
  verdictOn(process: Process): Verdict {
    const { disk, isConnected, kind } = process
    if (this.writer === undefined || this.isRightful(process)) return serve
    if (isContainer(kind) || (restoresIfEmpty(kind) && isEmpty(disk))) return this.verdictOnNewcomer(process)
    if (disk.hasServedUnbacked) return serve
    // A database that is known to be behind may stay refused in an outage.
    if (!isConnected && !isEmpty(disk)) return disk.wasRefused ? { must: "either" } : serve
    const isNewHere = !disk.identity.hasUploaded && disk.identity.origin !== "restored by hand"
    return isNewHere || isOlderCopy(disk) ? { must: "refuse", code: "behind-archive" } : serve
  }

  private verdictOnNewcomer({ disk, kind }: Process): Verdict {
    if (this.isClosed) return serve
    if (!this.isHeld) return { must: "refuse", ...(isEmpty(disk) && { code: "archive-in-use" }) }
    if (this.writer.isConnected) return { must: "refuse" }
    // A cluster takes no part in handovers, so it need not replace a silent container.
    return isContainer(kind) ? serve : { must: "either" }
  }

  /** True if the database may acknowledge writes that its backup cannot send, although it reaches the archive. */
  mayServeUnbacked(process: Process): boolean {
    const { disk, kind } = process
    if (isContainer(kind) || this.isRightful(process)) return false
    const isDisplaced = disk.identity.hasUploaded && !isOlderCopy(disk)
    return isDisplaced || disk.hasServedUnbacked
  }

  /** Returns the broken rule if this process may not continue the log. */
  onLogObject(process: Process): string | undefined {
    const { disk, kind, name } = process
    const { writer } = this
    const { hasUploaded, origin } = disk.identity
    const isRestored = isContainer(kind) || (restoresIfEmpty(kind) && origin === "empty" && !hasUploaded)
    const mayReplace = isRestored ? this.isClosed || this.isHeld : origin === "restored by hand" && !hasUploaded
    const isAllowed = writer === undefined || this.isRightful(process) || mayReplace
    this.senders.push(process)
    disk.identity.hasUploaded = true
    return isAllowed
      ? undefined
      : `${isRestored ? "rule A" : "rule B"}: ${name} has taken the archive from ${writer.name}`
  }
}
