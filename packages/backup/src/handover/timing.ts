/** The times of a handover. Each is measured on one machine, so the clocks of two machines need not agree. */

/** Between two reads of a holder that looks for a request, and of a standby that looks for the next object. */
export const pollEveryMs = 1_000
/** A holder that writes no object for this long after a request counts as killed. A call's default timeout is 15 s. */
export const silenceMsMax = 8_000
/** A holder whose timers have not run for this long may have missed a request. */
export const pauseMsMax = 2_500
/** An archive that gives no answer for this long counts as away. */
export const awayMs = 3_000
/** A holder that needs time to send its rest writes an object at this interval, to show that it lives. */
export const lifeSignEveryMs = 2_000
/** Between two tests of a condition in memory, while a handover is under way. */
export const checkEveryMs = 10
