const cells = 30

/** Formats a share from 0 to 1 as a bar and a percentage, such as `[######........................]  20`. */
export const progressBar = (share: number): string => {
  const filled = Math.floor(share * cells)
  return `[${"#".repeat(filled)}${".".repeat(cells - filled)}] ${String(Math.floor(share * 100)).padStart(3)}`
}
