/** Part of each message about a page that could not be read. Such a message can reach its reader as text only. */
export const failedReadAdvice = "a page is corrupt or the disk has failed a read, so check the disk and restart first"

/** True if the damage that `message` reports may be no more than a failed read, which can pass. */
export const mayBeFailedRead = (message: string): boolean => message.includes(failedReadAdvice)
