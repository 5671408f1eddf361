/** A transaction in two phases: lock every key, then decide by the primary key. */
import type { EventRow } from "@reefkv/server"
import { duration } from "../parts/format.ts"
import type { Story } from "./Story.ts"

type Transaction = NonNullable<EventRow["transaction"]>

const onePhase =
  "All keys are in one region, so the prewrite also commits the transaction (one-phase commit). There is no second phase."

const meanings: { readonly [step in Transaction["step"]]: string } = {
  lock: "The client locks the keys that it wants to change, so that no other transaction can write them before the commit.",
  prewrite: "First phase: every key gets a lock with its new value. Other readers still see the old values.",
  commit:
    "Second phase: the lock on the primary key is replaced by a committed version. From this moment the transaction is committed.",
  resolve:
    "The remaining locks are committed or rolled back to match the primary key. If the client has died, any reader that finds a lock resolves it.",
  check:
    "Another transaction found a lock of this transaction, and checks at the primary key whether this transaction has committed.",
  rollback: "The transaction did not commit. Its locks are removed, and nothing has changed."
}

const KEYS_NAMED_MAX = 4

const named = (keys: ReadonlyArray<string>): string =>
  keys.length === 0
    ? "its keys"
    : `${keys.slice(0, KEYS_NAMED_MAX).join(", ")}${keys.length > KEYS_NAMED_MAX ? ` and ${keys.length - KEYS_NAMED_MAX} more` : ""}`

export const addTransactionStep = (
  story: Story | undefined,
  event: EventRow,
  transaction: Transaction,
  key: string
): Story => {
  const { step: name, error, elapsedMs, keys } = transaction
  const said = [
    `${event.regionId === 0 ? "" : `region ${event.regionId}: `}${named(keys)}`,
    error,
    elapsedMs > 0 ? duration(elapsedMs) : ""
  ]
  const detail = said.filter((part) => part !== "").join(", ")
  const told = story?.steps.filter((one) => one.atMs !== undefined) ?? []
  const steps = told.some((one) => one.name === name)
    ? told.map((one) => (one.name === name ? { ...one, details: [...one.details, detail] } : one))
    : [...told, { name, meaning: meanings[name], atMs: event.atMs, details: [detail] }]
  if (transaction.isOnePhase) {
    steps.push({ name: "commit", meaning: onePhase, atMs: event.atMs, details: [] })
  }
  const names = new Set(steps.map((one) => one.name))
  const rolledBack = names.has("rollback")
  const decided = names.has("commit") || rolledBack
  const ahead = decided ? [] : (["commit"] as const)
  const subject = story?.subject ?? (transaction.primary || keys[0] || "unknown keys")
  const regionIds = [...new Set([...(story?.regionIds ?? []), event.regionId])].filter((id) => id !== 0)
  return {
    key,
    kind: "transaction",
    subject,
    title: `transaction on ${subject}${regionIds.length > 1 ? `, across ${regionIds.length} regions` : ""}`,
    atMs: story?.atMs ?? event.atMs,
    outcome: rolledBack || error !== "" ? "failed" : decided ? "done" : "running",
    steps: [...steps, ...ahead.map((one) => ({ name: one, meaning: meanings[one], atMs: undefined, details: [] }))],
    regionIds,
    level: event.level
  }
}
