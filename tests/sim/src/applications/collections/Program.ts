/** One version of the simulated program: its definition of the collection, and the values that it writes. */
import type { Collection } from "reefkv"

export const collectionName = "items"

/** A row, whichever version has written or read it. */
export interface Item {
  /** The number of the write that produced this row, as recorded in the `Ledger`. */
  readonly write: number
  readonly email: string
  readonly team: string
  readonly tags: ReadonlyArray<string>
  /** Undefined in a read of the older version, which does not return the field. */
  readonly plan: string | undefined
}

/**
 * A row in the format of one program version. In the workload `migrations`, the older version uses `mail` instead of
 * `email`, has no `plan`, and may have `fax`.
 */
export interface Value {
  readonly write: number
  readonly email?: string | undefined
  readonly mail?: string | undefined
  readonly fax?: string | undefined
  readonly team: string
  readonly tags: ReadonlyArray<string>
  readonly plan?: string | undefined
}

export type Field = "email" | "mail" | "team" | "tags[]"
type Definition = Collection<[number], Value, Value, Field>

export const defaultPlan = "free"

export interface Program {
  readonly definition: Definition
  /** The rows have the keys from 0 to `keys - 1`. */
  readonly keys: number
  /** Chooses an email address for the row with this key. */
  readonly emailFor: (key: number) => string
  /** The share of the new rows that get a TTL. */
  readonly expiring: number
  /** Returns true once calls may legitimately fail with `other-shape`. */
  readonly mayBeLockedOut?: () => boolean
  /** Set only for the older program version in the workload `migrations`, with the fields that only it writes. */
  readonly older?: Pick<Value, "fax">
}

export const valueIn = ({ older }: Program, { email, plan, ...rest }: Item): Value =>
  older === undefined ? { ...rest, email, plan } : { ...rest, ...older, mail: email }

export const itemOf = ({ older }: Program, { email, mail, plan, tags, team, write }: Value): Item => ({
  write,
  email: (older === undefined ? email : mail) ?? "",
  team,
  tags,
  plan
})
