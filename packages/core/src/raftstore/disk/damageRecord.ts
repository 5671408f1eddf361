/**
 * The text of a damage record. A prefix says that the halt is not final. It is part of the text, and not a second key,
 * because 0.7 must see a halted peer after a rollback, and would not delete or update a second key. No release up
 * to 0.7 has written these prefixes, so their halts stay final.
 */

/** See peer/damagePolicy.ts. */
export type HaltKind = "halt" | "halt until readable" | "halt unless needed"

export interface DamageRecord {
  readonly kind: HaltKind
  readonly message: string
}

const prefixes = new Map<HaltKind, string>([
  ["halt until readable", "[unreadable] "],
  ["halt unless needed", "[rows] "]
])

export const formatDamage = ({ kind, message }: DamageRecord): string => (prefixes.get(kind) ?? "") + message

export const parseDamage = (text: string): DamageRecord => {
  for (const [kind, prefix] of prefixes)
    if (text.startsWith(prefix)) return { kind, message: text.slice(prefix.length) }
  return { kind: "halt", message: text }
}
