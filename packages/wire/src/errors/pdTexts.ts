/** The clients' border to PD's protocol: the only module that reads a scheduler's error texts. PD and releases from 0.1 on have no codes for them. */

export const saysNotLeader = (text: string): boolean => /not leader|no leader|is not served|not primary/.test(text)

export const saysWrongCluster = (text: string): boolean => text.includes("mismatch cluster id")

/** For the error in the header of an answer to GetStore. */
export const isUnknownStore = (text: string): boolean => text.includes("not found")
