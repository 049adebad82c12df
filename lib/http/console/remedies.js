// Replaces a remedy for a hot key by one that the language of the type's workers has.

import { showName } from "./text.js";

/** @import {HotKey, Worker} from "./types.js" */

// Their packages have no cache and no split keys.
const PLAIN_LANGUAGES = ["go", "java", "typescript"];
const WATCH = {
  remedy: "watch",
  advice: "Mostly reads: let each caller watch the method and keep its latest value.",
};
/** @type {Record<string, {remedy: string, advice: string}>} */
const SUBSTITUTES = {
  "split": {
    remedy: "isolate",
    advice: "Mostly writes: batch them, or give the key its own shard with shardbusctl isolate.",
  },
  "single-flight": {
    remedy: "coalesce",
    advice: "Slow reads: declare the method read-only and coalesced, so that they share one call.",
  },
  "cache": WATCH,
  "replicate": WATCH,
};

/** @param {HotKey} key @param {Worker[]} workers @returns {HotKey} */
export function withAvailableRemedy(key, workers) {
  const hosts = workers.filter(({ types }) =>
    types.some(({ type }) => showName(type) === showName(key.type)));
  const isPlain = hosts.length > 0 &&
    hosts.every(({ language }) => PLAIN_LANGUAGES.includes(showName(language ?? "")));
  return isPlain ? { ...key, ...SUBSTITUTES[key.remedy] } : key;
}
