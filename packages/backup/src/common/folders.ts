/** The folders of a continuous archive that hold backups in the form of a manual backup. */
export const basesPrefix = "base/"
export const basePrefix = (timestamp: bigint): string => `${basesPrefix}${timestamp}/`
export const unsentPrefix = "unsent/"
