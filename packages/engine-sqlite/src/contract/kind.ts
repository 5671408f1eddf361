/** The engine's name in the configuration, in the marker of a data directory and in statistics. */
export const kind = "sqlite"
