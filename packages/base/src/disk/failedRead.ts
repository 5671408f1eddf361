/**
 * This text is part of every error message about an unreadable page. Such errors are recognised by this text, because
 * sometimes only the message reaches the code that handles them.
 */
export const failedReadAdvice = "a page is corrupt or the disk has failed a read, so check the disk and restart first"

/** True if the damage that `message` reports may only be a failed read, which can be transient. */
export const mayBeFailedRead = (message: string): boolean => message.includes(failedReadAdvice)
