/**
 * The `request_source` of a restore's raw writes. It names the scheduler's record that fences the restore, and the text
 * that the record has until another restore takes over. TiKV treats it as a mere label.
 */
const prefix = "external_reefkv_restore "

/** A store proposes such a write only within this time after it has asked for the record. */
export const restoreFenceMs = 1_000

export const fenceSource = (name: string, text: string): string => `${prefix}${name} ${text}`

/** Returns the name and the text of the fence, or undefined for the source of any other request. */
export const fenceIn = (source: string | undefined): ReadonlyArray<string> | undefined =>
  source?.startsWith(prefix) ? source.slice(prefix.length).split(" ") : undefined
