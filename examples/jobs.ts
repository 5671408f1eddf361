/**
 * A job queue: one transaction stores an invoice and the job that collects it. Each payment is counted exactly once.
 *
 *    bun run jobs          in memory
 *    bun run jobs data     in files: stop it at any moment, start it again, and it resumes its work
 *
 * Ctrl-C stops it. test/jobs.simulated.system.test.ts runs `sendInvoice` and `collectPayments` under faults.
 */
import { type Consumer, collection, type Database, open, queue, unchecked } from "reefkv"

interface Invoice {
  customer: string
  cents: number
  status: "open" | "paid"
}
export const invoices = collection("invoices", { key: [Number], value: unchecked<Invoice>(), index: ["status"] })
export const payments = queue("payments", { value: unchecked<{ invoice: number }>() })
const reports = queue("reports", { value: unchecked<string>() })

/** The job is sent if the invoice is stored, and only then. */
export const sendInvoice = (db: Database, customer: string, cents: number): Promise<void> =>
  db.transaction(async (tx) => {
    const id = Number(await tx.add(["invoices"], 1n))
    await tx.in(invoices).insert([id], { customer, cents, status: "open" })
    await tx.in(payments).send({ invoice: id }, { id: `invoice ${id}` })
  })

/** A job can run twice, so the bank must ignore a second charge with the same `idempotencyKey`. */
type Charge = (order: { customer: string; cents: number; idempotencyKey: string }) => Promise<void>

export const collectPayments = (db: Database, charge: Charge, onPaid = (_: string): void => {}): Consumer =>
  db.in(payments).consume(
    async (job) => {
      const id = job.value.invoice
      const { cents = 0, customer = "" } = (await db.in(invoices).get(id)) ?? {}
      // If it throws, the job is tried again later.
      await charge({ customer, cents, idempotencyKey: job.id })
      await db.transaction(async (tx) => {
        await tx.in(invoices).update([id], (invoice) => ({ ...invoice, status: "paid" }))
        await tx.add(["income"], BigInt(cents))
        // In the same transaction, so a crash cannot add the income twice.
        await job.done(tx)
      })
      onPaid(`${customer} has paid ${cents}`)
    },
    { concurrency: 2, attempts: 3, retry: "100ms", timeout: "30s" }
  )

if (import.meta.main) {
  const db = await open(process.argv[2] ?? ":memory:", {
    // Without `onEvent`, failed jobs are warnings of the process.
    onEvent: (event) => {
      if (event.type === "job-failed") console.log(`${event.id}, attempt ${event.attempt}: ${event.error}`)
      else if (event.type !== "job-dead") console.error(event)
    }
  })

  // A fake bank: it is busy when it is first asked for Bob's money, and Eve has no account.
  let callsForBob = 0
  const charge: Charge = async ({ customer }) => {
    if (customer === "Eve") throw new Error("there is no such account")
    if (customer === "Bob" && ++callsForBob === 1) throw new Error("the bank is busy")
  }
  const worker = collectPayments(db, charge, console.log)

  // Every start stores the same schedule. Once a minute, one of the running processes prints the report.
  await db.in(reports).repeat("each minute", "payments", { cron: "* * * * *" })
  db.in(reports).consume(async ({ value }) => console.log(value, await db.in(payments).counts()))

  process.once("SIGINT", async () => {
    await worker.stop()
    for await (const { error, value } of db.in(payments).dead())
      console.log(`invoice ${value.invoice} failed: ${error}`)
    const open = await db.in(invoices).find({ status: "open" }).toArray()
    console.log(`income: ${await db.total(["income"])}; open: ${open.map(([, { customer }]) => customer).join(", ")}`)
    await db.close()
  })

  await sendInvoice(db, "Ada", 500)
  await sendInvoice(db, "Bob", 300)
  await sendInvoice(db, "Eve", 900)
}
