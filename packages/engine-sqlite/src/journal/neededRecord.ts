/** The rule by which a SQLite file says that it is incomplete without its journal. See JournalMark.ts. */

/** The name of the mark in `store_info`. Its value is the number of a record that was durable in the journal. */
export const markName = "journal_record"

/**
 * The number of the record that the journal must reach, or 0 if the SQLite file does not need its journal. `numberOf` returns a value of
 * `store_info` in `data.db` or `raft.db`, and 0 for a name that it lacks.
 */
export const neededRecord = (numberOf: (name: string) => number): number => {
  const contained = Math.max(numberOf("last_batch"), numberOf("last_record") - numberOf("unmoved_records"))
  const needed = Math.max(numberOf(markName), numberOf("needed_batch"), numberOf("last_record"))
  return needed > contained ? needed : 0
}
