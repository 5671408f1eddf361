/** Runs a task after the current event-loop tick. */
export type Defer = (task: () => void) => void
