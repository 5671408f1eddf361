/** A simulated process imports this module for the first time. */
export {}
