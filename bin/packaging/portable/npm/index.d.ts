/** Returns the absolute path of a bundled program. Throws a RangeError for any other name. */
export function programPath(name: "shardbusd" | "shardbusctl"): string;
