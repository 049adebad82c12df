// Builds commands that an operator can paste into bash or zsh.

import { hexOf, parseName, showName } from "./text.js";

/** @import {Bytes} from "./types.js" */

const PLAIN = /^[\w.,:/%+@-]+$/;

/** @param {Bytes} value */
const bytesOf = (value) => parseName(showName(value));

/** For the option --hex. @param {Bytes} value */
export const hexWord = (value) => bytesOf(value).map(hexOf).join("");

/** Gives one word of visible ASCII that the shell reads as these bytes. @param {number[]} bytes */
function shellWord(bytes) {
  const text = String.fromCharCode(...bytes);
  if (PLAIN.test(text)) return text;
  if (/^[ -&(-~]*$/.test(text) && showName(text) === text) return `'${text}'`;
  const escaped = bytes.map((byte, at) => (PLAIN.test(text[at]) ? text[at] : `\\x${hexOf(byte)}`));
  return `$'${escaped.join("")}'`;
}

/**
 * Gives nothing if a value has a zero byte, because the shell would cut it off there, and the
 * command would then name something else.
 * @param {string} command @param {Bytes[]} values
 */
export function shardbusctl(command, values) {
  const words = values.map(bytesOf);
  if (words.some((bytes) => bytes.includes(0))) return undefined;
  // Without the separator, shardbusctl would read `-x` as an option, and `++` as the command's end.
  const needsSeparator = values.some((value) => /^(-|\+\+$)/.test(showName(value)));
  return `shardbusctl ${command}${needsSeparator ? " --" : ""} ${words.map(shellWord).join(" ")}`;
}
