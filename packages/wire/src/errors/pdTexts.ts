/**
 * The only module in which clients parse a scheduler's error texts. Neither PD nor our releases from 0.1 on send codes
 * for these errors.
 */

export const saysNotLeader = (text: string): boolean => /not leader|no leader|is not served|not primary/.test(text)

export const saysWrongCluster = (text: string): boolean => text.includes("mismatch cluster id")

/** True if the error in the header of a GetStore response says that the store does not exist. */
export const isUnknownStore = (text: string): boolean => text.includes("not found")
