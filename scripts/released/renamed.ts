/** Today's names of internal exports that have been renamed, by their names in the releases. */
export const renamed: ReadonlyMap<string, string> = new Map([
  ["rowsPerTurn", "rowsPerYield"],
  ["turnMs", "slotHoldMs"],
  ["turnsMax", "slotsMax"]
])
