/**
 * The errors for violated constraints. Each has the standard SQLSTATE as its `code`, by which better-auth recognizes a
 * duplicate.
 */
import { CollectionError } from "@reefkv/database"
import type { Reference } from "./Model.ts"

/** Rethrows the error. A duplicate key or index value is first converted to SQL's unique violation. */
export const asViolation = (error: unknown): never => {
  if (!(error instanceof CollectionError) || (error.reason !== "taken" && error.reason !== "exists")) throw error
  const message = `unique constraint failed: another row of ${error.collection} has the same ${error.field ?? "id"}`
  throw Object.assign(new Error(message, { cause: error }), { code: "23505" })
}

export const referenceViolation = ({ child, field, parent, target }: Reference, problem: string): Error => {
  const message = `foreign key constraint failed: ${child.name}.${field} references ${parent.name}.${target}, and ${problem}`
  return Object.assign(new Error(message), { code: "23503" })
}
