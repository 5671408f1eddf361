/**
 * Transactions beside the raw load: transfers between accounts, which are in several regions. They keep the total, so every
 * snapshot of all accounts must have it.
 */
import { type Kv, KvError, toText } from "@reefkv/client"
import type { Rng } from "@reefkv/sim"

const accounts = Array.from({ length: 10 }, (_, i) => `account/${i}`)
const startBalance = 100
const total = startBalance * accounts.length
const transferTimeoutMs = 10_000
const pauseMaxMs = 60
/** Share of transfers that lock the accounts first, and share of operations that read all accounts. */
const locked = 0.5
const audits = 0.2

export class Bank {
  transfers = 0
  /** Transfers that failed; some of them may have committed. */
  failed = 0
  audits = 0
  private readonly onBroken: (what: string) => void

  constructor(onBroken: (what: string) => void) {
    this.onBroken = onBroken
  }

  async open(kv: Kv, timeoutMs: number): Promise<void> {
    await kv.transaction(
      (tx) => {
        for (const account of accounts) tx.put(account, String(startBalance))
      },
      { timeoutMs }
    )
  }

  async run(kv: Kv, rng: Rng, stopping: () => boolean): Promise<void> {
    while (!stopping()) {
      try {
        if (rng.chance(audits)) await this.audit(kv, transferTimeoutMs, rng.chance(0.5))
        else await this.transfer(kv, rng)
      } catch (error) {
        if (!(error instanceof KvError)) throw error
        this.failed++
      }
      await Bun.sleep(rng.below(pauseMaxMs))
    }
  }

  /** Rejects if the accounts cannot be read. */
  async audit(kv: Kv, timeoutMs: number, fromReplicas = false): Promise<void> {
    const values = await kv.snapshot({ timeoutMs, fromReplicas }).getMany(accounts)
    const balances = values.map((value) => Number(value === undefined ? Number.NaN : toText(value)))
    const found = balances.reduce((sum, one) => sum + one, 0)
    this.audits++
    if (found !== total) this.onBroken(`the accounts hold ${found} instead of ${total}: ${balances.join(" ")}`)
  }

  private async transfer(kv: Kv, rng: Rng): Promise<void> {
    const [from, to] = rng.shuffle(accounts) as [string, string]
    const amount = rng.between(1, 10)
    const isLocking = rng.chance(locked)
    await kv.transaction(
      async (tx) => {
        const balanceOf = async (account: string): Promise<number> => {
          const value = isLocking ? await tx.getForUpdate(account) : await tx.get(account)
          return Number(value === undefined ? Number.NaN : toText(value))
        }
        const source = await balanceOf(from)
        const target = await balanceOf(to)
        tx.put(from, String(source - amount))
        tx.put(to, String(target + amount))
      },
      { isolation: "snapshot", timeoutMs: transferTimeoutMs }
    )
    this.transfers++
  }
}
