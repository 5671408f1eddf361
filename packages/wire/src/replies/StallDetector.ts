/** Stall detection: cuts off an account whose client has read nothing for `STALLED_MS`, if its memory is needed. */
import type { Budget } from "./Budget.ts"
import type { Account, Client } from "./contract.ts"
import type { WaitQueue } from "./WaitQueue.ts"

export const STALLED_MS = 3_000
/** Stalls are counted in checks and not by a clock, so a pause of this process does not count against its clients. */
export const CHECK_MS = 250
/**
 * After this many checks without progress, the length of the kernel's send queue is recorded. It is read again just
 * before a cut-off, and a change counts as progress.
 */
const KERNEL_CHECK = 2

export const stalledText = `the client has read nothing for ${STALLED_MS / 1_000} s while the server's memory for replies was exhausted`

/** Tracks whether the client of one account is still reading. */
class Watch {
  readonly account: Account
  private lastProgress: number | undefined
  private lastKernelQueue: number | undefined
  private idleChecks = 0

  constructor(account: Account) {
    this.account = account
  }

  /** Returns the number of consecutive checks without progress. */
  check(): number {
    const { reader, tally } = this.account
    const progress = tally.bytes > 0 ? reader.progress() : undefined
    this.idleChecks = progress !== undefined && progress === this.lastProgress ? this.idleChecks + 1 : 0
    this.lastProgress = progress
    if (this.idleChecks === KERNEL_CHECK) this.lastKernelQueue = reader.kernelQueue?.()
    return this.idleChecks
  }

  hasKernelProgress(): boolean {
    if (this.account.reader.kernelQueue?.() === this.lastKernelQueue) return false
    this.idleChecks = 0
    return true
  }
}

export class StallDetector {
  private readonly budget: Budget
  private readonly queue: WaitQueue
  private readonly watches = new Map<Account, Watch>()
  private cutOffs = 0

  constructor(budget: Budget, queue: WaitQueue) {
    this.budget = budget
    this.queue = queue
  }

  get isWatching(): boolean {
    return this.watches.size > 0
  }
  /** The number of calls that were cut off since the start. */
  get cutOffCount(): number {
    return this.cutOffs
  }

  /** Watches the account until a check finds it empty. Returns false if it was being watched already. */
  watch(account: Account): boolean {
    if (this.watches.has(account)) return false
    this.watches.set(account, new Watch(account))
    return true
  }

  forget(account: Account): void {
    this.watches.delete(account)
  }

  /** Call it every `CHECK_MS`. */
  check(): void {
    const stalled: Array<Watch> = []
    for (const [account, watch] of this.watches) {
      if (watch.check() * CHECK_MS >= STALLED_MS) stalled.push(watch)
      if (account.tally.bytes <= 0) this.watches.delete(account)
    }
    if (stalled.length > 0) this.cutOff(this.inTheWay(stalled))
  }

  private cutOff(stalled: ReadonlyArray<Watch>): void {
    const losses = new Map<Client, { calls: number; bytes: number }>()
    for (const watch of stalled) {
      const { account } = watch
      if (account.isClosed || watch.hasKernelProgress()) continue
      const { bytes, calls } = losses.get(account.client) ?? { calls: 0, bytes: 0 }
      losses.set(account.client, { calls: calls + 1, bytes: bytes + account.tally.bytes })
      account.client.recordCutOff(++this.cutOffs)
      account.close()
      account.reader.cutOff()
    }
    if (losses.size > 0) this.queue.suspectWaiters()
    for (const [{ name, onCutOff }, { bytes, calls }] of losses) {
      onCutOff(`ended ${calls} ${calls === 1 ? "call" : "calls"} of ${name} with ${bytes} unread bytes: ${stalledText}`)
    }
  }

  /** Returns the stalled accounts that hold memory which another call needs. */
  private inTheWay(stalled: ReadonlyArray<Watch>): ReadonlyArray<Watch> {
    const { budget } = this
    if (budget.freeBytes < 0) return stalled
    const { overflowAccount } = budget
    const stalledAccounts = new Set(stalled.map(({ account }) => account))
    const stalledClients = new Set(stalled.map(({ account }) => account.client))
    const overShare = new Set<Client>()
    const isOverflowStalled = overflowAccount !== undefined && stalledAccounts.has(overflowAccount)
    let isOverflowWanted = false
    for (const { account, claim } of this.queue.waiters()) {
      const { client } = account
      if (stalledAccounts.has(account)) continue
      if (claim === undefined || !budget.mayOverflow(claim)) overShare.add(client)
      else if (claim.wantedBytes > budget.largestBytes || isOverflowStalled) isOverflowWanted = true
      else return stalled
      // This client is still reading, but stalled clients keep its share small. So all stalled accounts are cut off.
      if (overShare.has(client) && !stalledClients.has(client)) return stalled
    }
    return stalled.filter(
      ({ account }) => overShare.has(account.client) || (isOverflowWanted && account === overflowAccount)
    )
  }
}
