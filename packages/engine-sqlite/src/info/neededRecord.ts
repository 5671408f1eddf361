/** Determines from `store_info` whether a SQLite file is incomplete without its journal. See JournalMark.ts. */

/** The name of the mark in `store_info`. Its value is the number of a record that was durable in the journal. */
export const markName = "journal_record"

/**
 * Returns the number of the record up to which the journal must exist, or 0 if the SQLite file does not need its
 * journal. `numberOf` looks up a value in `store_info` of `data.db` or `raft.db`, and returns 0 for a missing name.
 */
export const neededRecord = (numberOf: (name: string) => number): number => {
  const contained = Math.max(numberOf("last_batch"), numberOf("last_record") - numberOf("unmoved_records"))
  const needed = Math.max(numberOf(markName), numberOf("needed_batch"), numberOf("last_record"))
  return needed > contained ? needed : 0
}
